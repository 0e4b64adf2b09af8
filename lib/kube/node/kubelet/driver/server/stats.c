/* Resource usage of the node, its pods and their containers. It is collected on demand from the
 * system, and from the runtime where only that knows it. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/metrics.h"
#include "base/path.h"
#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"
#include "kube/node/kubelet/driver/server/disks.h"
#include "kube/node/kubelet/resources/usage.h"
#include "kube/node/kubelet/driver/server/measures.h"
#include "kube/node/kubelet/driver/volumes/own_volume.h"
#include "kube/node/kubelet/driver/pods/probes.h"
#include "kube/node/kubelet/driver/server/serve.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"

enum {
    PATIENCE_MS = 8 * 1000, /* one stuck sandbox must not hold back the usage of all pods */
    NS_PER_MS = 1000000,
    TREE_KEPT_MS = 60 * 1000,
    PID_KEPT_MS = 3600 * 1000,
};

typedef int stats_write_fn(struct buf *to, const struct kubelet_node_usage *node);

/* One collection. CPU and memory usually need only the first step.
 *
 *   cgroups, on a worker thread -> the runtime, for each pod -> image file system -> disks, on a
 * worker thread */
struct measuring {
    struct kubelet *kubelet;
    struct rpc_call *call;
    const char *type;
    stats_write_fn *write;
    stats_done_fn *done; /* set instead of `call` */
    bool with_disks;
    bool with_io;
    bool with_pressure; /* only with disks */
    struct arena arena;
    struct kubelet_node_usage node;
    const char *system_paths[2]; /* the cgroups of node.system; NULL: none */
    const char *image_path;
    struct sandbox *sandboxes; /* one for each pod */
    uint64_t began_ns;
    unsigned n_asked;
    unsigned n_answered; /* of the requests for statistics */
    unsigned n_failed;
    struct loop_work work;
};

struct sandbox {
    struct measuring *measuring;
    struct kubelet_pod_usage *pod;
    const char *id;
    bool hangs;
    int pid; /* 0: unknown, or on the host network */
};

static const char *keep(struct measuring *m, const char *text)
{
    return arena_strndup(&m->arena, cri_text(text), strlen(cri_text(text)));
}

/* --- gathering -------------------------------------------------------------------------------- */

/* Copies strings, because the pod may be gone when the result is written. */
static void gather_container(struct measuring *m,
                             const struct pod *p,
                             const struct kubelet_container *c,
                             struct kubelet_container_usage *to)
{
    char logs[PATH_BYTES];

    *to = (struct kubelet_container_usage){.name = keep(m, c->name),
                                           .id = keep(m, c->run.id),
                                           .image = keep(m, c->image),
                                           .began_ms = c->run.started_ms};
    if (m->with_disks) {
        (void)path_format(logs, sizeof logs, "%s/%s_%s_%s/%s", p->kubelet->options.log_dir,
                          p->worker->namespace, p->worker->name, p->worker->uid, c->name);
        to->log_path = keep(m, logs);
    }
}

/* Adds all volumes other than hostPath, and those whose server may not respond. */
static void gather_volumes(struct measuring *m, const struct pod *p, struct kubelet_pod_usage *to)
{
    yyjson_mut_val *all = kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes");

    to->volumes = arena_calloc(&m->arena, yyjson_mut_arr_size(all), sizeof *to->volumes);
    JSON_EACH(volume, all) {
        struct kvs_view name = kube_json_get_str(volume, "name");
        char path[PATH_BYTES];

        volumes_source(p, name, path);
        if (kube_json_get(volume, "hostPath") == NULL && !nfs_is_path(path) &&
            !external_is(volume) && !external_state(p, path).is_known) {
            to->volumes[to->n_volumes++] = (struct kubelet_volume_usage){
                .name = keep(m, name.data),
                .path = keep(m, path),
                .claim = claims_is(volume)
                             ? keep(m, kubelet_claim_name(pod_object(p), volume, &m->arena).data)
                             : NULL,
                .is_elsewhere = own_volume_is_in_memory(volume) || claims_is(volume)};
        }
    }
}

