/* Internals of the attach/detach controller. */
#ifndef KUBE_CONTROLLERS_ATTACHER_INT_H
#define KUBE_CONTROLLERS_ATTACHER_INT_H

#include "kube/object/cache/keymap.h"
#include "kube/control/runner/control.h"
#include "kube/object/volume/csi.h"

#define ORDERED_NS UINT64_C(10000000000) /* until a write must be in the cache */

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
    struct kube_keymap holds;       /* attacher_disks.c */
    bool knows_holds;               /* those of all nodes have been read */
};

/* --- attacher_memory.c --- */

void attacher_fini(void *state);
/* NULL: it cannot be parsed. Borrowed until the next call for the same object. */
struct attachment *attacher_read(struct attacher *a, const struct kube_item *item);
void attacher_forget(struct attacher *a, struct kvs_view name);
/* Records an attachment that is about to be created. */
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
    yyjson_mut_val *volume;  /* the PersistentVolume; NULL for a disk in a pod */
    bool is_disk;            /* iSCSI or Fibre Channel; it has no `id` */
    struct kvs_view name;    /* the volume's name */
    char id[CSI_ID_BYTES];   /* of the attachment */
    struct kvs_view unique;  /* its name in the node's status */
    yyjson_mut_val *pods[8]; /* receive events; further pods get none */
    size_t n_pods;
};

/* True if an unwanted volume may leave the node now. `unwanted_ns` is 0 at the first call. */
bool attacher_may_detach(struct control_sync *s,
                         const struct kube_item *node,
                         yyjson_mut_val *object,
                         bool in_use,
                         uint64_t *unwanted_ns);

/* Deletes an unwanted attachment once the node no longer uses the volume. */
struct control_effect *attacher_detach(struct control_sync *s,
                                       const struct kube_item *node,
                                       yyjson_mut_val *object,
                                       struct attachment *attachment);

/* "kubernetes.io/csi/DRIVER^HANDLE"; empty if there is no such CSI volume. */
struct kvs_view attacher_unique(struct control_sync *s, struct kvs_view volume);

/* --- attacher.c --- */

bool attacher_is_shareable(const struct attach_wanted *w);
/* Events for the volume's pods. `other` is the node that has it. */
void attacher_tell_success(struct control_sync *s, const struct attach_wanted *w);
void attacher_tell_refusal(struct control_sync *s,
                           const struct attach_wanted *w,
                           struct kvs_view other);
/* Appends an entry of volumesAttached. */
void attacher_list(struct control_sync *s, yyjson_mut_val *list, struct kvs_view unique);

/* --- attacher_disks.c --- */

/* Without parsing; true may be wrong. */
bool attacher_pod_may_have_disks(const struct kube_item *pod);
bool attacher_node_may_have_disks(const struct kube_item *node);

/* Appends the disks that the node may use to `list`. `object` is NULL for a deleted node. True if
 * the result is valid only for this version of the node. */
bool attacher_list_disks(struct control_sync *s,
                         const struct attach_wanted *wanted,
                         struct kvs_view name,
                         yyjson_mut_val *object,
                         yyjson_mut_val *list);

#endif
