/* Admission of a resize. */
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/driver/resize/resize_int.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"

/* NULL if the node's settings allow the resize. */
static const char *find_obstacle(const struct resize *r, yyjson_mut_val *wanted)
{
    const struct kubelet *k = r->pod->kubelet;
    const struct kubelet_machine machine = config_machine(k);
    struct kubelet_containers all = kubelet_containers(wanted);
    yyjson_mut_val *container;

    if (!kube_gates_is_on(&k->settings.gates, KUBE_GATE_InPlacePodVerticalScaling)) {
        return "InPlacePodVerticalScaling is disabled";
    }
    for (size_t i = 0; (container = kubelet_containers_next(&all)) != NULL; i++) {
        yyjson_mut_val *from = yyjson_mut_arr_get(r->allocated, i);
        yyjson_mut_val *to = yyjson_mut_arr_get(r->wanted, i);

        if (k->cpus != NULL && kubelet_qos(wanted) == KUBELET_GUARANTEED &&
            kubelet_size_changes(from, to, "cpu")) {
            return "Resize is infeasible for Guaranteed Pods alongside CPU Manager policy "
                   "\"static\"";
        }
        if (k->memory != NULL && kubelet_qos(wanted) == KUBELET_GUARANTEED &&
            kubelet_size_changes(from, to, "memory")) {
            return "Resize is infeasible for Guaranteed Pods alongside Memory Manager policy "
                   "\"Static\"";
        }
        if (!kubelet_resize_restarts(container, "memory") &&
            kubelet_container_swap(&machine, wanted, container) !=
                kubelet_container_swap(&machine, wanted, pod_container(r->pod, (int)i))) {
            return "In-place resize of containers with swap is not supported.";
        }
    }
    return NULL;
}

static struct kubelet_verdict judge_alone(const struct resize *r, struct arena *arena)
{
    yyjson_mut_val *wanted = resize_pod_with(r->pod, r->wanted, arena);
    const char *obstacle = find_obstacle(r, wanted);

    return obstacle != NULL ? (struct kubelet_verdict){.reason = "Infeasible", .message = obstacle}
                            : admit_resize(r->pod, wanted, arena);
}

/* By priority, then by QoS class, then by the time of waiting. */
static bool goes_before(const struct pod *a, const struct pod *b)
{
    int64_t lead = kube_json_get_int(kube_json_get(pod_object(a), "spec"), "priority", 0) -
                   kube_json_get_int(kube_json_get(pod_object(b), "spec"), "priority", 0);

    if (lead == 0) {
        lead = (int)kubelet_qos(pod_object(b)) - (int)kubelet_qos(pod_object(a));
    }
    return lead != 0 ? lead > 0 : a->resize->deferred_ms < b->resize->deferred_ms;
}

struct kubelet_verdict resize_judge(const struct resize *r, struct arena *arena)
{
    struct kubelet_verdict verdict = judge_alone(r, arena);

    if (verdict.reason != NULL || r->deferred_ms == 0) {
        return verdict;
    }
    LIST_FOREACH(it, &r->pod->kubelet->pods)
    {
        const struct pod *p = list_entry(it, struct pod, node);

        if (p->resize != NULL && p->resize->deferred_ms != 0 && goes_before(p, r->pod) &&
            judge_alone(p->resize, arena).reason == NULL) {
            return (struct kubelet_verdict){.reason = "Deferred",
                                            .message = "The resize of another pod goes first"};
        }
    }
    return verdict;
}
