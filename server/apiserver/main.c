/* kube-apiserver: the API server as a program, with Kubernetes' flags where there are such.
 *
 * Everything but the command line is in lib/kube/api; see kube/api/apiserver.h. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "audit_log.h"
#include "base/log.h"
#include "base/view.h"
#include "flags/flags.h"
#include "kube/admission/admission.h"
#include "kube/api/apiserver.h"
#include "kube/schema/version.h"
#include "shared/limits.h"
#include "shared/notify.h"

struct arguments {
    struct kube_apiserver_options options;
    unsigned port;
    const char *log_level;
    uint32_t event_ttl_ms;
    bool anonymous;
    struct flag_list required_claims;
    const char *plugins_on;
    struct flag_list gates;
    const char *audit_path;
    const char *audit_format;
    struct log_rotation audit_rotation;
    unsigned audit_megabytes;
    bool version;
    bool help;
};

static void main_ready(void *ctx, uint16_t port)
{
    (void)ctx;
    (void)port;
    notify_service_manager("READY=1");
}

static int
main_fail(struct kvs_error *error, const char *flag, struct kvs_view value, const char *why)
{
    error->code = KVS_E_INVALID;
    (void)snprintf(error->msg, sizeof error->msg, "invalid --%s \"%.*s\": %s", flag, (int)value.len,
                   (const char *)value.data, why);
    return KVS_E_INVALID;
}

/* Who counts on a plugin that there is not has to know. */
static int main_check_plugins(const struct arguments *a, struct kvs_error *error)
{
    unsigned plugins = KUBE_PLUGINS_ALL;

    return a->plugins_on != NULL && kube_plugins_disable(a->plugins_on, &plugins, error) != 0
               ? main_fail(error, "enable-admission-plugins", view_str(a->plugins_on),
                           "it names a plugin that there is not")
               : 0;
}

static int main_check_modes(const struct arguments *a, struct kvs_error *error)
{
    const char *modes = a->options.decisions.flags.modes;
    struct kvs_view mode;

    while (modes != NULL && view_next_item(&modes, &mode)) {
        if (!view_equal_str(mode, "Node") && !view_equal_str(mode, "RBAC") &&
            !view_equal_str(mode, "Webhook")) {
            return main_fail(error, "authorization-mode", mode, "there are Node, RBAC and Webhook");
        }
    }
    return 0;
}

static int main_conflict(struct kvs_error *error, const char *text)
{
    error->code = KVS_E_INVALID;
    (void)snprintf(error->msg, sizeof error->msg, "%s", text);
    return KVS_E_INVALID;
}

static bool main_version_is_known(const char *version)
{
    return strcmp(version, "v1") == 0 || strcmp(version, "v1beta1") == 0;
}

