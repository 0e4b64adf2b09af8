/* Inside of the controller that attaches volumes to nodes. */
#ifndef KUBE_CONTROLLERS_ATTACHER_INT_H
#define KUBE_CONTROLLERS_ATTACHER_INT_H

#include "kube/object/cache/keymap.h"
#include "kube/control/runner/control.h"
#include "kube/object/volume/csi.h"

/* A VolumeAttachment, read once per version. */
struct attachment {
    struct kvs_view name; /* the key; the texts are in one piece with the struct */
    struct kvs_view node;
    struct kvs_view volume; /* the PersistentVolume */
    struct kvs_view error;  /* why it is not attached; empty */
    uint64_t revision;
    bool is_attached;
    bool is_deleting;
    /* Not in the object: a new controller manager begins without these. */
    uint64_t unwanted_ns; /* since when; 0: it is wanted */
    bool was_unused;      /* the node said last that it has not mounted it */
    uint64_t ordered_ns;  /* it may not be in the cache yet: then `revision` is 0 */
};

struct attacher {
    struct kube_keymap attachments; /* struct attachment by name */
    struct kube_keymap waiting;     /* nodes for which another one has to let go of a volume */
};

/* --- attacher_memory.c --- */

void attacher_fini(void *state);
/* NULL: no memory. Borrowed until the next call for the same object. */
struct attachment *attacher_read(struct attacher *a, const struct kube_item *item);
void attacher_forget(struct attacher *a, struct kvs_view name);
/* It is about to be made. Without memory two nodes may get the volume, and the driver refuses one.
 */
void attacher_order(struct attacher *a,
                    const char *name,
                    struct kvs_view node,
                    struct kvs_view volume,
                    uint64_t now_ns);

/* True if it did not wait yet. */
bool attacher_wait(struct attacher *a, struct kvs_view node);
/* Calls map_key for the nodes that wait, and forgets them. */
void attacher_wake(struct control_map *m);

/* --- attacher_detach.c --- */

/* A volume that pods of the node use. */
struct attach_wanted {
    struct attach_wanted *next;
    yyjson_mut_val *volume;  /* the PersistentVolume */
    struct kvs_view name;    /* its */
    char id[CSI_ID_BYTES];   /* of the attachment */
    struct kvs_view unique;  /* as the node's status has it */
    yyjson_mut_val *pods[8]; /* to be told; more than that need not be */
    size_t n_pods;
};

/* Lets go of what is attached and not wanted, once the node does not use it any more. */
void attacher_detach(struct control_sync *s,
                     const struct kube_item *node,
                     yyjson_mut_val *object,
                     struct attachment *attachment);

/* "kubernetes.io/csi/DRIVER^HANDLE"; empty if there is no such volume of a driver. */
struct kvs_view attacher_unique(struct control_sync *s, struct kvs_view volume);

#endif
