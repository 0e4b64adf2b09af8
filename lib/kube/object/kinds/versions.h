/* Validation and warnings that depend on the emulated version. */
#ifndef KUBE_KINDS_VERSIONS_H
#define KUBE_KINDS_VERSIONS_H

#include "kube/object/kinds/check.h"

static inline bool change_since(const struct kube_change *change, unsigned minor)
{
    return kube_gates_minor(change == NULL ? NULL : change->gates) >= minor;
}

static inline bool check_since(const struct check *c, unsigned minor)
{
    return change_since(c->change, minor);
}

static inline bool check_gate(const struct check *c, enum kube_gate gate)
{
    return kube_gates_is_on(c->change == NULL ? NULL : c->change->gates, gate);
}

#endif
