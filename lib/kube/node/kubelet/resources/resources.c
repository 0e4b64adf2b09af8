/* Requests and limits as numbers for the kernel. */
#include "kube/node/kubelet/resources/resources.h"

#include <string.h>

#include "base/saturate.h"
#include "base/view.h"
#include "kube/node/kubelet/admission/admit.h"
#include "kube/node/kubelet/containers.h"
#include "kube/object/pod/amounts.h"
#include "kube/object/pod/qos.h"
#include "kube/node/kubelet/admission/preempt.h"

enum {
    SHARES_MIN = 2,
    SHARES_MAX = 262144,
    SHARES_OF_CPU = 1024,
    PERIOD_US = 100000,
    QUOTA_MIN_US = 1000,
    OOM_GUARANTEED = -997,
    OOM_BEST_EFFORT = 1000,
};

#define PAGES_UNLIMITED (INT64_C(1) << 62)

enum kubelet_qos kubelet_qos(yyjson_mut_val *pod)
{
    static const char *const names[KUBELET_QOS_COUNT] = {
        [KUBELET_GUARANTEED] = "Guaranteed",
        [KUBELET_BURSTABLE] = "Burstable",
        [KUBELET_BEST_EFFORT] = "BestEffort",
    };
    struct kvs_view class = kube_json_get_str(kube_json_get(pod, "status"), "qosClass");
    size_t i = 0;

    if (class.len == 0) {
        class = view_str(kube_pod_qos(kube_json_get(pod, "spec"), false));
    }
    while (i < KUBELET_BEST_EFFORT && !view_equal_str(class, names[i])) {
        i++;
    }
    return (enum kubelet_qos)i;
}

/* --- numbers ---------------------------------------------------------------------------------- */

/* a * b / c, saturating at INT64_MAX. */
static int64_t scale(int64_t a, int64_t b, int64_t c)
{
    __int128 product = (__int128)a * b / c;

    return product > INT64_MAX ? INT64_MAX : (int64_t)product;
}

static int64_t shares_of(int64_t milli_cpu)
{
    int64_t shares = scale(milli_cpu, SHARES_OF_CPU, 1000);

    return shares < SHARES_MIN ? SHARES_MIN : shares > SHARES_MAX ? SHARES_MAX : shares;
}

static void
set_quota(const struct kubelet_machine *machine, int64_t milli_cpu, struct kubelet_resources *r)
{
    int64_t quota;

    r->cpu_period_us = machine->cpu_period_us > 0 ? machine->cpu_period_us : PERIOD_US;
    quota = scale(milli_cpu, r->cpu_period_us, 1000);
    if (milli_cpu > 0) {
        r->cpu_quota_us = quota < QUOTA_MIN_US ? QUOTA_MIN_US : quota;
    }
}

static struct kube_quantity amount_in(yyjson_mut_val *list, const char *name)
{
    struct kube_quantity q;

    if (kube_quantity_parse(kube_json_get_str(list, name), &q, NULL) != 0 || q.nano < 0) {
        q = kube_quantity_make(0, 0, KUBE_QUANTITY_DECIMAL_SI);
    }
    return q;
}

static int64_t milli_in(yyjson_mut_val *list, const char *name)
{
    struct kube_quantity q = amount_in(list, name);

    return kube_quantity_milli(&q);
}

static int64_t value_in(yyjson_mut_val *list, const char *name)
{
    struct kube_quantity q = amount_in(list, name);

    return kube_quantity_value(&q);
}

/* Adds an amount of "hugepages-2Mi" to that of its size, if the machine has such pages. */
static void add_pages(const struct kubelet_machine *machine,
                      struct kvs_view name,
                      const struct kube_quantity *amount,
                      struct kubelet_resources *r)
{
    const size_t prefix = strlen("hugepages-");
    struct kube_quantity size;

    if (name.len <= prefix || memcmp(name.data, "hugepages-", prefix) != 0 ||
        kube_quantity_parse(view_make((const char *)name.data + prefix, name.len - prefix), &size,
                            NULL) != 0) {
        return;
    }
    for (size_t i = 0; i < machine->n_page_sizes; i++) {
        if (machine->page_sizes[i] == kube_quantity_value(&size)) {
            r->page_bytes[i] = saturate_add(r->page_bytes[i], kube_quantity_value(amount));
        }
    }
}

