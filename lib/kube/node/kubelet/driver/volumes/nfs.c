#include "kube/node/kubelet/driver/volumes/nfs.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/path.h"
#include "base/tree.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/child.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/volumes/local_device.h"

#define NFS_VOLUMES "/volumes/kubernetes.io~nfs"

enum { MOUNT_MS = 2 * 60 * 1000, UNMOUNT_MS = 20 * 1000, UID_BYTES = 64 };

void nfs_path(const struct pod *p, struct kvs_view name, char path[PATH_BYTES])
{
    folder_path(p, path, NFS_VOLUMES "/%.*s", PRINT_VIEW(name));
}

bool nfs_is_path(const char *path)
{
    const char *name = strrchr(path, '/');

    return name != NULL && view_ends_with(view_between(path, name), NFS_VOLUMES);
}

/* --- mounting --------------------------------------------------------------------------------- */

struct nfs_mounting {
    struct child child;
    struct pod *pod;
    size_t next; /* in the pod's volumes */
    char path[PATH_BYTES];
    void (*done)(void *ctx, const char *why);
    void *ctx;
};

/* What is to be mounted. */
struct share {
    yyjson_mut_val *source;
    yyjson_mut_val *options; /* a list, or NULL */
    const char *option_text; /* "a,b", which replaces the list; may be NULL */
    bool readonly;
};

static void mounting_end(struct nfs_mounting *m, const char *why)
{
    struct nfs_mounting copy = *m;
    char text[600];

    if (why != NULL) {
        (void)snprintf(text, sizeof text, "MountVolume.SetUp failed for volume \"%.253s\" : %.300s",
                       strrchr(m->path, '/') + 1, why);
    }
    m->pod->mounting = NULL;
    kvs_free(m);
    copy.done(copy.ctx, why != NULL ? text : NULL);
}

/* As in Kubernetes, a claimed volume is read-only if the pod says so, not the PersistentVolume. */
static struct share share_of(struct pod *p, yyjson_mut_val *volume)
{
    yyjson_mut_val *own = kube_json_get(volume, "nfs");
    struct kubelet_claimed found;

    if (!claims_known(p, volume, &found)) {
        return (struct share){.source = own, .readonly = kube_json_get_bool(own, "readOnly")};
    }
    return (struct share){
        found.nfs, found.mount_options, found.option_text.data,
        kube_json_get_bool(kube_json_get(volume, "persistentVolumeClaim"), "readOnly")};
}

static int mount_start(struct nfs_mounting *m, const struct share *share, struct kvs_error *error)
{
    const char *server = cri_text(kube_json_get_str(share->source, "server").data);
    const char *path = cri_text(kube_json_get_str(share->source, "path").data);
    bool needs_brackets = strchr(server, ':') != NULL && server[0] != '[';
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(share->options);
    yyjson_mut_val *option;
    struct kvs_view item;
    BUF(options);
    BUF(source);
    int err = KVS_E_INVALID;

    buf_append_str(&options, "defaults");
    for (const char *rest = cri_text(share->option_text); view_next_item(&rest, &item);) {
        buf_printf(&options, "%s%.*s", item.len > 0 ? "," : "", PRINT_VIEW(item));
    }
    while (share->option_text == NULL && (option = yyjson_mut_arr_iter_next(&it)) != NULL) {
        buf_printf(&options, ",%.*s", PRINT_VIEW(kube_json_str(option)));
    }
    buf_printf(&options, "%s%c", share->readonly ? ",ro" : "", '\0');
    buf_printf(&source, needs_brackets ? "[%s]:%s%c" : "%s:%s%c", server, path, '\0');
    if (server[0] == '-' || server[0] == '\0') { /* mount.nfs would read it as an option */
        error_set(error, err, "\"%.100s\" is not a server's name", server);
    } else if (folder_make_all(m->path, error) == 0) {
        const char *const argv[] = {
            "mount", "-t", "nfs", "-o", (const char *)options.data, (const char *)source.data,
            m->path, NULL};

        err = child_start(m->pod->kubelet, &m->child, (struct program_options){.argv = argv},
                          MOUNT_MS, error);
    }
    return err;
}

static void mounting_continue(struct nfs_mounting *m)
{
    struct pod *p = m->pod;
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes");
    yyjson_mut_val *volume;

    while ((volume = yyjson_mut_arr_get(volumes, m->next++)) != NULL) {
        volumes_source(p, kube_json_get_str(volume, "name"), m->path);
        if (kube_json_get(volume, "hostPath") == NULL && nfs_is_path(m->path) &&
            volumes_is_used(p, volume) && !csi_is_mounted(m->path, false)) {
            const struct share share = share_of(p, volume);
            struct kvs_error error = {0};

            if (mount_start(m, &share, &error) != 0) {
                mounting_end(m, error.msg);
            }
            return;
        }
    }
    mounting_end(m, NULL);
}

