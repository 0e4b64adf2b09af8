/* Validation of StorageClasses and of the objects of CSI drivers. */
#include <stdio.h>

#include "base/among.h"
#include "kube/object/kinds/policy/admission.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/storage/volume.h"
#include "kube/object/kinds/warn.h"

/* --- classes ---------------------------------------------------------------------------------- */

static void check_provisioner(const struct check *root, const char *name)
{
    struct kvs_view text = kube_json_get_str(root->object, name);
    struct kube_name_messages messages;
    struct kube_path path = kube_path_root(name);
    char lower[512];

    if (!check_required(root, name)) {
        return;
    }
    for (size_t i = 0; i < text.len && i < sizeof lower; i++) {
        char c = ((const char *)text.data)[i];

        lower[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    text = text.len <= sizeof lower ? view_make(lower, text.len) : text;
    if (!kube_name_qualified(text, &messages)) {
        kube_errors_names(root->errors, &path, text, &messages);
    }
}

static void check_class_parameters(const struct check *root)
{
    enum { PARAMETERS_MAX = 512, BYTES_MAX = 256 * 1024 };
    yyjson_mut_val *map = kube_json_get(root->object, "parameters");
    struct kube_path path = kube_path_root("parameters");
    size_t size = 0;

    if (yyjson_mut_obj_size(map) > PARAMETERS_MAX) {
        kube_errors_too_long(root->errors, &path, PARAMETERS_MAX);
        return;
    }
    JSON_EACH_KEY(key, map) {
        if (kube_json_str(key).len == 0) {
            kube_errors_invalid(root->errors, &path, kube_bad_string(view_str("")),
                                "field can not be empty.");
        }
        size += kube_json_str(key).len + kube_json_str(yyjson_mut_obj_iter_get_val(key)).len;
    }
    if (size > BYTES_MAX) {
        kube_errors_too_long(root->errors, &path, BYTES_MAX);
    }
}

static void check_topology_value(const struct check *value, void *ctx)
{
    (void)ctx;
    check_item_once(value);
}

static void check_topology_expression(const struct check *expression, void *ctx)
{
    struct kube_path path = kube_path_child(expression->path, "key");

    (void)ctx;
    if (kube_json_is_empty(kube_json_get(expression->object, "values"))) {
        check_need(expression, "values", "");
    }
    check_each(expression, "values", check_topology_value, NULL);
    check_key(expression, "key");
    if (check_seen(expression, "key")) {
        kube_errors_duplicate(
            expression->errors, &path,
            kube_bad_string(check_text_of(kube_json_get(expression->object, "key"))));
    }
}

/* Terms are equal if their expressions are literally the same. `ctx`: how many terms an empty one
 * duplicates. Kubernetes compares it with one empty term per term in the list, so it is
 * rejected. */
static void check_topology(const struct check *term, void *ctx)
{
    static const char name[] = "matchLabelExpressions";
    struct kube_path path = kube_path_child(term->path, name);
    yyjson_mut_val *list = kube_json_get(term->object, name);
    size_t *n_empty = ctx;
    BUF(text);

    if (kube_json_is_empty(list)) {
        for (size_t i = 0; i < *n_empty; i++) {
            kube_errors_duplicate(term->errors, &path, kube_bad_string(view_str("")));
        }
        ++*n_empty;
        return;
    }
    check_each(term, name, check_topology_expression, NULL);
    if (kube_json_write(&text, list) != 0) {
        term->errors->failed = true;
    } else if (check_seen_text(term, buf_view(&text))) {
        kube_errors_duplicate(term->errors, &path, kube_bad_string(view_str("")));
    }
}

void storage_class_validate(const struct kube_change *change,
                            yyjson_mut_val *object,
                            struct kube_errors *errors)
{
    static const char *const policies[] = {"Delete", "Retain"};
    static const char *const modes[] = {"Immediate", "WaitForFirstConsumer"};
    struct check root = {.change = change, .errors = errors, .object = object};
    size_t n_empty = yyjson_mut_arr_size(kube_json_get(object, "allowedTopologies"));

    check_provisioner(&root, "provisioner");
    check_class_parameters(&root);
    check_one_of(&root, "reclaimPolicy", policies, ARRAY_LEN(policies));
    check_choice(&root, "volumeBindingMode", modes, ARRAY_LEN(modes));
    check_each(&root, "allowedTopologies", check_topology, &n_empty);
}

static void check_class_keeps(const struct check *root, yyjson_mut_val *old, const char *name)
{
    char why[64];

    if (!check_equal(root, kube_json_get(root->object, name), kube_json_get(old, name))) {
        (void)snprintf(why, sizeof why, "updates to %s are forbidden.", name);
        check_forbid(root, name, why);
    }
}

void storage_class_validate_update(const struct kube_change *change,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *old,
                                   struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    void (*keeps)(const struct check *, yyjson_mut_val *, const char *) =
        change_since(change, 36) ? check_immutable : check_class_keeps;

    keeps(&root, old, "parameters");
    keeps(&root, old, "provisioner");
    keeps(&root, old, "reclaimPolicy");
    check_immutable(&root, old, "volumeBindingMode");
}

void attributes_class_validate(const struct kube_change *change,
                               yyjson_mut_val *object,
                               struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_provisioner(&root, "driverName");
    check_class_parameters(&root);
    if (kube_json_is_empty(kube_json_get(object, "parameters"))) {
        check_need(&root, "parameters", "must contain at least one key/value pair");
    }
    if (change->old != NULL) {
        check_class_keeps(&root, change->old, "driverName");
        check_class_keeps(&root, change->old, "parameters");
    }
}

/* --- drivers ---------------------------------------------------------------------------------- */

static void check_token_request(const struct check *request, void *ctx)
{
    static const int64_t longest_s = (int64_t)1 << 32;
    enum { SHORTEST_S = 600 };
    yyjson_mut_val *expiry = kube_json_get(request->object, "expirationSeconds");
    int64_t seconds = yyjson_mut_get_sint(expiry);
    struct kube_path path = kube_path_child(request->path, "audience");

    (void)ctx;
    if (check_seen(request, "audience")) {
        kube_errors_duplicate(
            request->errors, &path,
            kube_bad_string(check_text_of(kube_json_get(request->object, "audience"))));
        return;
    }
    if (yyjson_mut_is_int(expiry) && seconds < SHORTEST_S) {
        check_say(request, "expirationSeconds", kube_bad_int(seconds),
                  "may not specify a duration less than 10 minutes");
    }
    if (seconds > longest_s) {
        check_say(request, "expirationSeconds", kube_bad_int(seconds),
                  "may not specify a duration larger than 2^32 seconds");
    }
}

#define SECRET_TOKENS "serviceAccountTokenInSecrets"

static void check_node_settings(const struct check *spec)
{
    enum { PERIOD_MIN_S = 10 };
    static const char period[] = "nodeAllocatableUpdatePeriodSeconds";
    int64_t seconds = kube_json_get_int(spec->object, period, PERIOD_MIN_S);
    yyjson_mut_val *secret = kube_json_get(spec->object, SECRET_TOKENS);

    if (seconds < PERIOD_MIN_S) {
        check_say(spec, period, kube_bad_int(seconds),
                  "must be greater than or equal to 10 seconds");
    }
    if (kube_json_is_set(secret) &&
        kube_json_is_empty(kube_json_get(spec->object, "tokenRequests"))) {
        check_say(spec, SECRET_TOKENS, kube_bad_bool(yyjson_mut_get_bool(secret)),
                  SECRET_TOKENS " is set but no tokenRequests are specified");
    }
}

void csi_driver_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *tokens = kube_json_get(spec, "tokenRequests");
    yyjson_mut_val *before = kube_json_get(kube_json_get(change->old, "spec"), "tokenRequests");

    if (kube_gates_is_on(change->gates, KUBE_GATE_CSIServiceAccountTokenSecrets) &&
        !kube_json_is_empty(tokens) && !kube_json_is_set(kube_json_get(spec, SECRET_TOKENS)) &&
        (before == NULL || !kube_json_equal(tokens, before))) {
        warn_say(out,
                 "spec." SECRET_TOKENS " is unset; if supported by this CSI driver, set to true to "
                 "prevent possible logging of tokens in volume attributes");
    }
}

void csi_driver_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    static const char *const policies[] = {"File", "None", "ReadWriteOnceWithFSType"};
    static const char *const modes[] = {"Persistent", "Ephemeral"};
    struct kube_path path = kube_path_root("spec");
    struct kube_path modes_path = kube_path_child(&path, "volumeLifecycleModes");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_choice(&spec, "fsGroupPolicy", policies, ARRAY_LEN(policies));
    check_each(&spec, "tokenRequests", check_token_request, NULL);
    JSON_EACH(mode, kube_json_get(spec.object, "volumeLifecycleModes")) {
        if (!view_is_among(check_text_of(mode), modes, ARRAY_LEN(modes))) {
            kube_errors_not_supported(errors, &modes_path, kube_bad_string(check_text_of(mode)),
                                      modes, ARRAY_LEN(modes));
        }
    }
    check_node_settings(&spec);
}

