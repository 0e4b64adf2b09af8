/* NodePorts: a port of the node belongs to one pod, on one address or on all. */
#include "base/view.h"
#include "kube/control/scheduler/amount.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"

static bool ports_clash(const struct sched_port *a, const struct sched_port *b)
{
    return a->number == b->number &&
           (view_equal(a->ip, b->ip) || view_equal_str(a->ip, "0.0.0.0") ||
            view_equal_str(b->ip, "0.0.0.0"));
}

static int
ports_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    for (size_t i = 0; i < c->class->n_ports; i++) {
        for (size_t j = 0; j < n->n_ports; j++) {
            if (ports_clash(&c->class->ports[i], &n->ports[j])) {
                *ret_verdict = SCHED_SAID_PORTS;
                return 0;
            }
        }
    }
    return 0;
}

const struct sched_plugin sched_plugin_ports = {
    .shared = true,
    .filter = ports_filter,
};
