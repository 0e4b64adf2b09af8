/* Removal of a pod's files. Volumes are removed when the containers have stopped for good. The rest
 * of the pod's directory and its logs are removed with its object.
 *
 * A directory is unmounted first, then renamed to ROOT/pods/.removed-NUMBER, and deleted by a
 * worker thread: it may be large, and a static pod may start again under the same uid. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/path.h"
#include "base/tree.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"
#include "kube/node/kubelet/driver/volumes/own_volume.h"
#include "kube/node/kubelet/driver/runtime/user_namespace.h"

#define REMOVED ".removed-"
#define DRIVEN  "kubernetes.io~csi"

enum { RETRY_MS = 10 * 1000 };

/* --- removal ---------------------------------------------------------------------------------- */

struct removal {
    struct loop_work work;
    struct kubelet *kubelet;
    char path[PATH_BYTES];
    int error; /* errno */
};

static void removal_run(struct loop_work *work)
{
    struct removal *r = container_of(work, struct removal, work);

    r->error = tree_remove(r->path);
}

static void removal_done(struct loop_work *work)
{
    struct removal *r = container_of(work, struct removal, work);
    struct kubelet *k = r->kubelet;

    if (r->error != 0) {
        failure_note(k, "FailedRemovePodFiles", r->path, strerror(r->error));
    }
    kvs_free(r);
    kvs_assert(k->n_removing > 0);
    k->n_removing--;
    kubelet_end_work(k);
}

/* After a failure, the next sweep retries. */
static void removal_begin(struct kubelet *k, const char *name)
{
    struct removal *r = kvs_calloc(1, sizeof *r);

    r->kubelet = k;
    r->work = (struct loop_work){.run = removal_run, .done = removal_done};
    (void)path_format(r->path, sizeof r->path, "%s/pods/%s", k->options.root_dir, name);
    if (loop_work_submit(k->loop, &r->work) != 0) {
        kvs_free(r);
        return;
    }
    k->n_removing++;
    k->n_working++;
}

static bool unmount(struct kubelet *k, const char *path)
{
    if (!folder_unmount(path)) {
        failure_note(k, "FailedUnmount", path, "cannot unmount; keeping pod files");
        return false;
    }
    return true;
}

/* `path` must not contain mounts. */
static void discard(struct kubelet *k, const char *path)
{
    char name[64];
    char moved[PATH_BYTES];

    (void)snprintf(name, sizeof name, REMOVED "%" PRId64 "-%u", kubelet_now_ms(k), k->n_removed++);
    (void)path_format(moved, sizeof moved, "%s/pods/%s", k->options.root_dir, name);
    if (rename(path, moved) == 0) {
        removal_begin(k, name);
    } else if (errno != ENOENT) {
        (void)tree_remove(path); /* the rename may fail on a full disk */
    }
}

/* --- volumes ---------------------------------------------------------------------------------- */

/* Removes all volumes other than CSI's, or only those of own_volume.h. Containers may also have
 * created mounts in them. */
static void discard_volumes(struct kubelet *k, const char *uid, bool all)
{
    char folder[PATH_BYTES];
    char path[2 * PATH_BYTES];
    const struct dirent *entry;
    DIR *volumes;

    (void)path_format(folder, sizeof folder, "%s/pods/%s/volumes", k->options.root_dir, uid);
    volumes = opendir(folder);
    while (volumes != NULL && (entry = readdir(volumes)) != NULL) {
        if (!path_format(path, sizeof path, "%s/%s", folder, entry->d_name)) {
            continue;
        }
        if (entry->d_name[0] != '.' && strcmp(entry->d_name, DRIVEN) != 0 &&
            (all || own_volume_is_directory(entry->d_name)) && unmount(k, path)) {
            discard(k, path);
        }
    }
    if (volumes != NULL) {
        (void)closedir(volumes);
    }
}