void csi_driver_validate_update(const struct kube_change *change,
                                yyjson_mut_val *object,
                                yyjson_mut_val *old_object,
                                struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    yyjson_mut_val *old = kube_json_get(old_object, "spec");
    yyjson_mut_val *attach = kube_json_get(spec.object, "attachRequired");

    if (!check_equal(&spec, attach, kube_json_get(old, "attachRequired"))) {
        check_say(&spec, "attachedRequired", kube_bad_bool(yyjson_mut_get_bool(attach)),
                  CHECK_IMMUTABLE);
    }
    if (!check_equal(&spec, kube_json_get(spec.object, "volumeLifecycleModes"),
                     kube_json_get(old, "volumeLifecycleModes"))) {
        check_say_list(&spec, "volumeLifecycleModes", "storage.VolumeLifecycleMode",
                       CHECK_IMMUTABLE);
    }
}

/* --- drivers on a node ------------------------------------------------------------------------ */

/* Errors about topology keys are reported at the driver. */
static void check_topology_key(const struct check *key, void *driver)
{
    const struct check *at = driver;
    struct kvs_view text = check_text_of(key->object);
    struct kube_name_messages messages;

    if (text.len == 0) {
        kube_errors_required(at->errors, at->path, "");
    }
    if (check_seen_text(key, text)) {
        kube_errors_duplicate(at->errors, at->path, kube_bad_string(text));
    }
    if (!kube_name_qualified(text, &messages)) {
        kube_errors_names(at->errors, at->path, text, &messages);
    }
}

