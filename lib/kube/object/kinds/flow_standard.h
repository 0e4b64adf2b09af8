/* The flow schemas and priority levels that every cluster has, as Kubernetes 1.32 has them. Without
 * the mandatory ones no request would belong anywhere: their specification cannot be changed. The
 * others are where an administrator begins. Any thread. */
#ifndef KUBE_FLOW_STANDARD_H
#define KUBE_FLOW_STANDARD_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

struct kube_flow_standard {
    const char *plural; /* "flowschemas", "prioritylevelconfigurations" */
    const char *name;
    bool is_mandatory;
};

/* The `i`-th, levels before the schemas that refer to them; false behind the last. */
bool kube_flow_standard_at(size_t i, struct kube_flow_standard *ret_standard);

/* True if there is one of that name; `ret_i` is its place. */
bool kube_flow_standard_find(const char *plural, struct kvs_view name, size_t *ret_i);

/* Appends its specification in JSON, with all defaults. Out of memory marks the buffer. */
void kube_flow_standard_spec(size_t i, struct buf *to);

#endif
