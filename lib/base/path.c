#include "base/path.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"

#include "base/assert.h"

static void spoil(char *to, size_t size)
{
    static const char below_a_file[] = "/dev/null/";

    kvs_assert(size >= sizeof below_a_file);
    if (strlen(to) <= 1 + NAME_MAX) {
        memcpy(to, below_a_file, sizeof below_a_file);
        return;
    }
    for (char *at = to; (at = strchr(at, '/')) != NULL;) {
        *at = '\\';
    }
    to[0] = '/';
}

bool path_vformat(char *to, size_t size, const char *format, va_list args)
{
    int before = errno;
    int len = vsnprintf(to, size, format, args);

    if (len >= 0 && (size_t)len < size) {
        errno = before;
        return true;
    }
    to[len < 0 ? 0 : size - 1] = '\0';
    spoil(to, size);
    errno = ENAMETOOLONG;
    return false;
}

bool path_format(char *to, size_t size, const char *format, ...)
{
    va_list args;
    bool fits;

    va_start(args, format);
    fits = path_vformat(to, size, format, args);
    va_end(args);
    return fits;
}

char *path_absolute(const char *path)
{
    char dir[PATH_MAX];
    size_t size;
    char *whole;

    if (*path == '/' || *path == '\0' || getcwd(dir, sizeof dir) == NULL) {
        return kvs_strdup(path);
    }
    size = strlen(dir) + strlen(path) + 2;
    whole = kvs_malloc(size);
    if (whole != NULL) {
        (void)path_format(whole, size, "%s/%s", strcmp(dir, "/") == 0 ? "" : dir, path);
    }
    return whole;
}