/* Flags that need or exclude each other, in Kubernetes' words. */
static int main_check_users(const struct arguments *a, struct kvs_error *error)
{
    const struct kube_login_options *l = &a->options.login;
    const struct kube_decision_options *d = &a->options.decisions;
    const struct login_flags *o = &l->oidc;
    bool has_oidc = o->issuer_url != NULL || o->client_id != NULL || o->username_claim != NULL ||
                    o->username_prefix != NULL || o->groups_claim != NULL ||
                    o->groups_prefix != NULL || a->required_claims.n > 0 ||
                    o->signing_algs != NULL || l->oidc_ca_file != NULL;

    if (l->config_file != NULL && has_oidc) {
        return main_conflict(error, "authentication-config file and oidc-* flags are mutually "
                                    "exclusive");
    }
    if (has_oidc && (o->issuer_url == NULL || o->client_id == NULL)) {
        return main_conflict(error, "oidc-issuer-url and oidc-client-id must be specified together "
                                    "when any oidc-* flags are set");
    }
    if (d->config_file != NULL && (d->flags.modes != NULL || d->flags.kubeconfig != NULL)) {
        return main_conflict(error, "--authorization-config can not be specified when "
                                    "--authorization-mode or --authorization-webhook-* flags are "
                                    "defined");
    }
    if (!main_version_is_known(l->webhook_version)) {
        return main_fail(error, "authentication-token-webhook-version",
                         view_str(l->webhook_version), "use v1 or v1beta1");
    }
    for (size_t i = 0; i < a->required_claims.n; i++) {
        if (strchr(a->required_claims.items[i], '=') == NULL) {
            return main_fail(error, "oidc-required-claim", view_str(a->required_claims.items[i]),
                             "malformed pair, expect key=value");
        }
    }
    return main_version_is_known(d->flags.version)
               ? 0
               : main_fail(error, "authorization-webhook-version", view_str(d->flags.version),
                           "use v1 or v1beta1");
}

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    struct kube_apiserver_options *o = &a->options;
    const struct flag table[] = {
        {"Store", "store", FLAG_STRING, &o->store, "embedded:default.keelson",
         "embedded:DIR for a store in this process, or endpoints of a store: "
         "https://a:2379,https://b:2379"},
        {NULL, "store-listen", FLAG_STRING, &o->store_listen, "",
         "URL on which the embedded store serves other programs, such as the scheduler and "
         "etcdctl"},
        {NULL, "etcd-servers", FLAG_STRING, &o->store, "", "same as --store (Kubernetes' name)"},
        {NULL, "etcd-cafile", FLAG_STRING, &o->store_tls.ca_file, "",
         "CA of the store's server certificates"},
        {NULL, "etcd-certfile", FLAG_STRING, &o->store_tls.cert_file, "",
         "client certificate for the store"},
        {NULL, "etcd-keyfile", FLAG_STRING, &o->store_tls.key_file, "", "key of --etcd-certfile"},
        {"Serving", "bind-address", FLAG_STRING, &o->bind_address, "0.0.0.0",
         "address to listen on; several: 127.0.0.1,10.0.0.1"},
        {NULL, "secure-port", FLAG_UINT, &a->port, "6443", "HTTPS port; 0: any free port"},
        {NULL, "advertise-address", FLAG_STRING, &o->advertise_address, "127.0.0.1",
         "address at which clients reach this server"},
        {NULL, "cert-dir", FLAG_STRING, &o->cert_dir, "default.keelson/pki",
         "directory of the CA and certificates; created on the first start"},
        {NULL, "write-kubeconfig", FLAG_STRING, &o->kubeconfig, "",
         "file to write the administrator's kubeconfig to"},
        {NULL, "tls-cert-file", FLAG_STRING, &o->tls_cert_file, "",
         "serving certificate; default: created in --cert-dir"},
        {NULL, "tls-private-key-file", FLAG_STRING, &o->tls_key_file, "", "key of --tls-cert-file"},
        {NULL, "enable-priority-and-fairness", FLAG_BOOL, &o->fairness, "true",
         "divide the places for requests as flow schemas and priority levels say, and let requests "
         "wait for one"},
        {NULL, "max-requests-inflight", FLAG_UINT, &o->reads_max, "400",
         "places for reading requests; with priority and fairness they are added to those for "
         "changing ones. 0 for both: any number"},
        {NULL, "max-mutating-requests-inflight", FLAG_UINT, &o->writes_max, "200",
         "places for changing requests"},
        {NULL, "request-timeout", FLAG_DURATION_MS, &o->request_timeout_ms, "1m0s",
         "how long a request may take, unless it is a watch, a log or the like; 0s: any time"},
        {NULL, "shutdown-delay-duration", FLAG_DURATION_MS, &o->shutdown_delay_ms, "0s",
         "how long to go on serving, no longer ready, when told to stop"},
        {"Users", "client-ca-file", FLAG_STRING, &o->client_ca_file, "",
         "CA of the users' certificates; default: created in --cert-dir"},
        {NULL, "anonymous-auth", FLAG_BOOL, &a->anonymous, "true",
         "accept requests without an identity, as the user system:anonymous"},
        {NULL, "token-auth-file", FLAG_STRING, &o->token_file, "",
         "file with static tokens, one per line: token,user,uid,\"group1,group2\""},
        {NULL, "enable-bootstrap-token-auth", FLAG_BOOL, &o->bootstrap_tokens, "false",
         "let nodes join with tokens from secrets of type bootstrap.kubernetes.io/token in "
         "kube-system"},
        {NULL, "requestheader-client-ca-file", FLAG_STRING, &o->proxies.ca_file, "",
         "CA of front proxies, which pass on the user in request headers; default: "
         "front-proxy-ca.crt in --cert-dir, with the other --requestheader flags as kubeadm sets "
         "them"},
        {NULL, "requestheader-allowed-names", FLAG_STRING, &o->proxies.allowed_names, "",
         "common names allowed in front proxy certificates; empty: any"},
        {NULL, "requestheader-username-headers", FLAG_STRING, &o->proxies.username_headers, "",
         "headers with the user name: X-Remote-User"},
        {NULL, "requestheader-uid-headers", FLAG_STRING, &o->proxies.uid_headers, "",
         "headers with the user's UID: X-Remote-Uid"},
        {NULL, "requestheader-group-headers", FLAG_STRING, &o->proxies.group_headers, "",
         "headers with the user's groups: X-Remote-Group"},
        {NULL, "requestheader-extra-headers-prefix", FLAG_STRING, &o->proxies.extra_prefixes, "",
         "prefixes of headers with extra user information: X-Remote-Extra-"},
        {NULL, "proxy-client-cert-file", FLAG_STRING, &o->proxy_cert_file, "",
         "client certificate for extension API servers; default: created in --cert-dir"},
        {NULL, "proxy-client-key-file", FLAG_STRING, &o->proxy_key_file, "",
         "key of --proxy-client-cert-file"},
        {NULL, "service-account-issuer", FLAG_STRING, &o->issuer,
         "https://kubernetes.default.svc.cluster.local", "issuer of service account tokens"},
        {NULL, "service-account-signing-key-file", FLAG_STRING, &o->token_key_file, "",
         "private key that signs service account tokens; default: created in --cert-dir"},
        {NULL, "service-account-key-file", FLAG_STRING, &o->token_public_file, "",
         "public key of --service-account-signing-key-file"},
        {"Users of others", "authentication-config", FLAG_STRING, &o->login.config_file, "",
         "file with an AuthenticationConfiguration: OpenID issuers, anonymous users; reloaded when "
         "it changes"},
        {NULL, "oidc-issuer-url", FLAG_STRING, &o->login.oidc.issuer_url, "",
         "https URL of an OpenID issuer whose tokens are accepted"},
        {NULL, "oidc-client-id", FLAG_STRING, &o->login.oidc.client_id, "",
         "client ID that these tokens have to be issued to"},
        {NULL, "oidc-username-claim", FLAG_STRING, &o->login.oidc.username_claim, "sub",
         "claim with the user name"},
        {NULL, "oidc-username-prefix", FLAG_STRING, &o->login.oidc.username_prefix, "",
         "prefix of user names; default: the issuer's URL and #, except for the claim email; -: "
         "none"},
        {NULL, "oidc-groups-claim", FLAG_STRING, &o->login.oidc.groups_claim, "",
         "claim with the user's groups"},
        {NULL, "oidc-groups-prefix", FLAG_STRING, &o->login.oidc.groups_prefix, "",
         "prefix of groups"},
        {NULL, "oidc-required-claim", FLAG_LIST, &a->required_claims, "",
         "claim that tokens must have: key=value; may be repeated"},
        {NULL, "oidc-signing-algs", FLAG_STRING, &o->login.oidc.signing_algs, "RS256",
         "accepted signing algorithms, comma-separated"},
        {NULL, "oidc-ca-file", FLAG_STRING, &o->login.oidc_ca_file, "",
         "CA of the issuer's certificate; default: the system's"},
        {NULL, "authentication-token-webhook-config-file", FLAG_STRING, &o->login.webhook_file, "",
         "kubeconfig of a webhook that is asked about tokens nobody else knows"},
        {NULL, "authentication-token-webhook-version", FLAG_STRING, &o->login.webhook_version,
         "v1beta1", "version of the TokenReviews that it gets"},
        {NULL, "authentication-token-webhook-cache-ttl", FLAG_DURATION_MS, &o->login.webhook_ttl_ms,
         "2m", "how long to remember its answers"},
        {"Authorization", "authorization-mode", FLAG_STRING, &o->decisions.flags.modes, "Node,RBAC",
         "who decides, in this order: Node, RBAC, Webhook"},
        {NULL, "authorization-config", FLAG_STRING, &o->decisions.config_file, "",
         "file with an AuthorizationConfiguration instead, for several webhooks; reloaded when it "
         "changes"},
        {NULL, "authorization-webhook-config-file", FLAG_STRING, &o->decisions.flags.kubeconfig, "",
         "kubeconfig of the webhook of --authorization-mode"},
        {NULL, "authorization-webhook-version", FLAG_STRING, &o->decisions.flags.version, "v1beta1",
         "version of the SubjectAccessReviews that it gets"},
        {NULL, "authorization-webhook-cache-authorized-ttl", FLAG_DURATION_MS,
         &o->decisions.flags.allowed_ttl_ms, "5m", "how long to remember what it allows"},
        {NULL, "authorization-webhook-cache-unauthorized-ttl", FLAG_DURATION_MS,
         &o->decisions.flags.denied_ttl_ms, "30s", "how long to remember what it does not allow"},
        {"Kubelets", "kubelet-client-certificate", FLAG_STRING, &o->kubelet_cert_file, "",
         "client certificate for kubelets; default: created in --cert-dir"},
        {NULL, "kubelet-client-key", FLAG_STRING, &o->kubelet_key_file, "",
         "key of --kubelet-client-certificate"},
        {NULL, "kubelet-certificate-authority", FLAG_STRING, &o->kubelet_ca_file, "",
         "CA of the kubelets' serving certificates; default: not verified"},
        {NULL, "kubelet-preferred-address-types", FLAG_STRING, &o->kubelet_address_types,
         "InternalIP,ExternalIP,Hostname",
         "types of node addresses to use, in order of preference"},
        {"Cluster", "service-cluster-ip-range", FLAG_STRING, &o->service_ips, "10.96.0.0/16",
         "address range for services"},
        {NULL, "service-node-port-range", FLAG_STRING, &o->node_ports, "30000-32767",
         "port range for services of type NodePort"},
        {NULL, "create-manifests", FLAG_STRING, &o->manifests, "",
         "directory of manifests; objects that do not exist yet are created at startup"},
        {NULL, "disable-admission-plugins", FLAG_STRING, &o->plugins_off, "",
         "default admission plugins to disable, comma-separated"},
        {NULL, "enable-admission-plugins", FLAG_STRING, &a->plugins_on, "",
         "admission plugins that have to be there; all that there are are enabled"},
        {NULL, "feature-gates", FLAG_LIST, &a->gates, "",
         "feature gates: Name=true,Other=false; most can only be set to their default"},
        {NULL, "event-ttl", FLAG_DURATION_MS, &a->event_ttl_ms, "1h", "how long to keep events"},
        {"Encryption", "encryption-provider-config", FLAG_STRING, &o->encryption, "",
         "file with the EncryptionConfiguration that says which objects are encrypted in the "
         "store, "
         "and how"},
        {NULL, "encryption-provider-config-automatic-reload", FLAG_BOOL, &o->encryption_reloads,
         "false", "use that file's new contents when it has changed"},
        {"Audit log", "audit-policy-file", FLAG_STRING, &o->audit_policy, "",
         "file with the Policy that says which requests are recorded"},
        {NULL, "audit-log-path", FLAG_STRING, &a->audit_path, "",
         "file to record them in; -: standard output"},
        {NULL, "audit-log-maxsize", FLAG_UINT, &a->audit_megabytes, "100",
         "megabytes after which a new file is begun"},
        {NULL, "audit-log-maxbackup", FLAG_UINT, &a->audit_rotation.n_backups, "0",
         "how many full files to keep; 0: all"},
        {NULL, "audit-log-maxage", FLAG_UINT, &a->audit_rotation.age_days, "0",
         "days to keep full files; 0: for ever"},
        {NULL, "audit-log-compress", FLAG_BOOL, &a->audit_rotation.compress, "false",
         "compress full files with gzip"},
        {NULL, "audit-log-format", FLAG_STRING, &a->audit_format, "json", "json, one event a line"},
        {"Other", "log-level", FLAG_STRING, &a->log_level, "info",
         "debug (logs each request), info, warn or error"},
        {NULL, "allow-privileged", FLAG_REFUSED_BOOL, NULL, "true",
         "forbid privileged containers with Pod Security admission or a policy"},
        {NULL, "insecure-port", FLAG_REFUSED, NULL, "0", "use --secure-port"},
        {NULL, "version", FLAG_BOOL, &a->version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, &a->help, "", "print this text and exit"},
    };
    const struct flags flags = {
        .table = table, .n = sizeof table / sizeof table[0], .env_prefix = "KEELSON_APISERVER_"};
    int err = flags_parse(&flags, argc, argv, error);

    if (err == 0 && a->port > UINT16_MAX) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg, "invalid --secure-port (maximum %u)",
                       UINT16_MAX);
        err = KVS_E_INVALID;
    }
    if (err == 0 && log_level_parse(a->log_level) < 0) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg,
                       "invalid --log-level \"%s\": use debug, info, warn or error", a->log_level);
        err = KVS_E_INVALID;
    }
    if (err == 0 && strcmp(a->audit_format, "json") != 0) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg, "invalid --audit-log-format \"%s\": use json",
                       a->audit_format);
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        err = main_check_plugins(a, error);
    }
    if (err == 0) {
        err = main_check_modes(a, error);
    }
    if (err == 0) {
        err = main_check_users(a, error);
    }
    for (size_t i = 0; err == 0 && i < a->gates.n; i++) {
        err = kube_gates_parse(a->gates.items[i], &o->gates, error);
    }
    a->audit_rotation.size_bytes = (uint64_t)(a->audit_megabytes == 0 ? 100 : a->audit_megabytes)
                                   << 20;
    o->event_ttl_s = a->event_ttl_ms / 1000;
    o->login.no_anonymous = !a->anonymous;
    o->login.oidc.required_claims = a->required_claims.items;
    o->login.oidc.n_required_claims = a->required_claims.n;
    if (err == 0) {
        o->log_level = (enum kvs_log_level)log_level_parse(a->log_level);
    }
    if (err == 0 && a->help) {
        flags_print(&flags);
    }
    o->port = (uint16_t)a->port;
    return err;
}

