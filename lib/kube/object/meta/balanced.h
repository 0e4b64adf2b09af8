/* The label of nodes that do not serve LoadBalancer services. */
#ifndef KUBE_META_BALANCED_H
#define KUBE_META_BALANCED_H

#define KUBE_NOT_BALANCED_LABEL "node.kubernetes.io/exclude-from-external-load-balancers"

#endif
