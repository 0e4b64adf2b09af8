#include "grpc_proxy.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "grpcproxy/grpcproxy.h"
#include "base/confine.h"
#include "shared/limits.h"
#include "shared/sockets.h"
#include "subcommand.h"

struct grpc_proxy {
    const char *listen_addr;
    const char *metrics_addr;
    const char *endpoints;
    const char *data_dir;
    uint32_t send_max_bytes;
    uint32_t recv_max_bytes;
    uint32_t streams_max;
    struct tls_options member_tls;
    struct tls_options client_tls;
    const char *tls_min;
    const char *tls_max;
    bool auto_tls;
    unsigned auto_tls_years;
    bool debug;
    bool help;

    struct net_addr members[GRPCPROXY_MEMBERS_MAX];
    struct tls_self_signed self_signed;
    struct tls_context *member_context;
    struct tls_context *client_context;
    struct grpcproxy_options options;
};

/* ---- the command line ---- */

static int proxy_parse(struct grpc_proxy *g, int argc, char **argv, struct kvs_error *ret_error)
{
    static const char stay[] = "a client stays with one member as long as that member is reachable";
    const struct flag table[] = {
        {"Clients", "listen-addr", FLAG_STRING, &g->listen_addr, "127.0.0.1:23790",
         "address to listen on"},
        {NULL, "cert-file", FLAG_STRING, &g->client_tls.cert_file, "",
         "certificate to serve clients with TLS"},
        {NULL, "key-file", FLAG_STRING, &g->client_tls.key_file, "", "key of --cert-file"},
        {NULL, "trusted-ca-file", FLAG_STRING, &g->client_tls.ca_file, "",
         "CA that signs client certificates; clients must present one"},
        {NULL, "client-crl-file", FLAG_STRING, &g->client_tls.crl_file, "",
         "revocation list (CRL) for client certificates"},
        {NULL, "auto-tls", FLAG_BOOL, &g->auto_tls, "false",
         "serve clients with a self-signed certificate if --cert-file is not given"},
        {NULL, "self-signed-cert-validity", FLAG_UINT, &g->auto_tls_years, "1",
         "validity of self-signed certificates in years"},
        {NULL, "data-dir", FLAG_STRING, &g->data_dir, "default.proxy",
         "directory for self-signed certificates"},
        {NULL, "listen-cipher-suites", FLAG_STRING, &g->client_tls.cipher_suites, "",
         "only use these TLS cipher suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,..."},
        {NULL, "tls-min-version", FLAG_STRING, &g->tls_min, "TLS1.2",
         "minimum TLS version: TLS1.2 or TLS1.3"},
        {NULL, "tls-max-version", FLAG_STRING, &g->tls_max, "", "maximum TLS version; empty: any"},
        {NULL, "max-concurrent-streams", FLAG_U32, &g->streams_max, "4294967295",
         "maximum number of open streams per client connection"},
        {NULL, "grpc-keepalive-min-time", FLAG_DURATION_MS, &g->options.ping_min_interval_ms, "5s",
         "minimum interval between pings from a client"},
        {NULL, "grpc-keepalive-interval", FLAG_DURATION_MS, &g->options.ping_interval_ms, "2h",
         "interval between pings to a client"},
        {NULL, "grpc-keepalive-timeout", FLAG_DURATION_MS, &g->options.ping_timeout_ms, "20s",
         "how long to wait for the response to a ping before closing the connection"},
        {NULL, "metrics-addr", FLAG_STRING, &g->metrics_addr, "",
         "additional URL to listen on for /metrics and /health"},
        {NULL, "advertise-client-url", FLAG_STRING, &g->options.advertise, "127.0.0.1:23790",
         "address of this proxy to advertise to clients in the member list"},
        {NULL, "resolver-prefix", FLAG_STRING, &g->options.resolver_prefix, "",
         "key prefix under which proxies register; the member list then names all of them"},
        {NULL, "resolver-ttl", FLAG_UINT, &g->options.resolver_ttl_s, "0",
         "TTL of a proxy's registration in seconds"},
        {"Cluster", "endpoints", FLAG_STRING, &g->endpoints, "127.0.0.1:2379",
         "members to forward requests to, separated by commas"},
        {NULL, "cacert", FLAG_STRING, &g->member_tls.ca_file, "", "CA file to verify members with"},
        {NULL, "cert", FLAG_STRING, &g->member_tls.cert_file, "",
         "client certificate for connections to members"},
        {NULL, "key", FLAG_STRING, &g->member_tls.key_file, "", "key of --cert"},
        {NULL, "insecure-skip-tls-verify", FLAG_BOOL, &g->member_tls.insecure_skip_verify, "false",
         "do not verify the certificates of members"},
        {NULL, "dial-keepalive-time", FLAG_DURATION_MS, &g->options.member_ping_interval_ms, "10s",
         "idle time after which a member with open requests is pinged; at least 5s"},
        {NULL, "dial-keepalive-timeout", FLAG_DURATION_MS, &g->options.member_ping_timeout_ms, "6s",
         "how long to wait for the response to a ping before switching to another member"},
        {NULL, "max-send-bytes", FLAG_U32, &g->send_max_bytes, "1572864",
         "maximum size of a message to members"},
        {NULL, "max-recv-bytes", FLAG_U32, &g->recv_max_bytes, "2147483647",
         "maximum size of a message from members"},
        {NULL, "namespace", FLAG_STRING, &g->options.space, "", "prefix to add to all keys"},
        {"Other", "debug", FLAG_BOOL, &g->debug, "false", "log each call, except watches"},
        {NULL, "help", FLAG_BOOL, &g->help, "false", "print this text and exit"},
        {NULL, "discovery-srv", FLAG_REFUSED, NULL, "", "list the members in --endpoints"},
        {NULL, "discovery-srv-name", FLAG_NO_EFFECT, NULL, "",
         "no effect: DNS discovery is not supported"},
        {NULL, "insecure-discovery", FLAG_NO_EFFECT_BOOL, NULL, "false",
         "no effect: DNS discovery is not supported"},
        {NULL, "endpoints-auto-sync-interval", FLAG_REFUSED, NULL, "0s",
         "list the members in --endpoints"},
        {NULL, "permit-without-stream", FLAG_NO_EFFECT_BOOL, NULL, "false", "no effect"},
        {NULL, "experimental-leasing-prefix", FLAG_REFUSED, NULL, "",
         "reads are always answered by the cluster"},
        {NULL, "experimental-serializable-ordering", FLAG_REFUSED_BOOL, NULL, "false", stay},
        {NULL, "experimental-enable-grpc-logging", FLAG_NO_EFFECT_BOOL, NULL, "false", "no effect"},
        {NULL, "enable-pprof", FLAG_NO_EFFECT_BOOL, NULL, "false", "no effect"},
    };
    const struct flags flags = {.table = table, .n = ARRAY_LEN(table)};

    return subcommand_parse(&flags, &g->help, argc, argv, ret_error);
}

