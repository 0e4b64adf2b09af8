#include "kube/node/kubelet/gates.h"

#include "base/attr.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/object/text/quote.h"

/* Gates whose state is fixed in this kubelet. */
static const struct {
    const char *name;
    bool is_on;
} fixed[] = {
    {"AllAlpha", false},
    {"ContainerCheckpoint", false},
    {"CPUManagerPolicyOptions", false},
    {"CustomCPUCFSQuotaPeriod", true},
    {"DynamicResourceAllocation", false},
    {"EventedPLEG", false},
    {"GracefulNodeShutdownBasedOnPodPriority", false},
    {"ImageMaximumGCAge", false},
    {"ImageVolume", false},
    {"InPlacePodVerticalScaling", false},
    {"KubeletCrashLoopBackOffMax", false},
    {"KubeletInUserNamespace", true},
    {"KubeletTracing", false},
    {"MemoryQoS", false},
    {"NodeLogQuery", false},

    {"PodLevelResources", false},
    {"PodLifecycleSleepAction", true},
    {"QOSReserved", false},
    {"SeccompDefault", true},
    {"SidecarContainers", true},
};

static bool is_so_anyway(struct kvs_view name, bool on)
{
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++) {
        if (view_equal_str(name, fixed[i].name)) {
            return fixed[i].is_on == on;
        }
    }
    return false;
}

void kubelet_gates_read(const char *list, struct kubelet_gates *gates, struct buf *warnings)
{
    struct kvs_view name;
    struct kvs_view value;

    while (kubelet_next_pair(&list, '=', &name, &value)) {
        bool on = view_equal_str(value, "true");
        const char *problem = NULL;

        if (!on && !view_equal_str(value, "false")) {
            problem = "has no effect: it must be true or false";
        } else if (view_equal_str(name, "GracefulNodeShutdown")) {
            gates->no_graceful_shutdown = !on;
        } else if (view_equal_str(name, "RotateKubeletServerCertificate")) {
            gates->no_server_certificate = !on;
        } else if (view_equal_str(name, "KubeletFineGrainedAuthz")) {
            gates->fine_authorization = on;
        } else if (view_equal_str(name, "NodeSwap")) {
            gates->no_swap = !on;
        } else if (!is_so_anyway(name, on)) {
            problem = "is accepted, but has no effect";
        }
        if (problem != NULL) {
            buf_append_str(warnings, "feature gate ");
            kube_quote(warnings, name);
            buf_printf(warnings, " %s\n", problem);
        }
    }
}
