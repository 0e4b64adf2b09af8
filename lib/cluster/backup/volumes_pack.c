/* Writes volumes to an archive. Each file is pinned with O_PATH before it is examined, so that a
 * pod cannot exchange it for a link or a device. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/map.h"
#include "base/path.h"
#include "cluster/backup/volumes.h"
#include "cluster/script/files.h"

enum { DEPTH_MAX = 256, ENTRY_BYTES = 2048 };

struct packing {
    struct tar *tar;
    struct tar_entry entry;
    struct map linked; /* by inode: the first name of each file of this volume that has several */
    uint8_t chunk[TAR_CHUNK_BYTES];
    char names[XATTR_LIST_MAX];
};

struct first_name {
    const char *name;
    dev_t device;
    struct timespec changed; /* an inode's number may be used again while we read */
};

static bool unreadable(const struct packing *p)
{
    (void)fail("cannot back up %.200s: %s", text_quoted(p->entry.name), strerror(errno));
    errno = ECANCELED;
    return false;
}

static bool is_further_name(struct packing *p, const struct stat *info)
{
    struct first_name *first = map_get(&p->linked, info->st_ino);

    if (first != NULL && first->device == info->st_dev &&
        first->changed.tv_sec == info->st_ctim.tv_sec &&
        first->changed.tv_nsec == info->st_ctim.tv_nsec) {
        (void)snprintf(p->entry.link, sizeof p->entry.link, "%s", first->name);
        return true;
    }
    first = scratch_alloc(sizeof *first);
    *first = (struct first_name){textf("%s", p->entry.name), info->st_dev, info->st_ctim};
    (void)!map_put(&p->linked, info->st_ino, first); /* else the content is stored again */
    return false;
}

/* ACLs are extended attributes too. SELinux' label belongs to the machine, and is left out. */
static bool put_entry(struct packing *p, int pinned)
{
    char path[32];
    ssize_t len;

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", pinned);
    len = listxattr(path, p->names, sizeof p->names);
    if (len < 0 && errno != ENOTSUP) {
        return unreadable(p);
    }
    for (ssize_t at = 0; at < len; at += (ssize_t)strlen(p->names + at) + 1) {
        const char *name = p->names + at;
        ssize_t size = getxattr(path, name, p->chunk, sizeof p->chunk);

        if (!text_is(name, "security.selinux") &&
            (size < 0 ? errno != ENODATA
                      : !tar_add_attribute(p->tar, name, view_make(p->chunk, (size_t)size)))) {
            return unreadable(p);
        }
    }
    return tar_put_entry(p->tar, &p->entry);
}

/* A file that shrinks meanwhile is filled up with zeros. */
static bool pack_file(struct packing *p, int pinned)
{
    char path[32];
    bool ok;
    int fd;

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", pinned);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return unreadable(p);
    }
    ok = put_entry(p, pinned);
    for (uint64_t left = p->entry.size; ok && left > 0;) {
        size_t len = left < sizeof p->chunk ? left : sizeof p->chunk;
        ssize_t got = read(fd, p->chunk, len);

        if (got > 0) {
            len = (size_t)got;
        } else {
            memset(p->chunk, 0, len);
        }
        ok = got < 0 ? unreadable(p) : tar_put(p->tar, p->chunk, len);
        left -= len;
    }
    (void)close(fd);
    return ok && tar_put_padding(p->tar, p->entry.size);
}

static bool pack(struct packing *p, int at, const char *name, unsigned depth);

