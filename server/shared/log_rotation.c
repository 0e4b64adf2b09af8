#include "shared/log_rotation.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "flags/flags.h"
#include "gzip/file.h"
#include "yaml/events.h"

enum {
    MEGABYTE = 1024 * 1024,
    DAY_SECONDS = 86400,
    STAMP_LEN = 23,
    BACKUP_PATH_MAX = LOG_PATH_MAX + 258
};

/* --- settings --------------------------------------------------------------------------------- */

static int parse_fail(const char *json, struct kvs_error *ret_error)
{
    return error_set(ret_error, KVS_E_INVALID,
                     "--log-rotation-config-json must be like {\"maxsize\": 100, \"maxage\": 0, "
                     "\"maxbackups\": 0, \"localtime\": false, \"compress\": false}, not %s",
                     json);
}

static int parse_member(const struct flag *members, size_t n, const char *name, const char *value)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(members[i].name, name) == 0) {
            return flag_assign(&members[i], value);
        }
    }
    return KVS_E_INVALID;
}

/* JSON is YAML, too: names and values take turns. */
static int parse_members(struct yaml_events *events, const struct flag *members, size_t n)
{
    char name[16] = "";
    bool ended = false;
    int err = 0;

    while (err == 0 && !ended) {
        yaml_event_t event;

        err = yaml_events_next(events, &event, NULL);
        if (err != 0) {
            return err;
        }
        if (event.type == YAML_SCALAR_EVENT) {
            const char *text = (const char *)event.data.scalar.value;

            if (name[0] == '\0') {
                (void)snprintf(name, sizeof name, "%s", text);
            } else {
                err = parse_member(members, n, name, text);
                name[0] = '\0';
            }
        }
        ended = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    return err != 0 || name[0] != '\0' ? KVS_E_INVALID : 0;
}

int log_rotation_parse(const char *json,
                       struct log_rotation *ret_rotation,
                       struct kvs_error *ret_error)
{
    struct log_rotation r = {0};
    unsigned megabytes = 0;
    const struct flag members[] = {
        {.name = "maxsize", .type = FLAG_UINT, .target = &megabytes},
        {.name = "maxage", .type = FLAG_UINT, .target = &r.age_days},
        {.name = "maxbackups", .type = FLAG_UINT, .target = &r.n_backups},
        {.name = "localtime", .type = FLAG_BOOL, .target = &r.local_time},
        {.name = "compress", .type = FLAG_BOOL, .target = &r.compress},
    };
    struct yaml_events events;
    int err = yaml_events_init(&events, view_str(json));

    if (err != 0) {
        return err;
    }
    err = parse_members(&events, members, ARRAY_LEN(members));
    yaml_events_fini(&events);
    if (err != 0) {
        return parse_fail(json, ret_error);
    }
    r.size_bytes = (uint64_t)(megabytes != 0 ? megabytes : 100) * MEGABYTE;
    *ret_rotation = r;
    return 0;
}

/* --- names ------------------------------------------------------------------------------------ */

/* Where the ending of a file's name begins, with its dot. */
static size_t name_stem(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *dot = strrchr(path, '.');

    return dot != NULL && dot > path && (slash == NULL || dot > slash + 1) ? (size_t)(dot - path)
                                                                           : strlen(path);
}

int log_rotation_move(const struct log_rotation *r, const char *path)
{
    char to[LOG_PATH_MAX + STAMP_LEN + 2];
    size_t stem = name_stem(path);
    struct timespec now;
    char stamp[32];
    struct tm tm;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (r->local_time) {
        (void)localtime_r(&now.tv_sec, &tm);
    } else {
        (void)gmtime_r(&now.tv_sec, &tm);
    }
    (void)strftime(stamp, sizeof stamp, "%Y-%m-%dT%H-%M-%S", &tm);
    (void)path_format(to, sizeof to, "%.*s-%s.%03ld%s", (int)stem, path, stamp,
                      now.tv_nsec / 1000000, path + stem);
    return rename(path, to) == 0 ? 0 : KVS_E_IO;
}

/* --- old files -------------------------------------------------------------------------------- */

/* "etcd-2026-12-21T17-30-00.000.log", with or without ".gz", of "etcd.log". */
static bool backup_is(const char *name, const char *base)
{
    size_t stem = name_stem(base);
    const char *end = name + stem + 1 + STAMP_LEN;
    size_t len = strlen(base + stem);

    return strlen(name) > stem + 1 + STAMP_LEN && strncmp(name, base, stem) == 0 &&
           name[stem] == '-' && strspn(name + stem + 1, "0123456789-T.") >= STAMP_LEN &&
           strncmp(end, base + stem, len) == 0 &&
           (end[len] == '\0' || strcmp(end + len, ".gz") == 0);
}

/* Times of the names, not of the files: who copies files keeps the names. */
static bool backup_is_old(const struct log_rotation *r, const char *name, size_t stem)
{
    struct tm tm = {.tm_isdst = -1};
    time_t at;

    if (r->age_days == 0 || strptime(name + stem + 1, "%Y-%m-%dT%H-%M-%S", &tm) == NULL) {
        return false;
    }
    at = r->local_time ? mktime(&tm) : timegm(&tm);
    return time(NULL) - at > (time_t)r->age_days * DAY_SECONDS;
}

void log_rotation_tidy(const struct log_rotation *r, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *base = slash == NULL ? path : slash + 1;
    char folder[LOG_PATH_MAX];
    struct dirent **names;
    unsigned kept = 0;
    int n;

    if (!path_format(folder, sizeof folder, "%.*s", slash == NULL ? 1 : (int)(slash - path + 1),
                     slash == NULL ? "." : path)) {
        return;
    }
    n = scandir(folder, &names, NULL, alphasort);
    for (int i = n - 1; i >= 0; i--) { /* the newest first */
        const char *name = names[i]->d_name;
        char whole[BACKUP_PATH_MAX];

        (void)path_format(whole, sizeof whole, "%s/%s", folder, name);
        if (backup_is(name, base)) {
            if ((r->n_backups != 0 && kept >= r->n_backups) ||
                backup_is_old(r, name, name_stem(base))) {
                (void)unlink(whole);
            } else {
                kept++;
                if (r->compress && strcmp(name + strlen(name) - 3, ".gz") != 0) {
                    (void)gzip_file(whole, true); /* retried at the next rotation */
                }
            }
        }
        free(names[i]);
    }
    if (n >= 0) {
        free(names);
    }
}
