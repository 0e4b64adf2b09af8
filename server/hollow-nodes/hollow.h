/* The process: many kubelets at once, each a few hundred bytes.
 *
 *   watch of all pods --> pods.c: pod_step on timers --> queue POD  ---+
 *   heartbeats            nodes.c: timers             --> queue NODE ---+--> calls to the API
 * server events.c: what pods told    --> queue EVENT --'    (at most CALLS_MAX)
 *
 * Everything is queued as a job, whose request is written when it is its turn: so it says what is
 * true then, and ten changes of a pod that had to wait are one request. One thread. */
#ifndef HOLLOW_HOLLOW_H
#define HOLLOW_HOLLOW_H

#include "base/list.h"
#include "base/log.h"
#include "base/rand.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/schema/version.h"
#include "kube/storage/client/client.h"
#include "kube/storage/client/reflect.h"
#include "loop/loop.h"
#include "pod.h"

#define HOLLOW_AGENT "hollow-nodes/" KUBE_VERSION

struct events;
struct link;
struct node;
struct needs;
struct static_pod;
struct rpc_server;

struct hollow_options {
    const char *kubeconfig;
    const char *node_kubeconfigs; /* folder with NAME.conf; NULL: nodes share a connection */
    const char *prefix;           /* of the names: "node" */
    unsigned nodes;
    unsigned first;          /* number of the first node */
    const char *name;        /* of the only node, as it is; NULL: prefix and number */
    const char *address;     /* of the first node; others count on */
    const char *static_pods; /* folder of pods that the first node runs; NULL: none */
    const char *labels;      /* "a=b,c=d"; "disktype=ssd;disktype=hdd": by turns */
    const char *taints;      /* "key=value:NoSchedule,..." */
    const char *cpu;         /* quantities */
    const char *memory;
    const char *disk;
    uint32_t static_ms; /* between two looks into that folder */
    unsigned pods;      /* each node takes */
    bool runs_pods;
    uint32_t pod_delay_ms; /* until a pod has its sandbox */
    uint32_t lease_ms;     /* between two renewals; 0: as kubelet-config says */
    uint32_t status_ms;    /* between two reports of a node; likewise */
    bool events;
    const char *control;            /* address; NULL: none */
    const char *control_token_file; /* NULL: anybody may give commands */
};

/* --- calls.c: requests, in turn --------------------------------------------------------------- */

enum queue { QUEUE_NODE, QUEUE_POD, QUEUE_EVENT, QUEUE_COUNT };

enum { CALLS_MAX = 256 };

/* Something to be sent. `start` makes the request with calls_send, or not, if it has become
 * needless. */
struct job {
    struct list node;
    void (*start)(struct job *job);
};

struct calls {
    struct loop *loop;
    struct kube_client *client;
    struct list queues[QUEUE_COUNT];
    unsigned under_way;
    unsigned limit;
    uint64_t sent;
    uint64_t failed; /* no answer, or one that was not expected */
    struct loop_task pump;
    bool stopped;
};

void calls_init(struct calls *calls, struct loop *l, struct kube_client *client);
/* Before the client closes: nothing new is sent; what is under way is answered. */
void calls_stop(struct calls *calls);
void calls_fini(struct calls *calls);

void job_init(struct job *job, void (*start)(struct job *job));
/* Harmless if it is queued. */
void calls_queue(struct calls *calls, enum queue queue, struct job *job);
void job_cancel(struct job *job);

/* The answer; `call` as kube_call's callback sees it. */
typedef void answer_fn(void *ctx, const struct kube_call *call);

/* From a job's start. `path` and `body` are copied and cleared. If there is no memory, `answer` is
 * called later with a status. */
void calls_send(const struct node *from,
                const char *method,
                const char *content_type,
                struct buf *path,
                struct buf *body,
                answer_fn *answer,
                void *ctx);

/* --- links.c: connections and their watches --------------------------------------------------- */

struct link {
    struct hollow *hollow;
    struct node *nodes;
    size_t n_nodes;
    bool is_own;  /* of one node, which also sends its requests here */
    bool listing; /* its pods are being listed */
    struct kube_https *https;
    struct kube_reflect *node_watch;
    struct kube_reflect *pod_watch;
    struct kube_reflect *service_watch;
    struct kube_keymap pods; /* struct hollow_pod by key */
};

