/* Admission of streams and proxies. Webhooks see the query as an object such as PodExecOptions.
 * Their changes to it have no effect: the query is forwarded as it came. */

#include "base/assert.h"
#include "base/view.h"
#include "kube/api/hooks/hook.h"
#include "kube/api/forward/relay_int.h"
#include "kube/object/json/edit.h"
#include "kube/api/relay/params.h"
#include "kube/object/rest/query.h"
#include "kube/object/schema/schema.h"

struct connect {
    struct kube_request request;
    struct api_relay *relay;
};

static const char *options_kind(const struct kube_route *route)
{
    static const struct {
        enum kube_subresource sub;
        enum kube_resource_id id;
        const char *options;
    } kinds[] = {
        {KUBE_SUB_EXEC, KUBE_RES_POD, "PodExecOptions"},
        {KUBE_SUB_ATTACH, KUBE_RES_POD, "PodAttachOptions"},
        {KUBE_SUB_PORTFORWARD, KUBE_RES_POD, "PodPortForwardOptions"},
        {KUBE_SUB_PROXY, KUBE_RES_POD, "PodProxyOptions"},
        {KUBE_SUB_PROXY, KUBE_RES_NODE, "NodeProxyOptions"},
        {KUBE_SUB_PROXY, KUBE_RES_SERVICE, "ServiceProxyOptions"},
    };
    size_t i = 0;

    while (kinds[i].sub != route->sub || kinds[i].id != route->resource->id) {
        i++;
        kvs_assert(i < ARRAY_LEN(kinds));
    }
    return kinds[i].options;
}

static void put_option(struct kube_edit *e,
                       yyjson_mut_val *options,
                       const struct kube_field *f,
                       struct kvs_view text)
{
    const char *name = kube_field_name(f);
    yyjson_mut_val *value;
    int64_t number;

    if (f->type == KUBE_TYPE_BOOL) {
        edit_bool(e, options, name, relay_params_is_true(text));
        return;
    }
    value = yyjson_mut_strncpy(e->doc, text.data, text.len);
    if (f->type != KUBE_TYPE_STRING) {
        if (!relay_params_number(text, &number)) {
            return; /* the kubelet refuses it */
        }
        value = yyjson_mut_sint(e->doc, number);
    }
    if (f->shape == KUBE_SHAPE_LIST) {
        edit_append(e, options, name, value);
    } else if (kube_json_get(options, name) == NULL) {
        edit_put(e, options, name, value);
    }
}

/* The path after "proxy", with its slash. */
static void put_path(struct kube_edit *e, yyjson_mut_val *options, struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);
    BUF(text);

    if (c->route.rest.len > 0 || ((const char *)path.data)[path.len - 1] == '/') {
        buf_append_str(&text, "/");
        buf_append_view(&text, c->route.rest);
        edit_text(e, options, "path", buf_view(&text));
    }
    e->failed = e->failed || text.failed;
}

static int read_options(struct connect *k)
{
    struct api_call *c = k->relay->call;
    struct kube_request *q = &k->request;
    const char *kind = options_kind(&c->route);
    const struct kube_message *m =
        kube_kind_message(kube_kind_find(view_str(""), view_str("v1"), view_str(kind)));
    struct kvs_view query = rpc_http_query(c->call);
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    struct kvs_view name;
    struct kvs_view raw;
    struct kvs_view text;

    q->doc = e.doc;
    if (e.doc == NULL) {
        return KVS_E_NOMEM;
    }
    q->object = edit_new(&e);
    edit_text(&e, q->object, "kind", view_str(kind));
    edit_text(&e, q->object, "apiVersion", view_str("v1"));
    if (c->route.sub == KUBE_SUB_PROXY) {
        put_path(&e, q->object, c);
        query.len = 0;
    }
    while (relay_params_next(&query, &name, &raw)) {
        const struct kube_field *f = kube_field_named(m, name);
        int err = f == NULL ? 0 : kube_percent_decode(c->arena, raw, true, &text);

        if (err == KVS_E_NOMEM) {
            return err;
        }
        if (f != NULL && err == 0) {
            put_option(&e, q->object, f, text);
        }
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

static void connect_judged(struct kube_request *q)
{
    struct api_relay *r = container_of(q, struct connect, request)->relay;
    struct kube_status none = r->status;

    r->status = q->status;
    q->status = none;
    kube_request_fini(q);
    api_relay_admitted(r);
}

void api_connect(struct api_relay *r)
{
    struct connect *k = arena_calloc(r->call->arena, 1, sizeof *k);

    if (k == NULL) {
        kube_status_internal(&r->status, "out of memory");
        api_relay_admitted(r);
        return;
    }
    k->relay = r;
    api_request_init(r->call, &k->request);
    api_hooks_ask(r->call, &k->request);
    if (k->request.hook == NULL) { /* no webhooks or policies */
        kube_request_fini(&k->request);
        api_relay_admitted(r);
        return;
    }
    k->request.cb = connect_judged;
    if (read_options(k) != 0) {
        kube_status_internal(&k->request.status, "out of memory");
        connect_judged(&k->request);
        return;
    }
    kube_registry_connect(r->call->api->registry, &k->request);
}
