/* Follows the registry's watch, which has no previous values: the store would read each from its
 * disk. They come from the caches. If one is missing there, its event and all later ones are held
 * until it has been read. When that fails or takes too long, the history catches up instead. */
#include "base/alloc.h"
#include "kube/storage/history/history_int.h"
#include "kube/storage/registry/store_metrics.h"

enum { CACHE_WAIT_MS = 50, HELD_BYTES_MAX = 4 << 20 };

struct held_span {
    struct list node;
    struct kube_tap_span span;
    uint64_t since_ms;
    size_t bytes;
    struct kvs_event events[]; /* each owns its previous value; their other bytes follow */
};

static struct held_span *first_held(const struct history_live *l)
{
    return list_empty(&l->held) ? NULL : list_entry(l->held.next, struct held_span, node);
}

static void drop_first(struct history_live *l)
{
    struct held_span *s = list_entry(list_pop_front(&l->held), struct held_span, node);

    for (size_t i = 0; i < s->span.n_events; i++) {
        kvs_free((void *)s->events[i].prev_kv.value.data);
    }
    l->bytes -= s->bytes;
    l->wanted = NULL;
    kvs_free(s);
}

void history_live_drop(struct kube_history *h)
{
    while (!list_empty(&h->live.held)) {
        drop_first(&h->live);
    }
    loop_timer_stop(&h->live.timer);
}

static char *move_to(char *at, struct kvs_view *bytes)
{
    bytes->data = bytes->len == 0 ? at : memcpy(at, bytes->data, bytes->len);
    return at + bytes->len;
}

static bool hold(struct kube_history *h, const struct kube_tap_span *span)
{
    size_t bytes = sizeof(struct held_span) + span->n_events * sizeof(struct kvs_event);
    struct held_span *s;
    char *at;

    for (size_t i = 0; i < span->n_events; i++) {
        bytes += span->events[i].kv.key.len + span->events[i].kv.value.len;
    }
    s = h->live.bytes + bytes > HELD_BYTES_MAX ? NULL : kvs_malloc(bytes);
    if (s == NULL) {
        return false;
    }
    *s = (struct held_span){.span = *span, .since_ms = loop_now_ms(h->loop), .bytes = bytes};
    s->span.events = s->events;
    at = (char *)&s->events[span->n_events];
    for (size_t i = 0; i < span->n_events; i++) {
        s->events[i] = (struct kvs_event){.type = span->events[i].type, .kv = span->events[i].kv};
        at = move_to(move_to(at, &s->events[i].kv.key), &s->events[i].kv.value);
    }
    h->live.bytes += bytes;
    list_push_back(&h->live.held, &s->node);
    return true;
}

/* On the client's thread. */
static void on_range(void *ctx, const struct kvs_error *error, const struct kvs_range_resp *resp)
{
    struct kube_history *h = ctx;

    if (error->code == 0 && resp->n_kvs > 0) {
        buf_append_view(&h->live.value, resp->kvs[0].value);
    }
    kube_store_post(kube_registry_store(h->registry), &h->live.read);
}

static bool read_previous(struct kube_history *h, struct kvs_event *e)
{
    const struct kvs_range_req req = {
        .key = e->kv.key, .revision = e->kv.mod_revision - 1, .serializable = true};

    buf_init(&h->live.value);
    h->live.wanted = e;
    h->live.is_reading = kube_store_range(kube_registry_store(h->registry), &req, on_range, h) == 0;
    return h->live.is_reading;
}

static void take_held(struct kube_history *h)
{
    struct history_live *l = &h->live;

    for (struct held_span *s; !l->is_reading && (s = first_held(l)) != NULL;) {
        struct history_lack lack = {0};

        history_take(h, &s->span, &lack);
        if (h->seen >= s->span.to) {
            drop_first(l);
        } else if (lack.why == KVS_E_FUTURE_REV &&
                   loop_now_ms(h->loop) < s->since_ms + CACHE_WAIT_MS) {
            loop_timer_start(&l->timer, CACHE_WAIT_MS);
            return;
        } else if (lack.why == 0 || !read_previous(h, &s->events[lack.event])) {
            history_live_drop(h);
        }
    }
}

static void on_read(struct kube_store_message *m)
{
    struct kube_history *h = container_of(m, struct kube_history, live.read);
    struct history_live *l = &h->live;

    l->is_reading = false;
    if (l->wanted != NULL && l->value.len > 0) {
        l->wanted->has_prev = true;
        l->wanted->prev_kv =
            (struct kvs_kv){.key = l->wanted->kv.key, .value = buf_view(&l->value)};
        take_held(h);
    } else {
        buf_fini(&l->value);
        history_live_drop(h);
    }
    history_advance(h);
}

static void on_timer(struct loop_timer *t)
{
    struct kube_history *h = container_of(t, struct kube_history, live.timer);

    take_held(h);
    history_advance(h);
}

void history_live_init(struct kube_history *h)
{
    list_init(&h->live.held);
    h->live.read.deliver = on_read;
    loop_timer_init(h->loop, &h->live.timer, on_timer);
}

void history_live_take(struct kube_history *h, const struct kube_tap_span *span)
{
    struct history_lack lack = {0};

    history_take(h, span, &lack);
    if ((lack.why != 0 || !list_empty(&h->live.held)) && !hold(h, span)) {
        history_live_drop(h);
    }
    take_held(h);
}
