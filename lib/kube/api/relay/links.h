/* Links of an HTML page that a proxy passes on: those to the same host lead through the proxy, as
 * its Location does. Everything else stays as it is. Pure: bytes in, bytes out, however they are
 * cut. */
#ifndef KUBE_RELAY_LINKS_H
#define KUBE_RELAY_LINKS_H

#include "base/buf.h"
#include "kvstore/types.h"

struct relay_links;

/* The texts are as relay_locate has them, and copied. NULL: no memory. */
KVS_MUST_USE struct relay_links *
relay_links_new(struct kvs_view host, struct kvs_view asked, struct kvs_view prefix);
void relay_links_free(struct relay_links *l); /* NULL is allowed */

/* Appends what the client gets of the next bytes. */
void relay_links_feed(struct relay_links *l, struct kvs_view data, struct buf *to);

/* The page has ended, maybe within a link. */
void relay_links_end(struct relay_links *l, struct buf *to);

#endif
