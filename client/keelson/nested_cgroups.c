#include "nested_cgroups.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/script/files.h"

#define ROOT "/sys/fs/cgroup"
#define LEAF ROOT "/init"

enum { ATTEMPTS = 100 };

/* 0, or errno. */
static int put(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    int err = fd >= 0 && write(fd, text, strlen(text)) >= 0 ? 0 : errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    return err;
}

static const char *enabling_all_controllers(void)
{
    const char *at = text_of(files_read(ROOT "/cgroup.controllers"));
    const char *text = "";

    for (size_t len; (len = strcspn(at, " \n")) > 0; at += len + (at[len] != '\0')) {
        text = textf("%s+%.*s ", text, (int)len, at);
    }
    return text;
}

/* In version 2, a cgroup with processes cannot pass controllers on. `docker exec` may add one at
 * any time. */
static bool delegate(void)
{
    const char *controllers = enabling_all_controllers();
    int err = EBUSY;

    if (mkdir(LEAF, 0755) != 0 && errno != EEXIST) {
        return fail(LEAF ": %s", strerror(errno));
    }
    for (int i = 0; err == EBUSY && i < ATTEMPTS; i++) {
        const char *pids = text_of(files_read(ROOT "/cgroup.procs"));
        const char *pid;

        while (text_next_line(&pids, &pid)) {
            (void)put(LEAF "/cgroup.procs", pid); /* it may have ended */
        }
        err = put(ROOT "/cgroup.subtree_control", controllers);
    }
    return err == 0 || fail(ROOT "/cgroup.subtree_control: %s", strerror(err));
}

bool nested_cgroups_prepare(void)
{
    bool is_two = files_exists(ROOT "/cgroup.controllers");
    bool is_at_root = strstr(textf("\n%s", text_of(files_read("/proc/self/cgroup"))), "\n0::/\n");

    if (is_two && is_at_root) {
        /* Only the machine's own root lacks this file, and it may have processes. */
        return !files_exists(ROOT "/cgroup.type") || delegate();
    }
    /* In version 1 the mounts show the container's cgroup, but /proc has the machine's paths. */
    if (unshare(CLONE_NEWCGROUP) != 0) {
        return fail("cannot create a cgroup namespace: %s", strerror(errno));
    }
    if (!is_two) {
        return true;
    }
    /* With --cgroupns=host the mount shows the whole machine, where pods would escape the
     * container's limits. */
    if (umount2(ROOT, MNT_DETACH) != 0 ||
        mount("cgroup2", ROOT, "cgroup2", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0) {
        return fail("cannot mount " ROOT ": %s", strerror(errno));
    }
    return delegate();
}
