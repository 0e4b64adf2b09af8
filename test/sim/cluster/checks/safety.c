/* Checks of every write to the store. */
#include <stdlib.h>

#include "api.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "checks.h"
#include "cluster.h"
#include "faults.h"
#include "kube/object/cache/keymap.h"
#include "node/machine.h"

struct kept {
    const char *condition;
    bool has_held;
};

static struct kept kept[8];
static size_t n_kept;
static struct kube_keymap successes; /* int, by the uid of a Job */

static bool is_by_program(void)
{
    return api_writer() != NULL && !same(api_writer()->user, "user");
}

bool pod_is_running(const struct object *pod)
{
    const struct program *node = cluster_node(object_text(pod, "/spec/nodeName"));

    return node != NULL && sim_machine_runs(node->machine, pod->uid) > 0;
}

/* --- the promises of stories ------------------------------------------------------------------ */

void safety_keep(const char *condition)
{
    kvs_assert(n_kept < ARRAY_LEN(kept));
    kept[n_kept++] = (struct kept){kvs_strdup(condition), condition_holds(condition)};
}

void safety_forget_kept(void)
{
    n_kept = 0;
}

static void check_kept(void)
{
    for (size_t i = 0; i < n_kept && !faults_did(HARM_PODS | HARM_REPEATS); i++) {
        bool holds = condition_holds(kept[i].condition);

        if (kept[i].has_held && !holds) {
            sim_fail("kept", "this no longer holds: %s", kept[i].condition);
        }
        kept[i].has_held = holds;
    }
}

/* --- deletions -------------------------------------------------------------------------------- */

static void check_deletion(const struct object *o)
{
    const uint64_t *seen = api_writer()->seen;
    const struct object *namespace = objects_find(KUBE_RES_NAMESPACE, "", o->namespace);

    if (namespace != NULL && namespace->is_deleting) {
        return;
    }
    if (api_writer()->resource == o->id && o->created_revision > seen[o->id] &&
        o->created_revision > seen[KUBE_RES_COUNT]) {
        sim_fail("wrong-object", "%s deleted the %s %s, which it had not seen",
                 api_writer()->client->name, o->kind, o->name);
    }
    if (object_get(o, "/metadata/labels/retained") != NULL) {
        sim_fail("lost-data", "the %s %s was to be retained", o->kind, o->name);
    }
    /* Only the garbage collector may delete what a story has marked as precious. */
    if (object_get(o, "/metadata/labels/precious") == NULL) {
        return;
    }
    if (object_get(o, "/metadata/ownerReferences/0") == NULL) {
        sim_fail("lost-data", "the %s %s had no owner, but was deleted", o->kind, o->name);
    }
    EACH_ITEM(reference, object_get(o, "/metadata/ownerReferences")) {
        const struct object *owner = objects_by_uid(json_text(reference, "/uid"));

        if (owner != NULL && !owner->is_deleting) {
            sim_fail("lost-data", "the %s %s was deleted while its owner lives", o->kind, o->name);
        }
    }
}

static void check_removal(const struct object *o)
{
    if (o->id == KUBE_RES_POD && is_by_program() && api_writer()->client->machine != NULL &&
        pod_is_running(o)) {
        sim_fail("pod-runs", "the kubelet removed %s while its containers run", o->name);
    }
    for (enum kube_resource_id id = 0; o->id == KUBE_RES_NAMESPACE && id < KUBE_RES_COUNT; id++) {
        EACH_OBJECT(inside, id) {
            if (same(inside->namespace, o->name)) {
                sim_fail("namespace", "it went before the %s %s", inside->kind, inside->name);
            }
        }
    }
    EACH_OBJECT(pod, KUBE_RES_POD) {
        if (o->id == KUBE_RES_PERSISTENT_VOLUME_CLAIM && pod_uses_claim(pod, o) &&
            pod->created_revision > o->created_revision && pod_is_running(pod)) {
            sim_fail("claim-in-use", "%s went while %s uses it", o->name, pod->name);
        }
    }
}

/* --- one owner each --------------------------------------------------------------------------- */

static void check_unique(const struct object *o, const char *path)
{
    const char *value = object_text(o, path);

    EACH_OBJECT(other, o->id) {
        if (other != o && value[0] != '\0' && !same(value, "None") &&
            object_is(other, path, value)) {
            sim_fail("two-owners", "%s and %s both have %s", o->name, other->name, value);
        }
    }
}

static void check_claim(const struct object *claim)
{
    EACH_OBJECT(other, claim->id) {
        if (other != claim && object_is(claim, "/status/phase", "Bound") &&
            object_is(other, "/status/phase", "Bound") &&
            object_is(other, "/spec/volumeName", object_text(claim, "/spec/volumeName"))) {
            sim_fail("two-owners", "%s and %s are bound to one volume", claim->name, other->name);
        }
    }
}

