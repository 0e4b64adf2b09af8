/* Has the API server store a page of objects again. An empty patch does that for an object in an
 * old version or under an old key, and leaves the others alone. Pages come from the API server,
 * because not all resources are cached. */
#ifndef KUBE_CONTROLLERS_REWRITE_H
#define KUBE_CONTROLLERS_REWRITE_H

#include "kube/control/runner/control.h"

/* In the order of severity. */
enum rewrite_outcome {
    REWRITE_DONE,
    REWRITE_RETRY,
    REWRITE_REFUSED,
    REWRITE_UNSERVED,
    REWRITE_ASKED, /* the key comes again with the answers */
};

/* The texts last as long as the sync. */
struct rewrite_page {
    enum rewrite_outcome outcome;
    struct kvs_view error;
    struct kvs_view version; /* of the list; empty if there is none */
    struct kvs_view next;    /* the token of the next page; empty after the last */
    int64_t n_done;
    int64_t n_left; /* on this page and later ones */
};

/* `token` is empty for the first page. Objects written after the resourceVersion `since` (may be
 * empty) are skipped. */
struct rewrite_page rewrite_page(struct control_sync *s,
                                 const struct kube_resource *r,
                                 struct kvs_view token,
                                 struct kvs_view since);

#endif
