/* Limits: what puts have to respect, and how they are set. How much is under a prefix is measured
 * when the limit is set and when the state is loaded, and counted from then on. */
#include "apply/apply_int.h"

/* --- Respecting ------------------------------------------------------------------------------- */

void limit_watch_begin(struct limit_watch *w, struct apply *a, struct arena *reply)
{
    *w = (struct limit_watch){.apply = a, .reply = reply};
    limits_begin(&a->limits);
}

static enum limit_of limit_over(const struct limit *l)
{
    bool keys =
        l->is.max_keys != 0 && l->more_keys > 0 && l->is.keys + l->more_keys > l->is.max_keys;

    return keys ? LIMIT_OF_KEYS : LIMIT_OF_BYTES;
}

int limit_watch_put(struct limit_watch *w, const struct kvs_put_req *put)
{
    struct apply *a = w->apply;
    const struct limit *over;
    int64_t had;
    int err;

    if (put->ignore_value || !limits_count(&a->limits, put->key)) {
        return 0;
    }
    err = mvcc_value_bytes(a->store, put->key, &had);
    if (err != 0) {
        return err;
    }
    over = limits_add(&a->limits, put->key, had, (int64_t)put->value.len);
    if (over == NULL) {
        return 0;
    }
    if (w->reply != NULL) {
        w->text = limit_text(&over->is, limit_over(over), w->reply);
    }
    return limit_error(limit_over(over));
}

/* --- Setting ---------------------------------------------------------------------------------- */

static int limit_measure(struct apply *a, struct limit *l)
{
    if (!limit_is_measured(&l->is)) {
        l->is.keys = l->is.bytes = 0;
        return 0;
    }
    return mvcc_measure(a->store, l->is.prefix, &l->is.keys, &l->is.bytes);
}

int apply_limits_list(const struct apply *a, struct arena *arena, struct kvs_limit_list_resp *ret)
{
    const struct limit_table *t = &a->limits;
    int err = 0;

    ret->limits = arena_calloc(arena, t->n_items, sizeof *ret->limits);
    if (ret->limits == NULL) {
        return KVS_E_NOMEM;
    }
    ret->n_limits = t->n_items;
    for (size_t i = 0; i < t->n_items && err == 0; i++) {
        ret->limits[i] = t->items[i].is;
        err = arena_copy(arena, t->items[i].is.prefix, &ret->limits[i].prefix);
        if (err == 0) {
            err = arena_copy(arena, t->items[i].is.user, &ret->limits[i].user);
        }
    }
    return err;
}

int apply_limit(struct apply *a,
                const struct apply_input *input,
                const struct apply_entry *entry,
                struct apply_result *ret)
{
    struct limit *limit;
    int err = limits_set(&a->limits, &entry->u.limit, &limit);

    if (err == KVS_E_TOO_MANY_REQUESTS) {
        ret->status = err;
        return 0;
    }
    if (err == 0 && limit != NULL) {
        err = limit_measure(a, limit);
    }
    if (err == 0) {
        err = persist_limits(a);
    }
    if (err == 0 && input->reply != NULL) {
        ret->u.limit.header = apply_header(a, input);
        err = apply_limits_list(a, input->reply, &ret->u.limit);
    }
    return err;
}

int apply_limits_measure(struct apply *a)
{
    int err = 0;

    for (size_t i = 0; i < a->limits.n_items && err == 0; i++) {
        err = limit_measure(a, &a->limits.items[i]);
    }
    return err;
}

const struct limit_table *apply_limits(const struct apply *a)
{
    return &a->limits;
}