/* After nodes_open. Errors as kube_https_open. */
KVS_MUST_USE int links_open(struct hollow *h, struct kvs_error *error);
void links_close(struct hollow *h);
/* Follows the objects whose `node_field` may name one of the link's nodes. */
void link_watch(struct link *link,
                const char *plural,
                const char *node_field,
                const struct kube_reflect_ops *ops,
                struct kube_reflect **ret_watch);
void link_watch_services(struct link *link, uint64_t revision);
/* For struct kube_reflect_ops. */
void link_ignore(void *ctx);
void link_ignore_revision(void *ctx, uint64_t revision);

/* --- nodes.c ---------------------------------------------------------------------------------- */

enum { NODE_NAME_MAX = 64, ADDRESS_MAX = 40 };

struct node_image; /* pulled */

struct node {
    struct hollow *hollow;
    struct link *link;
    unsigned index;
    uint32_t address; /* host order */
    char name[NODE_NAME_MAX];
    uint32_t pod_net; /* first address of its pods, host order; 0: not given yet */
    uint32_t used[8]; /* addresses of pod_net/24 */
    struct list pods; /* struct hollow_pod.of_node */
    uint64_t images;  /* bits of hollow->images */
    bool stopped;     /* on command: no heartbeat, nothing happens on it */
    bool registered;
    bool reporting;    /* under way */
    bool reported;     /* once, at least */
    bool report_again; /* something changed while a report was under way */
    bool leasing;
    bool leased;
    bool lease_exists;
    uint64_t lease_revision; /* 0: to be read or made */
    char uid[40];
    char *extended; /* members of its allocatable that follow the capacity others have written; NULL
                     */
    int64_t ready_ms; /* since when */
    struct job report;
    struct job lease;
    struct loop_timer report_timer;
    struct loop_timer lease_timer;
};

int nodes_open(struct hollow *h);
void nodes_follow(struct link *link);
void nodes_close(struct hollow *h);
/* NULL if it is none of ours. */
struct node *nodes_find(const struct hollow *h, struct kvs_view name);
/* As a machine that has lost its power, and as one that has it back; a node that was deleted
 * registers again. */
void node_stop(struct node *n);
void node_start(struct node *n);
void node_host_ip(const struct node *n, char text[ADDRESS_MAX]);
/* An address for a pod, host order; 0 if there is none left. */
uint32_t node_take_address(struct node *n);
/* One that a pod has already; 0 if `text` is none. */
uint32_t node_keep_address(struct node *n, const char *text);
void node_release_address(struct node *n, uint32_t address);
void address_print(uint32_t address, char text[ADDRESS_MAX]);

/* node_object.c: what a kubelet says of its node. */
void node_write_object(const struct node *n, struct buf *to);
void node_write_status(const struct node *n, struct buf *to);
void node_write_lease(const struct node *n, struct buf *to);
/* Capacity of resources that are not the kubelet's own ("example.com/gpu": a device plugin's, or
 * somebody's patch) is allocatable, too. Appends the members that `status` lacks for that. */
void node_write_extended(yyjson_val *status, struct buf *to);

/* --- pods.c ----------------------------------------------------------------------------------- */

struct hollow_pod {
    struct node *node;
    struct list of_node;
    struct job job;
    struct loop_timer timer;
    struct kvs_view key;      /* "namespace/name"; of the pod's memory */
    uint32_t address;         /* host order; 0: none */
    struct needs *needs;      /* NULL: none, or it has them */
    struct static_pod *shows; /* it is a mirror pod; NULL: one of the API server's */
    bool admitted;            /* its node has taken it, or refused it */
    bool sending;
    bool doomed;  /* its object is being deleted */
    bool deleted; /* the API server has been told that nothing of it is left */
    bool gone;    /* freed when the answer comes */
    bool listed;  /* seen in the list that is being read */
    struct pod pod;
};

/* On its node, but in no table. `running_since_ms` not 0: it is a new object for what has been
 * running since then. NULL: out of memory, or it is no pod that can run. */
struct hollow_pod *hollow_pod_new(struct node *n,
                                  yyjson_mut_val *object,
                                  struct kvs_view key,
                                  int64_t running_since_ms);
/* Takes over changes of its object, and corrects the stored status. */
void hollow_pod_see(struct hollow_pod *hp, yyjson_mut_val *object);
void hollow_pod_free(struct hollow_pod *hp);
/* As free, but for an answer that is awaited. */
void hollow_pod_drop(struct hollow_pod *hp);
/* A mirror pod whose file is gone: it stops, and its object is deleted. */
void hollow_pod_end(struct hollow_pod *hp);
/* Does what is due, and has it reported. */
void hollow_pod_advance(struct hollow_pod *hp);
/* A volume cannot be made. */
void hollow_pod_tell_mount(struct hollow_pod *hp, const char *volume, const char *why);

