#include "kube/api/pages/pages.h"

#include <stdio.h>

#include "kube/access/pki/pki.h"
#include "kube/object/rest/metrics_format.h"

enum { CERT_DAYS = 365 };

void kube_page_reply(struct rpc_call *call,
                     enum kube_page_fields fields,
                     unsigned code,
                     const char *type,
                     struct buf *body)
{
    static const struct rpc_http_field all[KUBE_PAGE_UNCACHED] = {
        {"x-content-type-options", "nosniff"}, {"cache-control", "no-cache, private"}};

    if (body->failed) {
        buf_fini(body);
        rpc_fail(call, RPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    rpc_http_reply(call, code, type, all, (size_t)fields, buf_take(body));
}

void kube_page_reply_metrics(struct rpc_call *call, enum kube_page_fields fields, struct buf *page)
{
    struct kvs_view accept = {"", 0};

    (void)rpc_call_header(call, "accept", &accept);
    kube_page_reply(call, fields, 200, kube_metrics_format(accept, page), page);
}

bool kube_page_reply_z(struct rpc_call *call,
                       enum kube_page_fields fields,
                       const struct kube_zpages *z)
{
    struct kvs_view accept = {"", 0};
    const char *type;
    BUF(body);
    unsigned code;

    (void)rpc_call_header(call, "accept", &accept);
    code = kube_zpage(z, rpc_call_path(call), accept, &type, &body);
    if (code != 0) {
        kube_page_reply(call, fields, code, type, &body);
    }
    return code != 0;
}

int kube_pages_listen(struct rpc_server *server,
                      const char *host,
                      unsigned port,
                      struct tls_context *tls,
                      unsigned tag,
                      struct kvs_error *error)
{
    struct net_addr addr = {.port = (uint16_t)port, .tls = tls != NULL};
    uint16_t used;

    (void)snprintf(addr.host, sizeof addr.host, "%s", host);
    return rpc_listen(server, &addr, tls, RPC_LISTEN_HTTP, tag, &used, error);
}

int kube_pages_tls(const struct tls_options *options,
                   const char *common_name,
                   const char *const *hosts,
                   size_t n_hosts,
                   struct tls_context **ret_tls,
                   struct kvs_error *error)
{
    const struct kube_pki_subject subject = {.common_name = common_name,
                                             .names = hosts,
                                             .n_names = n_hosts,
                                             .server = true,
                                             .days = CERT_DAYS};
    struct tls_options tls = *options;
    BUF(cert);
    BUF(key);
    int err = 0;

    if (tls.cert_file == NULL) {
        err = kube_pki_temporary(&subject, &cert, &key, error);
        tls.key_file = NULL;
        tls.cert_text = (const char *)cert.data;
        tls.key_text = (const char *)key.data;
    }
    return err != 0 ? err : tls_context_new_server(&tls, ret_tls, error);
}