/* The same for each amount of a map. */
static void add_all_pages(const struct kubelet_machine *machine,
                          yyjson_mut_val *amounts,
                          struct kubelet_resources *r)
{
    JSON_EACH_KEY(key, amounts) {
        struct kube_quantity amount;

        if (kube_quantity_parse(kube_json_str(yyjson_mut_obj_iter_get_val(key)), &amount, NULL) ==
            0) {
            add_pages(machine, kube_json_str(key), &amount, r);
        }
    }
}

/* Throttling begins between `request` and `ceiling`, and nowhere if that is 0. */
static struct kubelet_memory_qos memory_qos_of(const struct kubelet_memory_policy *policy,
                                               yyjson_mut_val *pod,
                                               int64_t request,
                                               int64_t ceiling)
{
    struct kubelet_memory_qos qos = {.is_set = policy->is_applied};
    double high = (double)request + ((double)ceiling - (double)request) * policy->throttling;

    if (policy->protects) {
        *(kubelet_qos(pod) == KUBELET_GUARANTEED ? &qos.min_bytes : &qos.low_bytes) = request;
    }
    if (policy->throttling > 0 && high < (double)INT64_MAX) {
        int64_t rounded = (int64_t)high / policy->page_bytes * policy->page_bytes;

        qos.high_bytes = rounded > request ? rounded : 0;
    }
    return qos;
}

/* --- containers ------------------------------------------------------------------------------- */

static yyjson_mut_val *pod_level(yyjson_mut_val *pod, const char *which)
{
    return kube_json_get(kube_json_get(kube_json_get(pod, "spec"), "resources"), which);
}

/* The container's `limits` if they have the resource, else the pod's. */
static yyjson_mut_val *limits_for(yyjson_mut_val *pod, yyjson_mut_val *limits, const char *name)
{
    return milli_in(limits, name) > 0 ? limits : pod_level(pod, "limits");
}

/* Each container's part of the memory that the pod requests beyond its containers. */
static int64_t memory_share(yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    size_t n = yyjson_mut_arr_size(kube_json_get(spec, "containers")) +
               yyjson_mut_arr_size(kube_json_get(spec, "initContainers"));
    int64_t rest = value_in(pod_level(pod, "requests"), "memory");
    struct kube_amounts requests;
    ARENA(arena);

    if (rest == 0 || n == 0) {
        return 0;
    }
    requests = kube_amounts_of_containers(&arena, spec, "requests");
    rest -= kubelet_request_of(&requests, view_str("memory"));
    return rest > 0 ? rest / (int64_t)n : 0;
}

/* The memory of the whole machine corresponds to 1000 points. */
static int64_t
oom_score(const struct kubelet_machine *machine, yyjson_mut_val *container, int64_t share)
{
    yyjson_mut_val *requests = kube_json_get(kube_json_get(container, "resources"), "requests");
    int64_t memory = machine->memory_bytes > 0 ? machine->memory_bytes : INT64_MAX;

    return 1000 - scale(saturate_add(value_in(requests, "memory"), share), 1000, memory);
}

/* A sidecar is killed after the main containers: its score is at most the highest of theirs. */
static int64_t
oom_score_of_served(const struct kubelet_machine *machine, yyjson_mut_val *pod, int64_t own)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(pod, "spec"), "containers");
    int64_t share = memory_share(pod);
    int64_t greatest = INT64_MIN;

    JSON_EACH(container, list) {
        int64_t score = oom_score(machine, container, share);

        greatest = score > greatest ? score : greatest;
    }
    return greatest != INT64_MIN && greatest < own ? greatest : own;
}

static int
oom_score_adj(const struct kubelet_machine *machine, yyjson_mut_val *pod, yyjson_mut_val *container)
{
    enum kubelet_qos class = kubelet_qos(pod);
    int64_t score;

    if (class == KUBELET_GUARANTEED ||
        kube_json_is(kube_json_get(pod, "spec"), "priorityClassName", "system-node-critical")) {
        return OOM_GUARANTEED;
    }
    if (class == KUBELET_BEST_EFFORT) {
        return OOM_BEST_EFFORT;
    }
    score = oom_score(machine, container, memory_share(pod));
    if (kube_json_is(container, "restartPolicy", "Always")) {
        score = oom_score_of_served(machine, pod, score);
    }
    /* Keep the score between those of the other two classes. */
    if (score < 1000 + OOM_GUARANTEED) {
        return 1000 + OOM_GUARANTEED;
    }
    return score >= OOM_BEST_EFFORT ? OOM_BEST_EFFORT - 1 : (int)score;
}

