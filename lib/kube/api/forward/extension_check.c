/* Checks whether an extension server is available: its service must have endpoints, and it must
 * answer a discovery request. The result is written to the condition Available.
 *
 *   due -> find an endpoint -> GET /apis/GROUP/VERSION -> condition -> due again */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/backoff.h"
#include "base/view.h"
#include "kube/api/forward/extension_int.h"
#include "kube/object/text/timestamp.h"

enum {
    PERIOD_MS = 30000,
    RETRY_MIN_MS = 200,
    RETRY_MAX_MS = 5000,
    ATTEMPTS = 5,
    ANSWER_MS = 5000,
    ANSWER_MAX = 1 << 20,
};

const struct rpc_http_field extension_our_name[] = {{"X-Remote-User", "system:kube-aggregator"},
                                                    {"X-Remote-Group", KUBE_GROUP_MASTERS},
                                                    {NULL, NULL}};

static void extension_free(struct api_extension *e)
{
    list_remove(&e->node);
    loop_timer_stop(&e->timer);
    tls_context_free(e->tls);
    buf_fini(&e->resources);
    http_fetch_fini(&e->check);
    buf_fini(&e->document);
    yyjson_mut_doc_free(e->doc);
    kvs_free(e);
}

void extension_free_if_gone(struct api_extension *e)
{
    if (e->gone && e->check.connection == NULL && !e->is_asked) {
        extension_free(e);
    }
}

void extension_drop(struct api_extension *e)
{
    static const char why[] = "the APIService was deleted";

    e->gone = true;
    loop_timer_stop(&e->timer);
    e->set->documents += e->document.len > 0;
    http_fetch_cut(&e->check, why);
    if (e->is_asked) {
        http_fetch_cut(&e->asking, why);
    }
    extension_free_if_gone(e);
}

/* --- the result ------------------------------------------------------------------------------- */

static void extension_found(struct api_extension *e, const char *reason, const char *why)
{
    bool available = strcmp(reason, "Passed") == 0;

    e->delay_ms = available ? PERIOD_MS : backoff_next(e->delay_ms, RETRY_MIN_MS, RETRY_MAX_MS);
    if (!available && e->is_available) {
        e->delay_ms = RETRY_MIN_MS;
    }
    e->n_misses = 0;
    e->is_checked = true;
    e->is_available = available;
    e->reason = reason;
    (void)snprintf(e->why, sizeof e->why, "%s", why);
    loop_timer_start(&e->timer, e->delay_ms);
    extensions_write(e->set);
}

/* Builds the condition from the last check; false if the object already has it. */
static bool extension_condition(const struct api_extension *e,
                                yyjson_mut_val *object,
                                struct kube_condition *ret_condition)
{
    yyjson_mut_val *old = kube_condition_find(object, "Available");

    *ret_condition = (struct kube_condition){.type = "Available",
                                             .status = e->is_available ? "True" : "False",
                                             .reason = e->reason,
                                             .message = view_str(e->why)};
    return !kube_json_is(old, "status", ret_condition->status) ||
           !kube_json_is(old, "reason", e->reason) || !kube_json_is(old, "message", e->why);
}

/* True if the object's condition is being written. */
static bool extension_write(struct api_extension *e)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct api_extensions *x = e->set;
    const struct kube_item *item = kube_cache_get(x->cache, e->name);
    const struct clock *clock = loop_clock(x->api->loop);
    struct kube_condition condition;
    struct kvs_view now;
    char text[KUBE_TIME_TEXT_MAX];
    yyjson_mut_doc *doc;
    bool was_available;
    bool writes;

    if (item == NULL ||
        kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return false;
    }
    now = view_make(
        text, kube_time_print(
                  (struct kube_time){.seconds = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000)},
                  text));
    was_available = kube_json_is(kube_condition_find(yyjson_mut_doc_get_root(doc), "Available"),
                                 "status", "True");
    writes = extension_condition(e, yyjson_mut_doc_get_root(doc), &condition) &&
             kube_condition_set(doc, yyjson_mut_doc_get_root(doc), &condition, now) == 0;
    if (writes && was_available && !e->is_available) {
        extension_outage_begin(e);
    }
    if (writes) {
        kube_writer_start(&x->writer, x->resource, KUBE_ACTION_UPDATE, KUBE_SUB_STATUS, e->name,
                          yyjson_mut_doc_get_root(doc));
    }
    yyjson_mut_doc_free(doc);
    return writes;
}

void extensions_write(struct api_extensions *x)
{
    LIST_FOREACH(it, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);

        if (x->writer.busy || x->stopped || (!e->gone && e->is_checked && extension_write(e))) {
            return;
        }
    }
}

