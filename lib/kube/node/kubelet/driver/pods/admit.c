/* Pod admission. It runs once, before anything is created for the pod. A pod that an earlier
 * kubelet started keeps running, whatever has changed since. */
#include "kube/node/kubelet/admission/admit.h"

#include <stdio.h>
#include <string.h>

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/cpus/numa.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/admission/pod_features.h"
#include "kube/node/kubelet/admission/sysctl.h"

enum { ROOM_MS = 100 }; /* interval of checks while other pods stop */

bool admit_has_begun(const struct pod *p)
{
    yyjson_mut_val *status = kube_json_get(pod_object(p), "status");

    return p->stage >= POD_ADMITTED || p->worker->sandbox_id != NULL ||
           kube_json_get(status, "startTime") != NULL;
}

/* As in the scheduler, pods in a final phase do not count, even if their sandbox still exists. */
static bool is_active(const struct pod *p)
{
    const char *phase = kubelet_worker_phase(p->worker);

    return !p->gone && !p->worker->over && strcmp(phase, "Succeeded") != 0 &&
           strcmp(phase, "Failed") != 0;
}

static bool is_counted(const struct pod *p, const struct pod *apart)
{
    return p != apart && is_active(p) && admit_has_begun(p);
}

/* The admitted pods other than `apart`, and their objects. */
static struct pod **admitted_pods(const struct pod *apart,
                                  struct arena *arena,
                                  yyjson_mut_val ***ret_objects,
                                  size_t *ret_n)
{
    struct kubelet *k = apart->kubelet;
    struct pod **pods;
    size_t n = 0;

    LIST_FOREACH(it, &k->pods)
    {
        n++;
    }
    pods = arena_calloc(arena, n, sizeof(struct pod *));
    *ret_objects = arena_calloc(arena, n, sizeof(void *));
    n = 0;
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (is_counted(p, apart)) {
            (*ret_objects)[n] = pod_object(p);
            pods[n++] = p;
        }
    }
    *ret_n = n;
    return pods;
}

/* --- fetching the Node ------------------------------------------------------------------------ */

static void node_asked(void *ctx, const struct kube_call *call)
{
    struct pod *p = ctx;

    if (p->stage == POD_ASKING_NODE) {
        pod_stage_move(&p->stage, POD_NODE_ASKED);
    }
    if (kube_call_is_ok(call)) {
        node_see(p->kubelet, call->json);
    }
    pod_release(p);
    pod_step(p);
}

/* The pod may have been scheduled for a label that the watch has not delivered yet. */
static void ask_node(struct pod *p)
{
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/nodes/%s", p->kubelet->options.hostname);
    pod_stage_move(&p->stage, POD_ASKING_NODE);
    pod_hold(p);
    api_send(p->kubelet, "GET", NULL, &path, &body, node_asked, p);
}

/* --- verdicts --------------------------------------------------------------------------------- */

static bool is_making_room(const struct kubelet *k)
{
    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        if (p->makes_room && !kubelet_worker_is_stopped(p->worker)) {
            return true;
        }
    }
    return false;
}

static void make_room(struct pod *const *pods, const struct kubelet_verdict *v)
{
    static const struct kubelet_failure preempted = {
        .reason = "Preempting",
        .message = "Preempted in order to admit critical pod",
        .disrupted = true,
        .grace_s = -1,
    };

    for (size_t i = 0; i < v->n_victims; i++) {
        pods[v->victims[i]]->makes_room = true;
        pod_fail(pods[v->victims[i]], &preempted);
    }
}

