#include "cluster/backup/place.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cluster/backup/tar.h"
#include "cluster/script/files.h"

enum { CHECK_BYTES = 16 << 20, RESERVE_BYTES = 100 << 20 };

bool place_names_backup(const char *name)
{
    const char *end = strrchr(name, '.');

    return end != NULL && json_has(jsonf("[\".tar\",\".age\",\".gz\",\".tgz\"]"), end);
}

bool place_is_folder(const char *path)
{
    return view_ends_with(view_str(path), "/") ||
           (place_is_s3(path) ? strchr(path + strlen(S3_SCHEME), '/') == NULL : files_is_dir(path));
}

const char *place_folder(const char *path)
{
    return view_ends_with(view_str(path), "/") ? path : textf("%s/", path);
}

yyjson_mut_val *place_list(const struct s3 *s3, const char *folder, const char *start)
{
    yyjson_mut_val *names = jsonf("[]");

    if (s3 != NULL) {
        return s3_list(s3, folder, start);
    }
    if (access(folder, R_OK) != 0) {
        (void)fail("cannot read the folder %s: %s; mount or create it", folder, strerror(errno));
        return NULL;
    }
    JSON_EACH(name, files_list(folder)) {
        if (view_starts_with(kube_json_str(name), start)) {
            json_push(names, json_str(name, ""));
        }
    }
    return names;
}

struct summed_file {
    struct tar sum;
    uint64_t size;
};

/* Volumes could fill a disk that the store needs too. */
static ssize_t summed_write(void *cookie, const char *data, size_t len)
{
    struct summed_file *f = cookie;
    struct statvfs disk;

    f->size += len;
    if (f->size >= CHECK_BYTES && f->size % CHECK_BYTES < len &&
        fstatvfs(fileno(f->sum.file), &disk) == 0 && disk.f_blocks > 0 &&
        disk.f_bavail * disk.f_frsize < RESERVE_BYTES) {
        errno = ENOSPC;
        return 0;
    }
    return tar_put(&f->sum, data, len) ? (ssize_t)len : 0;
}

static bool read_back(struct summed_file *f)
{
    const char *written = tar_sum(&f->sum);
    FILE *file = f->sum.file;
    bool ok = fflush(file) == 0 && fsync(fileno(file)) == 0 && fseek(file, 0, SEEK_SET) == 0;
    char chunk[TAR_CHUNK_BYTES];

    (void)posix_fadvise(fileno(file), 0, 0, POSIX_FADV_DONTNEED); /* so that the disk is read */
    for (uint64_t left = f->size, len; ok && left > 0; left -= len) {
        len = left < sizeof chunk ? left : sizeof chunk;
        ok = tar_get(&f->sum, chunk, len);
    }
    if (ok && !text_is(written, tar_sum(&f->sum))) {
        errno = EIO;
        return false;
    }
    return ok;
}

static bool write_file(const char *path, s3_content_fn *content, const void *argument)
{
    char *part = (char *)(uintptr_t)textf("%s" PLACE_UNFINISHED "XXXXXX", path);
    int fd = mkostemp(part, O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w+");
    struct summed_file f = {0};
    FILE *to =
        file == NULL ? NULL : fopencookie(&f, "w", (cookie_io_functions_t){.write = summed_write});
    bool ok;

    if (to == NULL) {
        return fail("cannot create %s: %s", path, strerror(errno));
    }
    f.sum = tar_open(file);
    ok = content(to, argument) &&
         ((fflush(to) == 0 && ferror(to) == 0 && read_back(&f) && rename(part, path) == 0) ||
          fail("cannot write %s: %s", path, strerror(errno)));
    (void)fclose(to);
    (void)fclose(file);
    tar_close(&f.sum);
    (void)unlink(part);
    files_sync_parent(path);
    return ok;
}

bool place_write(const struct s3 *s3,
                 const char *path,
                 uint64_t expected_bytes,
                 s3_content_fn *content,
                 const void *argument)
{
    const char *name = basename(path);
    yyjson_mut_val *names =
        s3 == NULL ? NULL : s3_list(s3, text_of(view_between(path, name)), name);

    if (s3 == NULL ? files_exists(path) : json_has(names, name)) {
        return fail("%s exists already; name a new file", path);
    }
    return s3 == NULL ? write_file(path, content, argument)
                      : names != NULL && s3_write(s3, path, expected_bytes, content, argument);
}

FILE *place_read(const struct s3 *s3, const char *path)
{
    return s3 != NULL ? s3_read(s3, path) : fopen(path, "re");
}

bool place_remove(const struct s3 *s3, const char *path)
{
    return s3 != NULL ? s3_remove(s3, path)
                      : unlink(path) == 0 || fail("cannot remove %s: %s", path, strerror(errno));
}
