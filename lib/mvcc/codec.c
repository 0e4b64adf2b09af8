/* Records of format 2: a byte of flags, then varints. Earlier revisions are stored as distances. */
#include "base/assert.h"
#include "base/pb_wire.h"
#include "base/view.h"
#include "mvcc/dbkey.h"
#include "mvcc/index.h"

enum {
    FLAG_DELETION = 1,
    FLAG_LEASE = 2,
    FLAG_PARENT = 4, /* this and the next two: in the history */
    FLAG_PARENT_IS_DELETION = 8,
    FLAG_SKIP = 16,
    VERSION_FLAGS = 31,
    INDEX_UNUSED_FLAGS = 12,
    INDEX_SKIPS_SHIFT = 4, /* the number of skips is in the upper half of an index record's flags */
    VARINT_MAX = 10,
    HEAD_MAX = 1 + (8 + 2 * INDEX_SKIPS_MAX) * VARINT_MAX,
};

struct reader {
    struct pb_reader pb;
    bool failed;
};

static inline uint64_t read_number(struct reader *r, uint64_t max)
{
    uint64_t value = 0;

    if (!pb_read_varint(&r->pb, &value) || value > max) {
        r->failed = true;
        return 0;
    }
    return value;
}

static unsigned read_flags(struct reader *r)
{
    r->failed = r->pb.at == r->pb.end;
    return r->failed ? 0 : *r->pb.at++;
}

static struct kvs_view read_rest(const struct reader *r)
{
    return view_make(r->pb.at, (size_t)(r->pb.end - r->pb.at));
}

static uint8_t *put_earlier(uint8_t *at, struct rev from, struct rev earlier)
{
    at = pb_put_varint(at, (uint64_t)(from.main - earlier.main));
    return pb_put_varint(at, earlier.sub);
}

static struct rev read_earlier(struct reader *r, struct rev from)
{
    struct rev rev = {from.main - (kvs_revision)read_number(r, (uint64_t)from.main), 0};

    rev.sub = (uint32_t)read_number(r, UINT32_MAX);
    r->failed = r->failed || rev.main == 0 || rev_compare(rev, from) >= 0;
    return rev;
}

static unsigned flags_of(const struct record *r)
{
    return r->tombstone ? FLAG_DELETION : r->lease != 0 ? FLAG_LEASE : 0;
}

static uint8_t *put_life(uint8_t *at, const struct record *r)
{
    if (r->tombstone) {
        return at;
    }
    at = pb_put_varint(at, (uint64_t)(r->mod.main - r->create));
    at = pb_put_varint(at, (uint64_t)r->version);
    return r->lease != 0 ? pb_put_varint(at, (uint64_t)r->lease) : at;
}

static void read_life(struct reader *from, unsigned flags, struct record *r)
{
    r->tombstone = (flags & FLAG_DELETION) != 0;
    if (!r->tombstone) {
        r->create = r->mod.main - (kvs_revision)read_number(from, (uint64_t)r->mod.main);
        r->version = (int64_t)read_number(from, INT64_MAX);
        r->lease = (flags & FLAG_LEASE) != 0 ? (kvs_lease_id)read_number(from, UINT64_MAX) : 0;
    }
}

void index_encode(const struct index_entry *e, struct kvs_view dbkey, struct buf *to)
{
    const struct record *r = &e->newest;
    uint8_t *begin = buf_reserve(to, HEAD_MAX);
    uint8_t *at = begin;

    kvs_assert(r->mod.main > 0 && e->n_skips <= INDEX_SKIPS_MAX);
    if (at == NULL) {
        return;
    }
    *at++ = (uint8_t)(flags_of(r) | e->n_skips << INDEX_SKIPS_SHIFT);
    at = pb_put_varint(at, (uint64_t)r->mod.main);
    at = pb_put_varint(at, r->mod.sub);
    at = put_life(at, r);
    if (!r->tombstone) {
        at = pb_put_varint(at, r->value.len);
    }
    for (size_t i = 0; i < e->n_skips; i++) {
        at = put_earlier(at, i > 0 ? e->skips[i - 1] : r->mod, e->skips[i]);
    }
    to->len += (size_t)(at - begin);
    if (dbkey_is_long(dbkey)) {
        buf_append_view(to, r->key);
    }
}

