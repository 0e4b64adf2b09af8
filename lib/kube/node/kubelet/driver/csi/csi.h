/* The node's CSI drivers, and the volumes that they mount.
 *
 *   ROOT/plugins_registry/X.sock    a plugin's registration socket (plugins.c)
 *   ROOT/plugins/kubernetes.io/csi/DRIVER/HASH/globalmount    a volume, staged once per node
 *   ROOT/pods/UID/volumes/kubernetes.io~csi/NAME/mount        the volume, published for one pod;
 *                                                             a device with volumeMode Block
 *
 * A file vol_data.json (a "note") next to each mount identifies the volume and records whether its
 * calls succeeded. The notes and the kernel's mount table are the only state. A restarted kubelet
 * resumes from them. */
#ifndef KUBELET_CSI_H
#define KUBELET_CSI_H

#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/csi/csi.h"
#include "kube/node/kubelet/csi/members.h"
#include "kube/node/kubelet/csi/volume.h"
#include "kube/node/kubelet/resources/usage.h"

enum { CSI_CALL_MS = 2 * 60 * 1000 };

/* --- plugins.c -------------------------------------------------------------------------------- */

enum plugin_state {
    PLUGIN_NEW,
    PLUGIN_KNOWN, /* usable, but not yet in the CSINode */
    PLUGIN_REGISTERED,
    PLUGIN_GONE, /* freed once it is removed from the CSINode */
};

struct plugin {
    struct list node;
    struct kubelet *kubelet;
    char path[PATH_BYTES]; /* the registration socket */
    uint64_t id;           /* identifies the socket; a new socket is a new plugin */
    bool seen;
    bool is_joining; /* KNOWN, and part of the current sync of the CSINode */
    enum plugin_state state;
    struct csi *registration;
    struct csi *driver;
    struct arena arena; /* for the strings in `member` */
    struct csi_member member;
    unsigned can; /* bits (1 << enum csi_can) */
    unsigned failures;
    struct loop_timer retry;
    struct loop_timer limit; /* runs csi_limit_look */
};

void plugins_open(struct kubelet *k);
void plugins_close(struct kubelet *k);
/* Returns the usable driver of that name, or NULL. */
struct plugin *plugins_find(struct kubelet *k, struct kvs_view driver);
/* The outcome of adding the driver to the CSINode. Both notify the plugin. */
void plugin_accepted(struct plugin *p);
void plugin_refuse(struct plugin *p, const char *why);
void plugin_free(struct plugin *p);

/* --- csi_node.c: drivers in the Node and CSINode objects -------------------------------------- */

void csi_node_open(struct kubelet *k);
void csi_node_sync(struct kubelet *k);

/* --- csi_limit.c: how many volumes can be attached -------------------------------------------- */

void csi_limit_look(struct loop_timer *t);
/* Asks the driver now, and updates the CSINode. */
void csi_limit_refresh(struct plugin *p);

/* --- csi_places.c: state on disk -------------------------------------------------------------- */

/* A vol_data.json of a pod's volume, or of a staging directory. */
struct csi_note {
    const struct csi_note *next;
    const char *folder; /* the directory that holds the note */
    struct kvs_view driver;
    struct kvs_view handle;
    struct kvs_view label; /* the SELinux label that it is mounted with; empty: none */
    bool is_inline;
    bool is_attached; /* by a controller, so it is listed in volumesInUse */
    bool is_pending;  /* the last call did not succeed; the mount may be incomplete */
};

/* The notes of one pod, or of all pods if `uid` is NULL. Allocated in `arena`. */
const struct csi_note *csi_notes(const struct kubelet *k, const char *uid, struct arena *arena);
/* Prepends to `list` the notes of the volumes that are being staged or unstaged. */
const struct csi_note *
csi_pending_stages(const struct kubelet *k, const struct csi_note *list, struct arena *arena);
/* NULL if the note is missing or unreadable. */
struct csi_note *csi_note_read(const char *folder, struct arena *arena);

/* The directory of a pod's volume, without "/mount". */
void csi_pod_folder(const struct kubelet *k,
                    const char *uid,
                    struct kvs_view name,
                    char path[PATH_BYTES]);
/* The staging directory of a volume, without "/globalmount". */
void csi_stage_folder(const struct kubelet *k,
                      struct kvs_view driver,
                      struct kvs_view handle,
                      char path[PATH_BYTES]);

