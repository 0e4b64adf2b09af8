#include "kube/node/kubelet/driver/node/identity.h"

#include <signal.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/metrics.h"
#include "kube/storage/client/client_https.h"
#include "kube/node/kubelet/driver/server/credentials.h"

/* --- client certificate ----------------------------------------------------------------------- */

/* Both clients reconnect with the new certificate. */
static void client_renewed(struct certificate *c)
{
    struct kubelet *k = c->ctx;
    struct kvs_error error = {0};
    int err = kube_https_use_pair(k->https, c->file, &error);

    if (err == 0) {
        err = kube_https_use_pair(kube_client_connection(k->client), c->file, &error);
    }
    if (err != 0) {
        log_error(k->log, "cannot use the node's certificate", LOG_STR("file", c->file),
                  LOG_STR("reason", error.msg));
    }
}

/* The API server no longer accepts this node. If there is a bootstrap kubeconfig, the kubelet exits
 * so that it joins again when it is restarted. */
static void client_expired(struct certificate *c)
{
    struct kubelet *k = c->ctx;
    const char *joins = k->options.bootstrap_kubeconfig;

    if (joins != NULL && access(joins, R_OK) == 0 && !k->stopping) {
        log_error(k->log, "the node's certificate has expired; exiting to rejoin on restart",
                  LOG_STR("file", c->file));
        (void)raise(SIGTERM);
    }
}

/* --- serving certificate ---------------------------------------------------------------------- */

static void server_renewed(struct certificate *c)
{
    serve_credentials_use(c->ctx, c->file);
}

/* --- open and close --------------------------------------------------------------------------- */

static int identity_begin(struct kubelet *k,
                          struct certificate *c,
                          const struct kubelet_certificate_kind *kind,
                          void (*renewed)(struct certificate *c),
                          struct kvs_error *error)
{
    int err;

    c->kind = kind;
    c->subject.common_name = k->identity.user;
    c->subject.organization = "system:nodes";
    c->dir = k->options.cert_dir;
    c->loop = k->loop;
    c->log = k->log;
    c->https = k->https;
    c->renewed = renewed;
    c->ctx = k;
    err = certificate_open(c, error);
    if (err == 0 && c->life.until_s != 0) {
        renewed(c);
    }
    return err;
}

int identity_open(struct kubelet *k, struct kvs_error *error)
{
    int err = 0;

    if (k->settings.rotate_certificates) {
        k->identity.client.expired = client_expired;
        err = identity_begin(k, &k->identity.client, &kubelet_certificate_client, client_renewed,
                             error);
    }
    if (err == 0 && k->settings.server_bootstrap && k->settings.cert_file == NULL) {
        k->identity.names[0] = k->options.hostname;
        k->identity.names[1] = k->node.machine.address;
        k->identity.names[2] = k->node.machine.second_address;
        k->identity.server.subject = (struct kube_pki_subject){
            .names = k->identity.names, .n_names = k->identity.names[2][0] != '\0' ? 3 : 2};
        err = identity_begin(k, &k->identity.server, &kubelet_certificate_server, server_renewed,
                             error);
    }
    return err;
}

void identity_close(struct kubelet *k)
{
    certificate_close(&k->identity.client);
    certificate_close(&k->identity.server);
}

/* --- metrics ---------------------------------------------------------------------------------- */

static void write_life(const struct kubelet *k,
                       const struct certificate *c,
                       const char *name,
                       const char *help,
                       struct buf *to)
{
    metrics_head(to, name, "gauge", help);
    if (c->life.until_s == 0) {
        buf_printf(to, "%s +Inf\n", name);
    } else {
        buf_printf(to, "%s %lld\n", name, (long long)(c->life.until_s - kubelet_now_ms(k) / 1000));
    }
}

void identity_metrics(const struct kubelet *k, struct buf *to)
{
    const struct certificate *client = &k->identity.client;
    const struct certificate *server = &k->identity.server;

    if (client->loop != NULL) {
        write_life(k, client, "kubelet_certificate_manager_client_ttl_seconds",
                   "Seconds until the client certificate expires; +Inf: there is none", to);
        metrics_counter(to, "kubelet_certificate_manager_client_expiration_renew_errors",
                        "Failed attempts to renew the client certificate", client->n_failures);
    }
    if (server->loop != NULL) {
        write_life(k, server, "kubelet_certificate_manager_server_ttl_seconds",
                   "Seconds until the server certificate expires; +Inf: there is none", to);
        metrics_counter(to, "kubelet_server_expiration_renew_errors",
                        "Failed attempts to renew the server certificate", server->n_failures);
    }
}
