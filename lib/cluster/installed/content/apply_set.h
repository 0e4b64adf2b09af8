/* A set of objects that is applied as a whole; objects that have left the set are pruned. Scratch
 * memory. */
#ifndef KEELSON_HOST_APPLY_SET_H
#define KEELSON_HOST_APPLY_SET_H

#include "cluster/script/api.h"

struct apply_item {
    struct apply_item *next;
    const char *source; /* for messages: "FILE: Kind NAME" */
    yyjson_mut_val *object;
    /* Set by apply_run: */
    const char *key;         /* in the inventory; NULL if the object is skipped */
    const char *path;        /* in the API */
    const char *created_uid; /* if this run created the object */
};

/* Each holder has its own version of the set. An object is pruned when its last holder drops it. */
struct apply_set {
    const char *name;   /* the inventory and the field manager are "keelson-NAME" */
    const char *holder; /* the name of a server, unless the set has only one holder */
    const char
        *holder_id; /* changes with a reinstallation, whose empty folder must prune nothing */
    yyjson_mut_val *members; /* {NAME: any}: the holders that still count */
    bool is_incomplete;      /* some objects may be missing, so nothing is pruned */
    bool has_user_data;      /* an object that is refused may replace one, so nothing is pruned */
    struct apply_item *first;
    struct apply_item *last;
    size_t count;
};

/* Adds the objects of a YAML or JSON text. Prints errors and sets `is_incomplete`. */
void apply_parse(struct apply_set *set, const char *source, struct kvs_view text);

#endif
