/* Internals of the attach/detach controller. */
#ifndef KUBE_CONTROLLERS_ATTACHER_INT_H
#define KUBE_CONTROLLERS_ATTACHER_INT_H

#include "kube/object/cache/keymap.h"
#include "kube/control/runner/control.h"
#include "kube/object/volume/csi.h"

/* A VolumeAttachment, read once per version. */
struct attachment {
    struct kvs_view name; /* the key; strings are stored after the struct */
    struct kvs_view node;
    struct kvs_view volume; /* the PersistentVolume */
    struct kvs_view error;  /* why it is not attached, or empty */
    uint64_t revision;
    bool is_attached;
    bool is_deleting;
    /* In memory only; lost when the controller manager restarts. */
    uint64_t unwanted_ns; /* since when; 0: it is wanted */
    bool was_unused;      /* the node last reported it as not mounted */
    uint64_t ordered_ns;  /* creation time; `revision` is 0 until it is in the cache */
};

struct attacher {
    struct kube_keymap attachments; /* struct attachment by name */
    struct kube_keymap waiting;     /* nodes waiting for another node to release a volume */
};

/* --- attacher_memory.c --- */

void attacher_fini(void *state);
/* NULL: no memory. Borrowed until the next call for the same object. */
struct attachment *attacher_read(struct attacher *a, const struct kube_item *item);
void attacher_forget(struct attacher *a, struct kvs_view name);
/* Records an attachment that is about to be created. If out of memory, two nodes may get the
 * volume, and the driver rejects one. */
void attacher_order(struct attacher *a,
                    const char *name,
                    struct kvs_view node,
                    struct kvs_view volume,
                    uint64_t now_ns);

/* Marks the node as waiting. True if it was not waiting already. */
bool attacher_wait(struct attacher *a, struct kvs_view node);
/* Calls map_key for the nodes that wait, and forgets them. */
void attacher_wake(struct control_map *m);

/* --- attacher_detach.c --- */

/* A volume that pods of the node use. */
struct attach_wanted {
    struct attach_wanted *next;
    yyjson_mut_val *volume;  /* the PersistentVolume */
    struct kvs_view name;    /* the volume's name */
    char id[CSI_ID_BYTES];   /* of the attachment */
    struct kvs_view unique;  /* its name in the node's status */
    yyjson_mut_val *pods[8]; /* receive events; further pods get none */
    size_t n_pods;
};

/* Deletes an unwanted attachment once the node no longer uses the volume. */
void attacher_detach(struct control_sync *s,
                     const struct kube_item *node,
                     yyjson_mut_val *object,
                     struct attachment *attachment);

/* "kubernetes.io/csi/DRIVER^HANDLE"; empty if there is no such CSI volume. */
struct kvs_view attacher_unique(struct control_sync *s, struct kvs_view volume);

#endif
