/* /metrics/resource and /metrics/cadvisor. */
#include <inttypes.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/metrics.h"
#include "kube/node/kubelet/resources/usage.h"

enum value { CPU, WORKING, USED, RSS, BEGAN, WRITTEN, SEEN };

struct series {
    const char *name;
    const char *type;
    const char *help;
    enum value value;
};

static uint64_t
whole_value(enum value value, const struct kubelet_usage *usage, const struct kubelet_disk *disk)
{
    switch (value) {
    case WORKING:
        return usage->working_bytes;
    case USED:
        return usage->used_bytes;
    case RSS:
        return usage->rss_bytes;
    case WRITTEN:
        return disk->used_bytes;
    case SEEN:
        return (uint64_t)usage->at_ms / 1000;
    case CPU:
    case BEGAN:
        break;
    }
    return 0;
}

/* `labels` without braces. Times are exact: a double would lose nanoseconds after some months. */
static void write_value(struct buf *to,
                        const struct series *s,
                        const char *labels,
                        const struct kubelet_usage *usage,
                        const struct kubelet_disk *disk,
                        int64_t began_ms)
{
    const uint64_t second_ns = 1000000000;

    if (usage->is_absent && s->value != BEGAN && s->value != WRITTEN && s->value != SEEN) {
        return;
    }
    buf_printf(to, labels[0] != '\0' ? "%s{%s} " : "%s%s ", s->name, labels);
    switch (s->value) {
    case CPU:
        buf_printf(to, "%" PRIu64 ".%09" PRIu64, usage->cpu_ns / second_ns,
                   usage->cpu_ns % second_ns);
        break;
    case BEGAN:
        buf_printf(to, "%" PRId64 ".%03d", began_ms / 1000, (int)(began_ms % 1000));
        break;
    case WORKING:
    case USED:
    case RSS:
    case WRITTEN:
    case SEEN:
        buf_printf(to, "%" PRIu64, whole_value(s->value, usage, disk));
        break;
    }
    buf_printf(to, " %" PRId64 "\n", usage->at_ms);
}

enum { LABELS_MAX = 2048 };

/* Returns their length. */
static size_t container_labels(const struct kubelet_pod_usage *pod,
                               const struct kubelet_container_usage *c,
                               bool is_cadvisor,
                               char to[LABELS_MAX])
{
    int n = snprintf(to, LABELS_MAX, "container=\"%s\",namespace=\"%s\",pod=\"%s\"", c->name,
                     pod->namespace, pod->name);

    if (is_cadvisor) {
        n += snprintf(to + n, LABELS_MAX - (size_t)n, ",image=\"%.1000s\",name=\"%.100s\"",
                      c->image, c->id);
    }
    return (size_t)n;
}

static void write_containers(struct buf *to,
                             const struct series *s,
                             const struct kubelet_node_usage *node,
                             bool is_cadvisor)
{
    char labels[LABELS_MAX];

    for (size_t i = 0; i < node->n_pods; i++) {
        const struct kubelet_pod_usage *pod = &node->pods[i];

        for (size_t j = 0; j < pod->n_containers; j++) {
            const struct kubelet_container_usage *c = &pod->containers[j];
            size_t n = container_labels(pod, c, is_cadvisor, labels);

            if (is_cadvisor && s->value == CPU) {
                (void)snprintf(labels + n, sizeof labels - n, ",cpu=\"total\"");
            }
            if (s->value != WRITTEN || c->written.is_known) {
                write_value(to, s, labels, &c->usage, &c->written, c->began_ms);
            }
        }
    }
}

/* Without swap on the node, all values are 0, even if the kernel does not account it. */
static bool has_swap(const struct kubelet_node_usage *node)
{
    return node->cgroup.values[KUBELET_SWAP_LIMIT_BYTES] > 0;
}

