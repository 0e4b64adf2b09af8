/* The pod features that the kubelet's gates allow. Pure; any thread. */
#ifndef KUBE_KUBELET_POD_FEATURES_H
#define KUBE_KUBELET_POD_FEATURES_H

#include "kube/object/json/json.h"
#include "kube/object/schema/gates.h"

/* A gate that is off although the pod needs it; KUBE_GATE_NONE if there is none. */
enum kube_gate kubelet_missing_feature(const struct kube_gates *gates, yyjson_mut_val *pod);

/* Appends the member "declaredFeatures" of the node's status, and a comma. */
void kubelet_write_features(const struct kube_gates *gates, struct buf *to);

/* A field by which the pod refers to an API object, which static pods may not; NULL: none. */
const char *kubelet_api_reference(yyjson_mut_val *pod);

#endif
