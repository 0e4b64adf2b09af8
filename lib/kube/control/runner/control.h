/* The common loop of controllers. A controller is data: what it watches, and a function that looks
 * at the caches and says what has to happen to one object. It calls nobody, waits for nothing and
 * reads no clock; this module does:
 *
 *   caches --event--> map --> queue of keys --> sync(key) --> effects --> calls to the API
 *                               ^   ^                                        |
 *                               |   `---- again later, or after an error ----|
 *                               `-------- when the caches show what was written
 *
 * One key is in one sync at a time. After a sync that wrote, the key rests until the caches have
 * seen the writes: a controller therefore always reads its own writes, and needs no list of what
 * it expects to see. Effects may fail half-way: the next sync starts from what is there then.
 * A slow call holds up no other key, and with `may_overlap` not its own either.
 *
 * Loop thread; time comes from the clock in the options, so that tests own it. */
#ifndef KUBE_CONTROL_H
#define KUBE_CONTROL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "kube/storage/client/client.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/json.h"
#include "kube/object/select/label_selector.h"
#include "loop/loop.h"

struct control;        /* controllers at work */
struct control_map;    /* a change, while it is turned into keys */
struct control_sync;   /* one look at one key */
struct control_effect; /* something that has to happen */

/* --- what a controller is --------------------------------------------------------------------- */

/* Which keys a change concerns: calls control_map_key for each. `old` is NULL for what is new,
 * `now` for what has gone. Only reads. */
typedef void
control_map_fn(struct control_map *m, const struct kube_item *old, const struct kube_item *now);

struct control_watch {
    const char *resource; /* plural name: "pods", see control_resource; "*": all that is followed */
    control_map_fn *map;
};

struct controller {
    const char *name;                    /* "replicaset-controller": the events' source, too */
    const struct control_watch *watches; /* ended by a NULL resource */
    /* Looks at `key` ("namespace/name", "name", or whatever `map` gave) and orders effects. */
    void (*sync)(struct control_sync *s, struct kvs_view key);
    /* Memory of its own, zeroed, in s->state; NULL fini: nothing to free. */
    size_t state_size;
    void (*state_fini)(void *state);
    /* Every so often its sync is called with an empty key, beginning at the start; 0: never. */
    uint64_t period_ms;
    /* At most so many of its keys are in sync at a time, those included whose answers are slow to
     * come; 0: as many as there may be of all controllers. */
    unsigned syncs_max;
    /* A key is synced again while slow calls of its earlier syncs are unanswered. Such a sync may
     * not see those writes; its effects with the same subject (control_subject) are left out. */
    bool may_overlap;
    /* What a program may set in a copy of the struct; s->config. NULL: defaults. */
    const void *config;
};

/* Adds a key, once however often it is given. Copies. */
void control_map_key(struct control_map *m, struct kvs_view key);

/* For what is watched in `m`: other caches may be looked at, and the controller's memory. */
struct control *control_map_control(struct control_map *m);
void *control_map_state(struct control_map *m);
/* What the changed object is: for a watch of "*", which is every resource that is followed. */
const struct kube_resource *control_map_resource(struct control_map *m);

/* True if the change is a write of this controller's, whose answer has come before: for one that
 * knows what it wrote. False may be wrong. */
bool control_map_is_own(const struct control_map *m);

/* The object itself. */
control_map_fn control_map_self;
/* No key: for what is only looked at. */
control_map_fn control_map_none;
/* For a controller of `kind`: the object's controller, by its owner reference, before and now. A
 * controller that also adopts orphans maps these by itself. */
void control_map_owner(struct control_map *m,
                       const char *kind,
                       const struct kube_item *old,
                       const struct kube_item *now);

/* --- reading ---------------------------------------------------------------------------------- */

/* What somebody said to control_ask. */
struct control_answer {
    const struct control_answer *next; /* an earlier one */
    const char *path;                  /* what was asked */
    int status;                        /* 0, or KVS_E_*: nobody answered */
    unsigned code;                     /* HTTP's */
    struct kvs_view json;              /* the object, or a Status */
};

