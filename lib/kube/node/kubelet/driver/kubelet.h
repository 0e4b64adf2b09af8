/* The process: one node's agent.
 *
 *   API server --watch--> pods.c --> pod.c: kubelet_worker_step --> effects --> carry.c --> runtime
 *        ^                               ^   `--> events, status                  |
 *        `------- status, lease ---------|--- answers <---------------------------+
 *                 node.c                 `--- runtime.c: what has changed by itself, once a second
 *
 * What is to be done is decided in lib/kube/node/kubelet; here it is carried out. One thread. */
#ifndef KUBELET_KUBELET_H
#define KUBELET_KUBELET_H

#include "base/list.h"
#include "base/log.h"
#include "base/metrics_family.h"
#include "kube/node/kubelet/driver/node/certificate.h"
#include "kube/object/cache/keymap.h"
#include "kube/storage/client/client.h"
#include "kube/storage/client/reflect.h"
#include "kube/access/admission/amounts.h"
#include "kube/control/runner/events.h"
#include "kube/access/auth/answer_cache.h"
#include "kube/node/kubelet/cri/config.h"
#include "kube/node/kubelet/cri/cri.h"
#include "kube/node/kubelet/eviction.h"
#include "kube/node/kubelet/images.h"
#include "kube/node/kubelet/lookup.h"
#include "kube/node/kubelet/resources.h"
#include "kube/node/kubelet/shutdown.h"
#include "kube/node/kubelet/variables.h"
#include "kube/node/kubelet/worker.h"
#include "kube/api/relay/relay.h"
#include "kube/object/schema/version.h"
#include "loop/loop.h"
#include "kube/node/kubelet/driver/node/machine.h"
#include "kube/node/kubelet/driver/runtime/retries.h"
#include "kube/node/kubelet/driver/options.h"
#include "kube/node/kubelet/driver/runtime/support.h"

struct kubelet;
struct logind;
struct prober;
struct rpc_server;
struct static_pod;
struct tls_context;

/* --- api.c: requests to the API server -------------------------------------------------------- */

typedef void api_answer_fn(void *ctx, const struct kube_call *call);

/* `path` and `body` are copied and cleared. `answer` comes exactly once, later; also if there is no
 * memory. `type` NULL: JSON. */
void api_send(struct kubelet *k,
              const char *method,
              const char *type,
              struct buf *path,
              struct buf *body,
              api_answer_fn *answer,
              void *ctx);

#define API_MERGE "application/strategic-merge-patch+json"

/* --- pod.c: one pod --------------------------------------------------------------------------- */

/* Somebody who waits for what a pod needs of the API server. */
struct references_wait {
    struct list node;
    void (*done)(struct references_wait *w);
};

/* measures.h */
struct pod_timing {
    const char *operation; /* what its worker is busy with; NULL: nothing */
    uint64_t since_ns;     /* of that */
    bool has_worked;
    bool has_started; /* it has been seen in a phase after Pending */
};

struct pod {
    struct kubelet *kubelet;
    struct list node;    /* of kubelet->pods */
    struct kvs_view key; /* "namespace/name" */
    yyjson_mut_doc *doc; /* the object, as it was seen last */
    struct kubelet_worker *worker;
    struct loop_timer timer;
    unsigned n_holds;  /* calls that will answer to it */
    uint64_t acted_ms; /* when the last of them did, on the loop's clock */
    uint64_t born_ms;  /* when it came, likewise */
    struct pod_timing timing;
    bool listed; /* seen in the list that is being read */
    bool known;  /* the runtime has said what it has of it */
    bool reporting;
    bool deleting_object;
    bool gone;               /* the API server has it no more */
    struct static_pod *file; /* that it comes from; NULL: the API server has bound it */
    char *process;           /* the state of who runs it in our place; NULL: it is ours */
    char *process_log;       /* where that writes its output; NULL likewise */
    struct list references;  /* what it needs of the API server; references.c */
    struct list references_waiters;
    unsigned references_pending; /* requests under way */
    struct loop_task references_task;
    struct loop_timer references_timer;
    struct loop_timer refresh; /* of volumes that are made of objects */
    struct references_wait refresh_wait;
    struct prober *probers; /* NULL: it has no probes */
    size_t n_probers;       /* of each container that it began with */
    bool removing;          /* the last of it is being removed from the node */
    bool released;          /* its own volumes have been freed */
    bool has_cgroup;        /* this process has set its limits */
    bool growing;           /* its volumes may be: csi_grow.c */
    bool publishing;        /* its volumes, again: csi_mount.c */
    bool admitted;          /* the node has taken it; admit.c */
    bool asking_node;
    bool node_was_asked; /* for its labels, on behalf of this pod */
    bool makes_room;     /* ends for a critical pod */
    bool checking_sandbox;
    bool keeps_sandbox; /* though the runtime can start nothing in it any more */
};

