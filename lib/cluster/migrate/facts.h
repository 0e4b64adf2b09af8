/* The kinds of facts in a baseline. A fact is a JSON object with a `name` that a user understands.
 */
#ifndef CLUSTER_MIGRATE_FACTS_H
#define CLUSTER_MIGRATE_FACTS_H

#include "cluster/migrate/origin.h"
#include "cluster/script/api.h"
#include "kube/object/json/fields.h"
#include "kube/object/cache/keymap.h"

/* One look at the cluster, from this machine. */
struct observer {
    struct origin *origin;
    yyjson_mut_val *baseline;
    struct api *api;
    const char *socket; /* of the runtime */
    const char *node;
    bool is_first;
    bool has_all_machines;
    /* Read on demand, by the functions below: */
    struct corev1_pod_items pods;
    struct corev1_node_items nodes;
    /* The sentences of a comparison: */
    yyjson_mut_val *lost;
    yyjson_mut_val *changed; /* differences that lose nothing */
    yyjson_mut_val *open;    /* cannot be decided before all machines are migrated */
};

/* The functions return false if they cannot look. */
struct fact_kind {
    const char *key; /* in the baseline */
    const char *title;
    bool (*record)(struct observer *o, yyjson_mut_val *facts);
    bool (*compare)(struct observer *o, yyjson_mut_val *facts);
    bool needs_all_machines;
    bool takes_time; /* what is lost may still come */
};

extern const struct fact_kind facts_objects, facts_nodes, facts_pods; /* facts_cluster.c */
extern const struct fact_kind facts_addresses, facts_names;           /* facts_network.c */
extern const struct fact_kind facts_images, facts_volumes;            /* facts_machine.c */

/* On the first server all pods, else those of this node; without those that Keelson replaces. */
bool facts_read_pods(struct observer *o);
bool facts_read_nodes(struct observer *o);
bool facts_is_own_pod(const struct observer *o, struct corev1_pod pod);
/* Whether Keelson runs on this node. */
bool facts_is_migrated(struct corev1_node node);
/* "NAMESPACE/NAME", or "NAME". */
const char *facts_name_of(yyjson_mut_val *object);

/* The fact of this name, which is added to `facts` unless `index` (may be NULL) has it. */
yyjson_mut_val *facts_add(yyjson_mut_val *facts, struct kube_keymap *index, const char *name);
/* For kube_keymap_get, by name. End it with kube_keymap_fini. */
struct kube_keymap facts_index(yyjson_mut_val *facts);

#endif
