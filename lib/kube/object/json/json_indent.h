/* JSON for people: the same text with each member on a line of its own, as Go's MarshalIndent has
 * it with two spaces. Piece by piece, so that a long list can be sent while it is written. Pure. */
#ifndef KUBE_JSON_INDENT_H
#define KUBE_JSON_INDENT_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/types.h"

/* Where the text has got to; all zero at its beginning. */
struct kube_json_indent {
    unsigned depth;
    bool is_open; /* a bracket, and nothing in it yet */
    bool in_string;
    bool is_escaped;
};

/* Appends the next piece, which may end anywhere. The text has to be JSON. Out of memory marks the
 * buffer. */
void kube_json_indent(struct kube_json_indent *at, struct kvs_view piece, struct buf *to);

#endif
