#include "etcd/log_files.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/path.h"

#define SEGMENT_CHARS 37 /* SEQUENCE-INDEX.wal */

struct etcd_segment {
    char name[SEGMENT_CHARS + 1];
    struct import_map map;
};

static bool segment_is(const char *name)
{
    return strlen(name) == SEGMENT_CHARS && name[16] == '-' && strcmp(name + 33, ".wal") == 0;
}

static int segment_compare(const void *a, const void *b)
{
    return strcmp(((const struct etcd_segment *)a)->name, ((const struct etcd_segment *)b)->name);
}

static uint64_t segment_first(const struct etcd_segment *s)
{
    return strtoull(s->name + 17, NULL, 16);
}

static int segments_list(struct etcd_log_files *s, DIR *dir)
{
    const struct dirent *entry;

    while ((entry = readdir(dir)) != NULL) {
        struct etcd_segment *list;

        if (!segment_is(entry->d_name)) {
            continue;
        }
        list = kvs_realloc(s->segments, (s->n_segments + 1) * sizeof *list);
        if (list == NULL) {
            return KVS_E_NOMEM;
        }
        s->segments = list;
        list[s->n_segments] = (struct etcd_segment){.map.fd = -1};
        memcpy(list[s->n_segments++].name, entry->d_name, SEGMENT_CHARS);
    }
    return 0;
}

static int segments_find(const struct import_source *source,
                         struct etcd_log_files *s,
                         struct kvs_error *ret_error)
{
    DIR *dir = opendir(source->wal);
    int err = dir != NULL ? segments_list(s, dir) : 0;

    if (dir != NULL) {
        (void)closedir(dir);
    }
    if (err != 0) {
        return err;
    }
    if (s->n_segments == 0) {
        return error_set(ret_error, KVS_E_NOT_FOUND,
                         "%s has no log; if etcd kept it elsewhere (--wal-dir), make %s a link "
                         "to that directory",
                         source->path, source->wal);
    }
    qsort(s->segments, s->n_segments, sizeof *s->segments, segment_compare);
    return 0;
}

static int segments_read(const struct import_source *source,
                         struct etcd_log_files *s,
                         struct kvs_error *ret_error)
{
    size_t from = 0;

    /* From the one with the database's last entry on: its term may be the log's last. */
    while (from + 1 < s->n_segments && segment_first(&s->segments[from + 1]) <= s->log.after) {
        from++;
    }
    for (size_t at = from; at < s->n_segments; at++) {
        char path[8192];
        int err;

        (void)path_format(path, sizeof path, "%s/%s", source->wal, s->segments[at].name);
        err = import_map_open(path, &s->segments[at].map);
        if (err == 0) {
            err = etcd_log_add(&s->log, s->segments[at].map.bytes, at + 1 == s->n_segments);
        }
        if (err != 0) {
            return error_set(ret_error, err, "cannot read etcd's log %s: %s", path,
                             kvs_strerror(err));
        }
    }
    return 0;
}

int etcd_log_files_read(const struct import_source *source,
                        uint64_t after,
                        struct etcd_log_files *ret_files,
                        struct kvs_error *ret_error)
{
    int err;

    *ret_files = (struct etcd_log_files){0};
    etcd_log_init(&ret_files->log, after);
    err = segments_find(source, ret_files, ret_error);
    return err != 0 ? err : segments_read(source, ret_files, ret_error);
}

void etcd_log_files_fini(struct etcd_log_files *s)
{
    for (size_t at = 0; at < s->n_segments; at++) {
        import_map_close(&s->segments[at].map);
    }
    kvs_free(s->segments);
    etcd_log_fini(&s->log);
}
