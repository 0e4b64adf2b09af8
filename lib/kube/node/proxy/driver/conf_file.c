#include "kube/node/proxy/driver/conf_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text_file.h"
#include "base/view.h"
#include "base/file_fill.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static int file_fail(const char *path, int why, struct kvs_error *error)
{
    error->code = KVS_E_IO;
    (void)snprintf(error->msg, sizeof error->msg, "%.200s: %s", path, strerror(why));
    return KVS_E_IO;
}

static bool file_says(const char *path, struct kvs_view text)
{
    struct buf there;
    bool is_so;

    buf_init(&there);
    is_so = text_file_read(path, FILE_BYTES_MAX, &there, NULL) == 0 &&
            view_equal(buf_view(&there), text);
    buf_fini(&there);
    return is_so;
}

/* The folder and those above it. Should one fail, opening the file says why. */
static void folder_make(const char *folder)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s", folder);
    for (char *at = strchr(path + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(path, 0755);
        *at = '/';
    }
    (void)mkdir(path, 0755);
}

/* 0 or an errno. `part` is where it is written until it is complete. */
static int file_replace(const char *path, const char *part, struct kvs_view text)
{
    int fd = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    int why;

    if (fd < 0) {
        return errno;
    }
    why = file_fill(fd, text);
    if (why == 0 && (fchmod(fd, 0644) != 0 || fsync(fd) != 0)) {
        why = errno;
    }
    (void)close(fd);
    if (why == 0 && rename(part, path) != 0) {
        why = errno;
    }
    if (why != 0) {
        (void)unlink(part);
    }
    return why;
}

int conf_file_write(const char *folder,
                    const char *name,
                    struct kvs_view text,
                    bool *ret_changed,
                    struct kvs_error *error)
{
    char path[PATH_MAX];
    /* In the same folder, under a name that readers do not look for: containerd does not notice a
     * file that comes from elsewhere. */
    char part[PATH_MAX];
    int why;

    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= PATH_MAX ||
        snprintf(part, sizeof part, "%s/.%s.new", folder, name) >= PATH_MAX) {
        return file_fail(folder, ENAMETOOLONG, error);
    }
    if (file_says(path, text)) {
        *ret_changed = false;
        return 0;
    }
    folder_make(folder);
    why = file_replace(path, part, text);
    if (why != 0) {
        return file_fail(path, why, error);
    }
    *ret_changed = true;
    return 0;
}
