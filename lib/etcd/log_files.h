/* Inside lib/etcd only: the log of a data directory, read from its segment files. */
#ifndef ETCD_LOG_FILES_H
#define ETCD_LOG_FILES_H

#include "etcd/log.h"
#include "etcd/source.h"

struct etcd_segment;

struct etcd_log_files {
    struct etcd_log log;           /* borrows from the segments */
    struct etcd_segment *segments; /* in order */
    size_t n_segments;
};

/* Reads the entries that follow index `after`. Call etcd_log_files_fini after an error too.
 * KVS_E_NOT_FOUND (no log), KVS_E_DAMAGED, KVS_E_PERMISSION, KVS_E_IO, KVS_E_NOMEM. */
KVS_MUST_USE int etcd_log_files_read(const struct import_source *source,
                                     uint64_t after,
                                     struct etcd_log_files *ret_files,
                                     struct kvs_error *ret_error);
void etcd_log_files_fini(struct etcd_log_files *s);

#endif
