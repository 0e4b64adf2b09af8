/* Polls the runtime once a second. This finds containers that have exited, and what an earlier
 * kubelet left: sandboxes and containers to adopt or to remove. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/error.h"
#include "kube/node/kubelet/driver/logs/log_files.h"
#include "kube/node/kubelet/driver/server/measures.h"

enum { LOOK_EVERY_MS = 1000, SWEEP_MS = 60 * 1000, STALE_MS = 3 * 60 * 1000 };

bool runtime_is_stale(const struct kubelet *k)
{
    return loop_now_ms(k->loop) - k->runtime.listed_ms > STALE_MS;
}

static void look_end(struct kubelet *k, bool ok)
{
    struct runtime_state *r = &k->runtime;
    bool again = r->again;

    kvs_assert(r->looking);
    measures_relist_end(k);
    r->looking = false;
    r->again = false;
    if (ok && runtime_is_stale(k)) {
        node_report_soon(k);
    }
    r->listed_ms = ok ? loop_now_ms(k->loop) : r->listed_ms;
    if (ok == r->failing) {
        r->failing = !ok;
        if (ok) {
            log_info(k->log, "the container runtime is available again");
        }
    }
    if (!k->stopping) {
        loop_timer_start(&r->timer, again && ok ? 1 : kubelet_poll_ms(k, LOOK_EVERY_MS));
    }
}

/* False if the list may be older than the pod's sandbox, or if the pod is about to be freed. */
static bool is_settled(const struct pod *p)
{
    return p->acted_ms < p->kubelet->runtime.began_ms && p->stage != POD_REMOVING;
}

/* Each container has its own time: with a slow list, a busy one would hide the exits of others. */
static bool is_container_settled(const struct pod *p, const struct kubelet_container *c)
{
    return c->acted_ms < p->kubelet->runtime.began_ms;
}

/* After a failure, a later poll retries. */
static bool may_try(struct kubelet *k, enum cri_method method, const char *id)
{
    return !runtime_is_pending(k, method, id) &&
           retries_take(&k->runtime.retries, id, loop_now_ms(k->loop));
}

static struct pod *owner_of(struct kubelet *k, const struct cri_pairs *labels)
{
    return pods_find(k, cri_pairs_get(labels, CRI_POD_NAMESPACE),
                     cri_pairs_get(labels, CRI_POD_NAME), cri_pairs_get(labels, CRI_POD_UID));
}

/* --- sandboxes -------------------------------------------------------------------------------- */

/* Stops a sandbox that has no pod or was replaced; a later poll removes it. */
static void remove_sandbox(struct kubelet *k, const Cri__PodSandbox *s)
{
    bool runs = s->state == CRI_SANDBOX_READY;
    enum cri_method method = runs ? CRI_STOP_SANDBOX : CRI_REMOVE_SANDBOX;

    if (!may_try(k, method, s->id)) {
        return;
    }
    if (runs) {
        log_info(k->log, "stopping a sandbox that belongs to no pod",
                 LOG_STR("name", s->metadata->name), LOG_STR("id", s->id));
    }
    runtime_call(k, method, CRI_SANDBOX(s->id), NULL, NULL);
}

static bool needs_address(const struct pod *p)
{
    return (p->worker->ip == NULL || p->worker->ip_is_adopted) && !p->worker->host_network;
}

static void sandbox_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__PodSandboxStatusResponse *status = result->answer;
    struct pod *p =
        status != NULL && !k->stopping ? owner_of(k, CRI_PAIRS(status->status, labels)) : NULL;

    if (p != NULL && needs_address(p)) {
        const char *ips[2];

        cri_sandbox_ips(status->status, k->node.machine.address, ips);
        kubelet_worker_see_sandbox(p->worker, status->status->id, ips,
                                   status->status->metadata->attempt,
                                   status->status->state == CRI_SANDBOX_READY, kubelet_now_ms(k));
        pod_step(p);
    }
}

