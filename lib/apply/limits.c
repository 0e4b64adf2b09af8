#include "apply/limits.h"

#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"

void limits_clear(struct limit_table *t)
{
    for (size_t i = 0; i < t->n_items; i++) {
        kvs_free(t->items[i].names);
    }
    t->n_items = 0;
    t->round++;
}

bool limit_is_valid(const struct kvs_limit *l)
{
    bool sized = l->max_keys != 0 || l->max_bytes != 0;

    return l->max_keys >= 0 && l->max_bytes >= 0 && l->max_writes >= 0 &&
           l->prefix.len <= LIMIT_PREFIX_BYTES_MAX && l->user.len <= LIMIT_USER_BYTES_MAX &&
           (l->user.len == 0 || (l->prefix.len == 0 && !sized));
}

bool limit_has_key(const struct kvs_limit *l, struct kvs_view key)
{
    return key.len >= l->prefix.len && view_equal(view_make(key.data, l->prefix.len), l->prefix);
}

/* --- Setting ---------------------------------------------------------------------------------- */

static int limit_compare(const struct kvs_limit *a, const struct kvs_limit *b)
{
    int order = view_compare(a->user, b->user);

    return order != 0 ? order : view_compare(a->prefix, b->prefix);
}

static void limit_remove(struct limit_table *t, size_t at)
{
    kvs_free(t->items[at].names);
    t->n_items--;
    memmove(&t->items[at], &t->items[at + 1], (t->n_items - at) * sizeof t->items[0]);
}

static int limit_insert(struct limit_table *t, size_t at, const struct kvs_limit *limit)
{
    size_t len = limit->prefix.len + limit->user.len;
    char *names;

    if (t->n_items == LIMITS_MAX) {
        return KVS_E_TOO_MANY_REQUESTS;
    }
    names = kvs_malloc(len + 1);
    if (names == NULL) {
        return KVS_E_NOMEM;
    }
    if (limit->prefix.len > 0) {
        memcpy(names, limit->prefix.data, limit->prefix.len);
    }
    if (limit->user.len > 0) {
        memcpy(names + limit->prefix.len, limit->user.data, limit->user.len);
    }
    memmove(&t->items[at + 1], &t->items[at], (t->n_items - at) * sizeof t->items[0]);
    t->n_items++;
    t->items[at] = (struct limit){
        .is = {.prefix = view_make(names, limit->prefix.len),
               .user = view_make(names + limit->prefix.len, limit->user.len)},
        .names = names,
    };
    return 0;
}

int limits_set(struct limit_table *t, const struct kvs_limit *limit, struct limit **ret_limit)
{
    bool ends = limit->max_keys == 0 && limit->max_bytes == 0 && limit->max_writes == 0;
    size_t at = 0;
    bool found;
    int err = 0;

    *ret_limit = NULL;
    while (at < t->n_items && limit_compare(&t->items[at].is, limit) < 0) {
        at++;
    }
    found = at < t->n_items && limit_compare(&t->items[at].is, limit) == 0;
    if (ends && found) {
        limit_remove(t, at);
    } else if (!ends && !found) {
        err = limit_insert(t, at, limit);
    }
    if (err != 0) {
        return err;
    }
    t->round++;
    if (!ends) {
        *ret_limit = &t->items[at];
        (*ret_limit)->is.max_keys = limit->max_keys;
        (*ret_limit)->is.max_bytes = limit->max_bytes;
        (*ret_limit)->is.max_writes = limit->max_writes;
    }
    return 0;
}

/* --- Counting --------------------------------------------------------------------------------- */

static bool limit_counts(const struct limit *l, struct kvs_view key)
{
    return (l->is.max_keys != 0 || l->is.max_bytes != 0) && limit_has_key(&l->is, key);
}

bool limits_count(const struct limit_table *t, struct kvs_view key)
{
    for (size_t i = 0; i < t->n_items; i++) {
        if (limit_counts(&t->items[i], key)) {
            return true;
        }
    }
    return false;
}

void limits_begin(struct limit_table *t)
{
    for (size_t i = 0; i < t->n_items; i++) {
        t->items[i].more_keys = t->items[i].more_bytes = 0;
    }
}

