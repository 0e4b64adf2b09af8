/* Converts objects with a webhook for a client, in order, a batch at a time. Lists and watches fill
 * a batch and send it when all of it is converted.
 *
 *     add ... -> start -(webhook)-> cb -> next ... -> (empty) add ...
 *
 * Loop thread. */
#ifndef KUBE_API_BATCH_H
#define KUBE_API_BATCH_H

#include "kube/storage/registry/conversion.h"

enum {
    API_BATCH_MAX = 100,       /* objects: read and written in one turn of the loop */
    API_BATCH_BYTES = 1 << 20, /* the batch is full at this size */
};

enum api_batch_state { API_BATCH_FILLING, API_BATCH_WAITING, API_BATCH_READY };

struct api_batch {
    enum api_batch_state state;
    struct kube_status status; /* why it failed */
    struct kube_registry *registry;
    const struct kube_resource *to;
    void (*cb)(struct api_batch *b);
    void *ctx; /* for the callback */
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

/* `cb` runs once, later, after each start that has to wait. NULL if out of memory. */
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

/* The batch must be filling and not full. `type` must live as long as the batch. */
void api_batch_add(struct api_batch *b, const char *type, struct kube_item *item);

/* The batch is ready on return or when the callback runs (see b->state). If b->status then has a
 * code, the batch has failed and can only be freed. */
void api_batch_start(struct api_batch *b);

/* Returns the next converted object of a ready batch; the caller owns the reference. NULL: the
 * batch is empty and can be filled again. */
struct kube_item *api_batch_next(struct api_batch *b, const char **ret_type);

#endif
