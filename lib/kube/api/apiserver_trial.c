/* See apiserver_trial.h. */
#include "kube/api/apiserver_trial.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/path.h"
#include "kube/access/pki/pki.h"

static int store_range(struct client_host *h,
                       const struct kvs_range_req *req,
                       struct arena *a,
                       struct kvs_range_resp *resp)
{
    (void)h;
    (void)req;
    (void)a;
    (void)resp;
    return 0;
}

static int store_txn(struct client_host *h,
                     const struct kvs_txn_req *req,
                     struct arena *a,
                     struct kvs_txn_resp *resp)
{
    (void)h;
    (void)req;
    (void)a;
    (void)resp;
    return KVS_E_UNSUPPORTED;
}

static bool store_recall(struct client_host *h, kvs_revision from, struct buf *to)
{
    (void)h;
    (void)from;
    (void)to;
    return true;
}

struct kvs_client *apiserver_trial_client(struct apiserver_trial *t, struct loop *loop)
{
    t->host = (struct client_host){1, store_range, store_txn, store_recall};
    return client_hosted_open(loop, &t->host);
}

/* One text has the certificate and its key, so it can stand in for either. */
static int make_pair(struct apiserver_trial *t, struct kvs_error *error)
{
    const struct kube_pki_subject subject = {.common_name = "trial", .client = true, .days = 1};
    BUF(cert);
    BUF(key);
    int err = kube_pki_temporary(&subject, &cert, &key, error);

    if (err != 0) {
        return err;
    }
    t->pair_fd = memfd_create("trial", MFD_CLOEXEC);
    if (t->pair_fd < 0) {
        return error_errno(error, "memfd_create");
    }
    (void)path_format(t->pair_path, sizeof t->pair_path, "/proc/self/fd/%d", t->pair_fd);
    return dprintf(t->pair_fd, "%s%s", (const char *)cert.data, (const char *)key.data) > 0
               ? 0
               : error_errno(error, t->pair_path);
}

static int replace(struct apiserver_trial *t, const char **file, struct kvs_error *error)
{
    *file = t->pair_path;
    return t->pair_path[0] != '\0' ? 0 : make_pair(t, error);
}

/* A start would create the signing key and its public half. */
static int
replace_token_key(struct apiserver_trial *t, struct kube_api_options *o, struct kvs_error *error)
{
    size_t n = 0;

    t->key_files = kvs_calloc(o->tokens.n_key_files + 1, sizeof *t->key_files);
    if (t->key_files == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < o->tokens.n_key_files; i++) {
        if (strcmp(o->tokens.key_files[i], o->token_public_file) != 0) {
            t->key_files[n++] = o->tokens.key_files[i];
        }
    }
    o->tokens.key_files = t->key_files;
    o->tokens.n_key_files = n;
    return replace(t, &o->token_key_file, error);
}

int apiserver_trial_adapt(struct apiserver_trial *t,
                          struct kube_api_options *o,
                          struct kvs_error *error)
{
    const char **files[] = {&o->cert_file,
                            &o->key_file,
                            &o->client_ca_file,
                            &t->proxies.ca_file,
                            &o->proxy_cert_file,
                            &o->proxy_key_file,
                            &o->peer_ca_file,
                            &o->kubelet_cert_file,
                            &o->kubelet_key_file,
                            &o->kubelet_ca_file,
                            &o->cluster_proxy.ca_file,
                            &o->cluster_proxy.cert_file,
                            &o->cluster_proxy.key_file};
    int err = 0;

    o->bind_address = ""; /* The TLS context is made, for an empty list of addresses. */
    t->proxies = *o->proxies;
    o->proxies = &t->proxies;
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(files); i++) {
        err = apiserver_is_pending(t->pending, *files[i]) ? replace(t, files[i], error) : 0;
    }
    return err != 0 || access(o->token_key_file, F_OK) == 0 ? err : replace_token_key(t, o, error);
}

void apiserver_trial_fini(struct apiserver_trial *t)
{
    if (t->pair_path[0] != '\0') {
        (void)close(t->pair_fd);
    }
    kvs_free(t->key_files);
    t->pending->n = 0;
}
