#include "kube/node/proxy/driver/conf_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/proxy/driver/cni_chain.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static int file_fail(const char *path, int why, struct kvs_error *error)
{
    return error_set(error, KVS_E_IO, "%s: %s", path, strerror(why));
}

int conf_file_write(const char *folder,
                    const char *name,
                    struct kvs_view text,
                    enum conf_file_change *ret_change,
                    struct kvs_error *error)
{
    char path[PATH_MAX];
    /* In the same directory, under a name that readers ignore: containerd does not notice a file
     * that is moved in from elsewhere. */
    char part[PATH_MAX];
    const struct file_options options = {
        .mode = 0600, .exact_mode = true, .sync = true, .temporary = part};
    ARENA(arena);
    BUF(there);
    bool is_invalid = false;
    int why;

    if (!path_format(path, sizeof path, "%s/%s", folder, name) ||
        !path_format(part, sizeof part, "%s/.%s.new", folder, name)) {
        return file_fail(folder, ENAMETOOLONG, error);
    }
    if (text_file_read(path, FILE_BYTES_MAX, &there, NULL) == 0) {
        text = cni_chain_merge(text, buf_view(&there), &arena, &is_invalid);
    } else if (access(path, R_OK) != 0 && errno == EACCES) {
        return file_fail(path, EACCES, error); /* it may have another program's plugins */
    }
    if (view_equal(buf_view(&there), text)) {
        *ret_change = CONF_FILE_SAME;
        return 0;
    }
    (void)file_make_dirs(folder, 0755); /* file_replace reports a failure */
    why = file_replace(path, text, &options);
    if (why != 0) {
        return file_fail(path, why, error);
    }
    *ret_change = is_invalid ? CONF_FILE_REPAIRED : CONF_FILE_WRITTEN;
    return 0;
}
