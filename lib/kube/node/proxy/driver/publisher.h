/* Writes what other nodes need to know about this one into the annotations of its Node. Loop
 * thread. */
#ifndef KUBE_PROXY_PUBLISHER_H
#define KUBE_PROXY_PUBLISHER_H

#include "base/log.h"
#include "kube/node/proxy/pod_network.h"
#include "kube/storage/client/https.h"

struct publisher_request;

/* The caller sets the first three, which are borrowed, and zeroes the rest. */
struct proxy_publisher {
    struct kube_https *https;
    struct log *log; /* may be NULL */
    const char *node;
    struct publisher_request *request; /* the latest, while it is in flight */
    bool has_warned;
    struct pod_published sent; /* by the latest request */
    uint64_t sent_ms;
    unsigned n_written; /* how often that was written in quick succession */
};

/* Starts a patch, unless the same one is in flight or another writer keeps undoing them. A failure
 * is logged; the caller tries again for as long as the Node differs. */
void proxy_publisher_send(struct proxy_publisher *p,
                          const struct pod_published *published,
                          uint64_t now_ms);

/* A request in flight ends with the connection. */
void proxy_publisher_fini(struct proxy_publisher *p);

#endif
