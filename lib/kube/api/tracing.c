#include "kube/api/tracing.h"

#include <otlp.pb-c.h>
#include <string.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/rand.h"
#include "base/view.h"
#include "kube/object/pbc/pbc.h"
#include "rpc/rpc_client.h"

enum { BATCH_MS = 200, TIMEOUT_MS = 10000, PENDING_MAX = 2 << 20, TEXT_MAX = 1024 };
enum { KIND_SERVER = 2, STATUS_ERROR = 2 };

struct api_tracer {
    struct log *log;
    struct rpc_client *client;
    struct rpc_client_call call;
    struct loop_timer timer;
    struct rng rng;
    uint32_t per_million;
    struct buf pending; /* a packed ScopeSpans */
    bool is_sending;
    bool is_failing;
};

/* --- sending ---------------------------------------------------------------------------------- */

static void tracer_sent(struct rpc_client_call *call,
                        enum rpc_status status,
                        const char *text,
                        struct kvs_view response)
{
    struct api_tracer *t = container_of(call, struct api_tracer, call);

    (void)response;
    if (status != RPC_OK && !t->is_failing) {
        log_warn(t->log, "cannot export spans", LOG_STR("reason", text));
    }
    t->is_failing = status != RPC_OK;
    t->is_sending = false;
    if (t->pending.len > 0) {
        loop_timer_start(&t->timer, BATCH_MS);
    }
}

static void tracer_send(struct loop_timer *timer)
{
    struct api_tracer *t = container_of(timer, struct api_tracer, timer);
    Otlp__Value name = {.string_value = pbc_bytes(VIEW_LITERAL("apiserver"))};
    Otlp__Attribute *service = &(Otlp__Attribute){.key = "service.name", .value = &name};
    Otlp__Resource resource = {.attributes = &service, .n_attributes = 1};
    Otlp__ResourceSpans spans = {.resource = &resource,
                                 .scope_spans = pbc_bytes(buf_view(&t->pending))};
    Otlp__ExportRequest request = {.resource_spans = &spans};
    BUF(bytes);

    pbc_pack(&bytes, &otlp__export_request__descriptor, &request);
    t->is_sending = !bytes.failed && !t->pending.failed &&
                    rpc_client_unary(t->client, &t->call,
                                     "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
                                     buf_view(&bytes), TIMEOUT_MS) == 0;
    buf_fini(&t->pending);
    buf_init(&t->pending);
}

/* --- spans ------------------------------------------------------------------------------------ */

struct parent {
    uint8_t trace[16];
    uint8_t span[8];
    uint8_t flags;
};

/* Reads a dash and `n` bytes in lowercase hex. */
static bool read_part(const char *text, uint8_t *to, size_t n)
{
    static const char digits[] = "0123456789abcdef";

    for (size_t i = 0; i < n; i++) {
        const char *high = memchr(digits, text[2 * i + 1], 16);
        const char *low = memchr(digits, text[2 * i + 2], 16);

        if (high == NULL || low == NULL) {
            return false;
        }
        to[i] = (uint8_t)((high - digits) * 16 + (low - digits));
    }
    return text[0] == '-';
}

/* W3C's "00-TRACE-SPAN-FLAGS". Only these two groups may decide what is sampled. */
static bool read_parent(const struct api_call *c, struct parent *p)
{
    static const uint8_t zero[16];
    struct kvs_view header;
    const char *text;

    if (!rpc_call_header(c->call, "traceparent", &header) || header.len != 55 ||
        !(kube_user_in(&c->user, KUBE_GROUP_MASTERS) ||
          kube_user_in(&c->user, "system:monitoring"))) {
        return false;
    }
    text = header.data;
    return view_starts_with(header, "00") && read_part(text + 2, p->trace, sizeof p->trace) &&
           read_part(text + 35, p->span, sizeof p->span) && read_part(text + 52, &p->flags, 1) &&
           memcmp(p->trace, zero, sizeof p->trace) != 0 &&
           memcmp(p->span, zero, sizeof p->span) != 0;
}

/* Appends nothing for an empty text. A string that is not UTF-8 would spoil the whole batch. */
static void append_ascii(struct buf *to, const char *prefix, struct kvs_view text)
{
    const uint8_t *at = text.data;

    buf_append_str(to, text.len == 0 ? "" : prefix);
    for (size_t i = 0; i < text.len && i < TEXT_MAX; i++) {
        buf_append_u8(to, at[i] < 0x80 ? at[i] : '?');
    }
}

