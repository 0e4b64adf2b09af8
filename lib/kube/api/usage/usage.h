/* Resource usage of nodes and pods: converts kubelets' /metrics/resource pages into objects of
 * metrics.k8s.io. CPU use is the difference between two pages, so each page keeps what it
 * needs of the previous one. Pure; any thread. */
#ifndef KUBE_USAGE_USAGE_H
#define KUBE_USAGE_USAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kube/object/cache/item.h"
#include "kvstore/types.h"

/* The metrics of one kubelet. */
struct usage_page;

/* Parses a page in Prometheus' text format. `now_ms`, since 1970, is for samples without a
 * timestamp. `last` is the node's previous page, or NULL; it may be freed afterwards. Irrelevant
 * series and invalid lines are skipped. KVS_E_NOMEM. */
KVS_MUST_USE int usage_page_read(struct kvs_view text,
                                 int64_t now_ms,
                                 const struct usage_page *last,
                                 struct usage_page **ret_page);
void usage_page_free(struct usage_page *p); /* NULL is allowed */

/* The memory it takes. */
size_t usage_page_bytes(const struct usage_page *p);

/* Appends the NodeMetrics of the node `item`, whose page this is. False if its CPU use is unknown,
 * which takes two pages with different sample times. `now_s` since 1970. */
bool usage_write_node(const struct usage_page *p,
                      const struct kube_item *item,
                      const char *version,
                      int64_t now_s,
                      struct buf *to);

/* Appends the PodMetrics of the pod `item` on that node. False if they are not known for each of
 * its containers. */
bool usage_write_pod(const struct usage_page *p,
                     const struct kube_item *item,
                     const char *version,
                     int64_t now_s,
                     struct buf *to);

/* True if the node's CPU use is known. */
bool usage_page_is_complete(const struct usage_page *p);

#endif
