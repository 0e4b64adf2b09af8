/* --runtime-config: which built-in APIs are served. */
#ifndef APISERVER_RUNTIME_CONFIG_H
#define APISERVER_RUNTIME_CONFIG_H

#include <stdbool.h>

#include "kube/object/schema/gates.h"
#include "kvstore/err.h"

/* Sets `hidden`, which has kube_resource_count() items that are false, as `text` says. Warns on
 * standard error if alpha or beta APIs are asked for that can be done without. KVS_E_INVALID, in
 * words in `error`. */
KVS_MUST_USE int runtime_config_read(const char *text,
                                     const struct kube_gates *gates,
                                     bool *hidden,
                                     struct kvs_error *error);

#endif
