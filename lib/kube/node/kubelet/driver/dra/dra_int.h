/* Shared by the files of dynamic resource allocation. */
#ifndef KUBELET_DRA_INT_H
#define KUBELET_DRA_INT_H

#include <dra.pb-c.h>
#include <drahealth.pb-c.h>

#include "kube/node/kubelet/csi/csi.h"
#include "kube/node/kubelet/driver/dra/dra.h"

#define DRA_API "/apis/resource.k8s.io/v1"

enum { DRA_NAME_BYTES = 64, DRA_CHECK_MS = 2000 };

/* One registration. During a rolling update a driver has two. It outlives its socket until the
 * driver's slices are removed. */
struct dra_driver {
    struct list node;
    struct dra *dra;
    char name[DRA_NAME_BYTES];
    char socket[PATH_BYTES];
    char endpoint[PATH_BYTES];
    struct csi *client;        /* NULL: unregistered */
    struct kube_keymap health; /* by "pool/device"; health.c */
    bool is_watched;           /* or it has no health service */
    bool is_beta;
    bool has_health_v1;
    bool is_wiping;
    bool is_wiped;
    uint64_t lost_ms; /* since when it cannot be reached; 0: it can */
};

enum dra_text {
    DRA_POD,   /* its uid */
    DRA_ENTRY, /* the name in spec.resourceClaims, or KUBE_CLAIM_EXTENDED */
    DRA_NAMESPACE,
    DRA_NAME,
    DRA_UID,
    DRA_DRIVER,
    DRA_TEXTS,
};

/* A pod's use of one driver's devices in one claim. It is stored before the driver is called. */
struct dra_use {
    struct list node;
    struct dra *dra;
    struct arena arena;
    const char *text[DRA_TEXTS];
    Dra__Prepared *prepared; /* NULL: not yet */
    bool is_fresh;           /* prepared by this process, so since the machine started */
    bool is_ended;           /* its pod has stopped */
    bool is_unpreparing;
};

struct dra {
    struct kubelet *kubelet;
    struct list drivers;
    struct list uses;
    struct loop_timer timer; /* runs only while there are drivers or uses */
    ProtobufCServiceDescriptor beta;
    ProtobufCServiceDescriptor health_v1;
};

/* --- state.c --- */

/* Copies `text`. */
struct dra_use *dra_use_new(struct dra *d, const struct kvs_view text[DRA_TEXTS]);
void dra_use_free(struct dra_use *u);
/* Copies `prepared`. False if it is not a valid message. */
bool dra_use_set(struct dra_use *u, Dra__Prepared *prepared);
/* True for another use of the same claim and driver. */
bool dra_use_shares(const struct dra_use *u, const struct dra_use *other);
KVS_MUST_USE int dra_save(struct dra *d, struct kvs_error *error);
/* For removals, which a restarted kubelet can repeat. */
void dra_save_or_warn(struct dra *d);

/* --- drivers.c --- */

/* NULL if the name is invalid. */
struct dra_driver *dra_driver_new(struct dra *d, struct kvs_view name);
/* The newest registration; one that can be reached, if there is one. */
struct dra_driver *dra_find_driver(struct dra *d, const char *name);
/* False if the driver is not registered; `done` is then not called. */
bool dra_call(const struct dra_use *u, const char *method, csi_done_fn *done, void *ctx);
void dra_check_drivers(struct dra *d);

/* --- health.c --- */

void dra_watch_health(struct dra_driver *driver);
/* "Healthy", "Unhealthy" or "Unknown". The message is borrowed. */
const char *dra_health_of(const struct dra_use *u, const Dra__Device *d, const char **ret_message);

/* --- release.c --- */

/* Retries failed releases, and releases the claims of pods that no longer exist. Steps the other
 * pods, for the health of their devices. */
void dra_sweep(struct dra *d);

#endif
