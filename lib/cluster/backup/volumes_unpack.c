/* Reads each volume from an archive into a folder that no pod sees, on the volume's own file
 * system. They get their names once all are verified. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "cluster/backup/volumes.h"
#include "cluster/script/files.h"
#include "cluster/script/printable.h"

#define STAGING ".restoring"

struct staged {
    struct staged *next;
    const char *path;
    const char *staging; /* it has the volume under `name` */
    const char *name;
    bool fills; /* `path` is an empty folder, perhaps a mount point */
    struct tar_entry top;
    struct kvs_view attributes; /* of `top` */
};

struct unpacking {
    struct tar *tar;
    const struct volumes *volumes;
    struct staged *staged; /* the latest first */
    int staging;           /* of the current volume; -1: nothing is written */
    size_t n_lost;         /* extended attributes */
    bool lacks_inner;      /* a volume inside one that was kept */
    struct tar_entry entry;
    uint8_t chunk[TAR_CHUNK_BYTES];
};

bool volumes_may_be_at(const char *path)
{
    static const char *const system[] = {"/bin",   "/boot",    "/dev",      "/etc",  "/lib",
                                         "/lib64", "/proc",    "/run",      "/sbin", "/sys",
                                         "/usr",   "/var/run", "/var/spool"};
    const char *whole = textf("%s/", path);

    for (size_t i = 0; i < ARRAY_LEN(system); i++) {
        if (files_is_within(path, system[i])) {
            return false;
        }
    }
    return *path == '/' && path[1] != '/' && path[1] != '\0' && strstr(whole, "/../") == NULL &&
           strstr(whole, "/./") == NULL;
}

/* --- entries ---------------------------------------------------------------------------------- */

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

/* A file system that cannot store one must not keep the data from being restored. */
static void set_extended(struct unpacking *u, const char *path, struct kvs_view records)
{
    char name[TAR_ATTRIBUTE_BYTES];
    struct kvs_view value;

    while (tar_next_attribute(&records, name, &value)) {
        if (lsetxattr(path, name, value.data, value.len, 0) != 0 && u->n_lost++ == 0) {
            (void)fail("warning: cannot set the extended attribute %s of %.200s: %s",
                       text_quoted(name), text_quoted(u->entry.name), strerror(errno));
        }
    }
}

/* A change of the owner clears the set-ID bits and capabilities, so it comes first. The entry must
 * not keep an ACL that it has inherited from its folder. */
