/* A deployment in one sync. Parts: deployment.c decides, deployment_sets.c knows the replica sets,
 * deployment_status.c says how it stands; the numbers are rolling.c's. */
#ifndef KUBE_CONTROLLERS_DEPLOYMENT_INT_H
#define KUBE_CONTROLLERS_DEPLOYMENT_INT_H

#include "kube/control/runner/control.h"
#include "kube/control/controllers/workloads/rolling.h"

struct deployment_set {
    yyjson_mut_val *object;
    struct kvs_view name;
    struct rolling_set size;
    int64_t size_before; /* as stored */
    int64_t created_s;
    int64_t revision;
    int64_t wanted; /* of the deployment when it got its size; -1: not told */
    int64_t n_pods; /* in its status, as the next two */
    int64_t n_ready;
    bool is_new;      /* does not exist yet: this sync creates it */
    bool is_changed;  /* `object` is not what is stored */
    bool is_rescaled; /* has its size because of what the deployment wants now */
};

struct deployment {
    struct control_sync *s;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    yyjson_mut_val *status;      /* what it will be: a copy */
    struct deployment_set *sets; /* oldest first */
    size_t n_sets;
    struct deployment_set *current; /* of the present template; in `sets`; NULL: none */
    struct rolling rolling;         /* over `sets` */
    int64_t deadline_s;             /* for progress; 0: none */
    bool is_rolling;                /* or recreates */
    bool is_paused;
    struct control_effect *created; /* the current set, by this sync; else NULL */
};

/* --- deployment_sets.c ------------------------------------------------------------------------ */

/* Fills sets, current and rolling from the deployment's replica sets, with room for one more. False
 * after a failure. */
bool deployment_read_sets(struct deployment *d, struct kube_item **items, size_t n);

/* Keeps the revision and the annotations of the current set as they have to be, and the
 * deployment's revision with them. */
void deployment_mark_current(struct deployment *d);

/* Makes the current set, which there is none of, and orders its creation. */
void deployment_create_current(struct deployment *d);

/* Orders what makes the sets have their sizes. */
void deployment_write_sets(struct deployment *d);

/* Orders what the annotation deprecated.deployment.rollback.to asks for. False if it is absent. */
bool deployment_roll_back(struct deployment *d);

/* Deletes the oldest sets without pods beyond the limit of the history. */
void deployment_forget(struct deployment *d);

/* --- deployment_status.c ---------------------------------------------------------------------- */

/* Says that it is paused, or no longer; before anything else is said. */
void deployment_say_paused(struct deployment *d);
/* Progress begins: `reason` "NewReplicaSetCreated" or "FoundNewReplicaSet". */
void deployment_say_found(struct deployment *d, const char *reason, struct kvs_view message);
/* The API has refused to make the current set: s->refusal. */
void deployment_say_refused(struct deployment *d);
/* Counts pods into the status. */
void deployment_count(struct deployment *d);
/* All pods are there, are new, and can be used: of what has been counted. */
bool deployment_is_complete(const struct deployment *d);
/* Judges progress by what has been counted, and looks again when the deadline is over. */
void deployment_say_progress(struct deployment *d);
/* Writes the status, and the revision with it, if one of them has changed. */
void deployment_write_status(struct deployment *d);

#endif
