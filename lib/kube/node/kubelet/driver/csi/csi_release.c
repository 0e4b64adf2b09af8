/* Unmounts the CSI volumes of terminated pods. Each call is retried apart from all others:
 *
 *   the pod's note   --> wait for turn --> NodeUnpublishVolume --> remove the directory
 *   the staging note --> wait for turn --> NodeUnstageVolume   --> remove the directory
 *
 * A pod waits only for the first. The last pod of a volume marks the staging note as pending before
 * its own note is removed, so interrupted work is repeated. The calls are idempotent. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/backoff.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"

enum { RETRY_MS = 1000, RETRY_MAX_MS = 64 * 1000 };

struct csi_release {
    struct list node; /* in k->csi.releases */
    struct kubelet *kubelet;
    char uid[40];       /* "": it unstages */
    struct arena arena; /* for the note */
    const struct csi_note *note;
    struct csi_turn turn;
    struct loop_timer retry;
    unsigned failures;
    char mount[PATH_BYTES];
};

static void release_begin(struct kubelet *k, const char *folder, const char *uid);

static bool unstages(const struct csi_release *r)
{
    return r->uid[0] == '\0';
}

static const char *mount_name(const struct csi_release *r)
{
    return unstages(r) ? "globalmount" : "mount";
}

static struct pod *pod_of(const struct csi_release *r)
{
    LIST_FOREACH(it, &r->kubelet->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (strcmp(p->worker->uid, r->uid) == 0) {
            return p;
        }
    }
    return NULL;
}

/* --- completion ------------------------------------------------------------------------------- */

static void release_free(struct csi_release *r)
{
    loop_timer_stop(&r->retry);
    list_remove(&r->node);
    list_remove(&r->turn.node);
    arena_fini(&r->arena);
    kvs_free(r);
}

static void release_end(struct csi_release *r)
{
    struct kubelet *k = r->kubelet;
    struct pod *p = pod_of(r);

    if (p != NULL) {
        loop_timer_start(&p->timer, 1);
    } else if (!unstages(r)) {
        k->runtime.swept_ms = 0; /* the next poll removes the pod's other files */
    }
    csi_turn_end(k, &r->turn);
    release_free(r);
    node_report_soon(k);
}

static void release_fail(struct csi_release *r, const char *why)
{
    struct pod *p = pod_of(r);
    char text[1024];

    if (r->kubelet->stopping) {
        csi_turn_end(r->kubelet, &r->turn);
        return; /* freed soon */
    }
    if (p != NULL) {
        (void)snprintf(text, sizeof text,
                       "UnmountVolume.TearDown failed for volume \"%.253s\" : %.600s",
                       strrchr(r->note->folder, '/') + 1, why);
        pod_event(p, KUBELET_WHOLE_POD, true, "FailedUnmount", text);
    }
    failure_note(r->kubelet, unstages(r) ? "FailedUnstage" : "FailedUnpublish", r->mount, why);
    loop_timer_start(&r->retry, backoff_after(r->failures++, RETRY_MS, RETRY_MAX_MS));
    csi_turn_end(r->kubelet, &r->turn);
}

/* --- one call --------------------------------------------------------------------------------- */

/* True if another pod uses the volume, or is about to. */
static bool is_shared(const struct csi_release *r)
{
    const struct csi_note *other;
    ARENA(arena);
    bool shared = false;

    for (other = csi_notes(r->kubelet, NULL, &arena); other != NULL; other = other->next) {
        shared = shared || (strcmp(other->folder, r->note->folder) != 0 &&
                            view_equal(other->handle, r->note->handle) &&
                            view_equal(other->driver, r->note->driver));
    }
    return shared;
}

/* The staging note keeps the volume in volumesInUse, and makes the next pod stage it again. */
static int begin_unstaging(const struct csi_release *r, struct kvs_error *error)
{
    const struct csi_note *note = r->note;
    const struct csi_source source = {
        .driver = note->driver, .handle = note->handle, .label = note->label};
    char folder[PATH_BYTES];
    struct stat st;
    int err;

    csi_stage_folder(r->kubelet, note->driver, note->handle, folder);
    if (note->is_inline || stat(folder, &st) != 0 || is_shared(r)) {
        return 0;
    }
    err = csi_note_write(r->kubelet, folder, &source, note->is_attached, true, NULL, error);
    if (err == 0) {
        release_begin(r->kubelet, folder, "");
    }
    return err;
}

