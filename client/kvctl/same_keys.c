#include "same_keys.h"

#include <string.h>

#include "base/checksum.h"
#include "base/view.h"
#include "quote.h"

/* Pages of about this size: etcd counts all keys of a range for each page, so few are better, and
 * both hold a page in memory. */
enum { PAGE_BYTES = 4 << 20, PAGE_FIRST = 500, PAGE_MAX = 20000, PAGE_TIMEOUT_MS = 60000 };

struct pages {
    struct kvs_client *client;
    kvs_revision revision;
    int64_t limit;
    char *from; /* first key of the next page */
    size_t from_len;
    const struct kvs_range_resp *resp;
    size_t at;
};

static void pages_open(struct pages *p, struct kvs_client *client, kvs_revision revision)
{
    *p = (struct pages){
        .client = client, .revision = revision, .limit = PAGE_FIRST, .from = ctl_alloc(1)};
    p->from_len = 1; /* "\0": from the first key on */
}

static void pages_close(struct pages *p)
{
    kvs_resp_free(p->resp);
    ctl_free(p->from);
}

/* The next page begins after the last key of this one. */
static void pages_advance(struct pages *p)
{
    const struct kvs_kv *last = &p->resp->kvs[p->resp->n_kvs - 1];
    size_t bytes = 0;
    int64_t limit;

    for (size_t i = 0; i < p->resp->n_kvs; i++) {
        bytes += p->resp->kvs[i].key.len + p->resp->kvs[i].value.len + sizeof(struct kvs_kv);
    }
    limit = (int64_t)(PAGE_BYTES / (bytes / p->resp->n_kvs + 1)) + 1;
    p->limit = limit < PAGE_MAX ? limit : PAGE_MAX;
    ctl_free(p->from);
    p->from_len = last->key.len + 1;
    p->from = ctl_alloc(p->from_len);
    memcpy(p->from, last->key.data, last->key.len);
}

/* `*ret_kv` NULL: there is no further key. */
static int pages_next(struct pages *p, const struct kvs_kv **ret_kv, struct kvs_error *ret_error)
{
    const struct kvs_call_options options = {.size = sizeof options, .timeout_ms = PAGE_TIMEOUT_MS};
    const struct kvs_range_req req = {.key = {p->from, p->from_len},
                                      .range_end = {"", 1},
                                      .limit = p->limit,
                                      .revision = p->revision};
    int err;

    if (p->resp != NULL && p->at == p->resp->n_kvs) {
        if (!p->resp->more) {
            *ret_kv = NULL;
            return 0;
        }
        pages_advance(p);
        kvs_resp_free(p->resp);
        p->resp = NULL;
        return pages_next(p, ret_kv, ret_error);
    }
    if (p->resp == NULL) {
        err = kvs_range_sync(p->client, &req, &options, &p->resp, ret_error);
        if (err != 0) {
            p->resp = NULL;
            return err;
        }
        p->at = 0;
        if (p->resp->n_kvs == 0) {
            *ret_kv = NULL;
            return 0;
        }
    }
    *ret_kv = &p->resp->kvs[p->at++];
    return 0;
}

static bool kv_same(const struct kvs_kv *a, const struct kvs_kv *b)
{
    return a != NULL && b != NULL && view_equal(a->key, b->key) && view_equal(a->value, b->value) &&
           a->create_revision == b->create_revision && a->mod_revision == b->mod_revision &&
           a->version == b->version && a->lease == b->lease;
}

static uint64_t kv_hash(const struct kvs_kv *kv, uint64_t seed)
{
    const int64_t numbers[] = {kv->create_revision, kv->mod_revision, kv->version, kv->lease,
                               (int64_t)kv->key.len};

    seed = checksum64(numbers, sizeof numbers, seed);
    seed = checksum64(kv->key.data, kv->key.len, seed);
    return checksum64(kv->value.data, kv->value.len, seed);
}

/* Of two that differ the one that comes first. */
static void note_different(struct same_keys *s, const struct kvs_kv *a, const struct kvs_kv *b)
{
    const struct kvs_kv *first = a != NULL ? a : b;

    if (a != NULL && b != NULL) {
        size_t len = a->key.len < b->key.len ? a->key.len : b->key.len;
        int order = memcmp(a->key.data, b->key.data, len);

        first = order < 0 || (order == 0 && a->key.len <= b->key.len) ? a : b;
    }
    s->different = quote_new(first->key);
}

int same_keys_run(struct same_keys *s,
                  struct kvs_client *a,
                  struct kvs_client *b,
                  void (*seen)(void *ctx, const struct same_keys *s),
                  void *ctx)
{
    struct pages left;
    struct pages right;
    const struct kvs_kv *x;
    const struct kvs_kv *y;
    int err;

    pages_open(&left, a, s->revision);
    pages_open(&right, b, s->revision);
    for (;;) {
        err = pages_next(&left, &x, &s->error);
        err = err != 0 ? err : pages_next(&right, &y, &s->error);
        if (err != 0 || (x == NULL && y == NULL)) {
            break;
        }
        if (!kv_same(x, y)) {
            note_different(s, x, y);
            break;
        }
        if (s->n_total == 0) {
            s->n_total = left.resp->count;
        }
        s->hash = kv_hash(x, s->hash);
        s->n_same++;
        if (seen != NULL && left.at == 1) {
            seen(ctx, s);
        }
    }
    pages_close(&left);
    pages_close(&right);
    return err;
}

void same_keys_fini(struct same_keys *s)
{
    ctl_free(s->different);
}
