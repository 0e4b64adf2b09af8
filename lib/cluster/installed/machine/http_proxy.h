/* The HTTP proxy through which this machine pulls images: its settings httpProxy, httpsProxy and
 * noProxy. containerd and backups use them. No message contains a password. Scratch memory. */
#ifndef CLUSTER_INSTALLED_HTTP_PROXY_H
#define CLUSTER_INSTALLED_HTTP_PROXY_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"

bool http_proxy_check_url(const char *key, yyjson_mut_val *value);
bool http_proxy_check_list(const char *key, yyjson_mut_val *value);

/* Sets them in `machine`, and prints changes. A setting that is not in `given` comes from the
 * environment, unless the last command had the same variables. */
bool http_proxy_place(struct host *h, const struct given *given);
/* Lines of NAME=VALUE; NULL if there is no proxy. */
const char *http_proxy_variables(const struct host *h);

#endif
