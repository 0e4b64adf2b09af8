#include "cluster/installed/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "cluster/installed/archive.h"
#include "cluster/installed/keys.h"
#include "cluster/installed/settings.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define WORK       HOST_GENERATED "/backup"
#define SNAPSHOT   WORK "/store.db"
#define TIME_STAMP "%Y%m%dT%H%M%SZ"

enum { FILES_BYTES_MAX = ARCHIVE_STATE_BYTES_MAX / 2, RESERVE_MB = 100 };

static yyjson_mut_val *user_files(void)
{
    yyjson_mut_val *files = jsonf("{}");
    off_t total = 0;

    JSON_EACH(name, files_tree(HOST_ETC)) {
        const char *path = textf(HOST_ETC "/%s", json_str(name, ""));
        struct kvs_view content;
        struct stat info;

        total += stat(path, &info) == 0 ? info.st_size : 0;
        if (total > FILES_BYTES_MAX) {
            (void)fail("the files in " HOST_ETC " are too large for a backup; the limit is %d MiB",
                       FILES_BYTES_MAX >> 20);
            return NULL;
        }
        content = files_read(path);
        if (content.data == NULL) {
            (void)fail("cannot read %s: %s", path, strerror(errno));
            return NULL;
        }
        if (!text_is(path, HOST_ADMIN)) {
            json_set_str(files, json_str(name, ""), text_base64(content));
        }
    }
    return files;
}

/* A backup that fills the disk would stop the store. */
static bool has_room(void)
{
    struct statvfs disk;
    struct stat data;
    unsigned long long needed_mb;

    if (stat(HOST_STORE "/store/data.mdb", &data) != 0 || statvfs(HOST_DATA, &disk) != 0) {
        return true;
    }
    needed_mb = (2 * (unsigned long long)data.st_blocks * 512 >> 20) + RESERVE_MB;
    return (unsigned long long)disk.f_bavail * disk.f_frsize >> 20 >= needed_mb ||
           fail("no backup was taken: it needs %llu MB of free space in " HOST_DATA, needed_mb);
}

static bool take_snapshot(void)
{
    const char *kvctl = host_program("kvctl");

    /* Settings for etcdctl in the user's shell would conflict with the flags. */
    return files_remove(WORK) && files_make_dir(WORK, 0700) && has_room() &&
           run_without_variables(ARGS(
               kvctl, ("--endpoints=https://127.0.0.1:" HOST_STORE_PORT),
               ("--cacert=" HOST_PKI "/store-ca.crt"), ("--cert=" HOST_PKI "/store-client.pem"),
               ("--key=" HOST_PKI "/store-client.pem"), "snapshot", "save", (SNAPSHOT))) &&
           run_without_variables(ARGS(kvctl, "snapshot", "status", (SNAPSHOT)));
}

static bool write_new(const char *path, const char *state)
{
    char *part = (char *)(uintptr_t)textf("%s.XXXXXX", path);
    int fd = mkostemp(part, O_CLOEXEC);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    bool ok;

    if (file == NULL) {
        return fail("cannot create %s: %s", path, strerror(errno));
    }
    ok = archive_write(file, path, state, SNAPSHOT) &&
         (fsync(fd) == 0 || fail("cannot write %s: %s", path, strerror(errno)));
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* so that it is read from the disk */
    (void)fclose(file);
    ok = ok && archive_read(part, NULL) != NULL &&
         (rename(part, path) == 0 || fail("cannot create %s: %s", path, strerror(errno)));
    (void)unlink(part);
    return ok;
}

bool backup_write(const struct host *h, const char *path)
{
    yyjson_mut_val *keys = keys_load();
    yyjson_mut_val *files = keys == NULL ? NULL : user_files();
    yyjson_mut_val *state = jsonf("{\"format\":1,\"created\":\"%s\"}", text_time(time(NULL)));
    bool ok;

    if (files_exists(path)) {
        return fail("%s exists already; name a new file", path);
    }
    if (files == NULL) {
        return false;
    }
    json_set(state, "cluster", h->cluster);
    json_set(state, "keys", keys);
    json_set(state, "files", files);
    if (text_is(json_text(state), "null")) {
        return fail("a file in " HOST_ETC " has a name that is not UTF-8; rename it");
    }
    ok = take_snapshot() && write_new(path, json_text(state));
    return files_remove(WORK) && ok;
}

/* 0 unless `name` is KIND-TIME.tar. */
static int64_t time_of(const char *name, const char *kind)
{
    struct tm parts = {0};
    const char *rest = strptime(name, textf("%s-%s.tar", kind, TIME_STAMP), &parts);

    return rest != NULL && *rest == '\0' ? timegm(&parts) : 0;
}

static const char *path_of(const char *kind, time_t at)
{
    char stamp[32] = "";
    struct tm parts;

    (void)strftime(stamp, sizeof stamp, TIME_STAMP, gmtime_r(&at, &parts));
    return textf(HOST_BACKUPS "/%s-%s.tar", kind, stamp);
}

static void prune(const struct host *h, const char *kind, const char *newest)
{
    int64_t keep = kube_json_get_int(kube_json_get(h->cluster, "backup"), "keep", 1) - 1;
    yyjson_mut_val *names = files_list(HOST_BACKUPS);
    yyjson_mut_val *last;

    while ((last = yyjson_mut_arr_remove_last(names)) != NULL) {
        const char *name = json_str(last, "");
        const char *path = textf(HOST_BACKUPS "/%s", name);

        if (time_of(name, kind) != 0 && !text_is(path, newest) && keep-- <= 0) {
            (void)files_remove(path);
        }
    }
}

/* With the machine's ID, so that a cluster never prunes the backups of an earlier one. */
static const char *own_kind(const struct host *h, const char *kind)
{
    return textf("%s-%.8s", kind, json_str(h->machine, "id"));
}

const char *backup_write_kind(const struct host *h, const char *purpose, bool prunes)
{
    const char *kind = own_kind(h, purpose);
    time_t at = time(NULL);
    const char *path = path_of(kind, at);

    while (files_exists(path)) {
        path = path_of(kind, ++at);
    }
    if (!files_make_dir(HOST_BACKUPS, 0700) || !backup_write(h, path)) {
        return NULL;
    }
    if (prunes) {
        prune(h, kind, path);
    }
    return path;
}

int64_t backup_last_scheduled_s(const struct host *h)
{
    int64_t last = 0;

    JSON_EACH(name, files_list(HOST_BACKUPS)) {
        int64_t at = time_of(json_str(name, ""), own_kind(h, "scheduled"));

        if (at > last && at <= time(NULL)) { /* the clock may have been wrong */
            last = at;
        }
    }
    return last;
}

bool backup_if_due(const struct host *h)
{
    int64_t interval_s = settings_backup_interval_s(h->cluster);

    return interval_s == 0 || backup_last_scheduled_s(h) / interval_s == time(NULL) / interval_s ||
           backup_write_kind(h, "scheduled", true) != NULL;
}
