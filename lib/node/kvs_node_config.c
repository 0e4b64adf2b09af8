/* What the options say, as the parts of a node want to hear it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auth/password.h"
#include "base/duration.h"
#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "loop/tls_secret.h"
#include "node/kvs_node.h"

#define CONFIG_TICK_MS_MAX  100
#define CONFIG_TOKEN_TTL_MS 300000
#define CONFIG_QUOTA_BYTES  (INT64_C(2) * 1024 * 1024 * 1024)

/* As in etcd, a CA is enough to have everybody show a certificate. */
static struct tls_options config_tls(const struct kvs_tls_files *files,
                                     const struct kvs_tls_access *access)
{
    return (struct tls_options){
        .cert_file = files->cert_file,
        .key_file = files->key_file,
        .ca_file = files->trusted_ca_file,
        .crl_file = access->crl_file,
        .allowed_cn = access->allowed_cn,
        .allowed_hostname = access->allowed_hostname,
        .require_peer_cert = files->client_cert_auth || files->trusted_ca_file != NULL,
    };
}

/* Whoever says which certificates are good means that one has to be shown. */
static int
config_check_guards(const struct tls_options *o, const char *flags, struct kvs_error *ret_error)
{
    bool guarded = o->crl_file != NULL || o->allowed_cn != NULL || o->allowed_hostname != NULL;

    return !guarded || o->require_peer_cert
               ? 0
               : error_set(ret_error, KVS_E_INVALID,
                           "allowed names and revocation lists have no effect without %s", flags);
}

static int
config_tls_version(const char *text, enum tls_version *ret_version, struct kvs_error *ret_error)
{
    if (text == NULL) {
        *ret_version = TLS_VERSION_DEFAULT;
    } else if (strcmp(text, "TLS1.2") == 0) {
        *ret_version = TLS_VERSION_1_2;
    } else if (strcmp(text, "TLS1.3") == 0) {
        *ret_version = TLS_VERSION_1_3;
    } else {
        return error_set(ret_error, KVS_E_INVALID,
                         "unexpected TLS version \"%s\" (must be TLS1.2 or TLS1.3)", text);
    }
    return 0;
}

static int config_tls_limits(const struct kvs_tls_limits *limits,
                             struct tls_options *o,
                             struct kvs_error *ret_error)
{
    int err = config_tls_version(limits->min_version, &o->min_version, ret_error);

    o->cipher_suites = limits->cipher_suites;
    if (err == 0) {
        err = config_tls_version(limits->max_version, &o->max_version, ret_error);
    }
    if (err == 0 && o->max_version != TLS_VERSION_DEFAULT && o->min_version > o->max_version) {
        return error_set(ret_error, KVS_E_INVALID, "the minimum TLS version is above the maximum");
    }
    return err;
}

/* Where etcd keeps them, too, and good for the hosts that are listened on. */
static int config_self_signed(const struct kvs_node *k,
                              const char *name,
                              const char *urls,
                              struct tls_self_signed *ret_files,
                              struct kvs_error *ret_error)
{
    struct net_addr hosts[KVS_NODE_LISTENERS_MAX];
    unsigned years = k->options.auto_tls.years != 0 ? k->options.auto_tls.years : 1;
    char dir[SELF_SIGNED_PATH_MAX];
    size_t n = 0;
    int err = kvs_node_addresses(urls, hosts, &n, ret_error);

    if (!path_format(dir, sizeof dir, "%s/fixtures/%s", k->options.data_dir, name)) {
        return error_errno(ret_error, dir);
    }
    return err != 0 ? err : tls_self_signed(dir, hosts, n, years, ret_files, ret_error);
}

static int config_load_client_tls(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct kvs_node_options *o = &k->options;
    struct tls_options tls = config_tls(&o->client_tls, &o->client_access);
    struct tls_self_signed self;
    int err = config_check_guards(&tls, "--trusted-ca-file or --client-cert-auth", ret_error);

    if (err == 0) {
        err = config_tls_limits(&o->tls_limits, &tls, ret_error);
    }
    if (err == 0 && tls.cert_file == NULL && tls.key_file == NULL && o->auto_tls.client) {
        err = config_self_signed(k, "client", o->listen_client_urls, &self, ret_error);
        tls.cert_file = self.cert;
        tls.key_file = self.key;
    }
    return err != 0 || tls.cert_file == NULL
               ? err
               : tls_context_new_server(&tls, &k->client_tls, ret_error);
}

