#include "kube/api/hooks/ask.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/api/forward/backend.h"

enum { TIMEOUT_CHARS = 32 }; /* for "?timeout=10s" after the URL */

/* --- target ----------------------------------------------------------------------------------- */

static int target_of_service(struct api_ask *a,
                             struct kube_api *api,
                             yyjson_mut_val *service,
                             uint64_t chance,
                             struct net_addr *ret_target)
{
    const struct api_backend backend = {.namespace = kube_json_get_str(service, "namespace"),
                                        .name = kube_json_get_str(service, "name"),
                                        .port = kube_json_get_int(service, "port", 443)};
    struct kvs_view path = kube_json_get_str(service, "path");
    const char *reason;
    int len = snprintf(a->url, sizeof a->url, "https://%.*s.%.*s.svc:%lld%s%.*s",
                       (int)backend.name.len, (const char *)backend.name.data,
                       (int)backend.namespace.len, (const char *)backend.namespace.data,
                       (long long)backend.port, path.len == 0 ? "/" : "", (int)path.len,
                       path.len == 0 ? "" : (const char *)path.data);

    if (len + TIMEOUT_CHARS > (int)sizeof a->url) {
        return KVS_E_INVALID; /* a truncated URL would name another path */
    }
    return api_backend_find(api, &backend, chance, ret_target, &reason, NULL);
}

static int target_of_url(struct api_ask *a, struct kvs_view url, struct net_addr *ret_target)
{
    struct kvs_view path;

    (void)snprintf(a->url, sizeof a->url, "%.*s", (int)url.len, (const char *)url.data);
    return url.len + TIMEOUT_CHARS > sizeof a->url ? KVS_E_INVALID
                                                   : api_exchange_target(url, ret_target, &path);
}

static int ask_find(struct api_ask *a,
                    struct kube_api *api,
                    yyjson_mut_val *client,
                    unsigned timeout_s,
                    uint64_t chance,
                    struct net_addr *ret_target)
{
    yyjson_mut_val *service = kube_json_get(client, "service");
    int err = yyjson_mut_is_obj(service)
                  ? target_of_service(a, api, service, chance, ret_target)
                  : target_of_url(a, kube_json_get_str(client, "url"), ret_target);
    char *path = err == 0 ? strchr(a->url + sizeof "https://" - 1, '/') : NULL;
    size_t len;

    if (path != NULL) {
        api_exchange_clean_path(path);
    }
    len = strlen(a->url);
    (void)snprintf(a->url + len, sizeof a->url - len, "?timeout=%us", timeout_s);
    return err;
}

static int ask_tls(yyjson_mut_val *client, struct tls_context **tls, struct kvs_error *error)
{
    yyjson_mut_val *service = kube_json_get(client, "service");
    const struct api_backend backend = {.namespace = kube_json_get_str(service, "namespace"),
                                        .name = kube_json_get_str(service, "name")};
    const struct tls_options options = {0};

    return *tls != NULL ? 0
                        : api_backend_tls(&options, kube_json_get_str(client, "caBundle"),
                                          yyjson_mut_is_obj(service) ? &backend : NULL, tls, error);
}

/* --- the response ----------------------------------------------------------------------------- */

static int ask_failed(struct api_ask *a, int err, const char *why)
{
    a->error.code = err;
    (void)snprintf(a->error.msg, sizeof a->error.msg, "%s", why);
    return err;
}

static void ask_count(const struct api_ask *a, unsigned code)
{
    const char *host = a->url + sizeof "https://" - 1;

    api_metrics_posted(&a->api->metrics, view_make(host, strcspn(host, "/?")), code);
}

static void ask_ended(struct http_fetch *x, const char *failure)
{
    struct api_ask *a = container_of(x, struct api_ask, exchange);
    char why[64];

    ask_count(a, failure != NULL ? 0 : x->code);
    a->answer = buf_view(&x->body);
    if (failure != NULL) {
        (void)ask_failed(a, x->err, failure);
    } else if (x->code / 100 != 2) { /* many frameworks return 201 for any POST */
        (void)snprintf(why, sizeof why, "the server answered %u", x->code);
        (void)ask_failed(a, KVS_E_MALFORMED, why);
    }
    a->cb(a);
}

void api_ask_cut(struct api_ask *a)
{
    http_fetch_cut(&a->exchange, "context deadline exceeded");
}

/* --- the request ------------------------------------------------------------------------------ */

void api_ask_init(struct api_ask *a, void (*cb)(struct api_ask *a))
{
    *a = (struct api_ask){.cb = cb};
    http_fetch_init(&a->exchange, ask_ended);
}

void api_ask_fini(struct api_ask *a)
{
    http_fetch_fini(&a->exchange);
}

int api_ask_start(struct api_ask *a,
                  struct kube_api *api,
                  yyjson_mut_val *client,
                  struct tls_context **tls,
                  unsigned timeout_s,
                  uint64_t chance,
                  struct kvs_view body)
{
    struct net_addr target;
    struct http_fetch_options o = {.loop = api->loop,
                                   .target = &target,
                                   .method = VIEW_LITERAL("POST"),
                                   .agent = "kube-apiserver-admission",
                                   .body = body,
                                   .timeout_ms = timeout_s * 1000};
    const char *path;
    int err = ask_find(a, api, client, timeout_s, chance, &target);

    if (err != 0) {
        return ask_failed(a, err, "no endpoints available for the service, or invalid address");
    }
    err = ask_tls(client, tls, &a->error);
    if (err != 0) {
        return err;
    }
    path = strchr(a->url + sizeof "https://" - 1, '/');
    o.path = view_str(path == NULL ? "/" : path);
    o.tls = *tls;
    o.via = yyjson_mut_is_obj(kube_json_get(client, "service")) ? api->cluster_proxy : NULL;
    a->api = api;
    err = http_fetch_start(&a->exchange, &o);
    return err == KVS_E_INVALID ? ask_failed(a, err, "invalid URL") : err;
}