static const Cri__PodSandbox *newest_of(const struct pod *p,
                                        const Cri__ListPodSandboxResponse *list)
{
    const Cri__PodSandbox *newest = NULL;

    for (size_t i = 0; i < list->n_items; i++) {
        const Cri__PodSandbox *s = list->items[i];

        if (strcmp(s->metadata->uid, p->worker->uid) == 0 &&
            (newest == NULL || s->metadata->attempt > newest->metadata->attempt)) {
            newest = s;
        }
    }
    return newest;
}

/* Reads containerd's verbose status. */
static bool says_running(const Cri__PodSandboxStatusResponse *info)
{
    const char *json = info != NULL ? cri_pairs_get(CRI_PAIRS(info, info), "info") : "";
    yyjson_doc *doc = yyjson_read(json, strlen(json), 0);
    bool is =
        yyjson_equals_str(yyjson_obj_get(yyjson_doc_get_root(doc), "processStatus"), "running");

    yyjson_doc_free(doc);
    return is;
}

static void sandbox_checked(void *ctx, const struct cri_result *result)
{
    struct pod *p = ctx;
    struct kubelet_worker *w = p->worker;

    kvs_assert(p->checking_sandbox);
    p->checking_sandbox = false;
    pod_release(p);
    if (p->kubelet->stopping || result->answer == NULL || !p->spares_sandbox) {
        return; /* the next poll decides */
    }
    if (!says_running(result->answer)) {
        kubelet_worker_see_sandbox(w, w->sandbox_id, NULL, 0, false, kubelet_now_ms(p->kubelet));
    } else if (!p->keeps_sandbox) {
        p->keeps_sandbox = true;
        log_warn(
            p->kubelet->log,
            "the container runtime has lost track of a sandbox that still runs; it is replaced "
            "once a container has to be started in it",
            LOG_STR("pod", w->name), LOG_STR("id", cri_text(w->sandbox_id)));
    }
    pod_step(p);
}

/* After containerd was killed, it also reports a sandbox as not ready if its process did not
 * respond within ten seconds. Returns true while that is being checked. */
static bool check_sandbox(struct pod *p, const Cri__PodSandbox *s)
{
    if (!kubelet_worker_runs_whole(p->worker)) {
        return false;
    }
    kubelet_worker_see_sandbox(p->worker, s->id, NULL, s->metadata->attempt, true,
                               kubelet_now_ms(p->kubelet));
    if (!p->checking_sandbox) {
        p->checking_sandbox = true;
        pod_hold(p);
        runtime_call(p->kubelet, CRI_SANDBOX_STATUS, CRI_SANDBOX_QUERY(s->id, true),
                     sandbox_checked, p);
    }
    return true;
}

static void see_sandboxes(struct pod *p, const Cri__ListPodSandboxResponse *list)
{
    struct kubelet *k = p->kubelet;
    const Cri__PodSandbox *newest = newest_of(p, list);
    bool ready = newest != NULL && newest->state == CRI_SANDBOX_READY;

    if (p->doubts_sandbox) {
        p->doubts_sandbox = false;
        loop_timer_start(&p->timer, 1);
    }
    if (newest != NULL) {
        p->worker->recursive_mounts =
            support_has_recursive_mounts(&k->runtime.support, newest->runtime_handler);
    }

    for (size_t i = 0; newest != NULL && i < list->n_items; i++) {
        if (list->items[i] != newest &&
            strcmp(list->items[i]->metadata->uid, p->worker->uid) == 0) {
            remove_sandbox(k, list->items[i]);
        }
    }
    p->spares_sandbox = newest != NULL && !ready && check_sandbox(p, newest);
    if (p->spares_sandbox) {
        return;
    }
    kubelet_worker_see_sandbox(p->worker, newest != NULL ? newest->id : NULL, NULL,
                               newest != NULL ? newest->metadata->attempt : 0, ready,
                               kubelet_now_ms(k));
    if (ready && needs_address(p) && !runtime_is_pending(k, CRI_SANDBOX_STATUS, newest->id)) {
        runtime_call(k, CRI_SANDBOX_STATUS, CRI_SANDBOX_QUERY(newest->id, false), sandbox_known, k);
    }
}

