/* Unix sockets that a confined server listens on. */
#ifndef SERVER_SHARED_SOCKETS_H
#define SERVER_SHARED_SOCKETS_H

/* Calls confine_allow for each Unix socket among `urls`, a list with commas that may be NULL. */
void sockets_allow(const char *urls);

#endif
