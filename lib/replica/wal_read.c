/* Reads entries back from an open log. Segments may also hold entries that were replaced later;
 * their terms differ from those that the log's state has for their indexes. */
#include "base/assert.h"
#include "replica/wal_int.h"
#include "replica/wal_reader.h"

/* Where the search for `index` begins: the last segment that began before it was appended. */
static void read_seek(const struct wal *w, struct wal_read *read)
{
    size_t at = w->n_segments - 1;

    while (at > 0 && w->segments[at].prev_index >= read->from) {
        at--;
    }
    read->segment = w->segments[at].number;
    read->offset = WAL_HEADER_BYTES;
}

static int read_entries(const struct wal *w,
                        struct wal_read *read,
                        const struct wal_record *record,
                        const uint8_t *payload)
{
    struct wal_entries entries;
    int rv = wal_entries_decode(payload, record, &entries);

    for (uint32_t i = 0; rv == 0 && i < entries.count && read->from <= read->to; i++) {
        struct wal_entry entry;
        uint64_t term;

        wal_entries_next(&entries, i, &entry);
        if (entry.index == read->from && wal_term_at(w, entry.index, &term) && term == entry.term) {
            rv = read->on_entry(read->ctx, &entry);
            read->from++;
        }
    }
    return rv;
}

static int read_header(struct wal_reader *reader)
{
    struct wal_header header;
    const uint8_t *page;
    int rv = wal_reader_bytes(reader, 0, WAL_HEADER_BYTES, &page);

    if (rv != 0) {
        return rv;
    }
    return page != NULL ? wal_header_decode(page, &header, &reader->seed) : KVS_E_DAMAGED;
}

/* Stops at the segment's end, at `read->to`, or when `*budget` is used up. */
static int read_records(const struct wal *w,
                        struct wal_reader *reader,
                        struct wal_read *read,
                        uint64_t *budget)
{
    int rv = read_header(reader);

    while (rv == 0 && *budget > 0) {
        struct wal_record record;
        const uint8_t *payload;
        uint64_t bytes;

        rv = wal_reader_record(reader, read->offset, reader->size, &record, &payload);
        if (rv == 0 && (payload == NULL || record.type == WAL_SEAL)) {
            read->segment++;
            read->offset = WAL_HEADER_BYTES;
            break;
        }
        if (rv == 0 && record.type == WAL_ENTRIES) {
            rv = read_entries(w, read, &record, payload);
        }
        if (rv != 0 || read->from > read->to) {
            break; /* The next call may need the rest of this record. */
        }
        bytes = wal_record_bytes(record.len);
        read->offset += bytes;
        *budget -= bytes < *budget ? bytes : *budget;
    }
    return rv;
}

static int
read_segment(struct wal *w, struct wal_reader *reader, struct wal_read *read, uint64_t *budget)
{
    struct disk_file *file;
    int rv;

    if (read->segment == wal_current(w)->number) {
        wal_reader_open(reader, w->file, w->written);
        return read_records(w, reader, read, budget);
    }
    rv = w->disk->open(w->disk->ctx, wal_path_segment(w, read->segment), DISK_OPEN, &file);
    if (rv != 0) {
        return rv;
    }
    wal_reader_open(reader, file, w->segments[read->segment - w->segments[0].number].bytes);
    rv = read_records(w, reader, read, budget);
    w->disk->close(w->disk->ctx, file);
    return rv;
}

int wal_read(struct wal *w, struct wal_read *read)
{
    struct wal_reader reader;
    uint64_t budget = read->bytes;
    int rv = wal_write(w);

    kvs_assert(read->from > 0 && read->from <= read->to && budget > 0);
    if (rv != 0) {
        return rv;
    }
    if (read->to > w->state.last_index || !wal_term_at(w, read->from - 1, &read->prev_term)) {
        return KVS_E_NOT_FOUND;
    }
    if (read->segment < w->segments[0].number) {
        read_seek(w, read);
    }
    wal_reader_init(&reader, w->disk);
    while (rv == 0 && budget > 0 && read->from <= read->to) {
        rv = read->segment <= wal_current(w)->number ? read_segment(w, &reader, read, &budget)
                                                     : KVS_E_DAMAGED;
    }
    wal_reader_fini(&reader);
    return rv;
}
