/* Directories and small files of pods. Blocking, on a local disk. */
#ifndef KUBELET_FOLDER_H
#define KUBELET_FOLDER_H

#include <sys/types.h>

#include "kube/node/kubelet/driver/kubelet.h"

/* Writes ROOT/pods/UID, followed by the formatted text. If that is too long, every use of `path`
 * fails with ENAMETOOLONG (base/path.h). */
void KVS_PRINTF(3, 4)
    folder_path(const struct pod *p, char path[PATH_BYTES], const char *format, ...);

/* KVS_E_INVALID for a user's path that would be truncated; sets `error`. */
KVS_MUST_USE int folder_check_path(struct kvs_view path, struct kvs_error *error);

/* Creates a directory unless it exists. KVS_E_IO; sets `error`, as do the next two. */
KVS_MUST_USE int folder_make(const char *path, mode_t mode, struct kvs_error *error);

/* Also creates missing parents. */
KVS_MUST_USE int folder_make_all(const char *path, struct kvs_error *error);

/* Overwrites the file in place, because a container may have it open. */
KVS_MUST_USE int
folder_write(const char *path, mode_t mode, struct kvs_view text, struct kvs_error *error);

/* Appends at most `most` bytes. False if the file cannot be read. */
bool folder_read(const char *path, size_t most, struct buf *to);
/* Appends the last `most` bytes. It is for files that containers write, so it follows no symbolic
 * link. */
bool folder_read_end(const char *path, size_t most, struct buf *to);

/* Detaches all mounts at and below `path`. False if some remain, or the mount table cannot be
 * read. */
KVS_MUST_USE bool folder_unmount(const char *path);

KVS_MUST_USE int folder_fail(struct kvs_error *error, const char *path);

#endif