/* Borrows nothing of `json`. `file` as in struct pod. NULL: out of memory, or it is no pod that can
 * run. */
struct pod *
pod_new(struct kubelet *k, struct kvs_view key, struct kvs_view json, struct static_pod *file);
/* The API server's object has changed. */
void pod_update(struct pod *p, struct kvs_view json);
/* The mirror pod of one from a file has. */
void pod_see_mirror(struct pod *p, struct kvs_view json);
/* The object is gone: what runs is stopped, and the pod frees itself. */
void pod_forget(struct pod *p);
/* Keep the pod allocated while a callback for it is pending. Step it after the release. */
void pod_hold(struct pod *p);
void pod_release(struct pod *p);

/* Does what is due. May free a pod that is gone and not held. */
void pod_step(struct pod *p);
void pod_free(struct pod *p);

static inline yyjson_mut_val *pod_object(const struct pod *p)
{
    return yyjson_mut_doc_get_root(p->doc);
}

/* The object of a container, by its place in the worker. */
yyjson_mut_val *pod_container(const struct pod *p, int at);

/* An event about it, or about one of its containers. */
void pod_event(struct pod *p, int container, bool warning, const char *reason, const char *message);

/* Stops a container that is not well; `message` says so to people. `grace_s` -1: the pod's. */
void pod_kill(struct pod *p, int container, const char *message, int64_t grace_s);

/* Ends it for a reason that is none of its own. */
void pod_fail(struct pod *p, const struct kubelet_failure *failure);

/* Answers an effect, and goes on. */
void pod_answer(struct pod *p, const struct kubelet_answer *answer);

/* --- admit.c: may it run here? ---------------------------------------------------------------- */

/* False: that is not known yet, and the pod steps again when it is. A pod that may not has failed
 * then. */
bool admit_pod(struct pod *p);

/* --- carry.c: effects ------------------------------------------------------------------------- */

/* Begins what is to be done; pod_answer follows, later. */
void carry_out(struct pod *p, const struct kubelet_effect *effect);
/* Has the runtime tell all of a container; the worker sees it. */
void carry_inspect(struct pod *p, int container, const char *id);

/* --- references.c: configMaps, secrets, tokens, claims ------------------------------------------
 */

enum reference_kind {
    REFERENCE_CONFIG_MAP,
    REFERENCE_SECRET,
    REFERENCE_CLAIM,
    REFERENCE_VOLUME, /* that a claim is bound to */
    REFERENCE_TOKEN,
    REFERENCE_RUNTIME_CLASS,
    REFERENCE_KINDS,
};

void references_init(struct pod *p);
void references_fini(struct pod *p);
/* Has all that the pod refers to read; `done` comes once, later, whatever has become of that. */
void references_fetch(struct pod *p, struct references_wait *w);
/* The next fetch reads configMaps and secrets again, however fresh they are. */
void references_expire(struct pod *p);
struct kubelet_lookup references_lookup(struct pod *p);
/* One of them as it is known; NULL: there is none. KVS_E_UNAVAILABLE: nobody has told. */
KVS_MUST_USE int references_object(const struct pod *p,
                                   enum reference_kind kind,
                                   struct kvs_view name,
                                   yyjson_mut_val **ret_object,
                                   struct buf *why);
