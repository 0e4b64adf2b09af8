/* Upstream's flags that have no effect here, or are refused. The value in a row is what this
 * program does anyway: it is accepted in silence. */
#include "unsupported.h"

#define NO_CADVISOR "it is a setting of cAdvisor, which is not used"

static const struct flag ignored[] = {
    {"Accepted without effect", "application-metrics-count-limit", FLAG_NO_EFFECT, NULL, "",
     NO_CADVISOR},
    {NULL, "boot-id-file", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "container-hints", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "containerd", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "containerd-namespace", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "enable-load-reader", FLAG_NO_EFFECT_BOOL, NULL, "false", NO_CADVISOR},
    {NULL, "event-storage-age-limit", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "event-storage-event-limit", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "global-housekeeping-interval", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "housekeeping-interval", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "log-cadvisor-usage", FLAG_NO_EFFECT_BOOL, NULL, "false", NO_CADVISOR},
    {NULL, "machine-id-file", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "storage-driver-buffer-duration", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "storage-driver-db", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "storage-driver-host", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "storage-driver-password", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "storage-driver-secure", FLAG_NO_EFFECT_BOOL, NULL, "false", NO_CADVISOR},
    {NULL, "storage-driver-table", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "storage-driver-user", FLAG_NO_EFFECT, NULL, "", NO_CADVISOR},
    {NULL, "contention-profiling", FLAG_NO_EFFECT_BOOL, NULL, "false", "there is no Go profiler"},

    {NULL, "enable-controller-attach-detach", FLAG_NO_EFFECT_BOOL, NULL, "true",
     "volumes are always attached by the controller"},
    {NULL, "kube-api-burst", FLAG_NO_EFFECT, NULL, "", "requests are not throttled"},
    {NULL, "kube-api-qps", FLAG_NO_EFFECT, NULL, "0", "requests are not throttled"},
    {NULL, "registry-burst", FLAG_NO_EFFECT, NULL, "", "requests are not throttled"},
    {NULL, "registry-qps", FLAG_NO_EFFECT, NULL, "0", "requests are not throttled"},
    {NULL, "kube-api-content-type", FLAG_NO_EFFECT, NULL, "application/json",
     "requests are in JSON"},
    {NULL, "hairpin-mode", FLAG_NO_EFFECT, NULL, "", "set this in the CNI plugin"},
    {NULL, "http-check-frequency", FLAG_NO_EFFECT, NULL, "", "static pods are not read from URLs"},
    {NULL, "kernel-memcg-notification", FLAG_NO_EFFECT_BOOL, NULL, "false", "memory is polled"},
    {NULL, "log-flush-frequency", FLAG_NO_EFFECT, NULL, "", "logs are not buffered"},
    {NULL, "log-json-info-buffer-size", FLAG_NO_EFFECT, NULL, "0", "logs are not buffered"},
    {NULL, "log-text-info-buffer-size", FLAG_NO_EFFECT, NULL, "0", "logs are not buffered"},
    {NULL, "vmodule", FLAG_NO_EFFECT, NULL, "", "per-file log levels are not supported"},
    {NULL, "maximum-dead-containers", FLAG_NO_EFFECT, NULL, "",
     "the kubelet decides when to remove containers that have ended"},
    {NULL, "maximum-dead-containers-per-container", FLAG_NO_EFFECT, NULL, "",
     "the kubelet decides when to remove containers that have ended"},
    {NULL, "minimum-container-ttl-duration", FLAG_NO_EFFECT, NULL, "",
     "the kubelet decides when to remove containers that have ended"},
    {NULL, "pod-cidr", FLAG_NO_EFFECT, NULL, "", "the range is taken from the Node"},
    {NULL, "serialize-image-pulls", FLAG_NO_EFFECT_BOOL, NULL, "false",
     "images are pulled in parallel"},
    {NULL, "streaming-connection-idle-timeout", FLAG_NO_EFFECT, NULL, "",
     "as in Kubernetes 1.32; set the container runtime's idle timeout"},
    {NULL, "system-cgroups", FLAG_NO_EFFECT, NULL, "", "other processes are not moved"},
    {NULL, "volume-stats-agg-period", FLAG_NO_EFFECT, NULL, "",
     "the kubelet decides when to measure volumes"},
};

static const struct flag refused[] = {
    {NULL, "cloud-config", FLAG_REFUSED, NULL, "", "run a cloud controller manager"},

    {NULL, "enable-debugging-handlers", FLAG_REFUSED_BOOL, NULL, "true",
     "logs and exec are always served; restrict nodes/proxy with RBAC"},
    {NULL, "enable-server", FLAG_REFUSED_BOOL, NULL, "true",
     "the HTTPS port is always open; restrict it with --address"},
    {NULL, "exit-on-lock-contention", FLAG_REFUSED_BOOL, NULL, "false",
     "let the service manager keep a single kubelet running"},
    {NULL, "lock-file", FLAG_REFUSED, NULL, "",
     "let the service manager keep a single kubelet running"},
    {NULL, "experimental-allocatable-ignore-eviction", FLAG_REFUSED_BOOL, NULL, "false",
     "eviction thresholds always count against allocatable"},
    {NULL, "experimental-mounter-path", FLAG_REFUSED, NULL, "", "there is no external mounter"},

    {NULL, "image-service-endpoint", FLAG_REFUSED, NULL, "",
     "images are handled at --container-runtime-endpoint"},
    {NULL, "kube-reserved-cgroup", FLAG_REFUSED, NULL, "", "only the cgroup of pods is limited"},
    {NULL, "system-reserved-cgroup", FLAG_REFUSED, NULL, "", "only the cgroup of pods is limited"},
    {NULL, "local-storage-capacity-isolation", FLAG_REFUSED_BOOL, NULL, "true",
     "limits of ephemeral storage always apply"},
    {NULL, "log-json-split-stream", FLAG_REFUSED_BOOL, NULL, "false",
     "all logs go to standard error"},
    {NULL, "log-text-split-stream", FLAG_REFUSED_BOOL, NULL, "false",
     "all logs go to standard error"},
    {NULL, "manifest-url", FLAG_REFUSED, NULL, "", "use --pod-manifest-path"},
    {NULL, "manifest-url-header", FLAG_REFUSED, NULL, "", "use --pod-manifest-path"},
    {NULL, "qos-reserved", FLAG_REFUSED, NULL, "", "memory is not reserved between QoS classes"},
    {NULL, "read-only-port", FLAG_REFUSED, NULL, "0",
     "there is no port without authentication; use 0"},
    {NULL, "register-schedulable", FLAG_REFUSED_BOOL, NULL, "true", "use --register-with-taints"},
    {NULL, "runonce", FLAG_REFUSED_BOOL, NULL, "false", "the kubelet runs until it is stopped"},
};

void unsupported_add(struct flag_table *table)
{
    flag_table_add(table, ignored, ARRAY_LEN(ignored));
    flag_table_add(table, refused, ARRAY_LEN(refused));
}
