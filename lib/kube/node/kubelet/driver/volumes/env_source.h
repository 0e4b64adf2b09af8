/* Reads the file of a fileKeyRef from an emptyDir volume. */
#ifndef KUBELET_ENV_SOURCE_H
#define KUBELET_ENV_SOURCE_H

#include "kube/object/json/json.h"

/* The `read_file` of struct kubelet_environment_needs; `pod` is a struct pod. */
KVS_MUST_USE int
env_source_read(void *pod, yyjson_mut_val *reference, struct buf *to, struct buf *why);

#endif
