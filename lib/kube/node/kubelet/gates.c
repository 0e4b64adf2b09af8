#include "kube/node/kubelet/gates.h"

#include "base/attr.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/object/text/quote.h"

/* Gates whose state is fixed in this kubelet, whatever the shared table says. */
static const struct {
    const char *name;
    bool is_on;
} fixed[] = {
    {"AllAlpha", false},
    {"ContainerCheckpoint", false},
    {"CustomCPUCFSQuotaPeriod", true},
    {"EventedPLEG", false},
    {"GracefulNodeShutdownBasedOnPodPriority", false},
    {"KubeletInUserNamespace", true},
    {"KubeletTracing", false},
    {"PodLifecycleSleepAction", true},
    {"QOSReserved", false},
    {"ReloadKubeletClientCAFile", true},
    {"SeccompDefault", true},
    {"SidecarContainers", true},
};

static bool set(struct kube_gates *gates, struct kvs_view name, bool on)
{
    enum kube_gate gate = kube_gate_find(name);

    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        if (view_equal_str(name, fixed[i].name)) {
            return fixed[i].is_on == on;
        }
    }
    /* Kubernetes has locked these, but earlier releases of this kubelet let them be turned off. */
    if (gate == KUBE_GATE_NodeSwap || gate == KUBE_GATE_KubeletFineGrainedAuthz) {
        gates->is_switched[gate] = !on;
        return true;
    }
    return kube_gates_set(gates, name, view_str(on ? "true" : "false")) == NULL;
}

void kubelet_gates_read(const char *list, struct kube_gates *gates, struct buf *warnings)
{
    struct kvs_view name;
    struct kvs_view value;

    while (kubelet_next_pair(&list, '=', &name, &value)) {
        bool on = view_equal_str(value, "true");
        const char *problem = NULL;

        if (!on && !view_equal_str(value, "false")) {
            problem = "has no effect: it must be true or false";
        } else if (!set(gates, name, on)) {
            problem = "is accepted, but has no effect";
        }
        if (problem != NULL) {
            buf_append_str(warnings, "feature gate ");
            kube_quote(warnings, name);
            buf_printf(warnings, " %s\n", problem);
        }
    }
}
