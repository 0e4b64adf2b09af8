/* The virtual address of the API. Of the servers whose API server works, the holder of the Lease
 * kube-system/keelson-vip has the address on its interface. */
#ifndef KEELSON_HOST_VIP_H
#define KEELSON_HOST_VIP_H

#include <stdbool.h>

/* Runs until SIGTERM, and then hands the address over. */
bool vip_run(void);

#endif
