/* The C library's functions for files and mounts, replaced at link time. A process on a simulated
 * machine sees that machine's files; all other callers reach the real functions. */
#undef _FORTIFY_SOURCE /* its overloads have no single type */

#include <dirent.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <linux/openat2.h>
#include <mntent.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/tree.h"
#include "base/view.h"
#include "machine_int.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */

SIM_REPLACES(access);
SIM_REPLACES(chmod);
SIM_REPLACES(chown);
SIM_REPLACES(close);
SIM_REPLACES(closedir);
SIM_REPLACES(dirfd);
SIM_REPLACES(fchmod);
SIM_REPLACES(fchown);
SIM_REPLACES(fchownat);
SIM_REPLACES(fdopendir);
SIM_REPLACES(fopen);
SIM_REPLACES(fstat);
SIM_REPLACES(fstatat);
SIM_REPLACES(fsync);
SIM_REPLACES(ftruncate);
SIM_REPLACES(fts_close);
SIM_REPLACES(fts_open);
SIM_REPLACES(fts_read);
SIM_REPLACES(lseek);
SIM_REPLACES(lstat);
SIM_REPLACES(mkdir);
SIM_REPLACES(mkdirat);
SIM_REPLACES(mknod);
SIM_REPLACES(mount);
SIM_REPLACES(open);
SIM_REPLACES(openat);
SIM_REPLACES(opendir);
SIM_REPLACES(read);
SIM_REPLACES(readdir);
SIM_REPLACES(readlink);
SIM_REPLACES(readlinkat);
SIM_REPLACES(realpath);
SIM_REPLACES(remove);
SIM_REPLACES(rename);
SIM_REPLACES(renameat);
SIM_REPLACES(rewinddir);
SIM_REPLACES(rmdir);
SIM_REPLACES(setmntent);
SIM_REPLACES(stat);
SIM_REPLACES(statvfs);
SIM_REPLACES(statx);
SIM_REPLACES(symlink);
SIM_REPLACES(symlinkat);
SIM_REPLACES(syscall);
SIM_REPLACES(umount2);
SIM_REPLACES(tree_measure);
SIM_REPLACES(unlink);
SIM_REPLACES(unlinkat);
SIM_REPLACES(write);

#define OWN_DESCRIPTORS "/proc/self/fd/"

enum { FIRST_FD = 1 << 24, OPEN_MAX = 128, BLOCK_BYTES = 4096, DISK_BLOCKS = 25 << 20 };

/* It also serves as a DIR and as an FTS. */
struct descriptor {
    struct sim_file *file; /* NULL: free */
    size_t at;             /* in the file, or in `listed` */
    struct buf listed;     /* pointers to files */
    struct dirent entry;
};

/* The kubelet keeps no file open between two turns, so the machines can share these. */
static struct descriptor descriptors[OPEN_MAX];

/* NULL: the real machine. */
static struct sim_files *files(void)
{
    const struct sim_process *process = sim_current();

    return process != NULL && process->machine != NULL ? &process->machine->files : NULL;
}

static struct descriptor *descriptor_of(int fd)
{
    kvs_assert(fd >= FIRST_FD && fd < FIRST_FD + OPEN_MAX);
    kvs_assert(descriptors[fd - FIRST_FD].file != NULL);
    return &descriptors[fd - FIRST_FD];
}

static struct sim_place locate(int at, const char *path, int flags)
{
    struct sim_file *from = at == AT_FDCWD ? files()->root : descriptor_of(at)->file;

    if (strncmp(path, OWN_DESCRIPTORS, strlen(OWN_DESCRIPTORS)) == 0) {
        return locate((int)strtol(path + strlen(OWN_DESCRIPTORS), NULL, 10), "", AT_EMPTY_PATH);
    }
    if (path[0] == '\0' && (flags & AT_EMPTY_PATH) == 0) {
        from = NULL;
    }
    return sim_files_walk(files(), from, path, (flags & AT_SYMLINK_NOFOLLOW) == 0);
}

static struct sim_file *find(const char *path)
{
    return locate(AT_FDCWD, path, 0).file;
}

/* --- descriptors ------------------------------------------------------------------------------ */

