/* How a deployment stands, in counts and conditions: what `kubectl rollout status` and `wait` look
 * at. Facts: Kubernetes 1.32. */
#include "kube/control/controllers/workloads/deployment_int.h"

#include "base/saturate.h"
#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

#define UPDATED  "lastUpdateTime"
#define REVISION "deployment.kubernetes.io/revision"

static void say(struct deployment *d,
                const char *type,
                const char *status,
                const char *reason,
                struct kvs_view message)
{
    condition_set(d->s, d->status, &(struct condition){type, status, reason, message, UPDATED});
}

static bool progress_reason_is(const struct deployment *d, const char *reason)
{
    return kube_json_is(condition_find(d->status, "Progressing"), "reason", reason);
}

/* --- events of a rollout ---------------------------------------------------------------------- */

void deployment_say_paused(struct deployment *d)
{
    bool was_paused = progress_reason_is(d, "DeploymentPaused");

    if (d->deadline_s == 0 || progress_reason_is(d, "ProgressDeadlineExceeded")) {
        return; /* That it has failed is the last word. */
    }
    if (d->is_paused && !was_paused) {
        say(d, "Progressing", "Unknown", "DeploymentPaused", VIEW_LITERAL("Deployment is paused"));
    } else if (!d->is_paused && was_paused) {
        say(d, "Progressing", "Unknown", "DeploymentResumed",
            VIEW_LITERAL("Deployment is resumed"));
    }
}

void deployment_say_found(struct deployment *d, const char *reason, struct kvs_view message)
{
    if (d->deadline_s > 0 && (d->current->is_new || !condition_find(d->status, "Progressing"))) {
        say(d, "Progressing", "True", reason, message);
    }
}

void deployment_say_refused(struct deployment *d)
{
    if (d->deadline_s > 0) {
        say(d, "Progressing", "False", "ReplicaSetCreateError",
            sync_print(d->s, "Failed to create new replica set \"%.*s\": %.*s",
                       PRINT_VIEW(d->current->name), PRINT_VIEW(d->s->refusal)));
    }
}

/* --- counts ----------------------------------------------------------------------------------- */

/* Left out while the controller of some ReplicaSet does not report it. */
static void count_terminating(struct deployment *d)
{
    static const char name[] = "terminatingReplicas";
    bool is_known = kube_gates_is_on(controllers_config(d->s)->gates,
                                     KUBE_GATE_DeploymentReplicaSetTerminatingReplicas);
    int64_t sum = 0;

    for (size_t i = 0; i < d->n_sets && is_known; i++) {
        yyjson_mut_val *status = kube_json_get(d->sets[i].object, "status");

        is_known = kube_json_is_set(kube_json_get(status, name)) ||
                   kube_json_get_int(status, "observedGeneration", 0) == 0;
        sum += kube_json_get_int(status, name, 0);
    }
    if (is_known) {
        edit_int(&d->s->edit, d->status, name, saturate_int32(sum));
    } else {
        kube_json_remove(d->status, name);
    }
}

void deployment_count(struct deployment *d)
{
    struct control_sync *s = d->s;
    const struct deployment_set *current = d->current;
    int64_t n_pods = 0;
    int64_t ready = 0;
    int64_t available = 0;
    int64_t size = 0;
    bool enough;

    for (size_t i = 0; i < d->n_sets; i++) {
        n_pods += d->sets[i].n_pods;
        ready += d->sets[i].n_ready;
        available += d->sets[i].size.available;
        size += d->sets[i].size.size;
    }
    edit_count(&s->edit, d->status, "observedGeneration", kube_meta_generation(d->object));
    edit_count(&s->edit, d->status, "replicas", saturate_int32(n_pods));
    edit_count(&s->edit, d->status, "updatedReplicas", current == NULL ? 0 : current->n_pods);
    edit_count(&s->edit, d->status, "readyReplicas", saturate_int32(ready));
    edit_count(&s->edit, d->status, "availableReplicas", saturate_int32(available));
    edit_count(&s->edit, d->status, "unavailableReplicas",
               size > available ? saturate_int32(size - available) : 0);
    count_terminating(d);
    enough = available >= d->rolling.wanted - d->rolling.unavailable;
    say(d, "Available", enough ? "True" : "False",
        enough ? "MinimumReplicasAvailable" : "MinimumReplicasUnavailable",
        enough ? VIEW_LITERAL("Deployment has minimum availability.")
               : VIEW_LITERAL("Deployment does not have minimum availability."));
}

bool deployment_is_complete(const struct deployment *d)
{
    int64_t wanted = d->rolling.wanted;

    return kube_json_get_int(d->status, "updatedReplicas", 0) == wanted &&
           kube_json_get_int(d->status, "replicas", 0) == wanted &&
           kube_json_get_int(d->status, "availableReplicas", 0) == wanted;
}

/* --- progress --------------------------------------------------------------------------------- */

