/* The kubelet's driver. lib/kube/node/kubelet decides what to do; this code does it. One thread.
 *
 *   API server --watch--> pods.c --> pod.c: kubelet_worker_step --> effects --> carry.c --> runtime
 *        ^                               ^   `--> events, status                  |
 *        `------- status, lease ---------|--- answers <---------------------------+
 *                 node.c                 `--- runtime.c: polls for changes once a second */
#ifndef KUBELET_KUBELET_H
#define KUBELET_KUBELET_H

#include "base/list.h"
#include "base/log.h"
#include "base/metrics_family.h"
#include "kube/node/kubelet/driver/node/certificate.h"
#include "kube/object/cache/keymap.h"
#include "kube/storage/client/client.h"
#include "kube/storage/client/reflect.h"
#include "kube/control/runner/events.h"
#include "kube/access/auth/answer_cache.h"
#include "kube/node/kubelet/cri/config.h"
#include "kube/node/kubelet/cri/cri.h"
#include "kube/node/kubelet/resources/eviction.h"
#include "kube/node/kubelet/images/images.h"
#include "kube/node/kubelet/pod/lookup.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/node/shutdown.h"
#include "kube/node/kubelet/pod/variables.h"
#include "kube/node/kubelet/worker/worker.h"
#include "kube/api/relay/relay.h"
#include "kube/object/schema/version.h"
#include "loop/loop.h"
#include "kube/node/kubelet/driver/node/machine.h"
#include "kube/node/kubelet/driver/runtime/retries.h"
#include "kube/node/kubelet/driver/options.h"
#include "kube/node/kubelet/driver/pods/stage.h"
#include "kube/node/kubelet/driver/runtime/support.h"
#include "kube/object/pod/amounts.h"
#include "kube/node/kubelet/admission/admit.h"

struct kubelet;
struct cpus;
struct devices;
struct dra;
struct kubelet_parser;
struct logind;
struct memory;
struct nfs_mounting;
struct prober;
struct resize;
struct rpc_front;
struct serve_credentials;
struct shim;
struct static_pod;
struct watched;

/* --- api.c: requests to the API server -------------------------------------------------------- */

typedef void api_answer_fn(void *ctx, const struct kube_call *call);

/* Sends a request and frees `path` and `body`. `answer` is called exactly once, later, also after a
 * failure. `type` NULL means JSON. */
void api_send(struct kubelet *k,
              const char *method,
              const char *type,
              struct buf *path,
              struct buf *body,
              api_answer_fn *answer,
              void *ctx);

#define API_MERGE "application/strategic-merge-patch+json"

/* --- failures.c ------------------------------------------------------------------------------- */

/* Counts a failure by `reason`, a constant, and logs it. Lines about the same subject become rarer,
 * down to one a minute. Warning events, api_send and runtime_call count their own failures. */
void failure_note(struct kubelet *k, const char *reason, const char *subject, const char *why);

/* --- pod.c: one pod --------------------------------------------------------------------------- */

/* A caller of references_fetch. */
struct references_wait {
    struct list node;
    void (*done)(struct references_wait *w);
};

/* measures.h */
struct pod_timing {
    const char *operation;  /* the worker's current operation; NULL: idle */
    uint64_t since_ns;      /* when that began */
    uint64_t mount_ns;      /* when the current step of tally.h began */
    unsigned n_mount_steps; /* that have succeeded */
    bool has_worked;
    bool has_started;        /* it has left the phase Pending */
    bool is_starting_userns; /* counted as started, and not yet as failed */
};

