/* A container replaces a subPath by a link at the worst moments: between the kubelet's calls. */
#include "test_base.h"

#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/tree.h"
#include "kube/node/kubelet/driver/volumes/subpath.h"
#include "temp_dir.h"

static char top[64];
static char target[96];
static enum moment { NEVER, BEFORE_MOUNT, AFTER_MKDIR } moment;

static void replace_if(enum moment now)
{
    if (moment == now) {
        moment = NEVER;
        assert_int_equal(rename("volume/part", "volume/moved"), 0);
        assert_int_equal(symlink("../node", "volume/part"), 0);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
__typeof__(mount) __real_mount, __wrap_mount;
__typeof__(mkdirat) __real_mkdirat, __wrap_mkdirat;

int __wrap_mount(
    const char *from, const char *to, const char *type, unsigned long flags, const void *data)
{
    replace_if(BEFORE_MOUNT);
    return __real_mount(from, to, type, flags, data);
}

int __wrap_mkdirat(int at, const char *name, mode_t mode)
{
    int result = __real_mkdirat(at, name, mode);

    replace_if(AFTER_MKDIR);
    return result;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */

static int setup(void **state)
{
    (void)state;
    assert_true(temp_dir_create(top, sizeof top, "subpath"));
    (void)snprintf(target, sizeof target, "%s/target", top);
    return chdir(top) != 0 || mkdir("volume", 0755) != 0 || mkdir("node", 0700) != 0 ||
           mknod("node/key", S_IFREG | 0600, 0) != 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)umount(target);
    return chdir("/") != 0 || tree_remove(top) != 0;
}

TEST_WITH(mounts_what_it_has_checked, setup, teardown)
{
    if (unshare(CLONE_NEWNS) != 0 ||
        __real_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        skip(); /* needs root */
    }
    assert_int_equal(mkdir("volume/part", 0755), 0);
    assert_int_equal(mknod("volume/part/own", S_IFREG | 0600, 0), 0);
    moment = BEFORE_MOUNT;
    assert_int_equal(subpath_mount("volume", "part", target, NULL), 0);
    assert_int_equal(access("volume/part/key", F_OK), 0);
    assert_int_equal(access("target/own", F_OK), 0);
    assert_int_equal(access("target/key", F_OK), -1);
}

TEST_WITH(creates_nothing_through_a_link, setup, teardown)
{
    struct stat st;

    moment = AFTER_MKDIR;
    assert_int_not_equal(subpath_mount("volume", "part/inner", target, NULL), 0);
    assert_int_equal(access("volume/part/key", F_OK), 0);
    assert_int_equal(access("node/inner", F_OK), -1);
    assert_int_equal(stat("node", &st), 0);
    assert_int_equal(st.st_mode & 0777, 0700);
}
