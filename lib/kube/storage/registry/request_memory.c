/* All trees of an attempt are in one document with a memory limit. That bounds everything that can
 * multiply a body's size: protobuf's empty messages, defaults, copying patches, managed fields. */
#include "base/alloc.h"
#include "base/view.h"
#include "kube/storage/registry/registry_int.h"

enum { TRY_BYTES_MAX = 80 << 20, STRINGS_BYTES = 4096, VALUES_PER_CHUNK = 512 };

/* A document frees nothing before its end, so the budget only shrinks. */
struct try_memory {
    size_t left_bytes;
    bool is_exceeded;
};

static bool memory_take(struct try_memory *m, size_t bytes)
{
    if (bytes > m->left_bytes) {
        m->is_exceeded = true;
        return false;
    }
    m->left_bytes -= bytes;
    return true;
}

static void *memory_malloc(void *ctx, size_t size)
{
    return memory_take(ctx, size) ? kvs_malloc(size) : NULL;
}

static void *memory_realloc(void *ctx, void *old, size_t old_size, size_t size)
{
    return size <= old_size || memory_take(ctx, size - old_size) ? kvs_realloc(old, size) : NULL;
}

/* The request's arena, and so `ctx`, may be gone by now. */
static void memory_free(void *ctx, void *memory)
{
    (void)ctx;
    kvs_free(memory);
}

int request_new_doc(struct kube_request *q)
{
    struct try_memory *m = arena_alloc(q->arena, sizeof *m);
    const yyjson_alc alc = {memory_malloc, memory_realloc, memory_free, m};

    q->doc = NULL;
    if (m != NULL) {
        *m = (struct try_memory){.left_bytes = TRY_BYTES_MAX};
        q->doc = kube_json_new(&alc);
    }
    /* Few allocations, all below the size at which malloc maps fresh pages. */
    if (q->doc != NULL && q->batch.is_on) {
        kube_json_set_pools(q->doc, q->batch.bytes + STRINGS_BYTES, VALUES_PER_CHUNK);
    }
    return q->doc == NULL ? KVS_E_NOMEM : 0;
}

void request_drop_doc(struct kube_request *q)
{
    yyjson_mut_doc_free(q->doc);
    q->doc = NULL;
    q->object = NULL;
    q->old = NULL;
    q->kept = NULL;
    q->options = NULL;
}

int request_restore_doc(struct kube_request *q)
{
    int err;

    if (q->doc != NULL) {
        return 0;
    }
    err = request_new_doc(q);
    return err != 0 ? err
                    : request_decode_stored(q, q->route->resource, buf_view(&q->value),
                                            q->base_revision, &q->object);
}

int request_explain_memory(struct kube_request *q, int err)
{
    if (err != KVS_E_NOMEM || q->doc == NULL || q->doc->alc.malloc != memory_malloc ||
        !((const struct try_memory *)q->doc->alc.ctx)->is_exceeded) {
        return err;
    }
    kube_status_too_much(&q->status, view_str("processing the object takes more than 80 MiB"));
    return KVS_E_INVALID;
}
