/* Versions of a volume's files, and the symlinks to the current version. */
#include "kube/node/kubelet/pod/atomic_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "base/tree.h"
#include "base/view.h"

#define DATA     "..data"
#define DATA_NEW "..data_tmp"

enum {
    MODE_FOLDER = 0755,
    MODE_FOLDER_OF_GROUP = 02755, /* new files inherit the group */
    VERSION_SIZE = 40,
};

struct writer {
    int fd;          /* of the volume's directory */
    const char *dir; /* its path */
    const struct kubelet_payload *payload;
    char version[VERSION_SIZE]; /* the target of ..data; "" if there is none */
    struct buf *why;
};

static int fail(const struct writer *w, const char *what, const char *name)
{
    int saved = errno;

    buf_printf(w->why, "%s %s/%s: ", what, w->dir, name);
    errno = saved;
    buf_printf(w->why, "%m");
    return KVS_E_IO;
}

/* --- paths ------------------------------------------------------------------------------------ */

/* The payload's paths are already clean. Check again: a bug there would write anywhere as root. */
static bool is_below(struct kvs_view path)
{
    const char *at = path.data;
    const char *end = at + path.len;
    const char *slash;

    if (path.len == 0 || path.len >= PATH_MAX - VERSION_SIZE ||
        memchr(at, '\0', path.len) != NULL || (path.len >= 2 && memcmp(at, "..", 2) == 0)) {
        return false;
    }
    do {
        const char *stop;
        struct kvs_view name;

        slash = at < end ? memchr(at, '/', (size_t)(end - at)) : NULL;
        stop = slash == NULL ? end : slash;
        name = view_make(at, (size_t)(stop - at));
        if (name.len == 0 || view_equal_str(name, ".") || view_equal_str(name, "..")) {
            return false;
        }
        at = stop + (slash == NULL ? 0 : 1);
    } while (slash != NULL);
    return true;
}

/* "config" of "config/app.yaml". */
static struct kvs_view top_of(const struct kubelet_file *file)
{
    const char *slash = memchr(file->path.data, '/', file->path.len);

    return slash == NULL
               ? file->path
               : view_make(file->path.data, (size_t)(slash - (const char *)file->path.data));
}

/* --- comparison ------------------------------------------------------------------------------- */

static bool has_content(int fd, struct kvs_view content)
{
    const char *at = content.data;
    size_t left = content.len;
    char bytes[16384];
    ssize_t n;

    while ((n = read(fd, bytes, sizeof bytes)) > 0) {
        if ((size_t)n > left || memcmp(at, bytes, (size_t)n) != 0) {
            return false;
        }
        at += n;
        left -= (size_t)n;
    }
    return n == 0 && left == 0;
}

static bool is_there(const struct writer *w, const struct kubelet_file *file)
{
    char path[PATH_MAX];
    struct stat st;
    bool same;
    int fd;

    if (!path_format(path, sizeof path, "%s/%.*s", w->version, PRINT_VIEW(file->path))) {
        return false;
    }
    fd = openat(w->fd, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    same = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && (st.st_mode & 07777) == file->mode &&
           (file->owner < 0 || st.st_uid == file->owner) &&
           (w->payload->group < 0 || st.st_gid == w->payload->group) &&
           (size_t)st.st_size == file->content.len && has_content(fd, file->content);
    (void)close(fd);
    return same;
}

/* Opens a traversal of a version; NULL if out of memory or if the path is too long. */
static FTS *open_version(const struct writer *w, const char *version)
{
    char path[PATH_MAX];
    char *const roots[] = {path, NULL};

    if (!path_format(path, sizeof path, "%s/%s", w->dir, version)) {
        return NULL;
    }
    return fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL);
}

/* True if ..data has exactly the payload. An unreadable version is rewritten. */
static bool is_written(const struct writer *w)
{
    FTS *tree;
    const FTSENT *item;
    size_t n = 0;

    if (w->version[0] == '\0') {
        return false;
    }
    for (size_t i = 0; i < w->payload->n; i++) {
        if (!is_there(w, &w->payload->files[i])) {
            return false;
        }
    }
    tree = open_version(w, w->version);
    if (tree == NULL) {
        return false;
    }
    while ((item = fts_read(tree)) != NULL) {
        n += item->fts_info == FTS_D || item->fts_info == FTS_DP ? 0 : 1;
    }
    (void)fts_close(tree);
    return n == w->payload->n;
}

