#include "kube/control/controllers/workloads/replicas.h"

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/pods.h"
#include "kube/control/controllers/template.h"
#include "kube/object/meta/object_meta.h"

/* More than this many pods are neither made nor deleted in one go: others want to be served, too.
 */
enum { REPLICAS_BURST = 500 };

struct replicas {
    struct control_sync *s;
    const struct owner_kind *kind;
    yyjson_mut_val *object;
    struct pod *pods; /* active ones */
    size_t n_pods;
    int64_t wanted;
    const struct kube_label_selector *selector;
};

/* --- pods ------------------------------------------------------------------------------------- */

static int64_t replicas_terminating(const struct replicas *r)
{
    const struct control_filter own = {.namespace = kube_meta_namespace(r->object),
                                       .owner = kube_meta_uid(r->object)};
    struct kube_item **items;
    size_t n = control_find(r->s, "pods", &own, &items);
    int64_t count = 0;

    for (size_t i = 0; i < n; i++) {
        const struct pod *pod = items[i]->is_deleting ? pods_make(r->s, &items[i], 1) : NULL;

        count +=
            pod != NULL && !pod_is_finished(pod) &&
            kube_label_selector_matches_labels(r->selector, items[i]->labels, items[i]->n_labels);
    }
    return count;
}

static void replicas_create(struct replicas *r, size_t n)
{
    struct control_sync *s = r->s;
    yyjson_mut_val *pod = template_pod(s, r->kind, r->object, template_of(r->object));

    if (pod == NULL) {
        return;
    }
    template_generate_name(s, pod, kube_meta_name(r->object));
    for (size_t i = 0; i < n && i < REPLICAS_BURST && control_may_create(s, PODS_MISSING); i++) {
        struct control_effect *e = control_create(s, "pods", kube_meta_namespace(r->object), pod);

        control_subject(e, PODS_MISSING);
        control_event_done(s, e, r->object, "SuccessfulCreate", "Created pod: %N");
        control_event_failed(s, e, r->object, "FailedCreate", "Error creating: %M");
    }
}

/* The pods of all replica sets of the same deployment: those that share its nodes. */
static size_t replicas_related(struct replicas *r, struct pod **ret_pods)
{
    struct control_sync *s = r->s;
    yyjson_mut_val *parent = kube_meta_controller(r->object);
    struct control_filter sets = {.namespace = kube_meta_namespace(r->object),
                                  .owner = kube_json_get_str(parent, "uid")};
    struct kube_item **items = NULL;
    struct pod *all = r->pods;
    size_t n_all = r->n_pods;
    size_t n = sets.owner.len == 0 ? 0 : control_find(s, r->kind->resource, &sets, &items);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct control_filter filter = {.namespace = sets.namespace, .owner = items[i]->uid};
        struct kube_item **found = NULL;
        size_t n_found;

        if (view_equal(items[i]->uid, kube_meta_uid(r->object))) {
            continue; /* They are there from the start. */
        }
        n_found = control_find(s, "pods", &filter, &found);
        all = pods_append(s, all, n_all, pods_make(s, found, n_found), n_found);
        n_all += n_found;
    }
    *ret_pods = all;
    return s->edit.failed ? 0 : n_all;
}

static void replicas_delete(struct replicas *r, size_t n)
{
    struct control_sync *s = r->s;

    if (n < r->n_pods) {
        struct pod *related;
        size_t n_related = replicas_related(r, &related);

        if (!pods_learn(s, s->state, r->pods, r->n_pods)) {
            return;
        }
        pods_sort_for_deletion(s, r->pods, r->n_pods, related, n_related);
    }
    for (size_t i = 0; i < n && i < REPLICAS_BURST && !s->edit.failed; i++) {
        const struct kube_item *item = r->pods[i].item;
        struct control_effect *e = control_delete_unchanged(s, "pods", item, NULL);

        control_subject(e, PODS_SURPLUS);
        control_event_done(s, e, r->object, "SuccessfulDelete",
                           sync_print(s, "Deleted pod: %.*s", PRINT_VIEW(item->name)).data);
        control_event_failed(s, e, r->object, "FailedDelete", "Error deleting: %M");
    }
}

/* --- status ----------------------------------------------------------------------------------- */

