/* Parses URLs. Error messages are those of Go's net/url, since Kubernetes passes them on to
 * users. */
#ifndef KUBE_URL_H
#define KUBE_URL_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/types.h"

/* Views of the parsed text; absent parts are empty. */
struct kube_url {
    struct kvs_view scheme;
    struct kvs_view user; /* "name:password", if `has_user` */
    struct kvs_view host; /* with its port */
    struct kvs_view path;
    struct kvs_view query;
    struct kvs_view fragment;
    bool has_user;
};

/* False: `why` has the reason, ended by a 0 byte. Borrows `text`. Any thread. */
KVS_MUST_USE bool kube_url_parse(struct kvs_view text, struct kube_url *ret_url, struct buf *why);

#endif
