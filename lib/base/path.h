/* Builds the paths of files, sockets and cgroups in fixed buffers. A path that is cut off names
 * another file, so none is. Any thread. */
#ifndef BASE_PATH_H
#define BASE_PATH_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"

/* As snprintf, but false, with errno ENAMETOOLONG, if the path does not fit. Otherwise errno is
 * preserved.
 *
 * After a failure, `to` holds a path that cannot exist or be created, nor can anything below it:
 * its beginning as one name of more than NAME_MAX bytes, "/var\lib\...". A caller that only hands
 * it to the kernel and reports errno may therefore ignore the result. One that takes it apart,
 * stores it or reads a failure as "there is no such file" must not. A buffer that is too small for
 * such a name gets "/dev/null/", which fails with ENOTDIR. */
bool path_format(char *to, size_t size, const char *format, ...) KVS_PRINTF(3, 4);
bool path_vformat(char *to, size_t size, const char *format, va_list args) KVS_PRINTF(3, 0);

/* A copy of `path` that names the same file after a chdir; kvs_free. If the working directory has
 * no name, it stays relative. NULL if out of memory. */
KVS_MUST_USE char *path_absolute(const char *path);

#endif
