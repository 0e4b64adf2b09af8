/* The gzip coding of an answer, piece by piece. The build takes gzip_isal.c if it can, else gzip.c.
 * Any thread; an encoder is one thread's at a time. */
#ifndef KUBE_GZIP_H
#define KUBE_GZIP_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"

struct gzip;

/* NULL: out of memory. Quick rather than small, as kube-apiserver. */
KVS_MUST_USE struct gzip *gzip_new(void);
void gzip_free(struct gzip *g); /* NULL is allowed */

/* Appends what comes out of `data`, which may be nothing yet; with `end`, all of it and the
 * trailer. Out of memory marks the buffer. */
void gzip_write(struct gzip *g, struct kvs_view data, bool end, struct buf *to);

/* Appends `data` as a complete member, of which a stream may have many. Likewise. */
void gzip_member(struct kvs_view data, struct buf *to);

#endif