static void
write_container_swap(struct buf *to, const struct kubelet_node_usage *node, bool is_limit)
{
    const char *name = is_limit ? "container_swap_limit_bytes" : "container_swap_usage_bytes";
    int which = is_limit ? KUBELET_SWAP_LIMIT_BYTES : KUBELET_SWAP_BYTES;
    char labels[LABELS_MAX];

    metrics_head(to, name, "gauge",
                 is_limit ? "Swap that the container may use." : "Swap that the container uses.");
    for (size_t i = 0; i < node->n_pods; i++) {
        for (size_t j = 0; j < node->pods[i].n_containers; j++) {
            const struct kubelet_container_usage *c = &node->pods[i].containers[j];
            bool is_known = is_limit ? c->cgroup.limits_swap : c->cgroup.is_known[which];

            if (is_known || !has_swap(node)) {
                (void)container_labels(&node->pods[i], c, false, labels);
                buf_printf(to, "%s{%s} %" PRIu64 " %" PRId64 "\n", name, labels,
                           has_swap(node) ? c->cgroup.values[which] : 0, c->usage.at_ms);
            }
        }
    }
}

static void write_swap(struct buf *to, const struct kubelet_node_usage *node)
{
    write_container_swap(to, node, true);
    write_container_swap(to, node, false);
    metrics_head(to, "node_swap_usage_bytes", "gauge", "Swap that the node uses.");
    buf_printf(to, "node_swap_usage_bytes %" PRIu64 " %" PRId64 "\n",
               node->cgroup.values[KUBELET_SWAP_BYTES], node->usage.at_ms);
    metrics_head(to, "pod_swap_usage_bytes", "gauge", "Swap that the pod's containers use.");
    for (size_t i = 0; i < node->n_pods; i++) {
        const struct kubelet_pod_usage *pod = &node->pods[i];

        if (pod->cgroup.is_known[KUBELET_SWAP_BYTES] || !has_swap(node)) {
            buf_printf(
                to, "pod_swap_usage_bytes{namespace=\"%s\",pod=\"%s\"} %" PRIu64 " %" PRId64 "\n",
                pod->namespace, pod->name, pod->cgroup.values[KUBELET_SWAP_BYTES],
                pod->usage.at_ms);
        }
    }
}

void kubelet_usage_resource(struct buf *to, const struct kubelet_node_usage *node)
{
    static const struct series containers[] = {
        {"container_cpu_usage_seconds_total", "counter",
         "Cumulative cpu time consumed by the container in core-seconds", CPU},
        {"container_memory_working_set_bytes", "gauge",
         "Current working set of the container in bytes", WORKING},
        {"container_start_time_seconds", "gauge",
         "Start time of the container since unix epoch in seconds", BEGAN},
    };
    static const struct series of_node[] = {
        {"node_cpu_usage_seconds_total", "counter",
         "Cumulative cpu time consumed by the node in core-seconds", CPU},
        {"node_memory_working_set_bytes", "gauge", "Current working set of the node in bytes",
         WORKING},
    };
    static const struct series pods[] = {
        {"pod_cpu_usage_seconds_total", "counter",
         "Cumulative cpu time consumed by the pod in core-seconds", CPU},
        {"pod_memory_working_set_bytes", "gauge", "Current working set of the pod in bytes",
         WORKING},
    };
    char labels[LABELS_MAX];

    for (size_t i = 0; i < ARRAY_LEN(containers); i++) {
        metrics_head(to, containers[i].name, containers[i].type, containers[i].help);
        write_containers(to, &containers[i], node, false);
    }
    for (size_t i = 0; i < ARRAY_LEN(of_node); i++) {
        metrics_head(to, of_node[i].name, of_node[i].type, of_node[i].help);
        write_value(to, &of_node[i], "", &node->usage, &node->disk, 0);
    }
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        metrics_head(to, pods[i].name, pods[i].type, pods[i].help);
        for (size_t j = 0; j < node->n_pods; j++) {
            (void)snprintf(labels, sizeof labels, "namespace=\"%s\",pod=\"%s\"",
                           node->pods[j].namespace, node->pods[j].name);
            write_value(to, &pods[i], labels, &node->pods[j].usage, NULL, 0);
        }
    }
    write_swap(to, node);
}

/* --- interfaces ------------------------------------------------------------------------------- */

struct link_series {
    const char *name;
    const char *help;
    enum kubelet_link_count count;
    bool is_sent;
};

static void write_links(struct buf *to,
                        const struct link_series *s,
                        const char *labels,
                        const struct kubelet_links *links,
                        int64_t at_ms)
{
    for (size_t i = 0; i < links->n; i++) {
        const struct kubelet_link *l = &links->items[i];

        buf_printf(to, "%s{%s,interface=\"%s\"} %" PRIu64 " %" PRId64 "\n", s->name, labels,
                   l->name, (s->is_sent ? l->sent : l->received)[s->count], at_ms);
    }
}

