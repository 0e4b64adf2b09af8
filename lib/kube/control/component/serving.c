#include "kube/control/component/serving.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/metrics_filter.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/api/pages/pages.h"
#include "kube/control/component/access.h"
#include "kube/control/component/client_ca.h"
#include "kube/object/rest/status.h"
#include "loop/tls.h"
#include "rpc/rpc_server.h"

struct component_serving {
    struct component_serving_options options;
    struct rpc_server *server;
    struct tls_context *tls;
    struct component_access *access;
    struct component_client_ca *client_ca;
};

/* --- requests --------------------------------------------------------------------------------- */

static void serving_refuse(struct rpc_call *call, const struct kube_status *status)
{
    struct buf body;

    buf_init(&body);
    kube_status_write(status, &body);
    kube_page_reply(call, KUBE_PAGE_UNCACHED, status->code, "application/json", &body);
}

static bool serving_zpage(const struct component_serving_options *o, struct rpc_call *call)
{
    const struct kube_zpages z = {o->name, o->gates, o->where->flags,
                                  "/flagz,/healthz,/livez,/metrics,/readyz"};

    return kube_page_reply_z(call, KUBE_PAGE_UNCACHED, &z);
}

static void serving_answer(void *ctx, struct rpc_call *call, const struct kube_status *refusal)
{
    struct component_serving *s = ctx;
    const struct component_serving_options *o = &s->options;
    struct kvs_view path = rpc_call_path(call);
    unsigned code;
    struct buf body;

    if (refusal != NULL) {
        serving_refuse(call, refusal);
        return;
    }
    if (serving_zpage(o, call)) {
        return;
    }
    buf_init(&body);
    if (view_equal_str(path, "/metrics") || view_equal_str(path, "/metrics/slis")) {
        if (view_equal_str(path, "/metrics")) {
            o->metrics(o->ctx, &body);
        } else {
            kube_health_metrics(o->checks, o->ctx, &body);
        }
        metrics_filter(&body, o->where->disabled_metrics);
        kube_page_reply_metrics(call, KUBE_PAGE_UNCACHED, &body);
        return;
    }
    code = kube_health(o->checks, o->ctx, path, rpc_http_query(call), &body);
    if (code == 0) {
        buf_append_str(&body, "404 page not found\n");
    }
    kube_page_reply(call, KUBE_PAGE_UNCACHED, code == 0 ? 404 : code, "text/plain; charset=utf-8",
                    &body);
}

static void serving_handle(void *ctx, struct rpc_call *call)
{
    const struct component_serving *s = ctx;

    component_access_check(s->access, call);
}

/* --- life ------------------------------------------------------------------------------------- */

/* NAME.crt and NAME.key in the directory, as upstream names them; otherwise a self-signed pair,
 * which is kept there. */
static int serving_find_pair(const struct component_serving_options *o,
                             struct tls_self_signed *ret_files,
                             struct kvs_error *error)
{
    static const struct net_addr hosts[] = {
        {.host = "localhost"}, {.host = "127.0.0.1"}, {.host = "::1"}};
    const char *dir = o->where->cert_dir;

    if (!path_format(ret_files->cert, sizeof ret_files->cert, "%s/%s.crt", dir, o->name)) {
        return error_errno(error, ret_files->cert);
    }
    (void)path_format(ret_files->key, sizeof ret_files->key, "%s/%s.key", dir, o->name);
    return access(ret_files->cert, F_OK) == 0 || o->is_trial
               ? 0
               : tls_self_signed(dir, hosts, ARRAY_LEN(hosts), 1, ret_files, error);
}

static int serving_make_tls(struct component_serving *s, struct kvs_error *error)
{
    const struct kube_component_serving *where = s->options.where;
    const char *const names[] = {"localhost", "127.0.0.1", "::1"};
    struct tls_options tls = {.cert_file = where->cert_file,
                              .key_file = where->key_file,
                              .ca_file = where->client_ca_file,
                              .proxy_ca_file = where->access.proxies.ca_file,
                              .admit_unverified = true,
                              .policy = where->tls_policy};
    struct tls_self_signed files;
    int err = 0;

    if (where->cert_file == NULL && where->cert_dir != NULL) {
        err = serving_find_pair(&s->options, &files, error);
        if (err == 0 && (!s->options.is_trial || access(files.cert, F_OK) == 0)) {
            tls.cert_file = files.cert;
            tls.key_file = files.key;
        }
    }
    return err != 0
               ? err
               : kube_pages_tls(&tls, s->options.name, names, ARRAY_LEN(names), &s->tls, error);
}

static int serving_open_access(struct component_serving *s, struct kvs_error *error)
{
    const struct component_serving_options *o = &s->options;
    const struct kube_component_access *how = &o->where->access;
    const struct component_access_options options = {.loop = o->loop,
                                                     .log = o->log,
                                                     .agent = o->name,
                                                     .how = how,
                                                     .decided = serving_answer,
                                                     .ctx = s};
    const struct component_client_ca_options lookup = {
        .loop = o->loop,
        .log = o->log,
        .agent = o->name,
        .kubeconfig = how->authentication_kubeconfig,
        .tls = s->tls,
        .failed = how->tolerate_lookup_failure ? NULL : o->failed,
        .ctx = o->ctx};
    int err = component_access_open(&options, &s->access, error);

    if (err == 0 && o->where->client_ca_file == NULL && lookup.kubeconfig != NULL &&
        !how->skip_lookup) {
        err = component_client_ca_open(&lookup, &s->client_ca, error);
    }
    return err;
}

int component_serving_open(const struct component_serving_options *options,
                           struct component_serving **ret_serving,
                           struct kvs_error *error)
{
    struct component_serving *s = kvs_calloc(1, sizeof *s);
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->options = *options;
    err = serving_make_tls(s, error);
    if (err == 0) {
        err = serving_open_access(s, error);
    }
    if (err == 0) {
        err = rpc_server_new(options->loop, &rpc_limits_for_pages, options->log, &s->server);
    }
    if (err == 0 && !options->is_trial) {
        rpc_http(s->server, serving_handle, s);
        err = kube_pages_listen(s->server, options->where->address, options->where->port, s->tls, 0,
                                error);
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
    component_access_free(s->access);
    component_client_ca_free(s->client_ca);
    tls_context_free(s->tls);
    kvs_free(s);
}