/* What a sync has at hand. Everything that is read or made lives until the sync is over. */
struct control_sync {
    struct control *control;
    struct arena *arena;
    /* For new values; all trees of this sync are of its document. Once it has failed, nothing will
     * happen, and the key comes again. */
    struct kube_edit edit;
    uint64_t now_ns; /* since 1970; for the times in objects */
    /* For durations that a controller measures in memory. It starts at `now_ns`, and does not
     * follow when the machine's clock is set. */
    uint64_t steady_ns;
    uint64_t epoch; /* kube_client_epoch */
    struct rng *rng;
    void *state;
    const void *config; /* the controller's */
    /* Why an effect of the last sync of this key was refused or got no answer; empty if none. For a
     * status that tells why something is missing. */
    struct kvs_view refusal;
    uint64_t stuck_ms;   /* how long the syncs of this key have been failing or unanswered */
    bool is_overlapping; /* an earlier sync of this key may still write */
    /* To control_ask in the last sync of this key; NULL: it did not ask. Behind it, those that the
     * last sync had while it asked. */
    const struct control_answer *answer;
    void *inner; /* of control.c */
};

enum { CONTROL_SLOW_MS = 1000 };

/* True if what usually takes a moment should not be waited for any longer. */
static inline bool control_is_stuck(const struct control_sync *s)
{
    return s->stuck_ms >= CONTROL_SLOW_MS;
}

/* The preferred version of a resource by its plural name ("deployments", "pods"); it exists. */
const struct kube_resource *control_resource(const char *plural);

/* What a resource is called here: by its plural name, a custom one with its group
 * ("widgets.example.com"). */
static inline const char *control_name(const struct kube_resource *r)
{
    return r->custom != NULL ? r->custom->name : r->plural;
}

/* The resource of that name; NULL if there is none, or none any more. */
const struct kube_resource *control_find_resource(struct control *c, struct kvs_view name);

/* Every resource that is stored, once, in its preferred version; `at` begins at 0. NULL behind the
 * last. */
const struct kube_resource *control_next_resource(struct control *c, size_t *at);

/* The cache of a resource that some controller watches. That of a custom one may not be loaded, or
 * be behind for long (control_knows_all); NULL: it has gone. */
struct kube_cache *control_cache(struct control *c, const char *resource);

/* One object of a cache, encoded; NULL if absent. `namespace` is empty for cluster scope. */
struct kube_item *control_item(struct control *c,
                               const char *resource,
                               struct kvs_view namespace,
                               struct kvs_view name);

/* Which objects. All that is given has to hold. */
struct control_filter {
    struct kvs_view namespace;                  /* empty: all */
    struct kvs_view owner;                      /* uid of the controller; empty: any or none */
    struct kvs_view any_owner;                  /* uid of one of the owners; empty: any or none */
    bool is_orphan;                             /* has no controller */
    const struct kube_label_selector *selector; /* NULL: any labels */
    /* A selectable field (kube/object/select/selectable.h), a literal; NULL: any. Without a
     * namespace there is an index for it. */
    const char *field;
    struct kvs_view value; /* of the field */
};

/* The objects that match, in order, without parsing them; in the arena, borrowed. */
size_t control_find(struct control_sync *s,
                    const char *resource,
                    const struct control_filter *filter,
                    struct kube_item ***ret_items);

/* The tree of an object, to read and to change; NULL if `item` is NULL or there is no memory
 * (s->edit.failed). */
yyjson_mut_val *control_read(struct control_sync *s, const struct kube_item *item);

/* control_read of control_item. */
yyjson_mut_val *control_get(struct control_sync *s,
                            const char *resource,
                            struct kvs_view namespace,
                            struct kvs_view name);

/* "namespace/name" taken apart; a key without a slash has an empty namespace. */
void control_split_key(struct kvs_view key,
                       struct kvs_view *ret_namespace,
                       struct kvs_view *ret_name);

/* --- ordering effects ---------------------------------------------------------------------------
 *
 * Effects are carried out side by side, whatever becomes of the others, unless control_after says
 * that one needs another. Creations start with one and double, and stop at a refusal, so that a
 * quota is not asked a thousand times. After a failure the key comes again, later each time, but no
 * later than control_again says. Each effect copies what it is given, or takes trees of s->edit.doc
 * as they are then.
 *
 * Never a failure: deleting what is not there; a change that lost against another one (409), after
 * which the key comes again at once, with what is there then. */

/* `object` without kind and apiVersion gets them. POST. */
struct control_effect *control_create(struct control_sync *s,
                                      const char *resource,
                                      struct kvs_view namespace,
                                      yyjson_mut_val *object);
