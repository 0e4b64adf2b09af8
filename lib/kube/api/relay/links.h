/* Rewrites the links in a proxied HTML page: those to the same host lead through the proxy, like
 * its Location. Everything else is unchanged. Pure; the input may be split anywhere. */
#ifndef KUBE_RELAY_LINKS_H
#define KUBE_RELAY_LINKS_H

#include "base/buf.h"
#include "kvstore/types.h"

struct relay_links;

/* The arguments are those of relay_locate, and are copied. NULL: no memory. */
KVS_MUST_USE struct relay_links *
relay_links_new(struct kvs_view host, struct kvs_view asked, struct kvs_view prefix);
void relay_links_free(struct relay_links *l); /* NULL is allowed */

/* Appends the output for the next bytes of the page. */
void relay_links_feed(struct relay_links *l, struct kvs_view data, struct buf *to);

/* Ends the page, and flushes an incomplete link. */
void relay_links_end(struct relay_links *l, struct buf *to);

#endif
