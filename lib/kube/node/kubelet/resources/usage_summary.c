/* /stats/summary. */
#include <string.h>

#include "base/attr.h"
#include "kube/object/json/edit.h"
#include "kube/node/kubelet/resources/usage.h"

/* Each part starts with a timestamp. */
static yyjson_mut_val *
summary_part(struct kube_edit *e, yyjson_mut_val *to, const char *name, int64_t at_ms)
{
    yyjson_mut_val *part = edit_object(e, to, name);

    edit_time(e, part, "time", at_ms / 1000);
    return part;
}

static void summary_value(struct kube_edit *e,
                          yyjson_mut_val *to,
                          const char *name,
                          const struct kubelet_cgroup_usage *cgroup,
                          enum kubelet_cgroup_value which)
{
    if (cgroup->is_known[which]) {
        edit_int(e, to, name, (int64_t)cgroup->values[which]);
    }
}

static void summary_room(
    struct kube_edit *e, yyjson_mut_val *to, const char *name, uint64_t limit, uint64_t used)
{
    edit_int(e, to, name, limit > used ? (int64_t)(limit - used) : 0);
}

static void summary_swap(struct kube_edit *e,
                         yyjson_mut_val *to,
                         int64_t at_ms,
                         const struct kubelet_cgroup_usage *cgroup)
{
    yyjson_mut_val *swap = summary_part(e, to, "swap", at_ms);
    uint64_t used = cgroup->values[KUBELET_SWAP_BYTES];

    if (cgroup->limits_swap) {
        summary_room(e, swap, "swapAvailableBytes", cgroup->values[KUBELET_SWAP_LIMIT_BYTES], used);
    }
    edit_int(e, swap, "swapUsageBytes", (int64_t)used);
}

static void summary_usage(struct kube_edit *e,
                          yyjson_mut_val *to,
                          const struct kubelet_usage *usage,
                          const struct kubelet_cgroup_usage *cgroup)
{
    uint64_t limit = cgroup->values[KUBELET_MEMORY_LIMIT_BYTES];
    yyjson_mut_val *cpu;
    yyjson_mut_val *memory;

    if (usage->is_absent) {
        return;
    }
    cpu = summary_part(e, to, "cpu", usage->at_ms);
    if (usage->has_rate) {
        edit_int(e, cpu, "usageNanoCores", (int64_t)usage->nano_cores);
    }
    edit_int(e, cpu, "usageCoreNanoSeconds", (int64_t)usage->cpu_ns);
    memory = summary_part(e, to, "memory", usage->at_ms);
    edit_int(e, memory, "usageBytes", (int64_t)usage->used_bytes);
    edit_int(e, memory, "workingSetBytes", (int64_t)usage->working_bytes);
    edit_int(e, memory, "rssBytes", (int64_t)usage->rss_bytes);
    if (limit > 0) {
        summary_room(e, memory, "availableBytes", limit, usage->working_bytes);
    }
    summary_value(e, memory, "pageFaults", cgroup, KUBELET_PAGE_FAULTS);
    summary_value(e, memory, "majorPageFaults", cgroup, KUBELET_MAJOR_PAGE_FAULTS);
    if (cgroup->is_known[KUBELET_MEMORY_LIMIT_BYTES]) {
        summary_swap(e, to, usage->at_ms, cgroup);
    }
}

static void
summary_stall(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_stall *stall)
{
    edit_int(e, to, "total", (int64_t)stall->total_us);
    edit_put(e, to, "avg10", yyjson_mut_real(e->doc, stall->percent[0]));
    edit_put(e, to, "avg60", yyjson_mut_real(e->doc, stall->percent[1]));
    edit_put(e, to, "avg300", yyjson_mut_real(e->doc, stall->percent[2]));
}

static void summary_pressure(struct kube_edit *e,
                             yyjson_mut_val *to,
                             int64_t at_ms,
                             const struct kubelet_psi all[KUBELET_PSI_COUNT])
{
    static const char *const parts[] = {"cpu", "memory", "io"};

    for (size_t i = 0; i < KUBELET_PSI_COUNT; i++) {
        if (all[i].is_known) {
            yyjson_mut_val *psi = edit_object(e, summary_part(e, to, parts[i], at_ms), "psi");

            summary_stall(e, edit_object(e, psi, "full"), &all[i].full);
            summary_stall(e, edit_object(e, psi, "some"), &all[i].some);
        }
    }
}