/* Returns the number of skips that follow. */
static size_t read_newest(struct reader *from, struct kvs_view dbkey, struct record *r)
{
    unsigned flags = read_flags(from);

    *r = (struct record){.key = dbkey, .mod.main = (kvs_revision)read_number(from, INT64_MAX)};
    r->mod.sub = (uint32_t)read_number(from, UINT32_MAX);
    read_life(from, flags, r);
    r->bare = !r->tombstone;
    r->value.len = r->bare ? (size_t)read_number(from, UINT32_MAX) : 0;
    from->failed = from->failed || r->mod.main == 0 || (flags & INDEX_UNUSED_FLAGS) != 0;
    return flags >> INDEX_SKIPS_SHIFT;
}

int index_decode(struct kvs_view dbkey, struct kvs_view from, struct index_entry *ret)
{
    struct reader r = {pb_reader_make(from), false};

    ret->n_skips = read_newest(&r, dbkey, &ret->newest);
    for (size_t i = 0; i < ret->n_skips; i++) {
        ret->skips[i] = read_earlier(&r, i > 0 ? ret->skips[i - 1] : ret->newest.mod);
    }
    if (dbkey_is_long(dbkey)) {
        ret->newest.key = read_rest(&r);
        return r.failed || ret->newest.key.len <= DBKEY_SHORT_MAX ? KVS_E_DAMAGED : 0;
    }
    return r.failed || r.pb.at != r.pb.end ? KVS_E_DAMAGED : 0;
}

int index_decode_newest(struct kvs_view dbkey, struct kvs_view from, struct record *ret_record)
{
    struct reader r = {pb_reader_make(from), false};

    if (dbkey_is_long(dbkey)) {
        struct index_entry e;
        int err = index_decode(dbkey, from, &e);

        *ret_record = e.newest;
        return err;
    }
    (void)read_newest(&r, dbkey, ret_record);
    return r.failed ? KVS_E_DAMAGED : 0;
}

void version_encode(const struct record *r, const struct links *links, struct buf *to)
{
    bool has_parent = links->parent.main != 0;
    bool has_skip = links->skip.main != 0;
    uint8_t *begin = buf_reserve(to, HEAD_MAX);
    uint8_t *at = begin;

    kvs_assert(r->mod.main > 0 && r->key.len > 0 && !r->bare);
    if (at == NULL) {
        return;
    }
    *at++ = (uint8_t)(flags_of(r) | (has_parent ? FLAG_PARENT : 0) | (has_skip ? FLAG_SKIP : 0) |
                      (links->parent_is_deletion ? FLAG_PARENT_IS_DELETION : 0));
    at = put_life(at, r);
    at = has_parent ? put_earlier(at, r->mod, links->parent) : at;
    at = has_skip ? put_earlier(at, r->mod, links->skip) : at;
    at = pb_put_varint(at, r->key.len);
    to->len += (size_t)(at - begin);
    buf_append_view(to, r->key);
    buf_append_view(to, r->value);
}

int version_decode(struct rev rev,
                   struct kvs_view from,
                   struct record *ret_record,
                   struct links *ret_links)
{
    struct reader r = {pb_reader_make(from), false};
    unsigned flags = read_flags(&r);
    struct links links = {.parent_is_deletion = (flags & FLAG_PARENT_IS_DELETION) != 0};
    struct record record = {.mod = rev};
    struct kvs_view rest;
    size_t key_len;

    read_life(&r, flags, &record);
    if ((flags & FLAG_PARENT) != 0) {
        links.parent = read_earlier(&r, rev);
    }
    if ((flags & FLAG_SKIP) != 0) {
        links.skip = read_earlier(&r, rev);
    }
    key_len = (size_t)read_number(&r, UINT32_MAX);
    rest = read_rest(&r);
    if (r.failed || flags > VERSION_FLAGS || key_len == 0 || key_len > rest.len) {
        return KVS_E_DAMAGED;
    }
    record.prev = links.parent_is_deletion ? (struct rev){0} : links.parent;
    record.key = view_make(rest.data, key_len);
    record.value = view_make(r.pb.at + key_len, rest.len - key_len);
    *ret_record = record;
    *ret_links = links;
    return 0;
}
