/* Pods of a daemon set: one on each node that is meant, and how a new template gets there. */
#include "base/backoff.h"
#include "kube/control/controllers/workloads/daemonset_int.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/template.h"
#include "kube/object/meta/object_meta.h"

#define GENERATION        "pod-template-generation"
#define GENERATION_OF_SET "deprecated.daemonset.template.generation"

/* What a step comes to. */
struct daemon_step {
    struct daemonset *d;
    struct kube_item **create_on; /* nodes */
    size_t n_create;
    const struct pod **remove;
    size_t n_remove;
    bool is_rolling;
};

static bool step_begin(struct daemon_step *step, struct daemonset *d)
{
    *step = (struct daemon_step){
        .d = d,
        .create_on = arena_calloc(d->s->arena, d->n_nodes + 1, sizeof(void *)),
        .remove = arena_calloc(d->s->arena, d->n_pods + 1, sizeof(void *)),
    };
    if (step->create_on == NULL || step->remove == NULL) {
        d->s->edit.failed = true;
    }
    return !d->s->edit.failed;
}

static void step_remove(struct daemon_step *step, const struct pod *pod)
{
    if (!pod->item->is_deleting) {
        step->remove[step->n_remove++] = pod;
    }
}

/* --- carrying it out -------------------------------------------------------------------------- */

bool daemonset_is_updated(const struct daemonset *d, const struct pod *pod)
{
    struct kvs_view hash;

    return d->history.current != NULL &&
           kube_item_label(pod->item, VIEW_LITERAL(REVISION_LABEL), &hash) &&
           view_equal(hash, d->history.current->hash);
}

static yyjson_mut_val *daemon_pod(struct daemonset *d)
{
    struct control_sync *s = d->s;
    yyjson_mut_val *pod = template_pod(s, &owner_daemonset, d->object, template_of(d->object));
    yyjson_mut_val *labels = edit_object(&s->edit, kube_json_get(pod, "metadata"), "labels");
    struct kvs_view generation;

    if (pod == NULL) {
        return NULL;
    }
    template_generate_name(s, pod, kube_meta_name(d->object));
    edit_map(&s->edit, labels, VIEW_LITERAL(REVISION_LABEL), d->history.current->hash);
    if (kube_meta_annotation(d->object, VIEW_LITERAL(GENERATION_OF_SET), &generation)) {
        edit_map(&s->edit, labels, VIEW_LITERAL(GENERATION), generation);
    }
    daemonset_tolerate(s, kube_json_get(pod, "spec"));
    return pod;
}

/* The node has been judged already: its name is all that the scheduler has to know. */
static void daemon_aim(struct control_sync *s, yyjson_mut_val *pod, struct kvs_view node)
{
    yyjson_mut_val *affinity = edit_object(
        &s->edit, edit_object(&s->edit, kube_json_get(pod, "spec"), "affinity"), "nodeAffinity");
    yyjson_mut_val *required = edit_new(&s->edit);
    yyjson_mut_val *term = edit_new(&s->edit);
    yyjson_mut_val *field = edit_new(&s->edit);

    edit_text(&s->edit, field, "key", VIEW_LITERAL("metadata.name"));
    edit_text(&s->edit, field, "operator", VIEW_LITERAL("In"));
    edit_append(&s->edit, field, "values", yyjson_mut_strncpy(s->edit.doc, node.data, node.len));
    edit_append(&s->edit, term, "matchFields", field);
    edit_append(&s->edit, required, "nodeSelectorTerms", term);
    edit_put(&s->edit, affinity, "requiredDuringSchedulingIgnoredDuringExecution", required);
}

static void step_carry_out(struct daemon_step *step)
{
    struct daemonset *d = step->d;
    struct control_sync *s = d->s;
    struct kvs_view namespace = kube_meta_namespace(d->object);
    yyjson_mut_val *pod = step->n_create == 0 ? NULL : daemon_pod(d);
    struct control_effect *revision = d->history.current->created;
    struct control_effect *e;

    for (size_t i = 0, n = 0; i < step->n_create && n < DAEMON_BURST; i++) {
        if (!control_may_create(s, step->create_on[i]->name)) {
            continue;
        }
        n++;
        daemon_aim(s, pod, step->create_on[i]->name);
        e = control_create(s, "pods", namespace, pod);
        control_subject(control_after(s, e, revision), step->create_on[i]->name);
        control_event_done(s, e, d->object, "SuccessfulCreate", "Created pod: %N");
        control_event_failed(s, e, d->object, "FailedCreate", "Error creating: %M");
    }
    for (size_t i = 0; i < step->n_remove && i < DAEMON_BURST && !s->edit.failed; i++) {
        const struct kube_item *item = step->remove[i]->item;

        e = control_delete_unchanged(s, "pods", item, NULL);
        if (step->is_rolling) {
            control_subject(control_after(s, e, revision), PODS_SURPLUS);
        }
        control_event_done(s, e, d->object, "SuccessfulDelete",
                           sync_print(s, "Deleted pod: %.*s", PRINT_VIEW(item->name)).data);
        control_event_failed(s, e, d->object, "FailedDelete", "Error deleting: %M");
    }
}