/* False if admission has to wait. */
static bool admit_act(struct pod *p, struct pod *const *pods, const struct kubelet_verdict *v)
{
    struct kubelet *k = p->kubelet;

    if (v->reason == NULL) {
        make_room(pods, v);
        if (kubelet_is_critical(pod_object(p)) && is_making_room(k)) {
            loop_timer_start(&p->timer, ROOM_MS);
            return false;
        }
        return true;
    }
    if (strcmp(v->reason, "NodeAffinity") == 0 && p->stage == POD_KNOWN && k->pods_loaded) {
        ask_node(p);
        return false;
    }
    log_info(k->log, "pod rejected", LOG_STR("pod", p->worker->name), LOG_STR("reason", v->reason),
             LOG_STR("why", v->message));
    pod_fail(p, &(struct kubelet_failure){
                    .reason = v->reason, .message = v->message, .rejected = true, .grace_s = -1});
    return true;
}

static bool is_device(void *kubelet, struct kvs_view resource)
{
    return devices_manage(kubelet, resource);
}

/* Returns true and sets the verdict if the node cannot run such a pod. */
static bool is_unsupported(const struct pod *p, struct arena *arena, struct kubelet_verdict *ret)
{
    const struct kube_gates *gates = &p->kubelet->settings.gates;
    yyjson_mut_val *context =
        kube_json_get(kube_json_get(pod_object(p), "spec"), "securityContext");
    enum kube_gate missing = kubelet_missing_feature(gates, pod_object(p));
    const char *field = p->file != NULL ? kubelet_api_reference(pod_object(p)) : NULL;

    if (missing != KUBE_GATE_NONE) {
        ret->reason = "PodFeatureUnsupported";
        ret->message =
            cri_text(arena_printf(arena, "Pod requires node features that are not available: %s",
                                  kube_gate_name(missing))
                         .data);
    } else if (field != NULL && kube_gates_is_on(gates, KUBE_GATE_PreventStaticPodAPIReferences)) {
        ret->reason = "InvalidStaticPod";
        ret->message = cri_text(
            arena_printf(arena, "static pods may not reference API objects: %s", field).data);
    } else if (kube_json_is(context, "supplementalGroupsPolicy", "Strict") &&
               !p->kubelet->runtime.support.strict_groups) {
        ret->reason = "SupplementalGroupsPolicyNotSupported";
        ret->message = "SupplementalGroupsPolicy=Strict is not supported in this node";
    }
    return ret->reason != NULL;
}

static void check_pod(struct pod *p)
{
    struct kubelet *k = p->kubelet;
    struct kubelet_place place = {.name = k->options.hostname,
                                  .node = yyjson_mut_doc_get_root(k->node.object),
                                  .allocatable = &k->node.allocatable_amounts,
                                  .sysctls = k->settings.unsafe_sysctls,
                                  .pressures = k->node.pressures,
                                  .is_device = is_device,
                                  .ctx = k};
    struct kubelet_verdict verdict = {0};
    yyjson_mut_val **objects;
    struct pod **pods;
    ARENA(arena);

    pods = admitted_pods(p, &arena, &objects, &place.n_pods);
    place.pods = objects;
    if (kube_gates_minor(&k->settings.gates) >= 37) {
        place.sysctls =
            arena_printf(&arena, KUBELET_SYSCTLS_SAFE_FROM_37 ",%s", place.sysctls).data;
    }
    if (k->shutdown.now.stage != KUBELET_UP) {
        verdict = (struct kubelet_verdict){
            .reason = "NodeShutdown", .message = "Pod was rejected as the node is shutting down."};
    } else if (cri_needs_apparmor(pod_object(p)) && !support_has_apparmor()) {
        verdict = (struct kubelet_verdict){.reason = "AppArmor", .message = CRI_NO_APPARMOR};
    } else if (!is_unsupported(p, &arena, &verdict) &&
               kubelet_admit(&place, pod_object(p), &arena, &verdict) != 0) {
        verdict = (struct kubelet_verdict){
            .reason = "UnexpectedAdmissionError",
            .message = "the pod's node affinity or tolerations cannot be read"};
    }
    if (admit_act(p, pods, &verdict)) {
        pod_stage_move(&p->stage, POD_ADMITTED);
    }
}

