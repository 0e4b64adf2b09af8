/* Subresources whose bodies are of another type than the object: its scale, and the binding of a
 * pod to a node. Texts as k8s.io/kubernetes/pkg/registry has them. */
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/names.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/object/select/label_selector.h"

static const struct kube_resource scale_type = {
    .group = "autoscaling", .version = "v1", .kind = "Scale"};
static const struct kube_resource binding_type = {.group = "", .version = "v1", .kind = "Binding"};
static const struct kube_resource eviction_type = {
    .group = "policy", .version = "v1", .kind = "Eviction"};

static const struct kube_resource token_type = {
    .group = "authentication.k8s.io", .version = "v1", .kind = "TokenRequest"};

static const struct kube_resource delete_type = {
    .group = "", .version = "v1", .kind = "DeleteOptions"};

const struct kube_resource *kube_request_type(const struct kube_request *q)
{
    if (q->route->action == KUBE_ACTION_DELETE ||
        q->route->action == KUBE_ACTION_DELETECOLLECTION) {
        return &delete_type;
    }
    switch ((unsigned)q->route->sub) {
    case KUBE_SUB_SCALE:
        return &scale_type;
    case KUBE_SUB_BINDING:
        return &binding_type;
    case KUBE_SUB_EVICTION:
        return &eviction_type;
    case KUBE_SUB_TOKEN:
        return &token_type;
    default:
        return q->route->resource;
    }
}

/* The only metadata that a request to the subresource scale passes on. */
static const char *const identity[] = {"name", "namespace", "uid", "resourceVersion"};

/* --- scale ------------------------------------------------------------------------------------ */

/* Where an object has its scale; definitions of custom resources say so. */
static struct kube_custom_scale scale_paths(const struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;

    return r->custom != NULL ? kube_defined_of(r)->scale
                             : (struct kube_custom_scale){".spec.replicas", ".status.replicas", ""};
}

/* These paths are names with dots between them, not JSONPath. */
static yyjson_mut_val *scale_get(yyjson_mut_val *object, const char *path)
{
    yyjson_mut_val *value = *path == '.' ? object : NULL;

    while (*path == '.') {
        size_t len = strcspn(path + 1, ".");

        value = kube_json_get_view(value, view_make(path + 1, len));
        path += 1 + len;
    }
    return value;
}

