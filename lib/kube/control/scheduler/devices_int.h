/* The scheduler's view of devices, shared by the files device_*.c and plugin_devices.c. */
#ifndef KUBE_SCHED_DEVICES_INT_H
#define KUBE_SCHED_DEVICES_INT_H

#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"
#include "kube/object/text/quantity.h"

/* --- objects: device_objects.c --- */

/* A copy of a DeviceClass, ResourceSlice, ResourceClaim or DeviceTaintRule. */
struct device_object {
    struct kvs_view key;
    yyjson_mut_doc *doc;
    struct arena arena;
    struct device_entry *entries; /* its entries in the indexes */

    struct kvs_view pool;     /* of a slice: "driver pool " */
    struct kube_needs *reach; /* of a claim: the nodes of its allocation; NULL: all */

    /* Of a claim: */
    yyjson_mut_doc *pending; /* an allocation that the claim does not show yet */
    struct pointers waiters; /* struct sched_reservation */
    bool is_draft;           /* it has not been created yet */
    bool is_writing;         /* a write to this version is in flight, or has succeeded */
    bool may_be_written;     /* a write to this version has ended without an answer */
    struct buf refusal;      /* why the last write failed */
    bool is_in_the_way;      /* it has ruled out a node for the current pod */
};

struct sched_devices {
    struct kube_keymap classes; /* struct device_object by key, as the next three */
    struct kube_keymap slices;
    struct kube_keymap claims;
    struct kube_keymap rules;
    struct kube_keymap by_node; /* "node slice" -> slice; the node is empty if it has none */
    struct kube_keymap by_pool; /* "driver pool slice" -> slice */
    struct kube_keymap holds;   /* "driver pool claim n" -> allocation result */
    struct kube_keymap pools;   /* struct device_pool; built on demand, dropped on any change */
    struct kube_cel_devices *cel;
    struct list idle;    /* struct sched_reservation: nothing has happened to their claims */
    struct list stirred; /* the others */
    uint64_t due_ms;     /* no idle one times out earlier */
    bool has_freed;      /* blocked pods have not heard of it yet */
    struct tally scores; /* of the current pod, by the node's slot */
    struct buf patch;
    uint64_t n_reservations;
};

static inline yyjson_mut_val *device_spec(const struct device_object *o)
{
    return kube_json_get(o->doc->root, "spec");
}

/* The stored or the pending one; NULL if there is neither. */
static inline yyjson_mut_val *device_allocation(const struct device_object *claim)
{
    return claim->pending != NULL ? claim->pending->root : kube_claim_allocation(claim->doc->root);
}

static inline bool device_claim_reaches(const struct device_object *claim,
                                        const struct sched_node *n)
{
    return claim->reach == NULL || kube_needs_match(claim->reach, &n->face);
}

static inline struct device_object *
device_claim_at(const struct sched *s, const struct sched_class *class, size_t i)
{
    return kube_keymap_get(&s->devices->claims, class->device_claims[i].key);
}

/* Claim `i` of the current pod; the one for extended resources is last. NULL at the end. */
static inline struct device_object *device_cycle_claim(const struct sched_cycle *c, size_t i)
{
    if (i < c->class->n_device_claims) {
        return device_claim_at(c->sched, c->class, i);
    }
    return i == c->class->n_device_claims ? c->extended_claim : NULL;
}

/* Creates sched.devices, if necessary. KVS_E_NOMEM. */
KVS_MUST_USE int device_setup(struct sched *s);

/* Adds a copy of a draft to the claims. */
struct device_object *device_draft_keep(struct sched_devices *d, const struct device_object *draft);
void device_claim_forget(struct sched_devices *d, struct device_object *claim);

/* Makes a copy of `allocation` the claim's pending one. KVS_E_NOMEM. */
KVS_MUST_USE int
device_hold(struct sched_devices *d, struct device_object *claim, yyjson_mut_val *allocation);
/* Drops a pending allocation that no pod waits for and no write can still store. */
void device_let_go(struct sched_devices *d, struct device_object *claim);
/* The pod that a claim names as its owner or user; NULL if it is unknown. */
struct sched_pod *
device_pod_named(struct sched *s, const struct device_object *claim, yyjson_mut_val *reference);
/* The next value of an index whose key starts with `prefix`; NULL at the end. */
void *device_index_next(const struct kube_keymap *index,
                        struct kube_keymap_at *at,
                        struct kvs_view prefix);

/* --- extended resources: device_extended.c --- */

enum { DEVICE_KEY_MAX = 128 };

/* The claim that a pod needs on one node. */
struct device_draft {
    struct device_object claim; /* only its key and doc */
    yyjson_mut_val *status;     /* the pod's extendedResourceClaimStatus; NULL: it needs no claim */
    char key[DEVICE_KEY_MAX];
};

void device_asks_read(struct sched *s, yyjson_mut_val *spec, struct sched_class *class);

/* Returns 0 or KVS_E_NOMEM. Call fini in either case. */
KVS_MUST_USE int device_draft_init(struct device_draft *draft,
                                   const struct sched_cycle *c,
                                   const struct sched_node *n);
