/* Who manages which fields: managedFields of what a request writes, and server-side apply. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/managed/apply.h"
#include "kube/object/managed/managed_fields.h"
#include "kube/object/meta/field_error.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/request_type.h"

/* ---- options ---- */

/* NULL: the request writes nothing of which anybody is the manager. */
static const char *options_kind(const struct kube_request *q)
{
    if (q->route->action == KUBE_ACTION_CREATE) {
        return "CreateOptions";
    }
    if (q->route->action == KUBE_ACTION_PATCH) {
        return "PatchOptions";
    }
    return q->route->action == KUBE_ACTION_UPDATE ? "UpdateOptions" : NULL;
}

int request_check_options(struct kube_request *q)
{
    const struct kube_resource options = {.group = "meta.k8s.io", .kind = options_kind(q)};
    struct kube_path manager = kube_path_root("fieldManager");
    struct kube_path force = kube_path_root("force");
    bool is_apply = q->media == KUBE_MEDIA_APPLY_PATCH;
    struct kube_errors errors;
    int err;

    if (options.kind == NULL) {
        return 0;
    }
    if (q->route->action == KUBE_ACTION_PATCH && request_check_patch_media(q) != 0) {
        return KVS_E_INVALID;
    }
    kube_errors_init(&errors);
    if (is_apply && q->query->field_manager.len == 0) {
        kube_errors_required(&errors, &manager, "is required for apply patch");
    }
    if (!is_apply && q->query->force) {
        kube_errors_forbidden(&errors, &force, "may not be specified for non-apply patch");
    }
    if (q->query->field_manager.len > KUBE_MANAGER_NAME_MAX) {
        kube_errors_too_long(&errors, &manager, KUBE_MANAGER_NAME_MAX);
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, &options, view_make("", 0), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

/* ---- the manager ---- */

/* What a manager borrows. */
struct request_manager {
    struct kube_manager manager;
    char agent[KUBE_MANAGER_NAME_MAX];
    char api_version[KUBE_API_VERSION_MAX];
};

static int manager_convert(void *ctx,
                           struct kvs_view api_version,
                           yyjson_mut_val **object,
                           const struct kube_message **ret_type,
                           const struct kube_structural **ret_schema)
{
    struct kube_request *q = ctx;
    const struct kube_resource *from = q->route->resource;
    const struct kube_resource *to;
    struct kube_edit e = {.doc = q->doc};
    int err;

    *object = kube_json_copy(q->doc, *object);
    if (*object == NULL) {
        return KVS_E_NOMEM;
    }
    edit_text(&e, *object, "apiVersion", api_version);
    to = kube_convert_version(from, *object);
    if (e.failed || to == from) {
        return e.failed ? KVS_E_NOMEM : KVS_E_INVALID;
    }
    *ret_schema = NULL;
    *ret_type = kube_kind_message(request_kind_of(to));
    err = kube_convert(q->doc, *object, from, to, q->kept);
    return err != 0 ? err : request_normalise(q, to, *object);
}

/* Hooks and JSON patches can look into the sets, an update brings its own as trees, and those of
 * custom objects are sorted differently. */
bool request_has_field_text(const struct kube_request *q)
{
    return q->batch.is_on && q->hook == NULL && q->route->resource->custom == NULL &&
           q->route->action != KUBE_ACTION_UPDATE && q->media != KUBE_MEDIA_JSON_PATCH;
}

static int request_manager(struct kube_request *q, struct request_manager *m)
{
    const struct kube_resource *r =
        request_is_action(q) ? kube_request_type(q) : q->route->resource;
    const struct clock *clock = q->registry->clock;
    int len = snprintf(m->api_version, sizeof m->api_version, "%s%s%s", r->group,
                       r->group[0] == '\0' ? "" : "/", r->version);

    m->manager = (struct kube_manager){
        .doc = q->doc,
        .type = r->custom != NULL ? NULL : kube_kind_message(request_kind_of(r)),
        .name = q->query->field_manager,
        .api_version = view_make(m->api_version, (size_t)len),
        .subresource = q->route->sub == KUBE_SUB_NONE ? "" : kube_subresource_name(q->route->sub),
        .now_s = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000),
        .has_status = (r->subresources & KUBE_SUB_STATUS) != 0,
        .writes_text = request_has_field_text(q),
        .has_null_timestamps = kube_gates_minor(&q->registry->gates) < 34};
    if (r->custom == NULL && !request_is_action(q) && kube_resource_has_versions(r)) {
        m->manager.convert = manager_convert;
    } else if (request_converts_across(q)) {
        m->manager.convert = request_across_convert;
        m->manager.converts_back = true;
    }
    m->manager.ctx = q;
    if (m->manager.name.len == 0) {
        m->manager.name = kube_manager_of_agent(q->user_agent, m->agent);
    }
    return r->custom == NULL ? 0 : kube_custom_schema(kube_defined_of(r), &m->manager.custom);
}

static int manage_update(struct kube_request *q, yyjson_mut_val *old)
{
    struct request_manager m;
    int err;

    if (q->media == KUBE_MEDIA_APPLY_PATCH) {
        return 0; /* The apply did it. */
    }
    err = request_manager(q, &m);
    if (err == 0) {
        err = kube_managed_update(&m.manager, old, q->object);
    }
    if (err == KVS_E_TOO_LONG) {
        kube_status_too_much(&q->status, view_str(REQUEST_TOO_DEEP));
        err = KVS_E_INVALID;
    }
    return err;
}

/* Before 1.35, a slice without devices had `devices: null`, which the one who emptied it owned. */
static int manage_slice(struct kube_request *q, yyjson_mut_val *old)
{
    yyjson_mut_val *spec = kube_json_get(q->object, "spec");
    struct kube_edit e = {.doc = q->doc};
    int err;

    if (!kube_json_is_empty(kube_json_get(spec, "devices"))) {
        return manage_update(q, old);
    }
    if (kube_gates_minor(&q->registry->gates) >= 35) {
        kube_json_remove(spec, "devices");
    } else if (!kube_json_is_empty(kube_json_get(kube_json_get(old, "spec"), "devices"))) {
        (void)edit_list(&e, spec, "devices");
    }
    err = e.failed ? KVS_E_NOMEM : manage_update(q, old);
    kube_json_remove(spec, "devices");
    return err;
}

/* The key of this list has no default. Without it, Kubernetes stops tracking the object. */
static int manage_account(struct kube_request *q, yyjson_mut_val *old)
{
    JSON_EACH(secret, kube_json_get(q->object, "secrets")) {
        if (kube_json_get(secret, "name") == NULL && q->media != KUBE_MEDIA_APPLY_PATCH) {
            kube_json_remove(kube_json_get(q->object, "metadata"), "managedFields");
            return 0;
        }
    }
    return manage_update(q, old);
}

int request_manage(struct kube_request *q, yyjson_mut_val *old)
{
    if (q->route->resource->id == KUBE_RES_RESOURCE_SLICE) {
        return manage_slice(q, old);
    }
    return q->route->resource->id == KUBE_RES_SERVICE_ACCOUNT ? manage_account(q, old)
                                                              : manage_update(q, old);
}

int kube_request_manage(struct kube_registry *r, struct kube_request *q)
{
    q->registry = r;
    return request_manage(q, NULL);
}

/* ---- apply ---- */

static int request_bad_yaml(struct kube_request *q, int err, const struct kvs_error *error)
{
    if (err == KVS_E_TOO_LONG || err == KVS_E_MALFORMED) {
        kube_status_bad_request(
            &q->status, "error decoding YAML: error converting YAML to JSON: %s", error->msg);
        return KVS_E_INVALID;
    }
    return err;
}

/* Keys that are there twice: refused, warned of, or left alone. */
static int request_judge_yaml(struct kube_request *q, const struct buf *duplicates)
{
    struct buf text;
    int err = 0;

    if (duplicates->len == 0 || q->query->validation == KUBE_VALIDATION_IGNORE) {
        return 0;
    }
    buf_init(&text);
    buf_append_str(&text, "error converting YAML to JSON: yaml: unmarshal errors:");
    buf_append_view(&text, buf_view(duplicates));
    if (q->query->validation == KUBE_VALIDATION_STRICT) {
        kube_status_bad_request(&q->status, "error strict decoding YAML: %.*s", (int)text.len,
                                (const char *)text.data);
        err = KVS_E_INVALID;
    } else {
        buf_append_u8(&text, 0);
        buf_append_view(&q->warnings, buf_view(&text));
    }
    buf_fini(&text);
    return err;
}

/* JSON is YAML, too. */
static int request_read_apply(struct kube_request *q, yyjson_mut_val **ret_patch)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error error = {0};
    struct buf duplicates;
    int err;

    buf_init(&duplicates);
    err = kube_yaml_read_into(q->doc, q->body, &limits, ret_patch, &duplicates, &error);
    if (err != 0) {
        err = request_bad_yaml(q, err, &error);
    } else {
        err = request_judge_yaml(q, &duplicates);
    }
    buf_fini(&duplicates);
    if (err == 0 && yyjson_mut_is_null(*ret_patch)) {
        *ret_patch = yyjson_mut_obj(q->doc);
        err = *ret_patch == NULL ? KVS_E_NOMEM : 0;
    }
    if (err == 0 && yyjson_mut_is_obj(*ret_patch) && q->route->sub == KUBE_SUB_SCALE) {
        err = request_scale_patch(q, ret_patch);
    }
    if (err == 0 && !yyjson_mut_is_obj(*ret_patch)) {
        kube_status_bad_request(
            &q->status,
            "error decoding YAML: error unmarshaling JSON: while decoding JSON: json: cannot "
            "unmarshal %s into Go value of type map[string]interface {}",
            yyjson_mut_is_arr(*ret_patch)   ? "array"
            : yyjson_mut_is_str(*ret_patch) ? "string"
            : yyjson_mut_is_num(*ret_patch) ? "number"
                                            : "bool");
        err = KVS_E_INVALID;
    }
    return err;
}

