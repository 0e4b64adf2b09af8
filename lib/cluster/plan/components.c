#include "cluster/plan/components.h"

#include <stddef.h>

const struct component components[COMPONENT_COUNT] = {
    {"containerd", "keelson-containerd", "containerd", "container runtime", false, 0, NULL},
    {"store", "keelson-store", "kvstored", "store", true, 2379, "/health"},
    {"apiserver", "keelson-apiserver", "kube-apiserver", "API server", true, 6443, "/readyz"},
    {"agent", "keelson-agent", "keelson", "agent", false, 6444, "/readyz"},
    {"controller-manager", "keelson-controller-manager", "kube-controller-manager",
     "controller manager", true, 10257, "/readyz"},
    {"scheduler", "keelson-scheduler", "kube-scheduler", "scheduler", true, 10259, "/readyz"},
    {"kube-proxy", "keelson-proxy", "kube-proxy", "service proxy", false, 10256, "/livez"},
    {"kubelet", "keelson-kubelet", "kubelet", "kubelet", false, 10248, "/healthz"},
    {"vip", "keelson-vip", "keelson", "virtual address", true, 0, NULL},
    {"tunnel", "keelson-tunnel", "keelson", "tunnel for workers behind NAT", false, 6445, NULL},
};