struct kubelet_verdict
admit_resize(const struct pod *p, yyjson_mut_val *wanted, struct arena *arena)
{
    struct kubelet_place place = {.allocatable = &p->kubelet->node.allocatable_amounts};
    yyjson_mut_val **objects;

    (void)admitted_pods(p, arena, &objects, &place.n_pods);
    place.pods = objects;
    return kubelet_admit_resize(&place, pod_object(p), wanted, arena);
}

/* --- CPUs and devices ------------------------------------------------------------------------- */

enum tenure admit_tenure_of(const struct pod *p)
{
    bool may_run = p->stage == POD_NEW;

    if (is_active(p)) {
        return TENURE_HELD;
    }
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        const struct kubelet_container *c = &p->worker->containers[i];

        may_run = may_run || c->state == KUBELET_RUNNING || c->doing == KUBELET_START;
    }
    return may_run ? TENURE_ENDING : TENURE_ENDED;
}

/* A static pod that restarts has the uid of the one that stops. */
enum tenure admit_tenure(const struct kubelet *k, const char *uid)
{
    enum tenure most = TENURE_ENDED;
    bool is_found = false;

    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        if (strcmp(p->worker->uid, uid) == 0) {
            enum tenure one = admit_tenure_of(p);

            most = one > most ? one : most;
            is_found = true;
        }
    }
    return is_found || (k->pods_loaded && k->static_loaded) ? most : TENURE_ENDING;
}

static void assign_failed(struct pod *p, int err, const char *why)
{
    const char *reason = p->refusal;
    char message[700];

    p->refusal = NULL;
    if (err == KVS_E_BUSY) {
        loop_timer_start(&p->timer, ROOM_MS);
        return;
    }
    if (reason != NULL) {
        (void)admit_act(p, NULL, &(struct kubelet_verdict){.reason = reason, .message = why});
        return;
    }
    (void)snprintf(message, sizeof message, "Allocate failed due to %s, which is unexpected",
                   why[0] != '\0' ? why : kvs_strerror(err));
    (void)admit_act(
        p, NULL,
        &(struct kubelet_verdict){.reason = "UnexpectedAdmissionError", .message = message});
}

static void devices_allocated(void *ctx, int err, const char *why)
{
    struct pod *p = ctx;

    if (p->stage == POD_ASSIGNING) {
        pod_stage_move(&p->stage, POD_ADMITTED);
    }
    loop_timer_start(&p->timer, 1);
    if (err != 0 && !p->kubelet->stopping && !p->worker->deleting && !p->worker->over) {
        assign_failed(p, err, why);
    }
    pod_release(p);
}

static bool assign(struct pod *p)
{
    struct kvs_error error = {0};
    int err;

    if (devices_are_missing(p)) {
        pod_stage_move(&p->stage, POD_ASSIGNING);
        pod_hold(p);
        devices_allocate(p, devices_allocated, p);
        return false;
    }
    err = numa_assign(p, SIZE_MAX, &error);
    if (err != 0) {
        assign_failed(p, err, error.msg);
    }
    return err == 0;
}

/* Its devices are checked when a container starts. It lacks CPUs if the policy has changed. */
static void adopt(struct pod *p)
{
    struct kvs_error error = {0};

    if (is_active(p) && numa_assign(p, SIZE_MAX, &error) != 0) {
        pod_event(p, KUBELET_WHOLE_POD, true, "NoExclusiveCPUs", error.msg);
    }
    pod_stage_move(&p->stage, POD_ACTIVE);
}

bool admit_pod(struct pod *p)
{
    if (p->stage < POD_ACTIVE && (p->worker->over || p->worker->deleting)) {
        pod_stage_move(&p->stage, POD_ACTIVE);
    } else if (p->stage < POD_ADMITTED && admit_has_begun(p)) {
        adopt(p);
    } else if (p->stage == POD_KNOWN || p->stage == POD_NODE_ASKED) {
        check_pod(p);
    }
    if (p->stage == POD_ADMITTED && (p->worker->over || assign(p))) {
        pod_stage_move(&p->stage, POD_ACTIVE);
    }
    return p->stage >= POD_ACTIVE;
}