struct pod {
    struct kubelet *kubelet;
    struct list node;    /* in kubelet->pods */
    struct kvs_view key; /* "namespace/name" */
    yyjson_mut_doc *doc; /* the latest object */
    struct kubelet_worker *worker;
    struct loop_timer timer;
    unsigned n_holds;  /* pending callbacks; see pod_hold */
    uint64_t acted_ms; /* when an effect last changed its sandbox; loop clock */
    uint64_t born_ms;  /* when it was created; loop clock */
    struct pod_timing timing;
    enum pod_stage stage; /* changed only by pod_stage_move */
    bool listed;          /* seen in the current list of pods */
    const char *refusal;  /* the reason for a failed assignment of CPUs or devices; NULL: none */
    bool reporting;
    bool gone;               /* its object or manifest was deleted */
    struct static_pod *file; /* its manifest; NULL: it is from the API server */
    char *process;           /* state file of a supervised pod; else NULL */
    char *process_log;       /* log file of a supervised pod; else NULL */
    struct list references;  /* objects that it refers to; references.c */
    struct list references_waiters;
    unsigned references_pending; /* requests in flight */
    struct loop_task references_task;
    struct loop_timer references_timer;
    struct list credentials;   /* pod_certificates.h */
    bool uses_bundles;         /* trust_bundles.h */
    struct loop_timer refresh; /* refreshes configMap, secret and similar volumes */
    struct references_wait refresh_wait;
    struct list pulls;             /* image pulls that the runtime is working on; carry.c */
    struct nfs_mounting *mounting; /* NULL: no NFS volume is being mounted */
    struct resize *resize;         /* NULL: it was never resized */
    struct shim *shim;             /* shims.h; NULL: no other pod can join it */
    struct prober *probers;        /* NULL: it has no probes */
    size_t n_probers;              /* one for each container that it had at creation */
    bool has_cgroup;               /* this process has set its cgroup limits */
    bool makes_room;               /* preempted for a critical pod */
    bool checking_sandbox;
    bool spares_sandbox; /* the runtime lists it as not ready, but all containers still run */
    bool doubts_sandbox; /* a failed call may have created one; the next poll tells */
    bool keeps_sandbox;  /* the sandbox runs, but the runtime cannot use it */
    bool hangs;          /* the runtime does not answer for it; hangs.h */
    bool is_shown;       /* the watchers of pods_api.h have its latest object */
    uint64_t shown_hash; /* of what they got last; 0: nothing */
};

/* Copies `key` and `json`. `file` as in struct pod. NULL if the pod is invalid. */
struct pod *
pod_new(struct kubelet *k, struct kvs_view key, struct kvs_view json, struct static_pod *file);
/* The API server's object has changed. */
void pod_update(struct pod *p, struct kvs_view json);
/* The mirror pod of a static pod has changed. */
void pod_see_mirror(struct pod *p, struct kvs_view json);
/* The object is gone. Stops the containers; the pod then frees itself. */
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

/* The spec of a container, by its index in the worker. */
yyjson_mut_val *pod_container(const struct pod *p, int at);

/* Records an event about the pod or one of its containers. */
void pod_event(struct pod *p, int container, bool warning, const char *reason, const char *message);

/* Stops an unhealthy container. `message` is for the event. `grace_s` -1: the pod's grace
 * period. */
void pod_kill(struct pod *p, int container, const char *message, int64_t grace_s);

/* Fails the pod for an external reason, such as eviction. */
void pod_fail(struct pod *p, const struct kubelet_failure *failure);

/* Passes the answer to an effect to the worker, and steps the pod. */
void pod_answer(struct pod *p, const struct kubelet_answer *answer);

/* --- admit.c: admission ----------------------------------------------------------------------- */

/* False while admission is undecided; the pod is stepped again later. True also for a rejected pod,
 * which has then failed. */
bool admit_pod(struct pod *p);
/* True if this kubelet or an earlier one has admitted it. */
bool admit_has_begun(const struct pod *p);
/* kubelet_admit_resize on this node. */
struct kubelet_verdict
admit_resize(const struct pod *p, yyjson_mut_val *wanted, struct arena *arena);