/* ---- addresses ---- */

static bool proxy_has_member_tls(const struct grpc_proxy *g)
{
    const struct tls_options *t = &g->member_tls;

    return t->ca_file != NULL || t->cert_file != NULL || t->key_file != NULL ||
           t->insecure_skip_verify;
}

/* As etcd's client: an address without a scheme is as secure as the flags say. */
static void proxy_choose_tls(struct grpc_proxy *g)
{
    const char *list = g->endpoints;
    struct kvs_view item;

    for (size_t i = 0; view_next_item(&list, &item); i++) {
        if (memmem(item.data, item.len, "://", 3) == NULL) {
            g->members[i].tls = proxy_has_member_tls(g);
        }
    }
}

static int proxy_check_resolver(const struct grpcproxy_options *o, struct kvs_error *ret_error)
{
    bool registers = o->resolver_prefix[0] != '\0';

    if (registers != (o->resolver_ttl_s > 0)) {
        return subcommand_fail(ret_error,
                               "--resolver-prefix and --resolver-ttl must be used together",
                               registers ? o->resolver_prefix : "no prefix");
    }
    if (registers && o->advertise[0] == '\0') {
        return subcommand_fail(ret_error, "--resolver-prefix needs --advertise-client-url",
                               o->resolver_prefix);
    }
    return 0;
}

