/* A static pod's uid is a hash of its manifest, and Kubernetes' kubelet computes a different hash.
 * To take over such a pod without a restart, its uid is read from its directories. */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/path.h"
#include "kube/node/kubelet/driver/kubelet.h"

static bool has_changed_since(const char *file, int flags, struct statx_timestamp since)
{
    struct statx st;

    return statx(AT_FDCWD, file, flags, STATX_CTIME, &st) != 0 ||
           st.stx_ctime.tv_sec > since.tv_sec ||
           (st.stx_ctime.tv_sec == since.tv_sec && st.stx_ctime.tv_nsec >= since.tv_nsec);
}

/* Only Kubernetes' kubelet creates the directory "plugins", and it does so before the pod
 * starts. */
static bool was_made_of(const struct kubelet *k, const char *uid, const char *file)
{
    char path[PATH_BYTES];
    struct statx st;

    (void)path_format(path, sizeof path, "%s/pods/%s/plugins", k->options.root_dir, uid);
    return statx(AT_FDCWD, path, 0, STATX_BTIME, &st) == 0 && (st.stx_mask & STATX_BTIME) != 0 &&
           !has_changed_since(file, 0, st.stx_btime) &&
           !has_changed_since(file, AT_SYMLINK_NOFOLLOW, st.stx_btime);
}

void static_find_uid(const struct kubelet *k,
                     const char *file,
                     const char *prefix,
                     char uid[STATIC_UID_BYTES])
{
    DIR *logs = opendir(k->options.log_dir);
    const struct dirent *entry;
    size_t len = strlen(prefix);

    while (logs != NULL && (entry = readdir(logs)) != NULL) {
        const char *name = entry->d_name;

        if (strncmp(name, prefix, len) == 0 && strlen(name + len) == STATIC_UID_BYTES - 1 &&
            was_made_of(k, name + len, file)) {
            memcpy(uid, name + len, STATIC_UID_BYTES);
            break;
        }
    }
    if (logs != NULL) {
        (void)closedir(logs);
    }
}
