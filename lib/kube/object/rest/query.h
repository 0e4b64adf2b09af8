/* The query of a request: percent-decoding and the options that the API knows. Unknown options are
 * ignored, as kube-apiserver does. Pure. */
#ifndef KUBE_QUERY_H
#define KUBE_QUERY_H

#include "kube/object/rest/route.h"

/* `plus`: "+" is a space, as in queries. KVS_E_INVALID for a broken escape, KVS_E_NOMEM. */
KVS_MUST_USE int kube_percent_decode(struct arena *arena,
                                     struct kvs_view text,
                                     bool plus,
                                     struct kvs_view *ret_text);

/* Sets one option; borrows `value`. Names that the API does not know are ignored. */
void kube_query_set(struct kube_query *q, struct kvs_view name, struct kvs_view value);

/* "timeoutSeconds" */
const char *kube_query_number_name(enum kube_query_number number);

/* KVS_E_INVALID, with `status` set, for a text that is no query; KVS_E_NOMEM. Values that cannot be
 * read are left to kube_query_check. */
KVS_MUST_USE int kube_query_parse(struct arena *arena,
                                  struct kvs_view query,
                                  struct kube_query *ret_query,
                                  struct kube_status *status);

/* True if a query that kube_query_parse has accepted has the option, with whatever value. Without
 * memory it has none. */
bool kube_query_has(struct arena *arena, struct kvs_view query, const char *name);

/* Are the options such that `action` may have them? KVS_E_INVALID with `status` set (400 for what
 * is no number, 422 for what is no value of the option), worded as by Kubernetes 1.`minor`;
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_query_check(const struct kube_query *q,
                                  enum kube_action action,
                                  unsigned minor,
                                  struct kube_status *status);

#endif
