#include "kube/api/hooks/batch.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "kube/object/kinds/convert.h"

struct api_batch *api_batch_new(struct kube_registry *registry,
                                const struct kube_resource *to,
                                void (*cb)(struct api_batch *b),
                                void *ctx)
{
    struct api_batch *b = kvs_calloc(1, sizeof *b);

    if (b != NULL) {
        kube_status_init(&b->status);
        b->registry = registry;
        b->to = to;
        b->cb = cb;
        b->ctx = ctx;
    }
    return b;
}

static void batch_clear(struct api_batch *b)
{
    for (size_t i = 0; i < b->n; i++) {
        kube_item_unref(b->entries[i].item);
    }
    b->n = 0;
    b->at = 0;
    b->bytes = 0;
    b->state = API_BATCH_FILLING;
}

void api_batch_free(struct api_batch *b)
{
    if (b == NULL) {
        return;
    }
    if (b->state == API_BATCH_WAITING) {
        kube_conversion_cancel(&b->conversion);
    }
    batch_clear(b);
    kube_status_fini(&b->status);
    kvs_free(b);
}

void api_batch_add(struct api_batch *b, const char *type, struct kube_item *item)
{
    kvs_assert(b->state == API_BATCH_FILLING && !api_batch_is_full(b));
    b->entries[b->n].item = kube_item_ref(item);
    b->entries[b->n].type = type;
    b->n++;
    b->bytes += item->json.len;
}

/* Replaces each item with its converted form, if that exists. */
static int batch_convert(struct api_batch *b, size_t *ret_asked)
{
    int err = 0;

    *ret_asked = 0;
    for (size_t i = 0; err >= 0 && i < b->n; i++) {
        struct kube_item *item = b->entries[i].item;

        err = kube_convert_item(b->to, item, &b->entries[i].item);
        if (err == 0) {
            kube_item_unref(item);
        } else if (err == KUBE_CONVERT_ASKS) {
            b->asked[(*ret_asked)++] = item;
        }
    }
    return err < 0 ? err : 0;
}

static void batch_converted(struct kube_conversion *c)
{
    struct api_batch *b = container_of(c, struct api_batch, conversion);

    b->state = API_BATCH_READY;
    if (b->status.code == 0) {
        api_batch_start(b); /* the definition may have changed meanwhile */
    }
    if (b->state == API_BATCH_READY) {
        b->cb(b);
    }
}

void api_batch_start(struct api_batch *b)
{
    size_t n;
    int err = batch_convert(b, &n);

    b->state = API_BATCH_READY;
    if (err == 0 && n > 0) {
        b->conversion = (struct kube_conversion){
            .cb = batch_converted, .to = b->to, .items = b->asked, .n = n, .status = &b->status};
        err = kube_registry_convert(b->registry, &b->conversion);
        b->state = err == 0 ? API_BATCH_WAITING : API_BATCH_READY;
    }
    if (err != 0 && b->status.code == 0) {
        kube_status_internal(&b->status, err == KVS_E_NOMEM ? "out of memory"
                                                            : "a stored object cannot be read");
    }
}

struct kube_item *api_batch_next(struct api_batch *b, const char **ret_type)
{
    struct kube_item *item;

    kvs_assert(b->state == API_BATCH_READY);
    if (b->at == b->n) {
        batch_clear(b);
        return NULL;
    }
    item = b->entries[b->at].item;
    *ret_type = b->entries[b->at].type;
    b->entries[b->at++].item = NULL;
    return item;
}
