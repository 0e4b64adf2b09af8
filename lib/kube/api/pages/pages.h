/* What the HTTP servers of controller managers, scheduler, kubelet, proxy and DNS share: ports,
 * certificates, replies, /statusz and /flagz. Loop thread. */
#ifndef KUBE_PAGES_PAGES_H
#define KUBE_PAGES_PAGES_H

#include "kube/object/rest/zpages.h"
#include "loop/tls.h"
#include "rpc/rpc_server.h"

/* The header fields of a reply. Each value includes those before it. */
enum kube_page_fields { KUBE_PAGE_BARE, KUBE_PAGE_NOSNIFF, KUBE_PAGE_UNCACHED };

/* Takes ownership of `body`. */
void kube_page_reply(struct rpc_call *call,
                     enum kube_page_fields fields,
                     unsigned code,
                     const char *type,
                     struct buf *body);

/* The same for a page of metrics, in the format that the call asks for. */
void kube_page_reply_metrics(struct rpc_call *call, enum kube_page_fields fields, struct buf *page);

/* Answers a request for /statusz or /flagz. False if the call is for another page. */
bool kube_page_reply_z(struct rpc_call *call,
                       enum kube_page_fields fields,
                       const struct kube_zpages *z);

/* `tls` NULL: in the clear. Errors as rpc_listen. */
KVS_MUST_USE int kube_pages_listen(struct rpc_server *server,
                                   const char *host,
                                   unsigned port,
                                   struct tls_context *tls,
                                   unsigned tag,
                                   struct kvs_error *error);

/* Without a `cert_file` in the options, the server gets a temporary certificate for `hosts`.
 * Errors as tls_context_new_server. */
KVS_MUST_USE int kube_pages_tls(const struct tls_options *options,
                                const char *common_name,
                                const char *const *hosts,
                                size_t n_hosts,
                                struct tls_context **ret_tls,
                                struct kvs_error *error);

#endif