/* --- pods that have ended --------------------------------------------------------------------- */

/* A pod that fails on a node again and again is replaced later each time. Nodes share slots: then
 * one forgets. */
struct daemon_failure {
    uint64_t place; /* set and node */
    int64_t last_s;
    int64_t wait_s;
};

enum { FAILURES = 1024, FAILURE_WAIT_MAX_S = 900 };

static bool daemon_backs_off(struct daemonset *d, const struct daemon_node *n)
{
    struct daemon_memory *m = d->memory;
    uint64_t place = pod_place(kube_meta_uid(d->object)) ^ pod_place(n->node->name);
    int64_t now_s = sync_now_s(d->s);
    struct daemon_failure *f;

    if (m->failures == NULL) {
        m->failures = kvs_calloc(FAILURES, sizeof *m->failures);
    }
    if (m->failures == NULL) {
        return false;
    }
    f = &m->failures[place % FAILURES];
    if (f->place != place || now_s - f->last_s > 2 * FAILURE_WAIT_MAX_S) {
        *f = (struct daemon_failure){.place = place, .last_s = now_s, .wait_s = 1};
        return false;
    }
    if (now_s < f->last_s + f->wait_s) {
        sync_again_at(d->s, f->last_s + f->wait_s);
        return true;
    }
    f->last_s = now_s;
    f->wait_s = backoff_next((uint32_t)f->wait_s, 1, FAILURE_WAIT_MAX_S);
    return false;
}

void daemon_memory_fini(void *state)
{
    struct daemon_memory *m = state;

    pod_memory_fini(&m->pods);
    kvs_free(m->verdicts);
    kvs_free(m->failures);
}

static void
step_remove_ended(struct daemon_step *step, struct daemon_node *n, const struct pod *pod)
{
    struct daemonset *d = step->d;
    bool has_failed = pod->phase == POD_FAILED;

    if (has_failed && daemon_backs_off(d, n)) {
        return;
    }
    control_event(d->s, d->object, has_failed ? "Warning" : "Normal",
                  has_failed ? "FailedDaemonPod" : "SucceededDaemonPod",
                  "Found %s daemon pod %.*s/%.*s on node %.*s, will try to %s it",
                  has_failed ? "failed" : "succeeded", PRINT_VIEW(pod->item->namespace),
                  PRINT_VIEW(pod->item->name), PRINT_VIEW(n->node->name),
                  has_failed ? "kill" : "delete");
    step_remove(step, pod);
}

/* --- one pod on each node --------------------------------------------------------------------- */

/* While a pod of the new template takes over, the old one stays until the new one can be used. */
static void step_keep_two(struct daemon_step *step, struct daemon_node *n)
{
    struct daemonset *d = step->d;
    const struct pod *newer = NULL;
    const struct pod *older = NULL;

    for (size_t i = 0; i < n->n_pods; i++) {
        const struct pod **kept = daemonset_is_updated(d, &n->pods[i]) ? &newer : &older;

        if (!pod_is_active(&n->pods[i])) {
            continue;
        }
        if (*kept == NULL) {
            *kept = &n->pods[i];
        } else {
            step_remove(step, &n->pods[i]);
        }
    }
    if (newer != NULL && older != NULL &&
        (!older->item->is_ready || pod_is_available(d->s, newer, d->min_ready_s))) {
        step_remove(step, older);
    }
}

static void step_node(struct daemon_step *step, struct daemon_node *n)
{
    bool has_one = false;

    if (n->should_run && n->n_pods == 0) {
        step->create_on[step->n_create++] = n->node;
        return;
    }
    for (size_t i = 0; i < n->n_pods; i++) {
        const struct pod *pod = &n->pods[i];

        if (!n->should_stay) {
            step_remove(step, pod);
        } else if (pod_is_finished(pod) && !pod->item->is_deleting) {
            step_remove_ended(step, n, pod);
        } else if (pod_is_active(pod) && step->d->surge == 0) {
            if (has_one) {
                step_remove(step, pod); /* The oldest stays. */
            }
            has_one = true;
        }
    }
    if (n->should_stay && step->d->surge > 0) {
        step_keep_two(step, n);
    }
}

static int place_order(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;

    return x == y ? 0 : x < y ? -1 : 1;
}

/* Pods that wait for a node that is gone wait for ever. */
static void step_lost_pods(struct daemon_step *step)
{
    struct daemonset *d = step->d;
    uint64_t *places = arena_calloc(d->s->arena, d->n_nodes + 1, sizeof *places);
    size_t n_placed = 0;

    if (places == NULL) {
        d->s->edit.failed = true;
        return;
    }
    for (size_t i = 0; i < d->n_nodes; i++) {
        places[i] = pod_place(d->nodes[i].node->name);
        n_placed += d->nodes[i].n_pods;
    }
    if (n_placed == d->n_pods) {
        return;
    }
    qsort(places, d->n_nodes, sizeof *places, place_order);
    for (size_t i = 0; i < d->n_pods; i++) {
        const struct pod *pod = &d->pods[i];

        if (pod->node.len == 0 &&
            bsearch(&pod->facts.target, places, d->n_nodes, sizeof *places, place_order) == NULL) {
            step_remove(step, pod);
        }
    }
}

