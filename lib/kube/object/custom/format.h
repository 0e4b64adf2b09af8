/* The formats of texts that Kubernetes 1.32 checks in custom resources; all others are ignored. */
#ifndef KUBE_CUSTOM_FORMAT_H
#define KUBE_CUSTOM_FORMAT_H

#include <stdbool.h>

#include "kvstore/types.h"

struct kube_format;

/* By a schema's keyword; dashes do not count. NULL if it is not known. Constant. Any thread, as all
 * of this file. */
const struct kube_format *kube_format_find(struct kvs_view name);

/* What a text has to match before it is checked; NULL: anything. */
const char *kube_format_pattern(const struct kube_format *format);

/* What a pattern cannot say. */
bool kube_format_check(const struct kube_format *format, struct kvs_view text);

#endif
