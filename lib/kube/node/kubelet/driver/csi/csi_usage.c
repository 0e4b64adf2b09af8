/* Usage of CSI volumes. The driver reports it, which avoids walking the volume. */
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"

enum { STATS_MS = 5000 };

struct measuring_volume {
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

    for (size_t i = 0; usages != NULL && i < usages->n_usage; i++) {
        const Csi__VolumeUsage *u = usages->usage[i];

        if (u->unit == CSI__VOLUME_USAGE__UNIT__BYTES) {
            m->disk->capacity_bytes = amount(u->total);
            m->disk->available_bytes = amount(u->available);
            m->disk->used_bytes = amount(u->used);
            m->disk->is_known = true;
        } else if (u->unit == CSI__VOLUME_USAGE__UNIT__INODES) {
            m->disk->inodes = amount(u->total);
            m->disk->inodes_free = amount(u->available);
            m->disk->inodes_used = amount(u->used);
        }
    }
    m->done(m->ctx);
    kvs_free(m);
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
    struct measuring_volume *m = NULL;
    const struct csi_note *note;
    struct plugin *p = NULL;
    struct arena arena;

    arena_init(&arena, 0);
    note = note_at(csi_notes(k, uid, &arena), path);
    p = note != NULL ? plugins_find(k, note->driver) : NULL;
    if (p != NULL && (p->can & 1U << CSI_CAN_TELL_USAGE) != 0) {
        m = kvs_calloc(1, sizeof *m);
    }
    if (m != NULL) {
        *m = (struct measuring_volume){disk, done, ctx};
        csi_call(
            p->driver, CSI_GET_STATS,
            &(Csi__NodeGetVolumeStatsRequest){.volume_id = note->handle.data, .volume_path = path},
            STATS_MS, volume_measured, m);
    }
    arena_fini(&arena);
    return m != NULL;
}
