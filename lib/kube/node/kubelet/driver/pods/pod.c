/* Connects a pod's object, its worker and its pending operations.
 *
 *   step:     carry out the worker's effects; report the status if it changed
 *   deletion: containers stop --> final status --> DELETE (grace 0, this uid) --> the object
 *             is gone --> remove sandbox and directories --> free */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/runtime/shims.h"
#include "kube/node/kubelet/driver/runtime/turns.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/qos.h"
#include "kube/node/kubelet/driver/server/measures.h"
#include "kube/node/kubelet/driver/pods/probes.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"
#include "kube/node/kubelet/driver/resize/resize.h"
#include "kube/node/kubelet/driver/dra/dra.h"
#include "kube/node/kubelet/driver/devices/health.h"
#include "kube/node/kubelet/driver/devices/pods_api.h"

enum { ADOPT_MS = 1000 };

yyjson_mut_val *pod_container(const struct pod *p, int at)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    yyjson_mut_val *spec = kube_json_get(pod_object(p), "spec");
    size_t left = (size_t)at;

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *list = kube_json_get(spec, lists[i]);
        size_t n = yyjson_mut_arr_size(list);

        if (left < n) {
            return yyjson_mut_arr_get(list, left);
        }
        left -= n;
    }
    return NULL;
}

/* --- events ----------------------------------------------------------------------------------- */

void pod_event(struct pod *p, int container, bool warning, const char *reason, const char *message)
{
    const struct kubelet_container *c =
        container != KUBELET_WHOLE_POD ? &p->worker->containers[container] : NULL;
    struct control_event event = {.about = control_ref_of(pod_object(p)),
                                  .type = view_str(warning ? "Warning" : "Normal"),
                                  .reason = view_str(reason),
                                  .message = view_str(message)};
    char path[300];

    if (c != NULL) {
        (void)snprintf(path, sizeof path, "spec.%s{%s}", kubelet_role_list(c->role), c->name);
        event.about.field_path = view_str(path);
    }
    event.about.api_version = view_str("v1");
    event.about.kind = view_str("Pod");
    if (warning) {
        measures_failed(p->kubelet, reason);
    }
    kubelet_post_event(p->kubelet, &event);
}

/* All pods share the list of effects. Each caller clears it first. */
static void pod_carry_out(struct pod *p)
{
    const struct kubelet_effects *effects = &p->kubelet->effects;

    for (size_t i = 0; i < effects->n; i++) {
        const struct kubelet_effect *e = &effects->items[i];

        if (e->what == KUBELET_TELL) {
            pod_event(p, e->container, e->warning, e->reason, e->message);
        } else {
            carry_out(p, e);
        }
    }
}

/* --- reports ---------------------------------------------------------------------------------- */

static void pod_path(const struct pod *p, const char *suffix, struct buf *to)
{
    buf_init(to);
    buf_printf(to, "/api/v1/namespaces/%s/pods/%s%s", p->worker->namespace, p->worker->name,
               suffix);
}

static void pod_reported(void *ctx, const struct kube_call *call)
{
    struct pod *p = ctx;

    kvs_assert(p->reporting);
    p->reporting = false;
    pod_release(p);
    if (p->stage == POD_DELETING && !kube_call_is_ok(call) && call->code != 404) {
        pod_stage_move(&p->stage, POD_RELEASED);
    }
    kubelet_worker_reported(p->worker, call->status == 0 ? call->code : 0,
                            kubelet_now_ms(p->kubelet));
    pod_step(p);
}

static void pod_report(struct pod *p)
{
    struct kubelet *k = p->kubelet;
    const char *uid = p->file != NULL ? static_mirror(p->file) : p->worker->uid;
    struct buf path;
    struct buf body;

    if (uid[0] == '\0') {
        return; /* reported once the mirror pod exists */
    }
    pod_path(p, "/status", &path);
    buf_init(&body);
    kubelet_worker_write_status(p->worker, uid, k->node.runtime_name, k->node.machine.addresses,
                                &body);
    p->reporting = true;
    pod_hold(p);
    api_send(k, "PATCH", API_MERGE, &path, &body, pod_reported, p);
}

