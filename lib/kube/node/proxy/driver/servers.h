/* Applies a script to the virtual servers of the ipvs mode; ../ipvs.c describes the format.
 *
 * Connections survive: an existing server is updated in place, and an unwanted endpoint is removed
 * after its last connection has closed. Blocking; any thread, one at a time. */
#ifndef KUBE_PROXY_SERVERS_H
#define KUBE_PROXY_SERVERS_H

#include "kube/node/proxy/driver/virtual.h"
#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

struct servers {
    struct virtual_link link;                   /* opened and closed by the owner */
    const struct proxy_ipvs_settings *settings; /* borrowed */
    struct buf draining; /* struct virtual_server: those with draining endpoints */
};

/* Runs the lines of the *servers part. KVS_E_INTERNAL, with a message in `error`. */
KVS_MUST_USE int
servers_run(struct servers *all, bool is_six, struct kvs_view text, struct kvs_error *error);

/* Removes draining endpoints whose last connection has closed. */
void servers_drain(struct servers *all);

#endif
