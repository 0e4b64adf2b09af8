/* Unmounts the CSI volumes of a terminated pod, one at a time:
 *
 *   vol_data.json --> wait for turn --> NodeUnpublishVolume --> if no other pod uses it:
 *     NodeUnstageVolume --> remove the directories
 *
 * The note is removed last, so interrupted work is repeated. The calls are idempotent. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"

enum { RETRY_MS = 1000, RETRY_DOUBLINGS = 6 };

struct csi_release {
    struct list node; /* in k->csi.releases */
    struct kubelet *kubelet;
    char uid[40];
    struct arena arena; /* for the note */
    const struct csi_note *note;
    struct csi_turn turn;
    struct loop_timer retry;
    unsigned failures;
    char mount[PATH_BYTES];
    char stage[PATH_BYTES]; /* the staging directory */
};

static void release_next(struct csi_release *r);

/* --- completion ------------------------------------------------------------------------------- */

static void release_free(struct csi_release *r)
{
    loop_timer_stop(&r->retry);
    list_remove(&r->node);
    list_remove(&r->turn.node);
    arena_fini(&r->arena);
    kvs_free(r);
}

/* Steps the pod, which can now be removed. Without a pod, the next sweep removes the remaining
 * files. */
static void release_end(struct csi_release *r)
{
    struct kubelet *k = r->kubelet;
    char uid[sizeof r->uid];

    (void)snprintf(uid, sizeof uid, "%s", r->uid);
    release_free(r);
    node_report_soon(k);
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (strcmp(p->worker->uid, uid) == 0) {
            pod_step(p);
            return;
        }
    }
}

static void release_fail(struct csi_release *r, const char *why)
{
    unsigned doublings = r->failures < RETRY_DOUBLINGS ? r->failures : RETRY_DOUBLINGS;

    if (r->kubelet->stopping) {
        return; /* freed soon */
    }
    log_warn(r->kubelet->log, "cannot unmount volume; will retry", LOG_STR("path", r->mount),
             LOG_STR("why", why));
    r->failures++;
    loop_timer_start(&r->retry, (uint64_t)RETRY_MS << doublings);
    csi_turn_end(r->kubelet, &r->turn);
}

/* --- one volume ------------------------------------------------------------------------------- */

static void release_folders(struct csi_release *r)
{
    if (!csi_folder_remove(r->note->folder, "mount")) {
        release_fail(r, "the driver left a mount or files at the target path");
        return;
    }
    log_info(r->kubelet->log, "volume unmounted", LOG_STR("path", r->mount));
    r->failures = 0;
    csi_turn_end(r->kubelet, &r->turn);
    release_next(r);
}

static void release_unstaged(void *ctx, const struct csi_result *result)
{
    struct csi_release *r = ctx;

    if (result->status != RPC_OK) {
        release_fail(r, result->text);
    } else if (!csi_folder_remove(r->stage, "globalmount")) {
        release_fail(r, "the driver left a mount or files at the staging path");
    } else {
        release_folders(r);
    }
}

/* True if another pod uses the volume, or is about to. */
static bool is_shared(const struct csi_release *r)
{
    const struct csi_note *other;
    struct arena arena;
    bool shared = false;

    arena_init(&arena, 0);
    for (other = csi_notes(r->kubelet, NULL, &arena); other != NULL; other = other->next) {
        shared = shared || (strcmp(other->folder, r->note->folder) != 0 &&
                            view_equal(other->handle, r->note->handle) &&
                            view_equal(other->driver, r->note->driver));
    }
    arena_fini(&arena);
    return shared;
}

static void release_unpublished(void *ctx, const struct csi_result *result)
{
    struct csi_release *r = ctx;
    struct plugin *p = plugins_find(r->kubelet, r->note->driver);
    const struct csi_source source = {.driver = r->note->driver, .handle = r->note->handle};
    struct kvs_error error = {0};
    char path[PATH_BYTES + 16];
    struct stat st;

    if (result->status != RPC_OK) {
        release_fail(r, result->text);
        return;
    }
    csi_stage_folder(r->kubelet, r->note->driver, r->note->handle, r->stage);
    (void)snprintf(path, sizeof path, "%s/globalmount", r->stage);
    if (r->note->is_inline || stat(r->stage, &st) != 0 || is_shared(r)) {
        release_folders(r);
    } else if (p == NULL) {
        release_fail(r, "its driver is not registered");
    } else if (csi_note_write(r->kubelet, r->stage, &source, false, true, NULL, &error) != 0) {
        release_fail(r, error.msg); /* after a failed call, the next pod must stage it again */
    } else {
        csi_call(p->driver, CSI_UNSTAGE,
                 &(Csi__NodeUnstageVolumeRequest){.volume_id = r->note->handle.data,
                                                  .staging_target_path = path},
                 CSI_CALL_MS, release_unstaged, r);
    }
}

static void release_turn(struct csi_turn *t)
{
    struct csi_release *r = container_of(t, struct csi_release, turn);
    struct plugin *p = plugins_find(r->kubelet, r->note->driver);

    (void)snprintf(r->mount, sizeof r->mount, "%.1000s/mount", r->note->folder);
    if (p == NULL) {
        release_fail(r, "its driver is not registered");
    } else {
        csi_call(p->driver, CSI_UNPUBLISH,
                 &(Csi__NodeUnpublishVolumeRequest){.volume_id = r->note->handle.data,
                                                    .target_path = r->mount},
                 CSI_CALL_MS, release_unpublished, r);
    }
}

static void release_next(struct csi_release *r)
{
    arena_reset(&r->arena);
    r->note = csi_notes(r->kubelet, r->uid, &r->arena);
    if (r->note == NULL) {
        release_end(r);
        return;
    }
    r->turn.driver = r->note->driver;
    r->turn.handle = r->note->handle;
    r->turn.go = release_turn;
    if (csi_turn_take(r->kubelet, &r->turn)) {
        release_turn(&r->turn);
    }
}

static void release_retry(struct loop_timer *t)
{
    release_next(container_of(t, struct csi_release, retry));
}

/* --- pods ------------------------------------------------------------------------------------- */

bool csi_release(struct kubelet *k, const char *uid)
{
    struct csi_release *r;
    struct arena arena;
    bool clean;

    LIST_FOREACH(it, &k->csi.releases)
    {
        if (strcmp(list_entry(it, struct csi_release, node)->uid, uid) == 0) {
            return false;
        }
    }
    arena_init(&arena, 0);
    clean = csi_notes(k, uid, &arena) == NULL;
    arena_fini(&arena);
    r = clean ? NULL : kvs_calloc(1, sizeof *r);
    if (r == NULL) {
        return clean;
    }
    r->kubelet = k;
    (void)snprintf(r->uid, sizeof r->uid, "%s", uid);
    arena_init(&r->arena, 0);
    list_init(&r->turn.node);
    list_push_back(&k->csi.releases, &r->node);
    loop_timer_init(k->loop, &r->retry, release_retry);
    loop_timer_start(&r->retry, 1);
    return false;
}

/* Call after plugins_close, when no call is pending. */
void csi_release_close(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->csi.releases)
    {
        release_free(list_entry(it, struct csi_release, node));
    }
}
