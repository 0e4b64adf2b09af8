/* What makes configuration, secrets, namespaces and nodes valid. */
#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "base/base64.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/status.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/meta/object_meta.h"
#include "kube/schema_sizes.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/quote.h"

/* --- configuration and secrets ---------------------------------------------------------------- */

enum { DATA_MAX_BYTES = 1 << 20 };

/* Bytes behind base64 with padding. */
static size_t decoded_size(struct kvs_view text)
{
    size_t padding = 0;

    while (padding < text.len && ((const char *)text.data)[text.len - 1 - padding] == '=') {
        padding++;
    }
    return text.len / 4 * 3 - (text.len >= 4 ? padding : 0);
}

/* Checks the keys of `name`, which may not be in `other`, too; returns the size of the values. */
static size_t
check_data(const struct check *root, const char *name, const char *other, bool is_binary)
{
    struct kube_path path = kube_path_root(name);
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(root->object, name));
    yyjson_mut_val *others = other == NULL ? NULL : kube_json_get(root->object, other);
    struct kube_tree_index index;
    yyjson_mut_val *member;
    char why[64];
    size_t size = 0;

    if (kube_tree_index_init(&index, others) != 0) {
        root->errors->failed = true;
        return 0;
    }
    while ((member = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kvs_view key = kube_json_str(member);
        struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(member));
        struct kube_path at = kube_path_key(&path, key);
        struct kube_name_messages messages;

        if (!kube_name_config_key(key, &messages)) {
            kube_errors_names(root->errors, &at, key, &messages);
        }
        if (kube_tree_index_find(&index, key) != NULL) {
            (void)snprintf(why, sizeof why, "duplicate of key present in %s", other);
            kube_errors_invalid(root->errors, &at, kube_bad_string(key), why);
        }
        size += is_binary ? decoded_size(value) : value.len;
    }
    kube_tree_index_fini(&index);
    return size;
}

static void check_size(const struct check *root, size_t size, const char *field)
{
    struct kube_path path = kube_path_root(field);

    if (size > DATA_MAX_BYTES) {
        kube_errors_too_long(root->errors, &path, DATA_MAX_BYTES);
    }
}

void config_map_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    size_t size = check_data(&root, "data", "binaryData", false);

    size += check_data(&root, "binaryData", NULL, true);
    check_size(&root, size, "");
}

static void check_fixed(const struct check *root, yyjson_mut_val *old, const char *name)
{
    if (!check_equal(root, kube_json_get(root->object, name), kube_json_get(old, name))) {
        check_forbid(root, name, "field is immutable when `immutable` is set");
    }
}

static void check_frozen(const struct check *root, yyjson_mut_val *old)
{
    if (!kube_json_get_bool(old, "immutable")) {
        return;
    }
    if (!kube_json_get_bool(root->object, "immutable")) {
        check_forbid(root, "immutable", "field is immutable when `immutable` is set");
    }
    check_fixed(root, old, "data");
    check_fixed(root, old, "binaryData");
}

void config_map_validate_update(const struct kube_change *change,
                                yyjson_mut_val *object,
                                yyjson_mut_val *old,
                                struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_frozen(&root, old);
}

static void need_secret_key(const struct check *root, const char *key)
{
    struct kube_path path = kube_path_root("data");
    struct kube_path at = kube_path_key(&path, view_str(key));

    kube_errors_required(root->errors, &at, "");
}

static yyjson_mut_val *secret_value(const struct check *root, const char *key)
{
    return kube_json_get(kube_json_get(root->object, "data"), key);
}

/* A container runtime reads this; what it says about a mistake does not repeat the secret. */
static void check_secret_json(const struct check *root, const char *key)
{
    const struct kube_json_limits limits = {DATA_MAX_BYTES, KUBE_JSON_DEPTH_MAX};
    struct kvs_view text = kube_json_str(secret_value(root, key));
    uint8_t *json = arena_alloc(&root->errors->arena, text.len + 4);
    struct kube_path data = kube_path_root("data");
    struct kube_path path = kube_path_key(&data, view_str(key));
    struct kvs_error why = {0};
    yyjson_mut_doc *doc = NULL;
    size_t len = 0;
    size_t ignored;
    int err = KVS_E_NOMEM;

    if (json != NULL && base64_decode(json, text, &len, &ignored)) {
        err = kube_json_read(view_make(json, len), &limits, kube_json_heap(), &doc, &why);
    }
    if (err == KVS_E_NOMEM) {
        root->errors->failed = true;
    } else if (err != 0) {
        kube_errors_invalid(root->errors, &path,
                            kube_bad_string(view_str("<secret contents redacted>")), why.msg);
    } else if (!yyjson_mut_is_obj(yyjson_mut_doc_get_root(doc))) {
        kube_errors_invalid(root->errors, &path,
                            kube_bad_string(view_str("<secret contents redacted>")),
                            "json: cannot unmarshal into Go value of type map[string]interface {}");
    }
    yyjson_mut_doc_free(doc);
}