static void release_answered(void *ctx, const struct csi_result *result)
{
    struct csi_release *r = ctx;
    struct kvs_error error = {0};

    if (result->status != RPC_OK) {
        release_fail(r, result->text);
    } else if (!unstages(r) && begin_unstaging(r, &error) != 0) {
        release_fail(r, error.msg);
    } else if (!csi_folder_remove(r->note->folder, mount_name(r))) {
        release_fail(r, "the driver left a mount or files at the path");
    } else {
        log_info(r->kubelet->log, "volume unmounted", LOG_STR("path", r->mount));
        release_end(r);
    }
}

static void release_turn(struct csi_turn *t)
{
    struct csi_release *r = container_of(t, struct csi_release, turn);
    struct plugin *p = plugins_find(r->kubelet, r->note->driver);

    if (unstages(r) && is_shared(r)) {
        release_end(r); /* the release of that pod begins again */
    } else if (p == NULL) {
        release_fail(r, "its driver is not registered");
    } else if (unstages(r)) {
        csi_call(p->driver, CSI_UNSTAGE,
                 &(Csi__NodeUnstageVolumeRequest){.volume_id = r->note->handle.data,
                                                  .staging_target_path = r->mount},
                 CSI_CALL_MS, release_answered, r);
    } else {
        csi_call(p->driver, CSI_UNPUBLISH,
                 &(Csi__NodeUnpublishVolumeRequest){.volume_id = r->note->handle.data,
                                                    .target_path = r->mount},
                 CSI_CALL_MS, release_answered, r);
    }
}

static void release_due(struct loop_timer *t)
{
    struct csi_release *r = container_of(t, struct csi_release, retry);

    if (csi_turn_take(r->kubelet, &r->turn)) {
        release_turn(&r->turn);
    }
}

static void release_begin(struct kubelet *k, const char *folder, const char *uid)
{
    struct csi_release *r;

    LIST_FOREACH(it, &k->csi.releases)
    {
        if (strcmp(list_entry(it, struct csi_release, node)->note->folder, folder) == 0) {
            return;
        }
    }
    r = kvs_calloc(1, sizeof *r);
    r->kubelet = k;
    (void)snprintf(r->uid, sizeof r->uid, "%s", uid);
    (void)path_format(r->mount, sizeof r->mount, "%s/%s", folder, mount_name(r));
    arena_init(&r->arena, 0);
    list_init(&r->turn.node);
    list_push_back(&k->csi.releases, &r->node);
    loop_timer_init(k->loop, &r->retry, release_due);
    r->note = csi_note_read(folder, &r->arena);
    if (r->note == NULL) {
        failure_note(k, "FailedUnmount", folder, "cannot read vol_data.json");
        release_free(r);
        return;
    }
    r->turn.driver = r->note->driver;
    r->turn.handle = r->note->handle;
    r->turn.go = release_turn;
    loop_timer_start(&r->retry, 1);
}

/* --- pods and drivers ------------------------------------------------------------------------- */

bool csi_release(struct kubelet *k, const char *uid)
{
    ARENA(arena);
    bool clean = true;

    for (const struct csi_note *n = csi_notes(k, uid, &arena); n != NULL; n = n->next) {
        release_begin(k, n->folder, uid);
        clean = false;
    }
    return clean;
}

void csi_release_resume(struct kubelet *k, const char *driver)
{
    ARENA(arena);

    LIST_FOREACH(it, &k->csi.releases)
    {
        struct csi_release *r = list_entry(it, struct csi_release, node);

        if (r->retry.active && view_equal_str(r->note->driver, driver)) {
            loop_timer_start(&r->retry, 1);
        }
    }
    for (const struct csi_note *n = csi_pending_stages(k, NULL, &arena); n != NULL; n = n->next) {
        release_begin(k, n->folder, "");
    }
}

/* Call after plugins_close, when no call is pending. */
void csi_release_close(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->csi.releases)
    {
        release_free(list_entry(it, struct csi_release, node));
    }
}