static void
summary_disk_of(struct kube_edit *e, yyjson_mut_val *part, const struct kubelet_disk *disk)
{
    edit_int(e, part, "availableBytes", (int64_t)disk->available_bytes);
    edit_int(e, part, "capacityBytes", (int64_t)disk->capacity_bytes);
    edit_int(e, part, "usedBytes", (int64_t)disk->used_bytes);
    edit_int(e, part, "inodesFree", (int64_t)disk->inodes_free);
    edit_int(e, part, "inodes", (int64_t)disk->inodes);
    edit_int(e, part, "inodesUsed", (int64_t)disk->inodes_used);
}

static void summary_disk(struct kube_edit *e,
                         yyjson_mut_val *to,
                         const char *name,
                         int64_t at_ms,
                         const struct kubelet_disk *disk)
{
    if (disk->is_known) {
        summary_disk_of(e, summary_part(e, to, name, at_ms), disk);
    }
}

static void summary_link(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_link *link)
{
    edit_text(e, to, "name", view_str(link->name));
    edit_int(e, to, "rxBytes", (int64_t)link->received[KUBELET_LINK_BYTES]);
    edit_int(e, to, "rxErrors", (int64_t)link->received[KUBELET_LINK_ERRORS]);
    edit_int(e, to, "txBytes", (int64_t)link->sent[KUBELET_LINK_BYTES]);
    edit_int(e, to, "txErrors", (int64_t)link->sent[KUBELET_LINK_ERRORS]);
}

/* eth0 is also reported at the top level. */
static void summary_links(struct kube_edit *e,
                          yyjson_mut_val *to,
                          int64_t at_ms,
                          const struct kubelet_links *links)
{
    yyjson_mut_val *network;

    if (links->n == 0) {
        return;
    }
    network = summary_part(e, to, "network", at_ms);
    for (size_t i = 0; i < links->n; i++) {
        if (strcmp(links->items[i].name, "eth0") == 0) {
            summary_link(e, network, &links->items[i]);
        }
    }
    for (size_t i = 0; i < links->n; i++) {
        yyjson_mut_val *one = edit_new(e);

        summary_link(e, one, &links->items[i]);
        edit_append(e, network, "interfaces", one);
    }
}

/* A pod's total on the node's disk: writable layers, logs and volumes. */
static void summary_ephemeral(struct kube_edit *e,
                              yyjson_mut_val *to,
                              const struct kubelet_pod_usage *pod,
                              const struct kubelet_disk *node)
{
    struct kubelet_disk sum = *node;

    sum.used_bytes = pod->hosts.used_bytes;
    sum.inodes_used = pod->hosts.inodes_used;
    for (size_t i = 0; i < pod->n_containers; i++) {
        const struct kubelet_container_usage *c = &pod->containers[i];

        sum.used_bytes += c->written.used_bytes + c->logs.used_bytes;
        sum.inodes_used += c->written.inodes_used + c->logs.inodes_used;
    }
    for (size_t i = 0; i < pod->n_volumes; i++) {
        if (!pod->volumes[i].is_elsewhere) {
            sum.used_bytes += pod->volumes[i].disk.used_bytes;
            sum.inodes_used += pod->volumes[i].disk.inodes_used;
        }
    }
    summary_disk(e, to, "ephemeral-storage", pod->usage.at_ms, &sum);
}

static void
summary_volumes(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_pod_usage *pod)
{
    for (size_t i = 0; i < pod->n_volumes; i++) {
        const struct kubelet_volume_usage *v = &pod->volumes[i];

        if (v->disk.is_known) {
            yyjson_mut_val *volume = edit_new(e);

            edit_time(e, volume, "time", pod->usage.at_ms / 1000);
            summary_disk_of(e, volume, &v->disk);
            edit_text(e, volume, "name", view_str(v->name));
            if (v->claim != NULL) {
                yyjson_mut_val *claim = edit_object(e, volume, "pvcRef");

                edit_text(e, claim, "name", view_str(v->claim));
                edit_text(e, claim, "namespace", view_str(pod->namespace));
            }
            edit_append(e, to, "volume", volume);
        }
    }
}

