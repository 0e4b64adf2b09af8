#include "arguments.h"

#include <ctype.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/metrics_native.h"
#include "base/search.h"
#include "base/view.h"
#include "given_files.h"
#include "kube/api/users/exchange.h"
#include "kube/object/schema/resource.h"
#include "kube/object/schema/version.h"
#include "shared/version_flag.h"
#include "kube/object/text/ip.h"
#include "kube/object/text/names.h"
#include "runtime_config.h"

enum { HOUR_MS = 3600000, AUDIT_MEGABYTES = 100 };

static int conflict(struct kvs_error *error, const char *text)
{
    return error_set(error, KVS_E_INVALID, "%s", text);
}

static bool version_is_known(const char *version)
{
    return strcmp(version, "v1") == 0 || strcmp(version, "v1beta1") == 0;
}

/* Flags that need or exclude each other, in Kubernetes' words. */
static int check_users(const struct arguments *a, struct kvs_error *error)
{
    const struct kube_login_options *l = &a->options.login;
    const struct kube_decision_options *d = &a->options.decisions;
    const struct login_flags *o = &l->oidc;
    bool has_oidc = o->issuer_url != NULL || o->client_id != NULL || o->username_claim != NULL ||
                    o->username_prefix != NULL || o->groups_claim != NULL ||
                    o->groups_prefix != NULL || a->required_claims.n > 0 ||
                    o->signing_algs != NULL || l->oidc_ca_file != NULL;

    if (l->config_file != NULL && has_oidc) {
        return conflict(error, "authentication-config file and oidc-* flags are mutually "
                               "exclusive");
    }
    if (has_oidc && (o->issuer_url == NULL || o->client_id == NULL)) {
        return conflict(error, "oidc-issuer-url and oidc-client-id must be specified together "
                               "when any oidc-* flags are set");
    }
    if (d->config_file != NULL && (d->flags.modes != NULL || d->flags.kubeconfig != NULL)) {
        return conflict(error, "--authorization-config can not be specified when "
                               "--authorization-mode or --authorization-webhook-* flags are "
                               "defined");
    }
    if (!version_is_known(l->webhook_version)) {
        return flag_invalid(error, "authentication-token-webhook-version", l->webhook_version,
                            "use v1 or v1beta1");
    }
    for (size_t i = 0; i < a->required_claims.n; i++) {
        if (strchr(a->required_claims.items[i], '=') == NULL) {
            return flag_invalid(error, "oidc-required-claim", a->required_claims.items[i],
                                "malformed pair, expect key=value");
        }
    }
    return version_is_known(d->flags.version) ? 0
                                              : flag_invalid(error, "authorization-webhook-version",
                                                             d->flags.version, "use v1 or v1beta1");
}

static bool is_given(const char *value)
{
    return value != NULL && value[0] != '\0';
}

static int settle_users(struct arguments *a, struct kvs_error *error)
{
    struct kube_apiserver_options *o = &a->options;
    const char *modes = o->decisions.flags.modes;
    struct kvs_view mode;

    while (modes != NULL && view_next_item(&modes, &mode)) {
        if (!view_is_listed(mode, "Node,RBAC,Webhook,AlwaysAllow,AlwaysDeny")) {
            return flag_invalid(error, "authorization-mode", o->decisions.flags.modes,
                                "use Node, RBAC, Webhook, AlwaysAllow or AlwaysDeny");
        }
    }
    if (a->anonymous && view_is_listed(VIEW_LITERAL("AlwaysAllow"), o->decisions.flags.modes)) {
        warnx("warning: --anonymous-auth is turned off, since AlwaysAllow would give anonymous "
              "users full access");
        a->anonymous = false;
    }
    o->login.no_anonymous = !a->anonymous;
    o->login.oidc.required_claims = a->required_claims.items;
    o->login.oidc.n_required_claims = a->required_claims.n;
    return check_users(a, error);
}

static int settle_audiences(struct arguments *a)
{
    struct kube_token_options *t = &a->options.tokens;
    const char *names = is_given(a->audience_names) ? a->audience_names : "";
    struct kvs_view *all = arena_calloc(&a->arena, strlen(names) + a->issuers.n, sizeof *all);
    struct kvs_view name;

    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    t->audiences = all;
    while (view_next_item(&names, &name)) {
        if (name.len > 0) {
            all[t->n_audiences++] = name;
        }
    }
    if (t->n_audiences == 0) {
        for (size_t i = 0; i < a->issuers.n; i++) {
            all[t->n_audiences++] = view_str(a->issuers.items[i]);
        }
    }
    return 0;
}