/* Replaces the object on the condition that it is what `object` was read from (its
 * resourceVersion). `sub`: "status", "scale", "finalize", or NULL. PUT. */
struct control_effect *control_update(struct control_sync *s,
                                      const char *resource,
                                      const char *sub,
                                      yyjson_mut_val *object);
/* A merge patch (RFC 7386) of the object. Add metadata.resourceVersion or uid as a condition. */
struct control_effect *control_patch(struct control_sync *s,
                                     const char *resource,
                                     const char *sub,
                                     struct kvs_view namespace,
                                     struct kvs_view name,
                                     yyjson_mut_val *patch);
/* Deletes the object that has `uid`, whatever has changed in it. `grace_s` -1: the object's own;
 * `propagation` NULL: default. */
struct control_effect *control_delete(struct control_sync *s,
                                      const char *resource,
                                      struct kvs_view namespace,
                                      struct kvs_view name,
                                      struct kvs_view uid,
                                      int64_t grace_s,
                                      const char *propagation);
/* Deletes it only if it is still as the cache shows it (uid and resourceVersion). For every
 * deletion that follows from the object's owners or content: the cache may be behind. */
struct control_effect *control_delete_unchanged(struct control_sync *s,
                                                const char *resource,
                                                const struct kube_item *item,
                                                const char *propagation);
/* Any other request: an eviction, a deletion of a collection. `body` may be NULL. */
struct control_effect *
control_request(struct control_sync *s, const char *method, const char *path, yyjson_mut_val *body);

/* The path of an object's subresource `sub` (may be NULL), or of the list if `name` is empty; then
 * an empty `namespace` means all. In the arena. */
struct kvs_view control_path(struct control_sync *s,
                             const struct kube_resource *r,
                             const char *sub,
                             struct kvs_view namespace,
                             struct kvs_view name);

/* Asks for what no cache has: GET. The key comes again when there is an answer, or none to be had:
 * s->answer. For what a controller can only act upon when it knows it. */
void control_ask(struct control_sync *s, const char *path);
/* The answer to that; NULL: it has been asked now. For a sync that needs several. */
const struct control_answer *control_answer(struct control_sync *s, const char *path);

/* Reads an object from the API server, not from its cache. False: it has been asked for now.
 * Otherwise `ret_object` is set, to NULL if the request has failed or there is no such object. */
bool control_get_live(struct control_sync *s,
                      const struct kube_resource *r,
                      struct kvs_view namespace,
                      struct kvs_view name,
                      yyjson_mut_val **ret_object);

/* Asks whom the program has for what is not the API's (struct control_options.consult). `subject`
 * is its word for what is asked, `arguments` may be NULL. */
void control_consult(struct control_sync *s, const char *subject, yyjson_mut_val *arguments);
/* The answer to something that an earlier sync has asked; NULL: there is none. Asks nothing. */
const struct control_answer *control_find_answer(const struct control_sync *s, const char *path);

/* `e` starts when `needed`, which was ordered before it, has succeeded, and otherwise not at all.
 * Either may be NULL. Returns `e`. */
struct control_effect *
control_after(struct control_sync *s, struct control_effect *e, struct control_effect *needed);

/* Says what `e` (may be NULL) is about, so that later syncs of the key recognise it. The default is
 * its path, for a creation with the name or generateName. Effects that spend the same budget, such
 * as surplus replicas, need the same subject. */
void control_subject(struct control_effect *e, struct kvs_view subject);

/* True if an earlier sync of the key may still carry out an effect with this subject. */
bool control_is_pending(const struct control_sync *s, struct kvs_view subject);

/* False if a creation with this subject need not be built: it was refused and it is another's turn
 * to be tried again, or the sync has built enough. The key comes again then. */
bool control_may_create(struct control_sync *s, struct kvs_view subject);

/* True if the last creation with this subject failed. For a sync that can choose another. */
bool control_was_refused(const struct control_sync *s, struct kvs_view subject);

/* Looks at this key again after `after_ms`, or earlier if something happens. The least of several
 * counts. */
void control_again(struct control_sync *s, uint64_t after_ms);
/* The same after a failure that was not an effect's, which is counted. Say why in an event. */
void control_retry(struct control_sync *s, uint64_t after_ms);

