/* The plugins by their numbers; config_plugins.c has their names. */
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"

const struct sched_plugin *const sched_plugins[SCHED_PLUGIN_COUNT] = {
    [SCHED_PLUGIN_UNSCHEDULABLE] = &sched_plugin_unschedulable,
    [SCHED_PLUGIN_TAINTS] = &sched_plugin_taints,
    [SCHED_PLUGIN_AFFINITY] = &sched_plugin_affinity,
    [SCHED_PLUGIN_PORTS] = &sched_plugin_ports,
    [SCHED_PLUGIN_FIT] = &sched_plugin_fit,
    [SCHED_PLUGIN_RESTRICTIONS] = &sched_plugin_restrictions,
    [SCHED_PLUGIN_LIMITS] = &sched_plugin_limits,
    [SCHED_PLUGIN_VOLUMES] = &sched_plugin_volumes,
    [SCHED_PLUGIN_ZONE] = &sched_plugin_zone,
    [SCHED_PLUGIN_SPREAD] = &sched_plugin_spread,
    [SCHED_PLUGIN_INTERPOD] = &sched_plugin_interpod,
    [SCHED_PLUGIN_DEVICES] = &sched_plugin_devices,
    [SCHED_PLUGIN_FEATURES] = &sched_plugin_features,
    [SCHED_PLUGIN_BALANCED] = &sched_plugin_balanced,
    [SCHED_PLUGIN_IMAGES] = &sched_plugin_images,
};
