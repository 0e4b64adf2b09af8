/* Which plugins a profile runs at each extension point, in which order and with which weights. */
#include <string.h>

#include "kube/control/scheduler/config_int.h"
#include "kube/control/scheduler/plugin.h"

enum point {
    PRE_ENQUEUE,
    QUEUE_SORT,
    PRE_FILTER,
    FILTER,
    POST_FILTER,
    PRE_SCORE,
    SCORE,
    RESERVE,
    PERMIT,
    PRE_BIND,
    BIND,
    POST_BIND,
    POINT_COUNT,
};

static const char *const point_names[POINT_COUNT] = {
    "preEnqueue", "queueSort", "preFilter", "filter",  "postFilter", "preScore",
    "score",      "reserve",   "permit",    "preBind", "bind",       "postBind"};

#define AT(point) (1U << (point))
#define FILTERS   (AT(PRE_FILTER) | AT(FILTER))
#define SCORES    (AT(PRE_SCORE) | AT(SCORE))
#define NO_ID     SCHED_PLUGIN_COUNT /* its work is not done through sched_plugins */

/* Kubernetes' default plugins, in their default order. */
static const struct known {
    const char *name;
    enum sched_plugin_id id;
    unsigned points;
    unsigned needed; /* points without which its filter or score cannot run */
    int64_t weight;
} known[] = {
    {"SchedulingGates", NO_ID, AT(PRE_ENQUEUE), 0, 0},
    {"PrioritySort", NO_ID, AT(QUEUE_SORT), 0, 0},
    {"NodeUnschedulable", SCHED_PLUGIN_UNSCHEDULABLE, AT(FILTER), 0, 0},
    {"NodeName", NO_ID, AT(FILTER), 0, 0}, /* pods with a nodeName are never queued */
    {"TaintToleration", SCHED_PLUGIN_TAINTS, AT(FILTER) | SCORES, AT(PRE_SCORE), 3},
    {"NodeAffinity", SCHED_PLUGIN_AFFINITY, FILTERS | SCORES, 0, 2},
    {"NodePorts", SCHED_PLUGIN_PORTS, FILTERS, AT(PRE_FILTER), 0},
    {"NodeResourcesFit", SCHED_PLUGIN_FIT, FILTERS | SCORES, AT(PRE_FILTER), 1},
    {"VolumeRestrictions", SCHED_PLUGIN_RESTRICTIONS, FILTERS, AT(PRE_FILTER), 0},
    {"NodeVolumeLimits", SCHED_PLUGIN_LIMITS, FILTERS, 0, 0},
    {"VolumeBinding", SCHED_PLUGIN_VOLUMES, FILTERS | SCORES | AT(RESERVE) | AT(PRE_BIND),
     AT(PRE_FILTER) | AT(RESERVE) | AT(PRE_BIND), 0},
    {"VolumeZone", SCHED_PLUGIN_ZONE, FILTERS, 0, 0},
    {"PodTopologySpread", SCHED_PLUGIN_SPREAD, FILTERS | SCORES, AT(PRE_FILTER) | AT(PRE_SCORE), 2},
    {"InterPodAffinity", SCHED_PLUGIN_INTERPOD, FILTERS | SCORES, AT(PRE_FILTER) | AT(PRE_SCORE),
     2},
    /* With its filter, it always prefilters, reserves and writes. Profiles that were written before
     * it existed disable "*" at those points, and have to keep working. */
    {"DynamicResources", SCHED_PLUGIN_DEVICES,
     AT(PRE_ENQUEUE) | FILTERS | AT(POST_FILTER) | AT(SCORE) | AT(RESERVE) | AT(PRE_BIND), 0, 2},
    {"DefaultPreemption", NO_ID, AT(POST_FILTER), 0, 0},
    {"NodeResourcesBalancedAllocation", SCHED_PLUGIN_BALANCED, SCORES, 0, 1},
    {"ImageLocality", SCHED_PLUGIN_IMAGES, AT(SCORE), 0, 1},
    {"DefaultBinder", NO_ID, AT(BIND), 0, 0},
    {"NodeDeclaredFeatures", SCHED_PLUGIN_FEATURES, FILTERS, 0, 0},
};

enum { KNOWN = ARRAY_LEN(known) };

/* Indexes into `known`, without duplicates. */
struct set {
    size_t at[KNOWN];
    size_t n;
    unsigned bits;
    int64_t weights[KNOWN]; /* by index in `known`; 0: not set */
};

static bool set_has(const struct set *set, size_t plugin)
{
    return (set->bits & 1U << plugin) != 0;
}

static void set_add(struct set *set, size_t plugin, int64_t weight)
{
    if (!set_has(set, plugin)) {
        set->at[set->n++] = plugin;
        set->bits |= 1U << plugin;
        set->weights[plugin] = weight;
    }
}

static size_t known_find(const char *name)
{
    size_t i = 0;

    while (i < KNOWN && strcmp(known[i].name, name) != 0) {
        i++;
    }
    return i;
}

/* --- parsing ---------------------------------------------------------------------------------- */

/* `points`: the extension points that the list applies to. */
static void enabled_read(const struct setting *list, unsigned points, struct set *to)
{
    for (size_t i = 0; i < setting_count(list, SETTING_LIST_MAX); i++) {
        struct setting entry = setting_at(list, i);
        const char *name = setting_text(&entry, "name");
        int64_t weight = setting_int(&entry, "weight", 0, 0, SCHED_WEIGHT_MAX);
        size_t plugin = known_find(name);

        setting_end(&entry);
        if (plugin == KNOWN) {
            setting_fail(&entry, "names the plugin \"%.60s\", which does not exist", name);
        } else if ((known[plugin].points & points) == 0) {
            setting_fail(&entry, "names %s, which does not implement this extension point", name);
        } else if (set_has(to, plugin)) {
            setting_fail(&entry, "lists %s twice", name);
        } else {
            set_add(to, plugin, weight);
            if (weight > 0 && (known[plugin].weight == 0 || (points & AT(SCORE)) == 0)) {
                setting_warn(&entry, "has a weight, but does not score nodes");
            }
        }
    }
}

