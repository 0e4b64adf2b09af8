#include "kube/storage/registry/request_type.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

/* Versions that Kubernetes no longer serves, but still decodes, and whose fields are those of the
 * current version. */
static const struct former {
    const char *api_version;
    const char *kinds;
    bool copies_labels;  /* the default of the labels is those of the pod template */
    unsigned last_minor; /* 0: Kubernetes still has it */
} formers[] = {
    {"apps/v1beta1", "Deployment,StatefulSet", true, 0},
    {"apps/v1beta1", "ControllerRevision", false, 0},
    {"apps/v1beta2", "ControllerRevision,DaemonSet,Deployment,ReplicaSet,StatefulSet", false, 0},
    {"autoscaling/v2beta2", "HorizontalPodAutoscaler", false, 35},
    {"batch/v1beta1", "CronJob", false, 0},
    {"coordination.k8s.io/v1beta1", "Lease", false, 0},
    {"extensions/v1beta1", "DaemonSet,Deployment,ReplicaSet", true, 0},
    {"extensions/v1beta1", "NetworkPolicy", false, 0},
    {"networking.k8s.io/v1beta1", "IngressClass", false, 0},
    {"node.k8s.io/v1beta1", "RuntimeClass", false, 0},
    {"policy/v1beta1", "PodDisruptionBudget", false, 0},
    {"rbac.authorization.k8s.io/v1beta1", "ClusterRole,ClusterRoleBinding,Role,RoleBinding", false,
     0},
    {"scheduling.k8s.io/v1beta1", "PriorityClass", false, 0},
    {"storage.k8s.io/v1beta1", "CSIDriver,StorageClass", false, 0},
};

static const struct former *former_find(struct kvs_view api_version, struct kvs_view kind)
{
    for (const struct former *f = formers; f < formers + ARRAY_LEN(formers); f++) {
        const char *kinds = view_equal_str(api_version, f->api_version) ? f->kinds : "";
        struct kvs_view one;

        while (view_next_item(&kinds, &one)) {
            if (view_equal(one, kind)) {
                return f;
            }
        }
    }
    return NULL;
}

struct given {
    struct kvs_view api_version;
    struct kvs_view group;
    struct kvs_view version;
    struct kvs_view kind;
};

static struct given given_make(struct kvs_view api_version, struct kvs_view kind)
{
    const char *slash =
        api_version.len == 0 ? NULL : memchr(api_version.data, '/', api_version.len);
    size_t len = slash == NULL ? 0 : (size_t)(slash - (const char *)api_version.data);
    struct given g = {api_version, VIEW_LITERAL(""), api_version, kind};

    if (slash != NULL) {
        g.group = view_make(api_version.data, len);
        g.version = view_skip(api_version, len + 1);
        g.api_version = len == 0 ? g.version : api_version;
    }
    return g;
}

void request_explain_type(const struct kube_resource *r,
                          struct kvs_view api_version,
                          struct kvs_view kind,
                          struct buf *why)
{
    const struct given g = given_make(api_version, kind);
    int package = (int)strcspn(r->group, "."); /* as Go prints it: "rbac" */

    if (view_equal_str(kind, r->kind) ||
        (kube_kind_find_api(api_version, kind) == NULL && former_find(api_version, kind) == NULL)) {
        buf_printf(why,
                   "no kind \"%.*s\" is registered for version \"%.*s\" in scheme "
                   "\"pkg/api/legacyscheme/scheme.go:30\"",
                   PRINT_VIEW(kind), PRINT_VIEW(g.api_version));
    } else {
        buf_printf(why, "converting (%.*s.%.*s) to (%.*s.%s): unknown conversion",
                   PRINT_VIEW(g.version), PRINT_VIEW(kind), package == 0 ? 4 : package,
                   package == 0 ? "core" : r->group, r->kind);
    }
}

static bool is_version_of(const struct given *g, const struct kube_resource *r)
{
    return view_equal_str(g->group, r->group) && view_equal_str(g->version, r->version);
}

/* --- built-in kinds --------------------------------------------------------------------------- */

