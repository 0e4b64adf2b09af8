/* The secrets, config maps and claims that a pod names. Pure; any thread. */
#ifndef KUBE_AUTH_POD_REFERENCE_H
#define KUBE_AUTH_POD_REFERENCE_H

#include "kube/json/json.h"

/* What objects pods refer to. */
enum pod_reference {
    POD_SECRET,
    POD_CONFIG_MAP,
    POD_CLAIM,
};

/* Does the pod's specification name this object anywhere: in volumes, environments, for pulling? */
bool pod_refers_to(yyjson_mut_val *spec, enum pod_reference kind, struct kvs_view name);

#endif
