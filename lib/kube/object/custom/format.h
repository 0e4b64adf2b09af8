/* The string formats that Kubernetes 1.32 checks in custom resources; all others are ignored. */
#ifndef KUBE_CUSTOM_FORMAT_H
#define KUBE_CUSTOM_FORMAT_H

#include <stdbool.h>

#include "kvstore/types.h"

struct kube_format;

/* Looks up a schema's `format`, ignoring dashes. NULL if it is unknown. The result is constant. Any
 * thread, like everything in this file. */
const struct kube_format *kube_format_find(struct kvs_view name);

/* The pattern that a string must match before it is checked; NULL: none. */
const char *kube_format_pattern(const struct kube_format *format);

/* The checks that a pattern cannot express. */
bool kube_format_check(const struct kube_format *format, struct kvs_view text);

#endif
