/* The process that forwards one port of `keelson start --ports` to the first node. */
#ifndef KEELSON_PORT_FORWARD_H
#define KEELSON_PORT_FORWARD_H

#include <netinet/in.h>

/* The command `keelson run-port ADDRESS:HOSTPORT:NODEPORT NODE-ADDRESS`. Only
 * returns after an error, with the exit status. */
int port_forward_main(int argc, char **argv);

/* Passes each connection of the non-blocking `listener` on to `node`. */
_Noreturn void port_forward_run(int listener, const struct sockaddr_in *node);

/* The command `keelson run-registries DIR node|machine|beside`: one end of loopback.h. `beside` is
 * the machine's end for a rootless cluster. Only returns, with an exit status, if it cannot listen.
 */
int port_forward_registries_main(int argc, char **argv);

#endif
