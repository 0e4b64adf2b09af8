#include "shared/component_flags.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/confine.h"
#include "base/metrics_native.h"
#include "base/notify.h"
#include "base/view.h"
#include "kube/object/schema/gates.h"
#include "kube/object/text/names.h"
#include "shared/limits.h"
#include "shared/version_flag.h"

enum { LEASE_MS = 15000, RENEW_MS = 10000, RETRY_MS = 2000, CACHE_MS = 10000 };

void component_flags_init(struct component_flags *c, struct kube_component_options *options)
{
    *c = (struct component_flags){.options = options, .prefix = "/registry"};
    arena_init(&c->arena, 0);
    (void)snprintf(c->default_port, sizeof c->default_port, "%u", options->serving.port);
    options->leader_elect = true;
    options->lease_name = options->name;
    options->lease_namespace = "kube-system";
    options->lease_ms = LEASE_MS;
    options->renew_ms = RENEW_MS;
    options->retry_ms = RETRY_MS;
    options->serving.address = "127.0.0.1";
    options->serving.access.token_ms = CACHE_MS;
    options->serving.access.allowed_ms = CACHE_MS;
    options->serving.access.denied_ms = CACHE_MS;
}

static void add_cluster(struct component_flags *c)
{
    struct kube_component_options *o = c->options;
    const struct flag flags[] = {
        {"Cluster", "kubeconfig", FLAG_STRING, &o->kubeconfig, "",
         "kubeconfig for the API server; with --store, only writes are sent there"},
        {NULL, "master", FLAG_STRING, &o->server, "",
         "URL of the API server; overrides the one in --kubeconfig"},
        {NULL, "store", FLAG_STRING, &o->store, "",
         "watch the store at these endpoints instead of the API server: "
         "https://a:2379,https://b:2379"},
        {NULL, "etcd-cafile", FLAG_STRING, &o->store_tls.ca_file, "",
         "CA of the store's server certificates"},
        {NULL, "etcd-certfile", FLAG_STRING, &o->store_tls.cert_file, "",
         "client certificate for the store"},
        {NULL, "etcd-keyfile", FLAG_STRING, &o->store_tls.key_file, "", "key of --etcd-certfile"},
        {NULL, "etcd-prefix", FLAG_STRING, &c->prefix, "/registry",
         "with --store, the API server's --etcd-prefix"},
        {NULL, "emulated-version", FLAG_STRING, &c->emulated_version, "1.36",
         "behave as this version of Kubernetes, 1.32 to 1.37"},
        {NULL, "feature-gates", FLAG_CSV, &c->gates, "", "feature gates: Name=true,Other=false"},
        {NULL, "min-compatibility-version", FLAG_NO_EFFECT, NULL, "",
         "no effect: only --emulated-version selects features"},
        {NULL, "kube-api-qps", FLAG_NO_EFFECT, NULL, "", "no effect: requests are not throttled"},
        {NULL, "kube-api-burst", FLAG_NO_EFFECT, NULL, "", "no effect: requests are not throttled"},
        {NULL, "kube-api-content-type", FLAG_NO_EFFECT, NULL, "application/json",
         "no effect: requests are in JSON"},
    };

    flag_table_add(&c->table, flags, ARRAY_LEN(flags));
}

void component_flags_add_election(struct component_flags *c)
{
    struct kube_component_options *o = c->options;
    const struct flag flags[] = {
        {"Leader election", "leader-elect", FLAG_BOOL, &o->leader_elect, "true",
         "enable leader election"},
        {NULL, "leader-elect-lease-duration", FLAG_DURATION_MS, &o->lease_ms, "15s",
         "how long others wait after the last renewal before taking over"},
        {NULL, "leader-elect-renew-deadline", FLAG_DURATION_MS, &o->renew_ms, "10s",
         "how long the leader retries a renewal before it gives up"},
        {NULL, "leader-elect-retry-period", FLAG_DURATION_MS, &o->retry_ms, "2s",
         "time between attempts to acquire or renew the Lease"},
    };

    flag_table_add(&c->table, flags, ARRAY_LEN(flags));
}

