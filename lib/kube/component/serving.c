#include "kube/component/serving.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/pki/pki.h"
#include "kube/rest/status.h"
#include "loop/tls.h"
#include "rpc/rpc_server.h"

enum { CERT_DAYS = 365 };

struct component_serving {
    struct component_serving_options options;
    struct rpc_server *server;
    struct tls_context *tls;
};

/* --- requests --------------------------------------------------------------------------------- */

static void serving_reply(struct rpc_call *call, unsigned code, const char *type, struct buf *body)
{
    static const struct rpc_http_field fields[] = {{"x-content-type-options", "nosniff"},
                                                   {"cache-control", "no-cache, private"}};

    if (body->failed) {
        buf_fini(body);
        rpc_fail(call, RPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    rpc_http_reply(call, code, type, fields, ARRAY_LEN(fields), buf_take(body));
}

static bool peer_may_measure(const struct stream_peer *peer)
{
    static const char *const groups[] = {"system:masters", "system:monitoring"};

    for (size_t i = 0; peer != NULL && peer->verified && i < peer->n_organizations; i++) {
        for (size_t j = 0; j < ARRAY_LEN(groups); j++) {
            if (strcmp(peer->organizations[i], groups[j]) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void serving_refuse(struct rpc_call *call, const struct stream_peer *peer)
{
    bool is_known = peer != NULL && peer->verified && peer->common_name != NULL;
    struct kube_status status;
    struct buf body;

    kube_status_init(&status);
    kube_status_forbidden(&status, NULL, view_make("", 0),
                          "User \"%s\" cannot get path \"/metrics\"",
                          is_known ? peer->common_name : "system:anonymous");
    buf_init(&body);
    kube_status_write(&status, &body);
    serving_reply(call, status.code, "application/json", &body);
    kube_status_fini(&status);
}

static void serving_handle(void *ctx, struct rpc_call *call)
{
    struct component_serving *s = ctx;
    const struct component_serving_options *o = &s->options;
    const struct stream_peer *peer = rpc_call_peer(call);
    struct kvs_view path = rpc_call_path(call);
    unsigned code;
    struct buf body;

    if (view_equal_str(path, "/metrics") && !peer_may_measure(peer)) {
        serving_refuse(call, peer);
        return;
    }
    buf_init(&body);
    if (view_equal_str(path, "/metrics")) {
        o->metrics(o->ctx, &body);
        serving_reply(call, 200, "text/plain; version=0.0.4; charset=utf-8", &body);
        return;
    }
    code = kube_health(o->checks, o->ctx, path, rpc_http_query(call), &body);
    if (code == 0) {
        buf_append_str(&body, "404 page not found\n");
    }
    serving_reply(call, code == 0 ? 404 : code, "text/plain; charset=utf-8", &body);
}

/* --- life ------------------------------------------------------------------------------------- */

static int serving_make_tls(struct component_serving *s, struct kvs_error *error)
{
    const struct kube_component_serving *where = s->options.where;
    const char *const names[] = {"localhost", "127.0.0.1", "::1"};
    const struct kube_pki_subject subject = {.common_name = s->options.name,
                                             .names = names,
                                             .n_names = ARRAY_LEN(names),
                                             .server = true,
                                             .days = CERT_DAYS};
    struct tls_options tls = {.cert_file = where->cert_file,
                              .key_file = where->key_file,
                              .ca_file = where->client_ca_file};
    struct buf cert;
    struct buf key;
    int err = 0;

    buf_init(&cert);
    buf_init(&key);
    if (where->cert_file == NULL) {
        err = kube_pki_temporary(&subject, &cert, &key, error);
        tls.key_file = NULL;
        tls.cert_text = (const char *)cert.data;
        tls.key_text = (const char *)key.data;
    }
    if (err == 0) {
        err = tls_context_new_server(&tls, &s->tls, error);
    }
    buf_fini(&cert);
    buf_fini(&key);
    return err;
}

int component_serving_open(const struct component_serving_options *options,
                           struct component_serving **ret_serving,
                           struct kvs_error *error)
{
    struct component_serving *s = kvs_calloc(1, sizeof *s);
    struct net_addr addr = {.port = (uint16_t)options->where->port, .tls = true};
    uint16_t port;
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->options = *options;
    (void)snprintf(addr.host, sizeof addr.host, "%s", options->where->address);
    err = serving_make_tls(s, error);
    if (err == 0) {
        err = rpc_server_new(options->loop, &rpc_limits_for_pages, options->log, &s->server);
    }
    if (err == 0) {
        rpc_http(s->server, serving_handle, s);
        err = rpc_listen(s->server, &addr, s->tls, RPC_LISTEN_HTTP, 0, &port, error);
    }
    if (err != 0) {
        component_serving_free(s);
        return err;
    }
    *ret_serving = s;
    return 0;
}

void component_serving_free(struct component_serving *s)
{
    if (s == NULL) {
        return;
    }
    rpc_server_free(s->server);
    tls_context_free(s->tls);
    kvs_free(s);
}
