/* Kubernetes' CEL libraries, one per file, and their shared helpers. */
#ifndef KUBE_CEL_LIBRARY_INT_H
#define KUBE_CEL_LIBRARY_INT_H

#include "cel/env.h"

extern const struct cel_library kube_cel_quantity;
extern const struct cel_library kube_cel_urls;
extern const struct cel_library kube_cel_lists;
extern const struct cel_library kube_cel_net;
extern const struct cel_library kube_cel_format;
extern const struct cel_library kube_cel_regex;
extern const struct cel_library kube_cel_semver;

/* What quantity(text) and semver(text) return. */
struct cel_value kube_cel_quantity_of(struct cel_run *run, struct kvs_view text);
struct cel_value kube_cel_semver_of(struct cel_run *run, struct kvs_view text);

/* Costs by function name, including standard CEL functions. */
extern const struct cel_cost_rule kube_cel_costs[];
extern const size_t kube_cel_n_costs;

/* A value of one of these libraries' classes. `data` is copied to the run's memory, aligned for any
 * type. */
struct cel_value
kube_cel_object(struct cel_run *run, const struct cel_class *class, const void *data, size_t size);

/* An error of `what` followed by `why`, which is NUL-terminated. Frees `why`. */
struct cel_value kube_cel_refuse(struct cel_run *run, const char *what, struct buf *why);

/* Why `text` is not a URL, as a NUL-terminated string; null if it is one. */
struct cel_value kube_cel_url_refusal(struct cel_run *run, struct kvs_view text);

/* A copy in the run's memory. */
struct cel_value kube_cel_text(struct cel_run *run, const char *text, size_t len);

#endif