static int settle_signer(struct arguments *a, struct kvs_error *error)
{
    static const char flag[] = "service-account-signing-endpoint";
    const char *path = a->options.tokens.signer;
    struct net_addr addr;

    if (!is_given(path)) {
        a->options.tokens.signer = NULL;
        return 0;
    }
    if (!kube_gates_is_on(&a->options.gates, KUBE_GATE_ExternalServiceAccountTokenSigner)) {
        return flag_invalid(error, flag, path, "needs the gate ExternalServiceAccountTokenSigner");
    }
    if (is_given(a->options.token_key_file) || a->key_files.n > 0) {
        return flag_invalid(error, flag, path,
                            "cannot be combined with --service-account-signing-key-file or "
                            "--service-account-key-file");
    }
    return net_addr_unix(path, &addr) == 0
               ? 0
               : flag_invalid(error, flag, path, "use the absolute path of a socket");
}

static int settle_tokens(struct arguments *a, struct kvs_error *error)
{
    struct kube_token_options *t = &a->options.tokens;

    if (a->issuers.n == 0) {
        a->issuers.items[a->issuers.n++] = a->options.issuer;
    }
    for (size_t i = 0; i < a->issuers.n; i++) {
        if (!is_given(a->issuers.items[i])) {
            return flag_invalid(error, "service-account-issuer", "", "must not be empty");
        }
    }
    if (a->expiration_max_ms != 0 &&
        (a->expiration_max_ms < HOUR_MS || a->expiration_max_ms / 1000 > UINT64_C(1) << 32)) {
        return conflict(error, "--service-account-max-token-expiration must be between 1 hour and "
                               "2^32 seconds");
    }
    t->jwks_uri = is_given(t->jwks_uri) ? t->jwks_uri : NULL;
    t->external_host = is_given(t->external_host) ? t->external_host : NULL;
    if (t->jwks_uri != NULL && strncmp(t->jwks_uri, "https://", strlen("https://")) != 0) {
        return flag_invalid(error, "service-account-jwks-uri", t->jwks_uri, "use an https URL");
    }
    a->options.issuer = a->issuers.items[0];
    t->other_issuers = a->issuers.items + 1;
    t->n_other_issuers = a->issuers.n - 1;
    t->key_files = a->key_files.items;
    t->n_key_files = a->key_files.n;
    t->expiration_max_s = (int64_t)(a->expiration_max_ms / 1000);
    return settle_audiences(a);
}

static int settle_store(struct arguments *a, struct kvs_error *error)
{
    size_t size = strlen(a->prefix) + sizeof "//";
    char *prefix = arena_calloc(&a->arena, size, 1);

    if (prefix == NULL) {
        return KVS_E_NOMEM;
    }
    if (is_given(a->backend) && strcmp(a->backend, "etcd3") != 0) {
        return flag_invalid(error, "storage-backend", a->backend, "use etcd3");
    }
    (void)snprintf(prefix, size, "/%s", a->prefix);
    api_exchange_clean_path(prefix);
    if (prefix[1] != '\0') {
        memcpy(prefix + strlen(prefix), "/", sizeof "/");
    }
    a->options.store_prefix = prefix;
    a->options.store = is_given(a->etcd_servers) ? a->etcd_servers : a->options.store;
    a->options.event_ttl_s = a->event_ttl_ms / 1000;
    return 0;
}

static int settle_serving(struct arguments *a, struct kvs_error *error)
{
    struct kube_apiserver_options *o = &a->options;
    bool *hidden;

    if (a->port > UINT16_MAX) {
        return conflict(error, "invalid --secure-port (maximum 65535)");
    }
    if (a->node_port > UINT16_MAX) {
        return conflict(error, "invalid --kubernetes-service-node-port (maximum 65535)");
    }
    if (o->health_ports.controller_manager > UINT16_MAX || o->health_ports.scheduler > UINT16_MAX) {
        return conflict(
            error,
            "invalid --controller-manager-health-port or --scheduler-health-port (maximum 65535)");
    }
    o->port = (uint16_t)a->port;
    o->service_node_port = (uint16_t)a->node_port;
    o->no_endpoints = strcmp(a->reconciler, "none") == 0;
    if (!o->no_endpoints && strcmp(a->reconciler, "lease") != 0) {
        return flag_invalid(error, "endpoint-reconciler-type", a->reconciler, "use lease or none");
    }
    if (!is_given(a->runtime_config)) {
        return 0;
    }
    hidden = arena_calloc(&a->arena, kube_resource_count(), sizeof *hidden);
    o->not_served = hidden;
    return hidden == NULL ? KVS_E_NOMEM
                          : runtime_config_read(a->runtime_config, &o->gates, hidden, error);
}

