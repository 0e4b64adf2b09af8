/* Where a node of a local cluster keeps its files. */
#ifndef KEELSON_NODE_PATHS_H
#define KEELSON_NODE_PATHS_H

#define NODE_CONTAINERD "/var/lib/containerd/config.toml"
#define NODE_REGISTRIES "/run/keelson/registries" /* from the setting `registries` */
#define NODE_COMMANDS   "/run/keelson/bin"
#define NODE_STATE      "/run/keelson/state" /* what runs, for `keelson status` */
#define NODE_PINNED     "/run/keelson/pinned-images"

#define NODE_FOLDER_KUBELET "/var/lib/kubelet"
#define NODE_FOLDER_PROXY   "/var/lib/kube-proxy"
#define NODE_CONFIG_KUBELET NODE_FOLDER_KUBELET "/config.yaml"
#define NODE_CONFIG_PROXY   NODE_FOLDER_PROXY "/config.yaml"
/* What only the node knows, or has in place of Kubernetes' defaults. */
#define NODE_OWN_KUBELET "/run/keelson/kubelet.yaml"
#define NODE_OWN_PROXY   "/run/keelson/kube-proxy.yaml"

#endif