static void gather_pod(struct measuring *m, const struct pod *p, struct kubelet_pod_usage *to)
{
    const struct kubelet_worker *w = p->worker;

    *to = (struct kubelet_pod_usage){.namespace = keep(m, w->namespace),
                                     .name = keep(m, w->name),
                                     .uid = keep(m, w->uid),
                                     .sandbox_id = w->host_network ? "" : keep(m, w->sandbox_id),
                                     .began_ms = w->started_ms};
    to->containers = arena_calloc(&m->arena, w->n_containers, sizeof *to->containers);
    for (size_t i = 0; i < w->n_containers; i++) {
        const struct kubelet_container *c = &w->containers[i];

        if (c->state == KUBELET_RUNNING && c->run.id != NULL) {
            gather_container(m, p, c, &to->containers[to->n_containers++]);
        }
    }
    if (m->with_disks && to->n_containers > 0) {
        char hosts[PATH_BYTES];

        gather_volumes(m, p, to);
        folder_path(p, hosts, "/etc-hosts");
        to->hosts_path = keep(m, hosts);
    }
    if (config_cgroup_path(p, &m->arena, &to->cgroup_path) != 0) {
        to->cgroup_path = NULL;
    }
}

static void gather_system(struct measuring *m)
{
    char path[PATH_BYTES];

    m->system_paths[0] = !m->kubelet->options.containers_share_cgroup && cgroup_tree_own_path(path)
                             ? keep(m, path)
                             : NULL;
    m->system_paths[1] = cgroups_path_of_all(m->kubelet, path) ? keep(m, path) : NULL;
    m->node.system[0] =
        (struct kubelet_container_usage){.name = "kubelet", .began_ms = m->node.began_ms};
    m->node.system[1] =
        (struct kubelet_container_usage){.name = "pods", .began_ms = m->node.began_ms};
    machine_processes(&m->node.used_pids, &m->node.max_pids);
    m->node.used_pids = m->node.max_pids - m->node.used_pids;
}

/* Skips pods without a running container. The runtime does not know supervised ones. */
static void gather(struct measuring *m)
{
    struct kubelet *k = m->kubelet;
    struct kubelet_node_usage *to = &m->node;
    size_t n = 0;

    *to = (struct kubelet_node_usage){.name = k->options.hostname,
                                      .cpus = k->node.machine.cpus,
                                      .memory_bytes = k->node.machine.memory_bytes,
                                      .began_ms = machine_began_ms()};
    machine_paging(&to->cgroup);
    machine_usage(&to->usage);
    to->usage.at_ms = kubelet_now_ms(k);
    m->began_ns = clock_ns(clock_system());
    if (m->with_disks) {
        gather_system(m);
    }
    LIST_FOREACH(it, &k->pods)
    {
        n++;
    }
    to->pods = arena_calloc(&m->arena, n, sizeof *to->pods);
    m->sandboxes = arena_calloc(&m->arena, n, sizeof *m->sandboxes);
    LIST_FOREACH(it, &k->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);
        struct kubelet_pod_usage *pod = &to->pods[to->n_pods];

        if (p->process == NULL) {
            gather_pod(m, p, pod);
            m->sandboxes[to->n_pods] = (struct sandbox){.measuring = m,
                                                        .pod = pod,
                                                        .id = keep(m, p->worker->sandbox_id),
                                                        .hangs = p->hangs};
            to->n_pods += pod->n_containers > 0;
        }
    }
}

/* --- responses -------------------------------------------------------------------------------- */

/* Drops the containers that could not be measured. A pod's own cgroup also counts its sandbox, and
 * what its earlier containers have used or left in memory. */