static void check_node_driver(const struct check *driver, void *ctx)
{
    enum { NODE_ID_MAX = 256 };
    struct kvs_view id = kube_json_get_str(driver->object, "nodeID");
    struct kube_path path;
    struct kube_path name = kube_path_child(driver->path, "name");
    struct check allocatable;
    struct check at = *driver;

    (void)ctx;
    check_driver_name(driver, "name");
    (void)check_required(driver, "nodeID");
    if (id.len > NODE_ID_MAX) {
        check_say(driver, "nodeID", kube_bad_string(id), "must be 256 characters or less");
    }
    check_enter(driver, "allocatable", &path, &allocatable);
    check_not_negative(&allocatable, "count");
    if (check_seen(driver, "name")) {
        kube_errors_duplicate(
            driver->errors, &name,
            kube_bad_string(check_text_of(kube_json_get(driver->object, "name"))));
    }
    check_each(driver, "topologyKeys", check_topology_key, &at);
}

void csi_node_validate(const struct kube_change *change,
                       yyjson_mut_val *object,
                       struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_each(&spec, "drivers", check_node_driver, NULL);
}

/* Shows the object as JSON, where Go would print its struct. */
static void say_immutable(const struct check *root, const char *name, yyjson_mut_val *value)
{
    struct buf text;

    buf_init(&text);
    if (kube_json_write(&text, value) != 0) {
        text.failed = true;
    }
    check_say_text(root, name, &text, CHECK_IMMUTABLE);
}