static struct kubelet_memory_qos container_memory_qos(const struct kubelet_memory_policy *policy,
                                                      yyjson_mut_val *pod,
                                                      int64_t request,
                                                      int64_t limit)
{
    bool is_bound_by_node =
        policy->throttles_all ? value_in(pod_level(pod, "limits"), "memory") == 0 : request > 0;

    return memory_qos_of(policy, pod, request,
                         limit == 0 && is_bound_by_node ? policy->all_bytes : limit);
}

struct kubelet_resources kubelet_container_resources(const struct kubelet_machine *machine,
                                                     yyjson_mut_val *pod,
                                                     yyjson_mut_val *container)
{
    yyjson_mut_val *limits = kube_json_get(kube_json_get(container, "resources"), "limits");
    yyjson_mut_val *requests = kube_json_get(kube_json_get(container, "resources"), "requests");
    int64_t limit = milli_in(limits_for(pod, limits, "cpu"), "cpu");
    int64_t request = milli_in(requests, "cpu");
    struct kubelet_resources r = {
        .cpu_shares = shares_of(request == 0 ? limit : request),
        .memory_bytes = value_in(limits_for(pod, limits, "memory"), "memory"),
        .oom_score_adj = oom_score_adj(machine, pod, container),
        .memory_qos = container_memory_qos(
            &machine->memory_policy, pod, value_in(requests, "memory"), value_in(limits, "memory")),
    };
    struct kubelet_resources of_pod = {0};

    if (!machine->no_cpu_quota) {
        set_quota(machine, limit, &r);
    }
    add_all_pages(machine, limits, &r);
    add_all_pages(machine, pod_level(pod, "limits"), &of_pod);
    for (size_t i = 0; i < machine->n_page_sizes; i++) {
        r.page_bytes[i] = r.page_bytes[i] > 0 ? r.page_bytes[i] : of_pod.page_bytes[i];
    }
    return r;
}

int64_t kubelet_container_swap(const struct kubelet_machine *machine,
                               yyjson_mut_val *pod,
                               yyjson_mut_val *container)
{
    yyjson_mut_val *resources = kube_json_get(container, "resources");
    int64_t request = value_in(kube_json_get(resources, "requests"), "memory");

    if (machine->swap_bytes == 0 || request == 0 || request > machine->memory_bytes ||
        request == value_in(kube_json_get(resources, "limits"), "memory") ||
        kubelet_qos(pod) != KUBELET_BURSTABLE || kubelet_is_critical(pod)) {
        return 0;
    }
    return (int64_t)((double)request / (double)machine->memory_bytes * (double)machine->swap_bytes);
}

/* --- pods ------------------------------------------------------------------------------------- */

bool kubelet_pod_is_limited(yyjson_mut_val *pod, const char *resource)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *container;

    if (milli_in(pod_level(pod, "limits"), resource) > 0) {
        return true;
    }
    while ((container = kubelet_containers_next(&all)) != NULL) {
        if (milli_in(kube_json_get(kube_json_get(container, "resources"), "limits"), resource) ==
            0) {
            return false;
        }
    }
    return true;
}

static struct kube_quantity total_of(const struct kube_amounts *amounts, const char *name)
{
    const struct kube_amount *found = kube_amounts_find(amounts, view_str(name));

    return found != NULL ? found->value : kube_quantity_make(0, 0, KUBE_QUANTITY_DECIMAL_SI);
}

struct kubelet_resources kubelet_pod_resources(const struct kubelet_machine *machine,
                                               yyjson_mut_val *pod,
                                               struct arena *arena)
{
    struct kube_amounts requests = kube_amounts_of_pod(arena, pod, "requests", true);
    struct kube_amounts limits = kube_amounts_of_pod(arena, pod, "limits", true);
    struct kube_quantity cpu = total_of(&requests, "cpu");
    struct kube_quantity cpu_limit = total_of(&limits, "cpu");
    struct kube_quantity memory_limit = total_of(&limits, "memory");
    struct kubelet_resources r = {.pids_max = machine->pids_max, .cpu_shares = SHARES_MIN};
    bool is_throttled = machine->memory_policy.throttles_all &&
                        kube_pod_has_own_amounts(kube_json_get(pod, "spec"));

