/* Internals of the controller that binds claims to volumes. */
#ifndef KUBE_CONTROLLERS_BINDER_INT_H
#define KUBE_CONTROLLERS_BINDER_INT_H

#include "kube/object/cache/keymap.h"
#include "kube/control/runner/control.h"
#include "kube/object/volume/volume.h"

enum { BINDER_PERIOD_MS = 15000 }; /* retry interval of waiting claims; repeats their events */

/* In-memory state; all of it can be rebuilt from the objects. */
struct binder {
    struct kube_keymap volumes; /* struct binder_volume by name */
    struct kube_keymap waiting; /* struct binder_waiting by "namespace/name" */
};

/* The claim being synced. */
struct binder_claim {
    const struct kube_item *item;
    yyjson_mut_val *object;
    struct claim_face *face;
};

/* --- binder_memory.c: parsed objects --- */

void binder_fini(void *state);

/* Reads a claim. The caller frees it; NULL: it cannot be parsed. */
struct claim_face *binder_read_claim(const struct kube_item *item);

/* The parsed volume, cached per version. Borrowed until the next call. NULL: it cannot be
 * parsed. */
const struct volume_face *binder_face(struct binder *b, const struct kube_item *volume);
void binder_forget_volume(struct binder *b, struct kvs_view name);

/* Records that the claim waits for a volume. Takes ownership of `face`. */
void binder_wait(struct binder *b, struct kvs_view key, struct claim_face *face);
void binder_forget_claim(struct binder *b, struct kvs_view key);

/* Calls map_key for the claims that wait and could use this volume, or one of this class. */
void binder_wake_for_volume(struct control_map *m, const struct volume_face *volume);
void binder_wake_for_class(struct control_map *m, struct kvs_view name);

/* Chooses a volume for a claim; with `only_own`, only one that already refers to it. NULL if there
 * is none, or if the sync fails. The volume is reserved for the claim while the binding is written.
 */
const struct kube_item *
binder_choose(struct control_sync *s, const struct claim_face *claim, bool only_own);

/* --- binder_claim.c, binder_volume.c, binder_provision.c --- */

/* A volume's claimRef. */
yyjson_mut_val *binder_reference(struct control_sync *s, yyjson_mut_val *claim);

void binder_claim_sync(struct control_sync *s, struct kvs_view key);
void binder_volume_sync(struct control_sync *s, struct kvs_view name);

/* Requests a volume from the provisioner of the claim's class. */
void binder_provision(struct control_sync *s, struct binder_claim *c);

/* --- binder_directory.c --- */

/* True if the claim cannot get a directory. Records an event, and the scheduler then chooses
 * another node. */
bool binder_refuse_directory(struct control_sync *s,
                             struct binder_claim *c,
                             yyjson_mut_val *storage);
void binder_make_directory(struct control_sync *s, struct binder_claim *c, yyjson_mut_val *storage);
bool binder_is_directory(yyjson_mut_val *volume);
/* Adds or removes the finalizer that keeps the object until its directory is removed. True if it
 * updates the volume. */
bool binder_keep_directory(struct control_sync *s, yyjson_mut_val *volume);
/* Removes the directory, then deletes the volume. */
void binder_remove_directory(struct control_sync *s, yyjson_mut_val *volume);

#endif
