/* The address behind host.keelson.internal: where pods and nodes reach this machine. */
#ifndef KEELSON_HOST_ADDRESS_H
#define KEELSON_HOST_ADDRESS_H

#include "cluster/local/cluster.h"

/* That on the bridge; for a rootless cluster the one that host_address_note has found. */
const char *host_address(const struct cluster *c);

/* The bridge of a rootless cluster is in a separate network namespace. Before entering it, this
 * notes an address of the machine in `saved.config`, as hostAddress. */
void host_address_note(const struct cluster *c);

#endif
