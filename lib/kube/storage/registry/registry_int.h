/* Inside of the registry. */
#ifndef KUBE_REGISTRY_INT_H
#define KUBE_REGISTRY_INT_H

#include "base/rand.h"
#include "kube/access/admission/config.h"
#include "kube/object/codec/decode.h"
#include "kube/object/cache/definitions.h"
#include "kube/object/kinds/rules.h"
#include "kube/storage/registry/feed.h"
#include "kube/storage/registry/registry.h"

/* Leases for what ends by itself (expiry.c). */
struct registry_expiry {
    int64_t ttl_s; /* at least so long an event lives */
    kvs_lease_id lease;
    uint64_t until_ns; /* monotonic: new events may use it */
    struct kube_store_grant grant;
    struct list waiting; /* struct kube_request.expiry; not empty while a lease is asked for */
};

/* Custom resources (custom.c). */
struct registry_custom {
    struct kube_definitions_follow follow;
    struct list keepers; /* of objects */
};

/* tidy.c */
struct registry_tidy {
    struct loop_timer timer;
    uint64_t revisions[15]; /* a ring, of the last 75 s: Kubernetes keeps events that long */
    size_t n_ticks;
    size_t n_compressed; /* caches, in this tick */
};

struct kube_registry {
    struct loop *loop;
    struct kube_store *store;
    const struct clock *clock;
    struct log *log;
    struct rng rng;
    char *prefix;
    struct kube_feed *feed;
    struct kube_feed_delegate delegate;
    struct kube_feed_target *targets; /* sorted by prefix; each owns its prefix and its cache */
    size_t n_targets;
    struct kube_feed *event_feed;    /* of the last target, in an API server; else NULL */
    struct kube_cache **by_resource; /* by kube_resource_index; NULL: not followed */
    struct kube_cache *namespaces;
    struct kube_cache *budgets; /* for the disruption of pods */
    struct kube_address_ranges ranges;
    const struct kube_admission_config *admission; /* NULL: the defaults */
    struct kube_admission_config direct; /* what `admission` is for direct writes (direct.h) */
    struct kube_gates gates;
    bool *hidden; /* by kube_resource_index */
    struct registry_expiry expiry;
    struct registry_custom custom;
    struct registry_tidy tidy;
    struct kube_converter *converter; /* conversion.h; NULL: nobody asks webhooks */
    bool serves;
    struct list charging; /* struct kube_request.turn: one for each namespace */
    struct list waiting;  /* likewise, in order */
    struct list paging;   /* struct kube_page.turn: have more to read from the store */
    unsigned n_paging;    /* are reading */
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

void registry_tidy_start(struct kube_registry *r);
void registry_tidy_cache(struct kube_registry *r, struct kube_cache *c, uint64_t revision);

/* --- custom resources: custom.c --- */

/* Begins to follow the definitions. KVS_E_NOMEM. */
KVS_MUST_USE int registry_custom_open(struct kube_registry *r);
/* Ages the caches up to `revision`, and frees those of deleted resources. */
void registry_custom_tidy(struct kube_registry *r, uint64_t revision);
/* Ends with registry_closed. */
void registry_custom_close(struct kube_registry *r);
void registry_custom_free(struct kube_registry *r);
/* Nothing is under way any more. */
void registry_closed(struct kube_registry *r);

/* The cache of a custom resource, which is being filled if nobody has asked before. NULL if there
 * is no memory. */
struct kube_cache *registry_custom_cache(struct kube_registry *r,
                                         const struct kube_resource *resource);
/* What feeds such a cache. */
struct kube_feed *registry_custom_feed(struct kube_cache *cache);

/* --- what the parts of a request's way call ----------------------------------------------------
 *
 * A step returns 0, and the next one follows; KVS_E_INVALID with q->status set, or another error,
 * which ends the request; or, where it says "an outcome", one of these. */

/* What a request does after a step; until the next, that is its state. */
enum request_outcome {
    REQUEST_NEW,      /* nothing yet */
    REQUEST_REFRESH,  /* the caches have to catch up: then from the start */
    REQUEST_READING,  /* the store is asked for the object */
    REQUEST_WRITING,  /* the object is on its way to the store */
    REQUEST_WAITING,  /* for others, whose callback goes on */
    REQUEST_ANSWERED, /* as q->code and q->json say */
    REQUEST_OUTCOME_COUNT,
};

/* What a tree is told that KVS_E_TOO_LONG refuses without a text. */
#define REQUEST_TOO_DEEP "the object is nested too deeply"

/* Carries out what a step has returned, in a callback. */
void request_proceed(struct kube_request *q, int outcome);

/* The answer is there, or `err` says why not. The request's last use. */
void request_end(struct kube_request *q, int err);

/* Refuses the request unless the caches have been loaded since its start. Admission would take a
 * webhook, policy or quota that is not loaded for one that does not exist. */
KVS_MUST_USE int request_check_loaded(struct kube_request *q);

/* Brings the caches up to date, then starts again. */
void request_refresh(struct kube_request *q);

/* What the request was waiting for has been written, or lost against another write (`err` 0). */
void request_restart(struct kube_request *q, int err);

/* True if the object ends by itself and there is no lease for that yet: the request starts again
 * when there is one. */
bool request_waits_for_lease(struct kube_request *q);
/* The lease for the object that is written; 0: it stays until it is deleted. */
kvs_lease_id request_lease(const struct kube_request *q);

/* Builds what is to be stored and submits it. An outcome, never 0; so are those below. */
KVS_MUST_USE int request_connect(struct kube_request *q);
KVS_MUST_USE int request_ask_at(struct kube_request *q, enum kube_hook_stage stage);
KVS_MUST_USE int request_create(struct kube_request *q);
/* True if the try has only the write left. */
bool request_is_built(const struct kube_request *q);
/* Likewise, from what is there at q->base_revision. */
KVS_MUST_USE int request_change(struct kube_request *q, struct kvs_view stored);
/* The rest of a try that has waited for a hook. */
KVS_MUST_USE int request_go_on(struct kube_request *q);
/* Deletes what the request's selectors find. */
KVS_MUST_USE int request_delete_collection(struct kube_request *q);
/* The stored object as the answer. */
KVS_MUST_USE int request_show(struct kube_request *q, struct kvs_view stored, uint64_t revision);
/* Likewise, from a cache that is up to date. */
KVS_MUST_USE int request_show_cached(struct kube_request *q, const struct kube_cache *cache);
/* What a cache of the request's resource has at q->key; NULL: nothing. Borrowed until it changes.
 */
struct kube_item *request_cached(const struct kube_request *q, const struct kube_cache *cache);
/* q->key as caches have it. */
struct kvs_view request_key_below(const struct kube_request *q);
/* Refuses it: KVS_E_INVALID. */
KVS_MUST_USE int request_not_found(struct kube_request *q);
/* The write has been done. */
KVS_MUST_USE int request_answer_write(struct kube_request *q, uint64_t revision);
/* True if the response to the write will be q->value with a resourceVersion. */
bool request_answers_with_value(const struct kube_request *q);
/* There is nothing to write. */
KVS_MUST_USE int request_answer_same(struct kube_request *q);
void request_write_cb(struct kube_store_write *w);

/* q->key of an object of the request's resource. */
KVS_MUST_USE int request_set_key(struct kube_request *q, struct kvs_view name);

/* The key of any object in the store, in the request's arena. */
KVS_MUST_USE int request_key_of(struct kube_request *q,
                                const struct kube_resource *resource,
                                struct kvs_view namespace,
                                struct kvs_view name,
                                struct kvs_view *ret_key);

struct kube_rules request_rules(struct kube_request *q);

/* Returns `outcome`, unless that would end a try that began with the cache's object: then the
 * object is read from the store for another try. */
KVS_MUST_USE int request_confirm(struct kube_request *q, int outcome);

/* The object is not there and is not created: sets the status. In an update, a uid is a
 * precondition, so that is a conflict. KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int request_missing(struct kube_request *q);

/* Kubernetes decodes this annotation of a Deployment into a number. Returns its text if that is
 * new and no number, and otherwise nothing. */
struct kvs_view request_bad_rollback(const struct kube_request *q, yyjson_mut_val *object);
#define REQUEST_BAD_ROLLBACK                                                                       \
    "failed to parse annotation[deprecated.deployment.rollback.to] as int64"

/* --- the formatting of free-form values: request_spaces.c --- */

/* `stored` is the value that is about to be changed: sets q->has_spaces. */
void request_spaces_open(struct kube_request *q, struct kvs_view stored);
/* A step: sets q->has_spaces for a new object. A change of it is refused, or counted. */
KVS_MUST_USE int request_spaces_check(struct kube_request *q);
/* Records q->has_spaces in q->value. KVS_E_NOMEM. */
KVS_MUST_USE int request_spaces_mark(struct kube_request *q);

/* --- owners: request_owner.c --- */

/* A step: of equal owner references in q->object, keeps the first and warns. */
KVS_MUST_USE int request_unique_owners(struct kube_request *q);
/* The stored workload that controls q->object, if that decides which fields it keeps
 * (kube/object/kinds/gated.h); otherwise `*ret_owner` is left alone. An outcome. */
KVS_MUST_USE int request_find_owner(struct kube_request *q, yyjson_mut_val **ret_owner);

/* Begins a try with a new document. KVS_E_NOMEM. */
KVS_MUST_USE int request_fresh(struct kube_request *q);
/* Gives `object` the defaults of the request's resource. KVS_E_NOMEM. */
KVS_MUST_USE int request_default(struct kube_request *q, yyjson_mut_val *object);

/* --- the last steps of a write, in this order: request_encode.c. Each returns an outcome. --- */

KVS_MUST_USE int request_make_normal(struct kube_request *q);
KVS_MUST_USE int request_make_value(struct kube_request *q);
KVS_MUST_USE int request_write(struct kube_request *q);

/* --- sharing the loop: request_pace.c --- */

/* As the pacer's start, stop and pause_ms; they do nothing without a pacer. */
struct kube_pacer *request_clock_start(struct kube_request *q);
void request_clock_stop(struct kube_pacer *p);
uint64_t request_pause_ms(struct kube_request *q);
/* As request_go_on, after the client's pause. */
KVS_MUST_USE int request_go_on_paced(struct kube_request *q);
/* Runs a pure step on a worker; the try goes on afterwards. Needs a pacer. An outcome. */
KVS_MUST_USE int request_offload(struct kube_request *q, int (*step)(struct kube_request *q));
/* Likewise if the request is large; otherwise in a batch, or without a pacer at once. */
KVS_MUST_USE int request_compute(struct kube_request *q, int (*step)(struct kube_request *q));

/* Goes on after a step that ran elsewhere. */
void request_resume(struct kube_request *q, int outcome);

/* --- parallel steps: request_batch.c --- */

/* Decides where the pure steps of a try run. */
void request_weigh(struct kube_request *q, size_t stored_bytes);
/* Runs `step`, and the pure steps after it, in the loop's next batch. An outcome. */
KVS_MUST_USE int request_batch(struct kube_request *q, int (*step)(struct kube_request *q));
/* True if the try's next step may run in a batch. */
bool request_step_is_pure(const struct kube_request *q);

/* --- memory: request_memory.c --- */

/* Sets q->doc to a new document with a limit on its memory. KVS_E_NOMEM. */
KVS_MUST_USE int request_new_doc(struct kube_request *q);
/* Frees the document, with all trees of the try. */
void request_drop_doc(struct kube_request *q);
/* If it was dropped before the write, reads q->object from q->value. */
KVS_MUST_USE int request_restore_doc(struct kube_request *q);
/* Returns `err`, or KVS_E_INVALID with q->status set if that limit was its cause. */
int request_explain_memory(struct kube_request *q, int err);

/* --- other versions of custom resources: request_convert.c --- */

/* Calls `next`, which returns an outcome, with the stored value in the request's version: later, if
 * a webhook has to be asked for that. An outcome. */
KVS_MUST_USE int
request_in_version(struct kube_request *q,
                   struct kvs_view stored,
                   uint64_t revision,
                   int (*next)(struct kube_request *q, struct kvs_view value, uint64_t revision));
/* No webhook has to be asked for that. */
bool request_is_converted(const struct kube_request *q, struct kube_item *item);
/* A step: if a webhook has to make what is stored of q->object, that becomes q->source, and
 * q->object what the webhook makes of it in turn: the answer. */
KVS_MUST_USE int request_convert_new(struct kube_request *q);

/* --- bodies: request_body.c --- */

/* The kind of a resource; it has one. */
const struct kube_kind *request_kind_of(const struct kube_resource *resource);

/* Refuses a body that is no stored object and far larger than any real one: KVS_E_INVALID. */
KVS_MUST_USE int request_check_size(struct kube_request *q);

/* Decodes the request's body into q->doc: an object of the resource, or what its subresource takes
 * (request_type). */
KVS_MUST_USE int request_decode(struct kube_request *q, yyjson_mut_val **ret_object);

/* Only parses a stored object into q->doc. KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int
request_read_stored(struct kube_request *q, struct kvs_view json, yyjson_mut_val **ret_object);
/* Decodes a stored value (JSON or protobuf) of `resource` into q->doc, with its resourceVersion.
 * KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int request_decode_stored(struct kube_request *q,
                                       const struct kube_resource *resource,
                                       struct kvs_view value,
                                       uint64_t revision,
                                       yyjson_mut_val **ret_object);

/* Brings what the server has changed into normal form. KVS_E_NOMEM. */
KVS_MUST_USE int request_normalise(struct kube_request *q,
                                   const struct kube_resource *resource,
                                   yyjson_mut_val *object);

/* apiVersion and kind may be left out in a body; if they are there they are those of `r`. Sets
 * them. */
KVS_MUST_USE int
request_check_kind(struct kube_request *q, const struct kube_resource *r, yyjson_mut_val *object);

/* What others have made of q->object is of its kind, and in normal form again; else the status says
 * that it is their fault. */
KVS_MUST_USE int request_check_remade(struct kube_request *q);

/* Brings `object` into the normal form of a `type`, as kube_decode does. */
KVS_MUST_USE int request_decode_as(struct kube_request *q,
                                   const struct kube_resource *type,
                                   yyjson_mut_val *object,
                                   struct kube_report *report);

/* Decodes `object` in place, as a `type`. `judge`: what a client sent, so that fieldValidation says
 * what becomes of unknown fields. */
KVS_MUST_USE int request_typed(struct kube_request *q,
                               const struct kube_resource *type,
                               yyjson_mut_val *object,
                               bool judge);

/* Refuses a whole number that is written as a fraction ("2.0") where a custom object has the
 * replicas of its scale. `object` is JSON as the client sent it. KVS_E_INVALID, KVS_E_NOMEM. */
KVS_MUST_USE int request_check_replicas(struct kube_request *q, yyjson_mut_val *object);

/* Findings become warnings of the answer. */
void request_warn(struct kube_request *q, const struct kube_report *report);

/* DeleteOptions of the request; of a tree, on top of what is there. */
KVS_MUST_USE int request_delete_options(struct kube_request *q,
                                        struct kube_delete_options *ret_options);
KVS_MUST_USE int request_read_options(struct kube_request *q,
                                      struct kube_delete_options *o,
                                      yyjson_mut_val *options);

/* --- managed fields across versions: request_across.c --- */

/* True if the field manager has the webhook convert objects. */
bool request_converts_across(const struct kube_request *q);
/* A kube_manager.convert. KVS_E_BUSY with q->across.is_wanted set: request_across_ask follows. */
KVS_MUST_USE int request_across_convert(void *ctx,
                                        struct kvs_view api_version,
                                        yyjson_mut_val **object,
                                        const struct kube_message **ret_type,
                                        const struct kube_structural **ret_schema);
/* An outcome; after REQUEST_WAITING the request starts again. */
KVS_MUST_USE int request_across_ask(struct kube_request *q);
void request_across_forget(struct kube_request *q);

/* --- objects that cannot be read: request_unsafe.c --- */

/* True for a deletion, if the gate lets it have the option. */
bool request_may_be_unsafe(const struct kube_request *q);
/* True if it has the option. After request_delete_options. */
bool request_is_unsafe(const struct kube_request *q);
/* The steps of such a deletion. */
KVS_MUST_USE int request_check_unsafe(struct kube_request *q);
KVS_MUST_USE int request_permit_unsafe(struct kube_request *q);
KVS_MUST_USE int request_delete_unsafely(struct kube_request *q);

/* request.c: the object is there, and no key decrypts it. KVS_E_INVALID. */
KVS_MUST_USE int request_sealed(struct kube_request *q);
/* request_build.c: deletes an object that cannot be read, for the reason in q->unreadable. */
KVS_MUST_USE int request_discard(struct kube_request *q);

/* --- admission: request_admit.c ---
 *
 * All return an outcome. Whoever would refuse a request because of what a cache holds, or does not,
 * returns REQUEST_REFRESH unless q->is_fresh: it may be old news. */

/* Before the rules: what the cluster makes of q->object; `old` is NULL if it is created. */
KVS_MUST_USE int request_admit(struct kube_request *q, yyjson_mut_val *old);
/* May the object go? */
KVS_MUST_USE int request_admit_delete(struct kube_request *q, yyjson_mut_val *old);
/* After the rules: judges what would be written, and collects the keys that are written with it. */
KVS_MUST_USE int request_charge(struct kube_request *q);
/* Instead of that, for a write that changes nothing and has its response in q->json. */
KVS_MUST_USE int request_admit_same(struct kube_request *q);
/* `old` is about to be removed: what it had is free with that. */
KVS_MUST_USE int request_release(struct kube_request *q, yyjson_mut_val *old);
/* Whether request_admit may run in a batch now; whether the three calls above may. */
bool request_admit_is_pure(const struct kube_request *q);
bool request_charge_is_pure(const struct kube_request *q);
/* The write was lost. If the client asked for an address that somebody has, that is the answer. */
KVS_MUST_USE int request_check_taken(struct kube_request *q);
/* The write was lost, not because of the object: begins again with what is there now. */
KVS_MUST_USE int request_parts_lost(struct kube_request *q);

/* A refusal may be for want of what a controller makes in a moment: true if that is waited for
 * (request_await.c). */
bool request_await(struct kube_request *q);

/* Of those that change the quotas of a namespace one writes at a time (request_turn.c): false if
 * another does, and this one waits. */
bool request_take_turn(struct kube_request *q);
/* At the request's end; without a turn nothing happens. */
void request_leave_turn(struct kube_request *q);

/* --- patches: request_patch.c --- */

/* Applies the request's patch to a copy of `old`, NULL only for an apply. */
KVS_MUST_USE int
request_patch(struct kube_request *q, yyjson_mut_val *old, yyjson_mut_val **ret_object);

/* --- managers: request_manage.c --- */

/* The request's options, as far as they say who manages fields. */
KVS_MUST_USE int request_check_options(struct kube_request *q);

/* True if the try's trees may hold their field sets as text (kube/object/managed/field_text.h). */
bool request_has_field_text(const struct kube_request *q);
/* Sets q->object's managedFields; `old` is NULL if it is created. */
KVS_MUST_USE int request_manage(struct kube_request *q, yyjson_mut_val *old);

/* Applies the request's body to `old`, NULL if it is not there. */
KVS_MUST_USE int
request_apply(struct kube_request *q, yyjson_mut_val *old, yyjson_mut_val **ret_object);
KVS_MUST_USE int request_check_applied_name(struct kube_request *q);

/* --- expressions in schemas: request_rules.c --- */

/* KVS_E_INVALID if the object, or what a definition says, does not pass them. */
KVS_MUST_USE int request_check_rules(struct kube_request *q);
bool request_rules_are_compiled(const struct kube_request *q);
/* For kube_rules.add_errors; `ctx` is the request. */
void request_add_rule_errors(void *ctx, struct kube_errors *errors);

/* --- subresources that are not the object itself: request_sub.c, request_evict.c --- */

/* A binding that was sent to the collection of bindings is one of the pod that it names. */
KVS_MUST_USE int request_redirect(struct kube_request *q);

/* The Scale of an object, in q->doc. */
KVS_MUST_USE int
request_scale_of(struct kube_request *q, yyjson_mut_val *object, yyjson_mut_val **ret_scale);
/* A Scale was sent, or a patch of one: what becomes of `old`. */
KVS_MUST_USE int
request_scale(struct kube_request *q, yyjson_mut_val *old, yyjson_mut_val **ret_object);
/* Makes the apply of a Scale one of the object. */
KVS_MUST_USE int request_scale_patch(struct kube_request *q, yyjson_mut_val **patch);
void request_scale_not_found(struct kube_request *q);

/* Changes `pod` in place. */
KVS_MUST_USE int request_bind(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *binding);
/* Likewise; an outcome: the pod's disruption budget may have to be written first. */
KVS_MUST_USE int
request_evict(struct kube_request *q, yyjson_mut_val *pod, yyjson_mut_val *eviction);

/* --- actions: request_action.c --- */

/* The request makes nothing that is stored: a binding, an eviction, a token. */
bool request_is_action(const struct kube_request *q);
/* Steps, around the hooks. */
KVS_MUST_USE int request_read_action(struct kube_request *q);
KVS_MUST_USE int request_manage_action(struct kube_request *q);
KVS_MUST_USE int request_check_action(struct kube_request *q);
KVS_MUST_USE int request_act(struct kube_request *q);

#endif
