/* TLS bootstrapping, as kubeadm prepares it. The token in the bootstrap kubeconfig can only request
 * a node certificate. The result is the node's kubeconfig, which refers to the certificate file. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/error.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/node/certificate.h"
#include "kube/node/kubelet/driver/node/identity.h"
#include "kube/storage/client/kubeconfig.h"

enum { FILE_BYTES_MAX = 1 << 20 };

/* --- an existing kubeconfig ------------------------------------------------------------------- */

/* Reads a kubeconfig's certificate or key, either inline or from a file. */
static int read_part(const char *text, const char *file, struct buf *to, struct kvs_error *error)
{
    if (text != NULL) {
        buf_append_str(to, text);
        return 0;
    }
    if (file == NULL) {
        return error_set(error, KVS_E_INVALID, "it has no client certificate");
    }
    return text_file_read(file, FILE_BYTES_MAX, to, error);
}

static int check_certificate(const struct tls_options *tls, int64_t now_s, struct kvs_error *error)
{
    struct kube_pki_life life;
    BUF(cert);
    BUF(key);
    int err;

    err = read_part(tls->cert_text, tls->cert_file, &cert, error);
    if (err == 0) {
        err = read_part(tls->key_text, tls->key_file, &key, error);
    }
    if (err == 0) {
        err = kube_pki_check_pair(buf_view(&cert), buf_view(&key), NULL, &life, error);
    }
    if (err == 0 && life.until_s <= now_s) {
        err = error_set(error, KVS_E_INVALID, "its client certificate has expired");
    }
    return err;
}

static bool has_joined(struct kubelet *k)
{
    const char *file = k->options.kubeconfig;
    struct kvs_error why = {0};
    struct kubeconfig config;
    int err;

    if (access(file, F_OK) != 0 && errno == ENOENT) {
        return false;
    }
    err = kubeconfig_read(file, &config, &why);
    if (err == 0) {
        err = check_certificate(&config.tls, kubelet_now_ms(k) / 1000, &why);
        kubeconfig_fini(&config);
    }
    if (err != 0) {
        log_warn(k->log, "the kubeconfig is unusable; joining the cluster again",
                 LOG_STR("file", file), LOG_STR("reason", why.msg));
    }
    return err == 0;
}

/* --- the kubeconfig --------------------------------------------------------------------------- */

/* Quotes the value only if YAML could misread it. */
static void write_text(struct buf *to, const char *name, const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";

    buf_printf(to, "    %s: ", name);
    if (text[strspn(text, plain)] == '\0') {
        buf_append_str(to, text);
    } else {
        buf_append_json(to, view_str(text));
    }
    buf_append_str(to, "\n");
}

static void write_ca(struct buf *to, const struct tls_options *tls)
{
    if (tls->ca_text != NULL) {
        struct kvs_view pem = view_str(tls->ca_text);
        uint8_t *at;

        buf_append_str(to, "    certificate-authority-data: ");
        at = buf_reserve(to, base64_size(pem.len));
        base64_encode((char *)at, pem);
        to->len += base64_size(pem.len);
        buf_append_str(to, "\n");
    } else if (tls->ca_file != NULL) {
        write_text(to, "certificate-authority", tls->ca_file);
    }
    if (tls->insecure_skip_verify) {
        buf_append_str(to, "    insecure-skip-tls-verify: true\n");
    }
    if (tls->server_name != NULL) {
        write_text(to, "tls-server-name", tls->server_name);
    }
}

static bool file_has(const char *file, struct kvs_view text)
{
    BUF(there);

    return text_file_read(file, FILE_BYTES_MAX, &there, NULL) == 0 &&
           view_equal(buf_view(&there), text);
}

/* Writes a kubeconfig for the same server, with the certificate and key in the file `pair`. */
static int write_kubeconfig(const char *file,
                            const struct kubeconfig *joins,
                            const char *pair,
                            struct kvs_error *error)
{
    char url[NET_TEXT_MAX];
    BUF(text);
    int err;

    buf_printf(&text,
               "apiVersion: v1\nkind: Config\ncurrent-context: default-context\n"
               "clusters:\n- name: default-cluster\n  cluster:\n    server: %s%s\n",
               net_addr_url(&joins->server, url), joins->prefix);
    write_ca(&text, &joins->tls);
    buf_append_str(&text, "contexts:\n- name: default-context\n  context:\n"
                          "    cluster: default-cluster\n    namespace: default\n"
                          "    user: default-auth\n"
                          "users:\n- name: default-auth\n  user:\n");
    write_text(&text, "client-certificate", pair);
    write_text(&text, "client-key", pair);
    if (file_has(file, buf_view(&text))) {
        return 0;
    }
    err = kube_pki_keep_original(file, error);
    return err != 0 ? err : kube_pki_write_secret(file, buf_view(&text), error);
}

/* --- the certificate -------------------------------------------------------------------------- */

static void join_renewed(struct certificate *c)
{
    loop_stop(c->loop);
}

static int join_get(struct kubelet *k, struct certificate *c, struct kvs_error *error)
{
    int err;

    *c = (struct certificate){
        .kind = &kubelet_certificate_client,
        .subject = {.common_name = k->identity.user, .organization = "system:nodes"},
        .dir = k->options.cert_dir,
        .loop = k->loop,
        .log = k->log,
        .joins = true,
        .renewed = join_renewed};
    err = kube_https_open(k->loop, k->log, k->options.bootstrap_kubeconfig, KUBELET_AGENT,
                          &c->https, error);
    if (err == 0) {
        err = certificate_open(c, error);
    }
    if (err == 0) {
        log_info(k->log, "joining the cluster",
                 LOG_STR("bootstrap-kubeconfig", k->options.bootstrap_kubeconfig),
                 LOG_STR("user", k->identity.user));
        loop_run(k->loop);
    }
    certificate_close(c);
    kube_https_close(c->https);
    return err;
}

bool join_is_due(struct kubelet *k)
{
    return k->options.bootstrap_kubeconfig != NULL && !has_joined(k);
}

int join_cluster(struct kubelet *k, struct kvs_error *error)
{
    static struct certificate certificate; /* too large for a stack */
    struct kubeconfig joins;
    int err;

    if (!join_is_due(k)) {
        return 0;
    }
    err = kubeconfig_read(k->options.bootstrap_kubeconfig, &joins, error);
    if (err != 0) {
        return err;
    }
    err = join_get(k, &certificate, error);
    if (err == 0 && !k->stopping) {
        err = write_kubeconfig(k->options.kubeconfig, &joins, certificate.file, error);
    }
    if (err == 0 && !k->stopping) {
        certificate_forget_key(&certificate);
        log_info(k->log, "the node has joined", LOG_STR("kubeconfig", k->options.kubeconfig));
    }
    kubeconfig_fini(&joins);
    return err;
}
