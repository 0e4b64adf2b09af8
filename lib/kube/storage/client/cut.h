/* Cuts the JSON of a long answer into objects while it arrives, so that a list of any length needs
 * the memory of its longest object.
 *
 *     {"kind":"PodList","metadata":{...},"items":[ {...}, {...} ]}     a list: CUT_ITEM for each
 *     {"type":"ADDED","object": {...} }                                an event: CUT_END for each
 *
 * What is around the objects is the frame; it is whole at its end. Only strings and brackets are
 * looked at: whoever parses the pieces finds out whether they are JSON. */
#ifndef KUBE_CLIENT_CUT_H
#define KUBE_CLIENT_CUT_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/types.h"

enum cut_mode {
    CUT_LIST,   /* elements of the arrays that are members of the frame; the arrays stay, empty */
    CUT_EVENTS, /* the object that is a member of the frame, which has a 0 in its place */
};

enum cut_result {
    CUT_MORE, /* everything was used, and nothing is whole */
    CUT_ITEM, /* `item` is an element of the list */
    CUT_END,  /* `frame` is whole, and `item` is an event's object */
    CUT_TOO_LONG,
    CUT_MALFORMED,
    CUT_NOMEM,
};

struct cut {
    enum cut_mode mode;
    size_t item_max; /* bytes of an object, and of the frame */
    unsigned depth;
    bool in_string;
    bool escaped;  /* a backslash was the last character */
    bool in_array; /* the frame is open, and in it an array */
    bool in_item;
    bool done; /* what the last call returned is forgotten by the next one */
    struct buf item;
    struct buf frame;
};

void cut_init(struct cut *c, enum cut_mode mode, size_t item_max);
void cut_fini(struct cut *c);
/* Forgets what has begun: another answer follows. */
void cut_reset(struct cut *c);

/* Takes bytes from the front of `data`. Call it until it says CUT_MORE; item and frame live until
 * the next call. After the last three results only cut_reset helps. */
enum cut_result cut_next(struct cut *c, struct kvs_view *data);

#endif