/* Sets a number at a path of names, ".spec.replicas", and what it stands in. */
static int scale_put(struct kube_request *q, yyjson_mut_val *object, int64_t replicas)
{
    struct kube_edit e = {.doc = q->doc};
    const char *at = scale_paths(q).spec_path;

    while (*at == '.') {
        size_t len = strcspn(at + 1, ".");
        char *name = arena_strndup(q->arena, at + 1, len);

        if (name == NULL) {
            return KVS_E_NOMEM;
        }
        at += 1 + len;
        if (*at == '.') {
            object = edit_object(&e, object, name);
        } else {
            edit_int(&e, object, name, replicas);
        }
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

/* `text` of a selector: a LabelSelector, or the plain labels of a replication controller. */
static int scale_selector(struct kube_request *q, yyjson_mut_val *of, struct buf *text)
{
    yyjson_mut_val *object = kube_json_get(kube_json_get(of, "spec"), "selector");
    struct kube_label_selector selector;
    int err;

    if (q->route->resource->custom != NULL) { /* it is text already */
        buf_append_view(text, kube_json_str(scale_get(of, scale_paths(q).selector_path)));
        return text->failed ? KVS_E_NOMEM : 0;
    }
    if (q->route->resource->id == KUBE_RES_REPLICATION_CONTROLLER) {
        yyjson_mut_val *labels = object;

        object = yyjson_mut_obj(q->doc);
        if (labels != NULL) {
            labels = kube_json_copy(q->doc, labels);
            if (!yyjson_mut_obj_add_val(q->doc, object, "matchLabels", labels)) {
                return KVS_E_NOMEM;
            }
        }
    }
    err = kube_label_selector_read(object, &selector, NULL);
    if (err == 0) {
        kube_label_selector_print(&selector, text);
        kube_label_selector_fini(&selector);
    }
    return err == KVS_E_NOMEM || text->failed ? KVS_E_NOMEM : 0; /* a bad one has no text */
}

static bool scale_copy(struct kube_request *q,
                       yyjson_mut_val *to,
                       yyjson_mut_val *from,
                       const char *const *names,
                       size_t n)
{
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *value = kube_json_get(from, names[i]);

        if (value != NULL && !yyjson_mut_obj_put(to, yyjson_mut_str(q->doc, names[i]),
                                                 kube_json_copy(q->doc, value))) {
            return false;
        }
    }
    return true;
}

/* A number, if there is one. */
static bool scale_copy_number(struct kube_request *q,
                              yyjson_mut_val *to,
                              yyjson_mut_val *object,
                              const char *path)
{
    yyjson_mut_val *value = scale_get(object, path);

    return !yyjson_mut_is_num(value) ||
           yyjson_mut_obj_add_val(q->doc, to, "replicas", kube_json_copy(q->doc, value));
}

/* An object that does not say how many it wants cannot be scaled. */
static int scale_check_path(struct kube_request *q, yyjson_mut_val *object)
{
    const char *path = scale_paths(q).spec_path;
    struct buf why;

    if (q->route->resource->custom == NULL || scale_get(object, path) != NULL) {
        return 0;
    }
    buf_init(&why);
    buf_printf(&why, "the spec replicas field \"%s\" does not exist", path);
    kube_status_plain(&q->status, 500, buf_view(&why));
    buf_fini(&why);
    return KVS_E_INVALID;
}

int request_scale_of(struct kube_request *q, yyjson_mut_val *object, yyjson_mut_val **ret_scale)
{
    static const char *const kept[] = {"name", "namespace", "uid", "resourceVersion",
                                       "creationTimestamp"};
    const struct kube_custom_scale paths = scale_paths(q);
    yyjson_mut_val *scale = yyjson_mut_obj(q->doc);
    yyjson_mut_val *metadata = yyjson_mut_obj_add_obj(q->doc, scale, "metadata");
    yyjson_mut_val *wanted = yyjson_mut_obj_add_obj(q->doc, scale, "spec");
    yyjson_mut_val *status = yyjson_mut_obj_add_obj(q->doc, scale, "status");
    struct buf selector;
    int err;

    buf_init(&selector);
    err = scale_check_path(q, object);
    if (err == 0) {
        err = scale_selector(q, object, &selector);
    }
    if (err == 0 &&
        (!yyjson_mut_obj_add_str(q->doc, scale, "apiVersion", "autoscaling/v1") ||
         !yyjson_mut_obj_add_str(q->doc, scale, "kind", "Scale") ||
         !scale_copy(q, metadata, kube_json_get(object, "metadata"), kept, ARRAY_LEN(kept)) ||
         !scale_copy_number(q, wanted, object, paths.spec_path) ||
         !scale_copy_number(q, status, object, paths.status_path) ||
         !yyjson_mut_obj_add_strncpy(q->doc, status, "selector",
                                     selector.len == 0 ? "" : (const char *)selector.data,
                                     selector.len))) {
        err = KVS_E_NOMEM;
    }
    buf_fini(&selector);
    if (err == 0) {
        err = request_normalise(q, &scale_type, scale);
    }
    *ret_scale = scale;
    return err;
}

int kube_request_scale(struct kube_request *q, yyjson_mut_val *object, yyjson_mut_val **ret_scale)
{
    return request_scale_of(q, object, ret_scale);
}

static int scale_check(struct kube_request *q, int64_t replicas)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "replicas");
    struct kube_errors errors;
    int err;

    if (replicas >= 0) {
        return 0;
    }
    kube_errors_init(&errors);
    kube_errors_invalid(&errors, &path, kube_bad_int(replicas),
                        "must be greater than or equal to 0");
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, &scale_type, q->route->name, &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

