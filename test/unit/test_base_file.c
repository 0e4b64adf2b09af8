/* Complete writes, directories with their parents, and atomic replacement of files. */
#include "test_base.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/tree.h"
#include "base/view.h"

static struct fixture {
    char dir[32];
    unsigned writes;
    unsigned syncs;
    bool short_writes; /* one byte at a time, with EINTR in between */
    int write_error;
    int sync_error;
} fixture;

/* NOLINTBEGIN(bugprone-reserved-identifier): the names that the linker's --wrap requires */
ssize_t __real_write(int fd, const void *data, size_t len);
ssize_t __wrap_write(int fd, const void *data, size_t len);
int __wrap_fsync(int fd);

ssize_t __wrap_write(int fd, const void *data, size_t len)
{
    fixture.writes++;
    if (fixture.write_error != 0) {
        errno = fixture.write_error;
        return -1;
    }
    if (fixture.short_writes && fixture.writes % 2 == 1) {
        errno = EINTR;
        return -1;
    }
    return __real_write(fd, data, fixture.short_writes ? 1 : len);
}

int __wrap_fsync(int fd)
{
    (void)fd;
    fixture.syncs++;
    errno = fixture.sync_error;
    return fixture.sync_error == 0 ? 0 : -1;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static int setup(void **state)
{
    (void)state;
    fixture = (struct fixture){.dir = "/tmp/keelson-file-XXXXXX"};
    (void)umask(027);
    return mkdtemp(fixture.dir) == NULL ? -1 : chdir(fixture.dir);
}

static int teardown(void **state)
{
    (void)state;
    return chdir("/") == 0 && tree_remove(fixture.dir) == 0 ? 0 : -1;
}

static struct stat status_of(const char *path)
{
    struct stat st;

    assert_int_equal(lstat(path, &st), 0);
    return st;
}

static void assert_content(const char *path, const char *expected)
{
    char text[64] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    assert_true(fd >= 0);
    assert_int_equal(read(fd, text, sizeof text - 1), strlen(expected));
    assert_string_equal(text, expected);
    assert_int_equal(close(fd), 0);
}

static int count_entries(void)
{
    struct dirent **entries = NULL;
    int n = scandir(".", &entries, NULL, NULL);

    for (int i = 0; i < n; i++) {
        free(entries[i]);
    }
    free(entries);
    return n - 2;
}

static int replace(const char *path, const char *content, struct file_options options)
{
    return file_replace(path, view_str(content), &options);
}

static void put(const char *path, const char *content)
{
    assert_int_equal(replace(path, content, (struct file_options){.mode = 0600}), 0);
}

TEST_WITH(short_and_interrupted_writes, setup, teardown)
{
    fixture.short_writes = true;
    put("file", "abcde");
    assert_int_equal(fixture.writes, 10);
    assert_content("file", "abcde");
    assert_int_equal(file_write_all(-1, view_make(NULL, 0)), 0);
    assert_int_equal(file_write_all(-1, view_str("a")), EBADF);
}

TEST_WITH(directories, setup, teardown)
{
    char path[PATH_MAX + 8];

    assert_int_equal(file_make_dirs("a//b/c/", 0777), 0);
    assert_int_equal(status_of("a").st_mode & 0777, 0750);
    assert_true(S_ISDIR(status_of("a/b/c").st_mode));

    (void)snprintf(path, sizeof path, "%s/a/d/e", fixture.dir);
    assert_int_equal(file_make_dirs(path, 0700), 0);
    assert_int_equal(file_make_dirs("a", 0700), 0);
    assert_int_equal(status_of("a").st_mode & 0777, 0750);
    assert_int_equal(status_of("a/d").st_mode & 0777, 0700);
    assert_int_equal(status_of("a/d/e").st_mode & 0777, 0700);

    put("file", "");
    assert_int_equal(file_make_dirs("file", 0700), 0);
    assert_int_equal(file_make_dirs("file/a/b", 0700), ENOTDIR);
    assert_int_equal(file_make_dirs("", 0700), ENOENT);
    memset(path, '/', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    assert_int_equal(file_make_dirs(path, 0700), ENAMETOOLONG);
}

TEST_WITH(readers_keep_the_old_content, setup, teardown)
{
    put("file", "the old content");
    assert_int_equal(link("file", "reader"), 0);
    put("file", "new");
    assert_content("file", "new");
    assert_content("reader", "the old content");
    assert_int_equal(count_entries(), 2);
}

TEST_WITH(mode_and_sync, setup, teardown)
{
    struct file_options options = {.mode = 0666};

    assert_int_equal(replace("file", "a", options), 0);
    assert_int_equal(status_of("file").st_mode & 0777, 0640);
    options.exact_mode = true;
    assert_int_equal(replace("file", "b", options), 0);
    assert_int_equal(status_of("file").st_mode & 0777, 0666);
    assert_int_equal(fixture.syncs, 0);

    options = (struct file_options){.mode = 0644, .exact_mode = true, .concurrent = true};
    options.sync = true;
    assert_int_equal(replace("file", "c", options), 0);
    assert_int_equal(status_of("file").st_mode & 0777, 0644);
    assert_int_equal(fixture.syncs, 1);
}

/* Only root can give a file away, and only to an ID that its user namespace maps. */
TEST_WITH(owner, setup, teardown)
{
    const struct file_options options = {.mode = 0600, .set_owner = true, .uid = 12, .gid = 34};

    put("file", "old");
    put("probe", "");
    if (chown("probe", 12, 34) != 0) {
        assert_int_not_equal(replace("file", "new", options), 0);
        assert_content("file", "old");
        return;
    }
    assert_int_equal(replace("file", "new", options), 0);
    assert_int_equal(status_of("file").st_uid, 12);
    assert_int_equal(status_of("file").st_gid, 34);
}

TEST_WITH(create_only, setup, teardown)
{
    const struct file_options options = {.mode = 0600, .create_only = true};

    assert_int_equal(replace("key", "first", options), 0);
    assert_int_equal(replace("key", "second", options), 0);
    assert_content("key", "first");
    assert_int_equal(count_entries(), 1);
}

TEST_WITH(temporary_names, setup, teardown)
{
    const struct file_options concurrent = {.mode = 0600, .exact_mode = true, .concurrent = true};

    put("file.new", "left by another writer");
    assert_int_equal(replace("file", "a", concurrent), 0);
    assert_content("file.new", "left by another writer");
    put("file", "b");
    assert_content("file", "b");
    assert_int_equal(count_entries(), 1);

    put(".own", "left by another writer");
    assert_int_equal(replace("file", "c", (struct file_options){.temporary = ".own"}), 0);
    assert_content("file", "c");
    assert_int_equal(count_entries(), 1);
}

TEST_WITH(links_are_not_followed, setup, teardown)
{
    put("target", "untouched");
    assert_int_equal(symlink("target", "file"), 0);
    put("file", "a");
    assert_true(S_ISREG(status_of("file").st_mode));
    assert_int_equal(symlink("target", "file.new"), 0);
    assert_int_equal(replace("file", "b", (struct file_options){.mode = 0600}), ELOOP);
    assert_content("target", "untouched");
}

TEST_WITH(failures_change_nothing, setup, teardown)
{
    const struct file_options options = {.mode = 0600, .sync = true};
    char path[PATH_MAX];

    put("file", "old");
    assert_int_equal(mkdir("dir", 0700), 0);
    assert_int_equal(replace("dir", "new", options), EISDIR);
    assert_int_equal(replace("missing/file", "new", options), ENOENT);
    memset(path, 'a', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    assert_int_equal(replace(path, "new", options), ENAMETOOLONG);
    fixture.sync_error = EIO;
    assert_int_equal(replace("file", "new", options), EIO);
    fixture.write_error = ENOSPC;
    assert_int_equal(replace("file", "new", options), ENOSPC);
    assert_content("file", "old");
    assert_int_equal(count_entries(), 2);
}