static void check_token_secret(const struct check *root)
{
    static const char key[] = "kubernetes.io/service-account.name";
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, "annotations");
    struct kube_path at = kube_path_key(&path, view_str(key));
    yyjson_mut_val *annotations =
        kube_json_get(kube_json_get(root->object, "metadata"), "annotations");

    if (kube_json_get_str(annotations, key).len == 0) {
        kube_errors_required(root->errors, &at, "");
    }
}

static void check_docker_secret(const struct check *root, const char *key)
{
    if (secret_value(root, key) == NULL) {
        need_secret_key(root, key);
    } else {
        check_secret_json(root, key);
    }
}

static void check_tls_secret(const struct check *root)
{
    static const char *const keys[] = {"tls.crt", "tls.key"};

    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        if (secret_value(root, keys[i]) == NULL) {
            need_secret_key(root, keys[i]);
        }
    }
}

static void check_secret_type(const struct check *root)
{
    struct kvs_view type = kube_json_get_str(root->object, "type");

    if (view_equal_str(type, "kubernetes.io/service-account-token")) {
        check_token_secret(root);
    } else if (view_equal_str(type, "kubernetes.io/dockercfg")) {
        check_docker_secret(root, ".dockercfg");
    } else if (view_equal_str(type, "kubernetes.io/dockerconfigjson")) {
        check_docker_secret(root, ".dockerconfigjson");
    } else if (view_equal_str(type, "kubernetes.io/tls")) {
        check_tls_secret(root);
    } else if (view_equal_str(type, "kubernetes.io/ssh-auth")) {
        if (kube_json_str(secret_value(root, "ssh-privatekey")).len == 0) {
            need_secret_key(root, "ssh-privatekey");
        }
    } else if (view_equal_str(type, "kubernetes.io/basic-auth") &&
               secret_value(root, "username") == NULL && secret_value(root, "password") == NULL) {
        need_secret_key(root, "username");
        need_secret_key(root, "password");
    }
}

void secret_validate(const struct kube_change *change,
                     yyjson_mut_val *object,
                     struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_size(&root, check_data(&root, "data", NULL, true), "data");
    check_secret_type(&root);
}

void secret_validate_update(const struct kube_change *change,
                            yyjson_mut_val *object,
                            yyjson_mut_val *old,
                            struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_immutable(&root, old, "type");
    check_frozen(&root, old);
}

/* --- namespaces and nodes --------------------------------------------------------------------- */

/* Errors name the item only in a write to the finalize subresource. */
static void check_finalizer(const struct check *item, void *ctx)
{
    static const char *const standard[] = {"kubernetes", "orphan", "foregroundDeletion"};
    struct kvs_view name = check_text_of(item->object);
    struct check at = *item;

    (void)ctx;
    at.path = item->change->sub == KUBE_SUB_FINALIZE ? item->path : item->path->parent;
    check_item(&at, kube_name_qualified);
    if (!view_is_among(name, standard, ARRAY_LEN(standard)) &&
        memchr(name.data, '/', name.len) == NULL) {
        kube_errors_invalid(at.errors, at.path, kube_bad_string(name),
                            "name is neither a standard finalizer name nor is it fully qualified");
    }
}

void namespace_validate(const struct kube_change *change,
                        yyjson_mut_val *object,
                        struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    check_each(&spec, "finalizers", check_finalizer, NULL);
}

static bool taint_seen(const struct check *taint)
{
    struct buf text;
    bool seen;

    buf_init(&text);
    buf_append_view(&text, kube_json_get_str(taint->object, "key"));
    buf_append_u8(&text, ' ');
    buf_append_view(&text, kube_json_get_str(taint->object, "effect"));
    taint->errors->failed = taint->errors->failed || text.failed;
    seen = !text.failed && check_seen_text(taint, buf_view(&text));
    buf_fini(&text);
    return seen;
}