/* `to` takes its size, and what identifies it, from the scale: whoever compares names, uids and
 * versions then compares the client's. */
static int scale_merge(struct kube_request *q, yyjson_mut_val *scale, yyjson_mut_val *to)
{
    int64_t replicas = kube_json_get_int(kube_json_get(scale, "spec"), "replicas", 0);
    yyjson_mut_val *metadata = kube_json_get(to, "metadata");
    int err = scale_check(q, replicas);

    if (err != 0) {
        return err;
    }
    for (size_t i = 0; i < ARRAY_LEN(identity); i++) {
        (void)yyjson_mut_obj_remove_key(metadata, identity[i]);
    }
    if (!scale_copy(q, metadata, kube_json_get(scale, "metadata"), identity, ARRAY_LEN(identity))) {
        return KVS_E_NOMEM;
    }
    return scale_put(q, to, replicas);
}

int kube_request_rescale(struct kube_request *q, yyjson_mut_val *scale)
{
    int err = request_typed(q, &scale_type, scale, false);

    return err == 0 ? scale_merge(q, scale, q->object) : err;
}

int request_scale(struct kube_request *q, yyjson_mut_val *old, yyjson_mut_val **ret_object)
{
    yyjson_mut_val *before;
    yyjson_mut_val *scale;
    int err;

    if (q->media == KUBE_MEDIA_APPLY_PATCH) {
        return request_patch(q, old, ret_object);
    }
    if (q->route->action == KUBE_ACTION_PATCH) {
        err = request_scale_of(q, old, &before);
        if (err == 0) {
            err = request_patch(q, before, &scale);
        }
    } else {
        err = request_decode(q, &scale);
    }
    if (err != 0) {
        return err;
    }
    *ret_object = kube_json_copy(q->doc, old);
    return *ret_object == NULL ? KVS_E_NOMEM : scale_merge(q, scale, *ret_object);
}

static int scale_check_applied_type(struct kube_request *q, yyjson_mut_val *patch)
{
    struct kvs_view version = kube_json_get_str(patch, "apiVersion");
    struct kvs_view kind = kube_json_get_str(patch, "kind");
    bool has_group = version.len > 0 && memchr(version.data, '/', version.len) != NULL;

    if (view_equal_str(version, "autoscaling/v1") && view_equal_str(kind, scale_type.kind)) {
        return 0;
    }
    kube_status_bad_request(&q->status, "invalid object type: %s%.*s, Kind=%.*s",
                            has_group ? "" : "/", PRINT_VIEW(version), PRINT_VIEW(kind));
    return KVS_E_INVALID;
}

/* What is applied to a scale is applied to the object's number of replicas. */
int request_scale_patch(struct kube_request *q, yyjson_mut_val **patch)
{
    const struct kube_resource *r = q->route->resource;
    yyjson_mut_val *replicas = kube_json_get(kube_json_get(*patch, "spec"), "replicas");
    yyjson_mut_val *object = yyjson_mut_obj(q->doc);
    yyjson_mut_val *version;
    yyjson_mut_val *metadata;
    struct buf text;

    if (scale_check_applied_type(q, *patch) != 0) {
        return KVS_E_INVALID;
    }
    buf_init(&text);
    buf_printf(&text, "%s%s%s", r->group, r->group[0] == '\0' ? "" : "/", r->version);
    version = text.failed ? NULL : yyjson_mut_strncpy(q->doc, (const char *)text.data, text.len);
    buf_fini(&text);
    if (!yyjson_mut_obj_add_val(q->doc, object, "apiVersion", version) ||
        !yyjson_mut_obj_add_str(q->doc, object, "kind", r->kind)) {
        return KVS_E_NOMEM;
    }
    metadata = yyjson_mut_obj_add_obj(q->doc, object, "metadata");
    if (metadata == NULL ||
        !scale_copy(q, metadata, kube_meta_get(*patch), identity, ARRAY_LEN(identity))) {
        return KVS_E_NOMEM;
    }
    if (kube_json_is_set(replicas) && !yyjson_mut_is_int(replicas)) {
        kube_status_bad_request(&q->status, "spec.replicas of a Scale must be an integer");
        return KVS_E_INVALID;
    }
    *patch = object;
    return yyjson_mut_is_int(replicas) ? scale_put(q, object, yyjson_mut_get_sint(replicas)) : 0;
}

