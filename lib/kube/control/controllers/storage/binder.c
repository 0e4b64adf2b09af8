/* Binds claims to volumes. Either may name the other in advance. Otherwise a claim gets the
 * smallest matching volume, or one is provisioned. Keys are claims ("namespace/name") and volumes
 * ("name").
 *
 *   claim   Pending ------------------------> Bound ---> Lost       its volume was deleted
 *              `- no match: provision ------^
 *   volume  Available -> Bound -> Released -> deleted, or kept for the administrator
 *
 * The volume is written first: its claimRef decides the owner. The next sync completes a partial
 * binding. */
#include <stdio.h>

#include "base/view.h"
#include "kube/control/controllers/storage/binder_int.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"

static void map_claim_of(struct control_map *m, const struct volume_face *v)
{
    char key[512];
    int len;

    if (v != NULL && v->has_claim) {
        len = snprintf(key, sizeof key, "%.*s/%.*s", PRINT_VIEW(v->claim_namespace),
                       PRINT_VIEW(v->claim_name));
        if (len > 0 && (size_t)len < sizeof key) {
            control_map_key(m, view_make(key, (size_t)len));
        }
    }
}

/* Queues the volume, and its old and new claim or the waiting claims that match it. */
static void
binder_map_volume(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct binder *b = control_map_state(m);
    const struct volume_face *face;

    if (old != NULL) {
        map_claim_of(m, binder_face(b, old));
    }
    if (now == NULL) {
        binder_forget_volume(b, old->name);
        return;
    }
    control_map_key(m, now->key);
    face = binder_face(b, now);
    if (face != NULL && face->has_claim) {
        map_claim_of(m, face);
    } else if (face != NULL) {
        binder_wake_for_volume(m, face);
    }
}

/* The claim, and the volume that it names. */
static void
binder_map_claim(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct claim_face *face = binder_read_claim(now != NULL ? now : old);

    control_map_self(m, old, now);
    if (face != NULL && face->volume.len > 0) {
        control_map_key(m, face->volume);
    }
    claim_face_free(face);
}

static void
binder_map_class(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    binder_wake_for_class(m, now != NULL ? now->name : old->name);
}

static void binder_sync(struct control_sync *s, struct kvs_view key)
{
    if (memchr(key.data, '/', key.len) != NULL) {
        binder_claim_sync(s, key);
    } else {
        binder_volume_sync(s, key);
    }
}

static const struct control_watch binder_watches[] = {
    {"persistentvolumes", binder_map_volume},
    {"persistentvolumeclaims", binder_map_claim},
    {"storageclasses", binder_map_class},
    {"pods", control_map_none},
    {"nodes", control_map_none},
    {NULL, NULL},
};

const struct controller controller_volume_binder = {
    .name = "persistentvolume-controller",
    .watches = binder_watches,
    .sync = binder_sync,
    .state_size = sizeof(struct binder),
    .state_fini = binder_fini,
};
