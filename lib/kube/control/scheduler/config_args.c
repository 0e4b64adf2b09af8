/* The arguments of a profile's plugins, with Kubernetes' defaults and limits. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/config_int.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/names.h"

static void name_check(const struct setting *at, const char *field, const char *name)
{
    struct kube_name_messages why;

    if (!kube_name_qualified(view_str(name), &why)) {
        setting_fail(at, "has an invalid name in %s: \"%.60s\"", field, name);
    }
}

/* --- resources -------------------------------------------------------------------------------- */

/* sched_new gives the extended resources their numbers in the same order. */
static uint32_t resource_number(const struct setting *at, const char *name)
{
    struct sched_texts *extended = &at->reader->config->resources;
    uint32_t i;

    for (i = 0; i < SCHED_AMOUNT_COUNT; i++) {
        if (strcmp(name, sched_amount_names[i]) == 0) {
            return i;
        }
    }
    for (i = 0; i < extended->n && strcmp(name, extended->at[i]) != 0; i++) {
    }
    if (i == extended->n) {
        setting_add_text(at, extended, name);
    }
    return SCHED_AMOUNT_COUNT + i;
}

static void scored_read(const struct setting *object, int64_t weight_max, struct sched_scored *to)
{
    struct setting list = setting_take(object, "resources");

    *to = (struct sched_scored){2, {{SCHED_CPU, 1}, {SCHED_MEMORY, 1}}};
    for (size_t i = 0; i < setting_count(&list, SCHED_SCORED_MAX); i++) {
        struct setting entry = setting_at(&list, i);
        const char *name = setting_text(&entry, "name");
        int64_t weight = setting_int(&entry, "weight", 0, 0, weight_max);

        setting_end(&entry);
        name_check(&entry, "name", name);
        to->at[i].resource = resource_number(&entry, name);
        to->at[i].weight = weight > 0 ? weight : 1;
        to->n = i + 1;
        for (size_t j = 0; j < i; j++) {
            if (to->at[j].resource == to->at[i].resource) {
                setting_fail(&entry, "lists %.60s twice", name);
            }
        }
    }
}

static void balanced_read(const struct setting *args, struct sched_profile *p)
{
    scored_read(args, 1, &p->balanced);
}

static struct sched_shape points_read(const struct setting *list)
{
    size_t n;
    struct sched_shape_point *at = setting_array(list, 101, sizeof *at, &n);

    for (size_t i = 0; i < n; i++) {
        struct setting point = setting_at(list, i);

        at[i].utilization = setting_int(&point, "utilization", 0, 0, 100);
        at[i].score = 10 * setting_int(&point, "score", 0, 0, 10);
        setting_end(&point);
        if (i > 0 && at[i].utilization <= at[i - 1].utilization) {
            setting_fail(&point, "must have a higher utilization than the point before");
        }
    }
    return (struct sched_shape){at, n};
}

static void shape_read(const struct setting *ratio, struct sched_profile *p)
{
    struct setting list = setting_take(ratio, "shape");

    setting_end(ratio);
    p->shape = points_read(&list);
    if (p->strategy == SCHED_BY_SHAPE && p->shape.n == 0) {
        setting_fail(&list, "must have at least one point");
    } else if (p->strategy != SCHED_BY_SHAPE && p->shape.n > 0) {
        setting_warn(&list, "has no effect with this type of strategy");
    }
}

static void fit_read(const struct setting *args, struct sched_profile *p)
{
    static const char *const types[] = {"LeastAllocated", "MostAllocated",
                                        "RequestedToCapacityRatio", NULL};
    struct setting strategy = setting_take(args, "scoringStrategy");
    struct setting ratio = setting_take(&strategy, "requestedToCapacityRatio");

    p->strategy = (enum sched_strategy)setting_choice(&strategy, "type", types,
                                                      strategy.value == NULL ? 0 : -1);
    scored_read(&strategy, 100, &p->fitted);
    setting_end(&strategy);
    shape_read(&ratio, p);
    p->ignored_resources = setting_texts(args, "ignoredResources");
    p->ignored_groups = setting_texts(args, "ignoredResourceGroups");
    for (size_t i = 0; i < p->ignored_resources.n; i++) {
        name_check(args, "ignoredResources", p->ignored_resources.at[i]);
    }
    for (size_t i = 0; i < p->ignored_groups.n; i++) {
        name_check(args, "ignoredResourceGroups", p->ignored_groups.at[i]);
        if (strchr(p->ignored_groups.at[i], '/') != NULL) {
            setting_fail(args, "must not have a slash in ignoredResourceGroups");
        }
    }
}