static bool set_attributes(struct unpacking *u,
                           const struct tar_entry *e,
                           struct kvs_view extended,
                           int at,
                           const char *name)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)e->time_s}};
    char path[PATH_MAX + 32];

    if (e->type == TAR_HARD_LINK) {
        return true;
    }
    (void)path_format(path, sizeof path, "/proc/self/fd/%d/%s", at, name);
    (void)lremovexattr(path, "system.posix_acl_access");
    (void)lremovexattr(path, "system.posix_acl_default");
    if (fchownat(at, name, (uid_t)e->uid, (gid_t)e->gid, AT_SYMLINK_NOFOLLOW) != 0 ||
        (e->type != TAR_LINK && fchmodat(at, name, e->mode & 07777, 0) != 0)) {
        return false;
    }
    set_extended(u, path, extended);
    return utimensat(at, name, times, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool unpack_entry(struct unpacking *u)
{
    const char *name = last_part(u->entry.name);
    int at = open_parent(u, u->entry.name);
    struct stat parent;
    bool ok = at >= 0 && fstat(at, &parent) == 0 && create(u, at, name) &&
              set_attributes(u, &u->entry, buf_view(&u->tar->extended), at, name) &&
              futimens(at, (struct timespec[]){parent.st_atim, parent.st_mtim}) == 0;

    if (!ok && errno != EBADMSG && errno != ECANCELED) {
        (void)fail("cannot restore %.200s: %s", text_quoted(u->entry.name), strerror(errno));
        errno = ECANCELED;
    }
    return at >= 0 && close(at) == 0 && ok;
}

/* --- volumes ---------------------------------------------------------------------------------- */

static bool canceled(void)
{
    errno = ECANCELED;
    return false;
}

static bool end_volume(struct unpacking *u)
{
    bool ok = u->staging < 0 || syncfs(u->staging) == 0 ||
              fail("cannot write %s: %s", u->staged->staging, strerror(errno));

    if (u->staging >= 0) {
        (void)close(u->staging);
    }
    u->staging = -1;
    return ok || canceled();
}

static bool is_staging_in_use(const struct unpacking *u, const char *staging)
{
    const struct staged *s = u->staged;

    while (s != NULL && !text_is(s->staging, staging)) {
        s = s->next;
    }
    return s != NULL;
}

static void keep_volume(struct unpacking *u, const char *path)
{
    (void)printf("Kept the volume %s. To get the backup's, stop its pods, move it away, and use "
                 "keelson restore --only volumes.\n",
                 text_printable(path));
    if (u->volumes->n_kept != NULL) {
        ++*u->volumes->n_kept;
    }
    JSON_EACH(claim, u->volumes->claims) {
        const char *inner = json_str(claim, "path");

        if (files_is_within(inner, path) && !files_exists(inner)) {
            u->lacks_inner = true;
            (void)fail("%s is missing, and can only be restored together with %s",
                       text_printable(inner), text_printable(path));
        }
    }
}

/* The current entry is the top of a volume. */
static bool begin_volume(struct unpacking *u)
{
    const char *name = textf("%s", last_part(u->entry.name));
    const char *other = yyjson_mut_get_str(kube_json_get(u->volumes->others, name));
    const char *path = other != NULL ? other : textf("%s/%s", u->volumes->folder, name);
    bool fills = u->volumes->has_no_pods && files_is_dir(path) && u->entry.type == TAR_FOLDER;
    const char *staging = textf("%s/" STAGING, fills ? path : files_parent(path));
    const char *missing = u->volumes->missing_disk != NULL ? u->volumes->missing_disk(path) : NULL;
    struct staged *s;

    if (*name == '.' ||
        (other != NULL && (!volumes_may_be_at(other) || u->entry.type != TAR_FOLDER))) {
        return tar_damaged();
    }
    if (missing != NULL) {
        return fail("cannot restore a volume: %s", text_printable(missing)) || canceled();
    }
    if (!is_staging_in_use(u, staging) && !files_remove(staging)) {
        return canceled();
    }
    if (files_exists(path) && !(fills && files_is_empty(path))) {
        keep_volume(u, path);
        return true;
    }
    /* local-path-provisioner opens its volumes to all users, and closes the folder above them. */
    if (!files_make_dir(files_parent(files_parent(path)), 0755) ||
        !files_make_dir(files_parent(path),
                        other != NULL && (u->entry.mode & S_IWOTH) != 0 ? 0700 : 0755) ||
        !files_make_dir(staging, 0700)) {
        return canceled();
    }
    s = scratch_alloc(sizeof *s);
    *s = (struct staged){u->staged,
                         path,
                         staging,
                         name,
                         fills,
                         u->entry,
                         text_from_base64(text_base64(buf_view(&u->tar->extended)))};
    u->staged = s;
    u->staging = open(staging, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return u->staging >= 0;
}

static bool unpack_all(struct unpacking *u)
{
    struct tar_entry *e = &u->entry;

    (void)tar_sum(u->tar);
    while (tar_get_entry(u->tar, e)) {
        if (text_is(e->name, VOLUMES_SUM)) {
            const char *sum = tar_sum(u->tar);

            return tar_get(u->tar, u->chunk, VOLUMES_SUM_LEN) &&
                   (memcmp(u->chunk, sum, VOLUMES_SUM_LEN) == 0 || tar_damaged()) && end_volume(u);
        }
        if (!is_inside(e->name) || (e->type == TAR_HARD_LINK && !is_inside(e->link))) {
            return tar_damaged();
        }
        if (u->volumes->folder != NULL && last_part(e->name) == e->name + strlen(VOLUMES_PREFIX) &&
            !(end_volume(u) && begin_volume(u))) {
            break;
        }
        if (!(u->staging < 0 ? copy_content(u, -1) : unpack_entry(u))) {
            break;
        }
    }
    return false;
}

static bool fill(struct unpacking *u, const struct staged *s, const char *from)
{
    int at = open(s->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = at >= 0;

    JSON_EACH(item, files_list(from)) {
        const char *name = json_str(item, "");

        ok = ok && renameat(AT_FDCWD, textf("%s/%s", from, name), at, name) == 0;
    }
    ok = ok && files_remove(s->staging) && set_attributes(u, &s->top, s->attributes, at, ".") &&
         fsync(at) == 0;
    return at >= 0 && close(at) == 0 && ok;
}

static bool publish(struct unpacking *u)
{
    for (const struct staged *s = u->staged; s != NULL; s = s->next) {
        const char *from = textf("%s/%s", s->staging, s->name);

        if (s->fills ? !fill(u, s, from) : rename(from, s->path) != 0) {
            return fail("cannot create %s: %s", s->path, strerror(errno)) || canceled();
        }
        files_sync_parent(s->path);
        (void)printf("Restored the volume %s.\n", text_printable(s->path));
    }
    if (u->n_lost > 0) {
        (void)fail("warning: %zu extended attributes or ACLs were not restored", u->n_lost);
    }
    return !u->lacks_inner || canceled();
}

bool volumes_unpack(struct tar *t, const struct volumes *v)
{
    struct unpacking u = {.tar = t, .volumes = v, .staging = -1};
    bool ok = unpack_all(&u) && publish(&u);
    int err = errno;

    if (u.staging >= 0) {
        (void)close(u.staging);
    }
    for (const struct staged *s = u.staged; s != NULL; s = s->next) {
        (void)files_remove(s->staging);
    }
    errno = err;
    return ok;
}
