/* Answers on their way out: in the coding that the client takes, counted when they are complete. */
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/hooks/convert.h"
#include "kube/api/forward/extension.h"
#include "kube/api/api_flow.h"
#include "kube/api/api_int.h"
#include "kube/api/api_share.h"
#include "kube/api/forward/usage_ask.h"
#include "kube/api/gzip.h"
#include "kube/api/warning.h"
#include "kube/object/custom/custom.h"
#include "kube/api/tracing.h"
#include "kube/object/custom/lifetime.h"

/* As kube-apiserver: below, it is not worth the client's time. */
enum { GZIP_LEAST_BYTES = 128 * 1024 };

static const struct rpc_http_field gzip_fields[] = {{"content-encoding", "gzip"},
                                                    {"vary", "Accept-Encoding"}};

bool api_takes_gzip(struct api_call *c)
{
    struct kvs_view codings;

    return rpc_call_header(c->call, "accept-encoding", &codings) && codings.len > 0 &&
           memmem(codings.data, codings.len, "gzip", 4) != NULL;
}

/* --- counting --------------------------------------------------------------------------------- */

bool api_is_read(const struct api_call *c)
{
    return c->route.kind != KUBE_ROUTE_RESOURCE || c->route.action == KUBE_ACTION_GET ||
           c->route.action == KUBE_ACTION_LIST || c->route.action == KUBE_ACTION_WATCH;
}

void api_routed(struct api_call *c)
{
    c->inflight = &c->api->metrics.inflight[api_is_read(c) ? 0 : 1];
    (*c->inflight)++;
}

/* A line a request, for who looks for what happened: who, what, and how it ended. */
static void reply_log(const struct api_call *c, unsigned code)
{
    struct kvs_view method = rpc_http_method(c->call);
    struct kvs_view path = rpc_call_path(c->call);
    struct kvs_view agent = {"", 0};
    char text[1024];
    char user[256];
    char from[256];

    (void)rpc_call_header(c->call, "user-agent", &agent);
    (void)snprintf(user, sizeof user, "%.*s", (int)c->user.name.len,
                   (const char *)c->user.name.data);
    (void)snprintf(from, sizeof from, "%.*s", (int)agent.len, (const char *)agent.data);
    (void)snprintf(text, sizeof text, "%.*s %.*s", (int)method.len, (const char *)method.data,
                   (int)path.len, (const char *)path.data);
    log_debug(c->api->log, "request", LOG_STR("request", text), LOG_U64("code", code),
              LOG_STR("user", user), LOG_STR("agent", from));
}

void api_close_if_unused(struct kube_api *api)
{
    if (api->drained && api->metrics.inflight[0] + api->metrics.inflight[1] == 0 &&
        list_empty(&api->relays.relays) && api_usage_is_idle(api->usage) &&
        api_converter_is_idle(api->converter) && api_extensions_are_idle(api->extensions) &&
        api->n_waiting == 0 && list_empty(&api->asks)) {
        loop_task_post(api->loop, &api->closed); /* the last call is still at its end */
    }
}

/* What the client has heard. */
static void reply_told(struct api_call *c, unsigned code)
{
    if (log_enabled(c->api->log, LOG_DEBUG)) {
        reply_log(c, code);
    }
    if (c->api->tracer != NULL) {
        api_trace(c, code);
    }
    api_audit_end(c, code);
    api_metrics_count(c, code);
}

void api_count(struct api_call *c, unsigned code)
{
    if (!c->is_late) {
        reply_told(c, code);
    }
    loop_timer_stop(&c->timeout);
    api_flow_leave(c);
    api_limit_leave(c);
    api_share_leave(c);
    kube_resource_release(c->held);
    c->held = NULL;
    if (c->inflight != NULL) {
        (*c->inflight)--;
        c->inflight = NULL;
        api_close_if_unused(c->api);
    }
}

/* --- whole answers ---------------------------------------------------------------------------- */

