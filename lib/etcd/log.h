/* etcd's write-ahead log, read-only: the entries that its database does not have yet.
 *
 *   segment   SEQUENCE-INDEX.wal, both 16 hexadecimal digits; INDEX is its first entry
 *   frame     length u64 (bits 56 to 58: bytes of padding if bit 63 is set), record, padding
 *   record    protobuf: type, rolling CRC-32C, data
 *
 * Like etcd, it takes a record with a sector of zeros at the end of the log for one that was not
 * written completely; any other wrong sum is damage. */
#ifndef ETCD_LOG_H
#define ETCD_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "kvstore/types.h"

struct etcd_log_entry {
    uint64_t term;
    uint64_t index;
    bool configuration;   /* a change of members */
    struct kvs_view data; /* borrows from the segment */
};

struct etcd_log {
    uint64_t after;                 /* entries up to this index are left out */
    struct etcd_log_entry *entries; /* consecutive, from after + 1 on */
    size_t n_entries;
    size_t capacity;
    struct kvs_view metadata; /* whose log it is; borrows from the last segment */
    uint64_t last_index;      /* where the log ends, whether or not the database has that entry */
    uint64_t last_term;
    bool lacks_snapshot; /* the leader replaced the log with a snapshot that is ahead of `after` */
    uint32_t crc;        /* running; 0 before the first segment */
};

void etcd_log_init(struct etcd_log *log, uint64_t after);
void etcd_log_fini(struct etcd_log *log);

/* Adds what a segment holds; those before it were added. Borrows the bytes. `last`: nothing follows
 * it. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int etcd_log_add(struct etcd_log *log, struct kvs_view segment, bool last);

/* Reads one of etcd's small messages: the bytes of field `bytes_field` (0: none), and the other
 * fields from 1 to 3 as numbers. Absent fields are left as they are. False: malformed. */
bool etcd_fields_read(struct kvs_view from,
                      uint32_t bytes_field,
                      uint64_t ret_numbers[4],
                      struct kvs_view *ret_bytes);

#endif