static int proxy_read_addresses(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    struct grpcproxy_options *o = &g->options;
    int err;

    if (net_addr_parse(g->listen_addr, &o->listen) != 0) {
        return subcommand_fail(ret_error, "--listen-addr must be host:port", g->listen_addr);
    }
    if (g->metrics_addr[0] != '\0' && net_addr_parse(g->metrics_addr, &o->metrics) != 0) {
        return subcommand_fail(ret_error, "--metrics-addr must be a URL", g->metrics_addr);
    }
    o->members = g->members;
    err = subcommand_endpoints(g->endpoints, &o->listen, g->members, GRPCPROXY_MEMBERS_MAX,
                               &o->n_members, ret_error);
    if (err == 0) {
        proxy_choose_tls(g);
        err = proxy_check_resolver(o, ret_error);
    }
    return err;
}

/* ---- TLS ---- */

static const char *file_or_null(const char *name)
{
    return name != NULL && name[0] != '\0' ? name : NULL;
}

static void tls_options_tidy(struct tls_options *t)
{
    t->cert_file = file_or_null(t->cert_file);
    t->key_file = file_or_null(t->key_file);
    t->ca_file = file_or_null(t->ca_file);
    t->crl_file = file_or_null(t->crl_file);
    t->cipher_suites = file_or_null(t->cipher_suites);
}

static int proxy_load_member_tls(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    bool wanted = proxy_has_member_tls(g);

    for (size_t i = 0; i < g->options.n_members; i++) {
        wanted = wanted || g->members[i].tls;
    }
    return wanted ? tls_context_new_client(&g->member_tls, &g->member_context, ret_error) : 0;
}

static int
tls_version_read(const char *name, enum tls_version *ret_version, struct kvs_error *ret_error)
{
    static const char *const names[] = {
        [TLS_VERSION_DEFAULT] = "", [TLS_VERSION_1_2] = "TLS1.2", [TLS_VERSION_1_3] = "TLS1.3"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(name, names[i]) == 0) {
            *ret_version = (enum tls_version)i;
            return 0;
        }
    }
    return subcommand_fail(ret_error, "unknown TLS version (TLS1.2 or TLS1.3)", name);
}

static int proxy_read_tls_versions(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    struct tls_options *t = &g->client_tls;
    int err = tls_version_read(g->tls_min, &t->min_version, ret_error);

    if (err == 0) {
        err = tls_version_read(g->tls_max, &t->max_version, ret_error);
    }
    if (err == 0 && t->max_version != TLS_VERSION_DEFAULT && t->min_version > t->max_version) {
        return subcommand_fail(ret_error, "--tls-min-version is above --tls-max-version",
                               g->tls_min);
    }
    return err;
}

static int proxy_sign_itself(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    char dir[SELF_SIGNED_PATH_MAX];

    if (g->auto_tls_years == 0) {
        return subcommand_fail(ret_error, "--auto-tls needs a validity of at least one year",
                               "--self-signed-cert-validity=0");
    }
    if (!path_format(dir, sizeof dir, "%s/fixtures/proxy", g->data_dir)) {
        return error_errno(ret_error, dir);
    }
    g->client_tls.cert_file = g->self_signed.cert;
    g->client_tls.key_file = g->self_signed.key;
    return tls_self_signed(dir, &g->options.listen, 1, g->auto_tls_years, &g->self_signed,
                           ret_error);
}

/* What is meant to guard access does so, or stops the start. */
static int proxy_load_client_tls(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    struct tls_options *t = &g->client_tls;
    int err = proxy_read_tls_versions(g, ret_error);

    if (err == 0 && t->cert_file == NULL && t->key_file == NULL && g->auto_tls) {
        err = proxy_sign_itself(g, ret_error);
    }
    if (err == 0 && t->crl_file != NULL && t->ca_file == NULL) {
        err = subcommand_fail(ret_error, "--client-crl-file needs --trusted-ca-file", t->crl_file);
    }
    if (err == 0 && t->cert_file == NULL && (t->ca_file != NULL || t->key_file != NULL)) {
        err = subcommand_fail(ret_error, "--key-file and --trusted-ca-file need --cert-file",
                              t->ca_file != NULL ? t->ca_file : t->key_file);
    }
    t->require_peer_cert = t->ca_file != NULL;
    return err != 0 || t->cert_file == NULL
               ? err
               : tls_context_new_server(t, &g->client_context, ret_error);
}

