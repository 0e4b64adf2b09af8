/* A record's checksums are bound to its place, so the records behind a damage can be found again.
 * As in recovery, bad bytes in the last segment are an unfinished write unless a later record says
 * that they were synced. */
#include "replica/wal_remains.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/checksum.h"
#include "base/path.h"
#include "replica/wal_format.h"

enum { SEGMENT_BYTES_MAX = 2 * WAL_ENTRY_BYTES_MAX, SECTOR_BYTES = 4096 };

/* The entries [first, last] of one record; the rest of it was replaced. */
struct run {
    uint64_t first;
    uint64_t last;
    uint64_t last_term; /* 0: not known */
    uint64_t segment;
    uint64_t seed;
    size_t offset;
};

static struct run *runs_of(const struct wal_remains *r, size_t *ret_n)
{
    *ret_n = r->runs.len / sizeof(struct run);
    return (void *)r->runs.data;
}

/* A sector that cannot be read is damage, and must not look like the zeros after the end. */
static int segment_read(struct wal_remains *r, uint64_t number)
{
    char name[WAL_NAME_BYTES];
    char path[PATH_MAX + WAL_NAME_BYTES];
    struct stat st;
    size_t size;
    uint8_t *to;
    int fd;

    wal_segment_name(number, name);
    (void)path_format(path, sizeof path, "%s/%s", r->dir, name);
    if (stat(path, &st) != 0 || (fd = open(path, O_RDONLY | O_CLOEXEC)) < 0) {
        return errno == EACCES ? KVS_E_PERMISSION : KVS_E_IO;
    }
    size = st.st_size < SEGMENT_BYTES_MAX ? (size_t)st.st_size : SEGMENT_BYTES_MAX;
    buf_clear(&r->segment);
    r->unreadable_end = 0;
    to = buf_reserve(&r->segment, size + SECTOR_BYTES);
    for (size_t at = 0; to != NULL && at < size;) {
        ssize_t n = pread(fd, to + at, size - at, (off_t)at);

        if (n == 0 || (n < 0 && errno != EINTR)) {
            memset(to + at, 0, SECTOR_BYTES);
            at += SECTOR_BYTES;
            r->unreadable_end = at;
        }
        at += n > 0 ? (size_t)n : 0;
    }
    (void)close(fd);
    r->segment.len = to != NULL ? size : 0;
    return to != NULL ? 0 : KVS_E_NOMEM;
}

static bool head_at(const struct wal_remains *r, uint64_t seed, size_t at, struct wal_record *ret)
{
    return at + WAL_RECORD_HEAD_BYTES <= r->segment.len &&
           wal_record_decode(r->segment.data + at, seed, at, ret);
}

/* Moves `at` on to the next head of a record. */
static bool
head_find(const struct wal_remains *r, uint64_t seed, size_t *at, struct wal_record *ret)
{
    while (*at < r->segment.len && !head_at(r, seed, *at, ret)) {
        *at += WAL_ALIGN;
    }
    return *at < r->segment.len;
}

/* NULL: it is damaged. */
static const uint8_t *
payload_at(const struct wal_remains *r, uint64_t seed, size_t at, const struct wal_record *record)
{
    const uint8_t *payload = r->segment.data + at + WAL_RECORD_HEAD_BYTES;

    return at + wal_record_bytes(record->len) <= r->segment.len &&
                   wal_payload_valid(record, seed, at, payload)
               ? payload
               : NULL;
}

/* The log is known to end with this entry now. */
static void learn_end(struct wal_remains *r, uint64_t index, uint64_t term)
{
    size_t n;
    struct run *runs = runs_of(r, &n);

    while (n > 0 && runs[n - 1].first > index) {
        n--;
    }
    if (n > 0 && runs[n - 1].last > index) {
        runs[n - 1].last = index;
        runs[n - 1].last_term = term;
    }
    if (n > 0 && runs[n - 1].last == index && term != 0 && runs[n - 1].last_term != 0 &&
        runs[n - 1].last_term != term) {
        n = 0; /* a lost record has replaced some of them */
    }
    r->runs.len = n * sizeof *runs;
    r->last_index = index;
    r->open_end = false;
}