/* Whether a pod still needs the CPUs and devices that it was assigned. */
enum tenure {
    TENURE_ENDED,
    TENURE_ENDING, /* its containers are stopping, or it is unknown while pods are being loaded */
    TENURE_HELD,
};

enum tenure admit_tenure_of(const struct pod *p);
enum tenure admit_tenure(const struct kubelet *k, const char *uid);

/* --- carry.c: effects ------------------------------------------------------------------------- */

/* Starts the effect. pod_answer is called later. */
void carry_out(struct pod *p, const struct kubelet_effect *effect);
/* Answers the pod's image pulls, which have no timeout. They continue without the pod. */
void carry_abandon_pulls(struct pod *p);
/* Fetches a container's status from the runtime and passes it to the worker. */
void carry_inspect(struct pod *p, int container, const char *id);

/* --- references.c: configMaps, secrets, tokens, claims ------------------------------------------
 */

enum reference_kind {
    REFERENCE_CONFIG_MAP,
    REFERENCE_SECRET,
    REFERENCE_CLAIM,
    REFERENCE_VOLUME, /* a claim's PersistentVolume */
    REFERENCE_ACCOUNT,
    REFERENCE_TOKEN,
    REFERENCE_RUNTIME_CLASS,
    REFERENCE_KINDS,
};

void references_init(struct pod *p);
void references_fini(struct pod *p);
/* Fetches all objects that the pod refers to. `done` is called once, later, also after failures. */
void references_fetch(struct pod *p, struct references_wait *w);
/* Makes the next fetch read configMaps and secrets again, even if they are fresh. */
void references_expire(struct pod *p);
/* A trust bundle or a certificate of the pod has changed. Its volumes follow soon. */
void references_changed(struct pod *p);
/* Stops following those, because the pod has ended or the kubelet is stopping. */
void references_release(struct pod *p);
struct kubelet_lookup references_lookup(struct pod *p);
/* A cached object; NULL if it does not exist. KVS_E_UNAVAILABLE if it has not been fetched. */
KVS_MUST_USE int references_object(const struct pod *p,
                                   enum reference_kind kind,
                                   struct kvs_view name,
                                   yyjson_mut_val **ret_object,
                                   struct buf *why);
/* Requests a token for the pod's service account, without caching it. */
void references_request_token(const struct pod *p,
                              struct kvs_view audience,
                              int64_t expiration_s,
                              api_answer_fn *answer,
                              void *ctx);
/* A cached token. If there is none, `data` is NULL and `ret_why` gives the reason. */
struct kvs_view references_token(const struct pod *p,
                                 struct kvs_view audience,
                                 int64_t expiration_s,
                                 const char **ret_why);

/* --- plugins.c, csi_*.c: CSI drivers; see csi.h ----------------------------------------------- */

struct csi_state {
    struct list plugins;     /* struct plugin */
    struct loop_timer scan;  /* scans for registration sockets */
    struct loop_timer retry; /* retries the sync of the CSINode */
    struct loop_task look;   /* checks whether volumes are attached */
    bool syncing;
    bool again;               /* the drivers changed during a sync */
    struct list turns;        /* struct csi_turn: volumes that are being mounted or unmounted */
    struct list mounts;       /* struct csi_mounts */
    struct list measurements; /* csi_usage.c */
    struct list releases;     /* struct csi_release: of terminated pods */
};

/* --- services.c ------------------------------------------------------------------------------- */

void services_open(struct kubelet *k);
void services_close(struct kubelet *k);
/* Lists all services; the array is in `arena`. */
yyjson_mut_val **services_of(struct kubelet *k, struct arena *arena, size_t *ret_n);

/* --- volumes.c, mounts.c, teardown.c: a pod's files ------------------------------------------- */

enum { PATH_BYTES = 1024 };

/* Creates the pod's directories and sets up its volumes. On failure returns KVS_E_* and sets
 * `error`; the caller retries. */
