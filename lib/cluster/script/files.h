/* Whole files and directories. Results are scratch memory (scratch.h). */
#ifndef KEELSON_HOST_FILES_H
#define KEELSON_HOST_FILES_H

#include <sys/types.h>

#include "cluster/script/scratch.h"

bool files_exists(const char *path); /* also true for a dangling link */
bool files_is_dir(const char *path); /* or a link to one */
const char *files_parent(const char *path);
/* `name` itself if it is absolute. */
const char *files_join(const char *folder, const char *name);
/* The absolute path without links. Its end need not exist. */
const char *files_resolve(const char *path);
/* Whether `path` is `dir` or below it, by their text. */
bool files_is_within(const char *path, const char *dir);
/* Waits for the lock on a file, which it creates. Closing the result releases it; -1 on failure. */
int files_lock(const char *path);
/* The content, followed by a NUL. `data` is NULL, silently, if it cannot be read; errno says why.
 */
struct kvs_view files_read(const char *path);
/* Replaces the file atomically and durably, unless it has this content already. Creates missing
 * directories. */
bool files_write(const char *path, struct kvs_view content, mode_t mode);
/* The same for a file that need not survive a loss of power. Prints
 * nothing: KVS_E_IO, in words in `error`. */
KVS_MUST_USE int
files_put(const char *path, struct kvs_view content, mode_t mode, struct kvs_error *error);
/* Makes the name of a new file durable. */
void files_sync_parent(const char *path);
bool files_make_dir(const char *path, mode_t mode);
/* Makes `path` a symbolic link to `target`, atomically. */
bool files_link(const char *target, const char *path);
/* Removes a file or a tree; an absent one is no error. Enters no mount. */
bool files_remove(const char *path);
/* The names in a directory except lost+found, sorted, as a JSON list; empty if it cannot be read.
 */
yyjson_mut_val *files_list(const char *dir);
/* Whether that list is empty. */
bool files_is_empty(const char *dir);
/* Removes what is in it, and then the directory, unless that is a link or a mount point. */
bool files_clear(const char *dir);
/* The regular files below a directory, also through links, as sorted relative paths. */
yyjson_mut_val *files_tree(const char *dir);

/* What a symbolic link points to; "" if it cannot be read. */
const char *files_link_target(const char *path);

#endif
