/* The small buckets of etcd's database. Ours keeps these records in other orders, so they are
 * gathered and sorted; there are as many as members, those that were removed included. */
#include <stdio.h>
#include <stdlib.h>

#include "apply/stored.h"
#include "base/alloc.h"
#include "base/bytes.h"
#include "base/pb_wire.h"
#include "base/view.h"
#include "etcd/db.h"
#include "etcd/record.h"

typedef int (*fact_fn)(struct etcd_facts *f, struct kvs_view key, struct kvs_view value);

static int
fact_add(struct etcd_facts *f, const char *bucket, struct kvs_view key, struct kvs_view value)
{
    struct etcd_fact fact = {.bucket = bucket};

    if (f->n == f->capacity) {
        size_t capacity = f->capacity > 0 ? f->capacity * 2 : 32;
        struct etcd_fact *list = kvs_realloc(f->list, capacity * sizeof *list);

        if (list == NULL) {
            return KVS_E_NOMEM;
        }
        f->list = list;
        f->capacity = capacity;
    }
    if (arena_copy(&f->arena, key, &fact.key) != 0 ||
        arena_copy(&f->arena, value, &fact.value) != 0) {
        return KVS_E_NOMEM;
    }
    f->list[f->n++] = fact;
    return 0;
}

static int fact_order(const void *a, const void *b)
{
    const struct etcd_fact *fa = a;
    const struct etcd_fact *fb = b;
    int order = strcmp(fa->bucket, fb->bucket);

    return order != 0 ? order : view_compare(fa->key, fb->key);
}

/* etcdserverpb.AlarmMember: member, type */
static int alarm_fact(struct etcd_facts *f, struct kvs_view key, struct kvs_view value)
{
    struct kvs_alarm alarm;
    uint8_t bytes[32];
    uint8_t *end;
    int err = stored_alarm(key, &alarm);

    (void)value; /* all is in the key, on both sides */
    if (err != 0) {
        return err;
    }
    end = pb_put_number(bytes, 1, alarm.member_id);
    end = pb_put_number(end, 2, (uint64_t)alarm.type);
    return fact_add(f, "alarm", view_make(bytes, (size_t)(end - bytes)), (struct kvs_view){0});
}

static void urls_write(struct buf *to, const char *name, const struct kvs_view *urls, size_t n)
{
    buf_printf(to, ",\"%s\":[", name);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(to, i > 0 ? "," : "");
        buf_append_json(to, urls[i]);
    }
    buf_append_u8(to, ']');
}

static void member_write(struct buf *to, const struct kvs_member *m)
{
    buf_printf(to, "{\"id\":%llu", (unsigned long long)m->id);
    urls_write(to, "peerURLs", m->peer_urls, m->n_peer_urls);
    buf_append_str(to, m->is_learner ? ",\"isLearner\":true" : "");
    if (m->name.len > 0) {
        buf_append_str(to, ",\"name\":");
        buf_append_json(to, m->name);
    }
    if (m->n_client_urls > 0) {
        urls_write(to, "clientURLs", m->client_urls, m->n_client_urls);
    }
    buf_append_u8(to, '}');
}

static int member_fact(struct etcd_facts *f, struct kvs_view key, struct kvs_view value)
{
    struct kvs_member member;
    char id[17];
    BUF(json);
    bool removed;
    int err = stored_member(key, value, &f->arena, &member, &removed);

    if (err != 0) {
        return err == KVS_E_NOT_FOUND ? 0 : err;
    }
    (void)snprintf(id, sizeof id, "%llx", (unsigned long long)member.id);
    if (removed) {
        return fact_add(f, "members_removed", view_str(id), view_str("removed"));
    }
    member_write(&json, &member);
    err = json.failed ? KVS_E_NOMEM : fact_add(f, "members", view_str(id), buf_view(&json));
    return err;
}

static int auth_facts(struct etcd_facts *f, struct backend_txn *txn)
{
    static const char key = STORED_AUTH_STATE;
    struct auth_state state = {.revision = 1};
    struct kvs_view value;
    uint8_t revision[8];
    int err = backend_get(txn, BACKEND_AUTH, view_make(&key, 1), &value);

    if (err == 0) {
        err = stored_auth_state(value, &state);
    }
    if (err != 0 && err != KVS_E_NOT_FOUND) {
        return err;
    }
    store_be64(revision, state.revision);
    err = fact_add(f, "auth", view_str("authRevision"), view_make(revision, sizeof revision));
    if (err == 0 && state.enabled) {
        err = fact_add(f, "auth", view_str("authEnabled"), view_str("\1"));
    }
    return err;
}

static int number_fact(struct etcd_facts *f, const char *name, uint64_t number)
{
    uint8_t value[8];

    store_be64(value, number);
    return fact_add(f, "meta", view_str(name), view_make(value, sizeof value));
}

/* The file has nothing left of what compaction deletes: it is finished. */
static int compact_fact(struct etcd_facts *f, kvs_revision compacted)
{
    uint8_t revision[ETCD_REVISION_BYTES];
    struct kvs_view value = view_make(revision, sizeof revision);
    int err;

    if (compacted == 0) {
        return 0;
    }
    etcd_revision_write(compacted, 0, revision);
    err = fact_add(f, "meta", view_str("scheduledCompactRev"), value);
    return err != 0 ? err : fact_add(f, "meta", view_str("finishedCompactRev"), value);
}

static int meta_facts(struct etcd_facts *f, struct backend_txn *txn)
{
    struct mvcc_snapshot state;
    int err = mvcc_snapshot_look(txn, &state);

    if (err == 0) {
        err = number_fact(f, "consistent_index", state.index);
    }
    if (err == 0) {
        err = number_fact(f, "term", state.term);
    }
    return err != 0 ? err : compact_fact(f, state.compact_revision);
}

static int
table_facts(struct etcd_facts *f, struct backend_txn *txn, enum backend_table table, fact_fn fn)
{
    struct backend_cursor *c;
    struct kvs_view key;
    struct kvs_view value;
    int err = backend_cursor_open(txn, table, &c);

    if (err != 0) {
        return err;
    }
    err = backend_seek(c, (struct kvs_view){0}, &key, &value);
    while (err == 0) {
        err = fn(f, key, value);
        if (err == 0) {
            err = backend_next(c, &key, &value);
        }
    }
    backend_cursor_close(c);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

int etcd_facts_read(struct backend_txn *txn, struct etcd_facts *ret_facts)
{
    struct etcd_facts f = {0};
    int err;

    arena_init(&f.arena, 0);
    if ((err = meta_facts(&f, txn)) != 0 || (err = auth_facts(&f, txn)) != 0 ||
        (err = table_facts(&f, txn, BACKEND_ALARMS, alarm_fact)) != 0 ||
        (err = table_facts(&f, txn, BACKEND_MEMBERS, member_fact)) != 0) {
        etcd_facts_fini(&f);
        return err;
    }
    qsort(f.list, f.n, sizeof *f.list, fact_order);
    *ret_facts = f;
    return 0;
}

void etcd_facts_fini(struct etcd_facts *f)
{
    kvs_free(f->list);
    arena_fini(&f->arena);
    *f = (struct etcd_facts){0};
}
