/* Objects on their way to a client whose version only a webhook can make: some at a time, in order.
 * Lists and watches read one full, and send it when all of it is there.
 *
 *     add ... -> start -(webhook)-> cb -> next ... -> (empty) add ...
 *
 * Loop thread. */
#ifndef KUBE_API_BATCH_H
#define KUBE_API_BATCH_H

#include "kube/storage/registry/conversion.h"

enum {
    API_BATCH_MAX = 100,       /* objects: read and written in one turn of the loop */
    API_BATCH_BYTES = 1 << 20, /* no more are added then */
};

enum api_batch_state { API_BATCH_FILLING, API_BATCH_WAITING, API_BATCH_READY };

struct api_batch {
    enum api_batch_state state;
    struct kube_status status; /* why it failed */
    struct kube_registry *registry;
    const struct kube_resource *to;
    void (*cb)(struct api_batch *b);
    void *ctx; /* the callback's */
    struct {
        struct kube_item *item; /* a reference */
        const char *type;       /* of an event */
    } entries[API_BATCH_MAX];
    size_t n;
    size_t at; /* the next */
    size_t bytes;
    struct kube_item *asked[API_BATCH_MAX];
    struct kube_conversion conversion;
};

/* `cb` runs once after each start that says so, later. NULL if there is no memory. */
struct api_batch *api_batch_new(struct kube_registry *registry,
                                const struct kube_resource *to,
                                void (*cb)(struct api_batch *b),
                                void *ctx);
/* At any time. NULL is allowed. */
void api_batch_free(struct api_batch *b);

static inline bool api_batch_is_full(const struct api_batch *b)
{
    return b->n == API_BATCH_MAX || b->bytes >= API_BATCH_BYTES;
}

/* While it is filling, and not full. `type` lives as long as the batch. */
void api_batch_add(struct api_batch *b, const char *type, struct kube_item *item);

/* It is ready now, or when the callback comes (b->state). If b->status has a code then, it has
 * failed, and can only be freed. */
void api_batch_start(struct api_batch *b);

/* Of one that is ready: the next object as the client gets it, a reference of the caller's. NULL:
 * that was all, and it is filling again. */
struct kube_item *api_batch_next(struct api_batch *b, const char **ret_type);

#endif