/* What this member shows to others when it connects to them. */
static void config_show_as_client(const struct kvs_node_options *o, struct tls_options *tls)
{
    if (o->peer_client_cert_file != NULL) {
        tls->cert_file = o->peer_client_cert_file;
        tls->key_file = o->peer_client_key_file;
    }
}

static int config_load_peer_tls(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct kvs_node_options *o = &k->options;
    struct tls_options tls = config_tls(&o->peer_tls, &o->peer_access);
    struct tls_self_signed self;
    int err =
        config_check_guards(&tls, "--peer-trusted-ca-file or --peer-client-cert-auth", ret_error);

    if (err == 0) {
        err = config_tls_limits(&o->tls_limits, &tls, ret_error);
    }
    if (err == 0 && o->join_secret != NULL) {
        return tls_secret_contexts(o->join_secret, &tls, &k->peer_server_tls, &k->peer_client_tls,
                                   ret_error);
    }
    if (err == 0 && tls.cert_file == NULL && tls.key_file == NULL && o->auto_tls.peer) {
        err = config_self_signed(k, "peer", o->listen_peer_urls, &self, ret_error);
        tls.cert_file = self.cert;
        tls.key_file = self.key;
        tls.insecure_skip_verify = true; /* nobody has signed the others', either */
    }
    if (err != 0 || tls.cert_file == NULL) {
        return err;
    }
    err = tls_context_new_server(&tls, &k->peer_server_tls, ret_error);
    config_show_as_client(o, &tls);
    return err != 0 ? err : tls_context_new_client(&tls, &k->peer_client_tls, ret_error);
}

int kvs_node_load_tls(struct kvs_node *k, struct kvs_error *ret_error)
{
    int err = config_load_client_tls(k, ret_error);

    return err != 0 ? err : config_load_peer_tls(k, ret_error);
}

/* Parses a comma-separated list of URLs into addresses. */
int kvs_node_addresses(const char *urls,
                       struct net_addr *addresses,
                       size_t *ret_n,
                       struct kvs_error *ret_error)
{
    const char *rest = urls;
    struct kvs_view url;
    size_t n = 0;

    while (rest != NULL && view_next_item(&rest, &url)) {
        char one[NET_TEXT_MAX];

        if (n == KVS_NODE_LISTENERS_MAX || url.len >= sizeof one) {
            return error_set(ret_error, KVS_E_ADDRESS, "too many or too long URLs: %s", urls);
        }
        memcpy(one, url.data, url.len);
        one[url.len] = '\0';
        if (net_addr_parse(one, &addresses[n++]) != 0) {
            return error_set(ret_error, KVS_E_ADDRESS, "bad URL \"%s\": expected a host and a port",
                             one);
        }
    }
    *ret_n = n;
    return 0;
}

int kvs_node_advertised(struct kvs_node *k, struct kvs_error *ret_error)
{
    if (k->options.advertise_client_urls == NULL) {
        return 0;
    }
    if (ident_parse_urls(k->options.advertise_client_urls, &k->arena, &k->advertised,
                         &k->n_advertised) != 0) {
        return error_set(ret_error, KVS_E_INVALID, "bad --advertise-client-urls");
    }
    return 0;
}

/* The largest tick that both intervals are multiples of. */
static unsigned config_tick_ms(const struct kvs_node_options *o)
{
    unsigned a = o->election_ms;
    unsigned b = o->heartbeat_ms;

    while (b != 0) {
        unsigned rest = a % b;

        a = b;
        b = rest;
    }
    return a < CONFIG_TICK_MS_MAX ? a : CONFIG_TICK_MS_MAX;
}

static int64_t config_quota_bytes(const struct kvs_node_options *o)
{
    if (o->quota_backend_bytes < 0) {
        return INT64_MAX; /* as in etcd: no quota */
    }
    return o->quota_backend_bytes > 0 ? o->quota_backend_bytes : CONFIG_QUOTA_BYTES;
}

/* Milliseconds or revisions, read as etcd does: a bare number is hours or revisions, and a duration
 * where revisions are meant counts its nanoseconds. */
static bool config_retention(const char *text, bool periodic, struct log *log, uint64_t *ret_amount)
{
    const uint64_t unit = periodic ? 3600000 : 1;
    const char *digits = *text == '+' ? text + 1 : text;
    struct kvs_view bad_unit;
    int64_t ns;

    if (*digits != '\0' && digits[strspn(digits, "0123456789")] == '\0') {
        uint64_t number = strtoull(digits, NULL, 10); /* saturates */

        *ret_amount = number * unit;
        return number <= INT64_MAX / unit;
    }
    if (duration_parse(view_str(text), &ns, &bad_unit) != DURATION_OK || ns < 0) {
        return false;
    }
    *ret_amount = periodic ? ((uint64_t)ns + 999999) / 1000000 : (uint64_t)ns;
    if (!periodic && ns > 0) {
        log_warn(log,
                 "--auto-compaction-retention is a duration, but --auto-compaction-mode=revision "
                 "needs a number",
                 LOG_I64("kept-revisions", ns));
    }
    return true;
}

