/* Inside of the controller that binds claims to volumes. */
#ifndef KUBE_CONTROLLERS_BINDER_INT_H
#define KUBE_CONTROLLERS_BINDER_INT_H

#include "kube/object/cache/keymap.h"
#include "kube/control/runner/control.h"
#include "kube/object/volume/volume.h"

enum { BINDER_PERIOD_MS = 15000 }; /* what waits is looked at again, and its event repeated */

/* What it remembers; all of it can be read off the objects again. */
struct binder {
    struct kube_keymap volumes; /* struct binder_volume by name */
    struct kube_keymap waiting; /* struct binder_waiting by "namespace/name" */
};

/* An object of this sync. */
struct binder_claim {
    const struct kube_item *item;
    yyjson_mut_val *object;
    struct claim_face *face;
};

/* --- binder_memory.c: what was read of the objects --- */

void binder_fini(void *state);

/* Reads a claim. The caller frees it; NULL: no memory. */
struct claim_face *binder_read_claim(const struct kube_item *item);

/* How a volume looks; it is read once per version. Borrowed until the next call. NULL: no memory.
 */
const struct volume_face *binder_face(struct binder *b, const struct kube_item *volume);
void binder_forget_volume(struct binder *b, struct kvs_view name);

/* The claim waits for a volume. Moves `face`. KVS_E_NOMEM: it is freed. */
KVS_MUST_USE int binder_wait(struct binder *b, struct kvs_view key, struct claim_face *face);
void binder_forget_claim(struct binder *b, struct kvs_view key);

/* Calls map_key for the claims that wait and could use this volume, or one of this class. */
void binder_wake_for_volume(struct control_map *m, const struct volume_face *volume);
void binder_wake_for_class(struct control_map *m, struct kvs_view name);

/* The volume for a claim; `only_own`: one that refers to it already. NULL: there is none, or no
 * memory. What is chosen is not given to another claim while it is being written. */
const struct kube_item *
binder_choose(struct control_sync *s, const struct claim_face *claim, bool only_own);

/* --- binder_claim.c, binder_volume.c, binder_provision.c --- */

/* A volume's claimRef. */
yyjson_mut_val *binder_reference(struct control_sync *s, yyjson_mut_val *claim);

void binder_claim_sync(struct control_sync *s, struct kvs_view key);
void binder_volume_sync(struct control_sync *s, struct kvs_view name);

/* Nobody has a volume for the claim: whoever makes those of its class is told. */
void binder_provision(struct control_sync *s, struct binder_claim *c);

/* --- binder_directory.c --- */

/* True: there can be none for the claim, which is told. The scheduler chooses another node then. */
bool binder_refuse_directory(struct control_sync *s,
                             struct binder_claim *c,
                             yyjson_mut_val *storage);
void binder_make_directory(struct control_sync *s, struct binder_claim *c, yyjson_mut_val *storage);
bool binder_is_directory(yyjson_mut_val *volume);
/* Its finalizer keeps the object while there is a directory to remove. True if that is written now.
 */
bool binder_keep_directory(struct control_sync *s, yyjson_mut_val *volume);
/* The directory, and then the volume. */
void binder_remove_directory(struct control_sync *s, yyjson_mut_val *volume);

#endif