/* The body in gzip; false, and the body as it was, if there is no memory for that. */
static bool reply_compress(struct buf *body)
{
    struct buf coded;

    buf_init(&coded);
    gzip_member(buf_view(body), &coded);
    if (coded.failed) {
        buf_fini(&coded);
        return false;
    }
    buf_fini(body);
    *body = coded;
    return true;
}

void api_fail(struct api_call *c)
{
    api_count(c, 500);
    rpc_fail(c->call, RPC_RESOURCE_EXHAUSTED, "out of memory");
}

void api_drop(struct api_call *c)
{
    api_count(c, 499);
    rpc_fail(c->call, RPC_CANCELED, NULL);
}

/* Sets the field that says that the request's token, or else its version of the resource, is
 * deprecated. Returns how many it has set: 0 or 1. */
static size_t reply_deprecation(struct api_call *c, struct rpc_http_field *field)
{
    const struct kube_resource *resource = c->route.resource;
    const char *values[KUBE_WARNINGS_MAX];
    const char *text;

    if (c->warning != NULL) {
        *field = (struct rpc_http_field){"warning", c->warning};
        return 1;
    }
    if (resource != NULL && resource->id == KUBE_RES_ENDPOINTS &&
        kube_gates_minor(kube_registry_gates(c->api->registry)) >= 33) {
        *field = (struct rpc_http_field){"warning", "299 - \"v1 Endpoints is deprecated in v1.33+; "
                                                    "use discovery.k8s.io/v1 EndpointSlice\""};
        return 1;
    }
    if (resource == NULL || resource->custom == NULL) {
        return 0;
    }
    text = kube_defined_of(resource)->warning;
    if (text == NULL ||
        kube_warnings_print(view_make(text, strlen(text) + 1), c->arena, values) == 0) {
        return 0;
    }
    *field = (struct rpc_http_field){"warning", values[0]};
    return 1;
}

void api_reply(struct api_call *c,
               unsigned code,
               const char *type,
               const struct rpc_http_field *fields,
               size_t n_fields,
               struct buf *body)
{
    struct rpc_http_field all[RPC_HTTP_FIELDS_MAX];
    size_t n = n_fields < RPC_HTTP_FIELDS_MAX ? reply_deprecation(c, all) : 0;

    if (body->failed) {
        buf_fini(body);
        api_fail(c);
        return;
    }
    api_count(c, code);
    if (n + n_fields + ARRAY_LEN(gzip_fields) <= RPC_HTTP_FIELDS_MAX &&
        body->len >= GZIP_LEAST_BYTES && api_takes_gzip(c) && reply_compress(body)) {
        memcpy(all + n, gzip_fields, sizeof gzip_fields);
        n += ARRAY_LEN(gzip_fields);
    }
    if (n > 0) {
        if (n_fields > 0) {
            memcpy(all + n, fields, n_fields * sizeof *fields);
        }
        fields = all;
        n_fields += n;
    }
    rpc_http_reply(c->call, code, type, fields, n_fields, buf_take(body));
}

/* --- forms ------------------------------------------------------------------------------------ */

bool api_is_status(const struct buf *json)
{
    static const char begin[] = "{\"kind\":\"Status\"";

    return json->len >= sizeof begin - 1 && memcmp(json->data, begin, sizeof begin - 1) == 0;
}

static void reply_replace(struct buf *json, struct buf *by)
{
    buf_fini(json);
    *json = *by;
    buf_init(by);
}

