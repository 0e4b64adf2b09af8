#include "cluster/migrate/served_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "cluster/migrate/options.h"
#include "cluster/script/apart.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

#define OF_THE_KUBELET                                                                             \
    "*/kubernetes.io~empty-dir/*, */kubernetes.io~secret/*, */kubernetes.io~configmap/*, "         \
    "*/kubernetes.io~projected/*, */kubernetes.io~downward-api/*, */kubernetes.io~local-volume/*"
#define REMOTE_TYPES "nfs*, cifs, smb*, ceph, fuse, fuse.*, lustre, 9p"

enum { DEVICE_FIELD = 2, POINT_FIELD = 4, BUSY_MS = 15000, UNMOUNT_MS = 120000 };

/* The kernel writes a space as \040. */
static const char *field_of(const char *line, int index)
{
    BUF(field);

    for (int i = 0; i < index && *line != '\0'; i++) {
        line += strcspn(line, " ");
        line += *line == ' ';
    }
    for (; *line != '\0' && *line != ' '; line++) {
        bool is_escape = *line == '\\' && strspn(line + 1, "01234567") >= 3;

        buf_append_u8(&field, is_escape ? (uint8_t)strtol(textf("%.3s", line + 1), NULL, 8)
                                        : (uint8_t)*line);
        line += is_escape ? 3 : 0;
    }
    return text_take(&field).data;
}

static bool has_device(const struct served_mount *first, const char *device)
{
    while (first != NULL && !text_is(first->device, device)) {
        first = first->next;
    }
    return first != NULL;
}

static struct served_mount *push(struct served_mount *first, struct served_mount m)
{
    struct served_mount *copy = scratch_alloc(sizeof *copy);

    *copy = m;
    copy->next = first;
    return copy;
}

struct served_mount *served_mounts_find(const char *mountinfo, const char *kubelet)
{
    struct served_mount *all = NULL; /* the last one first */
    struct served_mount *volumes = NULL;
    struct served_mount *found = NULL;
    struct served_mount **end = &found;
    const char *own_device = "";

    for (const char *line; text_next_line(&mountinfo, &line);) {
        const char *type = strstr(line, " - ") != NULL ? field_of(strstr(line, " - "), 2) : "";
        struct served_mount m = {.point = field_of(line, POINT_FIELD),
                                 .pod_uid = "",
                                 .device = field_of(line, DEVICE_FIELD),
                                 .is_remote = options_match(REMOTE_TYPES, type)};
        struct kvs_view rest;

        if (files_is_within(textf("%s/pods", kubelet), m.point)) {
            own_device = m.device;
        } else if (view_cut_prefix(view_str(m.point), textf("%s/pods/", kubelet), &rest)) {
            m.pod_uid = text_of(view_make(rest.data, strcspn(rest.data, "/")));
            all = push(all, m);
            if (options_match("*/volumes/*~*/*", rest.data) &&
                !options_match(OF_THE_KUBELET, rest.data)) {
                volumes = push(volumes, m);
            }
        } else if (files_is_within(m.point, textf("%s/plugins", kubelet))) {
            all = push(all, m);
        }
    }
    /* The device finds the mounts for subPath, and where the driver has staged the volume. */
    for (const struct served_mount *m = all; m != NULL; m = m->next) {
        if (has_device(volumes, m->device) && !text_is(m->device, own_device) &&
            !options_match(OF_THE_KUBELET, m->point)) {
            *end = push(NULL, *m);
            end = &(*end)->next;
        }
    }
    return found;
}

/* A pod that has all of the machine's mounts can keep the file system alive, so the unmount alone
 * might write nothing. The kernel has no event for the end of EBUSY. */
static const char *unmount_now(void *ctx)
{
    const char *point = ctx;
    int fd = open(point, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    struct deadline deadline;

    if (fd >= 0) {
        (void)syncfs(fd);
        (void)close(fd);
    }
    deadline = deadline_in(BUSY_MS);
    while (umount2(point, UMOUNT_NOFOLLOW) != 0 && errno != EINVAL && errno != ENOENT) {
        int err = errno;

        if (err != EBUSY || !deadline_pause(&deadline)) {
            return strerror(err);
        }
    }
    return "";
}

bool served_mount_remove(const struct served_mount *m)
{
    const char *problem = apart_call(unmount_now, (void *)textf("%s", m->point), UNMOUNT_MS);

    return (problem != NULL && *problem == '\0') ||
           fail("cannot unmount %s: %s", m->point,
                problem != NULL ? problem : "it does not answer");
}
