#include "node/data_dir.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/path.h"
#include "node/kvs_node.h"
#include "replica/disk.h"
#include "replica/wal.h"

#define DATA_DIR_PATH_MAX 4096

/* What tells whose folder it is. */
static const struct {
    const char *entry;
    const char *text; /* NULL: an etcd's */
} data_dir_foreign[] = {
    {"member/snap", NULL},
    {"member/wal", NULL},
    {"snap/db", NULL},
    {"proxy", "is the data directory of an etcd proxy"},
    {"data.mdb", "is inside a data directory; use its parent directory"},
};

/* What we make or have taken over, and what file systems do. */
static const char *const data_dir_own[] = {"lock",
                                           "store",
                                           "wal",
                                           KVS_NODE_RESTORE_PART,
                                           KVS_NODE_TAKEN_OVER,
                                           KVS_NODE_FORMER_STORE,
                                           KVS_NODE_LEAVING_STORE,
                                           "lost+found"};

static bool data_dir_has(const char *dir, const char *entry)
{
    char path[DATA_DIR_PATH_MAX + 32];
    struct stat st;

    (void)path_format(path, sizeof path, "%s/%s", dir, entry);
    return stat(path, &st) == 0;
}

static int data_dir_other_name(void *ctx, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(data_dir_own); i++) {
        if (strcmp(name, data_dir_own[i]) == 0) {
            return 0;
        }
    }
    (void)path_format(ctx, DATA_DIR_PATH_MAX, "%s", name);
    return KVS_E_INVALID;
}

static void data_dir_warn(struct log *log, const char *dir)
{
    char name[DATA_DIR_PATH_MAX];

    if (disk_posix()->list(NULL, dir, data_dir_other_name, name) == KVS_E_INVALID) {
        log_warn(log, "unexpected file in the data directory", LOG_STR("path", dir),
                 LOG_STR("filename", name));
    }
}

/* etcd's segments: two numbers and a dash. */
static int data_dir_etcd_segment(void *ctx, const char *name)
{
    (void)ctx;
    return strlen(name) == 37 && name[16] == '-' && strcmp(name + 33, ".wal") == 0 ? KVS_E_INVALID
                                                                                   : 0;
}

static int data_dir_of_etcd(const char *dir, const char *etcds, struct kvs_error *ret_error)
{
    return error_set(ret_error, KVS_E_INVALID,
                     "%s belongs to etcd. To import its data, stop that etcd, run kvctl "
                     "snapshot restore %s --data-dir NEW, and start kvstored with NEW",
                     etcds, dir);
}

int data_dir_check(struct log *log, const char *dir, const char *wal, struct kvs_error *ret_error)
{
    const struct disk *disk = disk_posix();

    if (data_dir_has(dir, "store") || wal_exists(disk, wal)) {
        data_dir_warn(log, dir);
        return 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(data_dir_foreign); i++) {
        if (data_dir_has(dir, data_dir_foreign[i].entry)) {
            return data_dir_foreign[i].text == NULL ? data_dir_of_etcd(dir, dir, ret_error)
                                                    : error_set(ret_error, KVS_E_INVALID, "%s %s",
                                                                dir, data_dir_foreign[i].text);
        }
    }
    if (wal_exists(disk, dir)) {
        return error_set(ret_error, KVS_E_INVALID,
                         "%s is the log inside a data directory; use its parent directory", dir);
    }
    if (disk->list(disk->ctx, wal, data_dir_etcd_segment, NULL) == KVS_E_INVALID) {
        return data_dir_of_etcd(dir, wal, ret_error);
    }
    data_dir_warn(log, dir);
    return 0;
}