static bool is_over(int64_t max, int64_t now, int64_t more, int64_t added)
{
    return max != 0 && added > 0 && now + more > max;
}

const struct limit *
limits_add(struct limit_table *t, struct kvs_view key, int64_t had_bytes, int64_t value_bytes)
{
    int64_t keys = had_bytes < 0;
    int64_t bytes = had_bytes < 0 ? (int64_t)key.len + value_bytes : value_bytes - had_bytes;

    for (size_t i = 0; i < t->n_items; i++) {
        struct limit *l = &t->items[i];

        if (!limit_counts(l, key)) {
            continue;
        }
        l->more_keys += keys;
        l->more_bytes += bytes;
        if (is_over(l->is.max_keys, l->is.keys, l->more_keys, keys) ||
            is_over(l->is.max_bytes, l->is.bytes, l->more_bytes, bytes)) {
            return l;
        }
    }
    return NULL;
}

static void event_size(const struct kvs_event *e, int64_t *ret_keys, int64_t *ret_bytes)
{
    bool is = e->type == KVS_EVENT_PUT;

    *ret_keys = (int64_t)is - (int64_t)e->has_prev;
    *ret_bytes = is ? (int64_t)(e->kv.key.len + e->kv.value.len) : 0;
    if (e->has_prev) {
        *ret_bytes -= (int64_t)(e->prev_kv.key.len + e->prev_kv.value.len);
    }
}

void limits_applied(struct limit_table *t, const struct kvs_event *events, size_t n_events)
{
    if (t->n_items == 0) {
        return;
    }
    for (size_t i = 0; i < n_events; i++) {
        int64_t keys;
        int64_t bytes;

        event_size(&events[i], &keys, &bytes);
        for (size_t k = 0; k < t->n_items; k++) {
            if (limit_counts(&t->items[k], events[i].kv.key)) {
                t->items[k].is.keys += keys;
                t->items[k].is.bytes += bytes;
            }
        }
    }
}

/* --- Words and bytes -------------------------------------------------------------------------- */

int limit_error(enum limit_of of)
{
    return of == LIMIT_OF_WRITES ? KVS_E_TOO_MANY_REQUESTS : KVS_E_NO_SPACE;
}

const char *limit_text(const struct kvs_limit *l, enum limit_of of, struct arena *arena)
{
    BUF(b);

    buf_printf(&b, "%s: at most ", kvs_strerror(limit_error(of)));
    switch (of) {
    case LIMIT_OF_KEYS:
        buf_printf(&b, "%" PRId64 " keys", l->max_keys);
        break;
    case LIMIT_OF_BYTES:
        buf_printf(&b, "%" PRId64 " bytes", l->max_bytes);
        break;
    case LIMIT_OF_WRITES:
        buf_printf(&b, "%" PRId64 " writes a second", l->max_writes);
        break;
    }
    buf_append_str(&b, l->user.len > 0 ? " by user " : " under ");
    buf_append_json(&b, l->user.len > 0 ? l->user : l->prefix);
    return b.failed ? NULL : arena_strndup(arena, (const char *)b.data, b.len);
}

void limit_encode(const struct kvs_limit *l, struct buf *to)
{
    write_bytes(to, l->prefix);
    write_bytes(to, l->user);
    write_varint(to, (uint64_t)l->max_keys);
    write_varint(to, (uint64_t)l->max_bytes);
    write_varint(to, (uint64_t)l->max_writes);
}

void limit_decode(struct reader *r, struct kvs_limit *ret_limit)
{
    struct kvs_limit l = {0};

    l.prefix = read_bytes(r, LIMIT_PREFIX_BYTES_MAX);
    l.user = read_bytes(r, LIMIT_USER_BYTES_MAX);
    l.max_keys = (int64_t)read_varint(r);
    l.max_bytes = (int64_t)read_varint(r);
    l.max_writes = (int64_t)read_varint(r);
    if (r->err == 0 && !limit_is_valid(&l)) {
        reader_fail(r, KVS_E_MALFORMED);
    }
    *ret_limit = l;
}
