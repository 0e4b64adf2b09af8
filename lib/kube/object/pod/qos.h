/* A pod's quality of service class, which decides how its node treats it when resources are
 * short. */
#ifndef KUBE_QOS_H
#define KUBE_QOS_H

#include "kube/object/json/json.h"

/* "Guaranteed", "Burstable" or "BestEffort", static. `skips_empty`: an empty spec.resources does
 * not count, as with the gate PodLevelResourcesFixKubeletQOSClass. Any thread. */
const char *kube_pod_qos(yyjson_mut_val *spec, bool skips_empty);

#endif
