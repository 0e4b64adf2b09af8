/* Streaming lists: watches with sendInitialEvents. Loop thread. */
#ifndef KUBE_API_WATCH_LIST_H
#define KUBE_API_WATCH_LIST_H

#include "kube/api/api_int.h"

/* kube_list_options_check for the call. sendInitialEvents=false also counts as set. */
KVS_MUST_USE int api_list_options_check(struct api_call *c, struct kube_status *status);

/* Appends the JSON object of annotations for the bookmark that ends the initial events. Out of
 * memory marks `to`. */
void api_watch_list_annotations(const struct api_call *c, struct buf *to);

#endif
