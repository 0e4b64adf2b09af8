/* Small files of bundles, cgroups and /proc. Blocking. */
#ifndef SHIM_FILES_H
#define SHIM_FILES_H

#include <limits.h>

#include "base/buf.h"

/* Replaces the content of `to` with that of `fd`, from its start and up to 16 MiB, and returns it
 * with a NUL that `to->len` does not count. The text ends where reading fails. */
const char *files_read_fd(int fd, struct buf *to);
/* The same for `folder`/`name`; "" if it cannot be opened. */
const char *files_read(const char *folder, const char *name, struct buf *to);

/* Creates or replaces a file that only root can read. False with errno. */
KVS_MUST_USE bool files_write(const char *folder, const char *name, struct kvs_view content);
void files_remove(const char *folder, const char *name);

/* The number after `key` at the start of a line, or with "" that of the whole text. "max" is
 * UINT64_MAX, and what is missing is 0. */
uint64_t files_number(const char *text, const char *key);

/* Closes `*fd` unless it is -1, and sets it to -1. */
void files_close(int *fd);

#endif
