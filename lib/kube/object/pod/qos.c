/* Quality of service from requests and limits. */
#include "kube/object/pod/qos.h"

#include "kube/object/pod/amounts.h"
#include "kube/object/text/quantity.h"

struct qos_sum {
    bool any;        /* some request or limit of cpu or memory */
    bool guaranteed; /* every container limits both, and requests what it limits */
};

static bool quantity_of(yyjson_mut_val *list, const char *name, struct kube_quantity *ret)
{
    return kube_quantity_parse(kube_json_get_str(list, name), ret, NULL) == 0 && ret->nano > 0;
}

static void qos_add(struct qos_sum *sum, yyjson_mut_val *container)
{
    static const char *const counted[] = {"cpu", "memory"};
    yyjson_mut_val *resources = kube_json_get(container, "resources");
    yyjson_mut_val *requests = kube_json_get(resources, "requests");
    yyjson_mut_val *limits = kube_json_get(resources, "limits");

    for (size_t i = 0; i < sizeof counted / sizeof counted[0]; i++) {
        struct kube_quantity request;
        struct kube_quantity limit;
        bool has_request = quantity_of(requests, counted[i], &request);
        bool has_limit = quantity_of(limits, counted[i], &limit);

        sum->any = sum->any || has_request || has_limit;
        /* An absent request defaults to the limit, but one of zero does not. */
        if (!has_limit || (has_request ? kube_quantity_compare(&request, &limit) != 0
                                       : kube_json_get(requests, counted[i]) != NULL)) {
            sum->guaranteed = false;
        }
    }
}

const char *kube_pod_qos(yyjson_mut_val *spec, bool skips_empty)
{
    static const char *const lists[] = {"containers", "initContainers"};
    struct qos_sum sum = {.guaranteed = true};
    bool is_pod_level = skips_empty ? kube_pod_has_own_amounts(spec)
                                    : kube_json_is_set(kube_json_get(spec, "resources"));

    if (is_pod_level) {
        qos_add(&sum, spec);
    }
    for (size_t i = 0; !is_pod_level && i < sizeof lists / sizeof lists[0]; i++) {
        JSON_EACH(container, kube_json_get(spec, lists[i])) {
            qos_add(&sum, container);
        }
    }
    if (!sum.any) {
        return "BestEffort";
    }
    return sum.guaranteed ? "Guaranteed" : "Burstable";
}
