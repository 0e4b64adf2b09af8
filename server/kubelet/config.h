/* The fields of a KubeletConfiguration, up to Kubernetes 1.32: what this kubelet does with each.
 * Any thread. */
#ifndef KUBELET_CONFIG_H
#define KUBELET_CONFIG_H

#include "base/buf.h"
#include "kube/object/json/json.h"

/* Appends a line to `warnings` for each field that will have no effect. KVS_E_INVALID: a field that
 * does not exist, one that asks for what this kubelet cannot do, or a guard with a value of the
 * wrong type; `why` names it. Those who use a field check the range of its value. */
KVS_MUST_USE int
kubelet_config_check(yyjson_mut_val *config, struct buf *warnings, struct buf *why);

#endif
