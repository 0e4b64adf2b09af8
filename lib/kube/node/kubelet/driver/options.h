/* The settings and options that a kubelet runs with. The program fills them in. */
#ifndef KUBELET_OPTIONS_H
#define KUBELET_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "kube/node/kubelet/node/shutdown.h"
#include "kube/node/kubelet/resources/numa_hints.h"
#include "kube/node/kubelet/resources/thresholds.h"
#include "flags/process_flags.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/gates.h"

#define KUBELET_VOLUME_PLUGIN_DIR "/usr/libexec/kubernetes/kubelet-plugins/volume/exec/"

/* The options of the CPU manager, and the settings of the memory and topology managers. */
struct kubelet_placement {
    bool whole_cores;
    bool across_numa;
    bool strict_reservation;
    bool by_cache;
    bool pins_memory;
    enum kubelet_numa_policy numa_policy;
    bool aligns_pods; /* not each container by itself */
    bool prefers_closest;
    unsigned numa_nodes_max;
};

/* Settings from the KubeletConfiguration and from flags. Strings are borrowed from the arena or
 * from argv. Lists are separated by commas. */
struct kubelet_settings {
    struct arena arena;
    const char *cluster_dns;
    const char *cluster_domain;
    const char *resolv_conf;
    const char *address;
    unsigned port;
    const char *healthz_address;
    unsigned healthz_port;
    const char *client_ca_file;
    const char *cert_file;
    const char *key_file;
    bool rotate_certificates; /* renew the client certificate */
    bool server_bootstrap;    /* the cluster signs the serving certificate */
    bool anonymous;           /* accept requests without credentials */
    bool token_webhook;       /* tokens are reviewed by the API server */
    bool always_allow;        /* authorize every request */
    bool node_logs;           /* /logs/ serves /var/log */
    bool log_query;           /* and the journal */
    uint32_t token_ms;        /* cache lifetimes: of token reviews, */
    uint32_t allowed_ms;      /* of allowed requests, */
    uint32_t denied_ms;       /* and of denied requests */
    const char *cgroup_root;
    const char *cgroup_driver;
    bool cgroups_per_qos;     /* false: the kubelet creates no cgroups */
    bool enforce_allocatable; /* the cgroup of all pods excludes the reservations */
    const char *static_pods;  /* directory; NULL: none */
    const char *runtime_endpoint;
    uint32_t runtime_request_ms;
    const char *volume_plugin_dir; /* NULL or empty: KUBELET_VOLUME_PLUGIN_DIR */
    unsigned max_pods;
    uint32_t lease_s;
    uint32_t status_ms; /* interval of node status checks */
    uint32_t report_ms; /* interval of reports while the status is unchanged */
    uint32_t file_check_ms;
    uint32_t sync_ms;  /* interval of volume refreshes */
    int64_t log_bytes; /* size at which a container's log is rotated */
    unsigned log_files;
    unsigned image_high_percent; /* disk usage that starts image garbage collection */
    unsigned image_low_percent;  /* disk usage that ends it */
    uint32_t image_min_age_ms;
    const char *image_max_age; /* a duration that may exceed 32 bits */
    int64_t image_max_age_ms;  /* 0: none */
    uint32_t restart_max_ms;   /* the longest back-off of a restart */
    const char *kube_reserved; /* "cpu=100m,memory=1Gi" */
    const char *system_reserved;
    struct kubelet_eviction_texts eviction;
    struct kubelet_thresholds thresholds; /* parsed by settings_check */
    uint32_t pressure_ms;                 /* a pressure is reported this long after it ends */
    unsigned eviction_grace_s;            /* maximum grace period of a soft eviction */
    const char *unsafe_sysctls;           /* "kernel.msg*,net.core.somaxconn" */
    const char *taints;                   /* as in struct kubelet_options, which overrides them */
    const char *provider_id;              /* the cloud's ID of this machine */
    unsigned pods_per_core;               /* 0: only max_pods applies */
    unsigned status_images;               /* maximum number in the node's status */
    int64_t pids_max;                     /* per pod; 0: no limit */
    bool cpu_quota;                       /* enforce CPU limits */
    uint32_t cpu_period_ms;               /* the CFS period */
    bool seccomp_default;                 /* RuntimeDefault if a pod sets no profile */
    const char *swap_behavior;            /* "", NoSwap or LimitedSwap */
    bool limited_swap;                    /* settings_check */
    const char *memory_reservation;       /* None or TieredReservation */
    bool protects_memory;                 /* settings_check */
    double memory_throttling;             /* 0: none */
    const char *cpu_policy;               /* none or static */
    const char *reserved_cpus;            /* "0,2-3"; they replace the cpu of both reservations */
    const char *cpu_options;              /* "a=true,b=false" */
    const char *numa_policy;
    const char *numa_scope;
    const char *numa_options;
    const char *memory_policy;
    struct kubelet_placement placement; /* these five, parsed by settings_check */
    int64_t reserved_memory[KUBELET_NUMA_MAX];
    uint32_t cpu_reconcile_ms;
    int64_t ids_per_pod;        /* in a user namespace */
    const char *pull_policy;    /* for kubelet_pull_must_verify */
    const char *pull_allowlist; /* likewise */
    const char *emulated_version;
    struct kube_gates gates;
    bool register_node;
    bool merge_eviction; /* evictionHard adds to the defaults */
    bool protect_kernel; /* these three: server/kubelet/host.h */
    bool fail_swap_on;
    bool fail_cgroup_v1;
    bool single_process_oom_kill; /* always true with cgroup v1 */
    bool util_chains;
    unsigned event_qps;                       /* 0: no limit */
    unsigned event_burst;                     /* 0: the default */
    int64_t oom_score;                        /* of the kubelet itself; LIMITS_OOM_KEEP */
    unsigned max_open_files;                  /* of the kubelet itself; 0: the hard limit */
    uint32_t log_check_ms;                    /* interval of log size checks */
    const char *file_gates;                   /* "A=true,B=false" */
    const char *flag_gates;                   /* these override file_gates */
    struct process_flags process;             /* logging and TLS; settings_check */
    struct kubelet_shutdown_periods shutdown; /* 0: no graceful shutdown */
};

