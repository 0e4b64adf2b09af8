/* Folders and small files of pods. Blocking, for as long as a local disk takes. */
#ifndef KUBELET_FOLDER_H
#define KUBELET_FOLDER_H

#include <sys/types.h>

#include "kube/node/kubelet/driver/kubelet.h"

/* ROOT/pods/UID and what `format` says behind it. */
void KVS_PRINTF(3, 4)
    folder_path(const struct pod *p, char path[PATH_BYTES], const char *format, ...);

/* KVS_E_INVALID, in words in `error`, for a user's path that would be cut short. */
KVS_MUST_USE int folder_check_path(struct kvs_view path, struct kvs_error *error);

/* It may be there already. KVS_E_IO, in words in `error`; likewise below. */
KVS_MUST_USE int folder_make(const char *path, mode_t mode, struct kvs_error *error);

/* With those above it that are missing. */
KVS_MUST_USE int folder_make_all(const char *path, struct kvs_error *error);

/* A file in place of the one that may be there: a container may have it open. */
KVS_MUST_USE int
folder_write(const char *path, mode_t mode, struct kvs_view text, struct kvs_error *error);

/* Appends at most `most` bytes. False: it cannot be read. */
bool folder_read(const char *path, size_t most, struct buf *to);
/* Likewise, the last ones. For files that containers write, so it follows no symbolic link. */
bool folder_read_end(const char *path, size_t most, struct buf *to);

/* Detaches all mounts at and below `path`. False: some remain, or that cannot be told. */
KVS_MUST_USE bool folder_unmount(const char *path);

KVS_MUST_USE int folder_fail(struct kvs_error *error, const char *path);

#endif
