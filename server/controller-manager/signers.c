#include "signers.h"

#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/access/pki/signing.h"

/* In the order of `each`. */
static const struct {
    const char *name;
    const char *in_flags;
} known[N_SIGNERS] = {
    {"kubernetes.io/kube-apiserver-client", "kube-apiserver-client"},
    {"kubernetes.io/kube-apiserver-client-kubelet", "kubelet-client"},
    {"kubernetes.io/kubelet-serving", "kubelet-serving"},
    {"kubernetes.io/legacy-unknown", "legacy-unknown"},
};

void signers_add_flags(struct flag_table *table, struct signers *s)
{
    const struct flag flags[] = {
        {"Signing", "cluster-signing-cert-file", FLAG_STRING, &s->all.cert_file, "",
         "CA that signs approved CertificateSigningRequests of all four signers"},
        {NULL, "cluster-signing-key-file", FLAG_STRING, &s->all.key_file, "",
         "key of --cluster-signing-cert-file"},
        {NULL, "cluster-signing-kube-apiserver-client-cert-file", FLAG_STRING,
         &s->each[0].cert_file, "", "CA of the signer kubernetes.io/kube-apiserver-client"},
        {NULL, "cluster-signing-kube-apiserver-client-key-file", FLAG_STRING, &s->each[0].key_file,
         "", "private key of that CA"},
        {NULL, "cluster-signing-kubelet-client-cert-file", FLAG_STRING, &s->each[1].cert_file, "",
         "CA of the signer kubernetes.io/kube-apiserver-client-kubelet"},
        {NULL, "cluster-signing-kubelet-client-key-file", FLAG_STRING, &s->each[1].key_file, "",
         "private key of that CA"},
        {NULL, "cluster-signing-kubelet-serving-cert-file", FLAG_STRING, &s->each[2].cert_file, "",
         "CA of the signer kubernetes.io/kubelet-serving"},
        {NULL, "cluster-signing-kubelet-serving-key-file", FLAG_STRING, &s->each[2].key_file, "",
         "private key of that CA"},
        {NULL, "cluster-signing-legacy-unknown-cert-file", FLAG_STRING, &s->each[3].cert_file, "",
         "CA of the signer kubernetes.io/legacy-unknown"},
        {NULL, "cluster-signing-legacy-unknown-key-file", FLAG_STRING, &s->each[3].key_file, "",
         "private key of that CA"},
        {NULL, "approve-kubelet-serving-certificates", FLAG_BOOL, &s->approve_serving, "false",
         "approve a node's request for a serving certificate if it asks only for the name and "
         "addresses of its Node"},
    };

    flag_table_add(table, flags, ARRAY_LEN(flags));
}

static bool is_given(const char *value)
{
    return value != NULL && value[0] != '\0';
}

/* NULL: another program signs for this name. */
static const struct signer *signers_find(const struct signers *s, struct kvs_view name)
{
    if (is_given(s->all.cert_file) && is_given(s->all.key_file)) {
        return &s->all;
    }
    for (size_t i = 0; i < N_SIGNERS; i++) {
        if (view_equal_str(name, known[i].name) && is_given(s->each[i].cert_file)) {
            return &s->each[i];
        }
    }
    return NULL;
}

static bool signers_have(void *ctx, struct kvs_view name)
{
    return signers_find(ctx, name) != NULL;
}

static struct kube_pki_request pki_request(const struct controllers_signing *from)
{
    return (struct kube_pki_request){.signer = from->signer,
                                     .pem = from->pem,
                                     .usages = from->usages,
                                     .n_usages = from->n_usages,
                                     .seconds = from->seconds};
}

static int signers_node_request(const struct controllers_signing *request, struct buf *to_user)
{
    const struct kube_pki_request r = pki_request(request);

    return kube_pki_node_request(&r, to_user);
}

static int signers_serving_request(const struct controllers_signing *request, struct buf *to_names)
{
    const struct kube_pki_request r = pki_request(request);

    return kube_pki_serving_request(&r, to_names);
}

static int signers_sign(void *ctx,
                        const struct controllers_signing *request,
                        struct buf *to_cert,
                        struct kvs_error *error)
{
    const struct signer *with = signers_find(ctx, request->signer);
    const struct kube_pki_request r = pki_request(request);

    return with == NULL ? KVS_E_INTERNAL
                        : kube_pki_sign(with->cert_file, with->key_file, &r, to_cert, error);
}

int signers_settle(struct signers *s, struct controllers_config *config, struct kvs_error *error)
{
    for (size_t i = 0; i < N_SIGNERS; i++) {
        bool has_cert = is_given(s->each[i].cert_file);
        const char *problem = NULL;

        if (has_cert != is_given(s->each[i].key_file)) {
            problem = "must be given together";
        } else if (has_cert && (is_given(s->all.cert_file) || is_given(s->all.key_file))) {
            problem = "cannot be combined with --cluster-signing-{cert,key}-file";
        }
        if (problem != NULL) {
            return error_set(error, KVS_E_INVALID, "--cluster-signing-%s-{cert,key}-file %s",
                             known[i].in_flags, problem);
        }
    }
    config->node_request = signers_node_request;
    config->serving_request = s->approve_serving ? signers_serving_request : NULL;
    config->sign = signers_sign;
    config->has_signer = signers_have;
    config->sign_ctx = s;
    return 0;
}

int signers_check_files(const struct signers *s, struct named_files *all, struct kvs_error *error)
{
    const struct named_file files[] = {
        {"--cluster-signing-cert-file", s->all.cert_file, NAMED_CERTS, NAMED_REQUIRED},
        {"--cluster-signing-key-file", s->all.key_file, NAMED_CERT_KEY, NAMED_REQUIRED},
        {"--cluster-signing-kube-apiserver-client-cert-file", s->each[0].cert_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--cluster-signing-kube-apiserver-client-key-file", s->each[0].key_file, NAMED_CERT_KEY,
         NAMED_REQUIRED},
        {"--cluster-signing-kubelet-client-cert-file", s->each[1].cert_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--cluster-signing-kubelet-client-key-file", s->each[1].key_file, NAMED_CERT_KEY,
         NAMED_REQUIRED},
        {"--cluster-signing-kubelet-serving-cert-file", s->each[2].cert_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--cluster-signing-kubelet-serving-key-file", s->each[2].key_file, NAMED_CERT_KEY,
         NAMED_REQUIRED},
        {"--cluster-signing-legacy-unknown-cert-file", s->each[3].cert_file, NAMED_CERTS,
         NAMED_REQUIRED},
        {"--cluster-signing-legacy-unknown-key-file", s->each[3].key_file, NAMED_CERT_KEY,
         NAMED_REQUIRED},
    };

    return named_files_check(all, files, ARRAY_LEN(files), error);
}
