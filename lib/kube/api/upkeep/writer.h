/* What the API server itself writes while it runs, one request at a time. After a change the cache
 * of its resource has seen it before anybody looks again. Loop thread. */
#ifndef KUBE_WRITER_H
#define KUBE_WRITER_H

#include "kube/api/api_int.h"

struct kube_writer {
    struct kube_registry *registry; /* in; likewise below */
    struct log *log;
    const char *what;          /* "a custom resource definition": for the log */
    const char *manager;       /* of the fields; NULL: named after the program */
    struct kvs_view namespace; /* of the next write; copied then */
    /* The write is over. False: it failed, or its end takes longer; look again later. A conflict
     * counts as success, since another server was faster. */
    void (*cb)(struct kube_writer *w, bool ok);
    bool busy;
    bool closing; /* owner: nobody looks any more */
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
    struct buf body;
    struct api_fresh fresh;
};

/* `object` is the body, copied; NULL for none. A patch is applied, by the server's side. `cb`
 * follows, not from within. The writer is not busy. */
void kube_writer_start(struct kube_writer *w,
                       const struct kube_resource *resource,
                       enum kube_action action,
                       enum kube_subresource sub,
                       struct kvs_view name,
                       yyjson_mut_val *object);

#endif
