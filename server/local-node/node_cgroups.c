/* Control groups of version 1 beside one of version 2, as some machines have them: crun takes every
 * folder there for a hierarchy, and then fails for want of that of version 2. So the node sees
 * those of version 1 alone. */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "node.h"

#define PLACE  "/sys/fs/cgroup"
#define SECOND PLACE "/unified"

/* On the new file system that has been mounted over what `old` is, the same name with the same
 * content. What is no hierarchy is left out. */
static int show_again(int old, const char *name)
{
    char from[512];
    char to[512];
    char target[256];
    ssize_t len = readlinkat(old, name, target, sizeof target - 1);

    (void)path_format(to, sizeof to, PLACE "/%s", name);
    if (len >= 0) {
        target[len] = '\0';
        return symlink(target, to);
    }
    (void)path_format(from, sizeof from, "%s/cgroup.procs", name);
    if (faccessat(old, from, F_OK, 0) != 0) {
        return 0;
    }
    (void)path_format(from, sizeof from, "/proc/self/fd/%d/%s", old, name);
    return mkdir(to, 0755) != 0 ? -1 : mount(from, to, NULL, MS_BIND, NULL);
}

int node_mount_cgroups(struct kvs_error *error)
{
    int fd = open(PLACE, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *old = access(SECOND "/cgroup.procs", F_OK) == 0 ? fdopendir(fd) : NULL;
    const struct dirent *entry;
    int err = 0;

    if (old == NULL) {
        (void)close(fd);
        return 0;
    }
    err = mount("cgroup", PLACE, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755");
    while (err == 0 && (entry = readdir(old)) != NULL) {
        if (entry->d_name[0] != '.' && strcmp(entry->d_name, "unified") != 0) {
            err = show_again(dirfd(old), entry->d_name);
        }
    }
    if (err != 0) {
        (void)error_errno(error, PLACE);
    }
    (void)closedir(old);
    return err == 0 ? 0 : KVS_E_IO;
}
