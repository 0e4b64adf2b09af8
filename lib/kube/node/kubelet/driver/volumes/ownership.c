/* Applies fsGroup to the files of local and CSI volumes. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/claims.h"

enum { DEPTH_MAX = 256 }; /* each level holds two descriptors */

/* Runs on a worker thread: a volume may have millions of files. */
struct owning {
    struct loop_work work;
    struct pod *pod; /* not for the worker thread */
    struct arena arena;
    const char **paths;
    size_t n;
    gid_t group;
    bool only_if_root_differs;
    int error; /* errno of a file that could not be changed; 0: none */
    void (*done)(void *ctx);
    void *ctx;
};

static void own_entry(struct owning *o, int at, const char *name, unsigned depth);

static void own_entries(struct owning *o, const char *path, unsigned depth)
{
    DIR *dir = depth < DEPTH_MAX ? opendir(path) : NULL;
    const struct dirent *entry;

    if (dir == NULL) {
        o->error = depth < DEPTH_MAX ? errno : ENAMETOOLONG;
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
            own_entry(o, dirfd(dir), entry->d_name, depth + 1);
        }
    }
    (void)closedir(dir);
}

/* A directory changes after its contents, so that OnRootMismatch notices an interrupted run. */
static void own_file(struct owning *o, int fd, mode_t mode, unsigned depth)
{
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd); /* fchmod refuses O_PATH */
    if (S_ISDIR(mode)) {
        own_entries(o, path, depth);
    }
    if (fchownat(fd, "", (uid_t)-1, o->group, AT_EMPTY_PATH) != 0 ||
        (!S_ISLNK(mode) && chmod(path, (mode & 07777) | (S_ISDIR(mode) ? 02770 : 0660)) != 0)) {
        o->error = errno;
    }
}

/* Works on descriptors, because another pod may replace a file by a link meanwhile. What is mounted
 * inside the volume is not part of it. */
