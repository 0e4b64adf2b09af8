/* Resource usage of the node, its pods and their containers. It is collected on demand from the
 * runtime and the system. */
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
    PID_MS = 10 * 1000, /* one stuck sandbox must not hold back the usage of all pods */
    NS_PER_MS = 1000000,
    TREE_KEPT_MS = 60 * 1000,
    PID_KEPT_MS = 3600 * 1000,
};

typedef int stats_write_fn(struct buf *to, const struct kubelet_node_usage *node);

/* One collection. Without disks and networks, only the cgroups may follow the first step:
 *
 *   container CPU and memory -> sandbox pids -> image file system -> disks, on a worker thread */
struct measuring {
    struct kubelet *kubelet;
    struct rpc_call *call;
    const char *type;
    stats_write_fn *write;
    stats_done_fn *done; /* set instead of `call` */
    bool with_disks;
    bool with_cgroups;
    bool with_pressure; /* only with disks */
    struct arena arena;
    struct kubelet_node_usage node;
    const char *image_path;
    int *pids; /* of the pods' sandboxes; 0: unknown, or on the host network */
    unsigned n_asked;
    struct loop_work work;
};

struct asked_sandbox {
    struct measuring *measuring;
    size_t pod;
};

static const char *keep(struct measuring *m, const char *text)
{
    return arena_strndup(&m->arena, cri_text(text), strlen(cri_text(text)));
}

/* --- gathering -------------------------------------------------------------------------------- */

static const Cri__ContainerStats *find_stats(const Cri__ListContainerStatsResponse *all,
                                             const char *id)
{
    for (size_t i = 0; i < all->n_stats; i++) {
        if (strcmp(all->stats[i]->attributes->id, id) == 0) {
            return all->stats[i];
        }
    }
    return NULL;
}

static struct kubelet_usage usage_of(const Cri__ContainerStats *stats)
{
    return (struct kubelet_usage){.at_ms = stats->cpu->timestamp / NS_PER_MS,
                                  .cpu_ns = stats->cpu->usage_core_nano_seconds->value,
                                  .used_bytes = stats->memory->usage_bytes->value,
                                  .working_bytes = stats->memory->working_set_bytes->value,
                                  .rss_bytes = stats->memory->rss_bytes->value};
}

/* Copies strings, because the pod may be gone when the result is written. */
static void gather_container(struct measuring *m,
                             const struct pod *p,
                             const struct kubelet_container *c,
                             const Cri__ContainerStats *stats,
                             struct kubelet_container_usage *to)
{
    char logs[PATH_BYTES];

    *to = (struct kubelet_container_usage){
        .name = keep(m, c->name),
        .id = keep(m, c->run.id),
        .image = keep(m, c->image),
        .began_ms = c->run.started_ms,
        .usage = usage_of(stats),
        .written = {.used_bytes = stats->writable_layer->used_bytes->value,
                    .inodes_used = stats->writable_layer->inodes_used->value,
                    .is_known = true}};
    kubelet_usage_rate(&p->kubelet->measured, to->id, &to->usage);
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
                .is_elsewhere = own_volume_is_in_memory(volume) || claims_is(volume)};
        }
    }
}

static void gather_pod(struct measuring *m,
                       const struct pod *p,
                       const Cri__ListContainerStatsResponse *all,
                       struct kubelet_pod_usage *to)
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
        const Cri__ContainerStats *stats =
            c->state == KUBELET_RUNNING && c->run.id != NULL ? find_stats(all, c->run.id) : NULL;

        if (stats != NULL && stats->cpu->timestamp > 0) {
            struct kubelet_container_usage *found = &to->containers[to->n_containers++];

            gather_container(m, p, c, stats, found);
            kubelet_usage_add(&to->usage, &found->usage);
        }
    }
    if (m->with_disks && to->n_containers > 0) {
        char hosts[PATH_BYTES];

        gather_volumes(m, p, to);
        folder_path(p, hosts, "/etc-hosts");
        to->hosts_path = keep(m, hosts);
    }
    if ((m->with_cgroups || m->with_pressure) &&
        config_cgroup_path(p, &m->arena, &to->cgroup_path) != 0) {
        to->cgroup_path = NULL;
    }
}

/* Skips pods without a running container. */
static void gather(struct measuring *m, const Cri__ListContainerStatsResponse *all)
{
    struct kubelet *k = m->kubelet;
    struct kubelet_node_usage *to = &m->node;
    size_t n = 0;

    *to = (struct kubelet_node_usage){.name = k->options.hostname,
                                      .cpus = k->node.machine.cpus,
                                      .memory_bytes = k->node.machine.memory_bytes,
                                      .began_ms = machine_began_ms()};
    if (!m->with_disks) {
        machine_swap(&to->swap_bytes, &to->swap_free_bytes);
        m->with_cgroups = to->swap_bytes > 0;
    }
    machine_usage(&to->usage);
    to->usage.at_ms = kubelet_now_ms(k);
    kubelet_usage_rate(&k->measured, "", &to->usage);
    LIST_FOREACH(it, &k->pods)
    {
        n++;
    }
    to->pods = arena_calloc(&m->arena, n, sizeof *to->pods);
    m->pids = arena_calloc(&m->arena, n, sizeof *m->pids);
    LIST_FOREACH(it, &k->pods)
    {
        struct kubelet_pod_usage *pod = &to->pods[to->n_pods];

        gather_pod(m, list_entry(it, struct pod, node), all, pod);
        to->n_pods += pod->n_containers > 0;
    }
}

/* --- responses -------------------------------------------------------------------------------- */