/* Writes the JSON as the client takes it; returns the type of that. */
static const char *reply_form(struct api_call *c, struct buf *json)
{
    struct kube_json_indent indent = {.depth = 0};
    const char *type = "application/json";
    struct buf other;

    if (json->failed) {
        return type;
    }
    buf_init(&other);
    if (c->is_partial && !api_is_status(json)) {
        other.failed = !api_shape_metadata(c, buf_view(json), &other);
        reply_replace(json, &other);
    }
    if (!json->failed) {
        api_audit_answer(c, buf_view(json));
    }
    if (c->encoded != NULL) {
        type = c->format == API_PROTO ? API_PROTO_TYPE : API_YAML_TYPE;
        reply_replace(json, c->encoded);
    } else if (c->format == API_PROTO && api_proto_object(buf_view(json), &other)) {
        type = API_PROTO_TYPE;
        reply_replace(json, &other);
    } else if (c->text == API_YAML) {
        type = API_YAML_TYPE;
        api_yaml(buf_view(json), &other);
        reply_replace(json, &other);
    } else if (c->text == API_INDENTED) {
        buf_clear(&other);
        kube_json_indent(&indent, buf_view(json), &other);
        reply_replace(json, &other);
    } else {
        buf_append_str(json, "\n");
    }
    buf_fini(&other);
    return type;
}

void api_reply_object(struct api_call *c,
                      unsigned code,
                      const struct rpc_http_field *fields,
                      size_t n_fields,
                      struct buf *json)
{
    const char *type = reply_form(c, json);

    api_reply(c, code, type, fields, n_fields, json);
}

void api_reply_json(struct api_call *c, unsigned code, struct buf *json)
{
    static const struct rpc_http_field fields[] = {{"cache-control", "no-cache, private"}};

    api_reply_object(c, code, fields, ARRAY_LEN(fields), json);
}

void api_reply_plain(struct api_call *c, unsigned code, struct buf *json)
{
    static const struct rpc_http_field fields[] = {{"cache-control", "no-cache, private"}};

    api_reply(c, code, "application/json", fields, ARRAY_LEN(fields), json);
}

/* `warnings`: texts, each ended by a 0 byte. Returns how many fields there are, `fields` has room
 * for KUBE_WARNINGS_MAX. */
static size_t
reply_warn(struct api_call *c, struct kvs_view warnings, struct rpc_http_field *fields)
{
    const char *values[KUBE_WARNINGS_MAX];
    size_t n = kube_warnings_print(warnings, c->arena, values);

    for (size_t i = 0; i < n; i++) {
        fields[i] = (struct rpc_http_field){"warning", values[i]};
    }
    return n;
}

static void reply_refuse(struct api_call *c, struct kube_status *status, struct kvs_view warnings)
{
    struct rpc_http_field fields[KUBE_WARNINGS_MAX + 3] = {{"cache-control", "no-cache, private"}};
    char seconds[16];
    struct buf json;
    size_t n = 1;

    if (status->retry_after_s > 0) {
        (void)snprintf(seconds, sizeof seconds, "%u", status->retry_after_s);
        fields[n++] = (struct rpc_http_field){"retry-after", seconds};
    }
    if (status->code == 403) {
        fields[n++] = (struct rpc_http_field){"x-content-type-options", "nosniff"};
    }
    n += reply_warn(c, warnings, &fields[n]);
    buf_init(&json);
    kube_status_write(status, &json);
    (void)api_accept(c, 0); /* whatever was asked for: refusals have one form */
    api_reply_object(c, status->code, fields, n, &json);
    buf_fini(&json);
}

void api_reply_status(struct api_call *c, struct kube_status *status)
{
    reply_refuse(c, status, view_make("", 0));
}

void api_give_up(struct api_call *c, struct kube_status *status)
{
    static const struct rpc_http_field fields[] = {{"cache-control", "no-cache, private"}};
    const char *type = NULL;
    struct buf json;

    buf_init(&json);
    if (!c->has_begun) {
        kube_status_write(status, &json);
        (void)api_accept(c, 0);
        type = reply_form(c, &json);
    }
    if (json.failed) {
        buf_fini(&json);
        buf_init(&json);
    }
    reply_told(c, status->code);
    c->is_late = true;
    rpc_http_give_up(c->call, status->code, type, fields, ARRAY_LEN(fields), buf_take(&json));
}

