/* Claims on what the clusters of a machine compete for: ports, and the numbers of networks.
 *
 * A claim is an abstract Unix socket. Like a port or a bridge it belongs to one network namespace,
 * all users see it, and the kernel releases it when the last process that holds it has ended. */
#ifndef KEELSON_CLAIM_H
#define KEELSON_CLAIM_H

/* Returns a descriptor, which holds the claim until it is closed; a fork shares it, and exec closes
 * it. -1, with errno EADDRINUSE if another process has the claim. */
int claim_take(const char *kind, unsigned number);

#endif