static void add_lease(struct component_flags *c)
{
    struct kube_component_options *o = c->options;
    const struct flag flags[] = {
        {NULL, "leader-elect-resource-name", FLAG_STRING, &o->lease_name, o->name,
         "name of the Lease"},
        {NULL, "leader-elect-resource-namespace", FLAG_STRING, &o->lease_namespace, "kube-system",
         "namespace of the Lease"},
        {NULL, "leader-elect-resource-lock", FLAG_REFUSED, NULL, "leases", "use leases"},
    };

    flag_table_add(&c->table, flags, ARRAY_LEN(flags));
}

static void add_access(struct flag_table *table, struct kube_component_serving *s)
{
    struct kube_component_access *a = &s->access;
    const struct flag flags[] = {
        {"Authentication and authorization", "client-ca-file", FLAG_STRING, &s->client_ca_file, "",
         "CA of client certificates; default: looked up with --authentication-kubeconfig"},
        {NULL, "authentication-kubeconfig", FLAG_STRING, &a->authentication_kubeconfig, "",
         "kubeconfig for token reviews; empty: tokens are ignored"},
        {NULL, "authentication-skip-lookup", FLAG_BOOL, &a->skip_lookup, "false",
         "do not look up the client CA in the cluster"},
        {NULL, "authentication-tolerate-lookup-failure", FLAG_BOOL, &a->tolerate_lookup_failure,
         a->tolerate_lookup_failure ? "true" : "false",
         "keep running if the API server refuses that lookup"},
        {NULL, "authentication-token-webhook-cache-ttl", FLAG_DURATION_MS, &a->token_ms, "10s",
         "how long to cache reviews of tokens"},
        {NULL, "requestheader-client-ca-file", FLAG_STRING, &a->proxies.ca_file, "",
         "CA of front proxies, which pass on the user in request headers"},
        {NULL, "requestheader-allowed-names", FLAG_CSV, &a->proxies.allowed_names, "",
         "common names allowed in front proxy certificates; empty: any"},
        {NULL, "requestheader-username-headers", FLAG_CSV, &a->proxies.username_headers,
         "x-remote-user", "headers with the user name"},
        {NULL, "requestheader-uid-headers", FLAG_CSV, &a->proxies.uid_headers, "",
         "headers with the user's UID: X-Remote-Uid"},
        {NULL, "requestheader-group-headers", FLAG_CSV, &a->proxies.group_headers, "x-remote-group",
         "headers with the user's groups"},
        {NULL, "requestheader-extra-headers-prefix", FLAG_CSV, &a->proxies.extra_prefixes,
         "x-remote-extra-", "prefixes of headers with extra user information"},
        {NULL, "authorization-kubeconfig", FLAG_STRING, &a->authorization_kubeconfig, "",
         "the API server that authorizes requests; empty: only the groups system:masters and "
         "system:monitoring get /metrics"},
        {NULL, "authorization-always-allow-paths", FLAG_CSV, &a->open_paths,
         KUBE_COMPONENT_OPEN_PATHS, "paths that need no authorization; each may end with *"},
        {NULL, "authorization-webhook-cache-authorized-ttl", FLAG_DURATION_MS, &a->allowed_ms,
         "10s", "how long to cache that a request is allowed"},
        {NULL, "authorization-webhook-cache-unauthorized-ttl", FLAG_DURATION_MS, &a->denied_ms,
         "10s", "how long to cache that a request is denied"},
    };

    flag_table_add(table, flags, ARRAY_LEN(flags));
}

void component_flags_add_serving(struct component_flags *c)
{
    struct kube_component_serving *s = &c->options->serving;
    const struct flag flags[] = {
        {"Serving", "secure-port", FLAG_UINT, &s->port, c->default_port,
         "HTTPS port for /healthz, /livez, /readyz and /metrics; 0: disabled"},
        {NULL, "bind-address", FLAG_STRING, &s->address, "127.0.0.1", "address to listen on"},
        {NULL, "tls-cert-file", FLAG_STRING, &s->cert_file, "",
         "server certificate; empty: self-signed"},
        {NULL, "tls-private-key-file", FLAG_STRING, &s->key_file, "", "key of --tls-cert-file"},
    };

    flag_table_add(&c->table, flags, ARRAY_LEN(flags));
}