static void pod_delete_object(struct pod *p)
{
    struct buf path;
    struct buf body;

    pod_path(p, "", &path);
    buf_init(&body);
    buf_printf(&body,
               "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"gracePeriodSeconds\":0,"
               "\"preconditions\":{\"uid\":\"%s\"}}",
               p->worker->uid);
    pod_stage_move(&p->stage, POD_DELETING);
    p->reporting = true;
    pod_hold(p);
    api_send(p->kubelet, "DELETE", NULL, &path, &body, pod_reported, p);
}

/* --- removal ---------------------------------------------------------------------------------- */

void pod_free(struct pod *p)
{
    kvs_assert(p->n_holds == 0 || p->kubelet->stopping);
    loop_timer_stop(&p->timer);
    loop_timer_stop(&p->refresh);
    list_remove(&p->node);
    if (p->worker != NULL) {
        probes_fini(p);
    }
    if (p->worker != NULL && p->kubelet->events != NULL) {
        control_events_forget(p->kubelet->events, view_str(p->worker->uid));
    }
    references_fini(p);
    resize_free(p);
    shims_leave(p);
    kubelet_worker_free(p->worker);
    yyjson_mut_doc_free(p->doc);
    kvs_free(p->process);
    kvs_free(p->process_log);
    kvs_free(p);
}

static void pod_removed(void *ctx, const struct cri_result *result)
{
    struct pod *p = ctx;

    (void)result; /* a later poll of the runtime removes sandboxes without a pod */
    if (!p->kubelet->stopping) {
        volumes_clean(p->kubelet, p->worker->uid);
    }
    pod_free(p);
}

static void pod_remove(struct pod *p)
{
    kvs_assert(kube_keymap_get(&p->kubelet->by_key, p->key) != p);
    pod_stage_move(&p->stage, POD_REMOVING);
    loop_timer_stop(&p->refresh);
    if (p->worker->sandbox_id == NULL) {
        volumes_clean(p->kubelet, p->worker->uid);
        pod_free(p);
        return;
    }
    runtime_call(p->kubelet, CRI_REMOVE_SANDBOX, CRI_SANDBOX(p->worker->sandbox_id), pod_removed,
                 p);
}

/* --- steps ------------------------------------------------------------------------------------ */

static bool has_final_phase(const struct kubelet_worker *w)
{
    const char *phase = kubelet_worker_phase(w);

    return strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0;
}

static void pod_conclude(struct pod *p)
{
    struct kubelet_worker *w = p->worker;
    bool ended = (w->deleting || w->over) && kubelet_worker_is_stopped(w);
    /* Volumes are also released if the pod stays as Succeeded: other pods may be waiting for
     * them. */
    bool unmounted = ended && volumes_release(p);
    bool has_claims = ended ? !dra_release(p) : dra_holds(p);
    bool stopped = unmounted && !has_claims && w->deleting;
    /* A final phase lets the claims go to other pods, so it is reported after their release. */
    bool defers_phase = has_claims && has_final_phase(w);

    if (ended) {
        references_release(p);
    }
    w->changed = w->changed || w->defers_phase != defers_phase;
    w->defers_phase = defers_phase;
    if (p->gone) {
        if (stopped && p->n_holds == 0) {
            pod_remove(p);
        }
        return;
    }
    pods_api_follow(p);
    if (w->changed && !p->reporting) {
        pod_report(p);
    } else if (stopped && kubelet_worker_is_reported(w) && !p->reporting &&
               p->stage == POD_RELEASED) {
        pod_delete_object(p);
    }
}

/* Containers get the cluster's services in their environment. Static pods do not wait for the API
 * server, which may be one of them. */
static bool is_informed(const struct pod *p)
{
    return p->file != NULL || p->gone || (p->kubelet->pods_loaded && p->kubelet->services_loaded);
}

void pod_step(struct pod *p)
{
    struct kubelet *k = p->kubelet;
    int64_t now_ms = kubelet_now_ms(k);
    int64_t due_ms;

    if (p->stage == POD_NEW || !is_informed(p) || k->stopping || p->stage == POD_REMOVING ||
        p->doubts_sandbox || !admit_pod(p)) {
        return;
    }
    if (p->worker->deleting || p->worker->over) {
        carry_abandon_pulls(p);
        pod_turns_abandon(p);
        nfs_cancel(p);
        external_cancel(p);
    } else if (p->spares_sandbox && !kubelet_worker_runs_whole(p->worker)) {
        p->spares_sandbox = false; /* no container could be started in it */
        kubelet_worker_see_sandbox(p->worker, p->worker->sandbox_id, NULL, 0, false, now_ms);
    }
    resize_step(p);
    health_show(p);
    probes_follow(p);
    kubelet_effects_clear(&k->effects);
    due_ms = kubelet_worker_step(p->worker, now_ms, &k->effects);
    pod_carry_out(p);
    measures_follow(p);
    if (due_ms != KUBELET_NEVER) {
        loop_timer_start(&p->timer, due_ms > now_ms ? (uint64_t)(due_ms - now_ms) : 1);
    }
    pod_conclude(p);
}

