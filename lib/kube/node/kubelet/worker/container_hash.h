/* The annotation io.kubernetes.container.hash, by which a kubelet sees that a running container no
 * longer matches its definition. Pure; any thread. */
#ifndef KUBE_KUBELET_CONTAINER_HASH_H
#define KUBE_KUBELET_CONTAINER_HASH_H

#include "kube/object/json/json.h"

enum { KUBELET_HASH_BYTES = 9 };

/* The value that Kubernetes writes since 1.31, so that either kubelet keeps the other's
 * containers. */
void kubelet_container_hash(yyjson_mut_val *container, char ret_hash[KUBELET_HASH_BYTES]);

/* Also true for the value that our earlier releases wrote. */
bool kubelet_container_has_hash(yyjson_mut_val *container, const char *hash);

/* The hash that Kubernetes takes of the dump of a Go value. */
uint32_t kubelet_dump_hash(const char *dump);

#endif
