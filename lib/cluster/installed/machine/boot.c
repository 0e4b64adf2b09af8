#include "cluster/installed/machine/boot.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <linux/magic.h>

#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

#define CGROUPS "/sys/fs/cgroup"

static bool mount_new(const char *type, const char *path, const char *options)
{
    return files_make_dir(path, 0755) &&
           (mount("keelson", path, type, MS_NOSUID | MS_NODEV, options) == 0 ||
            fail("cannot mount %s at %s: %s", type, path, strerror(errno)));
}

/* The lines of /proc/self/cgroup are "NUMBER:CONTROLLER,...:PATH". containerd needs them all. */
static bool mount_hierarchies(const char *lines)
{
    bool ok = mount_new("tmpfs", CGROUPS, "mode=755");
    const char *line;

    while (ok && text_next_line(&lines, &line)) {
        const char *start = line + strcspn(line, ":") + 1;
        const char *names = text_of(view_make(start, strcspn(start, ":")));
        struct kvs_view name;

        for (const char *rest = names; ok && view_next_item(&rest, &name);) {
            (void)view_cut_prefix(name, "name=", &name);
            ok = name.len == 0 || mount_new("cgroup", textf(CGROUPS "/%s", text_of(name)), names);
        }
    }
    return ok;
}

bool boot_mount_cgroups(void)
{
    const char *own = text_of(files_read("/proc/self/cgroup"));

    if (yyjson_mut_arr_size(files_list(CGROUPS)) > 0) {
        return true;
    }
    /* Version 2 lacks the controllers that version 1 has taken, as on a container's host. */
    return strstr(own, ":memory:") != NULL ? mount_hierarchies(own)
                                           : mount_new("cgroup2", CGROUPS, NULL);
}

static bool is_in_memory(const char *path)
{
    struct statfs info;

    return statfs(path, &info) == 0 && info.f_type == TMPFS_MAGIC;
}

bool boot_prepare(void)
{
    if (mkdir("/tmp", 0700) == 0) {
        (void)chmod("/tmp", 01777);
    }
    /* A volume with mountPropagation must be on a shared mount. */
    return boot_mount_cgroups() &&
           (mount(NULL, "/", NULL, MS_REC | MS_SHARED, NULL) == 0 ||
            fail("cannot make / a shared mount: %s", strerror(errno))) &&
           (files_exists("/etc/hosts") ||
            files_write("/etc/hosts", VIEW_LITERAL("127.0.0.1 localhost\n::1 localhost\n"),
                        0644)) &&
           files_make_dir(HOST_RUN, 0711) &&
           (is_in_memory(HOST_RUN) || mount_new("tmpfs", HOST_RUN, "mode=711"));
}

void boot_unmount_run(void)
{
    if (strstr(text_of(files_read("/proc/self/mounts")), "\nkeelson " HOST_RUN " ") != NULL) {
        (void)umount2(HOST_RUN, MNT_DETACH);
    }
}

static bool enter(const char *cgroup)
{
    int fd = open(textf("%s/cgroup.procs", cgroup), O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && write(fd, "0", 1) == 1;

    if (fd >= 0) {
        (void)close(fd);
    }
    return ok;
}

bool boot_enter_cgroup(const char *name)
{
    bool is_unified = files_exists(CGROUPS "/cgroup.controllers");
    const char *own = textf(CGROUPS "%s/" BOOT_CGROUP "/%s", is_unified ? "" : "/pids", name);

    if (!is_unified) {
        JSON_EACH(hierarchy, files_list(CGROUPS)) {
            (void)enter(textf(CGROUPS "/%s", json_str(hierarchy, "")));
        }
    }
    return files_make_dir(own, 0755) &&
           (enter(own) || fail("cannot enter the cgroup %s: %s", own, strerror(errno)));
}
