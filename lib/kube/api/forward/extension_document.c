/* Fetches an extension server's OpenAPI document after a successful check, and again every few
 * minutes. The last document stays in use meanwhile, also while the server is unavailable. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/api/forward/extension_int.h"

enum {
    AGAIN_MS = 5 * 60 * 1000,
    DOCUMENT_MS = 30000,
};

static int document_take(struct api_extension *e)
{
    struct buf taken;
    int err;

    buf_init(&taken);
    err = kube_foreign_take(buf_view(&e->asking.body), e->group, e->version, &taken);
    if (err == 0 && !view_equal(buf_view(&taken), buf_view(&e->document))) {
        struct buf old = e->document;

        e->document = taken;
        taken = old;
        e->set->documents++;
    }
    buf_fini(&taken);
    return err;
}

static void document_answered(struct http_fetch *a, const char *failure)
{
    struct api_extension *e = container_of(a, struct api_extension, asking);
    struct api_extensions *x = e->set;

    kvs_assert(e->is_asked && x->n_checks > 0);
    e->is_asked = false;
    x->n_checks--;
    if (failure == NULL && a->code == 200 && !e->gone) {
        if (document_take(e) == 0) {
            e->document_ms = loop_now_ms(x->api->loop);
        } else {
            failure = "not an OpenAPI v2 document";
        }
    }
    if (failure != NULL && !e->gone) {
        log_warn(x->api->log, "cannot read the OpenAPI document of an extension API server",
                 LOG_STR("apiservice", (const char *)e->name.data), LOG_STR("reason", failure));
    }
    buf_fini(&a->body);
    buf_init(&a->body);
    extension_free_if_gone(e);
    if (x->stopped) {
        api_close_if_unused(x->api);
    }
}

/* If the request cannot be started, the next check retries it. */
void extension_ask_document(struct api_extension *e)
{
    struct api_extensions *x = e->set;
    struct net_addr target;
    const char *reason;
    const struct http_fetch_options options = {.loop = x->api->loop,
                                               .via = x->api->cluster_proxy,
                                               .target = &target,
                                               .tls = e->tls,
                                               .method = VIEW_LITERAL("GET"),
                                               .path = VIEW_LITERAL("/openapi/v2"),
                                               .fields = extension_our_name,
                                               .timeout_ms = DOCUMENT_MS};

    if (e->is_asked || e->gone || extension_replaces_ours(e) ||
        (e->document_ms > 0 && loop_now_ms(x->api->loop) - e->document_ms < AGAIN_MS) ||
        api_backend_find(x->api, &e->backend, rng_next(&x->chance), &target, &reason, NULL) != 0) {
        return;
    }
    http_fetch_init(&e->asking, document_answered);
    e->is_asked = http_fetch_start(&e->asking, &options) == 0;
    x->n_checks += e->is_asked;
}

int api_extensions_describe(struct api_extensions *x, struct kube_foreigns *ret_foreigns)
{
    size_t n = 0;

    *ret_foreigns = (struct kube_foreigns){0};
    LIST_FOREACH(it, &x->all)
    {
        n++;
    }
    if (n == 0) {
        return 0;
    }
    ret_foreigns->items = kvs_calloc(n, sizeof *ret_foreigns->items);
    if (ret_foreigns->items == NULL) {
        return KVS_E_NOMEM;
    }
    LIST_FOREACH(it, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);
        struct kvs_view taken = buf_view(&e->document);

        if (!e->gone && taken.len > 0 && !extension_replaces_ours(e)) {
            ret_foreigns->items[ret_foreigns->n++] =
                (struct kube_foreign){.group = e->group,
                                      .version = e->version,
                                      .taken = taken,
                                      .hash = checksum64(taken.data, taken.len, 0)};
        }
    }
    return 0;
}

uint64_t api_extensions_documents(const struct api_extensions *x)
{
    return x->documents;
}