void request_scale_not_found(struct kube_request *q)
{
    static const char *const names[] = {"deployments/scale", "replicasets/scale",
                                        "statefulsets/scale", "replicationcontrollers/scale"};
    struct kube_resource r = *q->route->resource;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strncmp(names[i], r.plural, strlen(r.plural)) == 0 &&
            names[i][strlen(r.plural)] == '/') {
            r.plural = names[i]; /* static: the status borrows it */
        }
    }
    kube_status_not_found(&q->status, &r, q->route->name);
}

/* --- binding ---------------------------------------------------------------------------------- */

int request_redirect(struct kube_request *q)
{
    const struct kube_resource *pods =
        kube_resource_find(view_str(""), view_str("v1"), view_str("pods"));
    struct kube_route *route;
    yyjson_mut_val *binding;
    int err;

    if (q->route->resource->id != KUBE_RES_BINDING || q->route->action != KUBE_ACTION_CREATE) {
        return 0;
    }
    route = arena_calloc(q->arena, 1, sizeof *route);
    q->doc = kube_json_new(kube_json_heap());
    if (route == NULL || q->doc == NULL) {
        return KVS_E_NOMEM;
    }
    err = request_decode(q, &binding);
    if (err != 0) {
        return err;
    }
    *route = *q->route;
    route->resource = pods;
    route->sub = KUBE_SUB_BINDING;
    err = arena_copy(q->arena, kube_meta_name(binding), &route->name);
    q->route = route;
    return err;
}

/* Bad targets are no fields of a stored object, so upstream has no reason for them. */
static int bind_check(struct kube_request *q, yyjson_mut_val *binding)
{
    static const char *const kinds[] = {"Node", "<empty>"};
    yyjson_mut_val *target = kube_json_get(binding, "target");
    struct kube_path root = kube_path_root("target");
    struct kube_path kind = kube_path_child(&root, "kind");
    struct kube_path name = kube_path_child(&root, "name");
    struct kvs_view is = kube_json_get_str(target, "kind");
    struct kvs_view node = kube_json_get_str(target, "name");
    struct kube_name_messages messages;
    struct kube_errors errors;
    struct buf text;
    int err;

    kube_errors_init(&errors);
    if (is.len > 0 && !view_equal_str(is, "Node")) {
        kube_errors_not_supported(&errors, &kind, kube_bad_string(is), kinds, ARRAY_LEN(kinds));
    }
    if (node.len == 0) {
        kube_errors_required(&errors, &name, "");
    } else if (kube_gates_minor(&q->registry->gates) >= 37 &&
               !kube_name_dns1123_subdomain(node, &messages)) {
        kube_errors_names(&errors, &name, node, &messages);
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        buf_init(&text);
        kube_errors_print(&errors, &text);
        kube_status_plain(&q->status, 500, buf_view(&text));
        buf_fini(&text);
    }
    kube_errors_fini(&errors);
    return err;
}

