/* The virtual servers of the mode ipvs: makes the kernel's what a script says (ipvs.c has its
 * form).
 *
 * Connections go on: a server of before is changed, not made anew, and an endpoint that is not
 * wanted any more goes when its last connection has ended. Blocking; any thread, one at a time. */
#ifndef KUBE_PROXY_SERVERS_H
#define KUBE_PROXY_SERVERS_H

#include "kube/node/proxy/driver/virtual.h"
#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

struct servers {
    struct virtual_link link;                   /* opened and closed by the owner */
    const struct proxy_ipvs_settings *settings; /* borrowed */
    struct buf draining; /* struct virtual_server: some of their endpoints are about to go */
};

/* Carries out the lines of the part *servers. KVS_E_INTERNAL, in words in `error`. */
KVS_MUST_USE int
servers_run(struct servers *all, bool is_six, struct kvs_view text, struct kvs_error *error);

/* Endpoints whose last connection has ended go. */
void servers_drain(struct servers *all);

#endif