/* Asks for a token of the pod's service account, for whoever keeps it himself. */
void references_request_token(const struct pod *p,
                              struct kvs_view audience,
                              int64_t expiration_s,
                              api_answer_fn *answer,
                              void *ctx);
/* Without data: there is none, and `ret_why` says why. */
struct kvs_view references_token(const struct pod *p,
                                 struct kvs_view audience,
                                 int64_t expiration_s,
                                 const char **ret_why);

/* --- plugins.c, csi_*.c: storage drivers; csi.h ------------------------------------------------
 */

struct csi_state {
    struct list plugins;     /* struct plugin, of csi.h */
    struct loop_timer scan;  /* for their sockets */
    struct loop_timer retry; /* of telling the API server */
    struct loop_task look;   /* whether volumes are attached */
    bool syncing;
    bool again;           /* something has changed meanwhile */
    struct list turns;    /* struct csi_turn: volumes that are being mounted or unmounted */
    struct list mounts;   /* struct csi_mounts: of pods that begin */
    struct list releases; /* struct csi_release: of pods that have ended */
};

/* --- services.c ------------------------------------------------------------------------------- */

KVS_MUST_USE int services_open(struct kubelet *k);
void services_close(struct kubelet *k);
/* All of them; the list is `arena`'s. KVS_E_NOMEM. */
KVS_MUST_USE int
services_of(struct kubelet *k, struct arena *arena, yyjson_mut_val ***ret_items, size_t *ret_n);

/* --- volumes.c, mounts.c, teardown.c: a pod's files ------------------------------------------- */

enum { PATH_BYTES = 1024 };

/* Folders of the pod, and its volumes. KVS_E_*: not now, `error` says why. */
KVS_MUST_USE int volumes_prepare(struct pod *p, struct kvs_error *error);
/* Before a container mounts the volume: sets it up if that has not been done here, as for a pod
 * that another kubelet has started, and brings its files up to date. Errors likewise. */
KVS_MUST_USE int volumes_ensure(struct pod *p, struct kvs_view name, struct kvs_error *error);
/* Objects that volumes are made of may have changed. */
void volumes_refresh(struct pod *p);
/* `next` is about to become the pod's object: new labels or annotations cause a refresh. */
void volumes_see(struct pod *p, yyjson_mut_val *next);
/* Its containers have stopped for good: frees its volumes. False: not all are unmounted yet. */
bool volumes_release(struct pod *p);
/* Removes all that a pod has on the node's disk; by its uid, since its object may be gone. */
void volumes_clean(struct kubelet *k, const char *uid);
/* The same for pods that nobody knows any more: they ended while there was no kubelet. */
void volumes_sweep(struct kubelet *k);
/* Where a volume is on the node, and whether containers may only read it, whatever they ask for. */
void volumes_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES]);
bool volumes_is_readonly(const struct pod *p, struct kvs_view name);
/* The supplemental groups of the claimed volumes that containers use, in `arena`. NULL: out of
 * memory. */
const int64_t *volumes_groups(const struct pod *p, struct arena *arena, size_t *ret_n);
/* The name by which Kubernetes' kubelet files a volume: for a claim that of its PersistentVolume.
 * `name` ends with a NUL; the result is borrowed from it or from the pod's supplies. */
const char *volumes_disk_name(struct pod *p, struct kvs_view name);
/* What a hostPath says of its path holds, or is made to. Errors likewise. */
KVS_MUST_USE int volumes_check_host(yyjson_mut_val *host, struct kvs_error *error);

/* What a container has mounted. `variables` are its environment. Errors likewise. */
KVS_MUST_USE int mounts_configure(struct pod *p,
                                  yyjson_mut_val *container,
                                  unsigned attempt,
                                  const struct kubelet_variables *variables,
                                  struct arena *arena,
                                  Cri__ContainerConfig *to,
                                  struct kvs_error *error);

