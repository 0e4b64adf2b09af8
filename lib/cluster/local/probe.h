/* One request to a server, in a child process: that can enter another network namespace, and many
 * can wait at the same time. */
#ifndef KEELSON_PROBE_H
#define KEELSON_PROBE_H

#include <sys/types.h>

#include "kvstore/types.h"

enum probe_kind {
    PROBE_HTTP,    /* GET `path` over HTTP/2 returns 200 */
    PROBE_GRPC,    /* the method `path` accepts an empty request */
    PROBE_CONNECT, /* a TCP connection to an IPv4 address is accepted */
};

struct probe {
    enum probe_kind kind;
    const char *url; /* as net_addr_parse reads it; the server's certificate is not verified */
    const char *path;
    const char *identity; /* for https: the path of a .crt and a .key file, without these endings */
    pid_t network;        /* a process in the network namespace to use; 0: ours */
    unsigned timeout_ms;
    /* Optional. Runs in the child after a success; probe_finish puts its short text in `summary`.
     */
    const char *(*summarize)(struct kvs_view body);
    const char *summary;

    pid_t child; /* private */
    int output;
};

void probe_start(struct probe *p);

/* Waits for it. Returns what went wrong, or NULL. */
const char *probe_finish(struct probe *p);

#endif
