#include "etcd/log.h"

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/pb_wire.h"
#include "base/view.h"
#include "etcd/crc32c.h"

#define FRAME_BYTES  8
#define SECTOR_BYTES 512

enum { RECORD_METADATA = 1, RECORD_ENTRY = 2, RECORD_CRC = 4, RECORD_SNAPSHOT = 5 };
enum { ENTRY_NORMAL = 0 };

struct wal_record {
    uint64_t type;
    uint32_t crc;
    struct kvs_view data;
};

void etcd_log_init(struct etcd_log *log, uint64_t after)
{
    *log = (struct etcd_log){.after = after};
}

void etcd_log_fini(struct etcd_log *log)
{
    kvs_free(log->entries);
    *log = (struct etcd_log){0};
}

bool etcd_fields_read(struct kvs_view from,
                      uint32_t bytes_field,
                      uint64_t ret_numbers[4],
                      struct kvs_view *ret_bytes)
{
    struct pb_reader r = pb_reader_make(from);
    uint32_t number;
    unsigned type;

    while (r.at < r.end) {
        bool ok = pb_read_tag(&r, &number, &type);

        if (ok && number == bytes_field) {
            ok = type == PB_WIRE_LEN && pb_read_bytes(&r, ret_bytes);
        } else if (ok && number < 4) {
            ok = type == PB_WIRE_VARINT && pb_read_varint(&r, &ret_numbers[number]);
        } else if (ok) {
            ok = pb_skip(&r, type);
        }
        if (!ok) {
            return false;
        }
    }
    return true;
}

static bool record_read(struct kvs_view from, struct wal_record *ret_record)
{
    uint64_t numbers[4] = {0};
    struct kvs_view data = {0};

    if (!etcd_fields_read(from, 3, numbers, &data)) {
        return false;
    }
    *ret_record = (struct wal_record){numbers[1], (uint32_t)numbers[2], data};
    return true;
}

/* ---- entries ---- */

static int log_append(struct etcd_log *log, const struct etcd_log_entry *e)
{
    size_t at = (size_t)(e->index - log->after - 1);

    if (at > log->n_entries) {
        return KVS_E_DAMAGED; /* a gap */
    }
    if (at == log->capacity) {
        size_t capacity = log->capacity > 0 ? log->capacity * 2 : 256;
        struct etcd_log_entry *entries = kvs_realloc(log->entries, capacity * sizeof *log->entries);

        if (entries == NULL) {
            return KVS_E_NOMEM;
        }
        log->entries = entries;
        log->capacity = capacity;
    }
    log->entries[at] = *e;
    log->n_entries = at + 1; /* another leader's entries replace what was there */
    return 0;
}

static int log_add_entry(struct etcd_log *log, struct kvs_view data)
{
    uint64_t numbers[4] = {0};
    struct etcd_log_entry e = {0};

    if (!etcd_fields_read(data, 4, numbers, &e.data)) {
        return KVS_E_DAMAGED;
    }
    e.configuration = numbers[1] != ENTRY_NORMAL;
    e.term = numbers[2];
    e.index = numbers[3];
    log->last_index = e.index;
    log->last_term = e.term;
    if (e.index <= log->after) {
        log->n_entries = 0; /* what was read so far is an earlier leader's, and was replaced */
        return 0;
    }
    return log_append(log, &e);
}

/* A member's own snapshot lies within its log. One from the leader takes the log's place. */
static int log_add_snapshot(struct etcd_log *log, struct kvs_view data)
{
    uint64_t numbers[4] = {0}; /* walpb.Snapshot: index, term */
    struct kvs_view members;

    if (!etcd_fields_read(data, 3, numbers, &members)) {
        return KVS_E_DAMAGED;
    }
    if (numbers[1] <= log->last_index && numbers[2] <= log->last_term) {
        return 0;
    }
    log->last_index = numbers[1];
    log->last_term = numbers[2];
    log->n_entries = 0;
    if (log->last_index > log->after) {
        log->after = log->last_index;
        log->lacks_snapshot = true;
    }
    return 0;
}

/* ---- segments ---- */

static bool has_zero_sector(struct kvs_view segment, size_t from, size_t to)
{
    static const uint8_t zeros[SECTOR_BYTES];
    const uint8_t *bytes = segment.data;

    while (from < to) {
        size_t end = from / SECTOR_BYTES * SECTOR_BYTES + SECTOR_BYTES;

        end = end < to ? end : to;
        if (memcmp(bytes + from, zeros, end - from) == 0) {
            return true;
        }
        from = end;
    }
    return false;
}

/* The sum runs on over all records; one of type CRC begins a segment with the sum so far. */
static bool record_is_right(struct etcd_log *log, const struct wal_record *r)
{
    if (r->type == RECORD_CRC) {
        bool right = log->crc == 0 || log->crc == r->crc;

        log->crc = r->crc;
        return right;
    }
    log->crc = crc32c(log->crc, r->data.data, r->data.len);
    return log->crc == r->crc;
}

int etcd_log_add(struct etcd_log *log, struct kvs_view segment, bool last)
{
    const uint8_t *bytes = segment.data;
    size_t at = 0;

    while (segment.len - at >= FRAME_BYTES && load_le64(bytes + at) != 0) {
        uint64_t head = load_le64(bytes + at);
        uint64_t len = head & ~(UINT64_C(0xff) << 56);
        uint64_t padding = head >> 63 != 0 ? head >> 56 & 7 : 0;
        struct wal_record record;
        int err;

        at += FRAME_BYTES;
        if (len + padding > segment.len - at) {
            return last && has_zero_sector(segment, at, segment.len) ? 0 : KVS_E_DAMAGED;
        }
        if (!record_read(view_make(bytes + at, (size_t)len), &record) ||
            !record_is_right(log, &record)) {
            return last && has_zero_sector(segment, at, at + (size_t)len) ? 0 : KVS_E_DAMAGED;
        }
        err = record.type == RECORD_ENTRY      ? log_add_entry(log, record.data)
              : record.type == RECORD_SNAPSHOT ? log_add_snapshot(log, record.data)
                                               : 0;
        if (err != 0) {
            return err;
        }
        if (record.type == RECORD_METADATA) {
            log->metadata = record.data;
        }
        at += (size_t)(len + padding);
    }
    return 0;
}