/* --- node affinity ---------------------------------------------------------------------------- */

static void requirements_check(const struct setting *term, const char *name)
{
    struct setting list = setting_take(term, name);

    for (size_t i = 0; i < setting_count(&list, SETTING_LIST_MAX); i++) {
        struct setting requirement = setting_at(&list, i);

        name_check(&requirement, "key", setting_text(&requirement, "key"));
        (void)setting_text(&requirement, "operator");
        (void)setting_texts(&requirement, "values");
        setting_end(&requirement);
    }
}

static void term_check(const struct setting *term)
{
    requirements_check(term, "matchExpressions");
    requirements_check(term, "matchFields");
    setting_end(term);
}

static void affinity_read(const struct setting *args, struct sched_profile *p)
{
    struct setting added = setting_take(args, "addedAffinity");
    struct setting required =
        setting_take(&added, "requiredDuringSchedulingIgnoredDuringExecution");
    struct setting preferred =
        setting_take(&added, "preferredDuringSchedulingIgnoredDuringExecution");
    size_t n_preferred = setting_count(&preferred, SETTING_LIST_MAX);
    struct setting terms;
    bool sound;

    setting_end(&added);
    if (added.value == NULL) {
        return;
    }
    if (kube_needs_make(NULL, required.value, preferred.value, NULL, &p->added_affinity) != 0) {
        setting_fail(&added, "cannot be read");
        return;
    }
    terms = setting_take(&required, "nodeSelectorTerms");
    setting_end(&required);
    sound = p->added_affinity->n_preferred == n_preferred;
    for (size_t i = 0; i < setting_count(&terms, SETTING_LIST_MAX); i++) {
        struct setting term = setting_at(&terms, i);

        term_check(&term);
        sound = sound && !p->added_affinity->terms[i].matches_nothing;
    }
    for (size_t i = 0; i < n_preferred; i++) {
        struct setting entry = setting_at(&preferred, i);
        struct setting term = setting_take(&entry, "preference");

        (void)setting_int(&entry, "weight", 0, 1, 100);
        setting_end(&entry);
        term_check(&term);
    }
    if (!sound) {
        setting_fail(&added, "has an empty term, an unknown operator or invalid values");
    }
}

/* --- other plugins ---------------------------------------------------------------------------- */

static void constraint_read(const struct setting *from, struct sched_spread *to)
{
    static const char *const actions[] = {"ScheduleAnyway", "DoNotSchedule", NULL};
    static const char *const policies[] = {"Ignore", "Honor", NULL};
    struct setting selector = setting_take(from, "labelSelector");
    const char *key = setting_text(from, "topologyKey");

    to->topology = view_str(key);
    to->max_skew = (int32_t)setting_int(from, "maxSkew", 0, 1, INT32_MAX);
    to->min_domains = (int32_t)setting_int(from, "minDomains", 1, 1, INT32_MAX);
    to->required = setting_choice(from, "whenUnsatisfiable", actions, -1) == 1;
    to->by_affinity = setting_choice(from, "nodeAffinityPolicy", policies, 1) == 1;
    to->by_taints = setting_choice(from, "nodeTaintsPolicy", policies, 0) == 1;
    if (setting_texts(from, "matchLabelKeys").n > 0) {
        setting_warn(from, "has matchLabelKeys, which have no effect here");
    }
    setting_end(from);
    name_check(from, "topologyKey", key);
    if (selector.value != NULL) {
        setting_fail(&selector,
                     "is not allowed: it is derived from the pod's services and controller");
    }
}

static void spread_read(const struct setting *args, struct sched_profile *p)
{
    static const char *const types[] = {"System", "List", NULL};
    struct setting list = setting_take(args, "defaultConstraints");

    p->system_spreads = setting_choice(args, "defaultingType", types, 0) == 0;
    p->spreads = setting_array(&list, 64, sizeof *p->spreads, &p->n_spreads);
    for (size_t i = 0; i < p->n_spreads; i++) {
        struct setting entry = setting_at(&list, i);

        constraint_read(&entry, &p->spreads[i]);
        for (size_t j = 0; j < i; j++) {
            if (p->spreads[j].required == p->spreads[i].required &&
                view_equal(p->spreads[j].topology, p->spreads[i].topology)) {
                setting_fail(&entry, "repeats a topologyKey with the same whenUnsatisfiable");
            }
        }
    }
    if (p->system_spreads && p->n_spreads > 0) {
        setting_fail(&list, "needs the defaultingType List");
    }
}