/* --- message.c -------------------------------------------------------------------------------- */

/* Appends why the runtime says that a container has ended, and its last word. */
void message_read(const struct pod *p,
                  int container,
                  const Cri__ContainerStatus *c,
                  struct buf *to);

/* --- cgroups.c: what a pod may use -------------------------------------------------------------
 */

/* Limits all pods together, and their QoS classes. After capacity_open. */
void cgroups_open(struct kubelet *k);
void cgroups_close(struct kubelet *k);

/* `why` NULL: the pod may start. */
typedef void cgroups_done_fn(void *ctx, const char *why);

/* Makes the pod's cgroup, with its limits. `done` comes once, maybe at once. */
void cgroups_prepare(struct pod *p, cgroups_done_fn *done, void *ctx);
/* The same for a running pod that an earlier kubelet has started. */
void cgroups_adopt(struct pod *p);
void cgroups_clean(struct kubelet *k, const char *uid);
/* What is left of the memory limit of all pods together; INT64_MAX if there is none. */
int64_t cgroups_available_bytes(const struct kubelet *k);
/* How many processes and threads a pod has; 0 if that cannot be told. */
uint64_t cgroups_processes(const struct pod *p);

/* --- pods.c: which pods there are ------------------------------------------------------------- */

KVS_MUST_USE int pods_open(struct kubelet *k);
void pods_close(struct kubelet *k);
/* Each does what is due: something has come that they may have waited for. */
void pods_step(struct kubelet *k);
struct pod *pods_find(struct kubelet *k, const char *namespace, const char *name, const char *uid);

/* --- static.c: pods from files ---------------------------------------------------------------- */

void static_open(struct kubelet *k);
void static_close(struct kubelet *k);
/* An object of the API server that is a mirror pod is dealt with here; false for any other. */
bool static_on_object(struct kubelet *k, const struct kube_reflect_object *o);
bool static_on_deleted(struct kubelet *k, const struct kube_reflect_object *o);
/* The uid of the object that shows it; "": there is none yet. */
const char *static_mirror(const struct static_pod *s);

enum { STATIC_UID_BYTES = 33 };

/* Replaces `uid` if Kubernetes' kubelet has started this pod since `file` last changed. `prefix`
 * is "NAMESPACE_NAME_". */
void static_find_uid(const struct kubelet *k,
                     const char *file,
                     const char *prefix,
                     char uid[STATIC_UID_BYTES]);

/* --- supervised.c: static pods whose processes others run ------------------------------------- */

/* Reads from the pod whether it is one. */
void supervised_init(struct pod *p);
/* Looks at the process, in place of the runtime. */
void supervised_look(struct pod *p);

/* --- runtime.c: what there is in the runtime -------------------------------------------------- */

KVS_MUST_USE int runtime_open(struct kubelet *k, struct kvs_error *error);
void runtime_close(struct kubelet *k);
/* Looks now, not only when the second is over. */
void runtime_look(struct kubelet *k);

/* --- registries.c ----------------------------------------------------------------------------- */

/* The node's credentials by registry, from the first config.json or .dockercfg that is found; in
 * `arena`. NULL: there are none. */
yyjson_mut_val *registries_read(const struct kubelet *k, struct arena *arena);

/* --- rotation.c: the containers' output on disk ----------------------------------------------- */

void rotation_open(struct kubelet *k);
void rotation_close(struct kubelet *k);
/* The log of one run of a container. */
void rotation_path(const struct pod *p,
                   const char *container,
                   unsigned attempt,
                   char path[PATH_BYTES]);
/* The container begins to run: collectors of logs find its log by a link. */
void rotation_link(const struct pod *p, int container, unsigned attempt, const char *id);
/* The log of a container that is removed. */
void rotation_remove(const struct pod *p, const char *container, unsigned attempt);

/* --- images.c: those that nobody uses --------------------------------------------------------- */

void images_open(struct kubelet *k);
void images_close(struct kubelet *k);
/* Removes all of them, and what is left of containers whose pods are over. `done` comes once,
 * later, unless the kubelet stops. */
