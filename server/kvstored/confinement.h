/* What a member may still open after its start. */
#ifndef KVSTORED_CONFINEMENT_H
#define KVSTORED_CONFINEMENT_H

#include "kvstore/node.h"

/* Calls confine_self for a member with these options. Errors as there. */
KVS_MUST_USE int confinement_of_member(const struct kvs_node_options *o, struct kvs_error *error);

#endif
