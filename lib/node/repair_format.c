#include "node/repair_format.h"

#include <string.h>

#include "base/bytes.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kvstore/err.h"
#include "node/ident_info.h"

#define MEMBERS_MAGIC "KVSM"

enum { ANSWER_HEAD_BYTES = 24, MEMBERS_HEAD_BYTES = 24, MEMBERS_SUM_BYTES = 8 };
enum { ANSWER_LEADER = 1, ANSWER_SETTLED = 2 };

void repair_answer_encode(struct buf *b, const struct repair_answer *answer)
{
    buf_append_le32(b, (uint32_t)answer->status);
    buf_append_le32(b, (answer->is_leader ? ANSWER_LEADER : 0u) |
                           (answer->settled ? ANSWER_SETTLED : 0u));
    buf_append_le64(b, answer->term);
    buf_append_le64(b, answer->last_index);
}

int repair_answer_decode(struct kvs_view bytes,
                         struct arena *arena,
                         struct repair_answer *ret_answer)
{
    const uint8_t *at = bytes.data;

    if (bytes.len < ANSWER_HEAD_BYTES || (int32_t)load_le32(at) > 0) {
        return KVS_E_MALFORMED;
    }
    ret_answer->status = (int32_t)load_le32(at);
    ret_answer->is_leader = (load_le32(at + 4) & ANSWER_LEADER) != 0;
    ret_answer->settled = (load_le32(at + 4) & ANSWER_SETTLED) != 0;
    ret_answer->term = load_le64(at + 8);
    ret_answer->last_index = load_le64(at + 16);
    return ident_info_decode(view_make(at + ANSWER_HEAD_BYTES, bytes.len - ANSWER_HEAD_BYTES),
                             arena, &ret_answer->cluster);
}

void repair_members_encode(struct buf *b,
                           uint64_t cluster_id,
                           uint64_t member_id,
                           const uint64_t *removed,
                           size_t n_removed,
                           struct kvs_view members)
{
    size_t first = n_removed > REPAIR_REMOVED_MAX ? n_removed - REPAIR_REMOVED_MAX : 0;

    buf_append_str(b, MEMBERS_MAGIC);
    buf_append_le64(b, cluster_id);
    buf_append_le64(b, member_id);
    buf_append_le32(b, (uint32_t)(n_removed - first));
    for (size_t i = first; i < n_removed; i++) {
        buf_append_le64(b, removed[i]);
    }
    buf_append_view(b, members);
    if (!b->failed) {
        buf_append_le64(b, checksum64(b->data, b->len, 0));
    }
}

int repair_members_decode(struct kvs_view bytes, struct arena *arena, struct repair_members *ret)
{
    const uint8_t *at = bytes.data;
    size_t head = MEMBERS_HEAD_BYTES;
    size_t len;
    int err;

    if (bytes.len < MEMBERS_HEAD_BYTES + MEMBERS_SUM_BYTES) {
        return KVS_E_DAMAGED;
    }
    len = bytes.len - MEMBERS_SUM_BYTES;
    if (memcmp(at, MEMBERS_MAGIC, 4) != 0 || load_le64(at + len) != checksum64(at, len, 0)) {
        return KVS_E_DAMAGED;
    }
    ret->cluster.cluster_id = load_le64(at + 4);
    ret->member_id = load_le64(at + 12);
    ret->removed.n = load_le32(at + 20);
    if (ret->removed.n > REPAIR_REMOVED_MAX || ret->removed.n > (len - head) / 8) {
        return KVS_E_DAMAGED;
    }
    for (size_t i = 0; i < ret->removed.n; i++, head += 8) {
        ret->removed.ids[i] = load_le64(at + head);
    }
    err = ident_info_decode(view_make(at + head, len - head), arena, &ret->cluster);
    return err == KVS_E_MALFORMED ? KVS_E_DAMAGED : err;
}