KVS_MUST_USE int volumes_prepare(struct pod *p, struct kvs_error *error);
/* Call before a container mounts the volume. Sets it up if necessary, as for a pod that another
 * kubelet started, and updates its files. Errors as volumes_prepare. */
KVS_MUST_USE int volumes_ensure(struct pod *p, struct kvs_view name, struct kvs_error *error);
/* Updates volumes whose source objects may have changed. */
void volumes_refresh(struct pod *p);
/* Call before `next` replaces the pod's object. Changed labels or annotations trigger a refresh. */
void volumes_see(struct pod *p, yyjson_mut_val *next);
/* Removes the volumes after the containers have stopped for good. False while some are still
 * mounted. */
bool volumes_release(struct pod *p);
/* Removes all of a pod's files from the node. Takes a uid because the pod may be gone. */
void volumes_clean(struct kubelet *k, const char *uid);
/* Does the same for all unknown pods, such as those deleted while no kubelet ran. */
void volumes_sweep(struct kubelet *k);
/* The item of spec.volumes; NULL if there is none. */
yyjson_mut_val *volumes_find(const struct pod *p, struct kvs_view name);
/* A volume's path on the node, and whether it is read-only regardless of the mount's setting. */
void volumes_source(const struct pod *p, struct kvs_view name, char path[PATH_BYTES]);
bool volumes_is_readonly(const struct pod *p, struct kvs_view name);

/* True if a container mounts the volume, or has it as a device. */
bool volumes_is_used(const struct pod *p, yyjson_mut_val *volume);
/* The index of the first container that uses it, or -1. */
int volumes_first_user(const struct pod *p, yyjson_mut_val *volume);
/* The supplemental groups of the claimed volumes that containers use, in `arena`. */
const int64_t *volumes_groups(const struct pod *p, struct arena *arena, size_t *ret_n);
/* The directory name that Kubernetes' kubelet uses for a volume: for a claim, the name of its
 * PersistentVolume. `name` must end with a NUL. The result borrows from it or from the pod's
 * references. */
const char *volumes_disk_name(struct pod *p, struct kvs_view name);
/* Checks a hostPath against its type, and creates it if the type says so. Errors as
 * volumes_prepare. */
KVS_MUST_USE int volumes_check_host(yyjson_mut_val *host, struct kvs_error *error);

/* Adds a container's mounts and devices to `to`. `variables` is its environment. Errors as
 * volumes_prepare. */
KVS_MUST_USE int mounts_configure(struct pod *p,
                                  yyjson_mut_val *container,
                                  unsigned attempt,
                                  const struct kubelet_variables *variables,
                                  struct arena *arena,
                                  Cri__ContainerConfig *to,
                                  struct kvs_error *error);

/* --- message.c -------------------------------------------------------------------------------- */

/* `output` is the end of the container's log, if its termination message needs that. */
typedef void message_status_fn(void *ctx, const struct cri_result *result, struct kvs_view output);

/* Asks the runtime for a container's status. The caller holds the pod and keeps `id` until `done`.
 */
void message_fetch_status(
    struct pod *p, int container, const char *id, message_status_fn *done, void *ctx);

/* Appends the runtime's message about a container's exit, and the container's termination
 * message. */
void message_read(const struct pod *p,
                  int container,
                  const Cri__ContainerStatus *c,
                  struct kvs_view output,
                  struct buf *to);

/* --- cgroups.c: resource limits --------------------------------------------------------------- */

/* Limits all pods together, and the QoS classes. Call after capacity_open. */
void cgroups_open(struct kubelet *k);
void cgroups_close(struct kubelet *k);
/* Call before any pod has started. `driver` is a constant. */
void cgroups_use_driver(struct kubelet *k, const char *driver);

/* `why` is NULL if the pod may start. */
typedef void cgroups_done_fn(void *ctx, const char *why);

/* Creates the pod's cgroup and sets its limits. `done` is called once, possibly before this
 * returns. */
