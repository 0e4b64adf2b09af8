/* A ttrpc connection over a Unix socket, from either end. */
#ifndef SHIM_LINK_H
#define SHIM_LINK_H

#include <sys/un.h>

#include "poller.h"
#include "wire.h"

struct link {
    struct watch watch;
    struct buf in;
    struct buf out;
    void (*received)(struct link *l, const struct wire_frame *frame);
    void (*closed)(struct link *l); /* it may free the link */
};

/* False with errno if `path` is too long. It cannot name an abstract socket, which containers on
 * the host's network could reach. */
KVS_MUST_USE bool link_address(const char *path, struct sockaddr_un *ret_address);
/* Each returns a non-blocking socket, or -1 with errno. Only root can connect to a listener. */
int link_connect(const char *path);
int link_listen(const char *path);

/* Takes over `fd`. The callbacks must be set. */
void link_open(struct link *l, int fd);
void link_send(struct link *l, const struct wire_frame *frame);
/* Ends the connection. `closed` runs later. */
void link_end(struct link *l);

#endif
