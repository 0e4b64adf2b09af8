/* Writing files and creating directories. Blocking; any thread. Every function returns 0 or an
 * errno value. The store has its own ways to replace files, which also sync the directory. */
#ifndef BASE_FILE_H
#define BASE_FILE_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/attr.h"
#include "kvstore/types.h"

/* Continues after short writes and EINTR. A failure also sets errno. Async-signal-safe. */
int file_write_all(int fd, struct kvs_view data);

/* Creates `path` and its missing parents with `mode` less the umask. An existing entry of any type
 * at `path` counts as success and is not changed. */
int file_make_dirs(const char *path, mode_t mode);

struct file_options {
    mode_t mode;
    bool exact_mode; /* ignore the umask */
    bool set_owner;  /* to `uid` and `gid` */
    uid_t uid;
    gid_t gid;
    bool sync; /* fsync the content before it gets its name; the directory is not synced */
    /* A file that is a mount point cannot be replaced; it is then overwritten, not atomically. */
    bool may_overwrite;
    bool create_only; /* leave an existing file as it is, and succeed */

    /* The temporary file is PATH.new by default. Only one process may use that name at a time, and
     * the next call overwrites what a killed process left there. */
    const char *temporary; /* another such path, on the same file system */
    bool concurrent;       /* a random name instead, PATH.XXXXXX; requires `exact_mode` */
};

/* Writes a temporary file and renames it to `path`, so that readers see the old content or the new
 * one, never a part. A symbolic link at `path` is replaced, not followed. On failure `path` is
 * unchanged and the temporary file is removed. */
KVS_MUST_USE int
file_replace(const char *path, struct kvs_view content, const struct file_options *options);

/* Copies the content of `from` to the new file `to`, which gets `mode` less the umask. The two
 * share their blocks if the file system can do that. A failure may leave a part of `to`. */
KVS_MUST_USE int file_copy(const char *from, const char *to, mode_t mode, bool sync);

#endif
