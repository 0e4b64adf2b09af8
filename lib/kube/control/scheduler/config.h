/* Profiles and extenders of a KubeSchedulerConfiguration, validated and with defaults applied. The
 * configuration is immutable and outlives the schedulers that use it. */
#ifndef KUBE_SCHED_CONFIG_H
#define KUBE_SCHED_CONFIG_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/control/scheduler/verdict.h"
#include "kube/object/pod/needs.h"
#include "kvstore/err.h"

enum {
    SCHED_EXTENDERS_MAX = 32,
    SCHED_SCORED_MAX = 32,      /* resources that one plugin scores */
    SCHED_WEIGHT_MAX = 1000000, /* of a plugin or an extender */
};

enum sched_strategy { SCHED_LEAST_ALLOCATED, SCHED_MOST_ALLOCATED, SCHED_BY_SHAPE };

struct sched_scored {
    size_t n;
    struct {
        uint32_t resource; /* as sched_resource_get numbers it */
        int64_t weight;
    } at[SCHED_SCORED_MAX];
};

struct sched_shape_point {
    int64_t utilization; /* percent */
    int64_t score;       /* 0 to 100 */
};

struct sched_shape {
    const struct sched_shape_point *at;
    size_t n;
};

struct sched_texts {
    const char **at;
    size_t n;
};

struct sched_plugin_list {
    uint8_t at[SCHED_PLUGIN_COUNT]; /* enum sched_plugin_id, in the order in which they run */
    size_t n;
    unsigned bits;
};

struct sched_spread;

struct sched_profile {
    const char *name;
    int percentage_of_nodes; /* -1: as in sched_options */
    struct sched_plugin_list prefilters;
    struct sched_plugin_list filters;
    size_t n_shared; /* number of leading filters that depend only on class and node */
    int64_t weights[SCHED_PLUGIN_COUNT]; /* 0: it does not score */
    bool gates;                          /* SchedulingGates */
    bool deallocates;                    /* DynamicResources at postFilter */
    bool preempts;                       /* DefaultPreemption */

    /* Arguments of plugins. */
    int64_t candidates_percentage;
    int64_t candidates_least;
    int64_t hard_affinity_weight;
    bool ignores_preferences_of_others;
    struct kube_needs *added_affinity; /* NULL: none */
    struct sched_scored balanced;
    struct sched_scored fitted;
    enum sched_strategy strategy;
    struct sched_shape shape;
    struct sched_shape volume_shape; /* no points: the default */
    struct sched_texts ignored_resources;
    struct sched_texts ignored_groups;
    bool system_spreads;          /* if false, `spreads` are the default */
    struct sched_spread *spreads; /* without selectors */
    size_t n_spreads;
    uint64_t bind_timeout_ms;
    uint64_t device_timeout_ms;
    uint64_t
        device_steps_max; /* on one node; a step is a look at a device, or a unit of CEL cost */
};

enum sched_verb {
    SCHED_VERB_FILTER,
    SCHED_VERB_PRIORITIZE,
    SCHED_VERB_PREEMPT,
    SCHED_VERB_BIND,
    SCHED_VERB_COUNT,
};

/* Strings are never NULL, except TLS settings that are not set. */
struct sched_extender {
    const char *url;                     /* without a trailing slash */
    const char *verbs[SCHED_VERB_COUNT]; /* empty: not supported */
    int64_t weight;
    uint64_t timeout_ms;
    bool knows_nodes; /* nodeCacheCapable: names are enough */
    bool ignorable;
    struct sched_texts managed; /* empty: it is called for every pod */
    bool insecure;
    const char *server_name;
    const char *cert_file;
    const char *key_file;
    const char *ca_file;
    const char *cert_text;
    const char *key_text;
    const char *ca_text;
};

struct sched_config {
    struct arena arena;
    struct sched_profile *profiles; /* at least one */
    size_t n_profiles;
    struct sched_extender *extenders; /* in call order: ignorable ones last */
    size_t n_extenders;
    struct sched_texts resources; /* extended resources that profiles score, by number */
    struct sched_texts unfitted;  /* ignoredByScheduler */
};

/* Parses the JSON of the members `profiles` and `extenders`; empty means absent. Appends a line to
 * `warnings` (may be NULL) for each setting that has no effect or is unsafe. KVS_E_INVALID with the
 * field's path in `error` (may be NULL). */
KVS_MUST_USE int sched_config_read(struct kvs_view profiles,
                                   struct kvs_view extenders,
                                   struct buf *warnings,
                                   struct sched_config **ret_config,
                                   struct kvs_error *error);
void sched_config_free(struct sched_config *config); /* NULL is allowed */

/* The profile for a pod's spec.schedulerName; NULL: there is none. */
const struct sched_profile *sched_config_profile(const struct sched_config *config,
                                                 struct kvs_view name);

/* The score on the straight lines between the points. */
int64_t sched_shape_at(struct sched_shape shape, int64_t utilization);

bool sched_texts_have(const struct sched_texts *texts, struct kvs_view text);

#endif
