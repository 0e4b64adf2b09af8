/* A whole API server: certificates, store, registry and HTTP, run until it is told to stop. What
 * server/apiserver's command line starts. */
#ifndef KUBE_APISERVER_H
#define KUBE_APISERVER_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/api/api.h"
#include "kube/api/audit_webhook.h"
#include "kube/access/auth/front_proxy.h"
#include "kube/object/schema/gates.h"
#include "kvstore/client.h"
#include "kvstore/node.h"

/* Five minutes; an embedded store compacts itself. */
#define KUBE_COMPACTION_DEFAULT UINT32_MAX

struct kube_apiserver_options {
    const char *store; /* "embedded:DIR", or endpoints: "https://a:2379,https://b:2379" */
    struct kvs_client_tls store_tls;
    const char *store_prefix; /* of all keys, with a slash at both ends */
    uint32_t compaction_ms;   /* between compactions of the store; 0: none */
    /* URLs at which an embedded store serves others, too (scheduler, controllers, etcdctl); https
     * only lets in who has a certificate of the store's own CA (kube/access/pki/pki_store.h). NULL:
     * nobody. */
    const char *store_listen;
    struct kube_health_ports health_ports;
    const char *version; /* what /version reports; NULL: KUBE_VERSION */
    /* Called once the certificates in `cert_dir` exist; an error ends the start. May be NULL. */
    int (*check_files)(void *ctx, struct kvs_error *error);
    void *check_ctx;
    const char *bind_address;
    uint16_t port;
    const char *advertise_address;   /* NULL: 127.0.0.1 */
    const char *cert_dir;            /* CA and certificates; made there if they are missing */
    unsigned event_ttl_s;            /* how long events are kept; 0: an hour */
    const char *kubeconfig;          /* the administrator's, written at start; NULL: none */
    const char *token_file;          /* static tokens, as --token-auth-file has them; NULL: none */
    bool bootstrap_tokens;           /* let nodes join, as --enable-bootstrap-token-auth does */
    const char *issuer;              /* of service accounts' tokens */
    struct kube_login_options login; /* users whom others know */
    struct kube_decision_options decisions; /* who decides what they may do */
    const char *service_ips;                /* range of services' addresses: "10.96.0.0/16" */
    const char *node_ports;                 /* "30000-32767" */
    const char *manifests; /* folder of objects to create unless they exist; NULL: none */
    const struct kube_admission_config *admission; /* NULL: the defaults */
    const bool *not_served; /* built-in resources, by kube_resource_index; NULL: all are served */
    uint16_t service_node_port; /* of the service `kubernetes`; 0: none */
    bool no_endpoints;          /* its endpoints are left to somebody else */
    /* As in struct kube_api_options. */
    struct kube_token_options tokens;
    const struct tls_policy *tls_policy;
    const char *const *flags; /* as in struct kube_zpages */
    const char *started_file; /* the start counts as done only while it exists; may be NULL */
    const char *cors_origins;
    const char *hsts_directives;
    const char *disabled_metrics;
    unsigned streams_max;
    unsigned watch_timeout_s;
    struct kube_gates gates; /* all zero: the defaults */
    /* Who may speak for others by headers, as --requestheader-* say. */
    struct kube_front_proxy proxies;
    /* Shown to extension API servers, as --proxy-client-* say; NULL: a certificate made here. */
    const char *proxy_cert_file;
    const char *proxy_key_file;
    /* Towards other API servers, as --peer-* say; NULL or 0: not given. */
    bool is_peer; /* one of them is given */
    const char *peer_ca_file;
    const char *peer_ip;
    unsigned peer_port;
    /* Towards kubelets, as --kubelet-* say; NULL: a certificate made here, any kubelet's, and
     * KUBE_KUBELET_ADDRESS_TYPES. */
    const char *kubelet_cert_file;
    const char *kubelet_key_file;
    const char *kubelet_ca_file;
    const char *kubelet_address_types;
    struct kube_cluster_proxy cluster_proxy;
    struct kube_tracing_options tracing;
    unsigned reads_max; /* requests at once, as --max-requests-inflight; 0: any number */
    unsigned writes_max;
    bool fairness;               /* as --enable-priority-and-fairness */
    uint32_t request_timeout_ms; /* as --request-timeout; 0: none */
    uint32_t shutdown_delay_ms;  /* it goes on serving when it is told to stop, but is not ready */
    uint32_t store_loss_ms;      /* it stops after so long without the store; 0: never */
    /* The cluster's files where they are not in cert_dir; NULL: they are. */
    const char *client_ca_file;
    const char *tls_cert_file;
    const char *tls_key_file;
    const char *token_key_file;
    const char *const
        *tls_sans; /* more host names and IP addresses for the certificate made here */
    size_t n_tls_sans;
    /* What is encrypted in the store, as --encryption-provider-config has it; NULL: nothing. */
    const char *encryption;
    bool encryption_reloads;  /* when that file has changed */
    const char *audit_policy; /* file that says which requests are recorded; NULL: none */
    /* Gets each line of the audit log, to be freed with kvs_free; must not block. NULL: nobody. */
    void (*audit_write)(void *ctx, struct kvs_blob line);
    void *audit_ctx;
    struct audit_webhook_options audit_webhook; /* kubeconfig NULL: none */
    const char *history_dir;                    /* NULL: no history */
    uint64_t history_age_ms;                    /* 0: likewise */
    unsigned history_megabytes;                 /* 0: likewise */
    const char *download_dir;                   /* NULL: no downloads */
    enum log_level log_level;
    enum log_format log_format;
    /* Runs on the server's thread once it serves; may be NULL. */
    void (*ready)(void *ctx, uint16_t port);
    void *ready_ctx;
};

/* Fills in defaults: embedded in "default.keelson", port 6443 on every address. */
void kube_apiserver_options_init(struct kube_apiserver_options *options);

/* Blocks until SIGTERM or SIGINT, then drains. `error` says in words why it could not start or go
 * on. Not more than one in a process at a time: it handles the process' signals. */
KVS_MUST_USE int kube_apiserver_run(const struct kube_apiserver_options *options,
                                    struct kvs_error *error);

struct apiserver_pending;

/* Reads and validates what kube_apiserver_run does, with the same errors, but writes no file, opens
 * no port or store and makes no connection. While `check_files` runs, `pending` (apiserver_files.h)
 * lists the certificates that a start would have written by then. */
KVS_MUST_USE int kube_apiserver_check(const struct kube_apiserver_options *options,
                                      struct apiserver_pending *pending,
                                      struct kvs_error *error);

#endif