void device_draft_fini(struct device_draft *draft);
bool device_draft_matches(yyjson_mut_val *draft, yyjson_mut_val *claim);
bool device_has_provider(const struct sched *s, const struct sched_class *class);
/* NULL if the pod has none. */
struct device_object *device_extended_claim(const struct sched *s, const struct sched_pod *pod);

/* --- pools: device_pool.c --- */

/* Billionths. Arenas align to 8 bytes. */
typedef __int128 device_amount __attribute__((aligned(8)));

struct device_draw {
    device_amount *left; /* of a shared counter */
    device_amount amount;
};

struct device_capacity {
    struct kvs_view name;
    yyjson_mut_val *json;
    device_amount total;
    device_amount left;
};

/* The taint of a DeviceTaintRule. */
struct device_taint {
    const struct device_taint *next;
    yyjson_mut_val *json;
};

struct device {
    yyjson_mut_val *json;
    yyjson_mut_val *slice; /* its spec */
    yyjson_mut_val *place; /* whichever of the two selects the nodes */
    struct kvs_view node;
    struct kube_needs *reach;
    const struct device_taint *rule_taints;
    bool is_shareable;
    bool is_taken;  /* by an allocation that is not a share */
    unsigned users; /* allocations, also of the current search; without admin access */
    unsigned picks; /* of the current search; with admin access */
    struct device_draw *draws;
    size_t n_draws;
    struct device_capacity *capacities;
    size_t n_capacities;
};

struct device_pool {
    struct kvs_view key;
    struct arena arena;
    yyjson_mut_val *spec;    /* of one of its slices */
    struct pointers devices; /* struct device, of the newest generation */
    struct pointers needs;   /* struct kube_needs, to be freed */
    bool is_incomplete;
    bool is_invalid;
    bool has_conditions;
};

/* Appends the pools that may have devices for the node, in the order in which they are tried. Valid
 * until an object or an allocation changes. KVS_E_NOMEM. */
KVS_MUST_USE int device_pools_of(struct sched *s, const struct sched_node *n, struct pointers *to);
void device_pool_free(struct device_pool *pool); /* NULL is allowed */
/* Adds (1) or removes (-1) a user. The first one draws from the counters. */
void device_use(struct device *d, int change);
/* What a request consumes of a capacity, rounded up by its policy. False if the policy forbids it.
 */
bool device_share_of(const struct device_capacity *capacity,
                     yyjson_mut_val *request,
                     struct kube_quantity *ret);

/* --- the allocator: device_search.c, device_result.c --- */

/* An exact request, or one alternative of a prioritized list. */
struct device_option {
    struct device_request *request;
    yyjson_mut_val *json;
    struct kvs_view name; /* "request" or "request/subrequest" */
    const struct device_object *class;
    size_t count;
    bool is_admin;
    uint32_t constraints; /* bits: those of the claim that apply */
    uint8_t *suits;       /* by candidate: not known yet (0), no or yes */
};

struct device_request {
    struct device_object *claim;
    struct kvs_view name;
    struct device_option *options;
    size_t n_options;
    struct device_option *chosen;
    size_t first_pick; /* of the claim */
};

struct device_pick {
    struct device *device;
    const struct device_option *option;
};

struct device_search {
    struct sched *sched;
    const struct sched_node *node;
    struct arena arena;
    struct pointers candidates;         /* struct device */
    struct pointers requests;           /* struct device_request, grouped by claim */
    const struct device_pool *unusable; /* one that is invalid, or else incomplete */
    struct device_pick *picks;
    size_t n_picks;
    uint64_t steps;
    uint64_t steps_max;
    bool found;
    int err; /* KVS_E_INVALID with `why`, or KVS_E_NOMEM */
    struct buf why;
};

/* Looks for devices on a node for the class's unallocated claims, and changes nothing. Their
 * DeviceClasses exist. Free the result with device_search_fini. */
void device_search(struct sched_cycle *c,
                   const struct sched_node *n,
                   uint64_t steps_max,
                   struct device_search *ret);
void device_search_fini(struct device_search *x);
/* True if the member "requests" is empty, or names the option or its request. */
bool device_applies(yyjson_mut_val *object, const struct device_option *o);
/* The claim's status.allocation after a successful search. */
yyjson_mut_val *device_result(struct kube_edit *e,
                              const struct device_search *x,
                              const struct device_object *claim);

/* --- reservations: device_reserve.c --- */

/* Has the claim's waiters looked at again. */
void device_stir(struct sched_devices *d, const struct device_object *claim, bool is_gone);

enum device_binding { DEVICE_READY, DEVICE_WAITS, DEVICE_FAILED, DEVICE_LATE };

/* The state of the binding conditions of a claim's stored allocation. */
enum device_binding device_binding_of(const struct sched *s,
                                      const struct sched_profile *profile,
                                      const struct device_object *claim);

static inline bool device_has_binding_conditions(const struct sched *s)
{
    return kube_gates_is_on(s->gates, KUBE_GATE_DRADeviceBindingConditions) &&
           kube_gates_is_on(s->gates, KUBE_GATE_DRAResourceClaimDeviceStatus);
}

#endif
