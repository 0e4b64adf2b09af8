/* Kubelet and kube-proxy of a node take their configuration from the ConfigMaps kubelet-config and
 * kube-proxy in kube-system, as nodes that kubeadm has made:
 *
 *   ConfigMap --fields--> checked by the program --> /var/lib/PROGRAM/config.yaml --> the program
 *                              ^                                  `-- while nobody answers
 *                              `-- what only the node knows
 *
 * They are read whenever the program starts. */
#ifndef KEELSON_NODE_CONFIG_H
#define KEELSON_NODE_CONFIG_H

/* The command `keelson run-configured KUBECONFIG PROGRAM ARGUMENTS...` becomes the
 * program. Returns its exit status if it cannot. */
int node_config_main(int argc, char **argv);

#endif