void api_reply_table(struct api_call *c, unsigned code, struct kvs_view object)
{
    struct buf table;

    buf_init(&table);
    api_table_object(c, object, &table);
    api_reply_json(c, code, &table);
    buf_fini(&table);
}

void api_reply_request(struct api_call *c, struct kube_request *q)
{
    struct rpc_http_field fields[KUBE_WARNINGS_MAX + 1] = {{"cache-control", "no-cache, private"}};

    if (q->status.code != 0) {
        reply_refuse(c, &q->status, buf_view(&q->warnings));
        return;
    }
    if (c->format == API_TABLE && !api_is_status(&q->json)) {
        struct buf table;

        buf_init(&table);
        api_table_object(c, buf_view(&q->json), &table);
        reply_replace(&q->json, &table);
    }
    api_reply_object(c, q->code, fields, 1 + reply_warn(c, buf_view(&q->warnings), &fields[1]),
                     &q->json);
}

/* --- answers in pieces ------------------------------------------------------------------------ */

void api_begin(struct api_call *c,
               const char *type,
               uint64_t bytes,
               const struct rpc_stream_ops *ops)
{
    struct rpc_http_field fields[2 + ARRAY_LEN(gzip_fields)] = {
        {"cache-control", "no-cache, private"}};
    size_t n = 1 + reply_deprecation(c, &fields[1]);

    c->has_begun = true;
    buf_init(&c->indented);
    buf_init(&c->coded);
    if (c->subprotocol != NULL) {
        api_audit_start(c, 101);
        rpc_http_begin_messages(c->call, c->subprotocol, ops);
        return;
    }
    api_audit_start(c, 200);
    if (bytes >= GZIP_LEAST_BYTES && api_takes_gzip(c)) {
        c->gzip = gzip_new(); /* without memory for it: as it is */
    }
    if (c->gzip != NULL || c->has_members) {
        memcpy(fields + n, gzip_fields, sizeof gzip_fields);
        n += ARRAY_LEN(gzip_fields);
    }
    rpc_http_begin(c->call, 200, type, fields, n, ops);
}

/* Through gzip, if that is on. */
static int reply_coded(struct api_call *c, struct kvs_view data, bool end)
{
    int err = 0;

    if (c->gzip == NULL) {
        return data.len == 0 ? 0 : rpc_http_write(c->call, data);
    }
    gzip_write(c->gzip, data, end, &c->coded);
    if (c->coded.failed) {
        return KVS_E_NOMEM;
    }
    if (c->coded.len > 0) {
        err = rpc_http_write(c->call, buf_view(&c->coded));
        buf_clear(&c->coded);
    }
    return err;
}

int api_write(struct api_call *c, struct kvs_view data)
{
    int err;

    if (c->text != API_INDENTED || c->format == API_PROTO) {
        return reply_coded(c, data, false);
    }
    kube_json_indent(&c->indent, data, &c->indented);
    err = c->indented.failed ? KVS_E_NOMEM : reply_coded(c, buf_view(&c->indented), false);
    buf_clear(&c->indented);
    return err;
}

int api_write_rcbuf(struct api_call *c, struct kvs_view head, struct rcbuf *payload, size_t skip)
{
    int err;

    if (c->gzip == NULL && (c->text != API_INDENTED || c->format == API_PROTO)) {
        return rpc_http_write_part(c->call, head, payload, skip);
    }
    err = api_write(c, head);
    return err != 0 ? err : api_write(c, view_make(payload->data + skip, payload->len - skip));
}

void api_end(struct api_call *c)
{
    if (reply_coded(c, view_make(NULL, 0), true) != 0) {
        rpc_fail(c->call, RPC_RESOURCE_EXHAUSTED, "out of memory"); /* cut short, visibly */
        return;
    }
    rpc_http_end(c->call);
}

void api_closed(struct api_call *c)
{
    api_count(c, c->subprotocol != NULL ? 101 : 200);
    gzip_free(c->gzip);
    buf_fini(&c->indented);
    buf_fini(&c->coded);
}
