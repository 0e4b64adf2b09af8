/* The file of --tracing-config-file. At start-up. */
#ifndef APISERVER_TRACING_FILE_H
#define APISERVER_TRACING_FILE_H

#include "kube/api/api.h"

/* Without a path, tracing stays off. Errors are described in `error`. */
KVS_MUST_USE int
tracing_file_read(const char *path, struct kube_tracing_options *to, struct kvs_error *error);

#endif