static void finish_pod(struct measuring *m, struct kubelet_pod_usage *pod)
{
    bool has_own = pod->usage.at_ms > 0;
    size_t n = 0;

    for (size_t i = 0; i < pod->n_containers; i++) {
        struct kubelet_container_usage c = pod->containers[i];

        if (c.usage.at_ms > 0) {
            kubelet_usage_rate(&m->kubelet->measured, c.id, &c.usage);
            pod->containers[n++] = c;
        }
    }
    pod->n_containers = n;
    if (has_own) {
        kubelet_usage_rate(&m->kubelet->measured, pod->uid, &pod->usage);
    }
    for (size_t i = 0; i < n && !has_own; i++) {
        kubelet_usage_add(&pod->usage, &pod->containers[i].usage);
    }
}

static void finish(struct measuring *m)
{
    struct kubelet_node_usage *node = &m->node;
    size_t n = 0;

    kubelet_usage_rate(&m->kubelet->measured, "", &node->usage);
    for (size_t i = 0; i < ARRAY_LEN(node->system); i++) {
        if (node->system[i].usage.at_ms > 0) {
            kubelet_usage_rate(&m->kubelet->measured, node->system[i].name, &node->system[i].usage);
        }
    }
    for (size_t i = 0; i < node->n_pods; i++) {
        finish_pod(m, &node->pods[i]);
        if (node->pods[i].usage.at_ms > 0) {
            node->pods[n++] = node->pods[i];
        }
    }
    node->n_pods = n;
    node->is_incomplete = m->n_failed > 0;
    node->runtime_is_silent = m->n_failed > 0 && m->n_answered == 0;
}

static void measuring_free(struct measuring *m)
{
    arena_fini(&m->arena);
    kvs_free(m);
}

static void reply(struct measuring *m)
{
    BUF(body);

    finish(m);
    if (m->done != NULL) {
        m->done(m->kubelet, m->kubelet->stopping ? NULL : &m->node);
        measuring_free(m);
        return;
    }
    if (m->kubelet->stopping || rpc_call_is_canceled(m->call)) {
        rpc_fail(m->call, RPC_UNAVAILABLE, "the kubelet is stopping");
    } else if (m->write(&body, &m->node) != 0) {
        rpc_fail(m->call, RPC_RESOURCE_EXHAUSTED, "out of memory");
    } else {
        serve_body(m->call, 200, m->type, &body);
    }
    measuring_free(m);
}

/* --- disks and networks ----------------------------------------------------------------------- */

/* Walking a directory is expensive, so recent results are reused. */
static void recall_tree(struct measuring *m, const char *path, struct kubelet_disk *disk)
{
    struct kvs_view known;

    if (kube_answer_cache_get(&m->kubelet->measured, view_str(path), (uint64_t)m->node.usage.at_ms,
                              &known)) {
        memcpy(disk, known.data, sizeof *disk);
    }
}

static void remember_tree(struct measuring *m, const char *path, struct kubelet_disk *disk)
{
    struct kvs_view known;
    uint64_t now_ms = (uint64_t)m->node.usage.at_ms;

    if (!kube_answer_cache_get(&m->kubelet->measured, view_str(path), now_ms, &known)) {
        kube_answer_cache_put(&m->kubelet->measured, view_str(path), view_make(disk, sizeof *disk),
                              now_ms + TREE_KEPT_MS);
    }
}

static void read_tree(struct measuring *m, const char *path, struct kubelet_disk *disk)
{
    (void)m;
    if (!disk->is_known) {
        disks_tree(path, disk);
    }
}

static void each_tree(struct measuring *m,
                      void (*fn)(struct measuring *m, const char *path, struct kubelet_disk *disk))
{
    for (size_t i = 0; i < m->node.n_pods; i++) {
        const struct kubelet_pod_usage *pod = &m->node.pods[i];

        for (size_t j = 0; j < pod->n_containers; j++) {
            fn(m, pod->containers[j].log_path, &pod->containers[j].logs);
        }
        for (size_t j = 0; j < pod->n_volumes; j++) {
            if (pod->volumes[j].path[0] != '\0') { /* "" for a CSI volume */
                fn(m, pod->volumes[j].path, &pod->volumes[j].disk);
            }
        }
    }
}

