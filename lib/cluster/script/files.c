#include "cluster/script/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/tree.h"

enum { CHUNK_BYTES = 16 * 1024 };

bool files_exists(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0;
}

bool files_is_dir(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

struct kvs_view files_read(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : 1;
    int saved = errno;
    char chunk[CHUNK_BYTES];
    struct buf content;

    buf_init(&content);
    while (got > 0 && !content.failed) {
        got = read(fd, chunk, sizeof chunk);
        saved = errno;
        buf_append(&content, chunk, got > 0 ? (size_t)got : 0);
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

const char *files_parent(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? "." : text_of(view_between(path, slash == path ? slash + 1 : slash));
}

const char *files_join(const char *folder, const char *name)
{
    return *name == '/' ? name : textf("%s/%s", folder, name);
}

const char *files_resolve(const char *path)
{
    const char *rest = "";
    char real[PATH_MAX];

    for (; realpath(path, real) == NULL; path = files_parent(path)) {
        if (text_is(path, files_parent(path))) {
            return textf("%s%s", path, rest);
        }
        rest = *basename(path) == '\0' ? rest : textf("/%s%s", basename(path), rest);
    }
    return textf("%s%s", text_is(real, "/") && *rest != '\0' ? "" : real, rest);
}

bool files_is_within(const char *path, const char *dir)
{
    return text_is(dir, "/") || view_starts_with(view_str(textf("%s/", path)), textf("%s/", dir));
}

int files_lock(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0 || flock(fd, LOCK_EX) != 0) {
        (void)fail("cannot lock %s: %s", path, strerror(errno));
        return -1;
    }
    return fd;
}

void files_sync_parent(const char *path)
{
    int fd = open(files_parent(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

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
    if (!files_make_dir(files_parent(path), (mode & S_IROTH) != 0 ? 0755 : 0700)) {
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

    (void)file_make_dirs(files_parent(path), 0755); /* file_replace reports a failure */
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
    if (!files_make_dir(files_parent(path), 0700)) {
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
        if (!text_is(entries[i]->d_name, ".") && !text_is(entries[i]->d_name, "..") &&
            !text_is(entries[i]->d_name, "lost+found")) {
            json_push(names, entries[i]->d_name);
        }
        free(entries[i]);
    }
    free(entries);
    return names;
}

bool files_is_empty(const char *dir)
{
    return yyjson_mut_arr_size(files_list(dir)) == 0;
}

bool files_clear(const char *dir)
{
    bool ok = true;

    JSON_EACH(name, files_list(dir)) {
        ok = files_remove(textf("%s/%s", dir, json_str(name, ""))) && ok;
    }
    (void)rmdir(dir);
    return ok;
}

/* Whether a link leads to, or above, a directory on the way to it. */
static bool is_loop(const char *link)
{
    const char *target = files_resolve(link);

    for (const char *at = files_parent(link); strlen(at) > 1; at = files_parent(at)) {
        if (files_is_within(files_resolve(at), target)) {
            return true;
        }
    }
    return false;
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

            if (files_is_dir(path) && (*files_link_target(path) == '\0' || !is_loop(path))) {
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