/* Returns a bit set of indexes into `known`. */
static unsigned disabled_read(const struct setting *list)
{
    unsigned bits = 0;

    for (size_t i = 0; i < setting_count(list, SETTING_LIST_MAX); i++) {
        struct setting entry = setting_at(list, i);
        const char *name = setting_text(&entry, "name");

        (void)setting_int(&entry, "weight", 0, INT32_MIN, INT32_MAX);
        setting_end(&entry);
        if (strcmp(name, "*") == 0) {
            bits = ~0U;
        } else if (known_find(name) < KNOWN) {
            bits |= 1U << known_find(name);
        } else {
            setting_warn(&entry, "names an unknown plugin");
        }
    }
    return bits;
}

/* Returns the bits of the disabled ones. */
static unsigned
point_read(const struct setting *plugins, const char *name, unsigned points, struct set *enabled)
{
    struct setting point = setting_take(plugins, name);
    struct setting on = setting_take(&point, "enabled");
    struct setting off = setting_take(&point, "disabled");

    setting_end(&point);
    enabled_read(&on, points, enabled);
    return disabled_read(&off);
}

/* A default plugin that is named again keeps its place and gets the new weight. */
static void multi_read(const struct setting *plugins, struct set *multi)
{
    struct set own = {0};
    unsigned disabled = point_read(plugins, "multiPoint", ~0U, &own);

    for (size_t i = 0; i < KNOWN; i++) {
        if ((disabled & 1U << i) == 0) {
            set_add(multi, i, set_has(&own, i) ? own.weights[i] : known[i].weight);
        }
    }
    for (size_t i = 0; i < own.n; i++) {
        set_add(multi, own.at[i], own.weights[own.at[i]]);
    }
}

/* The order: multiPoint plugins that this point repeats, the rest of multiPoint, then this point's
 * other plugins. */
static void point_resolve(const struct setting *plugins,
                          enum point point,
                          const struct set *multi,
                          struct set *to)
{
    struct set own = {0};
    unsigned disabled = point_read(plugins, point_names[point], AT(point), &own);
    unsigned inherited = multi->bits & ~disabled;

    for (size_t i = 0; i < own.n; i++) {
        if ((inherited & 1U << own.at[i]) != 0) {
            set_add(to, own.at[i], own.weights[own.at[i]]);
        }
    }
    for (size_t i = 0; i < multi->n; i++) {
        size_t plugin = multi->at[i];

        if ((inherited & 1U << plugin) != 0 && (known[plugin].points & AT(point)) != 0) {
            set_add(to, plugin, multi->weights[plugin]);
        }
    }
    for (size_t i = 0; i < own.n; i++) {
        set_add(to, own.at[i], own.weights[own.at[i]]);
    }
}

/* --- building the profile --------------------------------------------------------------------- */

/* Kubernetes starts with such a profile, and then fails every pod that the plugin processes. */
static void needs_check(const struct setting *plugins, const struct set *sets)
{
    for (size_t i = 0; i < KNOWN; i++) {
        for (unsigned point = 0; point < POINT_COUNT; point++) {
            enum point user = point == PRE_SCORE ? SCORE : FILTER;

            if ((known[i].needed & AT(point)) != 0 && set_has(&sets[user], i) &&
                !set_has(&sets[point], i)) {
                setting_fail(plugins, "enables %s at %s, so it must also enable it at %s",
                             known[i].name, point_names[user], point_names[point]);
            }
        }
    }
    if (sets[QUEUE_SORT].n == 0) {
        setting_fail(plugins, "must have a plugin at queueSort");
    }
    if (sets[BIND].n == 0) {
        setting_fail(plugins, "must have a plugin at bind");
    }
}

static void list_make(const struct set *set, struct sched_plugin_list *to)
{
    for (size_t i = 0; i < set->n; i++) {
        enum sched_plugin_id id = known[set->at[i]].id;

        if (id != NO_ID) {
            to->at[to->n++] = (uint8_t)id;
            to->bits |= 1U << id;
        }
    }
}

void sched_config_plugins(const struct setting *plugins, struct sched_profile *profile)
{
    struct set sets[POINT_COUNT] = {0};
    struct set multi = {0};

    multi_read(plugins, &multi);
    for (unsigned point = 0; point < POINT_COUNT; point++) {
        point_resolve(plugins, (enum point)point, &multi, &sets[point]);
    }
    setting_end(plugins);
    needs_check(plugins, sets);
    list_make(&sets[PRE_FILTER], &profile->prefilters);
    list_make(&sets[FILTER], &profile->filters);
    while (profile->n_shared < profile->filters.n &&
           sched_plugins[profile->filters.at[profile->n_shared]]->shared) {
        profile->n_shared++;
    }
    for (size_t i = 0; i < KNOWN; i++) {
        if (set_has(&sets[SCORE], i)) {
            profile->weights[known[i].id] = sets[SCORE].weights[i] > 0 ? sets[SCORE].weights[i] : 1;
        }
    }
    profile->gates = set_has(&sets[PRE_ENQUEUE], known_find("SchedulingGates"));
    profile->preempts = set_has(&sets[POST_FILTER], known_find("DefaultPreemption"));
    profile->deallocates = set_has(&sets[POST_FILTER], known_find("DynamicResources"));
}
