/* How the programs of an installed cluster recognize a node behind NAT, and reach it. */
#ifndef KUBE_META_BEHIND_NAT_H
#define KUBE_META_BEHIND_NAT_H

/* Such a node's InternalIP is the address of its pods' gateway; the annotation has its own. */
#define NAT_LABEL      "keelson.io/behind-nat"
#define NAT_ANNOTATION "keelson.io/private-address"
#define NAT_DEVICE     "keelson-nat"
/* Where the API server tells a client from which address its request came. */
#define NAT_ECHO_PATH "/keelson/client-address"

#endif
