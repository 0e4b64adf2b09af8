/* Pretty-prints JSON with one member per line, like Go's MarshalIndent with two spaces. Works piece
 * by piece, so that a long list can be sent while it is written. Pure. */
#ifndef KUBE_JSON_INDENT_H
#define KUBE_JSON_INDENT_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/types.h"

/* The position in the text; all zero at the start. */
struct kube_json_indent {
    unsigned depth;
    bool is_open; /* just after an opening bracket */
    bool in_string;
    bool is_escaped;
};

/* Appends the next piece, which may end anywhere. The text has to be JSON. Out of memory marks the
 * buffer. */
void kube_json_indent(struct kube_json_indent *at, struct kvs_view piece, struct buf *to);

#endif
