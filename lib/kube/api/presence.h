/* How programs in the cluster find the API servers: the service `kubernetes` in the namespace
 * default, at the first cluster IP, and behind it the address of every server that lives.
 *
 * Each server keeps a key with its address under a short lease of the store
 * (/registry/masterleases/ADDRESS), and writes the endpoints as soon as they are not what the keys
 * say. A server with --peer-* flags has a second key under that lease, below
 * /registry/masterpeers/. Loop thread. */
#ifndef KUBE_PRESENCE_H
#define KUBE_PRESENCE_H

#include "kube/access/admission/address.h"
#include "kube/storage/registry/registry.h"

struct kube_presence;

struct kube_presence_options {
    struct loop *loop;
    struct kube_registry *registry;
    const struct kube_address_ranges *ranges;
    const char *address; /* that others reach this server at; NULL: they cannot */
    uint16_t port;
    uint16_t node_port; /* of the service, when it is created; 0: it has none */
    bool no_endpoints;  /* somebody else keeps them */
    /* For kube_direct_announce, whose text is the value of this server's key. */
    const char *strict_setting;
    uint64_t plugins;
    struct log *log;
    /* Runs once, later, when the first round has ended, however: may be NULL. */
    void (*first)(void *ctx);
    /* Both are copied. `peers` gets the keys of all peers in each round; NULL: this is no peer. */
    const char *peer_address;
    struct kvs_view peer_value;
    void (*peers)(void *ctx, const struct kube_store_list *list);
    void *ctx;
};

/* An address in the primary family of services: `advertised` (may be NULL) if others can use it,
 * else that of its first interface. False: there is none, only the service can be kept. */
bool kube_presence_address(const char *advertised, bool is_six, char ret_text[KUBE_IP_TEXT_MAX]);

/* The registry is ready. Borrows what the options point to. KVS_E_NOMEM. */
KVS_MUST_USE int kube_presence_open(const struct kube_presence_options *options,
                                    struct kube_presence **ret_presence);

/* This server is gone for the others; `cb` runs once, when all is freed. */
void kube_presence_close(struct kube_presence *p, void (*cb)(void *ctx), void *ctx);

#endif
