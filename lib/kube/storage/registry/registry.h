/* The registry: every built-in resource, stored. It takes requests for single objects, makes of
 * them what Kubernetes would store, and writes that on the condition that nobody else wrote
 * meanwhile; lists and watches read its caches.
 *
 *   body -> decode -> rules (identity, metadata) -> strategy (the kind's own) -> conditional write
 *                         ^                                                          |
 *                         `--------------- somebody was faster: with what is there --'
 *
 * Any number of registries may work on one store: all that they agree on goes through the
 * conditional write. Loop thread. */
#ifndef KUBE_REGISTRY_H
#define KUBE_REGISTRY_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "kube/access/admission/address.h"
#include "kube/object/cache/cache.h"
#include "kube/object/json/json.h"
#include "kube/storage/registry/conversion.h"
#include "kube/storage/registry/pacer.h"
#include "kube/storage/registry/store.h"
#include "kube/object/rest/route.h"
#include "kube/object/rest/user.h"
#include "kube/object/schema/catalog.h"
#include "kube/object/schema/gates.h"

struct kube_registry;

struct kube_registry_options {
    struct loop *loop;
    struct kube_store *store;
    const char *prefix; /* NULL: "/registry/" */
    const struct clock *clock;
    uint64_t seed; /* of names and uids: from the kernel */
    struct log *log;
    size_t window; /* events that each cache keeps; 0: 1024 if it serves, else 16 */
    bool serves;   /* others list and watch from here: more events of what has many objects */
    /* Resources to keep caches of; NULL: all. Those that requests look at themselves are always
     * among them. */
    const struct kube_resource *const *follow;
    size_t n_follow;
    /* If set, the registry only keeps the caches of `follow` and takes no requests. This fills
     * those whose objects are encrypted (struct kube_feed_delegate). */
    int (*fill_encrypted)(void *ctx, struct kube_cache *cache);
    void *fill_ctx;
    unsigned event_ttl_s;                          /* how long events are kept; 0: an hour */
    const struct kube_address_ranges *ranges;      /* of services; NULL: the defaults. Copied. */
    const struct kube_admission_config *admission; /* NULL: the default plugins */
    const bool *not_served;  /* as kube_catalog_hide takes it; NULL: all are served */
    struct kube_gates gates; /* all zero: the defaults */
};

/* Borrows what the options point to until it is closed. KVS_E_NOMEM. */
KVS_MUST_USE int kube_registry_open(const struct kube_registry_options *options,
                                    struct kube_registry **ret_registry);

/* No request and no watch is left. `cb` runs once, when all is freed. */
void kube_registry_close(struct kube_registry *r, void (*cb)(void *ctx), void *ctx);

/* The caches hold everything: requests may come. Before that, only single objects may be read,
 * which then come from the store. */
bool kube_registry_is_ready(const struct kube_registry *r);
void kube_registry_on_ready(struct kube_registry *r, void (*cb)(void *ctx), void *ctx);

/* The store can be reached. */
bool kube_registry_is_connected(const struct kube_registry *r);

/* The resource's cache; it is shared by versions of one resource. NULL if nothing is stored or it
 * is not followed. That of a custom resource is not loaded when somebody asks for it first; NULL:
 * no memory. */
struct kube_cache *kube_registry_cache(struct kube_registry *r,
                                       const struct kube_resource *resource);

/* All resources, with the custom ones as their definitions are in the cache now. */
const struct kube_catalog *kube_registry_catalog(struct kube_registry *r);
/* Without first applying pending changes of definitions, so that a batch may call it. */
const struct kube_catalog *kube_registry_peek_catalog(const struct kube_registry *r);
const struct kube_gates *kube_registry_gates(const struct kube_registry *r);
/* The bits of the admission plugins that are on. */
uint64_t kube_registry_plugins(const struct kube_registry *r);

/* The revision that the caches of built-in resources have reached. That of a custom resource moves
 * only with its own objects, or when somebody waits for it. */
uint64_t kube_registry_revision(const struct kube_registry *r);

/* As kube_cache_wait, and asks the store how far it is. */
void kube_registry_wait(struct kube_registry *r,
                        struct kube_cache *c,
                        struct kube_cache_wait *w,
                        uint64_t revision);

/* As kube_feed_recall, for built-in resources. */
bool kube_registry_recall(struct kube_registry *r,
                          struct kube_cache *c,
                          struct kube_cache_wait *w,
                          uint64_t revision);

struct kube_store *kube_registry_store(struct kube_registry *r);
/* "/registry/" */
const char *kube_registry_prefix(const struct kube_registry *r);
struct loop *kube_registry_loop(struct kube_registry *r);

