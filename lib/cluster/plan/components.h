/* The servers that a cluster consists of. */
#ifndef CLUSTER_PLAN_COMPONENTS_H
#define CLUSTER_PLAN_COMPONENTS_H

#include <stdbool.h>

/* In the order of starting. */
enum component_id {
    COMPONENT_CONTAINERD,
    COMPONENT_STORE,
    COMPONENT_APISERVER,
    COMPONENT_AGENT,
    COMPONENT_CONTROLLERS,
    COMPONENT_SCHEDULER,
    COMPONENT_PROXY,
    COMPONENT_KUBELET,
    COMPONENT_VIP,
    COMPONENT_TUNNEL,
    COMPONENT_COUNT,
};

struct component {
    const char *name; /* in the settings */
    const char *unit;
    const char *program;
    const char *description;
    bool is_for_servers;
    unsigned port;           /* the usual one for `health_path` */
    const char *health_path; /* NULL: it serves no HTTP */
};

extern const struct component components[COMPONENT_COUNT];

/* Whether `keelson run-gate NAME` must succeed before it starts on an installed machine. */
static inline bool component_is_gated(enum component_id id)
{
    return id != COMPONENT_CONTAINERD && id != COMPONENT_AGENT;
}

#endif
