/* A query's page is found by the job, decrypted on the loop, and written as JSON on a worker. */
#include "kube/storage/history/history_int.h"
#include "base/utf8.h"
#include "kube/storage/history/sift.h"

enum { QUERIES_MAX = 32, ANSWER_BYTES = 2 << 20 };

static const char *const causes[] = {
    [JOURNAL_UNRECORDED] =
        "the store was compacted or restored while this server was not recording",
    [JOURNAL_DAMAGED] = "a file of the history is damaged",
    [JOURNAL_PUSHED_OUT] = "their namespace had more changes than its share of the history holds",
};

int kube_history_ask(struct kube_history *h, struct kube_history_query *q)
{
    if (h->n_queries == QUERIES_MAX) {
        return KVS_E_BUSY;
    }
    h->n_queries++;
    q->history = h;
    q->revision = h->store_at;
    q->now_s = history_now(h);
    list_push_back(&h->queries, &q->node);
    history_advance(h);
    return 0;
}

static void write_changes(struct kube_history_query *q)
{
    struct kvs_view rest = buf_view(&q->page.records);
    struct history_record r = {0};
    struct buf *to = &q->json;
    bool has_any = false;

    buf_append_str(to, ",\"changes\":[");
    while (to->len < ANSWER_BYTES && history_record_take(&rest, &r)) {
        if (history_write_change(to, &r, q->shown)) {
            buf_append_u8(to, ',');
            has_any = true;
        }
    }
    to->len -= has_any;
    buf_append_u8(to, ']');
    if (rest.len > 0 || q->page.has_more) {
        buf_printf(to, ",\"continue\":\"%llu.%u\"", (unsigned long long)r.at.revision, r.at.index);
    }
}

static void write_page(struct loop_work *w)
{
    struct kube_history_query *q = container_of(w, struct kube_history_query, work);
    struct buf *to = &q->json;

    history_write_time(to, "{\"since\":", q->page.since_s[JOURNAL_MAIN]);
    if (q->filter.with_owned) {
        history_write_time(to, ",\"ownedSince\":", q->page.since_s[JOURNAL_OWNED]);
    }
    if (q->shown.stored) {
        history_write_time(to, ",\"from\":", q->filter.since_s);
        history_write_time(to, ",\"now\":", q->now_s);
    }
    if (q->error.code != 0) {
        buf_append_str(to, ",\"error\":");
        utf8_append_json(to, view_str(q->error.msg));
    }
    write_changes(q);
    buf_append_str(to, ",\"gaps\":[");
    for (size_t i = 0; i < q->page.n_gaps; i++) {
        const struct journal_gap *gap = &q->page.gaps[i];

        history_write_time(to, i == 0 ? "{\"from\":" : ",{\"from\":", gap->from_s);
        history_write_time(to, ",\"to\":", gap->to_s);
        buf_printf(to, ",\"reason\":\"%s\"}", causes[gap->cause]);
    }
    buf_append_str(to, "]}");
}

static void on_written(struct loop_work *w)
{
    struct kube_history_query *q = container_of(w, struct kube_history_query, work);
    struct kube_history *h = q->history;

    buf_fini(&q->page.records);
    h->is_answering = false;
    h->n_queries--;
    history_advance(h);
    q->cb(q);
}

/* Appends the record in clear text. False if a key was asked for. */
static bool decrypt(struct kube_history *h, struct history_record r, struct buf *to)
{
    struct kube_store *store = kube_registry_store(h->registry);
    struct buf plain[2] = {0};
    struct kvs_view values[2];
    bool has_keys = true;
    BUF(after);
    BUF(key);

    buf_append_view(&key, h->prefix);
    buf_append_view(&key, r.key);
    if (r.loss == HISTORY_WHOLE && !history_record_after(&r, &after)) {
        r.loss = HISTORY_MALFORMED;
    }
    values[0] = r.before;
    values[1] = buf_view(&after);
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        const struct kvs_kv kv = {.key = buf_view(&key), .value = values[i]};

        has_keys = kube_store_has_key(store, &kv) && has_keys;
        if (has_keys && history_is_sealed(kv.value) &&
            kube_store_open(store, &kv, &plain[i], &values[i]) != 0) {
            r.loss = HISTORY_NO_KEY;
        }
    }
    r.before = values[0];
    to->failed = key.failed || after.failed || !history_record_append(to, &r, values[1]);
    buf_fini(&plain[0]);
    buf_fini(&plain[1]);
    return has_keys;
}

static void on_keys(struct kube_seal_wait *w)
{
    history_answer(container_of(w, struct kube_history_query, keys));
}

void history_answer(struct kube_history_query *q)
{
    struct kube_history *h = q->history;
    struct buf plain = {.failed = q->page.records.failed};
    struct history_record r;
    bool has_keys = true;

    for (struct kvs_view rest = buf_view(&q->page.records); history_record_take(&rest, &r);) {
        has_keys = decrypt(h, r, &plain) && has_keys;
    }
    if (!has_keys) {
        buf_fini(&plain);
        q->keys.cb = on_keys;
        kube_sealer_wait(kube_store_sealer(kube_registry_store(h->registry)), &q->keys);
        return;
    }
    buf_fini(&q->page.records);
    q->page.records = plain;
    q->work = (struct loop_work){write_page, on_written};
    if (plain.failed || loop_work_submit(h->loop, &q->work) != 0) {
        q->json.failed = true;
        on_written(&q->work);
    }
}