void cgroups_prepare(struct pod *p, cgroups_done_fn *done, void *ctx);
/* Does the same for a running pod that an earlier kubelet started. */
void cgroups_adopt(struct pod *p);
/* Changes the limits of the pod's cgroup; with `only_raises`, lower ones are left for later. `done`
 * as above. */
void cgroups_resize(struct pod *p,
                    const struct kubelet_resources *limits,
                    bool only_raises,
                    cgroups_done_fn *done,
                    void *ctx);
/* The working set of a container, or of the pod if `id` is NULL; 0 if unknown. */
uint64_t cgroups_working_bytes(const struct pod *p, const char *id);
/* The cgroup that holds all pods. False if there is none. */
bool cgroups_path_of_all(const struct kubelet *k, char ret_path[PATH_BYTES]);
void cgroups_clean(struct kubelet *k, const char *uid);
/* Ends the processes of a container without the runtime. */
void cgroups_kill_container(const struct pod *p, const char *id);
/* The memory left under the limit of all pods together; INT64_MAX if there is no limit. */
int64_t cgroups_available_bytes(const struct kubelet *k);
/* The number of a pod's processes and threads; 0 if unknown. */
uint64_t cgroups_processes(const struct pod *p);

/* --- pods.c: the set of pods ------------------------------------------------------------------ */

void pods_open(struct kubelet *k);
void pods_close(struct kubelet *k);
/* Steps all pods. Call after a change that they may be waiting for. */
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

/* --- supervised.c: static pods whose processes a supervisor runs ------------------------------ */

/* Detects a supervised pod by its annotations. */
void supervised_init(struct pod *p);
/* Polls the supervised process instead of the runtime. */
void supervised_look(struct pod *p);

/* --- runtime.c: polling the runtime ----------------------------------------------------------- */

KVS_MUST_USE int runtime_open(struct kubelet *k, struct kvs_error *error);
void runtime_close(struct kubelet *k);
/* Polls as soon as possible, without waiting for the interval. */
void runtime_look(struct kubelet *k);
/* True if containers of this unknown pod may still be running. */
bool runtime_has_orphan(const struct kubelet *k, const char *uid);
/* True if no poll has succeeded for so long that the node is not ready. */
bool runtime_is_stale(const struct kubelet *k);

/* --- calls.c: calls to the runtime ------------------------------------------------------------ */

/* cri_call with the method's timeout. A failure is logged. `done` may be NULL. */
void runtime_call(
    struct kubelet *k, enum cri_method method, void *request, cri_done_fn *done, void *ctx);
/* True while such a call about a sandbox or container, or about "", has not been answered. */
bool runtime_is_pending(const struct kubelet *k, enum cri_method method, const char *id);

/* --- registries.c ----------------------------------------------------------------------------- */

/* The node's credentials by registry, from the first config.json or .dockercfg that is found; in
 * `arena`. NULL: there are none. */
yyjson_mut_val *registries_read(const struct kubelet *k, struct arena *arena);

/* --- rotation.c: container logs on disk ------------------------------------------------------- */

void rotation_open(struct kubelet *k);
void rotation_close(struct kubelet *k);
/* The log file of one attempt of a container. */
void rotation_path(const struct pod *p,
                   const char *container,
                   unsigned attempt,
                   char path[PATH_BYTES]);
/* Creates the link that log collectors use. Call when the container starts. */
void rotation_link(const struct pod *p, int container, unsigned attempt, const char *id);
/* Removes the log of one attempt, with its rotated parts. */
void rotation_remove(const struct pod *p, const char *container, unsigned attempt);

/* --- images.c: image garbage collection ------------------------------------------------------- */

void images_open(struct kubelet *k);
void images_close(struct kubelet *k);
/* Removes all unused images, and the containers of terminated pods. `done` is called once, later,
 * unless the kubelet stops. */
