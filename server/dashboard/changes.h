/* Turns a watch of the store's JSON gateway into one line per change, without values. */
#ifndef KEELSON_DASHBOARD_CHANGES_H
#define KEELSON_DASHBOARD_CHANGES_H

#include "cluster/script/scratch.h"

struct changes {
    struct buf line; /* so far, with each value replaced by its size */
    bool in_value;
    size_t value_digits; /* of base64 */
};

/* `data` is cut anywhere. `ret_lines` is scratch memory. False: the watch cannot continue. */
bool changes_feed(struct changes *c, struct kvs_view data, struct kvs_view *ret_lines);

#endif
