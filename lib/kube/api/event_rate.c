#include "kube/api/event_rate.h"

#include "base/alloc.h"
#include "kube/access/auth/name_table.h"

enum { KEY_BYTES_MAX = 1024 }; /* clients choose the source: longer keys share a bucket */

struct bucket {
    struct name_entry entry;
    struct list node;
    double tokens;
    uint64_t at_ms;
    char key[];
};

struct limiter {
    const struct kube_event_limit *limit;
    struct name_table buckets;
    struct list order; /* least recently used first */
};

struct event_rate {
    size_t n;
    struct limiter limiters[];
};

int event_rate_new(const struct kube_event_limit *limits, size_t n, struct event_rate **ret_rate)
{
    struct event_rate *rate = kvs_calloc(1, sizeof *rate + n * sizeof rate->limiters[0]);

    if (rate == NULL) {
        return KVS_E_NOMEM;
    }
    rate->n = n;
    for (size_t i = 0; i < n; i++) {
        rate->limiters[i].limit = &limits[i];
        list_init(&rate->limiters[i].order);
    }
    *ret_rate = rate;
    return 0;
}

static void limiter_drop_oldest(struct limiter *l)
{
    struct bucket *b = container_of(list_pop_front(&l->order), struct bucket, node);

    name_table_remove(&l->buckets, &b->entry);
    kvs_free(b);
}

void event_rate_free(struct event_rate *rate)
{
    for (size_t i = 0; rate != NULL && i < rate->n; i++) {
        while (!list_empty(&rate->limiters[i].order)) {
            limiter_drop_oldest(&rate->limiters[i]);
        }
        name_table_fini(&rate->limiters[i].buckets);
    }
    kvs_free(rate);
}

/* NULL: out of memory. */
static struct bucket *limiter_bucket(struct limiter *l, struct kvs_view key, uint64_t now_ms)
{
    const struct kvs_view scope = VIEW_LITERAL("");
    struct name_entry *e = name_table_find(&l->buckets, name_table_scope(scope), scope, key);
    struct bucket *b;

    if (e != NULL) {
        b = container_of(e, struct bucket, entry);
        list_remove(&b->node);
        list_push_back(&l->order, &b->node);
        return b;
    }
    if (l->buckets.count >= (size_t)l->limit->cache_size) {
        limiter_drop_oldest(l);
    }
    b = kvs_calloc(1, sizeof *b + key.len);
    if (b == NULL) {
        return NULL;
    }
    memcpy(b->key, key.data, key.len);
    b->entry = (struct name_entry){.scope = scope, .name = view_make(b->key, key.len)};
    b->tokens = (double)l->limit->burst;
    b->at_ms = now_ms;
    if (name_table_add(&l->buckets, &b->entry) != 0) {
        kvs_free(b);
        return NULL;
    }
    list_push_back(&l->order, &b->node);
    return b;
}

static bool bucket_take(struct bucket *b, const struct kube_event_limit *limit, uint64_t now_ms)
{
    b->tokens += (double)(now_ms - b->at_ms) * (double)limit->qps / 1000;
    b->tokens = b->tokens > (double)limit->burst ? (double)limit->burst : b->tokens;
    b->at_ms = now_ms;
    if (b->tokens < 1) {
        return false;
    }
    b->tokens--;
    return true;
}

/* Borrows from `memory`, which is overwritten. */
static struct kvs_view
event_key(enum kube_event_scope scope, const struct kube_request *q, struct buf *memory)
{
    static const char *const parts[][2] = {
        {"source", "component"},         {"source", "host"},         {"involvedObject", "kind"},
        {"involvedObject", "namespace"}, {"involvedObject", "name"}, {"involvedObject", "uid"},
        {"involvedObject", "apiVersion"}};

    buf_clear(memory);
    if (scope == KUBE_EVENT_NAMESPACE) {
        buf_append_view(memory, q->route->namespace);
    } else if (scope == KUBE_EVENT_USER && q->user != NULL) {
        buf_append_view(memory, q->user->name);
    }
    for (size_t i = 0; scope == KUBE_EVENT_SOURCE && i < ARRAY_LEN(parts); i++) {
        buf_append_view(memory,
                        kube_json_get_str(kube_json_get(q->object, parts[i][0]), parts[i][1]));
    }
    return memory->len == 0
               ? VIEW_LITERAL("")
               : view_make(memory->data, memory->len < KEY_BYTES_MAX ? memory->len : KEY_BYTES_MAX);
}

static void event_refuse(struct kube_request *q, const struct buf *reasons, size_t n)
{
    kube_status_plain(&q->status, 429,
                      view_str(n > 1 ? "Too many requests: [" : "Too many requests: "));
    q->status.reason = "TooManyRequests";
    buf_append_view(&q->status.message, buf_view(reasons));
    buf_append_str(&q->status.message, n > 1 ? "]" : "");
}

int event_rate_take(struct event_rate *rate, struct kube_request *q, uint64_t now_ms)
{
    BUF(reasons);
    BUF(memory);
    size_t n_empty = 0;
    int err = 0;

    for (size_t i = 0; err == 0 && i < rate->n; i++) {
        const struct kube_event_limit *limit = rate->limiters[i].limit;
        struct kvs_view key = event_key(limit->scope, q, &memory);
        struct bucket *b = memory.failed ? NULL : limiter_bucket(&rate->limiters[i], key, now_ms);

        if (b == NULL) {
            err = KVS_E_NOMEM;
        } else if (!bucket_take(b, limit, now_ms)) {
            buf_printf(&reasons, "%slimit reached on type %s for key %.*s",
                       n_empty++ > 0 ? ", " : "", limit->type, (int)key.len,
                       (const char *)key.data);
        }
    }
    if (err == 0 && n_empty > 0) {
        event_refuse(q, &reasons, n_empty);
        err = KVS_E_INVALID;
    }
    return err;
}