static void write_network(struct buf *to, const struct kubelet_node_usage *node)
{
    static const struct link_series series[] = {
        {"container_network_receive_bytes_total", "Cumulative count of bytes received",
         KUBELET_LINK_BYTES, false},
        {"container_network_receive_errors_total",
         "Cumulative count of errors encountered while receiving", KUBELET_LINK_ERRORS, false},
        {"container_network_receive_packets_dropped_total",
         "Cumulative count of packets dropped while receiving", KUBELET_LINK_DROPPED, false},
        {"container_network_receive_packets_total", "Cumulative count of packets received",
         KUBELET_LINK_PACKETS, false},
        {"container_network_transmit_bytes_total", "Cumulative count of bytes transmitted",
         KUBELET_LINK_BYTES, true},
        {"container_network_transmit_errors_total",
         "Cumulative count of errors encountered while transmitting", KUBELET_LINK_ERRORS, true},
        {"container_network_transmit_packets_dropped_total",
         "Cumulative count of packets dropped while transmitting", KUBELET_LINK_DROPPED, true},
        {"container_network_transmit_packets_total", "Cumulative count of packets transmitted",
         KUBELET_LINK_PACKETS, true},
    };
    char labels[LABELS_MAX];

    for (size_t i = 0; i < ARRAY_LEN(series); i++) {
        metrics_head(to, series[i].name, "counter", series[i].help);
        write_links(to, &series[i], "id=\"/\"", &node->links, node->usage.at_ms);
        for (size_t j = 0; j < node->n_pods; j++) {
            const struct kubelet_pod_usage *pod = &node->pods[j];

            (void)snprintf(labels, sizeof labels, "namespace=\"%s\",pod=\"%s\",name=\"%s\"",
                           pod->namespace, pod->name, pod->sandbox_id);
            write_links(to, &series[i], labels, &pod->links, pod->usage.at_ms);
        }
    }
}

/* --- cgroups ---------------------------------------------------------------------------------- */

static void write_cgroup_value(struct buf *to,
                               const char *name,
                               const struct kubelet_pod_usage *pod,
                               const struct kubelet_container_usage *c,
                               enum kubelet_cgroup_value which)
{
    const uint64_t second_ns = 1000000000;
    uint64_t value = c->cgroup.values[which];
    char labels[LABELS_MAX];

    (void)container_labels(pod, c, true, labels);
    buf_printf(to, "%s{%s} ", name, labels);
    if (which == KUBELET_CFS_THROTTLED_NS || which == KUBELET_CPU_USER_NS ||
        which == KUBELET_CPU_SYSTEM_NS) {
        buf_printf(to, "%" PRIu64 ".%09" PRIu64, value / second_ns, value % second_ns);
    } else {
        buf_printf(to, "%" PRIu64, value);
    }
    buf_printf(to, " %" PRId64 "\n", c->usage.at_ms);
}

