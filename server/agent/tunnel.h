/* Carries the IP packets from and to nodes behind NAT (cluster/installed/network/nat.h). Every
 * worker, also one that is not behind NAT, keeps a TLS connection to every server:
 *
 *     device --- worker ---TLS---> server <---TLS--- worker --- device
 *                                    `--- device
 *
 * kube-proxy gives the device its addresses and routes. This process reads its settings and keys
 * once, and gives up root's rights before it reads from the network. */
#ifndef KEELSON_HOST_TUNNEL_H
#define KEELSON_HOST_TUNNEL_H

#include <stdbool.h>

/* Returns only after an error. */
bool tunnel_run(void);

#endif
