#include "kube/object/text/zone.h"

#include <glib.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"

#define ZONE_NAME_MAX 128
#define ZONE_FOLDER   "/usr/share/zoneinfo"
#define ZONE_BUNDLED  "../share/keelson/zoneinfo" /* from the program's folder */

struct kube_zone {
    GTimeZone *zone;
};

static bool zone_exists(const char *name)
{
    const char *folder = getenv("TZDIR");
    char path[ZONE_NAME_MAX + 256];
    int n = snprintf(path, sizeof path, "%s/%s", folder != NULL ? folder : ZONE_FOLDER, name);

    return n > 0 && (size_t)n < sizeof path && access(path, R_OK) == 0;
}

/* Packages bring zones for systems that have none. */
static GTimeZone *zone_load_bundled(const char *name)
{
    char program[PATH_MAX];
    char path[PATH_MAX + sizeof ZONE_BUNDLED + ZONE_NAME_MAX];
    ssize_t len = readlink("/proc/self/exe", program, sizeof program);
    const char *end = len > 0 ? memrchr(program, '/', (size_t)len) : NULL;

    if (end == NULL) {
        return NULL;
    }
    (void)path_format(path, sizeof path, "%.*s/" ZONE_BUNDLED "/%s", (int)(end - program), program,
                      name);
    return access(path, R_OK) == 0 ? g_time_zone_new_identifier(path) : NULL;
}

/* GLib also takes offsets, POSIX rules and paths; here only files in a folder of zones count. */
static GTimeZone *zone_load(struct kvs_view name)
{
    char text[ZONE_NAME_MAX];

    if (name.len >= sizeof text || (name.len > 0 && memchr(name.data, '\0', name.len) != NULL)) {
        return NULL;
    }
    if (name.len == 0 || view_equal_str(name, "UTC")) {
        return g_time_zone_new_utc();
    }
    memcpy(text, name.data, name.len);
    text[name.len] = '\0';
    if (text[0] == '/' || text[0] == '\\' || strstr(text, "..") != NULL) {
        return NULL;
    }
    return zone_exists(text) ? g_time_zone_new_identifier(text) : zone_load_bundled(text);
}

int kube_zone_open(struct kvs_view name, struct kube_zone **ret_zone, struct buf *why)
{
    struct kube_zone *zone = kvs_calloc(1, sizeof *zone);

    if (zone == NULL) {
        return KVS_E_NOMEM;
    }
    zone->zone = zone_load(name);
    if (zone->zone == NULL) {
        if (why != NULL) {
            buf_append_str(why, "unknown time zone ");
            buf_append_view(why, name);
        }
        kvs_free(zone);
        return KVS_E_INVALID;
    }
    *ret_zone = zone;
    return 0;
}

void kube_zone_close(struct kube_zone *zone)
{
    if (zone != NULL) {
        g_time_zone_unref(zone->zone);
        kvs_free(zone);
    }
}

int32_t kube_zone_offset(const struct kube_zone *zone, int64_t seconds)
{
    gint interval;

    if (zone == NULL) {
        return 0;
    }
    interval = g_time_zone_find_interval(zone->zone, G_TIME_TYPE_UNIVERSAL, seconds);
    return interval < 0 ? 0 : g_time_zone_get_offset(zone->zone, interval);
}