void component_flags_add(struct component_flags *c)
{
    struct kube_component_serving *s = &c->options->serving;
    const struct flag more_serving[] = {
        {NULL, "cert-dir", FLAG_STRING, &s->cert_dir, "",
         "without --tls-cert-file, use PROGRAM.crt and PROGRAM.key in this directory, or store a "
         "self-signed certificate there"},
        {NULL, "http2-max-streams-per-connection", FLAG_NO_EFFECT, NULL, "250",
         "no effect: the limit is 250"},
    };

    add_cluster(c);
    component_flags_add_election(c);
    add_lease(c);
    add_access(&c->table, s);
    component_flags_add_serving(c);
    flag_table_add(&c->table, more_serving, ARRAY_LEN(more_serving));
}

void component_flags_add_help(struct component_flags *c)
{
    const struct flag flags[] = {
        {"Other", "version", FLAG_OPTIONAL, &c->version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, &c->help, "", "print this text and exit"},
    };

    flag_table_add(&c->table, flags, ARRAY_LEN(flags));
}

void component_flags_add_check(struct component_flags *c)
{
    const struct flag flags[] = {
        {NULL, "check-files", FLAG_BOOL, &c->check_files, "",
         "check the flags and the files that they name, change nothing, and exit"},
    };

    flag_table_add(&c->table, flags, ARRAY_LEN(flags));
}

int component_flags_parse(struct component_flags *c,
                          const char *env_prefix,
                          int argc,
                          char **argv,
                          struct kvs_error *error)
{
    const struct flags flags = {.table = c->table.items,
                                .n = c->table.n,
                                .env_prefix = env_prefix,
                                .arena = &c->arena,
                                .given = c->given};
    int err = process_flags_parse(&c->process, &flags, argc, argv, error);

    if (err != 0) {
        return err;
    }
    if (c->help) {
        flags_print(&flags);
        c->done = true;
        return 0;
    }
    return version_flag_print(c->version, &c->done, error);
}

bool component_flags_is_given(const struct component_flags *c, const char *name)
{
    for (size_t i = 0; i < c->table.n; i++) {
        if (strcmp(c->table.items[i].name, name) == 0) {
            return c->given[i];
        }
    }
    return false;
}

static void settle_empty(struct kube_component_options *o)
{
    struct kube_component_serving *s = &o->serving;
    const char **texts[] = {&o->kubeconfig,
                            &o->metrics_kubeconfig,
                            &o->store_tls.ca_file,
                            &o->store_tls.cert_file,
                            &o->store_tls.key_file,
                            &o->server,
                            &s->cert_file,
                            &s->key_file,
                            &s->cert_dir,
                            &s->client_ca_file,
                            &s->access.authentication_kubeconfig,
                            &s->access.authorization_kubeconfig,
                            &s->access.proxies.ca_file};

    named_files_drop_empty(texts, ARRAY_LEN(texts));
}

static int settle_prefix(struct component_flags *c, struct kvs_error *error)
{
    char *prefix = arena_calloc(&c->arena, strlen(c->prefix) + sizeof "//", 1);
    size_t len = 0;

    if (prefix == NULL) {
        return KVS_E_NOMEM;
    }
    prefix[len++] = '/';
    for (const char *at = c->prefix; *at != '\0'; at += *at == '/') {
        struct kvs_view segment = view_make(at, strcspn(at, "/"));

        if (view_equal_str(segment, "..")) {
            return flag_invalid(error, "etcd-prefix", c->prefix, "write it without \"..\"");
        }
        if (segment.len > 0 && !view_equal_str(segment, ".")) {
            memcpy(prefix + len, at, segment.len);
            len += segment.len;
            prefix[len++] = '/';
        }
        at += segment.len;
    }
    c->options->store_prefix = prefix;
    return 0;
}

static int settle_lease(struct component_flags *c, struct kvs_error *error)
{
    const struct kube_component_options *o = c->options;
    struct kube_name_messages why;

    if (!kube_name_dns1123_subdomain(view_str(o->lease_name), &why)) {
        return flag_invalid(error, "leader-elect-resource-name", o->lease_name,
                            "must be the name of a Lease");
    }
    if (!kube_name_dns1123_label(view_str(o->lease_namespace), &why)) {
        return flag_invalid(error, "leader-elect-resource-namespace", o->lease_namespace,
                            "must be the name of a namespace");
    }
    return 0;
}

