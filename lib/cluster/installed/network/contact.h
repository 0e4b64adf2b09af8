/* The first contact of a joining machine with a server. */
#ifndef KEELSON_HOST_CONTACT_H
#define KEELSON_HOST_CONTACT_H

#include "cluster/installed/state/state.h"
#include "cluster/installed/state/token_text.h"
#include "cluster/script/api.h"

/* For a connection that opens, and then stalls. */
#define CONTACT_MTU_HINT                                                                           \
    "If the network drops large packets, run keelson init --mtu 1280 on a server"

/* Resolves "HOST", "HOST:PORT" or an https URL to "ADDRESS:PORT", with IPv6 in brackets. */
const char *contact_resolve(const char *server);
/* Whether it has one of those forms. Asks no name server. */
bool contact_check_syntax(const char *server);
/* Finds the CA that the token pins, and opens a client that verifies the server with it and
 * authenticates with the token. Writes no file. */
struct api *contact_open(const char *contact, const struct token *token);

/* Whether the machine will find the cluster again once it has forgotten its contact, and knows only
 * the addresses in the cluster's settings. */
bool contact_check_lasting(const struct host *h);

#endif
