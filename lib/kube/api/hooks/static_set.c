#include "kube/api/hooks/static_set.h"

#include "base/error.h"
#include "base/view.h"
#include "kube/object/cel/policy.h"
#include "kube/object/codec/decode.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/kinds/policy/admission_scope.h"
#include "kube/object/kinds/rules.h"
#include "kube/object/meta/object_meta.h"

static const char api_version[] = "admissionregistration.k8s.io/v1";

struct reader {
    struct static_set *set;
    struct kube_gates gates;
    yyjson_mut_doc *doc;
    yyjson_mut_val *bindings;
    const char *path;
    struct kvs_error *error;
};

static int reader_fail(const struct reader *r, struct kvs_view why)
{
    return error_set(r->error, KVS_E_INVALID, "%s: %.*s", r->path, PRINT_VIEW(why));
}

/* --- one object ------------------------------------------------------------------------------- */

static int reader_decode(const struct reader *r, struct kvs_view kind, yyjson_mut_val *value)
{
    const char *group = view_equal_str(kind, "List") ? "" : "admissionregistration.k8s.io";
    const struct kube_kind *found = kube_kind_find(view_str(group), view_str("v1"), kind);
    struct kube_report report;
    int err;

    kube_report_init(&report, true);
    err = kube_decode(r->doc, kube_kind_message(found), value, &report);
    if (err == 0 && report.n_findings > 0) {
        kube_report_strict(&report, &report.error);
        err = KVS_E_INVALID;
    }
    if (err != 0) {
        err = reader_fail(r, err == KVS_E_INVALID ? buf_view(&report.error)
                                                  : view_str(kvs_strerror(err)));
    }
    kube_report_fini(&report);
    return err;
}

static void forbid(yyjson_mut_val *parent,
                   const struct kube_path *at,
                   const char *name,
                   struct kube_errors *errors)
{
    const struct kube_path path = kube_path_child(at, name);

    if (kube_json_is_set(kube_json_get(parent, name))) {
        kube_errors_forbidden(errors, &path, "is not supported for static manifests");
    }
}

static void compile(yyjson_mut_val *from,
                    const struct kube_path *path,
                    bool is_webhook,
                    struct kube_errors *errors)
{
    struct kube_cel_policy *policy = NULL;

    if (kube_cel_policy_new(from, path, is_webhook, errors->minor, errors, &policy) != 0) {
        errors->failed = true;
    }
    kube_cel_policy_free(policy);
}

/* Checks the expressions, and that nothing depends on objects which users of the API can change. */
static void check_static(yyjson_mut_val *object, struct kube_errors *errors)
{
    const struct kube_path spec_path = kube_path_root("spec");
    const struct kube_path hooks_path = kube_path_root("webhooks");
    yyjson_mut_val *spec = kube_json_get(object, "spec");

    forbid(spec, &spec_path, "paramKind", errors);
    forbid(spec, &spec_path, "paramRef", errors);
    if (kube_json_get(spec, "matchConstraints") != NULL) {
        compile(spec, &spec_path, false, errors);
    }
    JSON_EACH(hook, kube_json_get(object, "webhooks")) {
        const struct kube_path path = kube_path_index(&hooks_path, JSON_INDEX(hook));
        const struct kube_path client = kube_path_child(&path, "clientConfig");

        forbid(kube_json_get(hook, "clientConfig"), &client, "service", errors);
        compile(hook, &path, true, errors);
    }
}

static int
reader_validate(const struct reader *r, const struct kube_resource *type, yyjson_mut_val *object)
{
    const struct kube_change change = {.resource = type, .doc = r->doc, .gates = &r->gates};
    const struct kube_route route = {.resource = type, .action = KUBE_ACTION_CREATE};
    const struct kube_query query = {0};
    struct kube_status status;
    struct kube_errors errors;
    struct rng rng;
    struct kube_rules rules = {.route = &route,
                               .query = &query,
                               .doc = r->doc,
                               .rng = &rng,
                               .status = &status,
                               .gates = &r->gates};
    int err = kube_strategy_default(&change, object);

    rng_init(&rng, 1);
    kube_status_init(&status);
    kube_errors_init(&errors);
    errors.minor = kube_gates_minor(&r->gates);
    err = err != 0 ? err : kube_rules_create(&rules, object);
    if (err == 0) {
        check_static(object, &errors);
        kube_errors_print(&errors, &status.message);
        err = kube_errors_result(&errors);
    }
    err = err == KVS_E_INVALID ? reader_fail(r, buf_view(&status.message)) : err;
    kube_errors_fini(&errors);
    kube_status_fini(&status);
    return err;
}

