/* Resource usage of a node, its pods and their containers, for monitoring clients. Any thread. */
#ifndef KUBE_KUBELET_USAGE_H
#define KUBE_KUBELET_USAGE_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "kube/access/auth/answer_cache.h"

/* In the order of /proc/net/dev. */
enum kubelet_link_count {
    KUBELET_LINK_BYTES,
    KUBELET_LINK_PACKETS,
    KUBELET_LINK_ERRORS,
    KUBELET_LINK_DROPPED,
    KUBELET_LINK_COUNTS,
};

struct kubelet_usage {
    int64_t at_ms;          /* when it was measured, since 1970 */
    uint64_t cpu_ns;        /* since the start */
    uint64_t used_bytes;    /* memory, including the page cache */
    uint64_t working_bytes; /* without inactive cached files */
    uint64_t rss_bytes;     /* without any cached files */
    uint64_t nano_cores;    /* recent CPU usage: kubelet_usage_rate */
    bool has_rate;
    bool is_absent; /* there are no figures, only the time: the container has no cgroup */
};

/* A file system, or a directory tree on one. */
struct kubelet_disk {
    uint64_t capacity_bytes;
    uint64_t available_bytes;
    uint64_t used_bytes;
    uint64_t inodes;
    uint64_t inodes_free;
    uint64_t inodes_used;
    bool is_known;
};

/* A network interface; counters are cumulative. */
struct kubelet_link {
    char name[32];
    uint64_t received[KUBELET_LINK_COUNTS];
    uint64_t sent[KUBELET_LINK_COUNTS];
};

struct kubelet_links {
    struct kubelet_link *items;
    size_t n;
};

struct kubelet_volume_usage {
    const char *name;
    const char *path;  /* on the node */
    const char *claim; /* its name; NULL: it is not claimed */
    bool is_elsewhere; /* not in the node's ephemeral storage: in memory, claimed or CSI */
    struct kubelet_disk disk;
};

/* Values from the files of a cgroup. */
enum kubelet_cgroup_value {
    KUBELET_CFS_PERIODS, /* these three only with a CPU limit */
    KUBELET_CFS_THROTTLED,
    KUBELET_CFS_THROTTLED_NS,
    KUBELET_CACHE_BYTES,
    KUBELET_SWAP_BYTES,
    KUBELET_OOM_KILLS,
    KUBELET_CPU_QUOTA_US, /* only with a CPU limit */
    KUBELET_CPU_PERIOD_US,
    KUBELET_CPU_SHARES,
    KUBELET_MEMORY_LIMIT_BYTES, /* these three are 0 without a limit */
    KUBELET_SWAP_LIMIT_BYTES,
    KUBELET_RESERVATION_BYTES,
    KUBELET_CPU_NS,
    KUBELET_CPU_USER_NS,
    KUBELET_CPU_SYSTEM_NS,
    KUBELET_USED_BYTES,
    KUBELET_PEAK_BYTES,
    KUBELET_LIMIT_HITS,
    KUBELET_RSS_BYTES,
    KUBELET_MAPPED_BYTES,
    KUBELET_ACTIVE_FILE_BYTES,
    KUBELET_INACTIVE_FILE_BYTES,
    KUBELET_PAGE_FAULTS,
    KUBELET_MAJOR_PAGE_FAULTS,
    KUBELET_PROCESSES,
    KUBELET_THREADS,
    KUBELET_CGROUP_VALUES,
};

struct kubelet_cgroup_usage {
    uint64_t values[KUBELET_CGROUP_VALUES];
    bool is_known[KUBELET_CGROUP_VALUES];
    bool limits_swap; /* tells a limit of 0 from none */
};

enum {
    KUBELET_READS,
    KUBELET_WRITES,
    KUBELET_READ_BYTES,
    KUBELET_WRITTEN_BYTES,
    KUBELET_IO_COUNTS
};

/* A container's cumulative use of one block device. */
struct kubelet_io {
    struct kubelet_io *next;
    char device[40]; /* "/dev/sda", or "8:0" if its name is not known */
    uint64_t counts[KUBELET_IO_COUNTS];
};

enum { KUBELET_PSI_CPU, KUBELET_PSI_MEMORY, KUBELET_PSI_IO, KUBELET_PSI_COUNT };

struct kubelet_stall {
    uint64_t total_us;
    double percent[3]; /* of the last 10, 60 and 300 seconds */
};

/* For how long some or all tasks of a cgroup have waited for a resource. */
struct kubelet_psi {
    struct kubelet_stall some;
    struct kubelet_stall full;
    bool is_known;
};