static int
config_compaction(const struct kvs_node *k, struct node_config *config, struct kvs_error *ret_error)
{
    const char *mode = k->options.auto_compaction_mode;
    const char *retention = k->options.auto_compaction_retention;
    bool periodic = mode == NULL || strcmp(mode, "periodic") == 0;

    if (!periodic && strcmp(mode, "revision") != 0) {
        return error_set(ret_error, KVS_E_INVALID, "unknown --auto-compaction-mode \"%s\"", mode);
    }
    if (retention != NULL && *retention != '\0' &&
        !config_retention(retention, periodic, k->log, &config->compaction_retention)) {
        return error_set(ret_error, KVS_E_INVALID, "bad --auto-compaction-retention \"%s\"",
                         retention);
    }
    config->history_revisions = k->options.history_revisions;
    if (config->compaction_retention > 0) {
        config->compaction_mode = periodic ? NODE_COMPACT_PERIODIC : NODE_COMPACT_REVISION;
    }
    return 0;
}

/* Passwords and logins. */
static int config_auth(const struct kvs_node_options *o,
                       struct node_config *config,
                       struct kvs_error *ret_error)
{
    unsigned cost = o->bcrypt_cost != 0 ? o->bcrypt_cost : AUTH_COST_DEFAULT;

    if (cost < AUTH_COST_MIN || cost > AUTH_COST_MAX) {
        return error_set(ret_error, KVS_E_INVALID, "--bcrypt-cost[%u] must be from %d to %d", cost,
                         AUTH_COST_MIN, AUTH_COST_MAX);
    }
    config->bcrypt_cost = cost;
    config->token_ttl_ms =
        o->auth_token_ttl_s != 0 ? (uint64_t)o->auth_token_ttl_s * 1000 : CONFIG_TOKEN_TTL_MS;
    config->client_cert_auth = o->client_tls.client_cert_auth;
    return 0;
}

int kvs_node_load_jwt(struct kvs_node *k, struct kvs_error *ret_error)
{
    const char *text = k->options.auth_token;
    struct kvs_error error = {0};
    int err;

    if (text == NULL || strcmp(text, "simple") == 0) {
        return 0;
    }
    if (strncmp(text, "jwt", 3) != 0 || (text[3] != ',' && text[3] != '\0')) {
        return error_set(ret_error, KVS_E_INVALID, "unknown --auth-token \"%s\"", text);
    }
    err = auth_jwt_open(text, &k->jwt, &error);
    return err != 0 ? error_set(ret_error, err, "%s", error.msg) : 0;
}

int kvs_node_config(const struct kvs_node *k,
                    const char *store_dir,
                    struct node_config *ret_config,
                    struct kvs_error *ret_error)
{
    const struct kvs_node_options *o = &k->options;
    int err;

    *ret_config = (struct node_config){
        .cluster_id = k->cluster_id,
        .member_id = k->member_id,
        .name = o->name,
        .client_urls = k->advertised,
        .n_client_urls = k->n_advertised,
        .data_dir = store_dir,
        .cluster_token = o->initial_cluster_token,
        .tick_ms = config_tick_ms(o),
        .heartbeat_ms = o->heartbeat_ms,
        .election_ms = o->election_ms,
        .pre_vote = o->pre_vote,
        .early_election = o->initial_election_tick_advance,
        .snapshot_count = o->snapshot_count,
        .quota_bytes = config_quota_bytes(o),
        .max_request_bytes = o->max_request_bytes,
        .max_txn_ops = o->max_txn_ops,
        .max_learners = o->max_learners,
        .progress_notify_ms = o->watch_progress_notify_ms,
        .strict_reconfig = o->strict_reconfig_check,
        .has_secret = o->join_secret != NULL,
        .voters = o->voters,
        .remove_absent_ms = o->remove_absent_ms,
        .json_gateway = o->enable_grpc_gateway,
        .shrink_free_bytes = (uint64_t)o->bootstrap_defrag_mb * 1024 * 1024,
        .jwt = k->jwt,
    };
    err = config_auth(o, ret_config, ret_error);
    return err != 0 ? err : config_compaction(k, ret_config, ret_error);
}