static void check_attachment(const struct object *old, const struct object *now)
{
    static const char path[] = "/spec/source/persistentVolumeName";
    const struct object *volume =
        objects_find(KUBE_RES_PERSISTENT_VOLUME, "", object_text(now, path));
    const struct program *node = cluster_node(object_text(now, "/spec/nodeName"));

    if (object_is(volume, "/spec/accessModes/0", "ReadWriteOnce") && !faults_did(HARM_LEADERS)) {
        check_unique(now, path);
    }
    if (old != NULL && !old->is_deleting && now->is_deleting && !faults_did(HARM_PODS) &&
        sim_machine_has_staged(node->machine, object_text(volume, "/spec/csi/volumeHandle"))) {
        sim_fail("detached", "%s is detached while %s has it mounted", volume->name, node->name);
    }
}

static void check_devices(const struct object *claim)
{
    static const char path[] = "/status/allocation/devices/results";

    EACH_OBJECT(other, KUBE_RES_RESOURCE_CLAIM) {
        EACH_ITEM(a, object_get(claim, path)) {
            EACH_ITEM(b, object_get(other, path)) {
                if (a != b && yyjson_obj_get(a, "shareID") == NULL &&
                    same(json_text(a, "/pool"), json_text(b, "/pool")) &&
                    same(json_text(a, "/device"), json_text(b, "/device"))) {
                    sim_fail("two-owners", "%s and %s both have the device %s", claim->name,
                             other->name, json_text(a, "/device"));
                }
            }
        }
    }
}

/* --- pods and Jobs ---------------------------------------------------------------------------- */

static void check_binding(const struct object *pod)
{
    const char *node = object_text(pod, "/spec/nodeName");
    long millicores = 0;

    EACH_OBJECT(other, KUBE_RES_POD) {
        if (object_is(other, "/spec/nodeName", node) && !object_pod_is_finished(other)) {
            char *unit;
            long cpu =
                strtol(object_text(other, "/spec/containers/0/resources/requests/cpu"), &unit, 10);

            /* More than a node has is a resize, which will not be granted. */
            millicores += *unit == 'm' ? cpu : cpu > 4 ? 0 : 1000 * cpu;
        }
    }

    if (millicores > 4000 && !faults_did(HARM_REPEATS)) {
        sim_fail("overfull", "with %s, the pods of %s request %ldm", pod->name, node, millicores);
    }
}

int safety_count_successes(const char *job_uid)
{
    const int *count = kube_keymap_get(&successes, view_str(job_uid));

    return count != NULL ? *count : 0;
}

static void note_success(const char *job_uid)
{
    int *count = sim_alloc(sizeof *count);
    void *old;

    *count = safety_count_successes(job_uid) + 1;
    kvs_assert(kube_keymap_put(&successes, view_str(kvs_strdup(job_uid)), count, &old) == 0);
}

static void check_pod(const struct object *old, const struct object *now)
{
    const char *node = object_text(old, "/spec/nodeName");
    const char *phase = object_text(now, "/status/phase");

    if (!object_is(now, "/spec/nodeName", node)) {
        if (node[0] != '\0') {
            sim_fail("two-nodes", "%s moved away from %s", now->name, node);
        }
        check_binding(now);
    }
    if (object_is(old, "/status/phase", phase)) {
        return;
    }
    if (object_pod_is_finished(old) && !object_pod_is_finished(now)) {
        sim_fail("phase", "%s had finished, and is now %s", now->name, phase);
    }
    if (same(phase, "Succeeded")) {
        note_success(object_text(now, "/metadata/labels/controller-uid"));
    }
}

static void check_job(const struct object *job)
{
    if (object_int(job, "/status/succeeded") > safety_count_successes(job->uid)) {
        sim_fail("counted-twice", "%s counts more successes than there were", job->name);
    }
}

/* Its successor would be a second pod of the same ordinal. */
static void check_member_removal(const struct object *pod)
{
    if (object_is(pod, "/metadata/ownerReferences/0/kind", "StatefulSet") && is_by_program() &&
        pod_is_running(pod)) {
        sim_fail("two-of-an-ordinal", "%s was removed while it runs", pod->name);
    }
}

static void check_change(const struct object *old, const struct object *now)
{
    bool has_one_leader = !faults_did(HARM_LEADERS);

    if (now->id == KUBE_RES_POD && old != NULL) {
        check_pod(old, now);
    } else if (now->id == KUBE_RES_JOB) {
        check_job(now);
    } else if (now->id == KUBE_RES_NODE && has_one_leader) {
        check_unique(now, "/spec/podCIDR");
    } else if (now->id == KUBE_RES_SERVICE) {
        check_unique(now, "/spec/clusterIP");
        if (cluster_has("pool") && has_one_leader) {
            check_unique(now, "/status/loadBalancer/ingress/0/ip");
        }
    } else if (now->id == KUBE_RES_PERSISTENT_VOLUME_CLAIM) {
        check_claim(now);
    } else if (now->id == KUBE_RES_VOLUME_ATTACHMENT) {
        check_attachment(old, now);
    } else if (now->id == KUBE_RES_RESOURCE_CLAIM && has_one_leader) {
        check_devices(now);
    }
}

static void safety_check(const struct object *old, const struct object *now)
{
    if (old != NULL && !old->is_deleting && (now == NULL || now->is_deleting) && is_by_program()) {
        check_deletion(old);
    }
    if (now != NULL) {
        check_change(old, now);
    } else {
        check_removal(old);
        check_member_removal(old);
    }
    check_kept();
}

void safety_start(void)
{
    objects_on_change(safety_check);
}