/* --- containers ------------------------------------------------------------------------------- */

static int index_of(const struct pod *p, const char *name)
{
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        if (strcmp(p->worker->containers[i].name, name) == 0) {
            return (int)i;
        }
    }
    return -1;
}

/* True if the container's spec changed while no kubelet ran. */
static bool was_changed_meanwhile(const struct pod *p, int at, const Cri__Container *c)
{
    const struct kubelet_container *known = &p->worker->containers[at];

    return c->state == CRI_RUNNING && !known->outdated && known->doing == KUBELET_DO_COUNT &&
           (known->role == KUBELET_MAIN || known->role == KUBELET_SIDECAR) &&
           cri_is_outdated(CRI_PAIRS(c, annotations), pod_container(p, at));
}

/* Two instances of a container must never run at once. */
static void stop_replaced(struct pod *p, const Cri__Container *c)
{
    struct kubelet *k = p->kubelet;
    int64_t grace_s = p->worker->grace_s;

    if (may_try(k, CRI_STOP, c->id)) {
        log_warn(k->log, "stopping a container that has been replaced",
                 LOG_STR("pod", p->worker->name), LOG_STR("id", c->id));
        runtime_call(k, CRI_STOP, CRI_STOP_IN(c->id, grace_s), NULL, NULL);
    }
}

/* Handles an earlier attempt. The most recent one is kept for its log. */
static void see_earlier(struct pod *p, int at, const Cri__Container *c)
{
    struct kubelet *k = p->kubelet;
    const struct kubelet_container *known = &p->worker->containers[at];
    bool is_last = c->metadata->attempt + 1 == known->restarts;

    if (c->state == CRI_RUNNING || c->state == CRI_UNKNOWN) {
        stop_replaced(p, c);
    } else if (!is_last && may_try(k, CRI_REMOVE, c->id)) {
        rotation_remove(p, known->name, c->metadata->attempt);
        runtime_call(k, CRI_REMOVE, CRI_CONTAINER(c->id), NULL, NULL);
    } else if (is_last && c->state == CRI_EXITED && !known->has_last) {
        carry_inspect(p, at, c->id);
    }
}

static void see_container(struct pod *p, const Cri__Container *c)
{
    int at = index_of(p, cri_pairs_get(CRI_PAIRS(c, labels), CRI_CONTAINER_NAME));
    struct kubelet_container *known = at >= 0 ? &p->worker->containers[at] : NULL;
    enum kubelet_state state = c->state == CRI_RUNNING   ? KUBELET_RUNNING
                               : c->state == CRI_CREATED ? KUBELET_WAITING
                                                         : KUBELET_EXITED;

    if (known == NULL || !is_container_settled(p, known)) {
        return;
    }
    if (c->metadata->attempt < known->restarts) {
        see_earlier(p, at, c);
        return;
    }
    known->listed = true;
    if (kubelet_worker_is_news(p->worker, (size_t)at, c->id, state) ||
        was_changed_meanwhile(p, at, c)) {
        carry_inspect(p, at, c->id);
    }
}

/* After a restart of the kubelet, an exit that was acted on must not restart the pod again. */
static bool
is_history(const struct pod *p, const Cri__Container *c, const Cri__ListContainersResponse *list)
{
    for (size_t i = 0; p->stage == POD_NEW && p->worker->may_restart_all && i < list->n_containers;
         i++) {
        const Cri__Container *other = list->containers[i];

        if (other->metadata->attempt > c->metadata->attempt &&
            strcmp(other->metadata->name, c->metadata->name) == 0 &&
            owner_of(p->kubelet, CRI_PAIRS(other, labels)) == p) {
            return true;
        }
    }
    return false;
}

