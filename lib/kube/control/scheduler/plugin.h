/* What a plugin is: an opinion about a pod and a node. Plugins filter first, then they score what
 * is left. The pod's profile says which do, in which order and with which weights. */
#ifndef KUBE_SCHED_PLUGIN_H
#define KUBE_SCHED_PLUGIN_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/control/scheduler/verdict.h"

struct sched_cycle;
struct sched_node;

enum sched_normalize {
    SCHED_AS_IS,     /* scores are 0 to 100 */
    SCHED_MOST,      /* the highest becomes 100 */
    SCHED_LEAST,     /* 0 becomes 100 */
    SCHED_BY_ITSELF, /* the plugin does it */
};

struct sched_plugin {
    /* Looks at class and node only, so that equal pods share what it says. */
    bool shared;
    enum sched_normalize normalize;
    /* Before any node is looked at: a verdict for all of them; *ret_idle: there is nothing to
     * filter. NULL: it has no such opinion. */
    int (*begin)(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle);
    int (*filter)(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict);
    /* When the nodes are known that will do: *ret_idle: all are equal to it. */
    int (*rank)(struct sched_cycle *c, bool *ret_idle);
    int64_t (*score)(const struct sched_cycle *c, const struct sched_node *n);
    void (*finish)(const struct sched_cycle *c, int64_t *scores);
};

extern const struct sched_plugin sched_plugin_unschedulable;
extern const struct sched_plugin sched_plugin_features;
extern const struct sched_plugin sched_plugin_taints;
extern const struct sched_plugin sched_plugin_affinity;
extern const struct sched_plugin sched_plugin_ports;
extern const struct sched_plugin sched_plugin_fit;
extern const struct sched_plugin sched_plugin_restrictions;
extern const struct sched_plugin sched_plugin_limits;
extern const struct sched_plugin sched_plugin_volumes;
extern const struct sched_plugin sched_plugin_zone;
extern const struct sched_plugin sched_plugin_spread;
extern const struct sched_plugin sched_plugin_interpod;
extern const struct sched_plugin sched_plugin_devices;
extern const struct sched_plugin sched_plugin_balanced;
extern const struct sched_plugin sched_plugin_images;

extern const struct sched_plugin *const sched_plugins[SCHED_PLUGIN_COUNT];

#endif