void images_reclaim(struct kubelet *k, void (*done)(struct kubelet *k));

/* --- eviction.c: when memory, disk or processes run short ------------------------------------- */

void eviction_open(struct kubelet *k);
void eviction_close(struct kubelet *k);

/* --- shutdown.c: pods end before their machine does ------------------------------------------- */

void shutdown_open(struct kubelet *k);
void shutdown_close(struct kubelet *k);

/* --- stats.c -------------------------------------------------------------------------------- */

typedef void stats_done_fn(struct kubelet *k, const struct kubelet_node_usage *node);

/* Measures the node and its pods, disks and all. `done` comes once, later; with NULL if that was
 * not possible. */
void stats_collect(struct kubelet *k, stats_done_fn *done);

/* --- node.c: the node as the API server sees it ----------------------------------------------- */

KVS_MUST_USE int node_open(struct kubelet *k);
void node_close(struct kubelet *k);
/* Its status is told now, not when it is due. */
void node_report_soon(struct kubelet *k);
/* Of what it runs short now: bits of enum kubelet_pressure. */
void node_set_pressures(struct kubelet *k, unsigned pressures);
/* The API server's object of it. */
void node_see(struct kubelet *k, struct kvs_view json);
void node_event(struct kubelet *k, bool warning, const char *reason, const char *message);

/* --- capacity.c: what it has for pods --------------------------------------------------------- */

/* KVS_E_INVALID, in words in `error`: more is reserved than there is; KVS_E_NOMEM. */
KVS_MUST_USE int capacity_open(struct kubelet *k, struct kvs_error *error);
void capacity_close(struct kubelet *k);

/* --- serve.c: 10248 and 10250 ----------------------------------------------------------------- */

KVS_MUST_USE int serve_open(struct kubelet *k, struct kvs_error *error);
void serve_close(struct kubelet *k);

/* --- the whole -------------------------------------------------------------------------------- */

struct node_state {
    struct machine machine;
    char uid[40];
    char runtime_name[32]; /* "containerd" */
    char runtime_version[64];
    char not_ready[512]; /* why; "": it is ready */
    int64_t began_ms;
    int64_t ready_since_ms;
    unsigned pressures;                           /* bits of enum kubelet_pressure */
    int64_t pressure_since_ms[KUBELET_PRESSURES]; /* when each became what it is */
    bool was_ready;
    bool was_ever_ready;
    bool asked; /* the runtime has said how it is */
    bool registered;
    bool reporting;
    bool report_again;    /* something has changed meanwhile that others wait for */
    uint64_t reported_ms; /* on the loop's clock */
    uint64_t reported;    /* a hash of what was told last */
    uint64_t reporting_hash;
    struct buf images;      /* JSON of the status' images */
    yyjson_mut_doc *object; /* as the API server has it, or as it will be registered */
    struct arena arena;     /* of the amounts */
    struct kube_amounts capacity;
    struct kube_amounts allocatable_amounts;
    yyjson_mut_doc *allocatable; /* the same, for the downward API */
    bool leasing;
    bool lease_exists;
    uint64_t lease_revision; /* 0: to be read or made */
    struct loop_timer report_timer;
    struct loop_timer lease_timer;
    struct kube_reflect *watch;
};

/* identity.h */
struct identity_state {
    char node[254];       /* NAME */
    char user[272];       /* "system:node:NAME" */
    const char *names[2]; /* that port 10250 is reached by */
    char dir[PATH_BYTES];
    struct certificate client;
    struct certificate server;
};

struct runtime_state {
    struct support support;
    struct loop_timer timer;
    bool looking;
    bool again;
    uint64_t swept_ms; /* when volumes_sweep has been; 0: not yet */
    bool removing;     /* a sandbox that is nobody's */
    struct retries retries;
    bool failing; /* the last look got no answer */
    uint64_t began_ms;
};

