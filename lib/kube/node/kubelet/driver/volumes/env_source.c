#include "kube/node/kubelet/driver/volumes/env_source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/subpath.h"
#include "kube/node/kubelet/pod/env_file.h"

/* `found` is an O_PATH descriptor. A container may have put a pipe or a device there, or hold a
 * lease on the file. Returns NULL, or the cause of the failure. */
static const char *read_regular(int found, struct buf *to)
{
    char path[64];
    struct stat st;
    uint8_t *at;
    ssize_t n;
    int fd;

    if (fstat(found, &st) != 0 || !S_ISREG(st.st_mode)) {
        return "not a regular file";
    }
    if (st.st_size > KUBELET_ENV_FILE_MAX) {
        return "larger than 1 MiB";
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", found);
    at = buf_reserve(to, (size_t)st.st_size + 1);
    fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return strerror(errno);
    }
    n = read(fd, at, (size_t)st.st_size);
    (void)close(fd);
    to->len += n > 0 ? (size_t)n : 0;
    return n < 0 ? "read error" : NULL;
}

static const char *read_below(const char *volume, const char *name, struct buf *to)
{
    int folder = open(volume, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int found = folder >= 0 ? subpath_open_below(folder, name) : -1;
    const char *fault = NULL;

    if (found >= 0) {
        fault = read_regular(found, to);
        (void)close(found);
    } else if (errno != ENOENT) {
        fault = errno == EXDEV ? "the path leaves the volume" : strerror(errno);
    }
    if (folder >= 0) {
        (void)close(folder);
    }
    return fault;
}

int env_source_read(void *pod, yyjson_mut_val *reference, struct buf *to, struct buf *why)
{
    struct kvs_view volume = kube_json_get_str(reference, "volumeName");
    const char *name = cri_text(kube_json_get_str(reference, "path").data);
    const char *fault = "the volume is not an emptyDir";
    char path[PATH_BYTES];

    if (kube_json_is_set(kube_json_get(volumes_find(pod, volume), "emptyDir"))) {
        volumes_source(pod, volume, path);
        fault = read_below(path, name, to);
    }
    if (fault != NULL) {
        buf_printf(why, "couldn't read env file \"%.100s\" of volume \"%.*s\": %s", name,
                   PRINT_VIEW(volume), fault);
    }
    return fault != NULL ? KVS_E_IO : 0;
}
