/* The parts of a URL, and why a text is none: as Go's net/url says it, since Kubernetes passes
 * those texts on to users. */
#ifndef KUBE_URL_H
#define KUBE_URL_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/types.h"

/* Views of the text that was parsed; what is not there is empty. */
struct kube_url {
    struct kvs_view scheme;
    struct kvs_view user; /* "name:password", of `has_user` */
    struct kvs_view host; /* with its port */
    struct kvs_view path;
    struct kvs_view query;
    struct kvs_view fragment;
    bool has_user;
};

/* False: `why` has the reason, ended by a 0 byte. Borrows `text`. Any thread. */
KVS_MUST_USE bool kube_url_parse(struct kvs_view text, struct kube_url *ret_url, struct buf *why);

#endif
