/* Internals of the policy world. */
#ifndef KUBE_PROXY_POLICY_WORLD_INT_H
#define KUBE_PROXY_POLICY_WORLD_INT_H

#include "kube/node/proxy/policy/rules.h"
#include "kube/node/proxy/policy/world.h"

/* The header of each kind of entry; the key is stored after the entry. Deleted policies and pods
 * stay until their pieces are released, which must wait while a script is being written. */
struct world_entry {
    struct kvs_view key; /* "namespace/name" */
    bool is_listed;
};

/* trial.c */
enum policy_trial {
    POLICY_UNTRIED,
    POLICY_ACCEPTED, /* the kernel has accepted its rules */
    POLICY_WAITING,  /* closed while others are tried */
    POLICY_REJECTED,
    POLICY_TOO_LARGE,
};

struct world_policy {
    struct world_entry entry;
    struct policy *policy;    /* NULL: it is gone */
    struct proxy_held chains; /* while it selects a pod of this node */
    bool is_needed;
    bool is_changed;
    enum policy_trial trial;
    bool is_reported; /* its closing has been reported */
};

/* It isolates its pods and allows nothing. */
static inline bool world_policy_is_closed(const struct world_policy *p)
{
    return p->trial != POLICY_UNTRIED && p->trial != POLICY_ACCEPTED;
}

struct world_pod {
    struct world_entry entry;
    struct list dirty;
    struct list here;
    struct policy_pod *pod; /* NULL: it is gone */
    struct proxy_held held;
};

struct world_namespace {
    struct world_entry entry;
    struct policy_namespace *namespace;
};

/* The pods that a peer selects, or the ports of one name. */
struct world_set {
    struct proxy_held declared;
    bool is_port;
    struct policy_port port;   /* the name is copied */
    struct kvs_view namespace; /* empty: use `namespaces` */
    struct kube_label_selector namespaces;
    struct kube_label_selector pods;
    struct arena arena;
    bool is_needed;
    bool is_new;
    char name[POLICY_NAME_MAX];
};

/* "x" of "x/name". Borrows from it. */
struct kvs_view world_namespace_of(struct kvs_view key);

/* Iterates over the objects of one namespace: start with a zeroed `walk`. NULL at the end. */
struct world_walk {
    struct kube_keymap_at at;
    bool has_begun;
};

void *world_walk(const struct kube_keymap *all, struct kvs_view namespace, struct world_walk *walk);

/* Marks the pod's pieces for recomputation. */
void world_touch_pod(struct policy_world *w, struct world_pod *p);

/* --- choose.c: which policies matter on this node, and which sets they need ------------------- */

/* After KVS_E_NOMEM, call policy_world_forget. */
KVS_MUST_USE int world_choose(struct policy_world *w, struct arena *arena);
bool world_policy_selects(const struct world_policy *p, const struct world_pod *pod);
/* Whether the pod has something in the set: its addresses, or one of its ports. */
bool world_set_has(const struct policy_world *w,
                   const struct world_set *set,
                   const struct world_pod *p);
bool world_set_has_port(const struct world_set *set, const struct policy_port *port);
void world_set_free(struct policy_world *w, struct world_set *set);

/* --- trial.c: policies that cannot be written ------------------------------------------------- */

/* The last script is in the kernel. */
void world_accept(struct policy_world *w);

/* --- pods.c: the part of the rules that each pod holds ---------------------------------------- */

/* Frees the pod if it is gone. */
void world_pod_hold(struct policy_world *w, struct world_pod *p, struct arena *arena);

#endif
