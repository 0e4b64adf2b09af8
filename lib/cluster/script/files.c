#include "cluster/script/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/tree.h"

enum { CHUNK_BYTES = 64 * 1024 };

bool files_exists(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0;
}

struct kvs_view files_read(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : 1;
    int saved = errno;
    struct buf content;

    buf_init(&content);
    while (got > 0 && buf_reserve(&content, CHUNK_BYTES) != NULL) {
        got = read(fd, content.data + content.len, CHUNK_BYTES);
        saved = errno;
        content.len += got > 0 ? (size_t)got : 0;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    if (got < 0) {
        buf_fini(&content);
        errno = saved;
        return view_make(NULL, 0);
    }
    return text_take(&content);
}

static const char *parent_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? "." : text_of(view_between(path, slash == path ? slash + 1 : slash));
}

void files_sync_parent(const char *path)
{
    int fd = open(parent_of(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0) {
        (void)fsync(fd);
        (void)close(fd);
    }
}

bool files_make_dir(const char *path, mode_t mode)
{
    int err = file_make_dirs(path, mode);

    return err == 0 || fail("cannot create %s: %s", path, strerror(err));
}

bool files_write(const char *path, struct kvs_view content, mode_t mode)
{
    const struct file_options options = {
        .mode = mode, .exact_mode = true, .sync = true, .concurrent = true};
    struct kvs_view old = files_read(path);
    int err;

    if (old.data != NULL && view_equal(old, content)) {
        return true;
    }
    if (!files_make_dir(parent_of(path), (mode & S_IROTH) != 0 ? 0755 : 0700)) {
        return false;
    }
    err = file_replace(path, content, &options);
    if (err != 0) {
        return fail("cannot write %s: %s", path, strerror(err));
    }
    files_sync_parent(path);
    return true;
}

int files_put(const char *path, struct kvs_view content, mode_t mode, struct kvs_error *error)
{
    const struct file_options options = {.mode = mode, .exact_mode = true, .concurrent = true};

    (void)file_make_dirs(parent_of(path), 0755); /* file_replace reports a failure */
    errno = file_replace(path, content, &options);
    return errno == 0 ? 0 : error_errno(error, path);
}

bool files_link(const char *target, const char *path)
{
    const char *next = textf("%s.new", path);
    char old[PATH_MAX];
    ssize_t len = readlink(path, old, sizeof old);

    if (len > 0 && view_equal_str(view_make(old, (size_t)len), target)) {
        return true;
    }
    if (!files_make_dir(parent_of(path), 0700)) {
        return false;
    }
    (void)unlink(next);
    if (symlink(target, next) != 0 || rename(next, path) != 0) {
        return fail("cannot create the link %s: %s", path, strerror(errno));
    }
    files_sync_parent(path);
    return true;
}

bool files_remove(const char *path)
{
    int err = tree_remove(path);

    return err == 0 || fail("cannot remove %s: %s", path, strerror(err));
}

static int by_bytes(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

yyjson_mut_val *files_list(const char *dir)
{
    yyjson_mut_val *names = jsonf("[]");
    struct dirent **entries = NULL;
    int n = scandir(dir, &entries, NULL, by_bytes);

    for (int i = 0; i < n; i++) {
        if (!text_is(entries[i]->d_name, ".") && !text_is(entries[i]->d_name, "..")) {
            json_push(names, entries[i]->d_name);
        }
        free(entries[i]);
    }
    free(entries);
    return names;
}

yyjson_mut_val *files_tree(const char *dir)
{
    yyjson_mut_val *files = jsonf("[]");
    yyjson_mut_val *pending = jsonf("[\"\"]");
    yyjson_mut_val *next;

    while ((next = yyjson_mut_arr_remove_first(pending)) != NULL) {
        JSON_EACH(name, files_list(textf("%s/%s", dir, json_str(next, "")))) {
            const char *relative = textf("%s%s", json_str(next, ""), json_str(name, ""));
            const char *path = textf("%s/%s", dir, relative);
            struct stat info;

            if (lstat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
                json_push(pending, textf("%s/", relative));
            } else if (stat(path, &info) == 0 && S_ISREG(info.st_mode)) {
                json_push(files, relative);
            }
        }
    }
    return files;
}

const char *files_link_target(const char *path)
{
    char target[PATH_MAX];
    ssize_t len = readlink(path, target, sizeof target);

    return len > 0 ? text_of(view_make(target, (size_t)len)) : "";
}