static void pod_due(struct loop_timer *t)
{
    pod_step(container_of(t, struct pod, timer));
}

/* Lists of the runtime that began before a change are ignored. Effects that change nothing there
 * do not count, because they may be repeated more often than a slow list ends. */
static void note_change(struct pod *p, const struct kubelet_answer *answer)
{
    uint64_t now_ms = loop_now_ms(p->kubelet->loop);

    if (answer->what == KUBELET_PREPARE || answer->what == KUBELET_LOOK_IMAGE ||
        answer->what == KUBELET_PULL_IMAGE) {
        return;
    }
    if (answer->container == KUBELET_WHOLE_POD) {
        p->acted_ms = now_ms;
        p->doubts_sandbox = answer->what == KUBELET_RUN_SANDBOX && !answer->ok;
    } else if (answer->ok || answer->what == KUBELET_START) {
        p->worker->containers[answer->container].acted_ms = now_ms;
    }
}

void pod_answer(struct pod *p, const struct kubelet_answer *answer)
{
    struct kubelet *k = p->kubelet;

    note_change(p, answer);
    kubelet_effects_clear(&k->effects);
    kubelet_worker_done(p->worker, answer, kubelet_now_ms(k), &k->effects);
    pod_carry_out(p);
    pod_step(p);
}

void pod_kill(struct pod *p, int container, const char *message, int64_t grace_s)
{
    struct kubelet *k = p->kubelet;

    kubelet_effects_clear(&k->effects);
    kubelet_worker_kill(p->worker, (size_t)container, message, grace_s, kubelet_now_ms(k),
                        &k->effects);
    pod_carry_out(p);
}

void pod_fail(struct pod *p, const struct kubelet_failure *failure)
{
    struct kubelet *k = p->kubelet;

    kubelet_effects_clear(&k->effects);
    kubelet_worker_fail(p->worker, failure, kubelet_now_ms(k), &k->effects);
    pod_carry_out(p);
    loop_timer_start(&p->timer, 1); /* the next step stops it */
}

/* --- periodic refresh ------------------------------------------------------------------------- */

static void pod_refreshed(struct references_wait *wait)
{
    struct pod *p = container_of(wait, struct pod, refresh_wait);

    if (!p->kubelet->stopping && !p->gone) {
        volumes_refresh(p);
        cgroups_adopt(p);
        csi_refresh(p);
        loop_timer_start(&p->refresh, p->kubelet->settings.sync_ms);
    }
    pod_release(p);
    pod_step(p);
}

static void pod_refresh(struct loop_timer *t)
{
    struct pod *p = container_of(t, struct pod, refresh);

    if (p->worker->sandbox == KUBELET_SANDBOX_READY) {
        pod_hold(p);
        p->refresh_wait.done = pod_refreshed;
        references_fetch(p, &p->refresh_wait);
    } else {
        loop_timer_start(&p->refresh,
                         p->stage != POD_NEW ? p->kubelet->settings.sync_ms : ADOPT_MS);
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

static yyjson_mut_doc *pod_read(struct kubelet *k, struct kvs_view json)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    struct kvs_error why = {0};
    yyjson_mut_doc *doc = NULL;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, &why) != 0) {
        log_error(k->log, "cannot parse pod", LOG_STR("why", why.msg));
        return NULL;
    }
    return doc;
}

/* Static pods are critical and skip checks. This annotation identifies them, so a user must not be
 * able to set it. */
