/* Reads volumes from an archive into a folder that no pod sees, and then gives them their names. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/backup/volumes.h"
#include "cluster/script/files.h"

struct unpacking {
    struct tar *tar;
    const char *folder;
    int staging;  /* -1: nothing is written */
    bool is_kept; /* the current volume exists already */
    struct tar_entry entry;
    uint8_t chunk[TAR_CHUNK_BYTES];
};

static bool is_inside(const char *name)
{
    return view_starts_with(view_str(name), VOLUMES_PREFIX) && strstr(name, "/../") == NULL &&
           strstr(name, "//") == NULL && !view_ends_with(view_str(name), "/");
}

static const char *last_part(const char *name)
{
    return strrchr(name, '/') + 1;
}

/* Follows no link on the way. */
static int open_parent(const struct unpacking *u, char *name)
{
    int at = fcntl(u->staging, F_DUPFD_CLOEXEC, 0);
    char *part = name + strlen(VOLUMES_PREFIX);

    for (char *end; at >= 0 && (end = strchr(part, '/')) != NULL; part = end + 1) {
        int above = at;

        *end = '\0';
        at = openat(above, part, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        *end = '/';
        (void)close(above);
    }
    return at;
}

/* `fd` -1 skips the content. Zeros become holes, or a sparse file might no longer fit. */
static bool copy_content(struct unpacking *u, int fd)
{
    bool ok = true;

    for (uint64_t left = u->entry.size; ok && left > 0;) {
        size_t len = left < sizeof u->chunk ? left : sizeof u->chunk;

        left -= len;
        ok = tar_get(u->tar, u->chunk, len);
        if (ok && fd >= 0) {
            ok = left > 0 && u->chunk[0] == 0 && memcmp(u->chunk, u->chunk + 1, len - 1) == 0
                     ? lseek(fd, (off_t)len, SEEK_CUR) >= 0
                     : file_write_all(fd, view_make(u->chunk, len)) == 0;
        }
    }
    return ok && tar_get_padding(u->tar, u->entry.size);
}

static bool create(struct unpacking *u, int at, const char *name)
{
    struct tar_entry *e = &u->entry;
    bool ok;
    int fd;

    switch (e->type) {
    case TAR_FOLDER:
        return mkdirat(at, name, 0700) == 0;
    case TAR_LINK:
        return symlinkat(e->link, at, name) == 0;
    case TAR_PIPE:
        return mkfifoat(at, name, 0600) == 0;
    case TAR_HARD_LINK:
        fd = open_parent(u, e->link);
        ok = fd >= 0 && linkat(fd, last_part(e->link), at, name, 0) == 0;
        break;
    case TAR_FILE:
        fd = openat(at, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        ok = fd >= 0 && copy_content(u, fd);
        break;
    default:
        return tar_damaged();
    }
    return fd >= 0 && close(fd) == 0 && ok;
}

/* A change of the owner clears the set-ID bits, so it comes first. */
static bool set_attributes(const struct tar_entry *e, int at, const char *name)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)e->time_s}};

    return e->type == TAR_HARD_LINK ||
           (fchownat(at, name, (uid_t)e->uid, (gid_t)e->gid, AT_SYMLINK_NOFOLLOW) == 0 &&
            (e->type == TAR_LINK || fchmodat(at, name, e->mode & 07777, 0) == 0) &&
            utimensat(at, name, times, AT_SYMLINK_NOFOLLOW) == 0);
}

static bool unpack_entry(struct unpacking *u)
{
    const char *name = last_part(u->entry.name);
    int at = open_parent(u, u->entry.name);
    struct stat parent;
    bool ok = at >= 0 && fstat(at, &parent) == 0 && create(u, at, name) &&
              set_attributes(&u->entry, at, name) &&
              futimens(at, (struct timespec[]){parent.st_atim, parent.st_mtim}) == 0;

    if (!ok && errno != EBADMSG && errno != ECANCELED) {
        (void)fail("cannot restore %.200s: %s", text_quoted(u->entry.name), strerror(errno));
        errno = ECANCELED;
    }
    return at >= 0 && close(at) == 0 && ok;
}

static bool unpack_all(struct unpacking *u)
{
    struct tar_entry *e = &u->entry;

    (void)tar_sum(u->tar);
    while (tar_get_entry(u->tar, e)) {
        if (text_is(e->name, VOLUMES_SUM)) {
            const char *sum = tar_sum(u->tar);

            return tar_get(u->tar, u->chunk, VOLUMES_SUM_LEN) &&
                   (memcmp(u->chunk, sum, VOLUMES_SUM_LEN) == 0 || tar_damaged());
        }
        if (!is_inside(e->name) || (e->type == TAR_HARD_LINK && !is_inside(e->link))) {
            return tar_damaged();
        }
        if (u->staging >= 0 && last_part(e->name) == e->name + strlen(VOLUMES_PREFIX)) {
            const char *path = textf("%s/%s", u->folder, last_part(e->name));

            u->is_kept = files_exists(path);
            if (u->is_kept) {
                (void)printf("Kept the volume %s. To get the backup's, stop its pods, move it "
                             "away, and use keelson restore --only volumes.\n",
                             path);
            }
        }
        if (!(u->staging < 0 || u->is_kept ? copy_content(u, -1) : unpack_entry(u))) {
            break;
        }
    }
    return false;
}

static bool publish(const struct unpacking *u, const char *staging)
{
    bool ok = syncfs(u->staging) == 0 || fail("cannot write %s: %s", staging, strerror(errno));

    JSON_EACH(name, files_list(staging)) {
        const char *path = textf("%s/%s", u->folder, json_str(name, ""));

        ok = ok && (renameat(u->staging, json_str(name, ""), AT_FDCWD, path) == 0 ||
                    fail("cannot create %s: %s", path, strerror(errno)));
        if (ok) {
            (void)printf("Restored the volume %s.\n", path);
        }
    }
    files_sync_parent(staging);
    errno = ECANCELED;
    return ok;
}

bool volumes_unpack(struct tar *t, const char *folder)
{
    struct unpacking u = {.tar = t, .folder = folder, .staging = -1};
    const char *staging;
    int err;

    if (folder == NULL) {
        return unpack_all(&u);
    }
    staging = textf("%s/.restoring", folder);
    if (!files_make_dir(folder, 0755) || !files_remove(staging) || !files_make_dir(staging, 0700)) {
        errno = ECANCELED;
        return false;
    }
    u.staging = open(staging, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (u.staging < 0) {
        return false;
    }
    err = unpack_all(&u) && publish(&u, staging) ? 0 : errno;
    (void)close(u.staging);
    (void)files_remove(staging);
    errno = err;
    return err == 0;
}
