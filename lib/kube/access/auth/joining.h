/* The join tokens of an installed cluster. They get no certificate for a Node that exists, unless a
 * Role in kube-system has this rule for them:
 *
 *     {apiGroups: [keelson.io], resources: [nodes], verbs: [become], resourceNames: [NODE/MACHINE]}
 *
 * MACHINE is the Node's annotation, or empty. The permission thus ends when another machine has
 * become that node. */
#ifndef KUBE_AUTH_JOINING_H
#define KUBE_AUTH_JOINING_H

#define KUBE_JOINING_USERS     "system:bootstrappers:keelson"
#define KUBE_JOINING_MACHINE   "keelson.io/machine"
#define KUBE_JOINING_API_GROUP "keelson.io"
#define KUBE_JOINING_VERB      "become"

/* A format that takes the node's name three times. */
#define KUBE_JOINING_REFUSAL                                                                       \
    "the cluster already has a node named %s, and this token may not become it. If this machine "  \
    "is that worker or replaces it, run keelson token create --allow-node %s on a server. "        \
    "Otherwise choose another --name, or run keelson remove %s on a server"

#endif