static void interpod_read(const struct setting *args, struct sched_profile *p)
{
    p->hard_affinity_weight = setting_int(args, "hardPodAffinityWeight", 1, 0, 100);
    p->ignores_preferences_of_others = setting_bool(args, "ignorePreferredTermsOfExistingPods");
}

static void preemption_read(const struct setting *args, struct sched_profile *p)
{
    p->candidates_percentage = setting_int(args, "minCandidateNodesPercentage", 10, 0, 100);
    p->candidates_least = setting_int(args, "minCandidateNodesAbsolute", 100, 0, INT32_MAX);
    if (p->candidates_percentage == 0 && p->candidates_least == 0) {
        setting_fail(args,
                     "needs minCandidateNodesPercentage or minCandidateNodesAbsolute above 0");
    }
}

static void binding_read(const struct setting *args, struct sched_profile *p)
{
    struct setting shape = setting_take(args, "shape");

    p->bind_timeout_ms =
        1000 * (uint64_t)setting_int(args, "bindTimeoutSeconds", 600, 0, INT32_MAX);
    p->volume_shape = points_read(&shape);
}

static uint64_t
duration_ms(const struct setting *args, const char *name, int64_t absent_s, int min_s)
{
    const int64_t ns_per_s = 1000000000;
    struct setting s = setting_take(args, name);
    int64_t ns = absent_s * ns_per_s;

    if (s.value != NULL && (kube_duration_parse(view_str(setting_as_text(&s)), &ns, NULL) != 0 ||
                            ns < min_s * ns_per_s)) {
        setting_fail(&s, "must be a duration of at least %ds", min_s);
    }
    return ((uint64_t)ns + 999999) / 1000000;
}

/* The scheduler reads no clock, so the time for a search becomes a number of steps. */
static void devices_read(const struct setting *args, struct sched_profile *p)
{
    enum { STEPS_PER_MS = 200, UNLIMITED_MS = 600000 };
    uint64_t ms = duration_ms(args, "filterTimeout", 10, 0);

    p->device_steps_max = STEPS_PER_MS * (ms == 0 ? UNLIMITED_MS : ms);
    p->device_timeout_ms = duration_ms(args, "bindingTimeout", 600, 1);
}

/* --- the list --------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    void (*read)(const struct setting *args, struct sched_profile *p);
} readers[] = {
    {"DefaultPreemption", preemption_read}, {"InterPodAffinity", interpod_read},
    {"NodeAffinity", affinity_read},        {"NodeResourcesBalancedAllocation", balanced_read},
    {"NodeResourcesFit", fit_read},         {"PodTopologySpread", spread_read},
    {"VolumeBinding", binding_read},        {"DynamicResources", devices_read},
};

static void args_read(const struct setting *args, size_t reader, struct sched_profile *p)
{
    static const char *const versions[] = {"kubescheduler.config.k8s.io/v1", NULL};
    char kind[64];
    const char *const kinds[] = {kind, NULL};

    (void)snprintf(kind, sizeof kind, "%sArgs", readers[reader].name);
    (void)setting_choice(args, "apiVersion", versions, 0);
    (void)setting_choice(args, "kind", kinds, 0);
    readers[reader].read(args, p);
    setting_end(args);
}

void sched_config_args(const struct setting *list, struct sched_profile *profile)
{
    const struct setting absent = {.reader = list->reader};
    bool seen[ARRAY_LEN(readers)] = {false};

    for (size_t i = 0; i < setting_count(list, SETTING_LIST_MAX); i++) {
        struct setting entry = setting_at(list, i);
        const char *name = setting_text(&entry, "name");
        struct setting args = setting_take(&entry, "args");
        size_t reader = 0;

        setting_end(&entry);
        while (reader < ARRAY_LEN(readers) && strcmp(readers[reader].name, name) != 0) {
            reader++;
        }
        if (reader == ARRAY_LEN(readers)) {
            setting_fail(&entry, "names \"%.60s\", which is not a plugin with arguments", name);
        } else if (seen[reader]) {
            setting_fail(&entry, "lists %s twice", name);
        } else {
            seen[reader] = true;
            args_read(&args, reader, profile);
        }
    }
    for (size_t reader = 0; reader < ARRAY_LEN(readers); reader++) {
        if (!seen[reader]) {
            args_read(&absent, reader, profile);
        }
    }
}
