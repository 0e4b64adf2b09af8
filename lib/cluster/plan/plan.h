/* The one description of a cluster: what a machine runs, with which flags, files and add-ons.
 * Pure: it reads no file, variable or clock. Results are scratch memory.
 *
 * docs/internals/local-and-installed.md must list whatever depends on `is_local`. */
#ifndef CLUSTER_PLAN_PLAN_H
#define CLUSTER_PLAN_PLAN_H

#include "cluster/plan/components.h"
#include "cluster/script/scratch.h"

#define PLAN_SERVICE_CIDR "10.96.0.0/16"
#define PLAN_DOMAIN       "cluster.local"
#define PLAN_SHIM         "containerd-shim-keelson-v1"
#define PLAN_SHIM_NEEDS                                                                            \
    "shim: keelson needs containerd 2, which Keelson's packages and archive include"
#define PLAN_PAUSE_IMAGE "docker.io/keelson/pause:1"
#define PLAN_DNS_IMAGE   "docker.io/keelson/kube-dns:1"
#define PLAN_COREFILE    "coredns.yaml" /* among the add-ons */
/* The names of the machine, in the pods and nodes of a local cluster. */
#define PLAN_HOST_NAME       "host.keelson.internal"
#define PLAN_HOST_ALIAS      "host.minikube.internal"
#define PLAN_HOST_ANNOTATION "keelson.io/host-address" /* on the DNS pod */
/* In the pki folder of a local cluster. */
#define PLAN_LOCAL_ENCRYPTION "keelson-encryption.yaml"

#define TRAEFIK_IMAGE "docker.io/library/traefik:v3.7.1"
/* Not kube-system: tools wait for all pods there, and an air-gapped site may lack the image. */
#define TRAEFIK_NAMESPACE "keelson-ingress"
/* The first release of the Gateway API that has all kinds that this Traefik watches. */
#define TRAEFIK_GATEWAY_API "1.5"

enum { PLAN_PROCESSES_MAX = 16, PLAN_STORE_METRICS_PORT = 2381 };

struct plan_local {
    const char *dir;
    const char *bin;
    unsigned port;       /* of the API server; others follow it */
    unsigned store_port; /* likewise */
    unsigned store_nodes;
    bool has_containers;        /* otherwise all nodes are simulated */
    yyjson_mut_val *variables;  /* the names of the KEELSON_* variables that are set */
    const char *bind_address;   /* of the API server, besides loopback; NULL or "": none */
    yyjson_mut_val *tls_sans;   /* further names in its certificate; may be NULL */
    yyjson_mut_val *node_names; /* that nodes with containers can have */
    const char *host_address;   /* behind PLAN_HOST_NAME */
    const char *registry;       /* that tools should push to; NULL: none */
    bool is_first_node;
    bool lacks_cgroups;
    const char *cgroup; /* of the node's pods */
};

struct plan_installed {
    const char *id;
    const char *pod_network;
    unsigned mtu;             /* of the network between the machines; 0: that of their interfaces */
    unsigned long memory_mib; /* 0: unknown */
    const char *virtual_address; /* "": none */
    const char *store_members;   /* at the store's first start; "": only this one */
    const char *store_state;     /* likewise; "": "existing" */
    const char *registry_tables; /* the end of containerd's configuration */
    long long restores;          /* how often the cluster was restored from a backup */
    const char *proxy_variables; /* for containerd, as lines of NAME=VALUE; NULL: none */
    const char *runtime_socket;  /* of the machine's own runtime; NULL: we run containerd */
    const char *default_handler; /* NULL: runc */
    yyjson_mut_val *handlers;    /* {NAME: PROGRAM}, besides runc */
    const char *dns_memory;      /* the request of a DNS pod; NULL or "": 70Mi */
    const char *server_label;    /* the value of the servers' label; NULL: "" */
    /* The encryption from before a migration: {providers, encrypts} for Secrets, and the entries
     * for `others`; or else `whole`, all entries. May be NULL. */
    yyjson_mut_val *inherited;
    yyjson_mut_val *servers; /* {NAME: ADDRESS} */
    const char *store_urls;  /* with commas between them; NULL: the store on this machine */
    bool lacks_store;        /* although it is a server */
    struct {
        bool is_used;
        bool has_ca;
        bool has_pair;
    } external_store;
    bool has_logind; /* which can delay a shutdown while the pods end */
    bool has_run_proxy;
    bool has_kubelet_certificate;
    bool has_proxy_certificate;
    bool has_private_cni; /* the usual folders cannot be used */
    bool has_tunnel;      /* some worker is behind NAT */
};