/* --- a new version ---------------------------------------------------------------------------- */

static int give(const struct writer *w, int fd, int64_t owner, unsigned mode, const char *name)
{
    int64_t group = w->payload->group;

    /* Change the owner first, because that clears some mode bits. */
    if ((owner >= 0 || group >= 0) && fchown(fd, owner >= 0 ? (uid_t)owner : (uid_t)-1,
                                             group >= 0 ? (gid_t)group : (gid_t)-1) != 0) {
        return fail(w, "change the owner of", name);
    }
    return fchmod(fd, mode) == 0 ? 0 : fail(w, "change the mode of", name);
}

static int make_folder(const struct writer *w, const char *name)
{
    int err = 0;
    int fd;

    if (mkdirat(w->fd, name, MODE_FOLDER) != 0) {
        return errno == EEXIST ? KVS_E_BUSY : fail(w, "make", name);
    }
    fd = openat(w->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return fail(w, "open", name);
    }
    err = give(w, fd, -1, w->payload->group >= 0 ? MODE_FOLDER_OF_GROUP : MODE_FOLDER, name);
    (void)close(fd);
    return err;
}

/* Creates the parent directories of a file in the version. */
static int make_parents(const struct writer *w, char *path)
{
    int err = 0;

    for (char *slash = strchr(path, '/') + 1; err == 0 && (slash = strchr(slash, '/')) != NULL;
         slash++) {
        *slash = '\0';
        err = make_folder(w, path);
        err = err == KVS_E_BUSY ? 0 : err; /* created for an earlier file */
        *slash = '/';
    }
    return err;
}

static int write_file(const struct writer *w, const char *version, const struct kubelet_file *file)
{
    char path[PATH_MAX];
    int err;
    int fd;

    if (!path_format(path, sizeof path, "%s/%.*s", version, PRINT_VIEW(file->path))) {
        return fail(w, "make", path);
    }
    err = make_parents(w, path);
    if (err != 0) {
        return err;
    }
    fd = openat(w->fd, path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return fail(w, "make", path);
    }
    err = file_write_all(fd, file->content) == 0 ? 0 : fail(w, "write", path);
    err = err != 0 ? err : give(w, fd, file->owner, file->mode, path);
    if (close(fd) != 0 && err == 0) {
        err = fail(w, "write", path);
    }
    return err;
}

/* Creates a directory named after the time. Picks another name if that one exists. */
static int make_version(const struct writer *w, struct kube_time now, char ret_name[VERSION_SIZE])
{
    char time[KUBE_TIME_TEXT_MAX];
    int err;

    (void)kube_time_print(now, time);
    for (size_t i = 0; time[i] != '\0'; i++) {
        time[i] = (char)(time[i] >= '0' && time[i] <= '9' ? time[i] : '_');
    }
    do {
        (void)snprintf(ret_name, VERSION_SIZE, "..%.19s.%09u", time, (unsigned)now.nanos);
        err = make_folder(w, ret_name);
        now.nanos = (now.nanos + 1) % 1000000000;
    } while (err == KVS_E_BUSY);
    return err;
}

/* --- links ------------------------------------------------------------------------------------ */

/* Keeps existing entries: a link, or a directory that is a mount point. */
static int make_links(const struct writer *w)
{
    for (size_t i = 0; i < w->payload->n; i++) {
        struct kvs_view top = top_of(&w->payload->files[i]);
        char name[NAME_MAX + 1];
        char target[NAME_MAX + sizeof DATA + 1];

        (void)snprintf(name, sizeof name, "%.*s", PRINT_VIEW(top));
        (void)path_format(target, sizeof target, DATA "/%s", name);
        if (symlinkat(target, w->fd, name) != 0 && errno != EEXIST) {
            return fail(w, "make", name);
        }
    }
    return 0;
}

static int switch_to(struct writer *w, const char *version)
{
    if (unlinkat(w->fd, DATA_NEW, 0) != 0 && errno != ENOENT) {
        return fail(w, "remove", DATA_NEW);
    }
    if (symlinkat(version, w->fd, DATA_NEW) != 0) {
        return fail(w, "make", DATA_NEW);
    }
    if (renameat(w->fd, DATA_NEW, w->fd, DATA) != 0) {
        return fail(w, "replace", DATA);
    }
    (void)snprintf(w->version, sizeof w->version, "%s", version);
    return 0;
}