static void append_route(struct buf *to, const struct kube_access *a)
{
    buf_append_str(to, " /api");
    append_ascii(to, "s/", a->group);
    append_ascii(to, "/", a->version);
    buf_append_str(to, a->namespace.len > 0 ? "/namespaces/{:namespace}" : "");
    append_ascii(to, "/", a->resource);
    buf_append_str(to, a->name.len > 0 ? "/{:name}" : "");
    append_ascii(to, "/", a->sub);
}

static void span_add(const struct api_call *c,
                     unsigned code,
                     const struct parent *parent,
                     struct kvs_view name,
                     struct kvs_view target)
{
    struct api_tracer *t = c->api->tracer;
    const struct clock *clock = loop_clock(c->api->loop);
    uint64_t now = (uint64_t)clock->wall_ns(clock->ctx);
    uint64_t random[3] = {rng_next(&t->rng), rng_next(&t->rng), rng_next(&t->rng)};
    Otlp__Value values[] = {{.string_value = pbc_bytes(target)}, {.int_value = code}};
    Otlp__Attribute *attributes[] = {
        &(Otlp__Attribute){.key = "http.target", .value = &values[0]},
        &(Otlp__Attribute){.key = "http.status_code", .value = &values[1]}};
    Otlp__Status status = {.code = code >= 500 ? STATUS_ERROR : 0};
    Otlp__Span *span = &(Otlp__Span){.trace_id = pbc_bytes(view_make(random, 16)),
                                     .span_id = pbc_bytes(view_make(&random[2], 8)),
                                     .name = pbc_bytes(name),
                                     .kind = KIND_SERVER,
                                     .start_time_unix_nano = now - (clock_ns(clock) - c->begun_ns),
                                     .end_time_unix_nano = now,
                                     .attributes = attributes,
                                     .n_attributes = 2,
                                     .status = &status};
    Otlp__ScopeSpans one = {.spans = &span, .n_spans = 1};

    if (parent != NULL) {
        span->trace_id = pbc_bytes(view_make(parent->trace, sizeof parent->trace));
        span->parent_span_id = pbc_bytes(view_make(parent->span, sizeof parent->span));
    }
    if (t->pending.len == 0 && !t->is_sending) {
        loop_timer_start(&t->timer, BATCH_MS);
    }
    pbc_pack(&t->pending, &otlp__scope_spans__descriptor, &one);
}

void api_trace(const struct api_call *c, unsigned code)
{
    struct api_tracer *t = c->api->tracer;
    struct parent parent;
    bool has_parent = read_parent(c, &parent);
    bool is_sampled =
        has_parent ? (parent.flags & 1) != 0 : rng_next(&t->rng) % 1000000 < t->per_million;
    BUF(name);
    BUF(target);

    if (!is_sampled || t->pending.len > PENDING_MAX) {
        return;
    }
    append_ascii(&name, "", rpc_http_method(c->call));
    if (c->access.is_resource) {
        append_route(&name, &c->access);
    }
    append_ascii(&target, "", rpc_call_path(c->call));
    append_ascii(&target, "?", rpc_http_query(c->call));
    span_add(c, code, has_parent ? &parent : NULL, buf_view(&name), buf_view(&target));
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int api_tracer_new(struct kube_api *api,
                   const struct kube_tracing_options *options,
                   struct api_tracer **ret_tracer)
{
    const struct rpc_client_options o = {.target = options->collector,
                                         .recv_message_max = PENDING_MAX,
                                         .wait_for_ready = true,
                                         .lazy = true};
    struct api_tracer *t;
    uint64_t seed;

    if (getrandom(&seed, sizeof seed, 0) != (ssize_t)sizeof seed) {
        return KVS_E_INTERNAL;
    }
    t = kvs_calloc(1, sizeof *t);
    if (t == NULL || rpc_client_new(api->loop, &o, &t->client) != 0) {
        kvs_free(t);
        return KVS_E_NOMEM;
    }
    t->log = api->log;
    t->per_million = options->per_million;
    t->call.on_done = tracer_sent;
    rng_init(&t->rng, seed);
    buf_init(&t->pending);
    loop_timer_init(api->loop, &t->timer, tracer_send);
    *ret_tracer = t;
    return 0;
}

void api_tracer_free(struct api_tracer *t)
{
    if (t != NULL) {
        rpc_client_free(t->client);
        loop_timer_stop(&t->timer);
        buf_fini(&t->pending);
        kvs_free(t);
    }
}
