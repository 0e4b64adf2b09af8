#include "kube/node/kubelet/driver/volumes/local_device.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/child.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/claims.h"

enum { RUN_MS = 10 * 60 * 1000, TYPE_BYTES = 16 };

enum stage { PROBING, FORMATTING, MOUNTING };

struct device_mount {
    struct child child;
    struct pod *pod;
    size_t next; /* in the pod's volumes */
    enum stage stage;
    bool readonly;
    dev_t number;
    char device[PATH_BYTES];
    char path[PATH_BYTES];
    char type[TYPE_BYTES];
    struct buf options;
    void (*done)(void *ctx, const char *why);
    void *ctx;
};

bool local_device_is_path(const char *path)
{
    const char *name = strrchr(path, '/');

    return name != NULL && view_ends_with(view_between(path, name), LOCAL_DEVICES);
}

static void finish(struct device_mount *m, const char *why)
{
    char text[600];

    if (why != NULL) {
        (void)snprintf(text, sizeof text,
                       "MountVolume.MountDevice failed for volume \"%.253s\" : %.290s",
                       strrchr(m->path, '/') + 1, why);
    }
    m->done(m->ctx, why != NULL ? text : NULL);
    buf_fini(&m->options);
    kvs_free(m);
}

static void run(struct device_mount *m, enum stage stage)
{
    char mkfs[TYPE_BYTES + sizeof "mkfs."];
    /* Unlike blkid, wipefs succeeds on a blank device, so a failure is never taken for one. */
    const char *const probe[] = {"wipefs", "--no-act", "--parsable", m->device, NULL};
    const char *const format[] = {mkfs, m->device, NULL};
    const char *const format_ext[] = {mkfs, "-m0", m->device, NULL};
    const char *const mount[] = {"mount",   "-t",    m->type, "-o", (const char *)m->options.data,
                                 m->device, m->path, NULL};
    const char *const *const commands[] = {
        [PROBING] = probe,
        [FORMATTING] = strncmp(m->type, "ext", 3) == 0 ? format_ext : format,
        [MOUNTING] = mount};
    struct kvs_error error = {0};

    (void)snprintf(mkfs, sizeof mkfs, "mkfs.%s", m->type);
    m->stage = stage;
    if (folder_make_all(m->path, &error) != 0 ||
        child_start(m->pod->kubelet, &m->child, (struct program_options){.argv = commands[stage]},
                    RUN_MS, &error) != 0) {
        finish(m, error.msg);
    }
}

/* Two pods must not both find a device blank. */
static bool is_busy(const struct device_mount *m)
{
    LIST_FOREACH(it, &m->pod->kubelet->children)
    {
        struct child *c = list_entry(it, struct child, node);

        if (c->done == m->child.done &&
            container_of(c, struct device_mount, child)->number == m->number) {
            return true;
        }
    }
    return false;
}

/* Returns NULL, or why the volume cannot be mounted now. */
static const char *read_volume(struct device_mount *m, yyjson_mut_val *volume)
{
    struct kubelet_claimed found;
    const char *type;
    struct stat st;

    if (!claims_known(m->pod, volume, &found) || !view_starts_with(found.path, "/") ||
        stat(found.path.data, &st) != 0 || !S_ISBLK(st.st_mode)) {
        return "not the absolute path of a block device";
    }
    type = found.fs_type.len > 0 ? found.fs_type.data : "ext4";
    if (snprintf(m->type, sizeof m->type, "%s", type) >= TYPE_BYTES ||
        type[strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789")] != '\0') {
        return "fsType is not the name of a file system";
    }
    if (!path_format(m->device, sizeof m->device, "%.*s", PRINT_VIEW(found.path))) {
        return "the path of the device is too long";
    }
    m->number = st.st_rdev;
    m->readonly = kube_json_get_bool(kube_json_get(volume, "persistentVolumeClaim"), "readOnly");
    buf_clear(&m->options);
    buf_append_str(&m->options, "defaults,");
    JSON_EACH(option, found.mount_options) {
        buf_printf(&m->options, "%.*s,", PRINT_VIEW(kube_json_str(option)));
    }
    m->readonly = m->readonly || memmem(m->options.data, m->options.len, ",ro,", 4) != NULL;
    m->options.data[m->options.len - 1] = '\0';
    return is_busy(m) ? "the device is being mounted for another pod" : NULL;
}

static void mount_next(struct device_mount *m)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(m->pod), "spec"), "volumes");
    const char *fault = NULL;
    yyjson_mut_val *volume;

    while ((volume = yyjson_mut_arr_get(volumes, m->next++)) != NULL) {
        volumes_source(m->pod, kube_json_get_str(volume, "name"), m->path);
        if (claims_is(volume) && local_device_is_path(m->path) && !csi_is_mounted(m->path, false)) {
            fault = read_volume(m, volume);
            break;
        }
    }
    if (volume != NULL && fault == NULL) {
        run(m, PROBING);
    } else {
        finish(m, fault);
    }
}

static void stage_done(struct child *c, const char *why, struct kvs_view output)
{
    struct device_mount *m = container_of(c, struct device_mount, child);

    if (why != NULL) {
        finish(m, why);
    } else if (m->stage == MOUNTING) {
        mount_next(m);
    } else if (m->stage == FORMATTING || output.len > 0) {
        run(m, MOUNTING);
    } else if (m->readonly) {
        finish(m, "the device is blank, and a read-only volume is not formatted");
    } else {
        run(m, FORMATTING);
    }
}

void local_devices_mount(struct pod *p, void (*done)(void *ctx, const char *why), void *ctx)
{
    struct device_mount *m = kvs_malloc(sizeof *m);

    *m = (struct device_mount){.child.done = stage_done, .pod = p, .done = done, .ctx = ctx};
    buf_init(&m->options);
    mount_next(m);
}