void images_reclaim(struct kubelet *k, void (*done)(struct kubelet *k));

/* --- eviction.c: node-pressure eviction ------------------------------------------------------- */

void eviction_open(struct kubelet *k);
void eviction_close(struct kubelet *k);

/* --- shutdown.c: graceful node shutdown ------------------------------------------------------- */

void shutdown_open(struct kubelet *k);
void shutdown_close(struct kubelet *k);

/* --- stats.c -------------------------------------------------------------------------------- */

typedef void stats_done_fn(struct kubelet *k, const struct kubelet_node_usage *node);

/* Collects the usage of the node and its pods. `done` is called once; with NULL if the
 * kubelet is stopping. */
void stats_collect(struct kubelet *k, bool with_disks, stats_done_fn *done);

/* --- node.c: the Node object and its lease ---------------------------------------------------- */

void node_open(struct kubelet *k);
void node_status_close(struct kubelet *k);
/* Reports the status now instead of at the next interval. */
void node_report_soon(struct kubelet *k);
/* True if the Node lists the volume as attached and in use, so that it will not be detached. */
bool node_may_mount(const struct kubelet *k, struct kvs_view unique_name);
/* Sets the pressure conditions: bits of enum kubelet_pressure. */
void node_set_pressures(struct kubelet *k, unsigned pressures);
/* Stores the latest Node object. */
void node_see(struct kubelet *k, struct kvs_view json);
void node_event(struct kubelet *k, bool warning, const char *reason, const char *message);

/* --- capacity.c: capacity and allocatable resources ------------------------------------------- */

/* KVS_E_INVALID if the reservations exceed the capacity; sets `error`. */
KVS_MUST_USE int capacity_open(struct kubelet *k, struct kvs_error *error);
void capacity_close(struct kubelet *k);

/* --- serve.c: ports 10248 and 10250 ----------------------------------------------------------- */

KVS_MUST_USE int serve_open(struct kubelet *k, struct kvs_error *error);
void serve_close(struct kubelet *k);

/* --- state ------------------------------------------------------------------------------------ */

struct node_state {
    struct machine machine;
    char uid[40];
    char runtime_name[32]; /* "containerd" */
    char runtime_version[64];
    char not_ready[512]; /* the reason; "": ready */
    int64_t began_ms;
    int64_t ready_since_ms;
    unsigned pressures;                           /* bits of enum kubelet_pressure */
    int64_t pressure_since_ms[KUBELET_PRESSURES]; /* last transition of each */
    bool was_ready;
    bool was_ever_ready;
    bool asked;              /* the runtime has been polled at least once */
    unsigned asking;         /* bits (1 << enum cri_method) of the pending calls */
    uint64_t asked_ms;       /* when the last Status call began; loop clock */
    char runtime_fault[512]; /* from its last answer; "": none */
    bool registered;
    bool knows_boot;   /* the Node is new, or its boot ID has been read */
    bool needs_labels; /* the Node existed, and may lack the standard labels */
    bool reporting;
    bool report_again;    /* the status changed during a report */
    uint64_t reported_ms; /* on the loop's clock */
    uint64_t reported;    /* hash of the last reported status */
    uint64_t reporting_hash;
    uint64_t reported_revision;
    uint64_t object_revision;
    struct buf images;      /* status.images, as JSON */
    yyjson_mut_doc *object; /* the latest Node, or the one to be registered */
    struct arena arena;     /* for the amounts */
    struct kube_amounts capacity;
    struct kube_amounts allocatable_amounts;
    yyjson_mut_doc *allocatable; /* the same, for the downward API */
    bool leasing;
    bool lease_exists;
    uint64_t lease_revision; /* 0: the lease must be read or created */
    struct loop_timer report_timer;
    struct loop_timer patience_timer; /* ends the wait for the runtime's answers */
    struct loop_timer lease_timer;
    struct kube_reflect *watch;
};

