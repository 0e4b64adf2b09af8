/* --extra-config: the user's flags for the components of a local cluster. A list holds items of the
 * form COMPONENT.FLAG=VALUE, with "store" for "etcd". */
#ifndef KEELSON_EXTRA_CONFIG_H
#define KEELSON_EXTRA_CONFIG_H

#include "cluster/local/cluster.h"

/* Sets `c->extra_config`, for a settled cluster: the saved items, with those replaced or removed
 * that the command line names. False after printing what is wrong. */
bool extra_config_settle(struct cluster *c);

/* Lets each program parse its flags, and passes on its warnings. False after printing its error. */
bool extra_config_check(const struct cluster *c);

/* A list in the form of plan/user_flags.h. */
yyjson_mut_val *extra_config_flags(const struct flag_list *list);

/* Lines for a start that has failed, with the flags that may be the reason; "" if there are none.
 */
const char *extra_config_hint(const struct cluster *c);

#endif
