/* Usage of CSI volumes. The driver reports it, which avoids walking the volume. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"

enum { PATIENCE_MS = 5000, KEPT_MS = 2 * CSI_CALL_MS };

/* A late answer is kept for the next request. */
struct measuring_volume {
    struct list node; /* in k->csi.measurements */
    struct kubelet *kubelet;
    char path[PATH_BYTES];
    struct loop_timer patience; /* not active: the caller has gone on */
    struct kubelet_disk *disk;
    void (*done)(void *ctx);
    void *ctx;
};

bool csi_has(const char *path)
{
    return strstr(path, "/volumes/kubernetes.io~csi/") != NULL;
}

static uint64_t amount(int64_t value)
{
    return value > 0 ? (uint64_t)value : 0;
}

static void volume_measured(void *ctx, const struct csi_result *result)
{
    struct measuring_volume *m = ctx;
    const Csi__NodeGetVolumeStatsResponse *usages = result->answer;
    struct kubelet *k = m->kubelet;
    struct kubelet_disk disk = {0};

    for (size_t i = 0; usages != NULL && i < usages->n_usage; i++) {
        const Csi__VolumeUsage *u = usages->usage[i];

        if (u->unit == CSI__VOLUME_USAGE__UNIT__BYTES) {
            disk.capacity_bytes = amount(u->total);
            disk.available_bytes = amount(u->available);
            disk.used_bytes = amount(u->used);
            disk.is_known = true;
        } else if (u->unit == CSI__VOLUME_USAGE__UNIT__INODES) {
            disk.inodes = amount(u->total);
            disk.inodes_free = amount(u->available);
            disk.inodes_used = amount(u->used);
        }
    }
    if (usages == NULL) {
        failure_note(k, "FailedVolumeStats", m->path, result->text);
    } else {
        kube_answer_cache_put(&k->measured, view_str(m->path), view_make(&disk, sizeof disk),
                              (uint64_t)kubelet_now_ms(k) + KEPT_MS);
    }
    list_remove(&m->node);
    if (m->patience.active) {
        loop_timer_stop(&m->patience);
        *m->disk = disk;
        m->done(m->ctx);
    }
    kvs_free(m);
}

static void recall(struct kubelet *k, const char *path, struct kubelet_disk *disk)
{
    struct kvs_view kept;

    if (kube_answer_cache_get(&k->measured, view_str(path), (uint64_t)kubelet_now_ms(k), &kept)) {
        memcpy(disk, kept.data, sizeof *disk);
    }
}

static void patience_ended(struct loop_timer *t)
{
    struct measuring_volume *m = container_of(t, struct measuring_volume, patience);

    recall(m->kubelet, m->path, m->disk);
    m->done(m->ctx);
}

static bool is_late(const struct kubelet *k, const char *path)
{
    LIST_FOREACH(it, &k->csi.measurements)
    {
        const struct measuring_volume *m = list_entry(it, struct measuring_volume, node);

        if (!m->patience.active && strcmp(m->path, path) == 0) {
            return true;
        }
    }
    return false;
}

/* `path` is FOLDER/mount. */
static const struct csi_note *note_at(const struct csi_note *note, const char *path)
{
    while (note != NULL && (strncmp(path, note->folder, strlen(note->folder)) != 0 ||
                            strcmp(path + strlen(note->folder), "/mount") != 0)) {
        note = note->next;
    }
    return note;
}

bool csi_measure(struct kubelet *k,
                 const char *uid,
                 const char *path,
                 struct kubelet_disk *disk,
                 void (*done)(void *ctx),
                 void *ctx)
{
    struct measuring_volume *m;
    const struct csi_note *note;
    struct plugin *p = NULL;
    ARENA(arena);

    if (is_late(k, path)) {
        recall(k, path, disk);
        return false;
    }
    note = note_at(csi_notes(k, uid, &arena), path);
    p = note != NULL ? plugins_find(k, note->driver) : NULL;
    if (p == NULL || (p->can & 1U << CSI_CAN_TELL_USAGE) == 0) {
        return false;
    }
    m = kvs_calloc(1, sizeof *m);
    *m = (struct measuring_volume){.kubelet = k, .disk = disk, .done = done, .ctx = ctx};
    (void)path_format(m->path, sizeof m->path, "%s", path);
    list_push_back(&k->csi.measurements, &m->node);
    loop_timer_init(k->loop, &m->patience, patience_ended);
    loop_timer_start(&m->patience, PATIENCE_MS);
    csi_call(p->driver, CSI_GET_STATS,
             &(Csi__NodeGetVolumeStatsRequest){.volume_id = note->handle.data, .volume_path = path},
             CSI_CALL_MS, volume_measured, m);
    return true;
}
