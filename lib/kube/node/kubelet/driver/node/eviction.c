/* Checks the node's free memory, disk space and process IDs every ten seconds. Memory is checked
 * more often when it is near its hard threshold.
 *
 *   no threshold met --> done, unless pods have limits on ephemeral storage
 *   disk threshold   --> remove unused images, check again
 *   any threshold    --> measure the pods --> evict one --> check again
 *
 * Memory and process IDs are measured in the pods' cgroups. If the runtime does not stop an evicted
 * pod, its processes are killed there too, so neither needs a runtime that answers.
 *
 * lib/kube/node/kubelet/resources/eviction.h makes the decisions. */
#include "kube/node/kubelet/resources/eviction.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/path.h"
#include "kube/node/kubelet/driver/server/disks.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/driver/server/measures.h"

enum {
    LOOK_EVERY_MS = 10 * 1000,
    GONE_MS = 1000,
    GONE_WAIT_MS = 30 * 1000,
    OVERDUE_MS = 15 * 1000,
    AT_ONCE_S = 1
};

static void look_again(struct kubelet *k, uint64_t after_ms)
{
    k->eviction.reclaimed = false;
    if (!k->stopping) {
        loop_timer_start(&k->eviction.timer, after_ms);
    }
}

/* --- free resources --------------------------------------------------------------------------- */

static void observe_disk(const char *path,
                         struct kubelet_observation *bytes,
                         struct kubelet_observation *inodes)
{
    struct kubelet_disk disk;

    disks_system(path, &disk);
    *bytes =
        (struct kubelet_observation){(int64_t)disk.available_bytes, (int64_t)disk.capacity_bytes};
    *inodes = (struct kubelet_observation){(int64_t)disk.inodes_free, (int64_t)disk.inodes};
}

static struct kubelet_observation observe_memory(const struct kubelet *k)
{
    struct kubelet_usage usage;
    int64_t capacity = k->node.machine.memory_bytes;
    int64_t of_pods = cgroups_available_bytes(k);
    int64_t of_node;

    machine_usage(&usage);
    of_node = capacity - (int64_t)usage.working_bytes;
    for (size_t i = 0; i < k->node.machine.n_pools; i++) {
        of_node -= k->node.machine.pools[i].total_bytes;
    }
    return (struct kubelet_observation){of_pods < of_node ? of_pods : of_node, capacity};
}

/* Schedules a check for when a quickly growing pod could reach the hard threshold. False if the
 * threshold is met already. */
static bool watch_memory(struct kubelet *k, struct kubelet_observation memory)
{
    enum { GROWTH_BYTES_PER_MS = 100 * 1024, LEAST_MS = 500 };

    loop_timer_stop(&k->eviction.memory_timer);
    for (size_t i = 0; i < k->settings.thresholds.n && !k->stopping; i++) {
        const struct kubelet_threshold *t = &k->settings.thresholds.items[i];
        int64_t room = memory.available - kubelet_part_of(&t->least, memory.capacity);
        int64_t ms = room / GROWTH_BYTES_PER_MS;

        if (t->signal != KUBELET_MEMORY_AVAILABLE || t->soft || ms >= LOOK_EVERY_MS) {
            continue;
        }
        if (room < 0 && !k->eviction.measuring) {
            return false;
        }
        loop_timer_start(&k->eviction.memory_timer, ms > LEAST_MS ? (uint64_t)ms : LEAST_MS);
    }
    return true;
}

static void memory_due(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, eviction.memory_timer);

    if (!watch_memory(k, observe_memory(k))) {
        look_again(k, 0);
    }
}

static void observe(struct kubelet *k, struct kubelet_observation *to)
{
    to[KUBELET_MEMORY_AVAILABLE] = observe_memory(k);
    observe_disk(k->options.root_dir, &to[KUBELET_NODEFS_AVAILABLE], &to[KUBELET_NODEFS_INODES]);
    observe_disk(k->eviction.image_path, &to[KUBELET_IMAGEFS_AVAILABLE],
                 &to[KUBELET_IMAGEFS_INODES]);
    machine_processes(&to[KUBELET_PID_AVAILABLE].available, &to[KUBELET_PID_AVAILABLE].capacity);
}

/* True if images and writable layers are on a different disk than volumes and logs. */
static bool has_own_image_disk(const struct kubelet *k)
{
    struct stat images;
    struct stat own;

    return stat(k->eviction.image_path, &images) == 0 && stat(k->options.root_dir, &own) == 0 &&
           images.st_dev != own.st_dev;
}

/* --- pods ------------------------------------------------------------------------------------- */

static bool is_active(const struct pod *p)
{
    return p->stage >= POD_ADMITTED && !p->gone && !p->worker->over && !p->worker->deleting &&
           !kubelet_is_critical(pod_object(p));
}

static const struct kubelet_pod_usage *usage_of(const struct kubelet_node_usage *node,
                                                const struct pod *p)
{
    for (size_t i = 0; i < node->n_pods; i++) {
        if (strcmp(node->pods[i].uid, p->worker->uid) == 0) {
            return &node->pods[i];
        }
    }
    return NULL;
}