/* True if the pod has all labels of the template: it may be older than some of them. */
static bool pod_has_labels(const struct pod *pod, yyjson_mut_val *labels)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(labels);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        struct kvs_view value;

        if (!kube_item_label(pod->item, kube_json_str(key), &value) ||
            !view_equal(value, kube_json_str(yyjson_mut_obj_iter_get_val(key)))) {
            return false;
        }
    }
    return true;
}

/* What the API has refused stays in the status until there is nothing left to do. */
static void replicas_set_failure(struct replicas *r, yyjson_mut_val *status)
{
    bool too_few = (int64_t)r->n_pods < r->wanted;
    struct condition failure = {
        .type = "ReplicaFailure",
        .status = "True",
        .reason = too_few ? "FailedCreate" : "FailedDelete",
        .message = r->s->refusal,
    };

    if ((int64_t)r->n_pods == r->wanted) {
        condition_remove(status, failure.type);
    } else if (r->s->refusal.len > 0 && condition_find(status, failure.type) == NULL) {
        condition_put(r->s, status, &failure);
    }
}

static yyjson_mut_val *replicas_status(struct replicas *r, yyjson_mut_val *old)
{
    struct control_sync *s = r->s;
    yyjson_mut_val *spec = kube_json_get(r->object, "spec");
    yyjson_mut_val *template = kube_json_get(kube_json_get(spec, "template"), "metadata");
    int64_t min_ready_s = kube_json_get_int(spec, "minReadySeconds", 0);
    yyjson_mut_val *status = edit_new(&s->edit);
    int64_t labeled = 0;
    int64_t ready = 0;
    int64_t available = 0;

    if (min_ready_s > 0 && !pods_learn(s, s->state, r->pods, r->n_pods)) {
        return NULL;
    }
    for (size_t i = 0; i < r->n_pods; i++) {
        labeled += pod_has_labels(&r->pods[i], kube_json_get(template, "labels"));
        ready += r->pods[i].item->is_ready;
        available += pod_is_available(s, &r->pods[i], min_ready_s);
    }
    edit_int(&s->edit, status, "replicas", (int64_t)r->n_pods);
    edit_count(&s->edit, status, "fullyLabeledReplicas", labeled);
    edit_count(&s->edit, status, "readyReplicas", ready);
    edit_count(&s->edit, status, "availableReplicas", available);
    if (r->kind == &owner_replicaset &&
        kube_gates_is_on(controllers_config(s)->gates,
                         KUBE_GATE_DeploymentReplicaSetTerminatingReplicas)) {
        edit_int(&s->edit, status, "terminatingReplicas", replicas_terminating(r));
    }
    edit_count(&s->edit, status, "observedGeneration", kube_meta_generation(r->object));
    if (kube_json_is_set(kube_json_get(old, "conditions"))) {
        edit_copy(&s->edit, status, "conditions", kube_json_get(old, "conditions"));
    }
    replicas_set_failure(r, status);
    return status;
}

/* --- the whole -------------------------------------------------------------------------------- */

static void replicas_manage(struct replicas *r)
{
    int64_t missing = r->wanted - (int64_t)r->n_pods;
    bool changes = missing != 0 && !kube_meta_is_deleting(r->object);

    (void)status_update(r->s, r->kind->resource, r->object,
                        replicas_status(r, kube_json_get(r->object, "status")));
    if (changes && missing > 0) {
        replicas_create(r, (size_t)missing);
    } else if (changes) {
        replicas_delete(r, (size_t)-missing);
    }
}

void replicas_sync(struct control_sync *s, struct kvs_view key, const struct owner_kind *kind)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct kube_label_selector selector;
    struct kube_item **items = NULL;
    struct replicas r = {.s = s, .kind = kind, .selector = &selector};
    struct claim claim = {.kind = kind, .selector = &selector, .is_active_only = true};

    control_split_key(key, &namespace, &name);
    r.object = control_get(s, kind->resource, namespace, name);
    if (r.object == NULL || !claim_selector(s, kind, r.object, &selector)) {
        return;
    }
    r.wanted = kube_json_get_int(kube_json_get(r.object, "spec"), "replicas", 1);
    claim.owner = r.object;
    if (claim_find(s, &claim, "pods", &items, &r.n_pods)) {
        r.pods = pods_make(s, items, r.n_pods);
        if (r.pods != NULL) {
            replicas_manage(&r);
        }
    }
    kube_label_selector_fini(&selector);
}
