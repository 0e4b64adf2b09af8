/* What the files that ask admission webhooks share. */
#ifndef KUBE_API_HOOK_INT_H
#define KUBE_API_HOOK_INT_H

#include "base/rand.h"
#include "kube/api/hooks/ask.h"
#include "kube/api/hooks/hook.h"
#include "kube/object/cel/policy.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/conversion.h"
#include "kube/access/webhook/hooks.h"

/* All webhooks of one kind, as their configurations were at one time. */
struct hook_table {
    unsigned refs;
    struct kube_hooks hooks;
    struct tls_context **tls;            /* one for each hook; NULL: not made yet */
    struct kube_cel_policy **conditions; /* the same; NULL: it has none */
};

struct hook_source {
    struct kube_cache *cache;
    struct hook_table *table;
    uint64_t end; /* of the cache's events, when the table was made */
    uint64_t generation;
};

struct api_hooks {
    struct kube_api *api;
    struct rng rng;
    struct hook_source sources[2]; /* by enum kube_hook_stage */
};

/* Objects on their way to another version: hooks/hook_convert.c. */
struct hook_convert {
    struct kube_request *q;
    yyjson_mut_val *object;             /* in and out, in the request's document; NULL: none */
    yyjson_mut_val *old;                /* likewise */
    struct kube_status status;          /* in: initialised; out: .code 0, or why it failed */
    void (*cb)(struct hook_convert *c); /* in */
    struct kube_conversion conversion;  /* while a webhook is asked */
    struct kube_item *items[2];
    size_t n_items;
};

/* A mutating hook with reinvocationPolicy IfNeeded. */
enum hook_turn {
    HOOK_NOT_ASKED,  /* or asks for no second turn */
    HOOK_IS_CURRENT, /* it has seen the object as it is now */
    HOOK_AGAIN,      /* somebody has changed the object since then */
};

/* One request at one stage. */
struct hook_run {
    struct api_hooks *hooks;
    struct kube_request *q;
    struct hook_table *table;
    struct kube_hook_request request;
    enum kube_hook_stage stage;
    size_t next;       /* mutating: whom to ask next */
    uint8_t *turns;    /* mutating: enum hook_turn of each hook */
    bool wants_second; /* mutating: somebody has to be asked once more */
    bool is_second;    /* mutating: those are being asked */
    unsigned waiting;  /* for answers */
    size_t refused_by; /* the first in order; SIZE_MAX: nobody */
    struct kube_status status;
    int err;
    bool has_begun;              /* answers go on with the request */
    struct kube_cache_wait wait; /* for parameters of policies */
    struct hook_convert convert; /* for who wants another version */
    void (*converted)(struct hook_run *run);
};

/* One question. */
struct hook_question {
    struct hook_run *run;
    size_t at;                    /* of the hook */
    struct kube_hook_shape shape; /* what it is asked about */
    char uid[KUBE_UID_TEXT_MAX];
    struct api_ask ask;
    struct hook_convert convert; /* what became of the object */
    bool has_changed;
};

/* As the configurations are now; NULL if there is no memory. */
struct hook_table *hook_source_table(struct hook_source *s);
void hook_table_unref(struct hook_table *t); /* NULL is allowed */

/* Makes the objects those of `to`: at once, or the callback follows (KUBE_CONVERT_ASKS).
 * KVS_E_INVALID with c->status set, KVS_E_NOMEM. */
KVS_MUST_USE int hook_convert(struct hook_convert *c,
                              const struct kube_resource *from,
                              const struct kube_resource *to);

/* Makes the request's objects those of every version that hooks and policies want to see, as they
 * are now. KUBE_HOOK_WAITS: `again` runs later; to be called again then. What fails refuses the
 * request, whatever a failurePolicy says. */
KVS_MUST_USE int hook_run_convert(struct hook_run *run, void (*again)(struct hook_run *run));

/* Asks one hook, after hook_run_convert; an answer follows unless it cannot even be asked. */
void hook_run_ask(struct hook_run *run, size_t at, const struct kube_resource *resource);

/* Has those asked who decide about users, if conditions or policies will want to know.
 * KUBE_HOOK_WAITS: `again` runs later, with the run in c->go_on_ctx; to be called again then. */
KVS_MUST_USE int hook_run_rehearse(struct hook_run *run, void (*again)(struct api_call *c));

/* Nobody has refused yet, and nothing has failed. */
bool hook_run_is_well(const struct hook_run *run);
/* Hook `at` refuses; the first in order is heard. Takes what `status` has. */
void hook_run_refuse(struct hook_run *run, size_t at, struct kube_status *status);
/* One answer less to wait for. */
void hook_run_answered(struct hook_run *run);

#endif
