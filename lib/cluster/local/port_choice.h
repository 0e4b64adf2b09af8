/* The ports of the control plane: those that the user has given, now or to an earlier start; else
 * those of the last start, the usual ones, or any free ones. */
#ifndef KEELSON_PORT_CHOICE_H
#define KEELSON_PORT_CHOICE_H

#include "cluster/local/cluster.h"

/* Sets `port` and `store_port` in `c->options`. No other cluster chooses them while this process or
 * a fork of it lives. KVS_E_INVALID, in words in `error`. */
KVS_MUST_USE int port_choice_settle(struct cluster *c, struct kvs_error *error);

#endif
