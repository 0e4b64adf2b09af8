/* Removing and measuring trees, which must leave out what links and mounts lead to. */
#include "test_base.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/tree.h"

static char top[32];

static int setup(void **state)
{
    (void)state;
    (void)snprintf(top, sizeof top, "/tmp/keelson-tree-XXXXXX");
    return mkdtemp(top) == NULL || chdir(top) != 0 || mkdir("tree", 0700) != 0 ||
           mkdir("data", 0700) != 0 || mknod("data/rows", S_IFREG | 0600, 0) != 0;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") != 0 || tree_remove(top) != 0;
}

TEST_WITH(removes_any_depth_and_follows_no_link, setup, teardown)
{
    assert_int_equal(symlink("../data", "tree/link"), 0);
    assert_int_equal(chdir("tree"), 0);
    for (int i = 0; i < 600; i++) { /* longer than PATH_MAX */
        assert_int_equal(mknod(".deep-0", S_IFREG | 0600, 0), 0);
        assert_int_equal(mkdir("directory", 0700), 0);
        assert_int_equal(chdir("directory"), 0);
    }
    assert_int_equal(chdir(top), 0);
    assert_int_equal(tree_remove("tree"), 0);
    assert_int_equal(access("tree", F_OK), -1);
    assert_int_equal(access("data/rows", F_OK), 0);
    assert_int_equal(tree_remove("tree"), 0);
}

TEST_WITH(measures_any_depth_and_follows_no_link, setup, teardown)
{
    enum { DEPTH = 600, FILE_BYTES = 1 << 20 };
    struct rlimit files;
    uint64_t before;
    int fd;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = 100;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(symlink("../data", "tree/link"), 0);
    assert_int_equal(chdir("tree"), 0);
    for (int i = 0; i < DEPTH; i++) {
        assert_int_equal(mkdir("directory", 0700), 0);
        assert_int_equal(mkdir("neighbour", 0700), 0);
        assert_int_equal(mknod(i % 2 ? "directory/file" : "neighbour/file", S_IFREG | 0600, 0), 0);
        assert_int_equal(chdir(i % 2 ? "neighbour" : "directory"), 0);
    }
    fd = open("large", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(chdir(top), 0);
    assert_int_equal(tree_measure("tree").inodes, 3 + 3 * DEPTH);
    before = tree_measure("tree").bytes;
    assert_int_equal(posix_fallocate(fd, 0, FILE_BYTES), 0);
    assert_in_range(tree_measure("tree").bytes - before, FILE_BYTES, FILE_BYTES + FILE_BYTES / 2);
    assert_int_equal(close(fd), 0);
    assert_int_equal(tree_measure("tree/link").inodes, 1);
    assert_int_equal(tree_measure("absent").inodes, 0);
}

TEST_WITH(stops_at_bind_mounts, setup, teardown)
{
    char path[64];
    BUF(points);

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        skip(); /* needs root */
    }
    assert_int_equal(mkdir("tree/a b", 0700), 0);
    assert_int_equal(mount("data", "tree/a b", NULL, MS_BIND, NULL), 0);
    assert_int_equal(tree_measure("tree").inodes, 2);
    assert_int_equal(tree_measure("tree/a b").inodes, 2);
    assert_int_equal(tree_remove("tree"), EBUSY);
    assert_int_equal(tree_remove("tree/a b"), EBUSY);
    assert_int_equal(access("data/rows", F_OK), 0);

    (void)snprintf(path, sizeof path, "%s/tre", top);
    assert_true(tree_mounts(path, &points));
    assert_int_equal(points.len, 0);
    (void)snprintf(path, sizeof path, "%s/tree", top);
    assert_true(tree_mounts(path, &points));
    (void)snprintf(path, sizeof path, "%s/tree/a b", top);
    assert_non_null(strstr((const char *)points.data, path));
    assert_int_equal(umount(path), 0);
}