/* pod_watch.c: which pods there are. */
void pods_follow(struct link *link);
void pods_close(struct link *link);
/* After node_start: its pods go on. */
void pods_resume(struct node *n);

/* --- needs.c: ConfigMaps and Secrets ---------------------------------------------------------- */

/* Looks for what the pod refers to; until that is known it is blocked. */
void needs_open(struct hollow_pod *hp, yyjson_val *object);
/* NULL is allowed. */
void needs_close(struct needs *needs);

/* --- kubelet_config.c ------------------------------------------------------------------------- */

/* Intervals are the defaults until the API server has told others. */
void kubelet_config_open(struct hollow *h);
void kubelet_config_close(struct hollow *h);

/* --- static.c: pods from files ---------------------------------------------------------------- */

/* Reads the folder, now and again. */
void static_open(struct hollow *h);
void static_close(struct hollow *h);
/* Has mirror pods made for those that lack one; too often is harmless. */
void static_show(struct hollow *h);
/* The file's pod that an object mirrors; NULL: none. */
struct static_pod *static_mirrored(struct hollow *h, struct kvs_view key, yyjson_val *object);
/* Since when it has been running under earlier mirror pods; 0: it has not. NULL is allowed. */
int64_t static_since_ms(const struct static_pod *sp);
/* A mirror pod of nothing. */
bool static_is_orphan(const struct hollow_pod *hp, yyjson_val *object);
/* A pod is in the table no more. */
void static_left(struct hollow_pod *hp);
/* What its events are about, whichever mirror pod it has. */
const char *static_uid(const struct static_pod *sp);

/* --- events.c --------------------------------------------------------------------------------- */

/* What an event is about. */
struct event_about {
    const char *kind; /* "Pod", "Node" */
    const char *namespace;
    const char *name;
    const char *uid;
    const char *container; /* may be NULL */
    const char *list;      /* that has it in the spec: "initContainers" */
};

KVS_MUST_USE int events_open(struct hollow *h, struct events **ret_events);
/* Before calls_fini: frees what waits there. NULL is allowed. */
void events_close(struct events *events);
/* Equal events of the last minutes are one with a count. Copies. */
void events_tell(struct events *events,
                 const struct node *n,
                 const struct event_about *about,
                 bool warning,
                 const char *reason,
                 const char *message);

/* --- control.c: commands over HTTP ------------------------------------------------------------ */

/* POST /nodes/NAME/stop, POST /nodes/NAME/start; GET /status. `address` is "127.0.0.1:0". Errors
 * as stream_listen; KVS_E_IO: the token's file cannot be written. */
KVS_MUST_USE int control_open(struct hollow *h, const char *address, struct kvs_error *error);

/* --- the whole -------------------------------------------------------------------------------- */

enum { IMAGES_MAX = 64 }; /* names that nodes remember to have pulled */

struct hollow {
    struct hollow_options options;
    struct loop *loop;
    struct log *log;
    struct kube_client *client;
    struct link *links;
    size_t n_links;
    uint64_t services_received;
    struct calls calls;
    uint32_t lease_s;  /* after which a node is late */
    uint32_t lease_ms; /* between two renewals */
    uint32_t status_ms;
    struct job config_job;
    struct loop_timer config_timer;
    struct events *events; /* NULL: none are told */
    struct node *nodes;
    size_t n_nodes;
    struct kubelet_effects effects; /* of the pod that is being stepped */
    struct arena objects;           /* of the pod's object that is being read */
    char address[ADDRESS_MAX];      /* that a sandbox has just been given */
    struct list static_pods;
    struct loop_timer static_timer;
    char *images[IMAGES_MAX];
    size_t n_images;
    struct rng rng;
    struct rpc_server *control; /* may be NULL */
    char authorization[64];     /* the header that commands need; "": none */
};

/* Runs until SIGTERM or SIGINT. `error` says why it could not start. */
KVS_MUST_USE int hollow_run(const struct hollow_options *options, struct kvs_error *error);

/* Wall clock, milliseconds since 1970. */
int64_t hollow_now_ms(const struct hollow *h);

#endif
