/* The libraries of Kubernetes, each a file, and what they share. */
#ifndef KUBE_CEL_LIBRARY_INT_H
#define KUBE_CEL_LIBRARY_INT_H

#include "cel/env.h"

extern const struct cel_library kube_cel_quantity;
extern const struct cel_library kube_cel_urls;
extern const struct cel_library kube_cel_lists;
extern const struct cel_library kube_cel_net;
extern const struct cel_library kube_cel_format;
extern const struct cel_library kube_cel_regex;

/* By the names of functions, also of those that come with the language. */
extern const struct cel_cost_rule kube_cel_costs[];
extern const size_t kube_cel_n_costs;

/* A value of a class that was made here; `data` is copied to the run's memory, which is aligned for
 * any type. */
struct cel_value
kube_cel_object(struct cel_run *run, const struct cel_class *class, const void *data, size_t size);

/* An error with a text that ends with a 0 byte; frees the buffer. */
struct cel_value kube_cel_refuse(struct cel_run *run, const char *what, struct buf *why);

/* Why a text is no URL, as a string that ends with a 0 byte; null if it is one. */
struct cel_value kube_cel_url_refusal(struct cel_run *run, struct kvs_view text);

/* A copy in the run's memory. */
struct cel_value kube_cel_text(struct cel_run *run, const char *text, size_t len);

#endif
