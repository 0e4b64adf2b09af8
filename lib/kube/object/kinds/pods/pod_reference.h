/* The API objects that a pod or a persistent volume refers to. Access decisions rest on this, so
 * only the fields that the schema defines as references count: a map key that happens to be called
 * secretName does not. Pure; any thread. */
#ifndef KUBE_POD_REFERENCE_H
#define KUBE_POD_REFERENCE_H

#include "kube/object/json/json.h"

enum pod_reference {
    POD_SECRET,
    POD_CONFIG_MAP,
    POD_TRUST_BUNDLE,
    POD_SIGNER, /* of its certificates */
    POD_CLAIM,  /* includes the claims of generic ephemeral volumes */
    POD_RESOURCE_CLAIM,
    POD_SERVICE_ACCOUNT,
};

/* True if the pod refers to the object `name` in its namespace. */
bool pod_refers_to(yyjson_mut_val *pod, enum pod_reference kind, struct kvs_view name);

/* True if the pod refers to any object of that kind. */
bool pod_refers_to_any(yyjson_mut_val *pod, enum pod_reference kind);

/* True if a node needs that secret to mount the persistent volume. Secrets that only controllers
 * use do not count. */
bool volume_mount_needs_secret(yyjson_mut_val *volume,
                               struct kvs_view namespace,
                               struct kvs_view name);

#endif
