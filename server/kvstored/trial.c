/* libkvstore has no public call that only checks, so this calls the node's own steps. */
#include "trial.h"

#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "config_flags.h"
#include "node/kvs_node.h"

/* A node without a data directory cannot open, and says so after it has checked its limits. */
static int check_limits(struct kvs_node_options options, struct kvs_error *error)
{
    struct kvs_node *node;
    int err;

    options.data_dir = NULL;
    err = kvs_node_open(&options, &node, error);
    return err == KVS_E_INVALID && strcmp(error->msg, "no data directory given") == 0 ? 0 : err;
}

/* To a node, an empty text is not given. Only its token may be empty. */
static void drop_empty_texts(struct config *c)
{
    struct config_table t;

    config_table_init(&t, c);
    for (size_t i = 0; i < t.n; i++) {
        const char **text = t.flags[i].target;

        if (t.flags[i].type == FLAG_STRING && text != &c->node.initial_cluster_token &&
            *text != NULL && **text == '\0') {
            *text = NULL;
        }
    }
}

static int check_urls(const char *urls, bool has_tls, const char *needs, struct kvs_error *error)
{
    struct net_addr addresses[KVS_NODE_LISTENERS_MAX];
    char url[NET_TEXT_MAX];
    size_t n = 0;
    int err = kvs_node_addresses(urls, addresses, &n, error);

    for (size_t i = 0; err == 0 && i < n; i++) {
        if (addresses[i].tls && !has_tls) {
            err = error_set(error, KVS_E_INVALID, "%s must be provided for secure url %s", needs,
                            net_addr_url(&addresses[i], url));
        }
    }
    return err;
}

static int check_ports(struct kvs_node *k, struct kvs_error *error)
{
    const struct kvs_node_options given = k->options;
    const char *const urls[] = {given.listen_client_urls, given.listen_client_http_urls,
                                given.listen_metrics_urls};
    int err;

    /* Self-signed certificates would be written to the data directory. */
    k->options.auto_tls.client = k->options.auto_tls.peer = false;
    err = kvs_node_load_tls(k, error);
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(urls); i++) {
        err = check_urls(urls[i],
                         k->client_tls != NULL ||
                             (given.auto_tls.client && given.client_tls.key_file == NULL),
                         "client TLS key/cert (--cert-file, --key-file)", error);
    }
    return err != 0 ? err
                    : check_urls(given.listen_peer_urls,
                                 k->peer_server_tls != NULL ||
                                     (given.auto_tls.peer && given.peer_tls.key_file == NULL),
                                 "peer TLS key/cert (--peer-cert-file, --peer-key-file)", error);
}

/* A member that has a log, its own or etcd's, ignores --initial-cluster. */
static bool founds_cluster(const struct kvs_node_options *o)
{
    char wal[KVS_NODE_PATH_MAX];
    char member[KVS_NODE_PATH_MAX];

    (void)path_format(wal, sizeof wal, "%s/wal", o->data_dir);
    (void)path_format(member, sizeof member, "%s/member", o->data_dir);
    return !o->initial_cluster_existing && access(member, F_OK) != 0 &&
           !wal_exists(disk_posix(), o->wal_dir != NULL ? o->wal_dir : wal);
}

int trial_run(struct config *c, struct kvs_error *error)
{
    static struct kvs_node k; /* What it holds lasts until the process exits. */
    struct kvs_node_options *o = &k.options;
    struct node_config config;
    int err = check_limits(c->node, error);

    drop_empty_texts(c);
    *o = c->node;
    arena_init(&k.arena, 0);
    err = err != 0 ? err : kvs_node_secret_options(o, &k.arena, error);
    err = err != 0 ? err : check_ports(&k, error);
    err = err != 0 ? err : kvs_node_load_jwt(&k, error);
    err = err != 0 ? err : kvs_node_advertised(&k, error);
    err = err != 0 ? err : kvs_node_config(&k, o->data_dir, &config, error);
    if (err == 0 && founds_cluster(o)) {
        err = kvs_node_first_members(o, &k.arena, &k.cluster, &k.member_id, error);
    }
    return err;
}