/* Why the pod cannot be bound. */
static int bind_refuse(struct kube_request *q, yyjson_mut_val *pod)
{
    static const struct kube_resource about = {.group = "", .plural = "pods/binding"};
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    struct kvs_view name = q->route->name;
    struct kvs_view node = kube_json_get_str(spec, "nodeName");

    if (kube_meta_is_deleting(pod)) {
        kube_status_conflict(&q->status, &about, name,
                             "pod %.*s is being deleted, cannot be assigned to a host",
                             (int)name.len, (const char *)name.data);
    } else if (node.len > 0) {
        kube_status_conflict(&q->status, &about, name,
                             "pod %.*s is already assigned to node \"%.*s\"", (int)name.len,
                             (const char *)name.data, (int)node.len, (const char *)node.data);
    } else if (yyjson_mut_arr_size(kube_json_get(spec, "schedulingGates")) > 0) {
        kube_status_conflict(&q->status, &about, name,
                             "pod %.*s has non-empty .spec.schedulingGates", (int)name.len,
                             (const char *)name.data);
    } else {
        return 0;
    }
    return KVS_E_INVALID;
}

static int bind_annotate(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *binding)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_meta_annotations(binding));
    yyjson_mut_val *key;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(key));

        err = kube_meta_set_annotation(q->doc, pod, kube_json_str(key), &value);
    }
    return err;
}

/* The pod is not validated again, so the labels are checked here. */
static int bind_label(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *binding)
{
    enum { LABELS_MAX = 100 };
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_meta_labels(binding));
    struct kube_name_messages messages;
    yyjson_mut_val *key;
    int err = 0;

    if (it.max > LABELS_MAX) {
        kube_status_bad_request(&q->status, "a Binding may have at most %d labels", LABELS_MAX);
        return KVS_E_INVALID;
    }
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kvs_view name = kube_json_str(key);
        struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(key));

        if (!kube_name_qualified(name, &messages) || !kube_name_label_value(value, &messages)) {
            kube_status_bad_request(&q->status, "invalid label \"%.*s\": %s", (int)name.len,
                                    (const char *)name.data, messages.text[0]);
            return KVS_E_INVALID;
        }
        err = kube_meta_set_label(q->doc, pod, name, &value);
    }
    return err;
}

static int bind_assign(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *binding)
{
    static const struct kube_condition scheduled = {.type = "PodScheduled", .status = "True"};
    struct kube_rules rules = request_rules(q);
    struct kvs_view node = kube_json_get_str(kube_json_get(binding, "target"), "name");
    char now[KUBE_TIME_TEXT_MAX];
    size_t len =
        kube_time_print((struct kube_time){.seconds = (int64_t)(rules.now_ns / 1000000000)}, now);
    yyjson_mut_val *value = yyjson_mut_strncpy(q->doc, node.data, node.len);
    int err;

    if (value == NULL || !yyjson_mut_obj_put(kube_json_get(pod, "spec"),
                                             yyjson_mut_str(q->doc, "nodeName"), value)) {
        return KVS_E_NOMEM;
    }
    if (kube_gates_is_on(rules.gates, KUBE_GATE_ClearingNominatedNodeNameAfterBinding)) {
        kube_json_remove(kube_json_get(pod, "status"), "nominatedNodeName");
    }
    /* That was the generation which did not fit anywhere. */
    kube_json_remove(kube_condition_find(pod, scheduled.type), "observedGeneration");
    err = bind_annotate(q, pod, binding);
    if (err == 0 && kube_gates_is_on(&q->registry->gates, KUBE_GATE_PodTopologyLabelsAdmission)) {
        err = bind_label(q, pod, binding);
    }
    return err != 0 ? err : kube_condition_set(q->doc, pod, &scheduled, view_make(now, len));
}

int request_bind(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *binding)
{
    struct kube_rules rules = request_rules(q);
    struct kube_delete_options condition = {.grace_period_s = -1};
    int err = bind_check(q, binding);

    if (err == 0) {
        condition.uid = kube_meta_uid(binding);
        condition.resource_version = kube_meta_resource_version(binding);
        err = kube_rules_precondition(&rules, &condition, pod);
    }
    if (err == 0) {
        err = bind_refuse(q, pod);
    }
    return err == 0 ? bind_assign(q, pod, binding) : err;
}
