/* What the scheduler and the controller manager are apart from their work: a process that reaches
 * the cluster's objects, waits until it leads, works, and stops cleanly.
 *
 *   open --caches are loaded--> WAITING --leads--> WORKING --lost--> (stops its work) --> WAITING
 *                                   `---- SIGTERM, SIGINT ----> all is closed, backwards
 *
 * Not more than one in a process: it handles the process' signals. */
#ifndef KUBE_COMPONENT_H
#define KUBE_COMPONENT_H

#include <stddef.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/tls_policy.h"
#include "kube/access/auth/front_proxy.h"
#include "kube/storage/client/client.h"
#include "kvstore/client.h"
#include "loop/loop.h"

/* What work has at hand. Borrowed until it has stopped. */
struct kube_component {
    struct loop *loop;
    struct kube_client *client; /* its caches are loaded */
    const struct clock *clock;
    struct log *log;
    uint64_t seed;
    const char *host; /* this machine's name */
    const struct kube_gates *gates;
};

#define KUBE_COMPONENT_OPEN_PATHS "/healthz,/readyz,/livez,/healthz/*,/readyz/*,/livez/*"

/* Delegated authentication and authorization. All zero: only certificates count. */
struct kube_component_access {
    const char *authentication_kubeconfig; /* for TokenReviews; NULL: tokens are ignored */
    const char *authorization_kubeconfig;  /* for SubjectAccessReviews; NULL: none are made */
    bool skip_lookup;                      /* of the client CA in the cluster; client_ca.h */
    bool tolerate_lookup_failure;
    uint32_t token_ms; /* how long answers are cached */
    uint32_t allowed_ms;
    uint32_t denied_ms;
    const char *open_paths; /* with commas, may end with "*"; NULL: KUBE_COMPONENT_OPEN_PATHS */
    struct kube_front_proxy proxies; /* settled, if it has a `ca_file` */
};

/* Where it answers how it is, and its figures (HTTPS). */
struct kube_component_serving {
    const char *address;
    unsigned port;         /* 0: nowhere */
    const char *cert_file; /* NULL: one is made at each start; likewise the key */
    const char *key_file;
    const char *cert_dir; /* without `cert_file`: where the certificate is kept; NULL: nowhere */
    const char *client_ca_file;          /* of client certificates; NULL: the cluster's, or none */
    const struct tls_policy *tls_policy; /* may be NULL */
    const char *const *flags;            /* as in struct kube_zpages */
    const char *disabled_metrics;        /* with commas; NULL: none */
    struct kube_component_access access;
};

struct kube_component_options {
    const char *name; /* "kube-scheduler": the lease's, and who manages fields */
    const char
        *store; /* to watch: "https://a:2379,https://b:2379"; NULL: the API server is watched */
    struct kvs_client_tls store_tls;
    const char *store_prefix; /* NULL: "/registry/" */
    const char *server;       /* URL of the API server, in place of the kubeconfig's; NULL */
    const char *kubeconfig;   /* of the API server that gets all calls; NULL: they are direct */
    const char *metrics_kubeconfig; /* stands in for `kubeconfig` if there is a store */
    /* Over an API server, the service account of each part of the work; client_https.h. */
    const char *(*account)(const char *part);
    const char *const *resources; /* plural names to follow, ended by NULL; NULL: all but events */
    const char *const *later_resources; /* further ones, for kube_client_demand; may be NULL */
    bool leader_elect;                  /* false: works at once */
    const char *lease_name;             /* NULL: `name` */
    const char *lease_namespace;        /* NULL: kube-system */
    unsigned lease_ms;                  /* as control_election_options; 0: defaults */
    unsigned renew_ms;
    unsigned retry_ms;
    struct kube_gates gates;
    enum log_level log_level;
    enum log_format log_format;
    struct kube_component_serving serving;
    /* The caches are loaded: it works, or waits for its turn. May be NULL. */
    void (*ready)(void *ctx);
    /* Begins to work. KVS_E_* ends the process. */
    int (*start)(void *ctx, const struct kube_component *component);
    /* Ends what start began; `done` is called once, when nothing is under way any more. */
    void (*stop)(void *ctx, void (*done)(void *done_ctx), void *done_ctx);
    /* Appends the work's figures for Prometheus; only while it runs. */
    void (*metrics)(void *ctx, struct buf *to);
    void *ctx;
};

/* Blocks until SIGTERM or SIGINT, or an error, which `error` says in words. */
KVS_MUST_USE int kube_component_run(const struct kube_component_options *options,
                                    struct kvs_error *error);

/* Reads and validates what kube_component_run does, with the same errors, but writes no file, opens
 * no port and connects to nobody. */
KVS_MUST_USE int kube_component_check(const struct kube_component_options *options,
                                      struct kvs_error *error);

/* For a simulator: starts the component with the loop, log, seed and host of `process`, and handles
 * no signals. Borrows these, `options` and `error` for good; the component is never freed. Errors
 * as above. */
KVS_MUST_USE int kube_component_start(const struct kube_component_options *options,
                                      const struct kube_component *process,
                                      struct kube_component **ret_component,
                                      struct kvs_error *error);
/* Does what SIGTERM does. The loop is stopped when everything is closed. */
void kube_component_stop(struct kube_component *component);

#endif