static void say_taint_twice(const struct check *taint)
{
    struct buf text;

    buf_init(&text);
    buf_append_str(&text, "core.Taint{Key:");
    kube_quote(&text, kube_json_get_str(taint->object, "key"));
    buf_append_str(&text, ", Value:");
    kube_quote(&text, kube_json_get_str(taint->object, "value"));
    buf_append_str(&text, ", Effect:");
    kube_quote(&text, kube_json_get_str(taint->object, "effect"));
    buf_append_str(&text, ", TimeAdded:<nil>}");
    if (text.failed) {
        taint->errors->failed = true;
    } else {
        kube_errors_add(taint->errors, KUBE_ERROR_DUPLICATE, taint->path,
                        kube_bad_text(buf_view(&text)),
                        "taints must be unique by key and effect pair");
    }
    buf_fini(&text);
}

static void check_taint(const struct check *taint, void *ctx)
{
    struct kvs_view value = check_text_of(kube_json_get(taint->object, "value"));
    struct kube_path path = kube_path_child(taint->path, "value");
    struct check at = {.errors = taint->errors, .path = &path};
    struct kube_name_messages messages;

    (void)ctx;
    check_key(taint, "key");
    if (!kube_name_label_value(value, &messages)) {
        check_say_joined(&at, value, &messages, ";");
    }
    check_taint_effect(taint, true);
    if (taint_seen(taint)) {
        say_taint_twice(taint);
    }
}

static void check_pod_range(const struct check *range, void *ctx)
{
    (void)ctx;
    check_item(range, kube_name_cidr);
}

static void check_range_once(const struct check *range, void *ctx)
{
    (void)ctx;
    if (!check_since(range, 33)) {
        check_item_once(range);
    }
}

/* One range of each family of addresses, at most. */
static void check_pod_ranges(const struct check *spec)
{
    static const char name[] = "podCIDRs";
    yyjson_mut_val *list = kube_json_get(spec->object, name);
    struct kube_ip_range a;
    struct kube_ip_range b;
    struct kube_path path = kube_path_child(spec->path, name);
    bool are_valid;

    check_each(spec, name, check_pod_range, NULL);
    if (yyjson_mut_arr_size(list) < 2) {
        return;
    }
    are_valid = kube_ip_range_parse(kube_json_str(yyjson_mut_arr_get(list, 0)), &a) &&
                kube_ip_range_parse(kube_json_str(yyjson_mut_arr_get(list, 1)), &b);
    JSON_EACH(text, list) {
        struct kube_ip_range any;

        are_valid = are_valid && kube_ip_range_parse(kube_json_str(text), &any);
    }
    if (!are_valid) {
        kube_errors_add(spec->errors, KUBE_ERROR_INTERNAL, &path, kube_bad_omitted(),
                        "invalid PodCIDRs: failed to check for dual stack");
    }
    if (yyjson_mut_arr_size(list) > 2 || !are_valid || a.ip.is_four == b.ip.is_four) {
        check_say_list(spec, name, "string",
                       "may specify no more than one CIDR for each IP family");
    }
    check_each(spec, name, check_range_once, NULL);
}

static void check_node_amounts(const struct check *status, const char *name)
{
    struct kube_path map = kube_path_child(status->path, name);
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(status->object, name));
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kube_path path = kube_path_child(&map, yyjson_mut_get_str(key));

        check_quantity(status->errors, &path, kube_json_str(key),
                       kube_json_str(yyjson_mut_obj_iter_get_val(key)));
    }
}

static void check_node_address(const struct check *address, void *ctx)
{
    struct buf text;

    (void)ctx;
    buf_init(&text);
    if (kube_json_write(&text, address->object) != 0 || text.failed) {
        address->errors->failed = true;
    } else if (check_seen_text(address, buf_view(&text))) {
        kube_errors_duplicate(address->errors, address->path, kube_bad_text(buf_view(&text)));
    }
    buf_fini(&text);
}

/* Words of letters and digits between slashes. Each begins with a letter, the first with a capital.
 */
static bool is_feature_name(struct kvs_view name)
{
    const char *p = name.data;

    for (size_t i = 0; i < name.len; i++) {
        bool begins_word = i == 0 || p[i - 1] == '/';
        bool is_letter = (p[i] >= 'A' && p[i] <= 'Z') || (i > 0 && p[i] >= 'a' && p[i] <= 'z');

        if (!is_letter && (begins_word || (p[i] != '/' && (p[i] < '0' || p[i] > '9')))) {
            return false;
        }
    }
    return name.len > 0 && p[name.len - 1] != '/';
}