/* What the API server has said of those who ask on port 10250. */
struct access_state {
    struct kube_answer_cache users;  /* of tokens */
    struct kube_answer_cache rights; /* of reviews */
};

struct images_state {
    struct kubelet_images known;
    struct loop_timer timer;
    struct kubelet_image *removing;
    int64_t now_ms; /* of the last look */
    uint64_t excess_bytes;
    uint64_t freed_bytes;
    bool busy;
    bool all; /* who waits wants all unused ones to go */
    void (*reclaimed)(struct kubelet *k);
    struct arena arena; /* for what follows, between two answers */
    const char **used;  /* by containers */
    size_t n_used;
};

struct eviction_state {
    struct loop_timer timer;
    struct kubelet_eviction known;
    struct kubelet_observation observed[KUBELET_SIGNAL_COUNT];
    const struct kubelet_threshold *threshold; /* that something is being done about; NULL: none */
    bool reclaimed;                            /* unused images have gone for it */
    bool stuck;                                /* nothing is left to be done, and that was told */
    char image_path[PATH_BYTES];               /* of the runtime's; "": not known yet */
};

struct cgroups_state {
    struct kubelet_resources all; /* the limits of all pods together; capacity.c */
    int64_t burstable_shares;     /* as they were queued last */
    struct list changes;          /* the first is under way */
    struct loop_timer timer;
};

struct shutdown_state {
    struct logind *logind; /* NULL: nobody asked for it */
    struct loop_timer timer;
    struct kubelet_shutdown now;
};

/* measures.h */
struct measures_state {
    struct metrics_family starts;
    struct metrics_family work;
    struct metrics_family relists;
    struct metrics_family intervals;
    struct metrics_family evictions;
    uint64_t relist_ns; /* when the last one began; 0: none has */
};

struct kubelet {
    struct kubelet_options options;
    struct kubelet_settings settings;
    struct loop *loop;
    struct log *log;
    struct kube_client *client;
    struct kube_https *https; /* the watches' own connection */
    struct control_events *events;
    struct cri *cri;
    struct rpc_server *server;
    struct access_state access;
    struct kube_answer_cache measured; /* what was found when somebody asked for figures last */
    unsigned n_working;                /* worker threads, whose answers need what is here */
    unsigned n_removing;               /* those of them that delete files of pods */
    unsigned n_removed;                /* how many have begun to, for unique names */
    struct relay_set relays;           /* terminals and forwarded ports */
    struct tls_context *tls;
    struct tls_context *probe_tls; /* any certificate will do */
    struct node_state node;
    struct identity_state identity;
    struct runtime_state runtime;
    struct images_state images;
    struct eviction_state eviction;
    struct cgroups_state cgroups;
    struct shutdown_state shutdown;
    struct csi_state csi;
    struct measures_state measures;
    struct kube_keymap by_key;
    struct list pods; /* all, also those that are leaving */
    struct kube_reflect *pod_watch;
    bool pods_loaded;
    struct list handlers; /* probes and hooks that are running; handlers.c */
    struct list static_pods;
    struct loop_timer static_timer;
    struct loop_timer rotation_timer;
    bool static_loaded;      /* the folder has been read, or there is none */
    bool static_waiting;     /* for a pod of the same name to end */
    uint64_t static_seen;    /* how the folder looked when it was read last */
    uint64_t static_read_ms; /* on the loop's clock */
    struct kube_keymap services;
    struct kube_reflect *service_watch;
    bool services_loaded;
    struct kubelet_effects effects;
    bool stopping;
    bool closed; /* ends with what is still under way */
    struct loop_timer end_timer;
};

#define KUBELET_AGENT "kubelet/" KUBE_VERSION

int64_t kubelet_now_ms(const struct kubelet *k);
/* Call when a job that is counted in `n_working` is done. Stops the loop if the kubelet is exiting
 * and this was the last pending operation. */
void kubelet_end_work(struct kubelet *k);

KVS_MUST_USE int kubelet_run(const struct kubelet_options *options, struct kvs_error *error);

#endif
