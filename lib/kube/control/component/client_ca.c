#include "kube/control/component/client_ca.h"

#include "base/alloc.h"
#include "base/attr.h"
#include "base/backoff.h"
#include "base/view.h"
#include "kube/storage/client/https_call.h"
#include "kube/object/json/json.h"
#include "loop/tls_client_ca.h"

#define CONFIG_MAP "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
#define REFUSED                                                                                    \
    "the user of --authentication-kubeconfig may not read the ConfigMap "                          \
    "kube-system/extension-apiserver-authentication"

enum { RETRY_MIN_MS = 100, REFRESH_MS = 60 * 1000 };

struct component_client_ca {
    struct component_client_ca_options options;
    struct kube_https *https;
    struct kube_call call;
    struct loop_timer timer;
    uint32_t retry_ms;
    bool was_read;
    bool closing;
};

static void ca_retry(struct component_client_ca *ca)
{
    loop_timer_start(&ca->timer, ca->retry_ms);
    ca->retry_ms = backoff_next(ca->retry_ms, RETRY_MIN_MS, REFRESH_MS);
}

static int ca_use(struct component_client_ca *ca, struct kvs_view json, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    int err = kube_json_read(json, &limits, kube_json_heap(), &doc, NULL);

    if (err == 0) {
        yyjson_mut_val *data = kube_json_get(yyjson_mut_doc_get_root(doc), "data");
        const char *pem = yyjson_mut_get_str(kube_json_get(data, "client-ca-file"));

        err = tls_context_use_client_ca(ca->options.tls, pem != NULL && *pem != '\0' ? pem : NULL,
                                        error);
        yyjson_mut_doc_free(doc);
    }
    return err;
}

static void ca_answered(struct kube_call *call)
{
    struct component_client_ca *ca = container_of(call, struct component_client_ca, call);
    const struct component_client_ca_options *o = &ca->options;
    bool is_refused = call->status == 0 && (call->code == 401 || call->code == 403);
    struct kvs_error error = {0};

    if (ca->closing) {
        return;
    }
    if (kube_call_is_ok(call) && ca_use(ca, call->json, &error) == 0) {
        ca->was_read = true;
        ca->retry_ms = RETRY_MIN_MS;
        loop_timer_start(&ca->timer, REFRESH_MS);
        return;
    }
    if (is_refused && !ca->was_read && o->failed != NULL) {
        o->failed(o->ctx, REFUSED);
        return;
    }
    if (call->status == 0) {
        log_warn(o->log, "cannot look up the client CA", LOG_I64("code", call->code),
                 LOG_STR("why", is_refused ? REFUSED : error.msg));
    }
    ca_retry(ca);
}

static void ca_read(struct loop_timer *timer)
{
    struct component_client_ca *ca = container_of(timer, struct component_client_ca, timer);

    ca->call = (struct kube_call){.cb = ca_answered, .method = "GET", .path = view_str(CONFIG_MAP)};
    if (kube_https_call(ca->https, &ca->closing, NULL, &ca->call) != 0) {
        ca_retry(ca);
    }
}

int component_client_ca_open(const struct component_client_ca_options *options,
                             struct component_client_ca **ret_ca,
                             struct kvs_error *error)
{
    struct component_client_ca *ca = kvs_calloc(1, sizeof *ca);
    int err;

    ca->options = *options;
    ca->retry_ms = RETRY_MIN_MS;
    loop_timer_init(options->loop, &ca->timer, ca_read);
    err = kube_https_open(options->loop, options->log, options->kubeconfig, options->agent,
                          &ca->https, error);
    if (err != 0) {
        kvs_free(ca);
        return err;
    }
    loop_timer_start(&ca->timer, 0);
    *ret_ca = ca;
    return 0;
}

void component_client_ca_free(struct component_client_ca *ca)
{
    if (ca == NULL) {
        return;
    }
    ca->closing = true;
    loop_timer_stop(&ca->timer);
    kube_https_close(ca->https);
    kvs_free(ca);
}