static yyjson_mut_doc *pod_read_bound(struct kubelet *k, struct kvs_view json)
{
    struct kube_edit e = {.doc = pod_read(k, json)};
    yyjson_mut_val *metadata = kube_meta_get(yyjson_mut_doc_get_root(e.doc));

    if (e.doc != NULL) {
        edit_text(&e, edit_object(&e, metadata, "annotations"), "kubernetes.io/config.source",
                  view_str("api"));
    }
    if (e.failed) {
        yyjson_mut_doc_free(e.doc);
        return NULL;
    }
    return e.doc;
}

/* No API server has given it a QoS class. */
static yyjson_mut_doc *pod_read_static(struct kubelet *k, struct kvs_view json)
{
    struct kube_edit e = {.doc = pod_read(k, json)};
    yyjson_mut_val *pod = yyjson_mut_doc_get_root(e.doc);
    bool skips_empty =
        kube_gates_is_on(&k->settings.gates, KUBE_GATE_PodLevelResourcesFixKubeletQOSClass);

    if (pod != NULL) {
        edit_default_text(&e, edit_object(&e, pod, "status"), "qosClass",
                          kube_pod_qos(kube_json_get(pod, "spec"), skips_empty));
    }
    return e.doc;
}

static void pod_reconcile(struct pod *p, yyjson_mut_val *stored)
{
    struct kubelet *k = p->kubelet;

    kubelet_worker_reconcile(p->worker, kube_json_get(stored, "status"), k->node.runtime_name,
                             k->node.machine.addresses, kubelet_now_ms(k));
}

struct pod *
pod_new(struct kubelet *k, struct kvs_view key, struct kvs_view json, struct static_pod *file)
{
    yyjson_mut_doc *doc = file != NULL ? pod_read_static(k, json) : pod_read_bound(k, json);
    struct pod *p;
    bool has_begun;

    if (doc == NULL) {
        return NULL;
    }
    p = kvs_calloc(1, sizeof *p + key.len);
    p->kubelet = k;
    p->doc = doc;
    p->file = file;
    memcpy(p + 1, key.data, key.len);
    p->key = view_make(p + 1, key.len);
    p->born_ms = loop_now_ms(k->loop);
    list_init(&p->node);
    list_init(&p->pulls);
    references_init(p);
    loop_timer_init(k->loop, &p->timer, pod_due);
    if (kubelet_worker_new(pod_object(p), kubelet_now_ms(k), &p->worker) != 0) {
        pod_free(p);
        return NULL;
    }
    p->worker->explains_sandbox = kube_gates_minor(&k->settings.gates) >= 37;
    resize_see(p, NULL);
    pod_reconcile(p, pod_object(p));
    p->worker->restart_max_ms = k->settings.restart_max_ms;
    probes_init(p);
    loop_timer_init(k->loop, &p->refresh, pod_refresh);
    /* If the pod has already started, its objects may have changed while no kubelet ran. */
    has_begun = kube_json_get(kube_json_get(pod_object(p), "status"), "startTime") != NULL;
    loop_timer_start(&p->refresh, has_begun ? ADOPT_MS : k->settings.sync_ms);
    list_push_back(&k->pods, &p->node);
    pods_api_follow(p);
    return p;
}

void pod_update(struct pod *p, struct kvs_view json)
{
    yyjson_mut_doc *doc = pod_read_bound(p->kubelet, json);

    kvs_assert(!p->gone && p->file == NULL);
    if (doc != NULL) {
        yyjson_mut_doc *old = p->doc;

        volumes_see(p, yyjson_mut_doc_get_root(doc));
        p->doc = doc;
        resize_see(p, yyjson_mut_doc_get_root(old));
        yyjson_mut_doc_free(old);
        kubelet_worker_update(p->worker, pod_object(p));
        pod_reconcile(p, pod_object(p));
        p->is_shown = false;
        pods_api_follow(p);
        csi_mount_resume(p->kubelet);
        pod_step(p);
    }
}

void pod_see_mirror(struct pod *p, struct kvs_view json)
{
    yyjson_mut_doc *doc = pod_read(p->kubelet, json);

    if (doc != NULL) {
        pod_reconcile(p, yyjson_mut_doc_get_root(doc));
        yyjson_mut_doc_free(doc);
    }
    pod_step(p);
}

void pod_forget(struct pod *p)
{
    kvs_assert(!p->gone);
    p->gone = true;
    p->is_shown = false;
    pods_api_follow(p);
    kubelet_worker_delete(p->worker, p->worker->grace_s);
    csi_mount_resume(p->kubelet);
    pod_step(p);
}