int request_apply(struct kube_request *q, yyjson_mut_val *old, yyjson_mut_val **ret_object)
{
    struct request_manager m;
    struct kube_apply apply = {
        .kind = q->route->resource->kind, .force = q->query->force, .status = &q->status};
    yyjson_mut_val *patch;
    int err = request_read_apply(q, &patch);

    if (err == 0) {
        err = request_manager(q, &m);
    }
    if (err == 0) {
        apply.manager = &m.manager;
        err = kube_apply(&apply, old, patch, ret_object);
    }
    if (err == KVS_E_TOO_LONG) {
        kube_status_too_much(&q->status, view_str(REQUEST_TOO_DEEP));
        err = KVS_E_INVALID;
    }
    return err;
}

/* An apply makes an object that is not there: it is the one that the URL names. */
int request_check_applied_name(struct kube_request *q)
{
    struct kvs_view name = kube_json_get_str(kube_json_get(q->object, "metadata"), "name");

    if (view_equal(name, q->route->name)) {
        return 0;
    }
    kube_status_bad_request(&q->status,
                            "the name of the object (%.*s) does not match the name on the URL "
                            "(%.*s)",
                            (int)name.len, name.len == 0 ? "" : (const char *)name.data,
                            (int)q->route->name.len, (const char *)q->route->name.data);
    return KVS_E_INVALID;
}
