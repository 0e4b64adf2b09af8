/* What kube-proxy writes and runs. shared/named_files.h allows what it reads. */
#ifndef PROXY_CONFINEMENT_H
#define PROXY_CONFINEMENT_H

#include "kube/node/proxy/driver/process.h"

/* Errors as confine_self. */
KVS_MUST_USE int proxy_confine(const struct proxy_process_options *o, struct kvs_error *error);

#endif
