/* The API server's own writes, one request at a time. The callback runs only when the resource's
 * cache has seen the change. Loop thread. */
#ifndef KUBE_WRITER_H
#define KUBE_WRITER_H

#include "kube/api/api_int.h"

struct kube_writer {
    struct kube_registry *registry; /* in; likewise below */
    struct log *log;
    const char *what;          /* "a custom resource definition": for the log */
    const char *manager;       /* the field manager; NULL: the program's name */
    struct kvs_view namespace; /* of the next write; copied then */
    /* The write has ended. False: it failed or is not complete; check again later. A conflict
     * counts as success, since another server was faster. */
    void (*cb)(struct kube_writer *w, bool ok);
    bool busy;
    bool closing; /* set by the owner when it stops */
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
    struct buf body;
    struct api_fresh fresh;
};

/* `object` is the body and is copied; NULL for none. A patch is a server-side apply. The writer
 * must not be busy. `cb` runs later, never inside this call. */
void kube_writer_start(struct kube_writer *w,
                       const struct kube_resource *resource,
                       enum kube_action action,
                       enum kube_subresource sub,
                       struct kvs_view name,
                       yyjson_mut_val *object);

#endif
