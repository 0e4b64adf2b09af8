/* The HTTP face of the registry: an API server as an object, which server/apiserver opens and tests
 * open too.
 *
 *   rpc_http request -> who is it -> route -> may they -> registry / cache / discovery -> reply
 *
 * Health (/healthz, /livez, /readyz) is open to everybody; the rest to whom the cluster's roles
 * allow it (api_auth.h). Loop thread. */
#ifndef KUBE_API_H
#define KUBE_API_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/access/auth/front_proxy.h"
#include "kube/access/external/deciders.h"
#include "kube/access/external/login.h"
#include "kube/storage/registry/registry.h"
#include "loop/addr.h"
#include "loop/loop.h"

struct kube_api;

/* Of a node, as kubeadm has it. */
#define KUBE_KUBELET_ADDRESS_TYPES "InternalIP,ExternalIP,Hostname"

struct audit_policy;
struct kube_token_usage;

/* What is written down of requests (kube/access/audit). */
struct kube_audit {
    const struct audit_policy *policy; /* outlives the server; NULL: nothing */
    /* Gets each line, to be freed with kvs_free; must not block. */
    void (*write)(void *ctx, struct kvs_blob line);
    void *ctx;
};

/* Users whom others know, as the flags say it. All of it outlives the server. */
struct kube_login_options {
    const char *config_file;     /* an AuthenticationConfiguration, instead of `oidc`; NULL: none */
    struct login_flags oidc;     /* issuer_url NULL: none. ca_text is read from ... */
    const char *oidc_ca_file;    /* ... this; NULL: the system's CAs */
    const char *webhook_file;    /* kubeconfig of a webhook that knows tokens; NULL: none */
    const char *webhook_version; /* "v1", "v1beta1" */
    uint32_t webhook_ttl_ms;     /* how long its answers are remembered */
    bool has_egress[LOGIN_EGRESS_COUNT]; /* the networks that the egress configuration names */
    bool no_anonymous;                   /* who does not say who he is is refused */
};

/* Who decides what users may do; likewise. */
struct kube_decision_options {
    const char *config_file; /* an AuthorizationConfiguration, instead of the rest; NULL: none */
    struct decider_flags flags;
};

/* Tokens of service accounts. All of it outlives the server. */
struct kube_token_options {
    const char *const *other_issuers; /* accepted besides the one that new tokens get */
    size_t n_other_issuers;
    const struct kvs_view *audiences; /* of this server; at least one */
    size_t n_audiences;
    const char *const *key_files; /* keys that verify tokens besides the one that signs */
    size_t n_key_files;
    const char *signer;   /* socket of an external signer, in place of all key files; NULL: none */
    const char *jwks_uri; /* for the discovery document; NULL: on this server */
    const char *external_host; /* its name there, with or without a port; NULL: its address */
    int64_t expiration_max_s;  /* 0: no limit */
    bool extends;              /* tokens that kubelets mount by default are valid for a year */
};

struct kube_tracing_options {
    bool is_on;
    struct net_addr collector;
    uint32_t per_million; /* of the requests that have no trusted parent span */
};

/* An HTTP proxy for connections to nodes, pods and services. */
struct kube_cluster_proxy {
    const char *url; /* "https://host:port", "http://host:port" or a socket's path; NULL: none */
    const char *ca_file;   /* with https; NULL: the system's */
    const char *cert_file; /* with https: this server's, as a client */
    const char *key_file;
};

/* Where componentstatuses asks for /healthz, on 127.0.0.1; 0: it does not ask. */
struct kube_health_ports {
    unsigned controller_manager;
    unsigned scheduler;
};

struct kube_api_options {
    struct loop *loop;
    struct kube_registry *registry;
    struct log *log;
    struct kube_audit audit;
    unsigned reads_max; /* at once, without watches and the like; 0: any number */
    unsigned writes_max;
    bool fairness; /* flow schemas and priority levels say who gets how many of both together */
    uint32_t request_timeout_ms; /* of all but those; 0: none */
    const char *bind_address;    /* "0.0.0.0"; several: "127.0.0.1,10.0.0.1" */
    uint16_t port;               /* 0: any free one */
    struct kube_health_ports health_ports;
    const char *version;   /* what /version reports; NULL: KUBE_VERSION */
    const char *advertise; /* host that discovery tells; NULL: 127.0.0.1 */
    const char *cert_file; /* the server's */
    const char *key_file;
    const char *client_ca_file;             /* who signs the users' certificates */
    const struct kube_front_proxy *proxies; /* settled; outlives the server. NULL: there are none */
    const char *token_key_file; /* signs tokens of service accounts, made if it is not there; NULL:
                                   there are none */
    const char *token_public_file; /* its public half, for others */
    const char *token_file;        /* static tokens (kube/access/auth/token_file.h); NULL: none */
    struct kube_token_usage *token_usage; /* outlives the server; NULL: uses are not recorded */
    bool bootstrap_tokens;                /* let nodes join (kube/access/auth/bootstrap_token.h) */
    const char *proxy_cert_file; /* the server's, as a front proxy of extension API servers; NULL:
                                    none. Both outlive the server */
    const char *proxy_key_file;
    const char *peer_ca_file; /* who signs other API servers' certificates; NULL: none is asked */
    struct kube_cluster_proxy cluster_proxy;
    struct kube_tracing_options tracing;
    const char *kubelet_cert_file; /* the server's, as a client of kubelets; NULL: none */
    const char *kubelet_key_file;
    const char *kubelet_ca_file; /* who signs theirs; NULL: anybody */
    const char
        *kubelet_address_types; /* in order of preference, outlives the server; NULL: above */
    const char *issuer;         /* of the tokens; outlives the server */
    struct kube_token_options tokens;
    const struct tls_policy *tls_policy; /* outlives the server, as the next two; NULL: default */
    const char *const *flags;            /* as in struct kube_zpages */
    const char *started_file;     /* the start counts as done only while it exists; may be NULL */
    const char *cors_origins;     /* regular expressions, with commas; NULL: none */
    const char *hsts_directives;  /* with commas; NULL: none */
    const char *disabled_metrics; /* with commas; NULL: none */
    const char *download_dir;     /* outlives the server; NULL: no downloads */
    const struct kube_admission_config *admission; /* NULL: the default plugins */
    unsigned streams_max;                          /* of an HTTP/2 connection; 0: the default */
    unsigned watch_timeout_s; /* a watch without its own lasts this to twice this; 0: the default */
    bool is_early; /* until kube_api_serve_all, it serves only what needs no pods or workloads */
    struct kube_login_options login;
    struct kube_decision_options decisions; /* flags.modes NULL: Node, RBAC */
};

/* Listens. The registry is ready, or with `is_early` has its early caches. Borrows it and log.
 * KVS_E_ADDRESS, KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int kube_api_open(const struct kube_api_options *options,
                               struct kube_api **ret_api,
                               struct kvs_error *error);

uint16_t kube_api_port(const struct kube_api *api);

/* Ends `is_early`: the registry is ready, and has the initial objects. */
void kube_api_serve_all(struct kube_api *api);

/* Everything around the server is set up: /readyz and /healthz may pass. */
void kube_api_started(struct kube_api *api);

/* Goes on serving, but is not ready any more: balancers look for another server. */
void kube_api_retire(struct kube_api *api);

/* Ends watches, lets requests finish for `grace_ms`, frees; then `cb`, once. */
void kube_api_close(struct kube_api *api, unsigned grace_ms, void (*cb)(void *ctx), void *ctx);

#endif