struct kubelet_container_usage {
    const char *name;
    const char *id;
    const char *image;
    int64_t began_ms;
    struct kubelet_usage usage;  /* at_ms is 0 until it is known */
    struct kubelet_disk written; /* its writable layer */
    const char *log_path;        /* the directory; NULL: do not measure disks */
    struct kubelet_disk logs;
    struct kubelet_cgroup_usage cgroup;
    struct kubelet_io *io;
    struct kubelet_psi pressure[KUBELET_PSI_COUNT];
};

struct kubelet_pod_usage {
    const char *namespace;
    const char *name;
    const char *uid;
    int64_t began_ms;
    struct kubelet_container_usage *containers; /* those that run */
    size_t n_containers;
    struct kubelet_usage usage; /* of its cgroup, or else of all of them: kubelet_usage_add */
    struct kubelet_cgroup_usage cgroup;
    const char *sandbox_id;
    struct kubelet_links links; /* of its own network */
    struct kubelet_volume_usage *volumes;
    size_t n_volumes;
    const char *hosts_path; /* its /etc/hosts, which containers can write; NULL like log_path */
    struct kubelet_disk hosts;
    const char *cgroup_path; /* NULL: do not read cgroups */
    struct kubelet_psi pressure[KUBELET_PSI_COUNT];
};

struct kubelet_node_usage {
    const char *name;
    unsigned cpus;
    int64_t memory_bytes;
    int64_t began_ms;
    struct kubelet_usage usage;
    struct kubelet_cgroup_usage cgroup; /* machine_paging */
    int64_t max_pids;                   /* 0: unknown */
    int64_t used_pids;
    struct kubelet_container_usage system[2]; /* the cgroups of the kubelet and of all pods */
    bool is_incomplete;                       /* a running container could not be measured */
    bool runtime_is_silent;                   /* it was asked, and answered for no pod */
    struct kubelet_disk disk;                 /* holds the kubelet's directory */
    struct kubelet_disk images;               /* the runtime's; usage is that of the images */
    struct kubelet_links links;
    struct kubelet_pod_usage *pods;
    size_t n_pods;
    struct kubelet_psi pressure[KUBELET_PSI_COUNT];
};

/* Adds a container's usage to its pod's. */
void kubelet_usage_add(struct kubelet_usage *sum, const struct kubelet_usage *more);

/* Sets the CPU rate since the previous measurement of `id`, if there is one in the cache `before`.
 * Within a second of that measurement it repeats the previous rate. */
void kubelet_usage_rate(struct kube_answer_cache *before,
                        const char *id,
                        struct kubelet_usage *usage);

/* Parses /proc/net/dev, skipping loopback, veth and docker interfaces. The items are in `arena`. */
struct kubelet_links kubelet_usage_links(const char *text, struct arena *arena);

/* Appends the content of a cgroup's file; nothing if it cannot be read. */
typedef void
kubelet_cgroup_read_fn(void *ctx, const char *controller, const char *name, struct buf *to);

/* Reads a cgroup of `version` 1 or 2. Values missing from its files are marked unknown. */
void kubelet_usage_cgroup(int version,
                          kubelet_cgroup_read_fn *read_file,
                          void *ctx,
                          struct kubelet_cgroup_usage *ret_usage);

/* Sets the CPU time and the memory in `ret_usage`. False if the cgroup has none, as when a runtime
 * keeps the container in a virtual machine. */
bool kubelet_usage_of_cgroup(const struct kubelet_cgroup_usage *cgroup,
                             int64_t at_ms,
                             struct kubelet_usage *ret_usage);

/* The devices that a cgroup has used, by their numbers. The list is in `arena`. */
struct kubelet_io *
kubelet_usage_io(int version, kubelet_cgroup_read_fn *read_file, void *ctx, struct arena *arena);

/* Reads the pressure files of a cgroup of version 2. */
void kubelet_usage_pressure(kubelet_cgroup_read_fn *read_file,
                            void *ctx,
                            struct kubelet_psi ret[KUBELET_PSI_COUNT]);

/* True if `name`, a directory in a pod's cgroup, is the cgroup of the container `id`. */
bool kubelet_usage_is_cgroup_of(const char *name, const char *id);

/* Each appends a complete response: /stats/summary (KVS_E_NOMEM), /metrics/resource,
 * /metrics/cadvisor. */
KVS_MUST_USE int kubelet_usage_summary(struct buf *to, const struct kubelet_node_usage *node);
void kubelet_usage_resource(struct buf *to, const struct kubelet_node_usage *node);
void kubelet_usage_cadvisor(struct buf *to, const struct kubelet_node_usage *node);

#endif
