/* The transport to an API server: lists and watches over HTTPS fill the caches, calls are requests.
 * Serves node programs, and controllers in front of any conformant API server. */
#ifndef KUBE_CLIENT_HTTPS_H
#define KUBE_CLIENT_HTTPS_H

#include "base/log.h"
#include "kube/storage/client/client.h"
#include "kube/storage/client/https.h"
#include "loop/loop.h"

/* A resource to keep a cache of. */
struct kube_client_follow {
    const struct kube_resource *resource;
    const char *query; /* "fieldSelector=spec.nodeName%3Dnode01"; NULL: all objects */
};

struct kube_client_https_options {
    struct loop *loop;
    struct log *log;        /* may be NULL */
    const char *kubeconfig; /* file; its current context is used */
    const char *server;     /* URL in place of the kubeconfig's; NULL */
    const char *agent;      /* User-Agent: "hollow-node/v1.32.3" */
    const struct kube_client_follow *follow;
    size_t n_follow;
    size_t window; /* events that each cache keeps; 0: 16 */
    /* The service account in kube-system as which a part of the program acts (kube_client_as). The
     * kubeconfig's user asks for its tokens, and makes the calls itself where this is NULL or gives
     * NULL. */
    const char *(*account)(const char *part);
};

/* Copies the options. Starts to list at once and goes on until it is closed, whatever the server
 * does. KVS_E_INVALID (kubeconfig), KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int kube_client_open_https(const struct kube_client_https_options *options,
                                        struct kube_client **ret_client,
                                        struct kvs_error *error);

/* From now on the client lists and watches the resource of `cache` into that cache, which it
 * borrows until it is closed. KVS_E_NOMEM. */
KVS_MUST_USE int kube_client_fill(struct kube_client *client, struct kube_cache *cache);
bool kube_client_fills(struct kube_client *client, const struct kube_cache *cache);

/* Its connection, for kube_https_use_pair; the client's. */
struct kube_https *kube_client_connection(struct kube_client *client);

#endif