/* True for one of our links whose target is not in the current version. */
static bool is_stale_link(const struct writer *w, const char *name)
{
    char target[NAME_MAX + sizeof DATA + 1];
    ssize_t len = readlinkat(w->fd, name, target, sizeof target - 1);
    struct stat st;

    if (len < (ssize_t)sizeof DATA || memcmp(target, DATA "/", sizeof DATA) != 0) {
        return false;
    }
    target[len] = '\0';
    return fstatat(w->fd, target, &st, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

static int remove_version(const struct writer *w, const char *version)
{
    char path[PATH_MAX];

    if (!path_format(path, sizeof path, "%s/%s", w->dir, version)) {
        errno = ENAMETOOLONG;
    } else {
        errno = tree_remove(path);
    }
    return errno == 0 ? 0 : fail(w, "remove", version);
}

/* Removes the entry if it belongs to an older version or was left by an interrupted write. */
static int tidy_up_name(const struct writer *w, const char *name)
{
    if (strncmp(name, "..", 2) != 0) {
        return !is_stale_link(w, name) || unlinkat(w->fd, name, 0) == 0 ? 0
                                                                        : fail(w, "remove", name);
    }
    if (name[2] == '\0' || strcmp(name, DATA) == 0 || strcmp(name, w->version) == 0) {
        return 0;
    }
    return remove_version(w, name);
}

static int tidy_up(const struct writer *w)
{
    int copy = openat(w->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *names = copy < 0 ? NULL : fdopendir(copy);
    const struct dirent *entry;
    int err = 0;

    if (names == NULL) {
        err = fail(w, "read", "");
        if (copy >= 0) {
            (void)close(copy);
        }
        return err;
    }
    while (err == 0 && (entry = readdir(names)) != NULL) {
        err = tidy_up_name(w, entry->d_name);
    }
    (void)closedir(names);
    return err;
}

/* --- updating --------------------------------------------------------------------------------- */

/* Reads the target of ..data. Ignores a name that this code could not have created. */
static void find_version(struct writer *w)
{
    ssize_t len = readlinkat(w->fd, DATA, w->version, sizeof w->version - 1);

    w->version[len > 0 ? len : 0] = '\0';
    if (strncmp(w->version, "..", 2) != 0 || w->version[2] == '\0' ||
        strchr(w->version, '/') != NULL) {
        w->version[0] = '\0';
    }
}

/* Gives the group access to the volume's directory, and makes new files inherit the group. */
static int give_folder(const struct writer *w)
{
    const unsigned mode = 02550;
    struct stat st;

    if (w->payload->group < 0) {
        return 0;
    }
    if (fstat(w->fd, &st) != 0) {
        return fail(w, "read", "");
    }
    if (st.st_gid == w->payload->group && (st.st_mode & mode) == mode) {
        return 0;
    }
    return give(w, w->fd, -1, (st.st_mode & 07777) | mode, "");
}

static int update(struct writer *w, struct kube_time now)
{
    char version[VERSION_SIZE];
    int err = make_version(w, now, version);

    for (size_t i = 0; err == 0 && i < w->payload->n; i++) {
        err = write_file(w, version, &w->payload->files[i]);
    }
    err = err != 0 ? err : make_links(w);
    return err != 0 ? err : switch_to(w, version);
}

int atomic_dir_write(const char *dir,
                     const struct kubelet_payload *payload,
                     struct kube_time now,
                     bool *ret_changed,
                     struct buf *why)
{
    struct writer w = {.dir = dir, .payload = payload, .why = why};
    struct buf unheard;
    bool change;
    int err;

    for (size_t i = 0; i < payload->n; i++) {
        if (!is_below(payload->files[i].path)) {
            buf_printf(why, "not a path below the volume: %.*s",
                       PRINT_VIEW(payload->files[i].path));
            return KVS_E_INVALID;
        }
    }
    w.fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (w.fd < 0) {
        return fail(&w, "open", "");
    }
    find_version(&w);
    change = !is_written(&w);
    err = give_folder(&w);
    if (err == 0) {
        err = change ? update(&w, now) : make_links(&w);
    }
    if (err == 0) {
        err = tidy_up(&w);
    } else {
        /* Remove the incomplete version, but report only the first error. */
        buf_init(&unheard);
        w.why = &unheard;
        (void)tidy_up(&w);
        buf_fini(&unheard);
    }
    (void)close(w.fd);
    if (err == 0) {
        *ret_changed = change;
    }
    return err;
}
