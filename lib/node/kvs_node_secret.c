/* What a join secret means for the other options: peer addresses are https, and need no repeating.
 */
#include <inttypes.h>
#include <string.h>

#include "base/error.h"
#include "base/view.h"
#include "node/kvs_node.h"
#include "loop/resolve.h"

static const char *secret_conflict(const struct kvs_node_options *o)
{
    if (o->listen_peer_urls == NULL) {
        return "needs a peer address to listen on";
    }
    if (o->initial_cluster != NULL || o->initial_cluster_existing) {
        return "cannot be combined with --initial-cluster or --initial-cluster-state";
    }
    if (o->peer_tls.cert_file != NULL || o->peer_tls.key_file != NULL ||
        o->peer_tls.trusted_ca_file != NULL || o->peer_tls.client_cert_auth || o->auto_tls.peer ||
        o->peer_client_cert_file != NULL || o->peer_client_key_file != NULL) {
        return "cannot be combined with peer certificates";
    }
    return NULL;
}

/* Rewrites a list as https URLs and leaves out `except`; NULL if none remains. */
static int
secret_urls(struct arena *arena, const char **urls, const char *except, struct kvs_error *ret_error)
{
    struct net_addr addresses[KVS_NODE_LISTENERS_MAX];
    size_t n = 0;
    int err = kvs_node_addresses(*urls, addresses, &n, ret_error);
    BUF(list);

    if (err != 0 || *urls == NULL) {
        return err;
    }
    if (n == 0 || strstr(*urls, "http://") != NULL || strstr(*urls, "unix://") != NULL ||
        strstr(*urls, "unixs://") != NULL) {
        return error_set(ret_error, KVS_E_INVALID,
                         "with a join secret, a peer address is HOST:PORT or https://HOST:PORT, "
                         "not \"%s\"",
                         *urls);
    }
    for (size_t i = 0; i < n; i++) {
        char url[NET_TEXT_MAX];

        addresses[i].tls = true;
        if (strcmp(net_addr_url(&addresses[i], url), except) != 0) {
            buf_printf(&list, "%s%s", list.len > 0 ? "," : "", url);
        }
    }
    *urls = list.len > 0 ? arena_strndup(arena, (const char *)list.data, list.len) : NULL;
    return list.failed || (list.len > 0 && *urls == NULL) ? KVS_E_NOMEM : 0;
}

static bool secret_is_wildcard(const struct net_addr *addr)
{
    return addr->host[strspn(addr->host, "0.:")] == '\0';
}

/* For a node that listens on all addresses. If that fails, the address stays as it is. */
static int secret_find_address(struct kvs_node_options *o, struct arena *arena)
{
    struct net_addr joins[KVS_NODE_LISTENERS_MAX];
    char url[NET_TEXT_MAX];
    struct net_addr own;
    size_t n = 0;

    if (net_addr_parse(o->listen_peer_urls, &own) != 0 || !secret_is_wildcard(&own) ||
        kvs_node_addresses(o->join_urls, joins, &n, NULL) != 0 || n == 0 ||
        net_source_address(&joins[0], own.host) != 0) {
        o->initial_advertise_peer_urls = o->listen_peer_urls;
        return 0;
    }
    (void)net_addr_url(&own, url);
    o->initial_advertise_peer_urls = arena_strndup(arena, url, strlen(url));
    return o->initial_advertise_peer_urls != NULL ? 0 : KVS_E_NOMEM;
}

/* The list stays whole unless it has only the node's own address. */
static int
secret_join_urls(struct kvs_node_options *o, struct arena *arena, struct kvs_error *ret_error)
{
    const char *others = o->join_urls;
    int err = secret_urls(arena, &others, o->initial_advertise_peer_urls, ret_error);

    o->join_urls = others != NULL ? o->join_urls : NULL;
    return err != 0 ? err : secret_urls(arena, &o->join_urls, "", ret_error);
}

static int
secret_own_address(struct kvs_node_options *o, struct arena *arena, struct kvs_error *ret_error)
{
    const char **own = &o->initial_advertise_peer_urls;
    struct net_addr addr;
    bool was_sought = *own == NULL && o->join_urls != NULL;
    int err = *own != NULL ? 0 : secret_find_address(o, arena);

    err = err != 0 ? err : secret_urls(arena, own, "", ret_error);
    if (err == 0 &&
        (net_addr_parse(*own, &addr) != 0 || addr.port == 0 || secret_is_wildcard(&addr))) {
        return error_set(ret_error, KVS_E_INVALID,
                         "other members cannot connect to \"%s\"%s; give this member's one address "
                         "in --initial-advertise-peer-urls",
                         *own,
                         was_sought ? ", and --join-urls does not resolve or has no route" : "");
    }
    return err;
}

int kvs_node_secret_options(struct kvs_node_options *o,
                            struct arena *arena,
                            struct kvs_error *ret_error)
{
    const char *conflict = secret_conflict(o);
    int err;

    if (o->leave_on_stop && o->join_urls == NULL) {
        return error_set(ret_error, KVS_E_INVALID, "--leave-on-stop needs --join-urls");
    }
    if (o->join_secret == NULL) {
        return o->join_urls == NULL
                   ? 0
                   : error_set(ret_error, KVS_E_INVALID, "joining by address needs a join secret");
    }
    if (strlen(o->join_secret) < KVS_NODE_SECRET_BYTES_MIN) {
        return error_set(ret_error, KVS_E_INVALID, "a join secret needs at least %d bytes",
                         KVS_NODE_SECRET_BYTES_MIN);
    }
    if (conflict != NULL) {
        return error_set(ret_error, KVS_E_INVALID, "a join secret %s", conflict);
    }
    err = secret_urls(arena, &o->listen_peer_urls, "", ret_error);
    if (err == 0) {
        err = secret_own_address(o, arena, ret_error);
    }
    if (err == 0) {
        err = secret_join_urls(o, arena, ret_error);
    }
    if (err == 0 && strcmp(o->name, "default") == 0) {
        o->name = o->initial_advertise_peer_urls + strlen("https://");
    }
    o->initial_cluster_existing = o->join_urls != NULL;
    o->peer_access.skip_client_san_verification = true; /* all have the same certificate */
    return err;
}

int kvs_node_secret_check_members(struct kvs_node *k, struct kvs_error *ret_error)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(k->node), &n_members);

    for (size_t i = 0; i < n_members; i++) {
        for (size_t u = 0; u < members[i].n_peer_urls; u++) {
            if (!node_url_is_allowed(k->node, members[i].peer_urls[u])) {
                return error_set(ret_error, KVS_E_INVALID,
                                 "a join secret needs https peer URLs, and member %" PRIx64
                                 " has another; update it or, if it is the only member, start "
                                 "once with --force-new-cluster",
                                 members[i].id);
            }
        }
    }
    return 0;
}
