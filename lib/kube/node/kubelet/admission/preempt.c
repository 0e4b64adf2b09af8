#include "kube/node/kubelet/admission/preempt.h"

#include <inttypes.h>

#include "base/saturate.h"
#include "base/view.h"
#include "kube/node/kubelet/admission/admit.h"
#include "kube/node/kubelet/resources/resources.h"

int64_t kubelet_request_of(const struct kube_amounts *requests, struct kvs_view resource)
{
    const struct kube_amount *amount = kube_amounts_find(requests, resource);

    if (view_equal_str(resource, "pods")) {
        return 1;
    }
    return amount == NULL                    ? 0
           : view_equal_str(resource, "cpu") ? kube_quantity_milli(&amount->value)
                                             : kube_quantity_value(&amount->value);
}

/* A pod that may be preempted. */
struct candidate {
    size_t at;
    enum kubelet_qos class;
    struct kube_amounts requests;
    bool goes;
};

struct choice {
    struct candidate *candidates;
    size_t n;
    const struct kubelet_shortage *shortages;
    size_t n_shortages;
};

static bool may_push(yyjson_mut_val *pod, yyjson_mut_val *other)
{
    yyjson_mut_val *own = kube_json_get(kube_json_get(pod, "spec"), "priority");
    yyjson_mut_val *its = kube_json_get(kube_json_get(other, "spec"), "priority");

    return (kubelet_is_critical(pod) && !kubelet_is_critical(other)) ||
           (own != NULL && its != NULL && yyjson_mut_get_sint(own) > yyjson_mut_get_sint(its));
}

/* The shortage that remains after evicting the chosen pods and all pods in `classes` (bits). */
static int64_t missing(const struct choice *c, size_t shortage, unsigned classes)
{
    int64_t left = c->shortages[shortage].amount;

    for (size_t i = 0; i < c->n; i++) {
        if (c->candidates[i].goes || (classes & 1U << c->candidates[i].class) != 0) {
            left = saturate_sub(left, kubelet_request_of(&c->candidates[i].requests,
                                                         c->shortages[shortage].resource));
        }
    }
    return left > 0 ? left : 0;
}

static bool is_enough(const struct choice *c, unsigned classes)
{
    for (size_t i = 0; i < c->n_shortages; i++) {
        if (missing(c, i, classes) > 0) {
            return false;
        }
    }
    return true;
}

/* How much would still be missing after evicting this pod: 0 to the number of shortages. */
static double distance(const struct choice *c, const struct candidate *candidate, unsigned classes)
{
    double sum = 0;

    for (size_t i = 0; i < c->n_shortages; i++) {
        int64_t all = missing(c, i, classes);
        int64_t left = all - kubelet_request_of(&candidate->requests, c->shortages[i].resource);

        if (all > 0 && left > 0) {
            sum += ((double)left / (double)all) * ((double)left / (double)all);
        }
    }
    return sum;
}

/* Breaks ties: the smaller pod is evicted. */
static bool is_smaller(const struct candidate *a, const struct candidate *b)
{
    int64_t x = kubelet_request_of(&a->requests, VIEW_LITERAL("memory"));
    int64_t y = kubelet_request_of(&b->requests, VIEW_LITERAL("memory"));

    return x != y ? x < y
                  : kubelet_request_of(&a->requests, VIEW_LITERAL("cpu")) <
                        kubelet_request_of(&b->requests, VIEW_LITERAL("cpu"));
}

/* Chooses pods of one class until they, together with all pods in `classes`, are enough. */
static void choose(struct choice *c, enum kubelet_qos class, unsigned classes)
{
    while (!is_enough(c, classes)) {
        struct candidate *best = NULL;
        double nearest = 0;

        for (size_t i = 0; i < c->n; i++) {
            struct candidate *candidate = &c->candidates[i];
            double far = distance(c, candidate, classes);

            if (!candidate->goes && candidate->class == class &&
                (best == NULL || far < nearest ||
                 (far == nearest && is_smaller(candidate, best)))) {
                best = candidate;
                nearest = far;
            }
        }
        if (best == NULL) {
            return;
        }
        best->goes = true;
    }
}

static void read_candidates(struct choice *c,
                            yyjson_mut_val *pod,
                            yyjson_mut_val *const *pods,
                            size_t n,
                            struct arena *arena)
{
    c->candidates = arena_calloc(arena, n, sizeof *c->candidates);
    for (size_t i = 0; i < n; i++) {
        if (may_push(pod, pods[i])) {
            struct candidate *candidate = &c->candidates[c->n++];

            candidate->at = i;
            candidate->class = kubelet_qos(pods[i]);
            candidate->requests = kube_amounts_of_pod(arena, pods[i], "requests", true);
        }
    }
}

/* "[(res: memory, q: 1048576), ]" */
static void write_missing(const struct choice *c, unsigned classes, struct buf *why)
{
    buf_append_str(why, "preemption: error finding a set of pods to preempt: no set of running "
                        "pods found to reclaim resources: [");
    for (size_t i = 0; i < c->n_shortages; i++) {
        int64_t left = missing(c, i, classes);

        if (left > 0) {
            buf_printf(why, "(res: %.*s, q: %" PRId64 "), ", (int)c->shortages[i].resource.len,
                       (const char *)c->shortages[i].resource.data, left);
        }
    }
    buf_append_str(why, "]");
}

int kubelet_preempt(yyjson_mut_val *pod,
                    yyjson_mut_val *const *pods,
                    size_t n,
                    const struct kubelet_shortage *shortages,
                    size_t n_shortages,
                    struct arena *arena,
                    size_t *ret_victims,
                    size_t *ret_n,
                    struct buf *why)
{
    const unsigned best_effort = 1U << KUBELET_BEST_EFFORT;
    const unsigned burstable = 1U << KUBELET_BURSTABLE;
    const unsigned all = best_effort | burstable | 1U << KUBELET_GUARANTEED;
    struct choice c = {.shortages = shortages, .n_shortages = n_shortages};

    read_candidates(&c, pod, pods, n, arena);
    if (!is_enough(&c, all)) {
        write_missing(&c, all, why);
        return KVS_E_UNAVAILABLE;
    }
    /* Evict from each class only what the lower classes cannot provide. */
    choose(&c, KUBELET_GUARANTEED, best_effort | burstable);
    choose(&c, KUBELET_BURSTABLE, best_effort);
    choose(&c, KUBELET_BEST_EFFORT, 0);
    *ret_n = 0;
    for (size_t i = 0; i < c.n; i++) {
        if (c.candidates[i].goes) {
            ret_victims[(*ret_n)++] = c.candidates[i].at;
        }
    }
    return 0;
}