static int open_file(int at, const char *path, int flags, mode_t mode)
{
    struct sim_place place;
    struct sim_file *file;

    if (files() == NULL) {
        return __real_openat(at, path, flags, mode);
    }
    place = locate(at, path, (flags & (O_NOFOLLOW | O_EXCL)) != 0 ? AT_SYMLINK_NOFOLLOW : 0);
    file = place.file;
    if ((flags & O_CREAT) != 0 && (file == NULL || (flags & O_EXCL) != 0)) {
        file = sim_files_make(files(), place, S_IFREG | mode);
    }
    if (file == NULL) {
        return -1;
    }
    if ((flags & O_DIRECTORY) != 0 && !S_ISDIR(file->mode)) {
        return sim_errno(ENOTDIR);
    }
    if ((flags & O_PATH) == 0 && S_ISLNK(file->mode)) {
        return sim_errno(ELOOP);
    }
    if ((flags & O_ACCMODE) != O_RDONLY && S_ISDIR(file->mode)) {
        return sim_errno(EISDIR);
    }
    if ((flags & O_TRUNC) != 0) {
        sim_files_resize(files(), file, 0);
    }
    for (int i = 0; i < OPEN_MAX; i++) {
        if (descriptors[i].file == NULL) {
            descriptors[i].file = file;
            descriptors[i].at = (flags & O_APPEND) != 0 ? file->size : 0;
            return FIRST_FD + i;
        }
    }
    sim_fail("descriptor-leak", "no descriptor is left for %s", path);
}