/* What a body is. */
enum kube_media {
    KUBE_MEDIA_NONE,
    KUBE_MEDIA_JSON,
    KUBE_MEDIA_PROTOBUF,
    KUBE_MEDIA_YAML,
    KUBE_MEDIA_JSON_PATCH,
    KUBE_MEDIA_MERGE_PATCH,
    KUBE_MEDIA_STRATEGIC_PATCH,
    KUBE_MEDIA_APPLY_PATCH,
    KUBE_MEDIA_UNKNOWN,
};

/* By Content-Type, parameters aside. */
enum kube_media kube_media_parse(struct kvs_view content_type);

/* When others are asked about an object: before it is validated, when they may change it, and
 * before it is written. */
enum kube_hook_stage { KUBE_HOOK_MUTATE, KUBE_HOOK_VALIDATE };

enum { KUBE_HOOK_WAITS = 1 };

struct kube_request;

/* The registry's: see request_pace.c. */
struct kube_request_pace {
    bool is_large;
    struct loop_timer pause;
    struct kube_job job;
    int (*step)(struct kube_request *q); /* that a worker has; NULL: none */
    int outcome;
    /* What that step gets instead of the loop's state: */
    struct kube_route route;
    const struct kube_route *shared_route;
    struct kube_defined *defined; /* of a custom resource; lives as long as the try's document */
    struct rng rng;
    bool has_no_nodes;
};

/* The registry's: see request_batch.c. */
struct kube_request_batch {
    bool check_is_pure;
    bool is_on;
    bool is_running;
    bool had_versions; /* the custom resource, when the try began */
    size_t bytes;      /* of the body and the stored object */
    struct loop_job job;
    int (*step)(struct kube_request *q); /* waits for its batch; NULL: none */
    int outcome;
};

/* The registry's: see request_across.c. */
struct kube_request_across {
    struct kube_across_object *objects; /* that have been converted ... */
    uint64_t revision;                  /* ... for this stored object */
    bool is_wanted;                     /* the try has ended for a conversion ... */
    struct kube_item *source;
    const struct kube_resource *to; /* ... NULL: or because it did not run on the loop */
    bool is_on;                     /* tries run on the loop */
    bool has_failed;
};

/* One request for one object or its subresource, as kube_route_parse made it of method, path and
 * query. Caller-allocated; the callback runs once, later, and is the last use. What it points to
 * lives until then. */
struct kube_request {
    /* in: the last word on q->object, which is about to replace `old` (NULL: it is new).
     * KVS_E_INVALID with q->status set, KVS_E_NOMEM, KVS_E_UNAVAILABLE. It may look at caches:
     * before a refusal counts, they are brought up to date. NULL: nobody is asked. */
    int (*check)(struct kube_request *q, yyjson_mut_val *old);
    /* in: called on the loop before a try. True if `check` may then run in a batch. NULL: never. */
    bool (*prepare_check)(struct kube_request *q, bool is_new);
    /* in: asks others about q->object, which is about to replace q->old; of a deletion both are the
     * same. 0: go on; KVS_E_INVALID with q->status set; KUBE_HOOK_WAITS: kube_request_go_on
     * follows, not from within. NULL: nobody is asked. */
    int (*hook)(struct kube_request *q, enum kube_hook_stage stage);
    /* in: may the client delete an object that cannot be read? Results as for `hook`. NULL: no. */
    int (*permit_unsafe)(struct kube_request *q);
    /* in: told what the client has sent, with its defaults, before anybody changes it; again with
     * each try. Patches are the body as it is. NULL: nobody is. */
    void (*heard)(struct kube_request *q, yyjson_mut_val *object);
    void *hook_ctx;                     /* in: the hook's */
    struct kube_pacer *pacer;           /* in: may be NULL */
    void *pacer_ctx;                    /* in */
    void (*cb)(struct kube_request *q); /* in */
    struct arena *arena;                /* in: everything the request makes */
    const struct kube_route *route;     /* in */
    const struct kube_query *query;     /* in */
    enum kube_media media;              /* in */
    struct kvs_view body;               /* in */
    struct kvs_view user_agent;         /* in: names the manager if the query does not */
    const struct kube_user *user;       /* in: who asks; NULL: the server itself */
    struct kube_status status;          /* in: initialised; out: .code 0, or why it was refused */
    unsigned code;                      /* out: HTTP's, when it was not refused */
    struct buf json;                    /* in: initialised; out: the object, or a Status */
    struct buf warnings;                /* in: initialised; out: texts, each ended by a 0 byte */

