/* The settings and options that a kubelet runs with. The program fills them in. */
#ifndef KUBELET_OPTIONS_H
#define KUBELET_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "kube/node/kubelet/shutdown.h"
#include "kube/node/kubelet/thresholds.h"
#include "flags/process_flags.h"

/* What a KubeletConfiguration can say, and flags, too. Texts are borrowed from the arena or from
 * argv; lists have commas. */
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
    bool rotate_certificates; /* the node's certificate is renewed in time */
    bool server_bootstrap;    /* the cluster signs that of the port */
    bool anonymous;           /* those who do not say who they are may ask, too */
    bool token_webhook;       /* tokens are reviewed by the API server */
    bool always_allow;        /* whoever is known may do everything */
    bool node_logs;           /* /logs/ serves /var/log */
    uint32_t token_ms;        /* how long its answers hold: about tokens, */
    uint32_t allowed_ms;      /* about what is allowed, */
    uint32_t denied_ms;       /* and what is not */
    const char *cgroup_root;
    const char *cgroup_driver;
    bool cgroups_per_qos;     /* false: pods have no cgroup of the kubelet's */
    bool enforce_allocatable; /* that of all pods leaves the reserves to others */
    const char *static_pods;  /* folder; NULL: none */
    const char *runtime_endpoint;
    unsigned max_pods;
    uint32_t lease_s;
    uint32_t status_ms; /* between two looks at the node */
    uint32_t report_ms; /* between two reports if nothing has changed */
    uint32_t file_check_ms;
    uint32_t sync_ms;  /* until volumes have what has changed in their objects */
    int64_t log_bytes; /* a container's log is rotated when it is longer */
    unsigned log_files;
    unsigned image_high_percent; /* images are removed when their disk is fuller */
    unsigned image_low_percent;  /* until it is no fuller than this */
    uint32_t image_min_age_ms;
    const char *kube_reserved; /* "cpu=100m,memory=1Gi" */
    const char *system_reserved;
    struct kubelet_eviction_texts eviction;
    struct kubelet_thresholds thresholds; /* what they say; settings_check */
    uint32_t pressure_ms;                 /* for which a pressure is told after it has gone */
    unsigned eviction_grace_s;            /* the most that a pod gets at a soft threshold */
    const char *unsafe_sysctls;           /* "kernel.msg*,net.core.somaxconn" */
    const char *provider_id;              /* how a cloud names this machine */
    unsigned pods_per_core;               /* 0: max_pods alone counts */
    unsigned status_images;               /* that the node's status lists */
    int64_t pids_max;                     /* of a pod; 0: no limit */
    bool cpu_quota;                       /* limits of CPUs are enforced, */
    uint32_t cpu_period_ms;               /* over this time */
    bool seccomp_default;                 /* the runtime's profile for who asks for none */
    bool register_node;
    bool protect_kernel; /* these three: host.h */
    bool fail_swap_on;
    bool fail_cgroup_v1;
    bool util_chains;
    unsigned event_qps;                       /* 0: no limit */
    unsigned event_burst;                     /* 0: the default */
    int64_t oom_score;                        /* of the kubelet itself; LIMITS_OOM_KEEP */
    unsigned max_open_files;                  /* likewise; 0: as many as it may have */
    uint32_t log_check_ms;                    /* between two looks at the size of logs */
    const char *file_gates;                   /* "A=true,B=false" */
    const char *flag_gates;                   /* likewise, and they win */
    struct process_flags process;             /* logging and TLS; settings_check */
    struct kubelet_shutdown_periods shutdown; /* 0: pods end with the machine */
};

/* What only the command line can say. */
struct kubelet_options {
    const char *kubeconfig;
    const char *bootstrap_kubeconfig; /* NULL: the node has an identity */
    const char *cert_dir;             /* NULL: ROOT_DIR/pki */
    const char *config;
    const char *hostname;
    const char *node_ip;
    const char *root_dir;
    const char *log_dir;       /* of the containers' output */
    const char *sandbox_image; /* never removed */
    const char *labels;        /* "a=b,c=d" */
    const char *taints;        /* "key=value:NoSchedule,..." */
    const char *authorization_mode;
    const char *fail_swap_on;   /* "true"; may be a word of its own */
    const char *cloud_provider; /* "external": another program completes the node */
    bool check;                 /* the configuration, and no more */
    bool version;
    struct kubelet_settings settings;
    /* Appends the body of /configz. KVS_E_NOMEM. */
    int (*write_settings)(const struct kubelet_settings *s, struct buf *to);
};

#endif