static bool has_mode(int flags)
{
    return (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
}

int __wrap_openat(int at, const char *path, int flags, ...)
{
    va_list args;
    mode_t mode;

    va_start(args, flags);
    mode = has_mode(flags) ? va_arg(args, mode_t) : 0;
    va_end(args);
    return open_file(at, path, flags, mode);
}

int __wrap_open(const char *path, int flags, ...)
{
    va_list args;
    mode_t mode;

    va_start(args, flags);
    mode = has_mode(flags) ? va_arg(args, mode_t) : 0;
    va_end(args);
    return open_file(AT_FDCWD, path, flags, mode);
}

/* For openat2. Simulated containers make no links, so no path leads out of a volume. Like the real
 * function, this reads six arguments however many there are. */
__attribute__((no_sanitize("address"))) long __wrap_syscall(long number, ...)
{
    va_list args;
    long a[6];

    va_start(args, number);
    if (number == SYS_openat2 && files() != NULL) {
        int at = va_arg(args, int);
        const char *path = va_arg(args, const char *);
        const struct open_how *how = va_arg(args, const struct open_how *);

        va_end(args);
        return open_file(at, path, (int)how->flags, (mode_t)how->mode);
    }
    for (size_t i = 0; i < ARRAY_LEN(a); i++) {
        a[i] = va_arg(args, long);
    }
    va_end(args);
    return __real_syscall(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

int __wrap_close(int fd)
{
    if (fd < FIRST_FD) {
        return __real_close(fd);
    }
    descriptor_of(fd)->file = NULL;
    return 0;
}

static size_t copy_out(const struct sim_file *file, size_t at, void *to, size_t most)
{
    size_t left = at < file->size ? file->size - at : 0;
    size_t n = left < most ? left : most;

    if (n > 0) {
        memcpy(to, file->data + at, n);
    }
    return n;
}

ssize_t __wrap_read(int fd, void *to, size_t most)
{
    struct descriptor *d;
    size_t n;

    if (fd < FIRST_FD) {
        return __real_read(fd, to, most);
    }
    d = descriptor_of(fd);
    n = copy_out(d->file, d->at, to, most);
    d->at += n;
    return S_ISDIR(d->file->mode) ? sim_errno(EISDIR) : (ssize_t)n;
}

ssize_t __wrap_write(int fd, const void *data, size_t n)
{
    struct descriptor *d;

    if (fd < FIRST_FD) {
        return __real_write(fd, data, n);
    }
    d = descriptor_of(fd);
    sim_files_write(files(), d->file, d->at, view_make(data, n));
    d->at += n;
    return (ssize_t)n;
}

off_t __wrap_lseek(int fd, off_t offset, int whence)
{
    struct descriptor *d;

    if (fd < FIRST_FD) {
        return __real_lseek(fd, offset, whence);
    }
    d = descriptor_of(fd);
    offset += (off_t)(whence == SEEK_END ? d->file->size : whence == SEEK_CUR ? d->at : 0);
    if (offset < 0) {
        return sim_errno(EINVAL);
    }
    d->at = (size_t)offset;
    return offset;
}

int __wrap_ftruncate(int fd, off_t size)
{
    if (fd < FIRST_FD) {
        return __real_ftruncate(fd, size);
    }
    sim_files_resize(files(), descriptor_of(fd)->file, (size_t)size);
    return 0;
}

int __wrap_fsync(int fd)
{
    return fd < FIRST_FD ? __real_fsync(fd) : 0;
}

static FILE *open_text(struct kvs_view text)
{
    return fmemopen((void *)(text.len > 0 ? text.data : ""), text.len, "r");
}

FILE *__wrap_fopen(const char *path, const char *mode)
{
    const struct sim_file *file;

    if (files() == NULL) {
        return __real_fopen(path, mode);
    }
    kvs_assert(mode[0] == 'r');
    if (strcmp(path, "/proc/self/mountinfo") == 0) {
        return open_text(sim_files_mount_table(files(), true));
    }
    file = find(path);
    return file != NULL ? open_text(view_make(file->data, file->size)) : NULL;
}

/* --- attributes ------------------------------------------------------------------------------- */

static int describe(const struct sim_file *file, struct stat *to)
{
    if (file == NULL) {
        return -1;
    }
    *to =
        (struct stat){.st_dev = sim_file_device(file),
                      .st_ino = file->number,
                      .st_mode = file->mode,
                      .st_nlink = 1,
                      .st_uid = file->owner,
                      .st_gid = file->group,
                      .st_size = (off_t)file->size,
                      .st_blocks = (blkcnt_t)(file->size / BLOCK_BYTES + 1) * (BLOCK_BYTES / 512)};
    return 0;
}

int __wrap_fstatat(int at, const char *path, struct stat *to, int flags)
{
    return files() == NULL ? __real_fstatat(at, path, to, flags)
                           : describe(locate(at, path, flags).file, to);
}

int __wrap_stat(const char *path, struct stat *to)
{
    return __wrap_fstatat(AT_FDCWD, path, to, 0);
}

int __wrap_lstat(const char *path, struct stat *to)
{
    return __wrap_fstatat(AT_FDCWD, path, to, AT_SYMLINK_NOFOLLOW);
}

int __wrap_fstat(int fd, struct stat *to)
{
    return fd < FIRST_FD ? __real_fstat(fd, to) : describe(descriptor_of(fd)->file, to);
}

int __wrap_statx(int at, const char *path, int flags, unsigned mask, struct statx *to)
{
    const struct sim_file *file;

    if (files() == NULL) {
        return __real_statx(at, path, flags, mask, to);
    }
    file = locate(at, path, flags).file;
    if (file == NULL) {
        return -1;
    }
    *to = (struct statx){.stx_mask = STATX_TYPE | STATX_MODE,
                         .stx_mode = (uint16_t)file->mode,
                         .stx_attributes = sim_file_is_mount(file) ? STATX_ATTR_MOUNT_ROOT : 0};
    return 0;
}

int __wrap_access(const char *path, int how)
{
    if (files() == NULL) {
        return __real_access(path, how);
    }
    return find(path) != NULL ? 0 : -1;
}

int __wrap_statvfs(const char *path, struct statvfs *to)
{
    if (files() == NULL) {
        return __real_statvfs(path, to);
    }
    *to = (struct statvfs){.f_bsize = BLOCK_BYTES,
                           .f_frsize = BLOCK_BYTES,
                           .f_blocks = DISK_BLOCKS,
                           .f_bfree = DISK_BLOCKS / 2,
                           .f_bavail = DISK_BLOCKS / 2,
                           .f_files = DISK_BLOCKS,
                           .f_ffree = DISK_BLOCKS / 2};
    return find(path) != NULL ? 0 : -1;
}

static int set_mode(struct sim_file *file, mode_t mode)
{
    if (file == NULL) {
        return -1;
    }
    file->mode = (file->mode & S_IFMT) | (mode & 07777);
    return 0;
}

int __wrap_chmod(const char *path, mode_t mode)
{
    return files() == NULL ? __real_chmod(path, mode) : set_mode(find(path), mode);
}

int __wrap_fchmod(int fd, mode_t mode)
{
    return fd < FIRST_FD ? __real_fchmod(fd, mode) : set_mode(descriptor_of(fd)->file, mode);
}

int __wrap_fchownat(int at, const char *path, uid_t owner, gid_t group, int flags)
{
    struct sim_file *file;

    if (files() == NULL) {
        return __real_fchownat(at, path, owner, group, flags);
    }
    file = locate(at, path, flags).file;
    if (file == NULL) {
        return -1;
    }
    file->owner = owner != (uid_t)-1 ? owner : file->owner;
    file->group = group != (gid_t)-1 ? group : file->group;
    return 0;
}

int __wrap_chown(const char *path, uid_t owner, gid_t group)
{
    return __wrap_fchownat(AT_FDCWD, path, owner, group, 0);
}

int __wrap_fchown(int fd, uid_t owner, gid_t group)
{
    return __wrap_fchownat(fd, "", owner, group, AT_EMPTY_PATH);
}

/* --- names ------------------------------------------------------------------------------------ */

static int make(int at, const char *path, mode_t mode, const char *contents)
{
    struct sim_file *file = sim_files_make(files(), locate(at, path, AT_SYMLINK_NOFOLLOW), mode);

    if (file == NULL) {
        return -1;
    }
    sim_files_write(files(), file, 0, view_str(contents));
    return 0;
}

int __wrap_mkdirat(int at, const char *path, mode_t mode)
{
    return files() == NULL ? __real_mkdirat(at, path, mode) : make(at, path, S_IFDIR | mode, "");
}

int __wrap_mkdir(const char *path, mode_t mode)
{
    return __wrap_mkdirat(AT_FDCWD, path, mode);
}

int __wrap_mknod(const char *path, mode_t mode, dev_t device)
{
    return files() == NULL ? __real_mknod(path, mode, device) : make(AT_FDCWD, path, mode, "");
}

int __wrap_symlinkat(const char *target, int at, const char *path)
{
    return files() == NULL ? __real_symlinkat(target, at, path)
                           : make(at, path, S_IFLNK | 0777, target);
}

int __wrap_symlink(const char *target, const char *path)
{
    return __wrap_symlinkat(target, AT_FDCWD, path);
}

ssize_t __wrap_readlinkat(int at, const char *path, char *to, size_t most)
{
    const struct sim_file *file;

    if (files() == NULL) {
        return __real_readlinkat(at, path, to, most);
    }
    file = locate(at, path, AT_SYMLINK_NOFOLLOW).file;
    if (file == NULL) {
        return -1;
    }
    return S_ISLNK(file->mode) ? (ssize_t)copy_out(file, 0, to, most) : sim_errno(EINVAL);
}

ssize_t __wrap_readlink(const char *path, char *to, size_t most)
{
    return __wrap_readlinkat(AT_FDCWD, path, to, most);
}

char *__wrap_realpath(const char *path, char *to)
{
    static struct buf real;
    const struct sim_file *file;

    if (files() == NULL) {
        return __real_realpath(path, to);
    }
    file = find(path);
    if (file == NULL) {
        return NULL;
    }
    buf_clear(&real);
    sim_files_path(file, &real);
    buf_append_u8(&real, 0);
    kvs_assert(to != NULL && real.len <= PATH_MAX);
    return memcpy(to, real.data, real.len);
}

int __wrap_unlinkat(int at, const char *path, int flags)
{
    if (files() == NULL) {
        return __real_unlinkat(at, path, flags);
    }
    return sim_files_remove(locate(at, path, AT_SYMLINK_NOFOLLOW).file, flags == AT_REMOVEDIR);
}

int __wrap_unlink(const char *path)
{
    return __wrap_unlinkat(AT_FDCWD, path, 0);
}

int __wrap_rmdir(const char *path)
{
    return __wrap_unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int __wrap_remove(const char *path)
{
    int result = __wrap_unlink(path);

    return result != 0 && errno == EISDIR ? __wrap_rmdir(path) : result;
}

int __wrap_renameat(int from_at, const char *from, int to_at, const char *to)
{
    if (files() == NULL) {
        return __real_renameat(from_at, from, to_at, to);
    }
    return sim_files_rename(files(), locate(from_at, from, AT_SYMLINK_NOFOLLOW).file,
                            locate(to_at, to, AT_SYMLINK_NOFOLLOW));
}

int __wrap_rename(const char *from, const char *to)
{
    return __wrap_renameat(AT_FDCWD, from, AT_FDCWD, to);
}

/* --- directories ------------------------------------------------------------------------------ */

static void list_children(const struct sim_file *folder, bool deep, struct buf *to)
{
    for (const struct sim_file *file = folder->children; file != NULL; file = file->sibling) {
        buf_append(to, (const void *)&file, sizeof(void *));
        if (deep && file->cover == NULL) {
            list_children(file, true, to);
        }
    }
}

static const struct sim_file *next_listed(struct descriptor *d)
{
    const struct sim_file *file = NULL;

    if (d->at < d->listed.len) {
        memcpy((void *)&file, d->listed.data + d->at, sizeof(void *));
        d->at += sizeof(void *);
    }
    return file;
}

void __wrap_rewinddir(DIR *dir)
{
    struct descriptor *d = (void *)dir;

    if (files() == NULL) {
        __real_rewinddir(dir);
        return;
    }
    d->at = 0;
    buf_clear(&d->listed);
    list_children(d->file, false, &d->listed);
}

DIR *__wrap_fdopendir(int fd)
{
    if (fd < FIRST_FD) {
        return __real_fdopendir(fd);
    }
    __wrap_rewinddir((void *)descriptor_of(fd));
    return (void *)descriptor_of(fd);
}

DIR *__wrap_opendir(const char *path)
{
    int fd = open_file(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);

    return fd >= 0 ? __wrap_fdopendir(fd) : NULL;
}

struct dirent *__wrap_readdir(DIR *dir)
{
    struct descriptor *d = (void *)dir;
    const struct sim_file *file;

    if (files() == NULL) {
        return __real_readdir(dir);
    }
    file = next_listed(d);
    if (file == NULL) {
        return NULL;
    }
    kvs_assert(file->name_len < sizeof d->entry.d_name);
    d->entry.d_ino = file->number;
    d->entry.d_type = (unsigned char)IFTODT(file->mode);
    memcpy(d->entry.d_name, file->name, file->name_len + 1);
    return &d->entry;
}

int __wrap_dirfd(DIR *dir)
{
    const struct descriptor *d = (void *)dir;

    return files() == NULL ? __real_dirfd(dir) : FIRST_FD + (int)(d - descriptors);
}

int __wrap_closedir(DIR *dir)
{
    return files() == NULL ? __real_closedir(dir) : __wrap_close(__wrap_dirfd(dir));
}

/* The kubelet only counts and measures with it, so entries have no paths. */
FTS *__wrap_fts_open(char *const *roots,
                     int options,
                     int (*order)(const FTSENT **, const FTSENT **))
{
    struct descriptor *d;
    int fd;

    if (files() == NULL) {
        return __real_fts_open(roots, options, order);
    }
    fd = open_file(AT_FDCWD, roots[0], O_PATH, 0);
    if (fd < 0) {
        return NULL;
    }
    d = descriptor_of(fd);
    buf_clear(&d->listed);
    buf_append(&d->listed, (const void *)&d->file, sizeof(void *));
    list_children(d->file, true, &d->listed);
    return (void *)d;
}

FTSENT *__wrap_fts_read(FTS *tree)
{
    static struct stat st;
    static FTSENT entry = {.fts_statp = &st};

    if (files() == NULL) {
        return __real_fts_read(tree);
    }
    if (describe(next_listed((void *)tree), &st) != 0) {
        return NULL;
    }
    entry.fts_info = S_ISDIR(st.st_mode) ? FTS_D : FTS_F;
    return &entry;
}

int __wrap_fts_close(FTS *tree)
{
    return files() == NULL ? __real_fts_close(tree) : __wrap_closedir((void *)tree);
}

/* Simulated descriptors cannot be duplicated, as the real function does. */
struct tree_usage __wrap_tree_measure(const char *path)
{
    char *const roots[] = {(char *)(uintptr_t)path, NULL};
    struct tree_usage usage = {0};
    const FTSENT *entry;
    FTS *tree;

    kvs_assert(files() != NULL);
    tree = __wrap_fts_open(roots, FTS_PHYSICAL, NULL);
    if (tree != NULL) {
        for (; (entry = __wrap_fts_read(tree)) != NULL; usage.inodes++) {
            usage.bytes += (uint64_t)entry->fts_statp->st_blocks * S_BLKSIZE;
        }
        (void)__wrap_fts_close(tree);
    }
    return usage;
}

/* --- mounts: these never reach the real machine ----------------------------------------------- */

int __wrap_mount(const char *source,
                 const char *target,
                 const char *type,
                 unsigned long flags,
                 const void *options)
{
    const struct sim_file *from;
    struct sim_file *point;

    (void)type;
    (void)options;
    kvs_assert(files() != NULL);
    point = find(target);
    if (source == NULL || (flags & MS_REMOUNT) != 0) {
        return sim_file_is_mount(point) ? 0 : sim_errno(EINVAL);
    }
    from = (flags & MS_BIND) != 0 ? find(source) : files()->root;
    if (point == NULL || from == NULL) {
        return -1;
    }
    if (S_ISDIR(point->mode) != S_ISDIR(from->mode)) {
        return sim_errno(ENOTDIR);
    }
    if (sim_machine_refuses_mount(sim_current()->machine, "mount", target)) {
        return sim_errno(EIO);
    }
    if ((flags & MS_BIND) != 0) {
        sim_files_mount(files(), point, SIM_BIND)->device = sim_file_device(from);
    } else {
        (void)sim_files_mount(files(), point, SIM_TMPFS);
    }
    return 0;
}

int __wrap_umount2(const char *target, int flags)
{
    struct sim_file *root;

    (void)flags;
    kvs_assert(files() != NULL);
    root = find(target);
    if (!sim_file_is_mount(root)) {
        return sim_errno(root == NULL ? ENOENT : EINVAL);
    }
    if (sim_machine_refuses_mount(sim_current()->machine, "unmount", target)) {
        return sim_errno(EBUSY);
    }
    sim_files_unmount(files(), root->mount);
    return 0;
}

FILE *__wrap_setmntent(const char *path, const char *mode)
{
    return files() == NULL ? __real_setmntent(path, mode)
                           : open_text(sim_files_mount_table(files(), false));
}

/* --- the names that _FORTIFY_SOURCE uses ------------------------------------------------------ */

int __wrap___open_2(const char *path, int flags);
int __wrap___openat_2(int at, const char *path, int flags);
ssize_t __wrap___read_chk(int fd, void *to, size_t most, size_t room);
ssize_t __wrap___readlink_chk(const char *path, char *to, size_t most, size_t room);
ssize_t __wrap___readlinkat_chk(int at, const char *path, char *to, size_t most, size_t room);
char *__wrap___realpath_chk(const char *path, char *to, size_t room);

int __wrap___open_2(const char *path, int flags)
{
    return open_file(AT_FDCWD, path, flags, 0);
}

int __wrap___openat_2(int at, const char *path, int flags)
{
    return open_file(at, path, flags, 0);
}

ssize_t __wrap___read_chk(int fd, void *to, size_t most, size_t room)
{
    kvs_assert(most <= room);
    return __wrap_read(fd, to, most);
}

ssize_t __wrap___readlink_chk(const char *path, char *to, size_t most, size_t room)
{
    return __wrap___readlinkat_chk(AT_FDCWD, path, to, most, room);
}

ssize_t __wrap___readlinkat_chk(int at, const char *path, char *to, size_t most, size_t room)
{
    kvs_assert(most <= room);
    return __wrap_readlinkat(at, path, to, most);
}

char *__wrap___realpath_chk(const char *path, char *to, size_t room)
{
    kvs_assert(room >= PATH_MAX);
    return __wrap_realpath(path, to);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