/* The pods that can be evicted. A candidate's `at` is its index in `ret_pods`. */
static struct kubelet_candidate *candidates_of(struct kubelet *k,
                                               const struct kubelet_node_usage *node,
                                               struct arena *arena,
                                               struct pod ***ret_pods,
                                               size_t *ret_n)
{
    struct kubelet_candidate *all;
    size_t n = 0;

    LIST_FOREACH(it, &k->pods)
    {
        n++;
    }
    all = arena_calloc(arena, n, sizeof *all);
    *ret_pods = arena_calloc(arena, n, sizeof(struct pod *));
    n = 0;
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (is_active(p)) {
            (*ret_pods)[n] = p;
            all[n] = (struct kubelet_candidate){.pod = pod_object(p),
                                                .usage = usage_of(node, p),
                                                .processes = cgroups_processes(p),
                                                .at = n};
            n++;
        }
    }
    *ret_n = n;
    return all;
}

static void
evict(struct pod *p, const char *signal, struct buf *why, bool disrupted, int64_t grace_s)
{
    buf_append_u8(why, 0);
    measures_evicted(p->kubelet, signal);
    p->kubelet->eviction.waiting_ms = 0;
    log_warn(p->kubelet->log, "evicting pod", LOG_STR("pod", p->worker->name),
             LOG_STR("why", (const char *)why->data));
    pod_fail(p, &(struct kubelet_failure){.reason = "Evicted",
                                          .message = (const char *)why->data,
                                          .disrupted = disrupted,
                                          .grace_s = grace_s});
}

/* Evicts pods that exceed their own storage limits. True if there was one. */
static bool evict_limited(struct kubelet *k,
                          const struct kubelet_candidate *candidates,
                          size_t n,
                          struct pod *const *pods)
{
    bool own_disk = has_own_image_disk(k);
    bool any = false;

    for (size_t i = 0; i < n; i++) {
        const char *signal;
        BUF(why);

        signal = kubelet_exceeds_disk(&candidates[i], own_disk, &why);
        if (signal != NULL) {
            evict(pods[candidates[i].at], signal, &why, false, AT_ONCE_S);
            any = true;
        }
    }
    return any;
}

/* Evicts the first pod of the ranking. False if there is none. */
static bool evict_first(struct kubelet *k,
                        struct kubelet_candidate *candidates,
                        size_t n,
                        struct pod *const *pods)
{
    const struct kubelet_threshold *t = k->eviction.threshold;
    BUF(why);

    if (n == 0) {
        if (!k->eviction.stuck) {
            log_warn(k->log, "eviction threshold met, but no pod can be evicted",
                     LOG_STR("signal", kubelet_signal_name(t->signal)));
        }
        k->eviction.stuck = true;
        return false;
    }
    kubelet_eviction_rank(candidates, n, t->signal, has_own_image_disk(k));
    kubelet_eviction_message(&candidates[0], t, k->eviction.observed, &why);
    evict(pods[candidates[0].at], kubelet_signal_name(t->signal), &why, true,
          t->soft ? k->settings.eviction_grace_s : AT_ONCE_S);
    return true;
}

static const struct kubelet_threshold *met_threshold(struct kubelet *k)
{
    struct eviction_state *e = &k->eviction;

    observe(k, e->observed);
    return kubelet_eviction_look(&e->known, &k->settings.thresholds, e->observed,
                                 kubelet_now_ms(k));
}

/* The kernel may have killed the pod that was to blame while the pods were being measured. */
static bool is_still_met(struct kubelet *k)
{
    return k->eviction.threshold != NULL && k->eviction.threshold == met_threshold(k);
}

static bool is_of_disk(const struct kubelet_threshold *t)
{
    return t->signal != KUBELET_MEMORY_AVAILABLE && t->signal != KUBELET_PID_AVAILABLE;
}

static bool is_being_evicted(const struct pod *p)
{
    return p->worker->failure != NULL && p->worker->failure->grace_s >= 0 &&
           !kubelet_worker_is_stopped(p->worker);
}

/* An evicted pod frees resources only after it has stopped and its files are deleted. No other pod
 * is evicted until then. */
static bool is_evicting(const struct kubelet *k)
{
    LIST_FOREACH(it, &k->pods)
    {
        if (is_being_evicted(list_entry(it, struct pod, node))) {
            return true;
        }
    }
    return k->n_removing > 0 && k->eviction.threshold != NULL && is_of_disk(k->eviction.threshold);
}

/* Kills the containers of evicted pods that have outlived their grace period. */
static void kill_overdue(struct kubelet *k, int64_t now_ms)
{
    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        for (size_t i = 0; is_being_evicted(p) && i < p->worker->n_containers; i++) {
            const struct kubelet_container *c = &p->worker->containers[i];

            if (c->state == KUBELET_RUNNING && c->run.id != NULL && c->stopping &&
                now_ms - OVERDUE_MS > c->stop_by_ms) {
                cgroups_kill_container(p, c->run.id);
            }
        }
    }
}

