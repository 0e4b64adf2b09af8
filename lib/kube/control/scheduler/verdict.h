/* Verdicts about nodes, and how a failure is put in words. The texts are Kubernetes'. */
#ifndef KUBE_SCHED_VERDICT_H
#define KUBE_SCHED_VERDICT_H

#include <stdbool.h>
#include "base/buf.h"

struct sched;

/* Why a node does not take a pod: an index in sched.verdicts. The first ones have fixed texts
 * (verdict.c), those about taints and amounts come as they are needed. */
typedef uint32_t sched_verdict;

enum sched_said {
    SCHED_FITS,
    SCHED_SAID_UNSCHEDULABLE,
    SCHED_SAID_FEATURES,
    SCHED_SAID_NODE_AFFINITY,
    SCHED_SAID_NODE_CONFLICT,
    SCHED_SAID_NOT_NAMED,
    SCHED_SAID_ENFORCED,
    SCHED_SAID_PORTS,
    SCHED_SAID_DISK,
    SCHED_SAID_ONE_POD,
    SCHED_SAID_ZONE,
    SCHED_SAID_NO_VOLUMES,
    SCHED_SAID_LOST_VOLUME,
    SCHED_SAID_VOLUME_AFFINITY,
    SCHED_SAID_UNBOUND,
    SCHED_SAID_VOLUME_LIMIT,
    SCHED_SAID_NO_ROOM,
    SCHED_SAID_SPREAD,
    SCHED_SAID_SPREAD_LABEL,
    SCHED_SAID_NEAR,
    SCHED_SAID_APART,
    SCHED_SAID_OTHERS,
    SCHED_SAID_NO_VICTIMS,
    SCHED_SAID_NO_HELP,
    SCHED_SAID_COUNT,
};

enum sched_plugin_id {
    SCHED_PLUGIN_UNSCHEDULABLE,
    SCHED_PLUGIN_TAINTS,
    SCHED_PLUGIN_AFFINITY,
    SCHED_PLUGIN_PORTS,
    SCHED_PLUGIN_FIT,
    SCHED_PLUGIN_RESTRICTIONS,
    SCHED_PLUGIN_LIMITS,
    SCHED_PLUGIN_VOLUMES,
    SCHED_PLUGIN_ZONE,
    SCHED_PLUGIN_SPREAD,
    SCHED_PLUGIN_INTERPOD,
    SCHED_PLUGIN_DEVICES,
    SCHED_PLUGIN_FEATURES,
    SCHED_PLUGIN_BALANCED,
    SCHED_PLUGIN_IMAGES,
    SCHED_PLUGIN_COUNT,
    SCHED_PLUGIN_EXTENDER = SCHED_PLUGIN_COUNT, /* only in verdicts */
};

struct sched_reason {
    struct kvs_view text; /* one or several, each ended by a 0 byte */
    struct kvs_view key;  /* NULL: the text is a constant */
    uint8_t plugin;       /* enum sched_plugin_id */
    bool resolvable;      /* it may fit once other pods have left */
    uint32_t count;       /* of nodes, while a failure is put in words */
};

/* The fixed ones. KVS_E_NOMEM. */
KVS_MUST_USE int sched_verdicts_init(struct sched *s);
void sched_verdicts_fini(struct sched *s);

/* A verdict by its reasons, each ended by a 0 byte. Copies. KVS_E_NOMEM. */
KVS_MUST_USE int sched_verdict_get(struct sched *s,
                                   enum sched_plugin_id plugin,
                                   bool resolvable,
                                   struct kvs_view text,
                                   sched_verdict *ret_verdict);

/* A verdict with one reason, which preemption cannot resolve. KVS_E_NOMEM. */
KVS_MUST_USE int KVS_PRINTF(4, 5) sched_verdict_say(struct sched *s,
                                                    enum sched_plugin_id plugin,
                                                    sched_verdict *ret_verdict,
                                                    const char *format,
                                                    ...);

/* Forgets those that are not fixed, if there are very many: before a pod is looked at. */
void sched_verdicts_prune(struct sched *s);

/* Verdicts of nodes are counted from here ... */
void sched_verdicts_clear(struct sched *s);
/* ... and written as "0/3 nodes are available: 1 reason, 2 other reason.". KVS_E_NOMEM. */
KVS_MUST_USE int sched_verdicts_print(struct sched *s, struct buf *to);
/* Bits of the plugins that have refused a node. */
unsigned sched_verdicts_plugins(const struct sched *s);

#endif
