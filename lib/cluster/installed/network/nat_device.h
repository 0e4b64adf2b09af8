/* The TUN device of the tunnel. It outlives the process that reads it, so that its addresses and
 * routes, and the connections through it, survive a restart. */
#ifndef CLUSTER_INSTALLED_NAT_DEVICE_H
#define CLUSTER_INSTALLED_NAT_DEVICE_H

#include <stdbool.h>

/* Whether the kernel can create such a device. */
bool nat_device_check(void);
/* Creates it if needed. Returns a descriptor that does not block, or -1 with the error printed. */
int nat_device_open(void);
/* No process may have it open. An absent device is no error. */
bool nat_device_remove(void);

#endif
