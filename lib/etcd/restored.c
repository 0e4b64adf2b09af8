#include "etcd/restored.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/path.h"
#include "etcd/log.h"
#include "etcd/source.h"
#include "rpc/pb.h"
#include "rpc/pb_json.h"

#define FIRST_SEGMENT "member/wal/0000000000000000-0000000000000000.wal"

#define FIELD(num, k, type, member)                                                                \
    {                                                                                              \
        .number = (num), .kind = (k), .at = offsetof(type, member), .has_at = PB_ABSENT            \
    }
#define MESSAGE(table, type)                                                                       \
    {                                                                                              \
        .fields = (table), .n_fields = ARRAY_LEN(table), .size_bytes = sizeof(type),               \
        .case_at = PB_ABSENT                                                                       \
    }

/* etcdserverpb.Metadata: whose log it is. */
static const struct pb_field owner_fields[] = {
    FIELD(1, PB_U64, struct etcd_restored, member_id),
    FIELD(2, PB_U64, struct etcd_restored, cluster_id),
};
static const struct pb_message owner_message = MESSAGE(owner_fields, struct etcd_restored);

/* raftpb.ConfChange */
struct change {
    int type; /* 0: a voter more */
    struct kvs_view member;
};
static const struct pb_field change_fields[] = {
    FIELD(2, PB_I32, struct change, type),
    FIELD(4, PB_BYTES, struct change, member),
};
static const struct pb_message change_message = MESSAGE(change_fields, struct change);

/* A member in JSON; the numbers are ours. */
static const struct pb_field member_fields[] = {
    {.number = 1,
     .kind = PB_U64,
     .at = offsetof(struct kvs_member, id),
     .has_at = PB_ABSENT,
     .name = "id"},
    {.number = 2,
     .kind = PB_BYTES,
     .at = offsetof(struct kvs_member, name),
     .has_at = PB_ABSENT,
     .text = true,
     .name = "name"},
    {.number = 3,
     .kind = PB_BYTES_LIST,
     .at = offsetof(struct kvs_member, peer_urls),
     .count_at = offsetof(struct kvs_member, n_peer_urls),
     .has_at = PB_ABSENT,
     .text = true,
     .name = "peerURLs"},
};
static const struct pb_message member_message = MESSAGE(member_fields, struct kvs_member);

static int member_read(struct kvs_view json, struct arena *arena, struct kvs_member *ret_member)
{
    struct kvs_view bytes;
    BUF(buf);
    int err;

    err = pb_json_read(&member_message, json, &buf);
    if (err == 0) {
        err = arena_copy(arena, buf_view(&buf), &bytes);
    }
    return err != 0 ? err : pb_decode(arena, bytes, &member_message, ret_member);
}

static int member_order(const void *a, const void *b)
{
    uint64_t ia = ((const struct kvs_member *)a)->id;
    uint64_t ib = ((const struct kvs_member *)b)->id;

    return (ia > ib) - (ia < ib);
}

/* Whatever an etcd does first is another kind of entry: it becomes leader, or hears from one. */
static int
members_read(const struct etcd_log *log, struct arena *arena, struct etcd_restored *restored)
{
    restored->members = arena_calloc(arena, log->n_entries, sizeof *restored->members);
    if (restored->members == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < log->n_entries; i++) {
        const struct etcd_log_entry *e = &log->entries[i];
        struct change change;
        int err = e->configuration ? pb_decode(arena, e->data, &change_message, &change)
                                   : KVS_E_NOT_FOUND;

        if (err == 0) {
            err = change.type == 0 ? member_read(change.member, arena, &restored->members[i])
                                   : KVS_E_NOT_FOUND;
        }
        if (err != 0) {
            return err;
        }
        restored->n_members++;
    }
    qsort(restored->members, restored->n_members, sizeof *restored->members, member_order);
    return restored->n_members > 0 ? 0 : KVS_E_NOT_FOUND;
}

int etcd_restored_parse(struct kvs_view segment,
                        struct arena *arena,
                        struct etcd_restored *ret_restored)
{
    struct etcd_restored restored;
    struct etcd_log log;
    int err;

    etcd_log_init(&log, 0);
    err = etcd_log_add(&log, segment, true);
    if (err == 0) {
        err = pb_decode(arena, log.metadata, &owner_message, &restored);
    }
    if (err == 0) {
        err = members_read(&log, arena, &restored);
    }
    etcd_log_fini(&log);
    if (err == 0) {
        *ret_restored = restored;
    }
    return err == KVS_E_MALFORMED ? KVS_E_DAMAGED : err;
}

int etcd_restored_read(const char *dir, struct arena *arena, struct etcd_restored *ret_restored)
{
    char path[8192];
    struct import_map map;
    int err = path_format(path, sizeof path, "%s/" FIRST_SEGMENT, dir) ? import_map_open(path, &map)
                                                                       : KVS_E_NOT_FOUND;

    if (err == 0) {
        err = etcd_restored_parse(map.bytes, arena, ret_restored);
        import_map_close(&map);
    }
    return err;
}