/* The bytes [from, to) were synced, and have no head. They are accounted for if they are too few
 * for an entry, or exactly one record with the next entries. */
static void learn_hole(struct wal_remains *r, size_t from, size_t to)
{
    const uint8_t *payload = r->segment.data + from + WAL_RECORD_HEAD_BYTES;
    uint64_t len = WAL_ENTRIES_HEAD_BYTES;
    uint64_t count = 0;

    for (; wal_record_bytes(len + WAL_ENTRY_HEAD_BYTES) <= to - from; count++) {
        len += WAL_ENTRY_HEAD_BYTES;
        len += load_le32(payload + WAL_ENTRIES_HEAD_BYTES + count * WAL_ENTRY_HEAD_BYTES + 8);
    }
    if (count > 0 && wal_record_bytes(len) == to - from &&
        load_le64(payload) == r->last_index + 1) {
        r->last_index += count;
    } else if (count > 0) {
        r->open_end = true;
    }
}

static void learn_record(struct wal_remains *r,
                         struct run run,
                         const struct wal_record *record,
                         const uint8_t *payload)
{
    struct wal_record next;
    struct wal_entries e;
    uint64_t term;

    if (payload != NULL && record->type == WAL_ENTRIES &&
        wal_entries_decode(payload, record, &e) == 0) {
        learn_end(r, e.first_index - 1, e.prev_term);
        run.first = e.first_index;
        run.last = e.first_index + e.count - 1;
        run.last_term = load_le64(e.data - WAL_ENTRY_HEAD_BYTES);
        buf_append(&r->runs, &run, sizeof run);
    } else if (payload != NULL && record->type == WAL_RESET &&
               wal_reset_decode(payload, record->len, &r->reset_index, &term) == 0) {
        r->runs.len = 0;
        learn_end(r, r->reset_index, term);
        /* An import from etcd may end at entry 1 too, but it closes the log, which marks it. */
        if (run.segment == 1 && run.offset == WAL_HEADER_BYTES + wal_record_bytes(WAL_HARD_BYTES)) {
            r->founded = head_at(r, run.seed, run.offset + wal_record_bytes(record->len), &next) &&
                         next.type == WAL_HARD;
        }
        r->founded = r->founded && r->reset_index == 1;
    } else if (record->type == WAL_RESET || record->type == WAL_SEAL) {
        r->open_end = true;
    }
    r->last_index += record->count;
}

/* Sets the seed, and the size that the segment should have. KVS_E_NOT_FOUND: it is of no use. */
static int learn_header(struct wal_remains *r, struct run *run, uint64_t *ret_size)
{
    const uint8_t *bytes = r->segment.data;
    struct wal_record first;
    struct wal_header h;
    int err = r->segment.len >= WAL_HEADER_BYTES ? wal_header_decode(bytes, &h, &run->seed)
                                                 : KVS_E_NOT_FOUND;

    r->open_end = true;
    if (err == KVS_E_DAMAGED) { /* the seed is the header's sum: as it is stored, or as it is */
        run->seed = load_le64(bytes + WAL_HEADER_BYTES - 8);
        if (!head_at(r, run->seed, WAL_HEADER_BYTES, &first)) {
            run->seed = checksum64(bytes, WAL_HEADER_BYTES - 8, 0);
        }
        *ret_size = load_le64(bytes + 24);
        return 0;
    }
    if (err != 0) {
        return err;
    }
    if (h.segment != run->segment ||
        (r->member_id != 0 && (h.member_id != r->member_id || h.cluster_id != r->cluster_id))) {
        return KVS_E_NOT_FOUND;
    }
    r->cluster_id = h.cluster_id;
    r->member_id = h.member_id;
    learn_end(r, h.prev_index, h.prev_term);
    *ret_size = h.segment_bytes;
    return 0;
}