/* identity.h */
struct identity_state {
    char node[254];       /* NAME */
    char user[272];       /* "system:node:NAME" */
    const char *names[3]; /* for the serving certificate */
    char dir[PATH_BYTES];
    struct certificate client;
    struct certificate server;
};

struct runtime_state {
    struct support support;
    struct list calls; /* calls.c */
    struct list turns; /* runtime/turns.c */
    struct list waiting_turns;
    struct loop_timer hangs_timer;
    struct loop_timer timer;
    bool driver_known; /* the runtime has been asked for its cgroup driver */
    bool looking;
    bool again;
    uint64_t swept_ms;  /* time of the last volumes_sweep; 0: none yet */
    struct buf orphans; /* hashes of the uids of unknown pods that have a sandbox */
    uint64_t listed_ms; /* end of the last successful poll, or the kubelet's start */
    struct retries retries;
    bool failing; /* the last poll failed */
    uint64_t began_ms;
};

/* Cached reviews of requests to port 10250. */
struct access_state {
    struct kube_answer_cache users;  /* by token */
    struct kube_answer_cache rights; /* by SubjectAccessReview */
};

struct images_state {
    struct kubelet_images known;
    struct loop_timer timer;
    struct kubelet_image *removing;
    int64_t now_ms; /* time of the last pass */
    uint64_t excess_bytes;
    uint64_t freed_bytes;
    bool busy;
    bool all; /* this pass removes all unused images */
    void (*reclaimed)(struct kubelet *k);
    struct arena arena; /* for `used`, between two responses */
    const char **used;  /* names of images that containers use */
    size_t n_used;
};

struct eviction_state {
    struct loop_timer timer;
    struct loop_timer memory_timer;
    struct kubelet_eviction known;
    struct kubelet_observation observed[KUBELET_SIGNAL_COUNT];
    const struct kubelet_threshold *threshold; /* being acted on; NULL: none */
    int64_t waiting_ms;                        /* since when, for an evicted pod; 0: for none */
    bool reclaimed;                            /* unused images were removed for it */
    bool measuring;                            /* the usage of pods is being collected */
    bool stuck;                                /* no pod can be evicted; logged already */
    char image_path[PATH_BYTES];               /* the runtime's image store; "": unknown */
};

struct cgroups_state {
    struct kubelet_resources all; /* the limits of all pods together; capacity.c */
    bool limits_pages;            /* the machine has huge pages, and their controller */
    int64_t burstable_shares;     /* the last queued value */
    struct kubelet_memory_policy memory_policy;
    struct list changes; /* the first is running */
    struct loop_timer timer;
};

struct shutdown_state {
    struct logind *logind; /* NULL: graceful shutdown is off */
    struct loop_timer timer;
    struct kubelet_shutdown now;
};

/* trust_bundles.h, pod_certificates.h. Watches are NULL while no pod needs them. */
struct signers_state {
    struct watched *bundles;
    size_t n_bundle_users;
    struct watched *requests;
    struct kube_keymap credentials; /* by "UID/VOLUME/INDEX" */
    struct list keyless;            /* those that wait for a key */
    bool is_making_key;
};

/* measures.h */
struct measures_state {
    struct metrics_family starts;
    struct metrics_family work;
    struct metrics_family relists;
    struct metrics_family intervals;
    struct metrics_family evictions;
    struct metrics_family failures;
    struct metrics_family cgroups;
    struct metrics_family mounts;
    struct metrics_family exits;
    int64_t opened_ms;  /* since 1970 */
    uint64_t relist_ns; /* start of the last poll; 0: none yet */
    uint64_t userns_starts;
    uint64_t userns_errors;
};