/* Creates the directory and writes the note. `uid` is NULL for a staging directory. */
KVS_MUST_USE int csi_note_write(const struct kubelet *k,
                                const char *folder,
                                const struct csi_source *source,
                                bool attached,
                                bool pending,
                                const char *uid,
                                struct kvs_error *error);
/* True if FOLDER/MOUNT is mounted and the driver's call succeeded. */
bool csi_is_ready(const char *folder, const char *mount);
/* Removes the directory and its empty mount point. False if something is still mounted or stored
 * there; the directory then stays. */
bool csi_folder_remove(const char *folder, const char *mount);

/* True if something is mounted at `path` or, with `below`, anywhere below it. Also true if the
 * mount table cannot be read, so that callers do not remove mounted files. */
bool csi_is_mounted(const char *path, bool below);
/* True if `path` is a mount point whose files have no SELinux labels of their own, because of its
 * file system or the option "context". Also true if the mount table cannot be read. */
bool csi_has_fixed_label(const char *path);

/* Appends the attached volumes that are in use, as a JSON list or null. */
void csi_write_in_use(const struct kubelet *k, struct buf *to);

/* --- csi_turn.c: one call at a time for each volume ------------------------------------------- */

struct csi_turn {
    struct list node; /* in k->csi.turns */
    struct kvs_view driver;
    struct kvs_view handle;
    bool waits;
    void (*go)(struct csi_turn *t);
};

/* True if the caller may proceed now. Otherwise `go` is called when the volume is free. */
bool csi_turn_take(struct kubelet *k, struct csi_turn *t);
/* Does nothing if `t` is not queued. May call the next waiter's `go`. */
void csi_turn_end(struct kubelet *k, struct csi_turn *t);

/* --- csi_mount.c ------------------------------------------------------------------------------ */

void csi_mount_open(struct kubelet *k);
/* Call after plugins_close. Fails the mounts that are waiting for an attachment. */
void csi_mount_close(struct kubelet *k);

/* `why` is NULL on success. */
typedef void csi_mounted_fn(void *ctx, const char *why);

/* Mounts the pod's CSI volumes. `done` is called once, later. */
void csi_mount(struct pod *p, csi_mounted_fn *done, void *ctx);
/* Publishes the pod's mounted volumes again, with new tokens, if their drivers set
 * requiresRepublish, and expands those that have been resized. No volume waits for another. */
void csi_refresh(struct pod *p);
/* Call when the Node or a pod changes. Schedules a check of the mounts that are waiting for an
 * attachment. */
void csi_mount_resume(struct kubelet *k);

/* --- csi_usage.c ------------------------------------------------------------------------------ */

/* True if `path` is the mount point of a CSI volume, mounted or not. */
bool csi_has(const char *path);
/* Requests the volume's usage from its driver. `done` is called once, later, also after a failure.
 * False if there is nothing to wait for; `done` is then not called. A slow driver's previous answer
 * is used. */
bool csi_measure(struct kubelet *k,
                 const char *uid,
                 const char *path,
                 struct kubelet_disk *disk,
                 void (*done)(void *ctx),
                 void *ctx);

/* --- csi_grow.c ------------------------------------------------------------------------------- */

/* Expands the file system of a published volume if its claim asks for that. `volume` is an item of
 * spec.volumes and must outlive the call. `done` is called once, later; `why` is NULL if the pod
 * may use the volume. */
void csi_grow(struct pod *p, yyjson_mut_val *volume, csi_mounted_fn *done, void *ctx);

/* --- csi_release.c ---------------------------------------------------------------------------- */

/* Unpublishes the CSI volumes of a pod whose containers have stopped. True if none is left.
 * Otherwise the pod is stepped when the last one is unmounted; without a pod, the next sweep
 * continues. */
bool csi_release(struct kubelet *k, const char *uid);
/* Call when a driver becomes usable. Also continues the unstaging that an earlier kubelet began. */
void csi_release_resume(struct kubelet *k, const char *driver);
void csi_release_close(struct kubelet *k);

/* --- csi_mount.c and csi_grow.c --------------------------------------------------------------- */

/* False if the driver may still be working on the call that failed. */
static inline bool csi_is_final(enum rpc_status failure)
{
    return failure != RPC_CANCELED && failure != RPC_DEADLINE_EXCEEDED &&
           failure != RPC_UNAVAILABLE && failure != RPC_RESOURCE_EXHAUSTED &&
           failure != RPC_ABORTED;
}

#endif