/* Without the runtime, an eviction frees only what the killing of processes frees. */
static bool can_help(const struct kubelet *k, const struct kubelet_node_usage *node)
{
    return !node->runtime_is_silent ||
           (k->settings.cgroups_per_qos && !is_of_disk(k->eviction.threshold));
}

static void pods_measured(struct kubelet *k, const struct kubelet_node_usage *node)
{
    struct kubelet_candidate *candidates;
    ARENA(arena);
    struct pod **pods;
    bool any = false;
    size_t n;

    k->eviction.measuring = false;
    if (node == NULL) {
        return;
    }
    candidates = candidates_of(k, node, &arena, &pods, &n);
    any = evict_limited(k, candidates, n, pods) ||
          (is_still_met(k) && can_help(k, node) && evict_first(k, candidates, n, pods));
    look_again(k, any ? GONE_MS : LOOK_EVERY_MS);
}

/* --- the periodic check ----------------------------------------------------------------------- */

static bool any_limits(const struct kubelet *k)
{
    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        if (is_active(p) && kubelet_limits_disk(pod_object(p))) {
            return true;
        }
    }
    return false;
}

/* On a full disk the runtime cannot record that a container has ended, so the wait is limited. */
static bool waits_for_eviction(struct kubelet *k, int64_t now_ms)
{
    struct eviction_state *e = &k->eviction;

    if (!is_evicting(k)) {
        e->waiting_ms = 0;
        return false;
    }
    kill_overdue(k, now_ms);
    e->waiting_ms = e->waiting_ms == 0 ? now_ms : e->waiting_ms;
    return now_ms - e->waiting_ms < GONE_WAIT_MS;
}

static void look(struct kubelet *k);

static void images_reclaimed(struct kubelet *k)
{
    k->eviction.reclaimed = true;
    look(k);
}

static void tell_threshold(struct kubelet *k, const struct kubelet_threshold *t)
{
    char text[100];

    (void)snprintf(text, sizeof text, "Attempting to reclaim %s",
                   kubelet_signal_resource(t->signal));
    node_event(k, true, "EvictionThresholdMet", text);
}

static void look(struct kubelet *k)
{
    struct eviction_state *e = &k->eviction;
    const struct kubelet_threshold *t;
    int64_t now_ms = kubelet_now_ms(k);

    observe(k, e->observed);
    (void)watch_memory(k, e->observed[KUBELET_MEMORY_AVAILABLE]);
    t = kubelet_eviction_look(&e->known, &k->settings.thresholds, e->observed, now_ms);
    node_set_pressures(k, kubelet_eviction_pressures(&e->known, k->settings.pressure_ms, now_ms));
    loop_timer_start(&e->timer, LOOK_EVERY_MS); /* the runtime may take minutes */
    if (e->measuring) {
        e->threshold = e->threshold == t ? t : NULL;
        return;
    }
    e->threshold = t;
    e->stuck = e->stuck && t != NULL;
    if (waits_for_eviction(k, now_ms)) {
        look_again(k, GONE_MS);
    } else if (t != NULL && !e->reclaimed && is_of_disk(t)) {
        tell_threshold(k, t);
        images_reclaim(k, images_reclaimed);
    } else if (t != NULL || any_limits(k)) {
        if (t != NULL && !e->reclaimed) {
            tell_threshold(k, t);
        }
        e->measuring = true;
        stats_collect(k, t == NULL || is_of_disk(t) || any_limits(k), pods_measured);
    } else {
        look_again(k, kubelet_poll_ms(k, LOOK_EVERY_MS));
    }
}

static void image_disk_known(void *ctx, const struct cri_result *result)
{
    struct kubelet *k = ctx;
    const Cri__ImageFsInfoResponse *fs = result->answer;

    if (fs != NULL && fs->n_image_filesystems > 0) {
        (void)path_format(k->eviction.image_path, sizeof k->eviction.image_path, "%s",
                          fs->image_filesystems[0]->fs_id->mountpoint);
    }
    if (!k->stopping && k->eviction.image_path[0] != '\0') {
        look(k);
    }
}

static void eviction_due(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, eviction.timer);

    if (k->eviction.image_path[0] == '\0' && !runtime_is_pending(k, CRI_IMAGE_FS, "")) {
        runtime_call(k, CRI_IMAGE_FS, NULL, image_disk_known, k);
    }
    look(k);
}

void eviction_open(struct kubelet *k)
{
    loop_timer_init(k->loop, &k->eviction.timer, eviction_due);
    loop_timer_init(k->loop, &k->eviction.memory_timer, memory_due);
    loop_timer_start(&k->eviction.timer, GONE_MS);
}

void eviction_close(struct kubelet *k)
{
    loop_timer_stop(&k->eviction.timer);
    loop_timer_stop(&k->eviction.memory_timer);
}