static int proxy_load_tls(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    int err = proxy_load_member_tls(g, ret_error);

    if (err == 0) {
        err = proxy_load_client_tls(g, ret_error);
    }
    if (err == 0 && g->options.metrics.tls && g->client_context == NULL) {
        err = subcommand_fail(ret_error, "--metrics-addr needs --cert-file", g->metrics_addr);
    }
    g->options.member_tls = g->member_context;
    g->options.listen_tls = g->client_context;
    return err;
}

/* ---- at work ---- */

static void proxy_stop(void *ctx)
{
    grpcproxy_stop(ctx);
}

static int
proxy_serve(struct grpc_proxy *g, struct loop *loop, struct log *log, struct kvs_error *ret_error)
{
    struct grpcproxy *proxy;
    int err = grpcproxy_new(loop, log, &g->options, &proxy, ret_error);

    if (err != 0) {
        return err;
    }
    log_info(log, "started gRPC proxy", LOG_STR("address", g->listen_addr),
             LOG_STR("endpoints", g->endpoints));
    err = subcommand_run(loop, proxy_stop, proxy);
    grpcproxy_free(proxy);
    return err;
}

static int proxy_start(struct grpc_proxy *g, struct kvs_error *ret_error)
{
    struct log *log = log_new(g->debug ? LOG_DEBUG : LOG_INFO, LOG_FORMAT_JSON, NULL, NULL);
    struct loop *loop = NULL;
    int err = log != NULL ? loop_new(&loop) : KVS_E_NOMEM;

    limits_raise_files();
    if (err == 0) {
        err = proxy_load_tls(g, ret_error);
        sockets_allow(g->listen_addr);
        sockets_allow(g->metrics_addr);
        confine_allow(g->client_tls.crl_file, CONFINE_READ);
        err = err != 0 ? err : confine_self("kvstored grpc-proxy", CONFINE_SERVER, ret_error);
    }
    if (err == 0) {
        err = proxy_serve(g, loop, log, ret_error);
    }
    if (loop != NULL) {
        loop_free(loop);
    }
    tls_context_free(g->member_context);
    tls_context_free(g->client_context);
    log_free(log);
    return err;
}

int grpc_proxy_run(int argc, char **argv)
{
    struct grpc_proxy g = {
        .listen_addr = "127.0.0.1:23790",
        .metrics_addr = "",
        .endpoints = "127.0.0.1:2379",
        .data_dir = "default.proxy",
        .tls_min = "TLS1.2",
        .tls_max = "",
        .send_max_bytes = 1572864,
        .recv_max_bytes = INT32_MAX,
        .streams_max = UINT32_MAX,
        .auto_tls_years = 1,
        .options = {.advertise = "127.0.0.1:23790",
                    .resolver_prefix = "",
                    .space = "",
                    .member_ping_interval_ms = 10000},
    };
    struct kvs_error error = {0};
    int err = proxy_parse(&g, argc, argv, &error);

    tls_options_tidy(&g.member_tls);
    tls_options_tidy(&g.client_tls);
    g.options.request_max = g.send_max_bytes;
    g.options.response_max = g.recv_max_bytes;
    g.options.streams_max = g.streams_max;
    if (err == 0 && !g.help) {
        err = proxy_read_addresses(&g, &error);
    }
    if (err == 0 && !g.help) {
        err = proxy_start(&g, &error);
    }
    if (err != 0) {
        (void)fprintf(stderr, "kvstored grpc-proxy: %s\n",
                      error.msg[0] != '\0' ? error.msg : kvs_strerror(err));
    }
    return err != 0 ? 1 : 0;
}