static int settle_access(struct component_flags *c, struct kvs_error *error)
{
    struct kube_component_access *a = &c->options->serving.access;
    struct kube_front_proxy *p = &a->proxies;
    const char *paths = a->open_paths != NULL ? a->open_paths : "";
    struct kvs_view path;

    while (view_next_item(&paths, &path)) {
        if (path.len > 0 && memchr(path.data, '*', path.len - 1) != NULL) {
            return flag_invalid(error, "authorization-always-allow-paths", a->open_paths,
                                "* may only be at the end of a path");
        }
    }
    if (p->ca_file == NULL) {
        return 0;
    }
    p->username_headers = p->username_headers != NULL ? p->username_headers : "x-remote-user";
    p->group_headers = p->group_headers != NULL ? p->group_headers : "x-remote-group";
    p->extra_prefixes = p->extra_prefixes != NULL ? p->extra_prefixes : "x-remote-extra-";
    return kube_front_proxy_settle(p, NULL, error);
}

static int settle_gates(struct component_flags *c, struct kvs_error *error)
{
    int err = kube_gates_parse(c->emulated_version, c->gates, &c->options->gates, error);

    metrics_native_switch(kube_gates_is_on(&c->options->gates, KUBE_GATE_NativeHistograms));
    return err;
}

int component_flags_settle(struct component_flags *c, struct kvs_error *error)
{
    static int (*const steps[])(struct component_flags * c, struct kvs_error * error) = {
        settle_prefix, settle_lease, settle_access, settle_gates};
    struct kube_component_options *o = c->options;
    int err = process_flags_settle(&c->process, error);

    settle_empty(o);
    o->log_level = c->process.level;
    o->log_format = c->process.format;
    o->serving.tls_policy = &c->process.tls;
    o->serving.flags = c->process.listed;
    o->serving.disabled_metrics = c->process.disabled_metrics;
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(steps); i++) {
        err = steps[i](c, error);
    }
    return err;
}

static int check_files(struct component_flags *c, struct kvs_error *error)
{
    const struct kube_component_options *o = c->options;
    const struct kube_component_serving *s = &o->serving;
    const struct named_file files[] = {
        {"--kubeconfig", o->kubeconfig, NAMED_KUBECONFIG, NAMED_REQUIRED},
        {"--metrics-kubeconfig", o->metrics_kubeconfig, NAMED_KUBECONFIG, NAMED_REQUIRED},
        {"--etcd-cafile", o->store_tls.ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--etcd-certfile", o->store_tls.cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--etcd-keyfile", o->store_tls.key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--tls-cert-file", s->cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--tls-private-key-file", s->key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--cert-dir", s->cert_dir, NAMED_DIRECTORY, NAMED_OPTIONAL},
        {"--client-ca-file", s->client_ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--requestheader-client-ca-file", s->access.proxies.ca_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--authentication-kubeconfig", s->access.authentication_kubeconfig, NAMED_KUBECONFIG,
         NAMED_REQUIRED},
        {"--authorization-kubeconfig", s->access.authorization_kubeconfig, NAMED_KUBECONFIG,
         NAMED_REQUIRED},
    };

    return named_files_check(&c->files, files, ARRAY_LEN(files), error);
}

static void notify_ready(void *ctx)
{
    (void)ctx;
    notify_service_manager("READY=1");
}

int component_main_run(struct component_flags *c, struct kvs_error *error)
{
    int err = check_files(c, error);

    err = err != 0 ? err : named_files_check_sni(&c->files, &c->process.tls, error);
    if (c->check_files) {
        return err != 0 ? err : kube_component_check(c->options, error);
    }
    c->options->ready = notify_ready;
    (void)signal(SIGPIPE, SIG_IGN);
    limits_raise_files();
    if (c->options->serving.cert_file == NULL && c->options->serving.port != 0) {
        confine_allow(c->options->serving.cert_dir, CONFINE_STATE);
    }
    err = err != 0 ? err : confine_self(c->options->name, CONFINE_SERVER, error);
    return err != 0 ? err : kube_component_run(c->options, error);
}

void component_main_end(struct component_flags *c, int err, const struct kvs_error *error)
{
    if (err != 0) {
        named_files_print_error(&c->files, c->options->name, error);
    }
    arena_fini(&c->arena);
}
