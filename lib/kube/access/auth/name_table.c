#include "kube/access/auth/name_table.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/view.h"

enum { BUCKETS_LEAST = 16 };

void name_table_fini(struct name_table *t)
{
    kvs_free(t->buckets);
    *t = (struct name_table){0};
}

uint64_t name_table_scope(struct kvs_view scope)
{
    return scope.len == 0 ? 0 : checksum64(scope.data, scope.len, 0);
}

static struct name_entry **name_bucket(const struct name_table *t, uint64_t hash)
{
    return &t->buckets[hash & (t->n_buckets - 1)];
}

struct name_entry *name_table_find(const struct name_table *t,
                                   uint64_t scope_hash,
                                   struct kvs_view scope,
                                   struct kvs_view name)
{
    uint64_t hash = checksum64(name.len == 0 ? "" : name.data, name.len, scope_hash);
    struct name_entry *e = t->count == 0 ? NULL : *name_bucket(t, hash);

    while (e != NULL &&
           !(e->hash == hash && view_equal(e->name, name) && view_equal(e->scope, scope))) {
        e = e->next;
    }
    return e;
}

/* Twice the buckets. Without memory the table goes on with longer ones, if it has any. */
static int name_table_grow(struct name_table *t)
{
    size_t n = t->n_buckets == 0 ? BUCKETS_LEAST : t->n_buckets * 2;
    struct name_table grown = {
        .buckets = kvs_calloc(n, sizeof(struct name_entry *)), .n_buckets = n, .count = t->count};

    if (grown.buckets == NULL) {
        return t->n_buckets == 0 ? KVS_E_NOMEM : 0;
    }
    for (size_t i = 0; i < t->n_buckets; i++) {
        struct name_entry *e = t->buckets[i];

        while (e != NULL) {
            struct name_entry *next = e->next;
            struct name_entry **to = name_bucket(&grown, e->hash);

            e->next = *to;
            *to = e;
            e = next;
        }
    }
    kvs_free(t->buckets);
    *t = grown;
    return 0;
}

int name_table_add(struct name_table *t, struct name_entry *e)
{
    struct name_entry **to;

    if (t->count >= t->n_buckets && name_table_grow(t) != 0) {
        return KVS_E_NOMEM;
    }
    e->hash =
        checksum64(e->name.len == 0 ? "" : e->name.data, e->name.len, name_table_scope(e->scope));
    to = name_bucket(t, e->hash);
    e->next = *to;
    *to = e;
    t->count++;
    return 0;
}

void name_table_remove(struct name_table *t, struct name_entry *e)
{
    struct name_entry **at = name_bucket(t, e->hash);

    while (*at != e) {
        kvs_assert(*at != NULL);
        at = &(*at)->next;
    }
    *at = e->next;
    t->count--;
}

struct name_entry *name_table_next(const struct name_table *t, const struct name_entry *last)
{
    size_t i = 0;

    if (last != NULL) {
        if (last->next != NULL) {
            return last->next;
        }
        i = (size_t)(last->hash & (t->n_buckets - 1)) + 1;
    }
    while (i < t->n_buckets && t->buckets[i] == NULL) {
        i++;
    }
    return i < t->n_buckets ? t->buckets[i] : NULL;
}
