/* kubelet_volume_stats_*: the usage of claimed volumes. CSI drivers report their own. For a local
 * volume, a worker thread reads the file system's usage. hostPath volumes and devices have no
 * metrics, as in Kubernetes. Nothing here calls the runtime or walks a volume. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/metrics.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/api/pages/pages.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/server/disks.h"
#include "kube/node/kubelet/driver/server/serve.h"

struct claim {
    char labels[400];
    char path[PATH_BYTES]; /* "": a CSI volume */
    struct kubelet_disk disk;
};

struct scrape {
    struct kubelet *kubelet;
    struct rpc_call *call;
    struct buf page;
    struct arena arena;
    struct kube_keymap claims; /* struct claim, by its labels: pods may share one */
    unsigned n_asked;
    struct loop_work work;
};

static const struct {
    const char *name;
    const char *help;
    size_t offset;
    bool of_inodes;
} gauges[] = {
    {"kubelet_volume_stats_capacity_bytes", "Size of the volume.",
     offsetof(struct kubelet_disk, capacity_bytes), false},
    {"kubelet_volume_stats_available_bytes", "Bytes that can still be written.",
     offsetof(struct kubelet_disk, available_bytes), false},
    {"kubelet_volume_stats_used_bytes", "Bytes in use.", offsetof(struct kubelet_disk, used_bytes),
     false},
    {"kubelet_volume_stats_inodes", "Inodes of the volume.", offsetof(struct kubelet_disk, inodes),
     true},
    {"kubelet_volume_stats_inodes_free", "Inodes that are free.",
     offsetof(struct kubelet_disk, inodes_free), true},
    {"kubelet_volume_stats_inodes_used", "Inodes in use.",
     offsetof(struct kubelet_disk, inodes_used), true},
};

static void write_gauges(struct scrape *s)
{
    for (size_t i = 0; i < ARRAY_LEN(gauges); i++) {
        struct kube_keymap_at at = {0};
        const struct claim *c;

        metrics_head(&s->page, gauges[i].name, "gauge", gauges[i].help);
        while ((c = kube_keymap_next(&s->claims, &at, NULL)) != NULL) {
            uint64_t value;

            memcpy(&value, (const char *)&c->disk + gauges[i].offset, sizeof value);
            if (gauges[i].of_inodes ? c->disk.inodes > 0 : c->disk.is_known) {
                metrics_u64(&s->page, gauges[i].name, c->labels, value);
            }
        }
    }
}

static void scrape_end(struct scrape *s)
{
    if (s->kubelet->stopping || rpc_call_is_canceled(s->call)) {
        rpc_fail(s->call, RPC_UNAVAILABLE, "the kubelet is stopping");
    } else {
        write_gauges(s);
        kube_page_reply_metrics(s->call, KUBE_PAGE_BARE, &s->page);
    }
    buf_fini(&s->page);
    kube_keymap_fini(&s->claims);
    arena_fini(&s->arena);
    kvs_free(s);
}

/* Runs on a worker thread, which has exclusive use of the scrape. */
static void read_local(struct loop_work *work)
{
    struct scrape *s = container_of(work, struct scrape, work);
    struct kube_keymap_at at = {0};
    struct claim *c;

    while ((c = kube_keymap_next(&s->claims, &at, NULL)) != NULL) {
        if (c->path[0] != '\0') {
            disks_system(c->path, &c->disk);
        }
    }
}

static void local_read(struct loop_work *work)
{
    struct scrape *s = container_of(work, struct scrape, work);
    struct kubelet *k = s->kubelet;

    scrape_end(s);
    kubelet_end_work(k);
}

static void driver_told(void *ctx)
{
    struct scrape *s = ctx;

    kvs_assert(s->n_asked > 0);
    if (--s->n_asked > 0) {
        return;
    }
    s->work = (struct loop_work){.run = read_local, .done = local_read};
    if (s->claims.count == 0 || s->kubelet->stopping ||
        loop_work_submit(s->kubelet->loop, &s->work) != 0) {
        scrape_end(s);
    } else {
        s->kubelet->n_working++;
    }
}

static void add_volume(struct scrape *s, struct pod *p, yyjson_mut_val *volume)
{
    struct kubelet_claimed found;
    struct kvs_view name;
    struct claim *c;
    void *old;

    if (!claims_known(p, volume, &found) || found.host_path != NULL || found.nfs != NULL ||
        kube_json_get(found.external, "flexVolume") != NULL || found.is_block) {
        return;
    }
    name = kubelet_claim_name(pod_object(p), volume, &s->arena);
    c = arena_calloc(&s->arena, 1, sizeof *c);
    (void)snprintf(c->labels, sizeof c->labels, "namespace=\"%s\",persistentvolumeclaim=\"%.*s\"",
                   p->worker->namespace, (int)name.len, (const char *)name.data);
    claims_source(p, kube_json_get_str(volume, "name"), c->path);
    if (c->path[0] == '\0' || kube_keymap_get(&s->claims, view_str(c->labels)) != NULL) {
        return;
    }
    must(kube_keymap_put(&s->claims, view_str(c->labels), c, &old));
    if (found.csi != NULL) {
        s->n_asked += csi_measure(s->kubelet, p->worker->uid, c->path, &c->disk, driver_told, s);
        c->path[0] = '\0';
    }
}

void serve_with_volume_metrics(const struct serve_request *r, struct buf *page)
{
    struct scrape *s = kvs_calloc(1, sizeof *s);

    *s = (struct scrape){.kubelet = r->kubelet, .call = r->call, .page = *page, .n_asked = 1};
    buf_init(page);
    arena_init(&s->arena, 0);
    kube_keymap_init(&s->claims);
    LIST_FOREACH(it, &r->kubelet->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);
        yyjson_mut_arr_iter all = yyjson_mut_arr_iter_with(
            kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes"));
        yyjson_mut_val *volume;

        while (p->worker->sandbox == KUBELET_SANDBOX_READY &&
               (volume = yyjson_mut_arr_iter_next(&all)) != NULL) {
            add_volume(s, p, volume);
        }
    }
    driver_told(s); /* releases the initial count */
}