static void own_entry(struct owning *o, int at, const char *name, unsigned depth)
{
    int fd = openat(at, name, O_PATH | O_CLOEXEC | (depth > 0 ? O_NOFOLLOW : 0));
    struct statx st;

    if (fd < 0) {
        o->error = errno != ENOENT ? errno : o->error;
        return;
    }
    if (statx(fd, "", AT_EMPTY_PATH, STATX_TYPE | STATX_MODE, &st) != 0) {
        o->error = errno;
    } else if (depth == 0 || (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0) {
        own_file(o, fd, st.stx_mode, depth);
    }
    (void)close(fd);
}

static bool is_owned(const char *path, gid_t group)
{
    struct stat st;

    return stat(path, &st) == 0 && st.st_gid == group && (st.st_mode & 02770) == 02770;
}

static void own_run(struct loop_work *work)
{
    struct owning *o = container_of(work, struct owning, work);

    for (size_t i = 0; i < o->n; i++) {
        if (!o->only_if_root_differs || !is_owned(o->paths[i], o->group)) {
            own_entry(o, AT_FDCWD, o->paths[i], 0);
        }
    }
}

static void own_done(struct loop_work *work)
{
    struct owning *o = container_of(work, struct owning, work);
    void (*done)(void *ctx) = o->done;
    void *ctx = o->ctx;
    char text[200];

    if (o->error != 0 && !o->pod->kubelet->stopping) {
        (void)snprintf(text, sizeof text, "fsGroup was not applied to all files of a volume: %s",
                       strerror(o->error));
        pod_event(o->pod, KUBELET_WHOLE_POD, true, "FailedVolumeOwnership", text);
    }
    kubelet_end_work(o->pod->kubelet);
    arena_fini(&o->arena);
    kvs_free(o);
    done(ctx);
}

/* True if another running pod uses the path. */
static bool is_in_use(const struct pod *p, const char *path)
{
    LIST_FOREACH(it, &p->kubelet->pods)
    {
        struct pod *other = list_entry(it, struct pod, node);
        yyjson_mut_val *volumes =
            kube_json_get(kube_json_get(pod_object(other), "spec"), "volumes");
        yyjson_mut_arr_iter volume = yyjson_mut_arr_iter_with(volumes);
        yyjson_mut_val *item;

        while (other != p && other->worker->sandbox == KUBELET_SANDBOX_READY &&
               !other->worker->over && (item = yyjson_mut_arr_iter_next(&volume)) != NULL) {
            struct kubelet_claimed its;

            if (claims_known(other, item, &its) && view_equal_str(its.path, path)) {
                return true;
            }
        }
    }
    return false;
}

/* Ownership does not change while another pod uses the volume. */
static bool
may_own(struct pod *p, struct kvs_view volume, const char *source, const char *path, int64_t group)
{
    struct stat st;
    char text[300];

    if (!is_in_use(p, source) || stat(path, &st) != 0) {
        return true;
    }
    if ((int64_t)st.st_gid != group) {
        (void)snprintf(
            text, sizeof text,
            "The requested fsGroup is %lld, but the volume %.*s has GID %lld. The volume "
            "may not be shareable.",
            (long long)group, (int)volume.len, (const char *)volume.data, (long long)st.st_gid);
        pod_event(p, KUBELET_WHOLE_POD, true, "AlreadyMountedVolume", text);
    }
    return false;
}

/* hostPath and NFS volumes, volumes of the default class and devices keep their owners and modes.
 */
static bool is_local(const struct kubelet_claimed *found)
{
    return found->host_path == NULL && !found->is_made && found->csi == NULL &&
           found->nfs == NULL && found->external == NULL && !found->is_block;
}

static void own_collect(struct pod *p, int from, struct owning *o)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod_object(p), "spec"), "volumes");

    o->paths = arena_calloc(&o->arena, yyjson_mut_arr_size(volumes), sizeof *o->paths);
    JSON_EACH(volume, volumes) {
        struct kvs_view name = kube_json_get_str(volume, "name");
        struct kubelet_claimed found;
        char path[PATH_BYTES];

        volumes_source(p, name, path);
        if (volumes_first_user(p, volume) >= from && !volumes_is_readonly(p, name) &&
            claims_known(p, volume, &found) && is_local(&found) &&
            may_own(p, name, found.path.data, path, (int64_t)o->group)) {
            o->paths[o->n++] = arena_strndup(&o->arena, path, strlen(path));
        }
    }
}

static struct owning *own_new(struct pod *p, void (*done)(void *ctx), void *ctx, int64_t *ret_group)
{
    yyjson_mut_val *context =
        kube_json_get(kube_json_get(pod_object(p), "spec"), "securityContext");
    struct owning *o = kvs_calloc(1, sizeof *o);

    arena_init(&o->arena, 0);
    o->pod = p;
    o->done = done;
    o->ctx = ctx;
    o->only_if_root_differs = kube_json_is(context, "fsGroupChangePolicy", "OnRootMismatch");
    o->work = (struct loop_work){.run = own_run, .done = own_done};
    *ret_group = kube_json_get_int(context, "fsGroup", -1);
    o->group = (gid_t)*ret_group;
    return o;
}

static void own_begin(struct owning *o)
{
    if (loop_work_submit(o->pod->kubelet->loop, &o->work) != 0) {
        kvs_assert(!"a worker thread can be had");
    }
    o->pod->kubelet->n_working++;
}

void claims_own(struct pod *p, int from, void (*done)(void *ctx), void *ctx)
{
    int64_t group;
    struct owning *o = own_new(p, done, ctx, &group);

    if (group >= 0) {
        own_collect(p, from, o);
    }
    own_begin(o);
}

void claims_own_path(struct pod *p, const char *path, void (*done)(void *ctx), void *ctx)
{
    int64_t group;
    struct owning *o = own_new(p, done, ctx, &group);

    o->paths = arena_calloc(&o->arena, 1, sizeof *o->paths);
    if (group >= 0) {
        o->paths[0] = arena_strndup(&o->arena, path, strlen(path));
        o->n = 1;
    }
    own_begin(o);
}
