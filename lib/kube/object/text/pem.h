/* PEM texts in API objects, read as Go reads them: damaged blocks and other text are skipped. Pure;
 * any thread. */
#ifndef KUBE_PEM_H
#define KUBE_PEM_H

#include "base/arena.h"
#include "base/buf.h"

/* The caller sets the first two members. */
struct kube_pem {
    struct kvs_view rest;
    struct arena *arena;
    struct kvs_view type;
    struct kvs_view der; /* in the arena */
    bool has_headers;
    bool failed; /* out of memory */
};

/* Moves to the next block. False at the end, or after a failure. */
bool kube_pem_next(struct kube_pem *pem);

void kube_pem_write_certificate(struct buf *to, struct kvs_view der);

#endif
