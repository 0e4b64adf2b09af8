/* A list whose objects need a conversion webhook. All objects are converted, a batch at a time,
 * before the list is measured and sent. The list holds a reference to each result. */
#include <string.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "kube/api/api_list_int.h"

enum { LEAST = 128 };

void api_list_convert_end(struct api_list_call *l)
{
    for (size_t i = 0; i < l->n_converted; i++) {
        kube_item_unref(l->converted[i]);
    }
    kvs_free(l->converted);
    l->converted = NULL;
    l->n_converted = 0;
    l->capacity = 0;
    api_batch_free(l->batch);
    l->batch = NULL;
}

/* Moves the reference. */
static int convert_add(struct api_list_call *l, struct kube_item *item)
{
    if (l->n_converted == l->capacity) {
        size_t capacity = l->capacity == 0 ? LEAST : l->capacity * 2;
        struct kube_item **items = kvs_realloc(l->converted, capacity * sizeof(struct kube_item *));

        if (items == NULL) {
            kube_item_unref(item);
            return KVS_E_NOMEM;
        }
        l->converted = items;
        l->capacity = capacity;
    }
    l->converted[l->n_converted++] = item;
    return 0;
}

/* The results become the page. */
static int convert_finish(struct api_list_call *l)
{
    size_t n = l->n_converted;
    struct kube_item **items = arena_calloc(l->call->arena, n + 1, sizeof(struct kube_item *));

    if (items == NULL) {
        return KVS_E_NOMEM;
    }
    if (n > 0) {
        memcpy(items, l->converted, n * sizeof(struct kube_item *));
    }
    l->n_converted = 0;
    api_list_convert_end(l);
    kube_page_replace(&l->page, items, n);
    return 0;
}

/* A batch is ready. */
static void api_list_converted(struct rpc_call *call)
{
    struct api_list_call *l = rpc_call_user(call);
    struct kube_item *item;
    const char *type;
    int err = 0;

    if (rpc_call_is_canceled(call)) {
        api_list_drop(l);
        return;
    }
    if (l->batch->status.code != 0) {
        api_list_answer(l, &l->batch->status);
        return;
    }
    while (err == 0 && (item = api_batch_next(l->batch, &type)) != NULL) {
        if (!kube_filter_needs_webhook(&l->filter) || kube_filter_matches(&l->filter, item)) {
            err = convert_add(l, item);
        } else {
            kube_item_unref(item);
        }
    }
    if (err == 0 && !l->page.ended) {
        rpc_call_in_turn(call, api_list_convert);
        return;
    }
    err = err == 0 ? convert_finish(l) : err;
    if (err != 0) {
        api_list_refuse(l, err);
    } else {
        rpc_call_in_turn(call, api_list_measure);
    }
}

static void convert_batch_done(struct api_batch *b)
{
    struct api_list_call *l = b->ctx;

    rpc_call_in_turn(l->call->call, api_list_converted);
}

static int convert_fill(struct api_list_call *l)
{
    size_t budget = API_BATCH_MAX;
    struct kube_item *item;

    if (l->batch == NULL) {
        l->batch =
            api_batch_new(l->call->api->registry, l->call->route.resource, convert_batch_done, l);
    }
    if (l->batch == NULL) {
        return KVS_E_NOMEM;
    }
    while (!api_batch_is_full(l->batch) && (item = kube_page_next(&l->page, &budget)) != NULL) {
        api_batch_add(l->batch, NULL, item);
    }
    return l->page.status != 0 || l->page.ended ? l->page.status : kube_page_hold(&l->page);
}

void api_list_convert(struct rpc_call *call)
{
    struct api_list_call *l = rpc_call_user(call);
    int err;

    if (rpc_call_is_canceled(call)) {
        api_list_drop(l);
        return;
    }
    err = convert_fill(l);
    if (err != 0) {
        api_list_refuse(l, err);
        return;
    }
    api_batch_start(l->batch);
    if (l->batch->state == API_BATCH_READY) {
        rpc_call_in_turn(call, api_list_converted);
    }
}
