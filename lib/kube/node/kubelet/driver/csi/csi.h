/* Storage drivers of the node, and the volumes that they mount.
 *
 *   ROOT/plugins_registry/X.sock    a plugin says here that it is there (plugins.c)
 *   ROOT/plugins/kubernetes.io/csi/DRIVER/HASH/globalmount    a volume, staged once for the node
 *   ROOT/pods/UID/volumes/kubernetes.io~csi/NAME/mount        the same, published for one pod; the
 *                                                             device itself with volumeMode Block
 *
 * A file vol_data.json beside each mount says what it is of, and whether the calls for it have
 * succeeded. These files, and the kernel's list of mounts, are all that is known of mounted
 * volumes: a kubelet that starts goes on from there. */
#ifndef KUBELET_CSI_H
#define KUBELET_CSI_H

#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/csi/csi.h"
#include "kube/node/kubelet/csi/members.h"
#include "kube/node/kubelet/csi/volume.h"
#include "kube/node/kubelet/usage.h"

enum { CSI_CALL_MS = 2 * 60 * 1000 };

/* --- plugins.c -------------------------------------------------------------------------------- */

enum plugin_state {
    PLUGIN_NEW,
    PLUGIN_KNOWN, /* can be used; the API server has to be told */
    PLUGIN_REGISTERED,
    PLUGIN_GONE, /* likewise, then it is freed */
};

struct plugin {
    struct list node;
    struct kubelet *kubelet;
    char path[PATH_BYTES]; /* of the socket that it registers by */
    uint64_t id;           /* of that socket: another one is another plugin */
    bool seen;
    enum plugin_state state;
    struct csi *registration;
    struct csi *driver;
    struct arena arena; /* of the texts */
    struct csi_member member;
    unsigned can; /* bits (1 << enum csi_can) */
    unsigned failures;
    struct loop_timer retry;
};

void plugins_open(struct kubelet *k);
void plugins_close(struct kubelet *k);
/* A driver that can be called; NULL: none of that name. */
struct plugin *plugins_find(struct kubelet *k, struct kvs_view driver);
/* The API server knows it, or never will: `why`. */
void plugin_accepted(struct plugin *p);
void plugin_refuse(struct plugin *p, const char *why);
void plugin_free(struct plugin *p);

/* --- csi_node.c: the drivers in the API server's objects -------------------------------------- */

void csi_node_open(struct kubelet *k);
void csi_node_sync(struct kubelet *k);

/* --- csi_places.c: what is on disk ------------------------------------------------------------ */

/* A vol_data.json of a pod's volume. */
struct csi_note {
    const struct csi_note *next;
    const char *folder; /* that it is in */
    struct kvs_view driver;
    struct kvs_view handle;
    bool is_inline;
    bool is_attached; /* by a controller, which has to know that it is in use */
    bool is_pending; /* the last call for it has not succeeded; what is mounted may be incomplete */
};

/* Those of one pod, or of all if `uid` is NULL; the arena's. */
const struct csi_note *csi_notes(const struct kubelet *k, const char *uid, struct arena *arena);

/* The folder of a volume of a pod, without "/mount". */
void csi_pod_folder(const struct kubelet *k,
                    const char *uid,
                    struct kvs_view name,
                    char path[PATH_BYTES]);
/* Where it is staged, without "/globalmount". */
void csi_stage_folder(const struct kubelet *k,
                      struct kvs_view driver,
                      struct kvs_view handle,
                      char path[PATH_BYTES]);

/* Makes the folder, and writes what the volume is. `uid` NULL: it is a staged one. */
KVS_MUST_USE int csi_note_write(const struct kubelet *k,
                                const char *folder,
                                const struct csi_source *source,
                                bool attached,
                                bool pending,
                                const char *uid,
                                struct kvs_error *error);
/* The driver has mounted FOLDER/MOUNT, and its call has succeeded. */
bool csi_is_ready(const char *folder, const char *mount);
/* Removes the folder with the mount, which is empty. False: something is still mounted, or in it;
 * it stays then. */
bool csi_folder_remove(const char *folder, const char *mount);

/* Something is mounted at `path`, or (`below`) anywhere below it. Also true if that cannot be told:
 * whoever removes files has to know. */
bool csi_is_mounted(const char *path, bool below);

/* The volumes in use that controllers attach, as JSON: a list or null. */
void csi_write_in_use(const struct kubelet *k, struct buf *to);

/* --- csi_turn.c: one call at a time for each volume ------------------------------------------- */

struct csi_turn {
    struct list node; /* of k->csi.turns */
    struct kvs_view driver;
    struct kvs_view handle;
    bool waits;
    void (*go)(struct csi_turn *t);
};

/* True: go on. False: `go` is called when others have done with the volume. */
bool csi_turn_take(struct kubelet *k, struct csi_turn *t);
/* Harmless for who has none. May call another's `go`. */
void csi_turn_end(struct kubelet *k, struct csi_turn *t);

/* --- csi_mount.c ------------------------------------------------------------------------------ */

void csi_mount_open(struct kubelet *k);
/* After the drivers' connections: volumes that wait to be attached are given up. */
void csi_mount_close(struct kubelet *k);

/* `why` NULL: all are mounted. */
typedef void csi_mounted_fn(void *ctx, const char *why);

/* Mounts the pod's volumes that drivers have; `done` comes once, later. */
void csi_mount(struct pod *p, csi_mounted_fn *done, void *ctx);
/* Calls drivers again that want to be, for those that the pod has mounted: with new tokens. */
void csi_publish_again(struct pod *p);
/* The node's object has changed, or a pod: volumes may be attached, or not wanted any more. They
 * are looked at later. */
void csi_mount_resume(struct kubelet *k);

/* --- csi_usage.c ------------------------------------------------------------------------------ */

/* A driver has mounted what is at `path`, or will. */
bool csi_has(const char *path);
/* Asks it how full the volume is; `done` comes once, later, whatever has become of that. False: it
 * cannot tell, and `done` does not come. */
bool csi_measure(struct kubelet *k,
                 const char *uid,
                 const char *path,
                 struct kubelet_disk *disk,
                 void (*done)(void *ctx),
                 void *ctx);

/* --- csi_grow.c ------------------------------------------------------------------------------- */

/* Looks whether volumes of the pod have become larger, and has their file systems follow. */
void csi_grow(struct pod *p);

/* --- csi_release.c ---------------------------------------------------------------------------- */

/* Unmounts all volumes of a pod, which nothing uses any more. True: there are none, or none any
 * more; false: `released` of pods (pod.c), or the next look, goes on. */
bool csi_release(struct kubelet *k, const char *uid);
void csi_release_close(struct kubelet *k);

#endif
