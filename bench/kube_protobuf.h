/* Request bodies of kubebench in Kubernetes' protobuf. */
#ifndef BENCH_KUBE_PROTOBUF_H
#define BENCH_KUBE_PROTOBUF_H

#include <stdbool.h>

#include "base/buf.h"

/* Appends the encoded object. False if `json` is not an object of a built-in kind. */
bool kube_protobuf_from_json(struct buf *to, struct kvs_view json);

#endif
