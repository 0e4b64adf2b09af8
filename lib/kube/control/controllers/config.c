#include "kube/control/controllers/config.h"

const struct controllers_config *controllers_config_default(void)
{
    static const struct controllers_config defaults = {
        .node_cidr_mask_size = 24,
        .node_cidr_mask_size_ipv6 = 64,
        .node_monitor_grace_ms = 40000,
        .node_startup_grace_ms = 60000,
        .node_eviction_rate = 0.1,
        .secondary_node_eviction_rate = 0.01,
        .large_cluster_size_threshold = 50,
        .unhealthy_zone_threshold = 0.55,
        .terminated_pod_gc_threshold = 12500,
        .autoscaler_period_ms = 15 * 1000,
        .autoscaler_downscale_ms = 300 * 1000,
        .autoscaler_cpu_initialization_ms = 300 * 1000,
        .autoscaler_readiness_delay_ms = 30 * 1000,
        .autoscaler_tolerance = 0.1,
        .token_clean_up_s = UINT64_C(365) * 24 * 3600,
    };

    return &defaults;
}