/* A failed write is retried after the next check. */
static void extensions_written(struct kube_writer *w, bool ok)
{
    struct api_extensions *x = container_of(w, struct api_extensions, writer);

    extensions_outage_end(x, ok);
    if (x->stopped) {
        api_close_if_unused(x->api);
    } else if (ok) {
        extensions_write(x);
    }
}

void extensions_writer_init(struct api_extensions *x)
{
    x->writer = (struct kube_writer){.registry = x->api->registry,
                                     .log = x->api->log,
                                     .what = "the status of an APIService",
                                     .cb = extensions_written};
}

/* --- the request ------------------------------------------------------------------------------ */

static void check_judge(struct api_extension *e, const char *failure)
{
    char url[200];
    char why[EXTENSION_WHY_MAX];

    (void)snprintf(url, sizeof url, "https://%.*s.%.*s.svc:%lld/apis/%.*s/%.*s",
                   (int)e->backend.name.len, (const char *)e->backend.name.data,
                   (int)e->backend.namespace.len, (const char *)e->backend.namespace.data,
                   (long long)e->backend.port, (int)e->group.len, (const char *)e->group.data,
                   (int)e->version.len, (const char *)e->version.data);
    if (failure == NULL && e->check.code / 100 == 2) {
        struct buf old = e->resources;

        e->resources = e->check.body;
        e->check.body = old;
        extension_found(e, "Passed", "all checks passed");
        extension_ask_document(e);
        return;
    }
    if (e->is_available && ++e->n_misses < ATTEMPTS) { /* another of its endpoints may work */
        loop_timer_start(&e->timer, 1);
        return;
    }
    if (failure == NULL) {
        (void)snprintf(why, sizeof why,
                       "failing or missing response from %s: bad status from %s: %u", url, url,
                       e->check.code);
    } else {
        (void)snprintf(why, sizeof why, "failing or missing response from %s: Get \"%s\": %s", url,
                       url, failure);
    }
    extension_found(e, "FailedDiscoveryCheck", why);
}

static void check_ended(struct http_fetch *check, const char *failure)
{
    struct api_extension *e = container_of(check, struct api_extension, check);
    struct api_extensions *x = e->set;

    kvs_assert(x->n_checks > 0);
    x->n_checks--;
    if (e->gone) {
        extension_free_if_gone(e);
    } else {
        check_judge(e, failure);
    }
    if (x->stopped) {
        api_close_if_unused(x->api);
    }
}

static int check_ask(struct api_extension *e, const struct net_addr *target)
{
    struct http_fetch_options o = {.loop = e->set->api->loop,
                                   .via = e->set->api->cluster_proxy,
                                   .target = target,
                                   .tls = e->tls,
                                   .method = VIEW_LITERAL("GET"),
                                   .fields = extension_our_name,
                                   .bytes_max = ANSWER_MAX,
                                   .timeout_ms = ANSWER_MS};
    BUF(path);

    buf_printf(&path, "/apis/%.*s/%.*s", PRINT_VIEW(e->group), PRINT_VIEW(e->version));
    o.path = buf_view(&path);
    return path.failed ? KVS_E_NOMEM : http_fetch_start(&e->check, &o);
}

static void check_due(struct loop_timer *t)
{
    struct api_extension *e = container_of(t, struct api_extension, timer);
    struct api_extensions *x = e->set;
    struct net_addr target;
    const char *reason = "";
    BUF(why);
    int err;

    if (e->check.connection != NULL) {
        return;
    }
    if (kube_registry_loaded(x->api->registry) == KUBE_LOADED_NOTHING) {
        loop_timer_start(&e->timer, RETRY_MIN_MS); /* its Service would seem to be gone */
        return;
    }
    err = api_backend_find(x->api, &e->backend, rng_next(&x->chance), &target, &reason, &why);
    if (err == 0 && e->tls == NULL) {
        err = KVS_E_INVALID;
        reason = "FailedDiscoveryCheck";
        buf_append_str(&why, "the certificates in caBundle cannot be read");
    }
    if (err == 0) {
        err = check_ask(e, &target);
    }
    buf_append_u8(&why, 0);
    if (err == 0) {
        x->n_checks++;
    } else if (err == KVS_E_INVALID && !why.failed) {
        extension_found(e, reason, (const char *)why.data);
    } else {
        loop_timer_start(&e->timer, RETRY_MAX_MS);
    }
}

void extension_check(struct api_extension *e)
{
    if (e->delay_ms == 0) { /* the first time */
        loop_timer_init(e->set->api->loop, &e->timer, check_due);
        http_fetch_init(&e->check, check_ended);
        e->delay_ms = RETRY_MIN_MS;
    }
    if (!e->gone && e->check.connection == NULL) {
        loop_timer_start(&e->timer, 0);
    }
}
