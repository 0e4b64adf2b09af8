/* Inside lib/etcd only: files in memory. */
#ifndef ETCD_SOURCE_H
#define ETCD_SOURCE_H

#include "etcd/bolt.h"
#include "etcd/import.h"

struct import_map {
    struct kvs_view bytes;
    int fd; /* -1: none */
};

struct import_source {
    const char *path; /* as given; a copy */
    char *wal;        /* directory of the log; NULL: the source is a single file */
    struct import_map db;
    struct bolt bolt;
};

/* Maps a whole file for reading. KVS_E_NOT_FOUND, KVS_E_PERMISSION, KVS_E_IO. */
KVS_MUST_USE int import_map_open(const char *path, struct import_map *ret_map);
void import_map_close(struct import_map *map);

#endif
