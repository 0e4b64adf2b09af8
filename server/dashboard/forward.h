/* Streams a response of another server to the page, as fast as that reads it. */
#ifndef KEELSON_DASHBOARD_FORWARD_H
#define KEELSON_DASHBOARD_FORWARD_H

#include "dashboard.h"

/* Both take over the call. */
void forward_to_api(struct dashboard *d, struct rpc_call *call, struct kvs_view path);
/* `request` starts a watch of the store. The response goes through changes.h. */
void forward_changes(struct dashboard *d,
                     struct rpc_call *call,
                     const struct net_addr *member,
                     struct kvs_view request);

#endif