static bool pack_folder(struct packing *p, int pinned, unsigned depth)
{
    int fd = openat(pinned, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    size_t len = strlen(p->entry.name);
    bool ok;

    if (dir == NULL) {
        return errno == ENOENT || unreadable(p);
    }
    ok = put_entry(p, pinned);
    while (ok) {
        const struct dirent *next;

        errno = 0;
        next = readdir(dir);
        if (next == NULL) {
            ok = errno == 0 || unreadable(p);
            break;
        }
        if (!text_is(next->d_name, ".") && !text_is(next->d_name, "..")) {
            int added = snprintf(p->entry.name + len, PATH_MAX - len, "/%s", next->d_name);

            errno = ENAMETOOLONG;
            ok = len + (size_t)added < PATH_MAX && depth < DEPTH_MAX
                     ? pack(p, fd, next->d_name, depth + 1)
                     : unreadable(p);
            p->entry.name[len] = '\0';
        }
    }
    (void)closedir(dir);
    return ok;
}

static bool pack_pinned(struct packing *p, int pinned, const struct stat *info, unsigned depth)
{
    struct tar_entry *e = &p->entry;

    memset(e->link, 0, sizeof e->link);
    e->mode = info->st_mode & 07777;
    e->uid = info->st_uid;
    e->gid = info->st_gid;
    e->time_s = info->st_mtime < 0 ? 0 : (uint64_t)info->st_mtime;
    e->size = 0;
    switch (info->st_mode & S_IFMT) {
    case S_IFDIR:
        e->type = TAR_FOLDER;
        return pack_folder(p, pinned, depth);
    case S_IFLNK:
        e->type = TAR_LINK;
        return readlinkat(pinned, "", e->link, PATH_MAX - 1) > 0 ? put_entry(p, pinned)
                                                                 : unreadable(p);
    case S_IFIFO:
        e->type = TAR_PIPE;
        return put_entry(p, pinned);
    case S_IFREG:
        if (info->st_nlink > 1 && is_further_name(p, info)) {
            e->type = TAR_HARD_LINK;
            return tar_put_entry(p->tar, e);
        }
        e->type = TAR_FILE;
        e->size = (uint64_t)info->st_size;
        return pack_file(p, pinned);
    default: /* sockets and devices hold no data */
        return true;
    }
}

/* Only the administrator can make a volume itself a link. */
static bool pack(struct packing *p, int at, const char *name, unsigned depth)
{
    int pinned = openat(at, name, O_PATH | O_CLOEXEC | (depth == 0 ? 0 : O_NOFOLLOW));
    struct stat info;
    bool ok;

    if (pinned < 0) {
        return (errno == ENOENT && (depth > 0 || !files_exists(name))) || unreadable(p);
    }
    ok = fstat(pinned, &info) == 0 ? pack_pinned(p, pinned, &info, depth) : unreadable(p);
    (void)close(pinned);
    return ok;
}

/* {NAME: PATH} */
static yyjson_mut_val *all_of(const struct volumes *v)
{
    yyjson_mut_val *all = jsonf("{}");

    JSON_EACH(item, files_list(v->folder)) {
        const char *name = json_str(item, "");

        if (*name != '.') {
            json_set_str(all, name, textf("%s/%s", v->folder, name));
        }
    }
    json_merge(all, v->others);
    return all;
}

uint64_t volumes_size(const struct volumes *v)
{
    uint64_t size = 0;

    JSON_EACH_KEY(name, all_of(v)) {
        char *const paths[] = {(char *)(uintptr_t)json_str(yyjson_mut_obj_iter_get_val(name), ""),
                               NULL};
        FTS *walk = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);

        for (const FTSENT *entry; walk != NULL && (entry = fts_read(walk)) != NULL;) {
            size +=
                ENTRY_BYTES + (entry->fts_info == FTS_F ? (uint64_t)entry->fts_statp->st_size : 0);
        }
        if (walk != NULL) {
            (void)fts_close(walk);
        }
    }
    return size;
}

bool volumes_pack(struct tar *t, const struct volumes *v)
{
    struct packing p = {.tar = t};
    bool ok = true;

    (void)tar_sum(t);
    JSON_EACH_KEY(name, all_of(v)) {
        if (ok) {
            (void)path_format(p.entry.name, PATH_MAX, VOLUMES_PREFIX "%s", json_str(name, ""));
            map_init(&p.linked);
            ok = pack(&p, AT_FDCWD, json_str(yyjson_mut_obj_iter_get_val(name), ""), 0);
            map_fini(&p.linked);
        }
    }
    p.entry = (struct tar_entry){VOLUMES_SUM, "", TAR_FILE, .mode = 0600, .size = VOLUMES_SUM_LEN};
    return ok && tar_put_entry(t, &p.entry) && tar_put(t, tar_sum(t), VOLUMES_SUM_LEN) &&
           tar_put_padding(t, VOLUMES_SUM_LEN);
}