void daemonset_manage(struct daemonset *d)
{
    struct daemon_step step;

    if (!step_begin(&step, d)) {
        return;
    }
    for (size_t i = 0; i < d->n_nodes; i++) {
        size_t before = step.n_remove;

        step_node(&step, &d->nodes[i]);
        d->nodes[i].loses_pod = step.n_remove > before;
    }
    step_lost_pods(&step);
    step_carry_out(&step);
}

/* --- a new template --------------------------------------------------------------------------- */

/* The pod of a node that is to be replaced; NULL if there is none, or two are at it. */
static const struct pod *daemon_old_pod(const struct daemonset *d, const struct daemon_node *n)
{
    const struct pod *old = NULL;

    for (size_t i = 0; i < n->n_pods && !n->loses_pod; i++) {
        if (!pod_is_active(&n->pods[i])) {
            continue;
        }
        if (old != NULL || daemonset_is_updated(d, &n->pods[i])) {
            return NULL;
        }
        old = &n->pods[i];
    }
    return old;
}

static bool daemon_node_serves(const struct daemonset *d, const struct daemon_node *n)
{
    for (size_t i = 0; i < n->n_pods && !n->loses_pod; i++) {
        if (pod_is_active(&n->pods[i]) && pod_is_available(d->s, &n->pods[i], d->min_ready_s)) {
            return true;
        }
    }
    return false;
}

/* Old pods go, those first that nobody can use, and others while enough nodes are served. */
static void step_replace(struct daemon_step *step)
{
    struct daemonset *d = step->d;
    int64_t spare = d->unavailable;

    for (size_t i = 0; i < d->n_nodes; i++) {
        struct daemon_node *n = &d->nodes[i];
        const struct pod *old = daemon_old_pod(d, n);

        if (daemon_node_serves(d, n)) {
            continue;
        }
        if (old != NULL) {
            step_remove(step, old);
        }
        spare -= n->should_run || (n->n_pods > 0 && n->should_stay);
    }
    for (size_t i = 0; i < d->n_nodes && spare > 0; i++) {
        const struct pod *old = daemon_old_pod(d, &d->nodes[i]);

        if (old != NULL && daemon_node_serves(d, &d->nodes[i])) {
            step_remove(step, old);
            spare--;
        }
    }
}

/* A node may keep its old pod but not get a new one, after a toleration was removed, say. That pod
 * goes once it cannot be used, or once enough nodes are served without it. */
static void step_retire(struct daemon_step *step)
{
    struct daemonset *d = step->d;
    int64_t spare = -d->n_wanted;

    for (size_t i = 0; i < d->n_nodes; i++) {
        spare += daemon_node_serves(d, &d->nodes[i]);
    }
    for (size_t i = 0; i < d->n_nodes; i++) {
        const struct daemon_node *n = &d->nodes[i];
        const struct pod *old = n->should_run ? NULL : daemon_old_pod(d, n);

        if (old != NULL && (!daemon_node_serves(d, n) || spare-- > 0)) {
            step_remove(step, old);
        }
    }
}

/* New pods come beside old ones on as many nodes at a time as the surge allows. */
static void step_surge(struct daemon_step *step)
{
    struct daemonset *d = step->d;
    int64_t spare = d->surge;

    for (size_t i = 0; i < d->n_nodes; i++) {
        const struct daemon_node *n = &d->nodes[i];

        if (n->should_stay) {
            spare -= n->n_pods > 1 ||
                     (n->n_pods > 0 && daemon_old_pod(d, n) == NULL && !daemon_node_serves(d, n));
        }
    }
    /* Nodes whose pod was refused come in a second pass. */
    for (size_t i = 0; i < 2 * d->n_nodes; i++) {
        struct daemon_node *n = &d->nodes[i % d->n_nodes];
        const struct pod *old = daemon_old_pod(d, n);

        if (old == NULL || !n->should_run ||
            control_was_refused(d->s, n->node->name) != (i >= d->n_nodes)) {
            continue;
        }
        if (!daemon_node_serves(d, n)) {
            step->create_on[step->n_create++] = n->node;
        } else if (spare > 0) {
            step->create_on[step->n_create++] = n->node;
            spare--;
        }
    }
}

void daemonset_roll(struct daemonset *d)
{
    struct daemon_step step;

    if (!step_begin(&step, d)) {
        return;
    }
    step.is_rolling = true;
    if (d->surge > 0) {
        step_surge(&step);
        step_retire(&step);
    } else {
        step_replace(&step);
    }
    step_carry_out(&step);
}
