/* Files and ports of a machine that belongs to an installed cluster. */
#ifndef KEELSON_HOST_PATHS_H
#define KEELSON_HOST_PATHS_H

#define HOST_ETC           "/etc/keelson"
#define HOST_CONFIG        HOST_ETC "/config.yaml"  /* the user's; never written */
#define HOST_MANIFESTS     HOST_ETC "/manifests"    /* the user's */
#define HOST_DROP_INS      HOST_ETC "/containerd.d" /* the user's */
#define HOST_ADMIN         HOST_ETC "/admin.conf"
#define BACKUP_CREDENTIALS HOST_ETC "/s3-credentials"

#define HOST_DATA          "/var/lib/keelson"
#define HOST_MACHINE       HOST_DATA "/machine.json"
#define HOST_CLUSTER       HOST_DATA "/cluster.json"
#define HOST_PKI           HOST_DATA "/pki"
#define HOST_KEYS          HOST_PKI "/keys.json"
#define HOST_PROXY_PAIR    HOST_PKI "/proxy.pem"
#define HOST_EXTERNAL_CA   HOST_PKI "/external-store-ca.crt"
#define HOST_EXTERNAL_PAIR HOST_PKI "/external-store.pem"
#define HOST_STORE         HOST_DATA "/store"
#define HOST_HISTORY       HOST_DATA "/history"
#define HOST_BACKUPS       HOST_DATA "/backups"
#define HOST_DOWNLOADS     HOST_DATA "/downloads"  /* the API server offers them to machines */
#define HOST_IMAGES        HOST_DATA "/images"     /* the user's */
#define HOST_OLD_IMAGES    HOST_DATA "/old-images" /* of k3s, until they are imported */
#define HOST_CONTAINERD    HOST_DATA "/containerd"
#define HOST_PROGRAMS      HOST_DATA "/programs"
#define HOST_CURRENT       HOST_PROGRAMS "/current" /* bin, lib, libexec and share */
#define HOST_GENERATED     HOST_DATA "/generated"   /* derived from the settings */
#define HOST_CNI           HOST_GENERATED "/cni"
#define HOST_CNI_FILE      "/10-pods.conflist" /* in either folder of configurations */
#define HOST_REGISTRIES    HOST_GENERATED "/registries"
#define HOST_PINNED        HOST_GENERATED "/pinned-images"
#define HOST_PROXY_ENV     HOST_GENERATED "/http-proxy.env"
#define HOST_NODE_CONF     HOST_GENERATED "/node.conf"
#define HOST_PROXY_CONF    HOST_GENERATED "/proxy.conf"
#define HOST_MASTER_CONF   HOST_GENERATED "/master.conf" /* for our own commands on servers */
#define HOST_SHIM          HOST_GENERATED "/containerd-shim-keelson-v1"
#define HOST_STORE_CRL     HOST_GENERATED "/store.crl"
#define HOST_STORE_CONF    HOST_GENERATED "/store.conf"

#define HOST_PROXY_STAMP  HOST_GENERATED "/stamps/kube-proxy" /* exists once it has run */
#define HOST_RUNTIME_CONF HOST_GENERATED "/containerd.toml"

#define USUAL_CNI_BIN  "/opt/cni/bin"
#define USUAL_CNI_CONF "/etc/cni/net.d"

#define HOST_RUN      "/run/keelson"
#define HOST_SOCKET   HOST_RUN "/containerd.sock"
#define HOST_PROBLEMS HOST_RUN "/problems" /* errors of the agent's last sync */
#define HOST_LOGS     "/var/log/keelson"
#define HOST_KUBELET  "/var/lib/kubelet"
#define HOST_VOLUMES  HOST_KUBELET "/provisioned"
#define HOST_UNITS    "/etc/systemd/system"

#define HOST_API_PORT      "6443"
#define HOST_BALANCER_PORT "6444"
#define HOST_STORE_PORT    "2379"
#define HOST_PEER_PORT     "2380"

#define HOST_LOCAL_API "https://127.0.0.1:" HOST_API_PORT

#endif
