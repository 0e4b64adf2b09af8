/* What a kubeconfig says about its current context: where the API server is, and who asks.
 *
 * Blocking (it reads files); any thread. */
#ifndef KUBE_CLIENT_KUBECONFIG_H
#define KUBE_CLIENT_KUBECONFIG_H

#include "base/arena.h"
#include "loop/addr.h"
#include "loop/tls.h"

#define KUBECONFIG_POD_FOLDER "/var/run/secrets/kubernetes.io/serviceaccount"

/* Strings live in the arena. */
struct kubeconfig {
    struct arena arena;
    struct net_addr server;
    const char *prefix; /* of every path: "", or "/k8s/clusters/c-1" */
    const char *namespace;
    const char *token;      /* NULL: none */
    const char *token_file; /* NULL: none; its content changes */
    struct tls_options tls; /* of no use if the server has none */
};

/* `file` NULL: that of a pod, by its environment and its service account. KVS_E_INVALID (the file,
 * or what it asks for: programs that make credentials are not run), KVS_E_NOMEM, in words in
 * `error`. */
KVS_MUST_USE int
kubeconfig_read(const char *file, struct kubeconfig *ret_config, struct kvs_error *error);
/* The same with the URL `server` (NULL: none) in place of the file's. With a `server` and without
 * a `file`, there are no credentials. */
KVS_MUST_USE int kubeconfig_read_for(const char *file,
                                     const char *server,
                                     struct kubeconfig *ret_config,
                                     struct kvs_error *error);
void kubeconfig_fini(struct kubeconfig *c);

/* The first word of a file that holds a token. Errors as above. */
KVS_MUST_USE int kubeconfig_read_token(const char *file,
                                       struct arena *arena,
                                       const char **ret_token,
                                       struct kvs_error *error);

#endif
