/* Writes volumes to an archive. Each file is pinned with O_PATH before it is examined, so that a
 * pod cannot exchange it for a link or a device. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/map.h"
#include "base/path.h"
#include "cluster/backup/volumes.h"
#include "cluster/script/files.h"

enum { DEPTH_MAX = 256 };

struct packing {
    struct tar *tar;
    struct tar_entry entry;
    struct map linked; /* by inode: the first name of each file of this volume that has several */
    uint8_t chunk[TAR_CHUNK_BYTES];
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
    ok = tar_put_entry(p->tar, &p->entry);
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
    ok = tar_put_entry(p->tar, &p->entry);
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
        return readlinkat(pinned, "", e->link, PATH_MAX - 1) > 0 ? tar_put_entry(p->tar, e)
                                                                 : unreadable(p);
    case S_IFIFO:
        e->type = TAR_PIPE;
        return tar_put_entry(p->tar, e);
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

bool volumes_pack(struct tar *t, const char *folder)
{
    struct packing p = {.tar = t};
    bool ok = true;

    (void)tar_sum(t);
    JSON_EACH(item, files_list(folder)) {
        const char *name = json_str(item, "");

        if (ok && *name != '.') {
            (void)path_format(p.entry.name, PATH_MAX, VOLUMES_PREFIX "%s", name);
            map_init(&p.linked);
            ok = pack(&p, AT_FDCWD, textf("%s/%s", folder, name), 0);
            map_fini(&p.linked);
        }
    }
    p.entry = (struct tar_entry){VOLUMES_SUM, "", TAR_FILE, .mode = 0600, .size = VOLUMES_SUM_LEN};
    return ok && tar_put_entry(t, &p.entry) && tar_put(t, tar_sum(t), VOLUMES_SUM_LEN) &&
           tar_put_padding(t, VOLUMES_SUM_LEN);
}