static int copy_template_labels(struct kube_request *q, yyjson_mut_val *object)
{
    yyjson_mut_val *labels =
        kube_meta_labels(kube_json_get(kube_json_get(object, "spec"), "template"));
    struct kube_edit e = {.doc = q->doc};

    if (yyjson_mut_is_obj(kube_meta_get(object)) && yyjson_mut_obj_size(labels) > 0 &&
        kube_json_is_empty(kube_meta_labels(object))) {
        edit_copy(&e, kube_meta_get(object), "labels", labels);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

static int judge_built_in(struct kube_request *q,
                          yyjson_mut_val *object,
                          const struct given *g,
                          const struct kube_resource **type,
                          struct buf *why)
{
    const struct kube_resource *r = *type;
    struct kvs_view kind = g->kind.len > 0 ? g->kind : view_str(r->kind);
    bool is_same_kind = view_equal_str(kind, r->kind);
    const struct former *former;

    if (is_same_kind && is_version_of(g, r)) {
        return 0;
    }
    if (is_same_kind && g->version.len == 0 && q->route->resource->custom != NULL) {
        return 0; /* the scale of a custom object */
    }
    if (is_same_kind && g->version.len == 0) {
        /* Kubernetes decodes this into its internal type, which knows none of the fields. */
        kube_status_bad_request(&q->status,
                                "the name of the object (%.*s based on URL) was undeterminable: "
                                "name must be provided",
                                PRINT_VIEW(q->route->name));
        return KVS_E_INVALID;
    }
    former = is_same_kind ? former_find(g->api_version, kind) : NULL;
    if (former != NULL &&
        (former->last_minor == 0 || kube_gates_minor(&q->registry->gates) <= former->last_minor)) {
        return former->copies_labels ? copy_template_labels(q, object) : 0;
    }
    if (is_same_kind && r == q->route->resource) {
        *type = kube_convert_version(r, object);
    }
    if (*type != r) {
        return 0;
    }
    request_explain_type(r, g->api_version, kind, why);
    return KVS_E_MALFORMED;
}

/* --- custom resources ------------------------------------------------------------------------- */

static int refuse_custom(struct kube_request *q, const struct given *g)
{
    const struct kube_resource *r = q->route->resource;
    /* The status borrows these names. */
    const struct kube_resource named = {.group =
                                            arena_strndup(q->arena, g->group.data, g->group.len),
                                        .kind = arena_strndup(q->arena, g->kind.data, g->kind.len)};
    struct kube_path kind = kube_path_root("kind");
    struct kube_path version = kube_path_root("apiVersion");
    struct kvs_view right_kind = arena_printf(q->arena, "must be %s", r->kind);
    struct kvs_view right_version = arena_printf(q->arena, "must be %s/%s", r->group, r->version);
    struct kube_errors errors;
    int err;

    if (named.group == NULL || named.kind == NULL || right_kind.len == 0 ||
        right_version.len == 0) {
        return KVS_E_NOMEM;
    }
    kube_errors_init(&errors);
    if (!view_equal_str(g->kind, r->kind)) {
        kube_errors_invalid(&errors, &kind, kube_bad_string(g->kind), right_kind.data);
    }
    if (!is_version_of(g, r)) {
        kube_errors_invalid(&errors, &version, kube_bad_string(g->api_version), right_version.data);
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, &named, q->route->name, &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

static int
judge_custom(struct kube_request *q, yyjson_mut_val *object, const struct given *g, struct buf *why)
{
    const struct kube_resource *r = q->route->resource;

    if (g->kind.len == 0) {
        buf_append_str(why, "Object 'Kind' is missing in '");
        why->failed = kube_json_write(why, object) != 0 || why->failed;
        buf_append_u8(why, '\'');
        return KVS_E_MALFORMED;
    }
    if (g->version.len == 0) {
        kube_status_internal(&q->status,
                             "Object 'apiVersion' is missing in 'object has no apiVersion field'");
        return KVS_E_INVALID;
    }
    return q->route->sub == KUBE_SUB_STATUS ||
                   (view_equal_str(g->kind, r->kind) && is_version_of(g, r))
               ? 0
               : refuse_custom(q, g);
}

/* --- any kind --------------------------------------------------------------------------------- */

static bool
has_text(struct kube_request *q, yyjson_mut_val *object, const char *name, struct buf *why)
{
    yyjson_mut_val *value = kube_json_get(object, name);
    bool is_strategic = q->media == KUBE_MEDIA_STRATEGIC_PATCH;
    const char *type = yyjson_mut_is_num(value)    ? (is_strategic ? "int64" : "number")
                       : yyjson_mut_is_bool(value) ? "bool"
                       : yyjson_mut_is_arr(value)  ? "array"
                                                   : "object";

    if (!kube_json_is_set(value) || yyjson_mut_is_str(value)) {
        return true;
    }
    if (is_strategic) {
        buf_printf(why, "cannot convert %s to string", type);
    } else {
        buf_printf(why,
                   "couldn't get version/kind; json parse error: json: cannot unmarshal %s into Go "
                   "struct field .%s of type string",
                   type, name);
    }
    return false;
}

int request_settle_type(struct kube_request *q,
                        yyjson_mut_val *object,
                        const struct kube_resource **type,
                        struct buf *why)
{
    yyjson_mut_val *api_version = kube_json_get(object, "apiVersion");
    yyjson_mut_val *kind = kube_json_get(object, "kind");
    const struct given g = given_make(kube_json_str(api_version), kube_json_str(kind));
    int err = 0;

    if (!has_text(q, object, "apiVersion", why) || !has_text(q, object, "kind", why)) {
        return KVS_E_MALFORMED;
    }
    /* The result of a strategic patch is never decoded by its type. */
    if (q->media != KUBE_MEDIA_STRATEGIC_PATCH) {
        if (g.version.len > 0 && memchr(g.version.data, '/', g.version.len) != NULL) {
            buf_printf(why, "unexpected GroupVersion string: %.*s", PRINT_VIEW(g.api_version));
            return KVS_E_MALFORMED;
        }
        err = (*type)->custom != NULL ? judge_custom(q, object, &g, why)
                                      : judge_built_in(q, object, &g, type, why);
    }
    if (err != 0) {
        return err;
    }
    (void)yyjson_mut_set_null(api_version);
    (void)yyjson_mut_set_null(kind);
    return request_check_kind(q, *type, object);
}