/* Options that only the command line can set. */
struct kubelet_options {
    const char *kubeconfig;
    const char *bootstrap_kubeconfig; /* NULL: no TLS bootstrapping */
    const char *cert_dir;             /* NULL: ROOT_DIR/pki */
    const char *config;
    const char *config_dir;      /* drop-in files; NULL: none */
    const char *provider_config; /* of image credential providers; NULL: none */
    const char *provider_dir;    /* their programs */
    yyjson_mut_val *providers;   /* provider.h; a list in the settings' arena, or NULL */
    const char *hostname;
    const char *node_ip;
    const char *root_dir;
    const char *log_dir;          /* for container logs */
    const char *sandbox_image;    /* never removed */
    const char *pinned_images;    /* file with more images that are never removed; NULL: none */
    bool containers_share_cgroup; /* the runtime's CPU and memory figures are not theirs */
    const char *labels;           /* "a=b,c=d" */
    const char *taints;           /* "key=value:NoSchedule,..." */
    const char *authorization_mode;
    const char *fail_swap_on;   /* a string, so "--fail-swap-on true" works */
    const char *cloud_provider; /* "external": a cloud controller initializes the node */
    unsigned pods_per_shim;     /* runtime/shims.h */
    bool check;                 /* check the configuration and exit */
    bool version;
    unsigned poll_factor; /* a simulator polls this many times less often; no flag sets it */
    int ports_socket;     /* to the child of rpc/front.h; borrowed */
    int parser_socket;    /* to that of parser/parser.h; likewise */
    struct kubelet_settings settings;
    /* Appends the body of /configz. KVS_E_NOMEM. */
    int (*write_settings)(const struct kubelet_settings *s, struct buf *to);
};

#endif