/* False if a subPath or a volume other than CSI's is still mounted. Volumes wait for the subPaths,
 * but not for each other. A subPath may be on NFS, and would then block. */
static bool release_own(struct kubelet *k, const char *uid)
{
    static const char *const subpaths[] = {"volume-subpaths", "subpaths" /* earlier releases */};
    char path[PATH_BYTES];
    bool done = nfs_release(k, uid);

    for (size_t i = 0; i < ARRAY_LEN(subpaths); i++) {
        if (!path_format(path, sizeof path, "%s/pods/%s/%s", k->options.root_dir, uid,
                         subpaths[i])) {
            return false;
        }
        if (access(path, F_OK) == 0 && (!done || !unmount(k, path) || tree_remove(path) != 0)) {
            return false;
        }
    }
    done = external_release(k, uid) && done;
    discard_volumes(k, uid, done);
    if (!done) {
        (void)csi_release(k, uid);
        return false;
    }
    (void)path_format(path, sizeof path, "%s/pods/%s/" USER_NAMESPACE_FILE, k->options.root_dir,
                      uid);
    (void)unlink(path);
    return true;
}

bool volumes_release(struct pod *p)
{
    if (p->stage < POD_RELEASED && release_own(p->kubelet, p->worker->uid)) {
        pod_stage_move(&p->stage, POD_RELEASED);
        cgroups_clean(p->kubelet, p->worker->uid);
    } else if (p->stage < POD_RELEASED) {
        loop_timer_start(&p->timer, RETRY_MS);
    }
    return p->stage >= POD_RELEASED && csi_release(p->kubelet, p->worker->uid);
}

/* --- other files ------------------------------------------------------------------------------ */

/* Log directories are named NAMESPACE_NAME_UID. */
static void remove_logs(const struct kubelet *k, const char *uid)
{
    DIR *logs = opendir(k->options.log_dir);
    const struct dirent *entry;

    while (logs != NULL && (entry = readdir(logs)) != NULL) {
        const char *end = strrchr(entry->d_name, '_');

        if (end != NULL && strcmp(end + 1, uid) == 0) {
            char path[2 * PATH_BYTES];

            (void)path_format(path, sizeof path, "%s/%s", k->options.log_dir, entry->d_name);
            (void)tree_remove(path);
        }
    }
    if (logs != NULL) {
        (void)closedir(logs);
    }
}

void volumes_clean(struct kubelet *k, const char *uid)
{
    char folder[PATH_BYTES];

    if (!release_own(k, uid) || !csi_release(k, uid)) {
        return; /* the next sweep retries */
    }
    cgroups_clean(k, uid);
    (void)path_format(folder, sizeof folder, "%s/pods/%s", k->options.root_dir, uid);
    if (csi_is_mounted(folder, true)) {
        failure_note(k, "FailedRemovePodFiles", folder, "it still contains a mount");
    } else {
        discard(k, folder);
    }
    remove_logs(k, uid);
}

static bool is_known(const struct kubelet *k, const char *uid)
{
    LIST_FOREACH(it, &k->pods)
    {
        if (strcmp(list_entry(it, struct pod, node)->worker->uid, uid) == 0) {
            return true;
        }
    }
    return false;
}

void volumes_sweep(struct kubelet *k)
{
    char path[PATH_BYTES];
    const struct dirent *entry;
    DIR *pods;

    (void)path_format(path, sizeof path, "%s/pods", k->options.root_dir);
    pods = opendir(path);
    while (pods != NULL && (entry = readdir(pods)) != NULL) {
        if (entry->d_name[0] != '.' && !is_known(k, entry->d_name) &&
            !runtime_has_orphan(k, entry->d_name)) {
            volumes_clean(k, entry->d_name);
        } else if (k->n_removing == 0 && strncmp(entry->d_name, REMOVED, strlen(REMOVED)) == 0) {
            removal_begin(k, entry->d_name);
        }
    }
    if (pods != NULL) {
        (void)closedir(pods);
    }
}