/* This and read_disks run on a worker thread, which has exclusive use of `m`. */
static void read_cgroups(struct loop_work *work)
{
    struct measuring *m = container_of(work, struct measuring, work);

    for (size_t i = 0; i < m->node.n_pods; i++) {
        int64_t at_ms =
            m->node.usage.at_ms + (int64_t)((clock_ns(clock_system()) - m->began_ns) / NS_PER_MS);

        if (m->node.pods[i].cgroup_path != NULL) {
            cgroup_tree_measure_pod(&m->node.pods[i], at_ms, m->with_io, m->with_pressure,
                                    &m->arena);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(m->system_paths); i++) {
        if (m->system_paths[i] != NULL) {
            cgroup_tree_measure(m->system_paths[i], m->node.usage.at_ms, m->with_pressure,
                                &m->node.system[i]);
        }
    }
}

static void read_disks(struct loop_work *work)
{
    struct measuring *m = container_of(work, struct measuring, work);
    uint64_t used_bytes = m->node.images.used_bytes;

    disks_system(m->kubelet->options.root_dir, &m->node.disk);
    disks_links(0, &m->arena, &m->node.links);
    if (m->with_pressure) {
        cgroup_tree_pressure("", m->node.pressure);
    }
    if (m->node.images.is_known) {
        disks_system(m->image_path, &m->node.images);
        m->node.images.used_bytes = used_bytes;
    }
    for (size_t i = 0; i < m->node.n_pods; i++) {
        disks_tree(m->node.pods[i].hosts_path, &m->node.pods[i].hosts);
        if (m->sandboxes[i].pid > 0) {
            disks_links(m->sandboxes[i].pid, &m->arena, &m->node.pods[i].links);
        }
    }
    each_tree(m, read_tree);
}

static void disks_read(struct loop_work *work)
{
    struct measuring *m = container_of(work, struct measuring, work);
    struct kubelet *k = m->kubelet;

    each_tree(m, remember_tree);
    reply(m);
    kubelet_end_work(k);
}

static void submit(struct measuring *m, struct loop_work work)
{
    m->work = work;
    if (m->kubelet->stopping || loop_work_submit(m->kubelet->loop, &m->work) != 0) {
        reply(m);
    } else {
        m->kubelet->n_working++;
    }
}

static void images_known(void *ctx, const struct cri_result *result)
{
    struct measuring *m = ctx;
    const Cri__ImageFsInfoResponse *fs = result->answer;

    if (fs != NULL && fs->n_image_filesystems > 0) {
        m->image_path = keep(m, fs->image_filesystems[0]->fs_id->mountpoint);
        m->node.images.used_bytes = fs->image_filesystems[0]->used_bytes->value;
        m->node.images.is_known = true;
    }
    each_tree(m, recall_tree);
    submit(m, (struct loop_work){.run = read_disks, .done = disks_read});
}

static void sandbox_done(struct measuring *m)
{
    kvs_assert(m->n_asked > 0);
    if (--m->n_asked > 0) {
        return;
    }
    if (!m->with_disks || m->kubelet->stopping) {
        reply(m);
    } else if (m->done != NULL) { /* eviction measures the image file system itself */
        images_known(m, &(struct cri_result){0});
    } else {
        runtime_call(m->kubelet, CRI_IMAGE_FS, NULL, images_known, m);
    }
}

static int pid_in(const Cri__PodSandboxStatusResponse *info)
{
    struct kvs_view text =
        view_str(info == NULL ? "" : cri_pairs_get(CRI_PAIRS(info, info), "info"));
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;
    int pid;

    if (text.len == 0 || kube_json_read(text, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return 0;
    }
    pid = (int)kube_json_get_int(yyjson_mut_doc_get_root(doc), "pid", 0);
    yyjson_mut_doc_free(doc);
    return pid;
}

static void sandbox_told(void *ctx, const struct cri_result *result)
{
    struct sandbox *s = ctx;
    struct measuring *m = s->measuring;

    s->pid = pid_in(result->answer);
    if (s->pid > 0) {
        kube_answer_cache_put(&m->kubelet->measured, view_str(s->id),
                              view_make(&s->pid, sizeof s->pid),
                              (uint64_t)m->node.usage.at_ms + PID_KEPT_MS);
    }
    sandbox_done(m);
}

/* A sandbox's pid does not change, so it is cached. */
static void find_sandbox(struct measuring *m, struct sandbox *s)
{
    struct kvs_view known;

    if (s->pod->sandbox_id[0] == '\0' || m->done != NULL) { /* eviction needs no network usage */
        return;
    }
    if (kube_answer_cache_get(&m->kubelet->measured, view_str(s->id), (uint64_t)m->node.usage.at_ms,
                              &known)) {
        memcpy(&s->pid, known.data, sizeof s->pid);
    } else if (!s->hangs) {
        m->n_asked++;
        cri_call(m->kubelet->cri, CRI_SANDBOX_STATUS, CRI_SANDBOX_QUERY(s->id, true), PATIENCE_MS,
                 sandbox_told, s);
    }
}

static void take_stats(const struct measuring *m,
                       const Cri__ContainerStats *stats,
                       struct kubelet_container_usage *to)
{
    to->written = (struct kubelet_disk){.used_bytes = stats->writable_layer->used_bytes->value,
                                        .inodes_used = stats->writable_layer->inodes_used->value,
                                        .is_known = true};
    if (to->usage.at_ms == 0 && m->kubelet->options.containers_share_cgroup) {
        to->usage = (struct kubelet_usage){.at_ms = m->node.usage.at_ms, .is_absent = true};
    } else if (to->usage.at_ms == 0) {
        to->usage = (struct kubelet_usage){.at_ms = stats->cpu->timestamp / NS_PER_MS,
                                           .cpu_ns = stats->cpu->usage_core_nano_seconds->value,
                                           .used_bytes = stats->memory->usage_bytes->value,
                                           .working_bytes = stats->memory->working_set_bytes->value,
                                           .rss_bytes = stats->memory->rss_bytes->value};
    }
}

static void stats_told(void *ctx, const struct cri_result *result)
{
    const struct sandbox *s = ctx;
    struct measuring *m = s->measuring;
    const Cri__ListContainerStatsResponse *all = result->answer;

    for (size_t i = 0; all != NULL && i < all->n_stats; i++) {
        for (size_t j = 0; j < s->pod->n_containers; j++) {
            if (strcmp(all->stats[i]->attributes->id, s->pod->containers[j].id) == 0) {
                take_stats(m, all->stats[i], &s->pod->containers[j]);
            }
        }
    }
    if (all == NULL) {
        failure_note(m->kubelet, "FailedRuntimeCall", "ListContainerStats", result->text);
    }
    m->n_answered += all != NULL;
    m->n_failed += all == NULL;
    sandbox_done(m);
}

/* Only the runtime knows the writable layers, and containers that have no cgroup on the node. It is
 * asked about each pod, because one shim that hangs would hold back a list of all. */
static void find_stats(struct measuring *m, struct sandbox *s)
{
    uint32_t limit_ms = m->kubelet->settings.runtime_request_ms;
    bool is_needed = m->with_disks;

    for (size_t i = 0; i < s->pod->n_containers; i++) {
        is_needed = is_needed || s->pod->containers[i].usage.at_ms == 0;
    }
    if (is_needed && s->hangs) {
        m->n_failed++;
    } else if (is_needed) {
        m->n_asked++;
        cri_call(m->kubelet->cri, CRI_LIST_STATS, CRI_STATS_OF(s->id),
                 limit_ms < PATIENCE_MS ? limit_ms : PATIENCE_MS, stats_told, s);
    }
}

static void volume_told(void *ctx)
{
    sandbox_done(ctx);
}

/* A CSI volume may be large and remote, so its driver reports the usage. */
static void find_volumes(struct measuring *m, struct kubelet_pod_usage *pod)
{
    for (size_t i = 0; i < pod->n_volumes; i++) {
        struct kubelet_volume_usage *v = &pod->volumes[i];

        if (csi_has(v->path)) {
            m->n_asked += m->done == NULL &&
                          csi_measure(m->kubelet, pod->uid, v->path, &v->disk, volume_told, m);
            v->path = "";
            v->is_elsewhere = true;
        }
    }
}

/* --- requests --------------------------------------------------------------------------------- */

static void cgroups_read(struct loop_work *work)
{
    struct measuring *m = container_of(work, struct measuring, work);
    struct kubelet *k = m->kubelet;

    m->n_asked = 1; /* held until the loop has ended */
    for (size_t i = 0; i < m->node.n_pods && !k->stopping; i++) {
        find_stats(m, &m->sandboxes[i]);
        if (m->with_disks) {
            find_sandbox(m, &m->sandboxes[i]);
            find_volumes(m, &m->node.pods[i]);
        }
    }
    sandbox_done(m);
    kubelet_end_work(k);
}

static void begin(struct measuring *m)
{
    gather(m);
    submit(m, (struct loop_work){.run = read_cgroups, .done = cgroups_read});
}

enum depth { CPU_AND_MEMORY, WITH_DISKS, WITH_IO };

static void
measure(const struct serve_request *r, const char *type, enum depth depth, stats_write_fn *write)
{
    struct measuring *m = kvs_calloc(1, sizeof *m);

    m->kubelet = r->kubelet;
    m->call = r->call;
    m->type = type;
    m->with_disks = depth >= WITH_DISKS;
    m->with_io = depth == WITH_IO;
    m->with_pressure =
        m->with_disks && kube_gates_is_on(&r->kubelet->settings.gates, KUBE_GATE_KubeletPSI);
    m->write = write;
    begin(m);
}

void stats_collect(struct kubelet *k, bool with_disks, stats_done_fn *done)
{
    struct measuring *m = kvs_calloc(1, sizeof *m);

    m->kubelet = k;
    m->with_disks = with_disks;
    m->done = done;
    begin(m);
}

static int write_resource(struct buf *to, const struct kubelet_node_usage *node)
{
    kubelet_usage_resource(to, node);
    metrics_gauge(to, "scrape_error",
                  "1 if there was an error while getting container metrics, 0 otherwise",
                  node->is_incomplete);
    return 0;
}

static int write_cadvisor(struct buf *to, const struct kubelet_node_usage *node)
{
    kubelet_usage_cadvisor(to, node);
    return 0;
}

static void serve_page(const struct serve_request *r,
                       void (*write)(const struct kubelet *k, struct buf *to))
{
    struct buf body;

    buf_init(&body);
    write(r->kubelet, &body);
    serve_body(r->call, 200, METRICS_TYPE, &body);
}

/* The only check behind /healthz is that the kubelet responds. */
static void write_health(const struct kubelet *k, struct buf *to)
{
    static const char name[] = "kubernetes_healthcheck";

    (void)k;
    metrics_head(to, name, "gauge", "1 if the health check passes, else 0.");
    metrics_u64(to, name, "name=\"ping\",type=\"healthz\"", 1);
}

void serve_stats(const struct serve_request *r)
{
    if (strcmp(r->parts[1], "summary") == 0) {
        measure(r, "application/json", WITH_DISKS, kubelet_usage_summary);
    } else {
        serve_text(r->call, 404, "404 page not found\n");
    }
}

void serve_metrics(const struct serve_request *r)
{
    const char *which = r->n_parts > 1 ? r->parts[1] : "";

    if (which[0] == '\0') {
        measures_serve(r);
    } else if (strcmp(which, "resource") == 0) {
        measure(r, METRICS_TYPE, CPU_AND_MEMORY, write_resource);
    } else if (strcmp(which, "cadvisor") == 0) {
        measure(r, METRICS_TYPE, WITH_IO, write_cadvisor);
    } else if (strcmp(which, "probes") == 0) {
        serve_page(r, probes_metrics);
    } else if (strcmp(which, "slis") == 0) {
        serve_page(r, write_health);
    } else {
        serve_text(r->call, 404, "404 page not found\n");
    }
}