static void write_cgroups(struct buf *to, const struct kubelet_node_usage *node)
{
    static const struct {
        const char *name;
        const char *type;
        const char *help;
    } series[KUBELET_CGROUP_VALUES] = {
        [KUBELET_CFS_PERIODS] = {"container_cpu_cfs_periods_total", "counter",
                                 "Periods of the CPU limit in which the container has run."},
        [KUBELET_CFS_THROTTLED] = {"container_cpu_cfs_throttled_periods_total", "counter",
                                   "Periods in which it has reached its CPU limit."},
        [KUBELET_CFS_THROTTLED_NS] = {"container_cpu_cfs_throttled_seconds_total", "counter",
                                      "Seconds that it has waited because of its CPU limit."},
        [KUBELET_CACHE_BYTES] = {"container_memory_cache", "gauge", "Bytes in the page cache."},
        [KUBELET_SWAP_BYTES] = {"container_memory_swap", "gauge", "Bytes that are swapped out."},
        [KUBELET_OOM_KILLS] = {"container_oom_events_total", "counter",
                               "Processes of the container that were killed for lack of memory."},
        [KUBELET_CPU_QUOTA_US] = {"container_spec_cpu_quota", "gauge",
                                  "Microseconds of CPU that it may use in each period."},
        [KUBELET_CPU_PERIOD_US] = {"container_spec_cpu_period", "gauge",
                                   "Microseconds in a period of the CPU limit."},
        [KUBELET_CPU_SHARES] = {"container_spec_cpu_shares", "gauge",
                                "Its weight when the CPU is scarce; 1024 for each requested core."},
        [KUBELET_MEMORY_LIMIT_BYTES] = {"container_spec_memory_limit_bytes", "gauge",
                                        "Bytes of memory that it may use; 0 without a limit."},
        [KUBELET_SWAP_LIMIT_BYTES] =
            {"container_spec_memory_swap_limit_bytes", "gauge",
             "Its limit of swap; with cgroup v1, of memory and swap together."},
        [KUBELET_RESERVATION_BYTES] = {"container_spec_memory_reservation_limit_bytes", "gauge",
                                       "Bytes of memory that it keeps when memory is scarce."},
        [KUBELET_CPU_USER_NS] = {"container_cpu_user_seconds_total", "counter",
                                 "Seconds of CPU outside the kernel."},
        [KUBELET_CPU_SYSTEM_NS] = {"container_cpu_system_seconds_total", "counter",
                                   "Seconds of CPU in the kernel."},
        [KUBELET_PEAK_BYTES] = {"container_memory_max_usage_bytes", "gauge",
                                "The most bytes of memory that it has used."},
        [KUBELET_LIMIT_HITS] = {"container_memory_failcnt", "counter",
                                "How often its memory has reached the limit."},
        [KUBELET_MAPPED_BYTES] = {"container_memory_mapped_file", "gauge",
                                  "Bytes of files that are mapped."},
        [KUBELET_ACTIVE_FILE_BYTES] = {"container_memory_total_active_file_bytes", "gauge",
                                       "Bytes in the page cache that were used recently."},
        [KUBELET_INACTIVE_FILE_BYTES] = {"container_memory_total_inactive_file_bytes", "gauge",
                                         "Bytes in the page cache that the kernel drops first."},
        [KUBELET_PROCESSES] = {"container_processes", "gauge", "Its processes."},
        [KUBELET_THREADS] = {"container_threads", "gauge", "The threads of all its processes."},
    };

    for (int v = 0; v < KUBELET_CGROUP_VALUES; v++) {
        if (series[v].name == NULL) {
            continue;
        }
        metrics_head(to, series[v].name, series[v].type, series[v].help);
        for (size_t i = 0; i < node->n_pods; i++) {
            const struct kubelet_pod_usage *pod = &node->pods[i];

            for (size_t j = 0; j < pod->n_containers; j++) {
                if (pod->containers[j].cgroup.is_known[v]) {
                    write_cgroup_value(to, series[v].name, pod, &pod->containers[j],
                                       (enum kubelet_cgroup_value)v);
                }
            }
        }
    }
}

static void write_io(struct buf *to, const struct kubelet_node_usage *node)
{
    static const char *const series[KUBELET_IO_COUNTS][2] = {
        [KUBELET_READS] = {"container_fs_reads_total", "Reads from the device."},
        [KUBELET_WRITES] = {"container_fs_writes_total", "Writes to the device."},
        [KUBELET_READ_BYTES] = {"container_fs_reads_bytes_total", "Bytes read from the device."},
        [KUBELET_WRITTEN_BYTES] = {"container_fs_writes_bytes_total",
                                   "Bytes written to the device."},
    };
    char labels[LABELS_MAX];

    for (int v = 0; v < KUBELET_IO_COUNTS; v++) {
        metrics_head(to, series[v][0], "counter", series[v][1]);
        for (size_t i = 0; i < node->n_pods; i++) {
            for (size_t j = 0; j < node->pods[i].n_containers; j++) {
                const struct kubelet_container_usage *c = &node->pods[i].containers[j];

                (void)container_labels(&node->pods[i], c, true, labels);
                for (const struct kubelet_io *io = c->io; io != NULL; io = io->next) {
                    buf_printf(to, "%s{%s,device=\"%s\"} %" PRIu64 " %" PRId64 "\n", series[v][0],
                               labels, io->device, io->counts[v], c->usage.at_ms);
                }
            }
        }
    }
}

/* --- pressure --------------------------------------------------------------------------------- */