static void see_missing(struct pod *p)
{
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        if (!p->worker->containers[i].listed &&
            is_container_settled(p, &p->worker->containers[i])) {
            kubelet_worker_miss(p->worker, i, kubelet_now_ms(p->kubelet));
        }
        p->worker->containers[i].listed = false;
    }
}

static void see_progress(struct pod *p, const Cri__ListContainersResponse *list)
{
    struct kubelet_worker *w = p->worker;
    int n_begun = 0;

    for (size_t i = 0; w->sandbox_id != NULL && i < list->n_containers; i++) {
        const Cri__Container *c = list->containers[i];
        int at =
            strcmp(c->pod_sandbox_id, w->sandbox_id) == 0 ? index_of(p, c->metadata->name) : -1;

        if (at >= n_begun && w->containers[at].role != KUBELET_EPHEMERAL) {
            n_begun = at + 1;
        }
    }
    kubelet_worker_see_progress(w, (size_t)n_begun, kubelet_now_ms(p->kubelet));
}

static void containers_listed(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ListContainersResponse *list = result->answer;

    if (list == NULL || k->stopping) {
        look_end(k, false);
        return;
    }
    for (size_t i = 0; i < list->n_containers; i++) {
        struct pod *p = owner_of(k, CRI_PAIRS(list->containers[i], labels));

        if (p != NULL && is_settled(p) && !is_history(p, list->containers[i], list)) {
            see_container(p, list->containers[i]);
        }
    }
    LIST_FOREACH_SAFE(it, after, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);
        bool was_known = p->stage != POD_NEW;

        if (p->process != NULL) {
            supervised_look(p);
        }
        if (is_settled(p)) {
            see_missing(p);
            /* The pod is stepped only after the statuses of its containers have been fetched. */
            if (!was_known && p->born_ms <= k->runtime.began_ms && p->n_holds == 0) {
                see_progress(p, list);
                pod_stage_move(&p->stage, POD_KNOWN);
            }
        }
        if (p->stage != POD_NEW && (!was_known || p->worker->changed)) {
            pod_step(p);
        }
    }
    look_end(k, true);
}

bool runtime_has_orphan(const struct kubelet *k, const char *uid)
{
    const struct buf *all = &k->runtime.orphans;
    uint64_t hash = checksum64(uid, strlen(uid), 0);

    for (size_t at = 0; at < all->len; at += sizeof hash) {
        if (memcmp(all->data + at, &hash, sizeof hash) == 0) {
            return true;
        }
    }
    return false;
}

/* Removes the sandboxes of deleted pods, and the files of those that have none left. */
static void clean_up(struct kubelet *k, const Cri__ListPodSandboxResponse *list)
{
    uint64_t now_ms = loop_now_ms(k->loop);
    struct buf *orphans = &k->runtime.orphans;
    size_t len_before = orphans->len;

    buf_fini(orphans);
    buf_init(orphans);
    for (size_t i = 0; i < list->n_items; i++) {
        const Cri__PodSandbox *s = list->items[i];
        const char *uid = cri_pairs_get(CRI_PAIRS(s, labels), CRI_POD_UID);

        if (uid[0] != '\0' && owner_of(k, CRI_PAIRS(s, labels)) == NULL) {
            uint64_t hash = checksum64(uid, strlen(uid), 0);

            remove_sandbox(k, s);
            buf_append(orphans, &hash, sizeof hash);
        }
    }
    if (orphans->len < len_before || k->runtime.swept_ms == 0 ||
        now_ms - k->runtime.swept_ms >= SWEEP_MS) {
        k->runtime.swept_ms = now_ms;
        volumes_sweep(k);
        links_sweep(k);
    }
}