static bool is_wildcard(const char *address)
{
    return !is_given(address) || strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

/* A server that listens on one address can only be reached there. */
static void settle_addresses(struct kube_apiserver_options *o)
{
    struct kube_ip ip;

    o->bind_address = is_given(o->bind_address) ? o->bind_address : "0.0.0.0";
    if (is_wildcard(o->advertise_address)) {
        bool is_one =
            !is_wildcard(o->bind_address) && kube_ip_parse(view_str(o->bind_address), &ip);

        o->advertise_address = is_one ? o->bind_address : NULL;
    }
}

/* A boolean, "raw", or this release's version with a suffix. */
static int settle_version(struct arguments *a, struct kvs_error *error)
{
    const char *version = a->options.version;
    size_t len = strlen(KUBE_VERSION);
    bool ok;

    if (version == NULL || version[0] != 'v') {
        a->options.version = NULL;
        return a->help ? 0 : version_flag_print(version, &a->version, error);
    }
    ok = strcspn(version, "-+") == len && strncmp(version, KUBE_VERSION, len) == 0;
    for (const char *at = version; ok && *at != '\0'; at++) {
        ok = isalnum((unsigned char)*at) ||
             (strchr("-+.", *at) != NULL && isalnum((unsigned char)at[1]));
    }
    return ok ? 0
              : flag_invalid(error, "version", version,
                             "use no value, or " KUBE_VERSION " with a suffix such as -custom");
}

static int settle_names(struct arguments *a, struct kvs_error *error)
{
    const char *list = a->tls_sans != NULL ? a->tls_sans : "";
    const char **names = arena_calloc(&a->arena, strlen(list) / 2 + 1, sizeof *names);
    struct kvs_view item;

    a->options.tls_sans = names;
    while (names != NULL && view_next_item(&list, &item)) {
        char *name = arena_calloc(&a->arena, item.len + KUBE_IP_TEXT_MAX, 1);
        struct kube_name_messages messages;
        struct kube_ip ip;

        if (name == NULL) {
            return KVS_E_NOMEM;
        }
        for (size_t i = 0; i < item.len; i++) {
            name[i] = (char)tolower(((const unsigned char *)item.data)[i]);
        }
        if (kube_ip_parse(item, &ip)) {
            (void)kube_ip_print(&ip, name);
        } else if (!kube_name_dns1123_subdomain(view_str(name), &messages) &&
                   !kube_name_wildcard_subdomain(view_str(name), &messages)) {
            return flag_invalid(error, "tls-san", name, "use a host name or an IP address");
        }
        names[a->options.n_tls_sans++] = name;
    }
    return names == NULL ? KVS_E_NOMEM : 0;
}

static int settle_admission(struct arguments *a, struct kvs_error *error)
{
    const char *on = a->plugins_on != NULL ? a->plugins_on : "";
    const char *off = a->plugins_off != NULL ? a->plugins_off : "";
    struct kvs_error why = {0};
    struct kvs_view name;

    a->options.admission = &a->admission;
    if (kube_plugins_enable(on, &a->admission.plugins, &why) != 0) {
        return flag_invalid(error, "enable-admission-plugins", on, why.msg);
    }
    if (kube_plugins_disable(off, &a->admission.plugins, &why) != 0) {
        return flag_invalid(error, "disable-admission-plugins", off, why.msg);
    }
    while (view_next_item(&on, &name)) {
        if (name.len > 0 && view_is_listed(name, off)) {
            warnx("warning: admission plugin %.*s is both enabled and disabled; it is off",
                  (int)name.len, (const char *)name.data);
        }
    }
    return 0;
}

static int settle_audit(struct arguments *a, struct kvs_error *error)
{
    struct audit_webhook_options *w = &a->options.audit_webhook;
    char *end;

    if (strcmp(a->audit_format, "json") != 0) {
        return flag_invalid(error, "audit-log-format", a->audit_format, "use json");
    }
    a->audit_rotation.size_bytes =
        (uint64_t)(a->audit_megabytes == 0 ? AUDIT_MEGABYTES : a->audit_megabytes) << 20;
    w->kubeconfig = is_given(w->kubeconfig) ? w->kubeconfig : NULL;
    if (w->buffer_size == 0 || w->batch_size == 0) {
        return conflict(error, "--audit-webhook-batch-buffer-size and "
                               "--audit-webhook-batch-max-size must be positive");
    }
    w->qps = strtod(a->audit_qps, &end);
    if (!a->audit_throttles) {
        w->qps = 0;
    } else if (*end != '\0' || !(w->qps >= 1e-6 && w->qps <= 1e9) || w->burst == 0) {
        return conflict(error, "--audit-webhook-batch-throttle-qps and "
                               "--audit-webhook-batch-throttle-burst must be positive");
    }
    return 0;
}

static int settle_gates(struct arguments *a, struct kvs_error *error)
{
    struct kube_gates *gates = &a->options.gates;
    int err = kube_gates_parse(a->emulated_version, a->gates, gates, error);

    metrics_native_switch(kube_gates_is_on(gates, KUBE_GATE_NativeHistograms));
    for (size_t i = 0; err == 0 && i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (gates->is_switched[r->gate] && kube_gates_is_on(gates, r->gate) &&
            !kube_resource_is_enabled(r, gates)) {
            err = error_set(error, KVS_E_INVALID,
                            "invalid --feature-gates: the gate \"%s\" needs a later "
                            "--emulated-version, which serves %s",
                            kube_gate_name(r->gate), r->plural);
        }
    }
    if (err == 0 && kube_gates_is_on(gates, KUBE_GATE_ClusterTrustBundleProjection) &&
        !kube_gates_is_on(gates, KUBE_GATE_ClusterTrustBundle)) {
        return conflict(error, "invalid --feature-gates: ClusterTrustBundleProjection needs "
                               "ClusterTrustBundle");
    }
    return err;
}

static int settle_peers(struct arguments *a, struct kvs_error *error)
{
    struct kube_apiserver_options *o = &a->options;
    const struct flag port = {.type = FLAG_UINT, .target = &o->peer_port};
    struct kube_ip ip;

    o->peer_ip = is_given(o->peer_ip) ? o->peer_ip : NULL;
    if (o->peer_ip != NULL && !kube_ip_parse(view_str(o->peer_ip), &ip)) {
        return flag_invalid(error, "peer-advertise-ip", o->peer_ip, "use an IP address");
    }
    if (is_given(a->peer_port) &&
        (flag_assign(&port, a->peer_port) != 0 || o->peer_port == 0 || o->peer_port > UINT16_MAX)) {
        return flag_invalid(error, "peer-advertise-port", a->peer_port, "use 1 to 65535");
    }
    o->is_peer = is_given(o->peer_ca_file) || o->peer_ip != NULL || o->peer_port != 0;
    return o->is_peer && !kube_gates_is_on(&o->gates, KUBE_GATE_UnknownVersionInteroperabilityProxy)
               ? conflict(
                     error,
                     "the --peer-* flags need the feature gate UnknownVersionInteroperabilityProxy")
               : 0;
}

static int settle_process(struct arguments *a, struct kvs_error *error)
{
    int err = process_flags_settle(&a->process, error);

    a->options.log_level = a->process.level;
    a->options.log_format = a->process.format;
    a->options.flags = a->process.listed;
    a->options.tls_policy = &a->process.tls;
    a->options.disabled_metrics = a->process.disabled_metrics;
    return err;
}

int arguments_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    static int (*const steps[])(struct arguments * a, struct kvs_error * error) = {
        settle_process,   settle_gates, settle_store,  settle_serving,
        settle_names,     settle_users, settle_tokens, settle_signer,
        settle_admission, settle_audit, settle_peers,  settle_version};
    struct flag_table table = {.n = 0};
    struct flags flags = {
        .table = table.items, .env_prefix = "KEELSON_APISERVER_", .arena = &a->arena};
    int err;

    *a = (struct arguments){.prefix = "/registry",
                            .port = 6443,
                            .reconciler = "lease",
                            .event_ttl_ms = HOUR_MS,
                            .anonymous = true,
                            .audit_format = "json",
                            .audit_throttles = true,
                            .audit_qps = "10"};
    kube_apiserver_options_init(&a->options);
    kube_admission_config_init(&a->admission);
    arguments_add_flags(&table, a);
    flags.n = table.n;
    err = process_flags_parse(&a->process, &flags, argc, argv, error);
    settle_addresses(&a->options);
    given_files_settle(a);
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(steps); i++) {
        err = steps[i](a, error);
    }
    if (err == KVS_E_NOMEM) {
        (void)conflict(error, "out of memory");
    }
    if (err == 0 && a->help) {
        flags_print(&flags);
    }
    return err;
}

void arguments_fini(struct arguments *a)
{
    kube_admission_config_fini(&a->admission);
    arena_fini(&a->arena);
}