static void check_driver_kept(const struct check *driver, void *ctx)
{
    struct kube_keymap *before = ctx;
    struct check root = {.errors = driver->errors};
    yyjson_mut_val *old =
        kube_keymap_get(before, check_text_of(kube_json_get(driver->object, "name")));

    if (old != NULL && check_gate(driver, KUBE_GATE_MutableCSINodeAllocatableCount)) {
        struct kube_edit e = {.doc = driver->change->doc};

        old = kube_json_copy(e.doc, old);
        edit_copy(&e, old, "allocatable", kube_json_get(driver->object, "allocatable"));
        driver->errors->failed = driver->errors->failed || e.failed || old == NULL;
    }
    if (old != NULL && !check_equal(driver, driver->object, old)) {
        say_immutable(&root, check_since(driver, 33) ? "spec.drivers" : "CSINodeDriver",
                      driver->object);
    }
}

void csi_node_validate_update(const struct kube_change *change,
                              yyjson_mut_val *object,
                              yyjson_mut_val *old_object,
                              struct kube_errors *errors)
{
    struct check spec = {
        .change = change, .errors = errors, .object = kube_json_get(object, "spec")};
    struct check old = {.errors = errors, .object = kube_json_get(old_object, "spec")};
    struct kube_keymap before;

    check_index(&old, "drivers", "name", &before);
    check_each(&spec, "drivers", check_driver_kept, &before);
    kube_keymap_fini(&before);
}

/* --- attachments ------------------------------------------------------------------------------ */

static void check_attached(const struct check *spec)
{
    static const char one[] =
        "must specify exactly one of inlineVolumeSpec and persistentVolumeName";
    struct kube_path path;
    struct kube_path inline_path;
    struct check source;
    struct check volume;
    yyjson_mut_val *name;

    check_enter(spec, "source", &path, &source);
    check_enter(&source, "inlineVolumeSpec", &inline_path, &volume);
    name = kube_json_get(source.object, "persistentVolumeName");
    if (!kube_json_is_set(name) && !kube_json_is_set(volume.object)) {
        check_need(spec, "source", one);
    } else if (kube_json_is_set(name) && kube_json_is_set(volume.object)) {
        check_forbid(spec, "source", one);
    } else if (kube_json_is_set(volume.object)) {
        check_volume_spec(&volume, view_str(""), true);
    } else if (kube_json_str(name).len == 0) {
        check_need(&source, "persistentVolumeName", "must specify non empty persistentVolumeName");
    }
}

void attachment_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct kube_path source_path;
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    struct check source;

    (void)check_required(&spec, "attacher");
    check_attached(&spec);
    check_always(&spec, "nodeName", kube_name_dns1123_subdomain);
    if (change->old == NULL || change_since(change, 36)) {
        check_driver_name(&spec, "attacher");
        check_enter(&spec, "source", &source_path, &source);
        check_if_set(&source, "persistentVolumeName", kube_name_dns1123_subdomain);
    }
}

void attachment_validate_update(const struct kube_change *change,
                                yyjson_mut_val *object,
                                yyjson_mut_val *old,
                                struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    if (!check_equal(&root, kube_json_get(object, "spec"), kube_json_get(old, "spec"))) {
        say_immutable(&root, "spec", kube_json_get(object, "spec"));
    }
}

/* --- capacity --------------------------------------------------------------------------------- */

void storage_capacity_validate(const struct kube_change *change,
                               yyjson_mut_val *object,
                               struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    struct kvs_view text = kube_json_get_str(object, "capacity");
    struct kube_quantity q;

    check_selector(&root, "nodeTopology", false);
    check_always(&root, "storageClassName", kube_name_dns1123_subdomain);
    if (text.len > 0 && kube_quantity_parse(text, &q, NULL) == 0 && q.nano < 0) {
        check_say(&root, "capacity", kube_bad_string(text), CHECK_NOT_NEGATIVE);
    }
}

void storage_capacity_validate_update(const struct kube_change *change,
                                      yyjson_mut_val *object,
                                      yyjson_mut_val *old,
                                      struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_immutable(&root, old, "nodeTopology");
    check_immutable(&root, old, "storageClassName");
}