static void measuring_free(struct measuring *m)
{
    arena_fini(&m->arena);
    kvs_free(m);
}

static void measuring_fail(struct measuring *m, enum rpc_status status, const char *text)
{
    if (m->done != NULL) {
        m->done(m->kubelet, NULL);
    } else {
        rpc_fail(m->call, status, text);
    }
    measuring_free(m);
}

static void reply(struct measuring *m)
{
    BUF(body);

    if (m->done != NULL) {
        m->done(m->kubelet, &m->node);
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
        if (m->node.pods[i].cgroup_path != NULL) {
            cgroup_tree_measure(&m->node.pods[i], m->with_cgroups, m->with_pressure, &m->arena);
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
        if (m->pids[i] > 0) {
            disks_links(m->pids[i], &m->arena, &m->node.pods[i].links);
        }
    }
    read_cgroups(work);
    each_tree(m, read_tree);
}

static void files_read(struct loop_work *work)
{
    struct measuring *m = container_of(work, struct measuring, work);
    struct kubelet *k = m->kubelet;

    if (m->with_disks) {
        each_tree(m, remember_tree);
    }
    reply(m);
    kubelet_end_work(k);
}

static void read_files(struct measuring *m)
{
    m->work =
        (struct loop_work){.run = m->with_disks ? read_disks : read_cgroups, .done = files_read};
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
    read_files(m);
}

static void sandbox_done(struct measuring *m)
{
    kvs_assert(m->n_asked > 0);
    if (--m->n_asked > 0) {
        return;
    }
    if (m->done != NULL) { /* eviction measures the image file system itself */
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
    const struct asked_sandbox *asked = ctx;
    struct measuring *m = asked->measuring;
    int pid = pid_in(result->answer);

    m->pids[asked->pod] = pid;
    if (pid > 0) {
        kube_answer_cache_put(&m->kubelet->measured, view_str(m->node.pods[asked->pod].sandbox_id),
                              view_make(&pid, sizeof pid),
                              (uint64_t)m->node.usage.at_ms + PID_KEPT_MS);
    }
    sandbox_done(m);
}

/* A sandbox's pid does not change, so it is cached. */
static void find_sandbox(struct measuring *m, size_t pod)
{
    const char *id = m->node.pods[pod].sandbox_id;
    struct asked_sandbox *asked;
    struct kvs_view known;

    if (id[0] == '\0' || m->done != NULL) { /* eviction needs no network usage */
        return;
    }
    if (kube_answer_cache_get(&m->kubelet->measured, view_str(id), (uint64_t)m->node.usage.at_ms,
                              &known)) {
        memcpy(&m->pids[pod], known.data, sizeof m->pids[pod]);
        return;
    }
    asked = arena_calloc(&m->arena, 1, sizeof *asked);
    *asked = (struct asked_sandbox){m, pod};
    m->n_asked++;
    cri_call(m->kubelet->cri, CRI_SANDBOX_STATUS, CRI_SANDBOX_QUERY(id, true), PID_MS, sandbox_told,
             asked);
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

static void measured(void *ctx, const struct cri_result *result)
{
    struct measuring *m = ctx;

    if (m->kubelet->stopping) {
        measuring_fail(m, RPC_UNAVAILABLE, "the kubelet is stopping");
    } else if (result->answer == NULL && m->done != NULL) {
        measuring_fail(m, RPC_UNAVAILABLE, "");
    } else if (result->answer == NULL) {
        serve_text(m->call, 500, "cannot get container stats from the runtime: %s", result->text);
        measuring_free(m);
    } else {
        gather(m, result->answer);
        if (!m->with_disks && !m->with_cgroups) {
            reply(m);
        } else if (!m->with_disks) {
            read_files(m);
        } else {
            m->n_asked = 1; /* held until the loop has ended */
            for (size_t i = 0; i < m->node.n_pods; i++) {
                find_sandbox(m, i);
                find_volumes(m, &m->node.pods[i]);
            }
            sandbox_done(m);
        }
    }
}

enum depth { CPU_AND_MEMORY, WITH_DISKS, WITH_CGROUPS };

static void
measure(const struct serve_request *r, const char *type, enum depth depth, stats_write_fn *write)
{
    struct measuring *m = kvs_calloc(1, sizeof *m);

    m->kubelet = r->kubelet;
    m->call = r->call;
    m->type = type;
    m->with_disks = depth >= WITH_DISKS;
    m->with_cgroups = depth == WITH_CGROUPS;
    m->with_pressure =
        m->with_disks && kube_gates_is_on(&r->kubelet->settings.gates, KUBE_GATE_KubeletPSI);
    m->write = write;
    runtime_call(r->kubelet, CRI_LIST_STATS, NULL, measured, m);
}

void stats_collect(struct kubelet *k, bool with_disks, stats_done_fn *done)
{
    struct measuring *m = kvs_calloc(1, sizeof *m);

    m->kubelet = k;
    m->with_disks = with_disks;
    m->done = done;
    runtime_call(k, CRI_LIST_STATS, NULL, measured, m);
}

static int write_resource(struct buf *to, const struct kubelet_node_usage *node)
{
    kubelet_usage_resource(to, node);
    metrics_gauge(to, "scrape_error",
                  "1 if there was an error while getting container metrics, 0 otherwise", 0);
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
        measure(r, METRICS_TYPE, WITH_CGROUPS, write_cadvisor);
    } else if (strcmp(which, "probes") == 0) {
        serve_page(r, probes_metrics);
    } else if (strcmp(which, "slis") == 0) {
        serve_page(r, write_health);
    } else {
        serve_text(r->call, 404, "404 page not found\n");
    }
}
