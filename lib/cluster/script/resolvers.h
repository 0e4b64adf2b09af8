/* This machine's name servers, as pods and nodes with a loopback of their own can use them. */
#ifndef KEELSON_RESOLVERS_H
#define KEELSON_RESOLVERS_H

#include <stdbool.h>

struct resolvers {
    char text[1024];    /* resolv.conf without the name servers on loopback */
    bool are_reachable; /* it still has one */
    bool has_loopback;  /* /etc/resolv.conf has one on loopback */
};

void resolvers_find(struct resolvers *ret_resolvers);

#endif
