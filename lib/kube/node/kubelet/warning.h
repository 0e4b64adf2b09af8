/* Warning events for the caller to record about a pod. */
#ifndef KUBE_KUBELET_WARNING_H
#define KUBE_KUBELET_WARNING_H

#include "base/arena.h"

struct kubelet_warning {
    const char *reason; /* a literal */
    struct kvs_view message;
    const struct kubelet_warning *next;
};

/* In the order in which they were added; lives in an arena. */
struct kubelet_warnings {
    const struct kubelet_warning *first;
    struct kubelet_warning *last;
};

/* Copies `message`. */
void kubelet_warn(struct kubelet_warnings *to,
                  struct arena *arena,
                  const char *reason,
                  struct kvs_view message);

#endif