    for (size_t i = 0; i < requests.n; i++) {
        add_pages(machine, requests.items[i].name, &requests.items[i].value, &r);
    }
    if (kubelet_qos(pod) != KUBELET_BEST_EFFORT) {
        r.cpu_shares = shares_of(kube_quantity_milli(&cpu));
        if (kubelet_pod_is_limited(pod, "cpu")) {
            set_quota(machine, kube_quantity_milli(&cpu_limit), &r);
            r.cpu_quota_us = machine->no_cpu_quota ? -1 : r.cpu_quota_us;
        }
        if (kubelet_pod_is_limited(pod, "memory")) {
            r.memory_bytes = kube_quantity_value(&memory_limit);
        }
    }
    r.memory_qos = memory_qos_of(&machine->memory_policy, pod,
                                 kubelet_request_of(&requests, view_str("memory")),
                                 is_throttled ? r.memory_bytes : 0);
    return r;
}

/* --- classes and the node --------------------------------------------------------------------- */

/* A cgroup is protected only as far as its parents are. */
static struct kubelet_memory_qos class_memory_qos(const struct kubelet_machine *machine,
                                                  enum kubelet_qos class,
                                                  yyjson_mut_val *const *pods,
                                                  size_t n,
                                                  struct arena *arena)
{
    struct kubelet_memory_qos sum = {.is_set = machine->memory_policy.is_applied &&
                                               class != KUBELET_BEST_EFFORT,
                                     .high_bytes = -1};

    for (size_t i = 0; sum.is_set && machine->memory_policy.protects && i < n; i++) {
        struct kubelet_memory_qos one = kubelet_pod_resources(machine, pods[i], arena).memory_qos;

        if (one.min_bytes + one.low_bytes <= machine->memory_bytes) { /* else it is rejected */
            sum.min_bytes += class == KUBELET_GUARANTEED ? one.min_bytes + one.low_bytes : 0;
            sum.low_bytes += one.low_bytes;
        }
    }
    return sum;
}

struct kubelet_resources kubelet_class_resources(const struct kubelet_machine *machine,
                                                 enum kubelet_qos class,
                                                 yyjson_mut_val *const *pods,
                                                 size_t n,
                                                 struct arena *arena)
{
    struct kubelet_resources r = {.memory_qos = class_memory_qos(machine, class, pods, n, arena)};
    struct kube_quantity cpu = kube_quantity_make(0, 0, KUBE_QUANTITY_DECIMAL_SI);

    for (size_t i = 0; class == KUBELET_BURSTABLE && i < n; i++) {
        struct kube_amounts requests;
        struct kube_quantity one;

        if (kubelet_qos(pods[i]) != KUBELET_BURSTABLE) {
            continue;
        }
        requests = kube_amounts_of_pod(arena, pods[i], "requests", true);
        one = total_of(&requests, "cpu");
        kube_quantity_add(&cpu, &one);
    }
    r.cpu_shares = shares_of(kube_quantity_milli(&cpu));
    for (size_t i = 0; i < machine->n_page_sizes; i++) {
        r.page_bytes[i] = PAGES_UNLIMITED;
    }
    return r;
}

struct kubelet_resources kubelet_node_resources(const struct kubelet_machine *machine,
                                                const struct kube_amounts *amounts)
{
    struct kube_quantity cpu = total_of(amounts, "cpu");
    struct kube_quantity memory = total_of(amounts, "memory");
    struct kube_quantity pids = total_of(amounts, "pid");
    struct kubelet_resources r = {
        .cpu_shares = shares_of(kube_quantity_milli(&cpu)),
        .memory_bytes = kube_quantity_value(&memory),
        .pids_max = kube_quantity_value(&pids),
    };

    for (size_t i = 0; i < amounts->n; i++) {
        add_pages(machine, amounts->items[i].name, &amounts->items[i].value, &r);
    }
    return r;
}
