/* A client whose certificate has the organization "kvstore:read:PREFIX,PREFIX,..." may only read
 * keys with these prefixes. That needs no stored state, and applies on top of users and roles. */
#ifndef NODE_SERVICE_READER_H
#define NODE_SERVICE_READER_H

#include "rpc/rpc_server.h"

/* The list of prefixes, which lives as long as the connection; NULL for any other client. */
const char *service_reader_of(const struct rpc_call *call);
bool service_reader_may_call(const char *path);
/* Whether the key or range is within one of the prefixes. */
bool service_reader_may_read(const char *prefixes, struct kvs_view key, struct kvs_view range_end);

#endif