/* An installed server is also a node. A local control plane runs beside its nodes, and each of
 * them has a plan of its own. */
struct plan_settings {
    bool is_local;
    bool is_server;
    bool is_node;
    const char *name;
    const char *address;
    const char *second_address; /* of the other IP family; NULL: none */
    const char *pod_cidr;
    const char *service_cidr;
    const char *domain;
    yyjson_mut_val *flags;           /* the user's: user_flags.h */
    yyjson_mut_val *encryption_keys; /* list of {name, secret}; the first encrypts */
    yyjson_mut_val *addons;          /* {NAME: bool}; absent names have their default */
    const char *runc;
    const char *shim;     /* the program for handlers like runc; NULL: containerd's own */
    bool is_guest;        /* root only in a user namespace */
    bool may_lower_score; /* the OOM score of processes */
    struct plan_local local;
    struct plan_installed installed;
};

struct plan_process {
    enum component_id id;
    const char *name;     /* for our supervisor: "etcd-2", "kube-scheduler" */
    yyjson_mut_val *args; /* without the program */
    bool uses_proxy;      /* it reads HOST_PROXY_ENV */
};

struct plan {
    struct plan_process processes[PLAN_PROCESSES_MAX]; /* in the order of starting */
    size_t n_processes;
    yyjson_mut_val *files; /* {PATH: TEXT} */
    yyjson_mut_val
        *addons; /* {FILE NAME: YAML}, in the order of applying; "" for one that is off */
};

struct plan plan_make(const struct plan_settings *s);
/* The component's first process; NULL if it has none. */
const struct plan_process *plan_find(const struct plan *plan, enum component_id id);

/* Single facts of the plan, for those who need no more. */

/* How many processes the component has. A store inside the API server has none. */
unsigned plan_count(const struct plan_settings *s, enum component_id id);
struct plan_process
plan_process_of(const struct plan_settings *s, enum component_id id, unsigned member);
/* Where a component answers. `member` counts the stores of a local cluster from 0. */
unsigned plan_port(const struct plan_settings *s, enum component_id id, unsigned member);
const char *plan_process_name(enum component_id id, unsigned member);
/* Our encryption configuration. It is not among the files if the user has another. */
const char *plan_encryption_path(const struct plan_settings *s);
const char *plan_encryption_config(const struct plan_settings *s);
/* The store's URLs for the components on this machine, with commas between them. */
const char *plan_store_urls(const struct plan_settings *s);
/* The address number `n` of the first service range: 1 is the API server, 10 is DNS. */
const char *plan_service_address(const char *range, unsigned n);
/* The folders with CNI plugins and with their configuration. */
const char *plan_cni_bin(bool is_private);
const char *plan_cni_conf(bool is_private);
/* addons.c: whether the setting `addons` has this one on. */
bool plan_has_addon(yyjson_mut_val *addons, const char *name);
/* Its default depends on the kind of cluster. */
bool plan_has_ingress(const struct plan_settings *s);
/* addons.c: false, after printing why, if one is on that a local cluster cannot have. */
bool plan_check_local_addons(yyjson_mut_val *addons);
/* addons.c: like `plan.addons`, for those that each start of a local cluster applies or removes. */
yyjson_mut_val *plan_managed_addons(const struct plan_settings *s);
/* addons.c: a pod's `affinity`, in JSON, that keeps it off simulated nodes. */
const char *plan_affinity_for_containers(const struct plan_settings *s);
/* addons.c: the Corefile with the machine's names at `address`, except for a name that the user
 * has configured in another way. */
const char *plan_corefile_with_host(const char *corefile, const char *address);
/* files.c: the name that nodes expect in an API server's certificate after so many restores.
 * Servers from before the last one lack it. */
const char *plan_server_name(long long restores);
/* files.c: `cluster` and `user` are the fields of these two mappings, as "key: value, ...". */
const char *plan_kubeconfig(const char *cluster, const char *user);

#endif