/* A container's writable layer is on the image file system; its logs are on the node's disk. */
static void summary_container_disks(struct kube_edit *e,
                                    yyjson_mut_val *to,
                                    const struct kubelet_container_usage *c,
                                    const struct kubelet_node_usage *node)
{
    struct kubelet_disk written = node->images;
    struct kubelet_disk logs = node->disk;

    written.is_known = written.is_known && c->written.is_known;
    written.used_bytes = c->written.used_bytes;
    written.inodes_used = c->written.inodes_used;
    logs.used_bytes = c->logs.used_bytes;
    logs.inodes_used = c->logs.inodes_used;
    summary_disk(e, to, "rootfs", c->usage.at_ms, &written);
    summary_disk(e, to, "logs", c->usage.at_ms, &logs);
}

static yyjson_mut_val *summary_container(struct kube_edit *e,
                                         const struct kubelet_container_usage *c)
{
    yyjson_mut_val *to = edit_new(e);

    edit_text(e, to, "name", view_str(c->name));
    edit_time(e, to, "startTime", c->began_ms / 1000);
    summary_usage(e, to, &c->usage, &c->cgroup);
    summary_pressure(e, to, c->usage.at_ms, c->pressure);
    return to;
}

static void
summary_processes(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_pod_usage *pod)
{
    uint64_t n = 0;

    for (size_t i = 0; i < pod->n_containers; i++) {
        n += pod->containers[i].cgroup.values[KUBELET_PROCESSES];
    }
    if (n > 0) {
        edit_int(e, edit_object(e, to, "process_stats"), "process_count", (int64_t)n);
    }
}

static yyjson_mut_val *summary_pod(struct kube_edit *e,
                                   const struct kubelet_node_usage *node,
                                   const struct kubelet_pod_usage *pod)
{
    yyjson_mut_val *to = edit_new(e);
    yyjson_mut_val *ref = edit_object(e, to, "podRef");

    edit_text(e, ref, "name", view_str(pod->name));
    edit_text(e, ref, "namespace", view_str(pod->namespace));
    edit_text(e, ref, "uid", view_str(pod->uid));
    edit_time(e, to, "startTime", pod->began_ms / 1000);
    (void)edit_list(e, to, "containers");
    for (size_t i = 0; i < pod->n_containers; i++) {
        const struct kubelet_container_usage *c = &pod->containers[i];
        yyjson_mut_val *container = summary_container(e, c);

        summary_container_disks(e, container, c, node);
        edit_append(e, to, "containers", container);
    }
    summary_usage(e, to, &pod->usage, &pod->cgroup);
    summary_pressure(e, to, pod->usage.at_ms, pod->pressure);
    summary_links(e, to, pod->usage.at_ms, &pod->links);
    summary_volumes(e, to, pod);
    summary_ephemeral(e, to, pod, &node->disk);
    summary_processes(e, to, pod);
    return to;
}

static void
summary_node(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_node_usage *node)
{
    int64_t at_ms = node->usage.at_ms;

    edit_text(e, to, "nodeName", view_str(node->name));
    for (size_t i = 0; i < ARRAY_LEN(node->system); i++) {
        if (node->system[i].usage.at_ms > 0) {
            edit_append(e, to, "systemContainers", summary_container(e, &node->system[i]));
        }
    }
    edit_time(e, to, "startTime", node->began_ms / 1000);
    summary_usage(e, to, &node->usage, &node->cgroup);
    summary_pressure(e, to, at_ms, node->pressure);
    summary_links(e, to, at_ms, &node->links);
    summary_disk(e, to, "fs", at_ms, &node->disk);
    if (node->images.is_known) {
        summary_disk(e, edit_object(e, to, "runtime"), "imageFs", at_ms, &node->images);
        summary_disk(e, edit_object(e, to, "runtime"), "containerFs", at_ms, &node->images);
    }
    if (node->max_pids > 0) {
        yyjson_mut_val *pids = summary_part(e, to, "rlimit", at_ms);

        edit_int(e, pids, "maxpid", node->max_pids);
        edit_int(e, pids, "curproc", node->used_pids);
    }
}

int kubelet_usage_summary(struct buf *to, const struct kubelet_node_usage *node)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *summary = edit_new(&e);
    int err;

    summary_node(&e, edit_object(&e, summary, "node"), node);
    (void)edit_list(&e, summary, "pods");
    for (size_t i = 0; i < node->n_pods; i++) {
        edit_append(&e, summary, "pods", summary_pod(&e, node, &node->pods[i]));
    }
    err = e.failed ? KVS_E_NOMEM : kube_json_write(to, summary);
    yyjson_mut_doc_free(e.doc);
    return err;
}