static void sandboxes_listed(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ListPodSandboxResponse *list = result->answer;

    if (list == NULL || k->stopping) {
        if (!k->stopping && !k->runtime.failing) {
            log_warn(k->log, "the container runtime is unavailable", LOG_STR("why", result->text));
        }
        look_end(k, false);
        return;
    }
    if (k->pods_loaded && k->static_loaded) {
        clean_up(k, list);
    }
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (p->process == NULL && is_settled(p) && p->born_ms <= k->runtime.began_ms) {
            see_sandboxes(p, list);
        }
    }
    runtime_call(k, CRI_LIST_CONTAINERS, NULL, containers_listed, k);
}

/* --- the periodic poll ------------------------------------------------------------------------ */

static void support_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;

    if (result->answer == NULL || k->stopping) {
        sandboxes_listed(k, &(struct cri_result){.status = result->status, .text = result->text});
        return;
    }
    support_read(&k->runtime.support, result->answer);
    runtime_call(k, CRI_LIST_SANDBOXES, NULL, sandboxes_listed, k);
}

/* With a runtime that does not tell, such as containerd 1, the configured driver counts. */
static void driver_known(void *ctx, const struct cri_result *result)
{
    const Cri__RuntimeConfigResponse *config = result->answer;
    struct kubelet *k = ctx;

    if (k->stopping || (config == NULL && result->status != RPC_UNIMPLEMENTED)) {
        sandboxes_listed(k, &(struct cri_result){.status = result->status, .text = result->text});
        return;
    }
    if (config != NULL && config->linux != NULL) {
        cgroups_use_driver(k, config->linux->cgroup_driver == CRI__CGROUP_DRIVER__SYSTEMD
                                  ? "systemd"
                                  : "cgroupfs");
    }
    k->runtime.driver_known = true;
    runtime_call(k, CRI_STATUS, NULL, support_known, k);
}

static void look(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, runtime.timer);

    kvs_assert(!k->runtime.looking);
    measures_relist_begin(k);
    k->runtime.looking = true;
    k->runtime.began_ms = loop_now_ms(k->loop);
    /* No pod starts before a poll has ended, so the runtime's features are known by then. */
    if (!k->runtime.driver_known) {
        runtime_call(k, CRI_RUNTIME_CONFIG, NULL, driver_known, k);
    } else if (!k->runtime.support.known || k->runtime.failing) {
        runtime_call(k, CRI_STATUS, NULL, support_known, k);
    } else {
        runtime_call(k, CRI_LIST_SANDBOXES, NULL, sandboxes_listed, k);
    }
}

void runtime_look(struct kubelet *k)
{
    if (k->runtime.looking) {
        k->runtime.again = true;
    } else {
        loop_timer_start(&k->runtime.timer, 1);
    }
}

int runtime_open(struct kubelet *k, struct kvs_error *error)
{
    const char *endpoint = k->settings.runtime_endpoint;
    char url[PATH_BYTES];
    int err;

    list_init(&k->runtime.calls);
    list_init(&k->runtime.turns);
    list_init(&k->runtime.waiting_turns);
    buf_init(&k->runtime.orphans);
    k->runtime.listed_ms = loop_now_ms(k->loop);
    /* For some runtimes kubeadm writes a path without a scheme. */
    (void)snprintf(url, sizeof url, "%s%.1000s", endpoint[0] == '/' ? "unix://" : "", endpoint);
    err = cri_open(k->loop, url, &k->cri);

    if (err != 0) {
        return error_set(error, err, "container runtime endpoint \"%s\": must be unix:///PATH",
                         endpoint);
    }
    loop_timer_init(k->loop, &k->runtime.timer, look);
    loop_timer_start(&k->runtime.timer, 1);
    return 0;
}

void runtime_close(struct kubelet *k)
{
    loop_timer_stop(&k->runtime.timer);
    buf_fini(&k->runtime.orphans);
    cri_close(k->cri); /* not freed: pending effects may still call it */
}