    struct kube_registry *registry; /* the registry's, from here on */
    struct loop_task task;          /* an end that came early */
    int state;                      /* enum request_outcome */
    unsigned tries;
    bool dry_run;
    bool is_fresh;  /* the caches have seen all that was acknowledged before the request came */
    bool is_cached; /* the try began with the cache's object, which may be outdated */
    bool is_normal; /* that object needs no decoding */
    bool is_unconfirmed; /* it has a response, which holds if that object was current */
    bool has_leave;      /* an eviction: the pod's disruption budget has been asked */
    struct kube_store_barrier barrier;
    struct kube_cache_wait wait;
    struct kvs_view key;
    yyjson_mut_doc *doc; /* of the try */
    yyjson_mut_val *object;
    yyjson_mut_val *options; /* of a deletion, as its body has them; NULL: it has none */
    yyjson_mut_val *old;     /* what is being changed; NULL: the object is new */
    yyjson_mut_val *target;  /* the pod that a binding or an eviction is about */
    struct kvs_view asked;   /* such an action as others have left it: they are asked once */
    int (*const *steps)(struct kube_request *q); /* of the try (request_build.c), */
    unsigned step;                               /* and how far it is */
    bool same;                                   /* nothing would change */
    yyjson_mut_val *kept;                        /* what is stored, if that is of another version */
    struct kube_conversion conversion;           /* by a webhook: request_convert.c ... */
    struct kube_item *source;                    /* ... of this one; NULL: none */
    int (*converted)(struct kube_request *q);    /* what follows; an outcome */
    int (*opened)(struct kube_request *q, struct kvs_view value, uint64_t revision);
    bool is_outdated;      /* it is stored in another version than it would be now */
    bool keeps_null_times; /* a subresource leaves the templates of an earlier release alone */
    yyjson_mut_val *owner; /* request_find_owner */
    bool has_spaces;       /* request_spaces.c */
    bool gone;
    int unreadable; /* why a deletion cannot read the object: KVS_E_MALFORMED, KVS_E_PERMISSION; or
                       0 */
    bool stale;     /* what is stored has to be encrypted anew: written even if nothing changes */
    uint64_t base_revision;          /* of what the object was made from; 0: it is new */
    struct kube_admission admission; /* of the try */
    struct kube_address_plan plan;
    struct kube_store_part *parts; /* written with the object: addresses taken, released; quotas */
    size_t n_parts;
    unsigned parts_lost; /* times that somebody else had written one of them */
    uint64_t load;       /* kube_registry_n_loads at its start; 0: its caches were not loaded */
    uint64_t seen;      /* what the caches have to show before the next try; 0: all that is there */
    struct list expiry; /* among those that wait for a lease */
    struct list turn;   /* among those that are charged, or wait to be */
    bool has_turn;
    struct kube_cache_watch awaiting; /* something that a controller is about to make */
    struct kube_cache *awaited_in;
    struct loop_timer patience;
    bool has_waited;
    struct kube_request_pace pace;
    struct kube_request_batch batch;
    struct kube_request_across across;
    struct kube_store_read read;
    struct kube_store_write write;
    struct buf value;
    struct kube_store_draft draft; /* of `value` */
};

void kube_request_init(struct kube_request *q);
/* After the callback. */
void kube_request_fini(struct kube_request *q);

/* Only reads the body, into q->object of q->doc: for requests that store nothing. KVS_E_INVALID
 * with q->status set; KVS_E_NOMEM. */
KVS_MUST_USE int kube_request_read(struct kube_request *q);
/* Gives what was read so its managedFields. Errors likewise. */
KVS_MUST_USE int kube_request_manage(struct kube_registry *r, struct kube_request *q);

/* For hooks: the Scale of an object, in q->doc. KVS_E_INVALID with q->status set; KVS_E_NOMEM. */
KVS_MUST_USE int
kube_request_scale(struct kube_request *q, yyjson_mut_val *object, yyjson_mut_val **ret_scale);

/* For hooks: q->object becomes what a Scale of it says. KVS_E_INVALID with q->status set;
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_request_rescale(struct kube_request *q, yyjson_mut_val *scale);

/* True for an update or apply that creates the object if it is missing. */
bool kube_request_may_create(const struct kube_request *q);

/* What the request's object is, by group, version and kind: the resource, or another type. */
const struct kube_resource *kube_request_type(const struct kube_request *q);

/* A stream begins, which stores nothing: only asks the hook about q->object, its options. The
 * callback follows, with q->status set if it may not. */
void kube_registry_connect(struct kube_registry *r, struct kube_request *q);

/* Likewise of a token, which is asked for and not stored: one stage. */
void kube_registry_ask(struct kube_registry *r, struct kube_request *q, enum kube_hook_stage stage);

/* After KUBE_HOOK_WAITS: `err` 0, or KVS_E_INVALID with q->status set, or KVS_E_NOMEM. */
void kube_request_go_on(struct kube_request *q, int err);

/* Any action on one object, creation included. KVS_E_NOMEM. */
KVS_MUST_USE int kube_registry_submit(struct kube_registry *r, struct kube_request *q);

#endif