/* More new pods, fewer old ones, more that can be used: by the status that is stored. */
static bool deployment_has_progressed(const struct deployment *d)
{
    yyjson_mut_val *before = kube_json_get(d->object, "status");
    int64_t updated = kube_json_get_int(d->status, "updatedReplicas", 0);
    int64_t updated_before = kube_json_get_int(before, "updatedReplicas", 0);

    return updated > updated_before ||
           kube_json_get_int(d->status, "replicas", 0) - updated <
               kube_json_get_int(before, "replicas", 0) - updated_before ||
           kube_json_get_int(d->status, "readyReplicas", 0) >
               kube_json_get_int(before, "readyReplicas", 0) ||
           kube_json_get_int(d->status, "availableReplicas", 0) >
               kube_json_get_int(before, "availableReplicas", 0);
}

/* "ReplicaSet "web-x" is progressing." */
static struct kvs_view progress_text(const struct deployment *d, const char *what)
{
    bool has_set = d->current != NULL;
    struct kvs_view name = has_set ? d->current->name : kube_meta_name(d->object);

    return sync_print(d->s, "%s \"%.*s\" %s", has_set ? "ReplicaSet" : "Deployment",
                      PRINT_VIEW(name), what);
}

/* Without progress for longer than the deadline allows; if not yet, it is looked at again then. */
static bool deployment_is_late(const struct deployment *d)
{
    yyjson_mut_val *progress = condition_find(d->status, "Progressing");
    int64_t deadline_s = kube_json_get_time(progress, UPDATED) + d->deadline_s;

    if (progress == NULL || progress_reason_is(d, "NewReplicaSetAvailable")) {
        return false;
    }
    if (progress_reason_is(d, "ProgressDeadlineExceeded") || deadline_s < sync_now_s(d->s)) {
        return true;
    }
    sync_again_at(d->s, deadline_s + 1);
    return false;
}

static void deployment_judge(struct deployment *d)
{
    /* Once complete, it stays so until pods of another template are asked for. */
    if (progress_reason_is(d, "NewReplicaSetAvailable") &&
        kube_json_get_int(d->status, "replicas", 0) ==
            kube_json_get_int(d->status, "updatedReplicas", 0)) {
        return;
    }
    if (deployment_is_complete(d)) {
        say(d, "Progressing", "True", "NewReplicaSetAvailable",
            progress_text(d, "has successfully progressed."));
    } else if (deployment_has_progressed(d)) {
        condition_put(d->s, d->status,
                      &(struct condition){"Progressing", "True", "ReplicaSetUpdated",
                                          progress_text(d, "is progressing."), UPDATED});
    } else if (deployment_is_late(d)) {
        say(d, "Progressing", "False", "ProgressDeadlineExceeded",
            progress_text(d, "has timed out progressing."));
    }
}

/* Why pods could not be made: the current set's reason before that of others. */
static void deployment_say_failures(struct deployment *d)
{
    yyjson_mut_val *failure = NULL;

    if (d->current != NULL) {
        failure = condition_find(kube_json_get(d->current->object, "status"), "ReplicaFailure");
    }
    for (size_t i = 0; i < d->n_sets && failure == NULL; i++) {
        failure = condition_find(kube_json_get(d->sets[i].object, "status"), "ReplicaFailure");
    }
    if (failure == NULL) {
        condition_remove(d->status, "ReplicaFailure");
        return;
    }
    say(d, "ReplicaFailure", kube_json_is(failure, "status", "True") ? "True" : "False",
        sync_print(d->s, "%.*s", PRINT_VIEW(kube_json_get_str(failure, "reason"))).data,
        kube_json_get_str(failure, "message"));
}

void deployment_say_progress(struct deployment *d)
{
    if (d->deadline_s == 0) {
        condition_remove(d->status, "Progressing");
    } else {
        deployment_judge(d);
    }
    deployment_say_failures(d);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* The revision is an annotation, and of all kinds this one may write some with its status. True if
 * it was another one. */
static bool deployment_put_revision(struct deployment *d)
{
    struct control_sync *s = d->s;
    struct kvs_view revision = sync_print(s, "%lld", (long long)d->current->revision);
    struct kvs_view old;

    if (kube_meta_annotation(d->object, VIEW_LITERAL(REVISION), &old) &&
        view_equal(old, revision)) {
        return false;
    }
    edit_text(&s->edit, edit_object(&s->edit, kube_json_get(d->object, "metadata"), "annotations"),
              REVISION, revision);
    return true;
}

void deployment_write_status(struct deployment *d)
{
    struct control_sync *s = d->s;
    /* A set that was refused may be so again, and a slow one is not waited for. */
    bool has_set =
        d->current != NULL && !(d->current->is_new && (s->refusal.len > 0 || s->is_overlapping));
    bool changes = has_set && !kube_meta_is_deleting(d->object) && deployment_put_revision(d);

    if (changes || !kube_json_equal(kube_json_get(d->object, "status"), d->status)) {
        edit_put(&s->edit, d->object, "status", d->status);
        (void)control_after(s, control_update(s, "deployments", "status", d->object),
                            has_set ? d->created : NULL);
    }
}