/* `ctx` is the name before this one. */
static void check_declared_feature(const struct check *item, void *ctx)
{
    enum { FEATURE_MAX = 253 };
    struct kvs_view *before = ctx;
    struct kvs_view name = kube_json_str(item->object);
    int order = before->data == NULL ? -1 : view_compare(*before, name);
    BUF(why);

    *before = name;
    if (order == 0) {
        kube_errors_duplicate(item->errors, item->path, kube_bad_string(name));
    } else if (order > 0) {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(name),
                            "list must be sorted alphabetically");
    }
    if (name.len <= FEATURE_MAX && is_feature_name(name)) {
        return;
    }
    buf_append_str(&why, "invalid feature name ");
    kube_quote(&why, name);
    buf_append_str(&why,
                   name.len > FEATURE_MAX
                       ? ": must be no more than 253 characters"
                       : ": must start with an UpperCamelCase segment, with subsequent segments "
                         "separated by '/' (e.g., MyFeature or MyFeature/mySubFeature), and "
                         "contain only alphanumeric characters and slashes");
    buf_append_u8(&why, 0);
    item->errors->failed |= why.failed;
    kube_errors_invalid(item->errors, item->path, kube_bad_string(name),
                        why.failed ? "" : (const char *)why.data);
}

void node_check_status(const struct check *status, yyjson_mut_val *node)
{
    struct kvs_view feature = {0};

    (void)node;
    check_node_amounts(status, "capacity");
    check_node_amounts(status, "allocatable");
    check_each(status, "declaredFeatures", check_declared_feature, &feature);
    if (status->change->old != NULL) {
        check_each(status, "addresses", check_node_address, NULL);
    }
}

/* Kubernetes reports this under "metadata", and does not check it in a write to the status. */
static void check_swap(const struct check *metadata, yyjson_mut_val *node)
{
    yyjson_mut_val *info = kube_json_get(kube_json_get(node, "status"), "nodeInfo");
    int64_t capacity = kube_json_get_int(kube_json_get(info, "swap"), "capacity", 1);

    if (capacity <= 0 && check_since(metadata, 33)) {
        check_say(metadata, "nodeSwapStatus.capacity", kube_bad_int(capacity),
                  "must be greater than zero");
    }
}

/* Errors about taints stand at "metadata", where taints once were annotations. */
void node_validate(const struct kube_change *change,
                   yyjson_mut_val *object,
                   struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct kube_path taints_path = kube_path_root("metadata");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    struct check taints = {
        .change = change, .errors = errors, .path = &taints_path, .object = spec.object};
    struct kube_path annotations_path = kube_path_child(&taints_path, "annotations");
    struct check annotations = {.change = change,
                                .errors = errors,
                                .path = &annotations_path,
                                .object = kube_meta_annotations(object)};

    check_annotated_list(&annotations, "scheduler.alpha.kubernetes.io/taints",
                         KUBE_MESSAGE_CORE_V1_TAINT, check_taint);
    check_each(&taints, "taints", check_taint, NULL);
    status_validate(change, object, errors);
    check_swap(&taints, object);
    check_pod_ranges(&spec);
}

void node_validate_update(const struct kube_change *change,
                          yyjson_mut_val *object,
                          yyjson_mut_val *old_object,
                          struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    yyjson_mut_val *old = kube_json_get(old_object, "spec");

    if (!kube_json_is_empty(kube_json_get(old, "podCIDRs")) &&
        !check_equal(&spec, kube_json_get(spec.object, "podCIDRs"),
                     kube_json_get(old, "podCIDRs"))) {
        check_forbid(&spec, "podCIDRs",
                     "node updates may not change podCIDR except from \"\" to valid");
    }
    if (kube_json_get_str(old, "providerID").len > 0 &&
        !check_equal(&spec, kube_json_get(spec.object, "providerID"),
                     kube_json_get(old, "providerID"))) {
        check_forbid(&spec, "providerID",
                     "node updates may not change providerID except from \"\" to valid");
    }
    if (!check_equal(&spec, kube_json_get(spec.object, "externalID"),
                     kube_json_get(old, "externalID"))) {
        check_forbid(&spec, "externalID", "may not be updated");
    }
}