/* True if the cache includes all changes up to `revision`. If not, it is made to catch up and this
 * key is looked at again. */
bool control_has_seen(struct control_sync *s, struct kube_cache *cache, uint64_t revision);

enum control_knowledge {
    CONTROL_KNOWN,   /* nothing is missing */
    CONTROL_PENDING, /* the cache is catching up */
    CONTROL_UNKNOWN, /* the resource cannot be listed, say for lack of its conversion webhook */
};

/* Whether control_find shows all objects of `r` that `namespace` (empty: any) had at `revision`.
 * For whoever concludes something from their absence. Unless it does, the key comes again. May ask
 * the API (control_answer). */
enum control_knowledge control_knows_all(struct control_sync *s,
                                         const struct kube_resource *r,
                                         struct kvs_view namespace,
                                         uint64_t revision);

/* The same for the definitions of the custom resources that control_next_resource goes through. */
enum control_knowledge control_knows_resources(struct control_sync *s, uint64_t revision);

/* Looks at another key of this controller, soon. */
void control_queue(struct control_sync *s, struct kvs_view key);

/* --- events that users see -----------------------------------------------------------------------
 *
 * `about` is the object (of this sync) that the event is about; `type` "Normal" or "Warning". Equal
 * events are counted, not repeated (events.h). */

void control_event(struct control_sync *s,
                   yyjson_mut_val *about,
                   const char *type,
                   const char *reason,
                   const char *format,
                   ...) KVS_PRINTF(5, 6);
/* Normal, once the effect has succeeded. "%N" in `text` becomes the name in the answer. */
void control_event_done(struct control_sync *s,
                        struct control_effect *e,
                        yyjson_mut_val *about,
                        const char *reason,
                        const char *text);
/* Warning, if it was refused. "%M" in `text` becomes the refusal's message. */
void control_event_failed(struct control_sync *s,
                          struct control_effect *e,
                          yyjson_mut_val *about,
                          const char *reason,
                          const char *text);

/* --- running them ----------------------------------------------------------------------------- */

struct control_options {
    struct loop *loop;
    struct kube_client *client; /* follows every resource that is watched or read */
    const struct clock *clock;
    uint64_t seed;
    struct log *log;  /* may be NULL */
    const char *host; /* events' source; may be NULL */
    /* At most so many keys are in sync at a time, and calls under way; 0: 64, 256. */
    unsigned syncs_max;
    unsigned calls_max;
    /* Answers control_consult, by the contract of kube_client_call: its method is "ASK", its path
     * the subject, its body the arguments. NULL: no controller asks. */
    int (*consult)(void *ctx, struct kube_call *c);
    void *consult_ctx;
};

/* Starts `controllers` (static, ended by NULL) as soon as the client is ready. Borrows what the
 * options point to until it is closed. KVS_E_NOMEM. */
KVS_MUST_USE int control_open(const struct control_options *options,
                              const struct controller *const *controllers,
                              struct control **ret_control);

/* Appends its figures for Prometheus: keys that wait and retries, by controller. */
void control_metrics(const struct control *c, struct buf *to);

/* Nothing is queued but for later, nothing is under way: for tests that own the clock. */
bool control_is_idle(const struct control *c);
/* The clock has been moved: looks what has become due. Returns when to call next, in nanoseconds of
 * the monotonic clock; UINT64_MAX: nothing waits for time. On real time a timer does this. */
uint64_t control_tick(struct control *c);

/* Starts nothing new; `cb` (may be NULL) runs once, when all that was under way has ended. */
void control_close(struct control *c, void (*cb)(void *ctx), void *ctx);

/* --- looking at one sync, for tests ----------------------------------------------------------- */

/* Runs one sync against the client's caches, as of `now_ns`, and appends what it orders to `out`, a
 * line each, without doing it: "create pods default/ {...}", "event Normal ScalingReplicaSet ...",
 * "after POST ...", "again 30000". `state` may be NULL, and so may the answer to what an earlier
 * sync has asked. KVS_E_NOMEM. */
KVS_MUST_USE int control_explain(struct kube_client *client,
                                 const struct controller *controller,
                                 void *state,
                                 struct kvs_view key,
                                 uint64_t now_ns,
                                 const struct control_answer *answer,
                                 struct buf *out);

#endif