static int learn_segment(struct wal_remains *r, uint64_t number, bool is_last)
{
    static const uint8_t zeros[WAL_RECORD_HEAD_BYTES];
    struct run run = {.segment = number};
    struct wal_record record;
    uint64_t synced = is_last ? 0 : UINT64_MAX;
    uint64_t size = 0;
    size_t end = WAL_HEADER_BYTES;
    int err = segment_read(r, number);

    if (err != 0 || (err = learn_header(r, &run, &size)) != 0) {
        return err == KVS_E_NOT_FOUND ? 0 : err;
    }
    for (size_t at = end; is_last && head_find(r, run.seed, &at, &record);
         at += wal_record_bytes(record.len)) {
        synced = record.synced > synced ? record.synced : synced;
    }
    for (run.offset = end; end < synced ? head_find(r, run.seed, &run.offset, &record)
                                        : head_at(r, run.seed, end, &record);
         run.offset = end) {
        const uint8_t *payload = payload_at(r, run.seed, run.offset, &record);

        learn_hole(r, end, run.offset);
        if (payload == NULL && run.offset >= synced) {
            break;
        }
        learn_record(r, run, &record, payload);
        end = run.offset + wal_record_bytes(record.len);
    }
    /* A shortened file has lost nothing if it still has the zeros after its records. */
    if (r->unreadable_end > end ||
        (size != r->segment.len && (end + sizeof zeros > r->segment.len ||
                                    memcmp(r->segment.data + end, zeros, sizeof zeros) != 0))) {
        r->open_end = true;
    }
    return r->runs.failed ? KVS_E_NOMEM : 0;
}

static int number_add(void *ctx, const char *name)
{
    struct buf *numbers = ctx;
    uint64_t number;

    if (wal_segment_parse(name, &number)) {
        buf_append_le64(numbers, number);
    }
    return numbers->failed ? KVS_E_NOMEM : 0;
}

static int number_compare(const void *a, const void *b)
{
    return (load_le64(a) > load_le64(b)) - (load_le64(a) < load_le64(b));
}

int wal_remains_read(struct wal_remains *r, const char *dir)
{
    BUF(numbers);
    int err = disk_posix()->list(disk_posix()->ctx, dir, number_add, &numbers);

    r->dir = dir;
    if (numbers.len > 0) {
        qsort(numbers.data, numbers.len / 8, 8, number_compare);
    }
    for (size_t at = 0; err == 0 && at < numbers.len; at += 8) {
        err = learn_segment(r, load_le64(numbers.data + at), at + 8 == numbers.len);
    }
    r->open_end = r->open_end || r->last_index == 0;
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

void wal_remains_fini(struct wal_remains *r)
{
    buf_fini(&r->runs);
    buf_fini(&r->segment);
}

bool wal_remains_has(const struct wal_remains *r, uint64_t after, uint64_t last)
{
    size_t n;
    const struct run *runs = runs_of(r, &n);

    for (size_t i = 0; i < n && runs[i].first <= after + 1; i++) {
        after = runs[i].last > after ? runs[i].last : after;
    }
    return after >= last;
}

static int run_deliver(
    const struct wal_remains *r, const struct run *run, uint64_t after, wal_entry_fn fn, void *ctx)
{
    struct wal_record record;
    struct wal_entries e;
    const uint8_t *payload = head_at(r, run->seed, run->offset, &record)
                                 ? payload_at(r, run->seed, run->offset, &record)
                                 : NULL;
    int err = payload != NULL ? wal_entries_decode(payload, &record, &e) : KVS_E_DAMAGED;

    for (uint32_t i = 0; err == 0 && i < e.count; i++) {
        struct wal_entry entry;

        wal_entries_next(&e, i, &entry);
        err = entry.index > after && entry.index <= run->last ? fn(ctx, &entry) : 0;
    }
    return err;
}

int wal_remains_deliver(struct wal_remains *r, uint64_t after, wal_entry_fn fn, void *ctx)
{
    size_t n;
    const struct run *runs = runs_of(r, &n);
    uint64_t segment = 0;
    int err = 0;

    for (size_t i = 0; err == 0 && i < n; i++) {
        if (runs[i].last > after) {
            err = runs[i].segment != segment ? segment_read(r, runs[i].segment) : 0;
            err = err != 0 ? err : run_deliver(r, &runs[i], after, fn, ctx);
            segment = runs[i].segment;
        }
    }
    return err;
}