struct stall_series {
    const char *name;
    int resource;
    bool is_full;
};

static void write_stall(struct buf *to,
                        const struct stall_series *s,
                        const char *labels,
                        const struct kubelet_psi all[KUBELET_PSI_COUNT],
                        int64_t at_ms)
{
    const uint64_t second_us = 1000000;
    const struct kubelet_psi *p = &all[s->resource];
    uint64_t us = s->is_full ? p->full.total_us : p->some.total_us;

    if (p->is_known) {
        buf_printf(to, "%s{%s} %" PRIu64 ".%06" PRIu64 " %" PRId64 "\n", s->name, labels,
                   us / second_us, us % second_us, at_ms);
    }
}

static void write_pressure(struct buf *to, const struct kubelet_node_usage *node)
{
    static const struct stall_series series[] = {
        {"container_pressure_cpu_stalled_seconds_total", KUBELET_PSI_CPU, true},
        {"container_pressure_cpu_waiting_seconds_total", KUBELET_PSI_CPU, false},
        {"container_pressure_memory_stalled_seconds_total", KUBELET_PSI_MEMORY, true},
        {"container_pressure_memory_waiting_seconds_total", KUBELET_PSI_MEMORY, false},
        {"container_pressure_io_stalled_seconds_total", KUBELET_PSI_IO, true},
        {"container_pressure_io_waiting_seconds_total", KUBELET_PSI_IO, false},
    };
    char labels[LABELS_MAX];

    for (const struct stall_series *s = series; s < series + ARRAY_LEN(series); s++) {
        metrics_head(to, s->name, "counter",
                     s->is_full ? "Seconds in which all active tasks waited for the resource."
                                : "Seconds in which some task waited for the resource.");
        write_stall(to, s, "id=\"/\"", node->pressure, node->usage.at_ms);
        for (size_t i = 0; i < node->n_pods; i++) {
            for (size_t j = 0; j < node->pods[i].n_containers; j++) {
                const struct kubelet_container_usage *c = &node->pods[i].containers[j];

                (void)container_labels(&node->pods[i], c, true, labels);
                write_stall(to, s, labels, c->pressure, c->usage.at_ms);
            }
        }
    }
}

/* --- /metrics/cadvisor ------------------------------------------------------------------------ */

void kubelet_usage_cadvisor(struct buf *to, const struct kubelet_node_usage *node)
{
    static const struct series series[] = {
        {"container_cpu_usage_seconds_total", "counter", "Cumulative cpu time consumed in seconds.",
         CPU},
        {"container_fs_usage_bytes", "gauge",
         "Number of bytes that are consumed by the container on this filesystem.", WRITTEN},
        {"container_last_seen", "gauge", "When it was last measured, in seconds since 1970.", SEEN},
        {"container_memory_rss", "gauge", "Size of RSS in bytes.", RSS},
        {"container_memory_usage_bytes", "gauge",
         "Current memory usage in bytes, including all memory regardless of when it was accessed",
         USED},
        {"container_memory_working_set_bytes", "gauge", "Current working set in bytes.", WORKING},
        {"container_start_time_seconds", "gauge",
         "Start time of the container since unix epoch in seconds.", BEGAN},
    };

    for (size_t i = 0; i < ARRAY_LEN(series); i++) {
        metrics_head(to, series[i].name, series[i].type, series[i].help);
        write_value(to, &series[i], series[i].value == CPU ? "id=\"/\",cpu=\"total\"" : "id=\"/\"",
                    &node->usage, &node->disk, node->began_ms);
        write_containers(to, &series[i], node, true);
    }
    write_cgroups(to, node);
    write_io(to, node);
    if (node->pressure[KUBELET_PSI_CPU].is_known) {
        write_pressure(to, node);
    }
    write_network(to, node);
    metrics_head(to, "container_fs_limit_bytes", "gauge",
                 "Number of bytes that can be consumed by the container on this filesystem.");
    metrics_u64(to, "container_fs_limit_bytes", "id=\"/\"", node->disk.capacity_bytes);
    metrics_gauge(to, "machine_cpu_cores", "Number of logical CPU cores.", node->cpus);
    metrics_gauge(to, "machine_memory_bytes", "Amount of memory installed on the machine.",
                  (uint64_t)node->memory_bytes);
}