static void mounted(struct child *c, const char *why, struct kvs_view output)
{
    struct nfs_mounting *m = container_of(c, struct nfs_mounting, child);

    (void)output;
    if (why != NULL) {
        mounting_end(m, why);
    } else {
        mounting_continue(m);
    }
}

void nfs_mount(struct pod *p, void (*done)(void *ctx, const char *why), void *ctx)
{
    p->mounting = kvs_malloc(sizeof *p->mounting);
    *p->mounting = (struct nfs_mounting){.child.done = mounted, .pod = p, .done = done, .ctx = ctx};
    mounting_continue(p->mounting);
}

void nfs_cancel(struct pod *p)
{
    if (p->mounting != NULL) {
        child_kill(&p->mounting->child, "the pod has ended");
    }
}

/* --- unmounting ------------------------------------------------------------------------------- */

struct unmounting {
    struct child child;
    struct kubelet *kubelet;
    bool is_forced;
    char uid[UID_BYTES];
    char path[PATH_BYTES];
};

/* -c keeps umount from resolving the path, for which it would ask the server. */
static void unmount_start(struct unmounting *u)
{
    const char *const argv[] = {"umount", u->is_forced ? "-cfl" : "-c", u->path, NULL};
    struct kvs_error error = {0};

    if (child_start(u->kubelet, &u->child, (struct program_options){.argv = argv}, UNMOUNT_MS,
                    &error) != 0) {
        failure_note(u->kubelet, "FailedUnmount", u->path, error.msg);
        kvs_free(u);
    }
}

static void unmounted(struct child *c, const char *why, struct kvs_view output)
{
    struct unmounting *u = container_of(c, struct unmounting, child);
    struct kubelet *k = u->kubelet;
    bool is_gone = !csi_is_mounted(u->path, false);

    (void)output;
    if (!is_gone && !k->stopping) {
        failure_note(k, "FailedUnmount", u->path, cri_text(why));
    }
    if (!is_gone && !u->is_forced && !k->stopping) {
        u->is_forced = true;
        unmount_start(u);
        return;
    }
    kvs_free(u);
    if (is_gone) {
        pods_step(k);
    }
}

static bool is_unmounting(const struct kubelet *k, const char *uid)
{
    LIST_FOREACH(it, &k->children)
    {
        struct child *c = list_entry(it, struct child, node);

        if (c->done == unmounted &&
            strcmp(container_of(c, struct unmounting, child)->uid, uid) == 0) {
            return true;
        }
    }
    return false;
}

/* The last of the paths that tree_mounts has appended; NULL if there is none. */
static const char *last_of(const struct buf *points)
{
    const char *end = points->len > 1 ? memrchr(points->data, '\0', points->len - 1) : NULL;

    return end != NULL ? end + 1 : points->len > 0 ? (const char *)points->data : NULL;
}

/* Finds the next mount point to unmount: a subPath before its volume. "" if there is none. */
static bool find_mount(const char *pod_folder, const char *volumes, char ret_path[PATH_BYTES])
{
    BUF(points);
    bool ok;

    ok = tree_mounts(volumes, &points);
    if (ok && points.len > 0) {
        const char *type = strrchr(volumes, '/');
        const char *name = strstr(last_of(&points), type);
        char subpaths[2 * PATH_BYTES];

        name = name != NULL && name[strlen(type)] == '/' ? name + strlen(type) + 1 : "";
        (void)path_format(subpaths, sizeof subpaths, "%s/volume-subpaths/%.*s", pod_folder,
                          (int)strcspn(name, "/"), name);
        ok = name[0] == '\0' || access(subpaths, F_OK) != 0 || tree_mounts(subpaths, &points);
    }
    (void)path_format(ret_path, PATH_BYTES, "%s", ok ? cri_text(last_of(&points)) : "");
    return ok;
}

static bool release(struct kubelet *k, const char *uid, const char *type)
{
    char folder[PATH_BYTES];
    char volumes[2 * PATH_BYTES];
    char path[PATH_BYTES];
    struct unmounting *u;

    if (!path_format(folder, sizeof folder, "%s/pods/%s", k->options.root_dir, uid)) {
        return false;
    }
    if (!path_format(volumes, sizeof volumes, "%s%s", folder, type)) {
        return false;
    }
    if (access(volumes, F_OK) != 0) {
        return true;
    }
    if (is_unmounting(k, uid) || !find_mount(folder, volumes, path)) {
        return false;
    }
    if (path[0] != '\0') {
        u = kvs_calloc(1, sizeof *u);
        u->child.done = unmounted;
        u->kubelet = k;
        (void)snprintf(u->uid, sizeof u->uid, "%s", uid);
        memcpy(u->path, path, sizeof u->path);
        unmount_start(u);
    }
    return path[0] == '\0';
}

bool nfs_release(struct kubelet *k, const char *uid)
{ /* Unmounting a device blocks too, until its data is written. */
    return release(k, uid, NFS_VOLUMES) && release(k, uid, LOCAL_DEVICES);
}