static int reader_add(const struct reader *r, size_t slot, yyjson_mut_val *object)
{
    const struct kube_resource *type = kube_resource_of(r->set->kinds[slot]);
    struct kvs_view name = kube_meta_name(object);
    struct kube_edit e = {.doc = r->doc};
    struct kube_item *item;
    BUF(json);
    void *old;
    int err;

    if (!view_ends_with(name, ADMISSION_STATIC_SUFFIX) ||
        kube_keymap_get(&r->set->objects[slot], name) != NULL) {
        return error_set(
            r->error, KVS_E_INVALID,
            "%s: the name \"%.*s\" must be unique and end with " ADMISSION_STATIC_SUFFIX, r->path,
            PRINT_VIEW(name));
    }
    edit_text(&e, object, "kind", view_str(type->kind)); /* items of lists may lack these */
    edit_text(&e, object, "apiVersion", view_str(api_version));
    if (slot == 1) {
        edit_push(&e, r->bindings, kube_json_copy(r->doc, object));
    }
    err = e.failed ? KVS_E_NOMEM : reader_validate(r, type, object);
    err = err != 0 ? err : kube_json_write(&json, object);
    err = err != 0 ? err : kube_item_new(type, name, buf_view(&json), 1, &item);
    if (err == 0 && kube_keymap_put(&r->set->objects[slot], item->key, item, &old) != 0) {
        kube_item_unref(item);
        err = KVS_E_NOMEM;
    }
    return err;
}

/* --- files ------------------------------------------------------------------------------------ */

static int reader_take_kind(const struct reader *r, size_t slot, yyjson_mut_val *value)
{
    struct kvs_view kind = kube_json_get_str(value, "kind");
    int err = reader_decode(r, kind, value);

    if (err != 0 || !view_ends_with(kind, "List")) {
        return err != 0 ? err : reader_add(r, slot, value);
    }
    JSON_EACH(item, kube_json_get(value, "items")) {
        err = err != 0 ? err : reader_add(r, slot, item);
    }
    return err;
}

static int reader_take(const struct reader *r, yyjson_mut_val *value)
{
    struct kvs_view kind = kube_json_get_str(value, "kind");
    struct kvs_view version = kube_json_get_str(value, "apiVersion");
    struct kvs_view rest;

    for (size_t i = 0; i < ARRAY_LEN(r->set->kinds) && r->set->kinds[i] != KUBE_RES_OTHER; i++) {
        if (view_equal_str(version, api_version) &&
            view_cut_prefix(kind, kube_resource_of(r->set->kinds[i])->kind, &rest) &&
            (rest.len == 0 || view_equal_str(rest, "List"))) {
            return reader_take_kind(r, i, value);
        }
    }
    return error_set(r->error, KVS_E_INVALID, "%s: this plugin does not take \"%.*s\" of \"%.*s\"",
                     r->path, PRINT_VIEW(kind), PRINT_VIEW(version));
}

static int reader_document(const struct reader *r, struct kvs_view text)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error why = {.msg = "out of memory"};
    yyjson_mut_val *root;
    BUF(twice);
    int err = kube_yaml_read_into(r->doc, text, &limits, &root, &twice, &why);

    if (err != 0 || twice.len > 0) {
        return reader_fail(r, err != 0 ? view_str(why.msg) : view_trim_space(buf_view(&twice)));
    }
    if (!kube_json_is(root, "kind", "List")) {
        return yyjson_mut_is_null(root) ? 0 : reader_take(r, root);
    }
    err = reader_decode(r, view_str("List"), root);
    JSON_EACH(item, err == 0 ? kube_json_get(root, "items") : NULL) {
        err = err != 0 ? err : reader_take(r, item);
    }
    return err;
}

static int reader_check_bindings(const struct reader *r)
{
    JSON_EACH(binding, r->bindings) {
        struct kvs_view policy = kube_json_get_str(kube_json_get(binding, "spec"), "policyName");

        if (kube_keymap_get(&r->set->objects[0], policy) == NULL) {
            return error_set(
                r->error, KVS_E_INVALID,
                "the policy \"%.*s\" of the binding \"%.*s\" is not in staticManifestsDir",
                PRINT_VIEW(policy), PRINT_VIEW(kube_meta_name(binding)));
        }
    }
    return 0;
}

int static_set_read(struct static_set *set,
                    struct kvs_view files,
                    const struct kube_gates *gates,
                    struct kvs_error *error)
{
    struct reader r = {
        .set = set, .gates = *gates, .doc = kube_json_new(kube_json_heap()), .error = error};
    int err;

    /* With its gate on, validation would refuse the names that these objects must have. */
    (void)kube_gates_set(&r.gates, view_str("ManifestBasedAdmissionControlConfig"),
                         view_str("false"));
    r.bindings = yyjson_mut_arr(r.doc);
    err = r.bindings == NULL ? KVS_E_NOMEM : 0;
    while (err == 0 && files.len > 0) {
        size_t path_size = strlen(files.data) + 1;
        struct kvs_view text = view_str((const char *)files.data + path_size);
        struct kvs_view document;

        r.path = files.data;
        files = view_skip(files, path_size + text.len + 1);
        while (err == 0 && kube_yaml_next(&text, &document)) {
            err = reader_document(&r, document);
        }
    }
    err = err != 0 ? err : reader_check_bindings(&r);
    yyjson_mut_doc_free(r.doc);
    return err;
}

void static_set_fini(struct static_set *set)
{
    for (size_t i = 0; i < ARRAY_LEN(set->objects); i++) {
        struct kube_keymap_at at = kube_keymap_seek(&set->objects[i], view_make(NULL, 0));
        struct kube_item *item;

        while ((item = kube_keymap_next(&set->objects[i], &at, NULL)) != NULL) {
            kube_item_unref(item);
        }
        kube_keymap_fini(&set->objects[i]);
    }
}