struct kubelet {
    struct kubelet_options options;
    struct kubelet_settings settings;
    struct loop *loop;
    struct log *log;
    struct kube_client *client;
    struct kube_https *https; /* a separate connection for watches */
    struct control_events *events;
    struct cri *cri;
    struct rpc_front *front;
    struct serve_credentials *credentials;
    struct access_state access;
    struct kube_answer_cache measured; /* recent measurements; stats.c */
    unsigned n_working;                /* worker-thread jobs; see kubelet_end_work */
    unsigned n_removing;               /* those that delete pod files */
    unsigned n_removed;                /* counter for unique names */
    struct relay_set relays;           /* exec, attach and port-forward streams */
    struct kubelet_parser *parser;
    struct node_state node;
    struct identity_state identity;
    struct signers_state signers;
    struct runtime_state runtime;
    struct images_state images;
    struct eviction_state eviction;
    struct cgroups_state cgroups;
    struct shutdown_state shutdown;
    struct csi_state csi;
    struct cpus *cpus;                /* NULL: the policy is none */
    struct memory *memory;            /* likewise */
    struct kubelet_numa_machine numa; /* with a policy of the topology or memory manager */
    struct devices *devices;
    struct dra *dra;
    struct list pod_watchers; /* pods_api.c */
    struct measures_state measures;
    struct retries logged_failures;
    struct kube_keymap by_key;
    struct list pods; /* including those that are gone */
    struct kube_reflect *pod_watch;
    bool pods_loaded;
    struct loop_timer clock_timer;
    int64_t clock_offset_ms; /* the wall clock less the loop's, at the last check */
    struct list handlers;    /* running probes and hooks; handlers.c */
    struct list children;    /* child.h */
    bool reaps_children;
    struct list volume_tasks;     /* external/task.c */
    struct list provider_answers; /* providers.h */
    struct list static_pods;
    struct list stale_mirrors; /* mirror pods that are being deleted; static.c */
    struct loop_timer static_timer;
    struct loop_timer rotation_timer;
    bool static_loaded;   /* the folder has been read, or there is none */
    bool static_waiting;  /* for a pod of the same name to end */
    bool static_in_doubt; /* a manifest cannot be read, soon after the start */
    uint64_t static_opened_ms;
    uint64_t static_seen;    /* how the folder looked when it was read last */
    uint64_t static_read_ms; /* on the loop's clock */
    struct watched *services;
    bool services_loaded;
    struct kubelet_effects effects;
    struct kvs_error lost; /* see kubelet_lose_child */
    bool stopping;
    bool closed; /* connections are closed; exit when idle */
    struct loop_timer end_timer;
};

#define KUBELET_AGENT "kubelet/" KUBE_VERSION

int64_t kubelet_now_ms(const struct kubelet *k);
/* Call when a job that is counted in `n_working` is done. Stops the loop if the kubelet is exiting
 * and this was the last pending operation. */
void kubelet_end_work(struct kubelet *k);

/* Drops the event once the kubelet is stopping. */
void kubelet_post_event(struct kubelet *k, const struct control_event *event);

/* Stops the kubelet, and makes kubelet_run fail. `task` is what the child process did. */
void kubelet_lose_child(struct kubelet *k, const char *task, const char *why);

/* The interval of a poll that has no setting. */
uint64_t kubelet_poll_ms(const struct kubelet *k, uint64_t usual_ms);

/* The three steps that open a kubelet in a zeroed `k`. They leave out what belongs to a process:
 * signals, the watchdog, certificates and listening sockets. A failure is not cleaned up. */
KVS_MUST_USE int kubelet_init(struct kubelet *k,
                              const struct kubelet_options *options,
                              struct loop *loop,
                              struct log *log,
                              struct kvs_error *error);
KVS_MUST_USE int kubelet_connect(struct kubelet *k, struct kvs_error *error);
KVS_MUST_USE int kubelet_start(struct kubelet *k, struct kvs_error *error);

/* Runs a kubelet as the process, until a signal stops it. */
KVS_MUST_USE int kubelet_run(const struct kubelet_options *options, struct kvs_error *error);

#endif
