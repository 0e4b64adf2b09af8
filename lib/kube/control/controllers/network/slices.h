/* Endpoints in slices of at most a hundred. A change touches as few slices as it can: every watcher
 * of services, on every node, gets each slice that is written.
 *
 *   what is there:  gone endpoints leave their slice, changed ones change in it
 *   what is new:    into slices that are written anyway; then all into the fullest one that has
 * room; then into new slices, for which slices are taken that would be deleted */
#ifndef KUBE_CONTROLLERS_SLICES_H
#define KUBE_CONTROLLERS_SLICES_H

#include "base/map.h"
#include "kube/control/runner/control.h"
#include "kube/control/controllers/text_id.h"

/* Whose slices they are, and what all of them have. */
struct slice_owner {
    const char *kind;
    yyjson_mut_val *object; /* gets an event if a write fails; may be NULL */
    struct kvs_view namespace;
    struct kvs_view name;
    struct kvs_view uid;
    struct kvs_view service;     /* label kubernetes.io/service-name */
    struct kvs_view manager;     /* label endpointslice.kubernetes.io/managed-by */
    yyjson_mut_val *labels;      /* other labels; may be NULL */
    yyjson_mut_val *annotations; /* an object; NULL: as they are */
    int64_t trigger_s;           /* annotation of what is written: endpoint.h; 0: none */
};

/* Which endpoint it is: by its first address, and the uid of what it leads to. */
static inline uint64_t slice_endpoint_id(struct kvs_view ip, struct kvs_view uid)
{
    return text_id_add(text_id(ip), uid);
}

/* One of thousands, of which most are as they were: its tree is made when somebody has to see it.
 */
struct slice_endpoint {
    uint64_t id;
    struct kvs_view ip; /* new ones are put into slices in this order */
    uint64_t sum;       /* of all that its tree says; 0: nobody remembers it */
    const void *from;   /* for the group's make */
};

/* Endpoints that have the same ports. */
struct slice_group {
    const char *address_type; /* "IPv4" */
    yyjson_mut_val *ports;    /* a list */
    struct slice_endpoint *endpoints;
    size_t n_endpoints;
    yyjson_mut_val *(*make)(struct control_sync *s, const void *ctx, const void *from);
    const void *ctx;
    uint64_t frame; /* slices.c's own */
};

/* What a controller knows of slices that it has read and found right, so that it need not read them
 * again before they change. */
struct slice_memory {
    struct map by_uid; /* struct slice_known */
};

void slice_memory_fini(struct slice_memory *memory);
/* The slice has gone. */
void slice_memory_forget(struct slice_memory *memory, const struct kube_item *slice);

/* Orders what makes the slices of this owner and manager hold exactly `groups`. `memory` may be
 * NULL. A service without endpoints has one empty slice of each of `address_types` (ended by NULL);
 * `address_types` may be NULL: none. */
void slices_settle(struct control_sync *s,
                   struct slice_memory *memory,
                   const struct slice_owner *owner,
                   struct slice_group *groups,
                   size_t n_groups,
                   const char *const *address_types);

#endif
