/* What the files of the server share.
 *
 *     port.c ---- a message ----> question.c ---- kube/node/dns/chain.h ----> response
 *       ^                             |
 *       |                             v
 *       `----------------------- forward.c: upstream servers
 *
 * setup.c holds the state built from a Corefile. A reload replaces it, and pending queries finish
 * with the old one. follow.c keeps the cluster's objects, pages.c serves HTTP. */
#ifndef KUBE_DNS_SERVER_INT_H
#define KUBE_DNS_SERVER_INT_H

#include "base/list.h"
#include "kube/storage/client/https.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/dns/chain.h"
#include "kube/node/dns/driver/counts.h"
#include "kube/node/dns/driver/server.h"
#include "loop/loop.h"
#include "loop/stream.h"
#include "loop/udp.h"

struct dns_server;
struct dns_request;
struct dns_dial;

/* --- setup.c ---------------------------------------------------------------------------------- */

/* One of the servers that a `forward` names. */
struct dns_upstream_state {
    struct dns_forwarder *forwarder;
    const struct dns_upstream *to;
    unsigned n_fails; /* consecutive failed health checks */
    bool checking;
    struct loop_timer timer;   /* the next check, or the current one's timeout */
    struct udp_socket *socket; /* a check is under way */
    uint16_t check_id;
    struct dns_upstream_counts counts;
};

struct dns_forwarder {
    struct dns_server *server;
    const struct dns_forward_options *options;
    struct dns_upstream_state *upstreams;
    struct tls_context *tls;
    unsigned n_waiting;
    unsigned turn; /* round robin */
    uint64_t n_rejected;
    uint64_t n_broken; /* times that no upstream was healthy */
};

/* A server block's runtime state, with the driver's additions. */
struct dns_site_state {
    struct dns_site site;
    struct dns_forwarder *forwarders;
    struct dns_counts *counts; /* for each key */
    struct dns_name loop_name; /* len 0: no loop detection */
    unsigned n_looped;
    uint64_t hosts_hash; /* of the file */
    uint64_t hosts_due_ms;
};

struct dns_setup {
    unsigned refs;
    struct dns_config config;
    struct dns_site_state *sites;
    uint64_t hash; /* of the Corefile */
};

KVS_MUST_USE int
setup_new(struct dns_server *s, struct dns_setup **ret_setup, struct kvs_error *error);
void setup_unref(struct dns_setup *setup);
/* Reloads the `hosts` files that have changed. */
void setup_refresh_hosts(struct dns_server *s, struct dns_setup *setup);
/* Reads the Corefile and its imports. `ret_hash` is a hash of all of them. */
KVS_MUST_USE int setup_read_config(const struct dns_server_options *o,
                                   struct dns_config *ret_config,
                                   uint64_t *ret_hash,
                                   struct kvs_error *error);

/* --- port.c ----------------------------------------------------------------------------------- */

struct dns_listener {
    struct list node;
    struct dns_server *server;
    struct dns_place place;
    struct udp_socket *udp;
    struct listener *tcp;
    struct list conns;
    unsigned n_conns;
};

struct dns_conn {
    struct list node;
    struct dns_listener *port;
    struct stream *stream;
    struct buf in;
    struct loop_timer idle;
    struct kube_ip client;
    uint16_t client_port;
};

/* Opens the listen addresses of `c` and closes all others. */
KVS_MUST_USE int
ports_open(struct dns_server *s, const struct dns_config *c, struct kvs_error *error);
void ports_close(struct dns_server *s);
/* Sends a response over TCP. */
void conn_send(struct dns_conn *conn, struct kvs_view message);

/* --- question.c ------------------------------------------------------------------------------- */

/* The client of a query, and where it arrived. */
struct dns_origin {
    struct dns_listener *port;
    struct dns_conn *conn; /* NULL: by UDP, and `peer` is set */
    struct udp_peer peer;
    struct kube_ip client;
    uint16_t client_port;
};

/* A query that is being forwarded. */
struct dns_request {
    struct list node;
    struct dns_server *server;
    struct dns_setup *setup;
    struct dns_site_state *site;       /* the block that forwards it */
    const struct dns_site_state *home; /* the block that received it, at `key` */
    const struct dns_key *key;
    struct dns_origin origin; /* its port is NULL if the client is gone */
    struct dns_ask ask;
    uint64_t began_ns;
    size_t question_bytes;
    uint8_t question[DNS_NAME_MAX + 4];

    /* forward.c */
    struct dns_forwarder *forwarder;
    struct dns_upstream_state *upstream;
    struct udp_socket *udp;
    struct dns_dial *dial;
    struct buf in;
    struct loop_timer timer;
    uint64_t deadline_ms;
    uint64_t asked_ns;
    uint64_t tried; /* a bit for each upstream */
    uint16_t id;
    uint8_t out[DNS_NAME_MAX + 32]; /* the upstream query, length-prefixed */
    size_t out_len;

    uint8_t data[]; /* the response */
};

/* Writes the response to `message` into `to`. 0: there is none, or it is sent later. */
size_t question_answer(struct dns_server *s,
                       const struct dns_origin *origin,
                       struct kvs_view message,
                       uint8_t *to,
                       size_t size);
/* Finalizes and sends the response, and frees the request. */
void request_finish(struct dns_request *r);
void request_free(struct dns_request *r);

/* --- forward.c -------------------------------------------------------------------------------- */

/* Sends the query upstream. request_finish is called now or later. */
void forward_start(struct dns_request *r);
void forward_stop(struct dns_request *r);
void forwarder_fini(struct dns_forwarder *f);
/* Sends this server a probe query that comes back only if the server is its own upstream. */
void forward_find_loops(struct dns_server *s);

/* --- follow.c --------------------------------------------------------------------------------- */

struct dns_follow {
    struct dns_server *server;
    enum dns_kind kind;
    struct kube_reflect *reflect;
};

KVS_MUST_USE int follow_open(struct dns_server *s, struct kvs_error *error);
void follow_close(struct dns_server *s);
bool follow_is_loaded(const struct dns_server *s);

/* --- pages.c ---------------------------------------------------------------------------------- */

struct dns_pages;

KVS_MUST_USE int pages_open(struct dns_server *s, struct kvs_error *error);
void pages_close(struct dns_server *s);

/* --- server.c --------------------------------------------------------------------------------- */

struct dns_server {
    const struct dns_server_options *options;
    struct kvs_error *error;
    struct loop *loop;
    struct log *log;
    const struct clock *clock;
    struct dns_setup *setup;
    struct list ports;
    struct list requests;
    unsigned n_requests;
    struct dns_pages *pages;

    struct dns_cluster cluster;
    struct kube_https *https;
    struct dns_follow follows[DNS_KIND_COUNT];
    struct dns_histogram programming; /* delay until an endpoint change is served */

    struct dns_world world;
    struct kube_ip ips[16];
    uint8_t *answer;      /* DNS_MESSAGE_MAX bytes */
    struct buf log_lines; /* written at the end of the loop iteration */
    struct loop_hook log_hook;
    struct loop_timer start; /* starts serving even if the objects are not loaded */
    struct loop_timer second;
    struct loop_timer reload;
    struct loop_timer lameduck;
    uint64_t n_reload_failures;
    bool serving;
    bool stopping;
    int status;
};

/* Ends the process with an error. */
void server_fail(struct dns_server *s, int code, const char *text);
/* All objects are loaded, for the first time or again. */
void server_on_loaded(struct dns_server *s);

#endif