static int main_run(struct arguments *a, struct kvs_error *error)
{
    struct audit_log *log = NULL;
    int err = 0;

    if (a->audit_path != NULL) {
        err = audit_log_open(a->audit_path, &a->audit_rotation, &log, error);
        a->options.audit_write = audit_log_write;
        a->options.audit_ctx = log;
    }
    if (err == 0) {
        err = kube_apiserver_run(&a->options, error);
    }
    audit_log_close(log);
    return err;
}

int main(int argc, char **argv)
{
    struct arguments a = {.port = 6443,
                          .log_level = "info",
                          .event_ttl_ms = 3600000,
                          .audit_megabytes = 100,
                          .audit_format = "json",
                          .anonymous = true};
    struct kvs_error error = {0};

    kube_apiserver_options_init(&a.options);
    a.options.ready = main_ready;
    if (main_parse(&a, argc, argv, &error) != 0) {
        (void)fprintf(stderr, "kube-apiserver: %s\n", error.msg);
        return 2;
    }
    if (a.help) {
        return 0;
    }
    if (a.version) {
        (void)printf("Kubernetes %s\n", KUBE_VERSION);
        return 0;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    limits_raise_files();
    if (main_run(&a, &error) != 0) {
        (void)fprintf(stderr, "kube-apiserver: %s\n", error.msg);
        return 1;
    }
    return 0;
}
