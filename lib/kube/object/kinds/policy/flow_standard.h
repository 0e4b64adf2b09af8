/* The default flow schemas and priority levels of Kubernetes 1.32. The mandatory ones ensure that
 * every request is classified, so their spec cannot be changed. The others are a starting point for
 * administrators. Any thread. */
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

/* The `i`-th object; levels come before the schemas that refer to them. False after the last. */
bool kube_flow_standard_at(size_t i, struct kube_flow_standard *ret_standard);

/* True if there is one of that name; `ret_i` is its index. */
bool kube_flow_standard_find(const char *plural, struct kvs_view name, size_t *ret_i);

/* Appends its spec in JSON, with all defaults. Out of memory marks the buffer. */
void kube_flow_standard_spec(size_t i, struct buf *to);

#endif
