#include "kube/storage/client/reflect.h"

#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/backoff.h"
#include "base/view.h"
#include "kube/storage/client/cut.h"

enum {
    PAGE_OBJECTS = 500,
    OBJECT_BYTES_MAX = 16 << 20,
    PAUSE_LEAST_MS = 20,
    PAUSE_BUSY_MS = 1000, /* the least that an API server asks for with status 429 */
    PAUSE_MOST_MS = 5000,
    HURRIED_S = 5, /* a watch that is to tell how far the server is; upstream's tells 2 s before */
    STUCK_MS = 10000, /* of hurrying in vain, until a new list */
};

enum reflect_state {
    REFLECT_LISTING,
    REFLECT_WATCHING,
    REFLECT_PROBING, /* a list of one object, which is not read */
    REFLECT_PAUSED,
    REFLECT_CLOSED, /* freed when its request has ended */
};

/* What the answer that is being read turned out to be. */
enum reflect_outcome {
    OUTCOME_NONE, /* it broke off, or was refused */
    OUTCOME_PAGE, /* there are more */
    OUTCOME_LISTED,
    OUTCOME_EXPIRED,
};

struct kube_reflect {
    struct loop *loop;
    struct log *log;
    struct kube_https *https;
    const struct kube_resource *resource;
    const struct kube_reflect_ops *ops;
    void *ctx;
    char *query; /* "" or "&labelSelector=..." */
    enum reflect_state state;
    struct rpc_client_http request;
    bool answered;     /* bytes of this answer have come */
    bool hurry;        /* the next watch is a short one, and begins at once */
    bool hurried;      /* this one is, and has not told yet how far the server is */
    bool probe;        /* before the next watch */
    uint64_t stuck_at; /* the revision at the last hurry; 0: none */
    uint64_t stuck_ms; /* of the loop: the first hurry at that revision */
    bool probed;       /* at that revision */
    enum reflect_outcome outcome;
    struct cut cut;
    struct buf key;
    struct buf token;  /* of the next page; empty: the first one */
    bool unserved;     /* the owner has been told so */
    bool unpaged;      /* a page had expired: all at once */
    bool loaded;       /* `revision` is where to go on */
    uint64_t revision; /* of the list, then of the last event */
    struct loop_timer pause;
    unsigned pause_ms;
    unsigned refused_ms; /* the pause after failed watches, which a list does not reset */
};

static void reflect_start(struct kube_reflect *r);

/* --- objects ---------------------------------------------------------------------------------- */

static struct kvs_view text_of(yyjson_val *object, const char *name)
{
    yyjson_val *value = yyjson_obj_get(object, name);

    return yyjson_is_str(value) ? view_make(yyjson_get_str(value), yyjson_get_len(value))
                                : view_make(NULL, 0);
}

/* 0 is no revision. */
static uint64_t revision_of(struct kvs_view text)
{
    const char *digits = text.data;
    uint64_t revision = 0;

    if (text.len == 0 || text.len > 19) {
        return 0;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (digits[i] < '0' || digits[i] > '9') {
            return 0;
        }
        revision = revision * 10 + (uint64_t)(digits[i] - '0');
    }
    return revision;
}

static int reflect_read(struct kvs_view json, yyjson_doc **ret_doc)
{
    yyjson_read_err error;

    *ret_doc = yyjson_read_opts((char *)(uintptr_t)json.data, json.len, YYJSON_READ_NOFLAG,
                                kube_json_heap(), &error);
    if (*ret_doc != NULL) {
        return 0;
    }
    return error.code == YYJSON_READ_ERROR_MEMORY_ALLOCATION ? KVS_E_NOMEM : KVS_E_MALFORMED;
}

/* Finds key and revision. KVS_E_MALFORMED, KVS_E_NOMEM. */
static int reflect_identify(struct kube_reflect *r, struct kube_reflect_object *o)
{
    yyjson_val *metadata = yyjson_obj_get(o->root, "metadata");
    struct kvs_view name = text_of(metadata, "name");

    buf_clear(&r->key);
    if (r->resource->namespaced) {
        buf_append_view(&r->key, text_of(metadata, "namespace"));
        buf_append_u8(&r->key, '/');
    }
    buf_append_view(&r->key, name);
    o->key = buf_view(&r->key);
    o->revision = revision_of(text_of(metadata, "resourceVersion"));
    if (r->key.failed) {
        return KVS_E_NOMEM;
    }
    return name.len == 0 || o->revision == 0 ? KVS_E_MALFORMED : 0;
}

/* --- a list ----------------------------------------------------------------------------------- */

static int reflect_on_item(struct kube_reflect *r)
{
    struct kube_reflect_object o = {.json = buf_view(&r->cut.item)};
    yyjson_doc *doc;
    int err = reflect_read(o.json, &doc);

    if (err != 0) {
        return err;
    }
    o.root = yyjson_doc_get_root(doc);
    err = reflect_identify(r, &o);
    if (err == 0) {
        err = r->ops->put(r->ctx, &o);
    }
    yyjson_doc_free(doc);
    return err;
}

/* What is around the objects says of which revision they are, and whether there are more. */
static int reflect_on_list(struct kube_reflect *r)
{
    yyjson_doc *doc;
    yyjson_val *metadata;
    struct kvs_view token;
    int err = reflect_read(buf_view(&r->cut.frame), &doc);

    if (err != 0) {
        return err;
    }
    metadata = yyjson_obj_get(yyjson_doc_get_root(doc), "metadata");
    r->revision = revision_of(text_of(metadata, "resourceVersion"));
    token = text_of(metadata, "continue");
    buf_clear(&r->token);
    buf_append_view(&r->token, token);
    r->outcome = token.len > 0 ? OUTCOME_PAGE : OUTCOME_LISTED;
    yyjson_doc_free(doc);
    if (r->token.failed) {
        return KVS_E_NOMEM;
    }
    if (r->revision == 0) {
        return KVS_E_MALFORMED;
    }
    if (r->outcome == OUTCOME_LISTED) {
        r->loaded = true;
        r->unpaged = false;
        r->pause_ms = 0;
        r->ops->loaded(r->ctx, r->revision);
    }
    return 0;
}

/* --- a watch ---------------------------------------------------------------------------------- */

/* The watch has ended with a Status. */
static int reflect_on_error(struct kube_reflect *r, yyjson_val *status)
{
    bool expired = yyjson_get_int(yyjson_obj_get(status, "code")) == 410;
    struct kvs_view message = text_of(status, "message");

    r->outcome = expired ? OUTCOME_EXPIRED : OUTCOME_NONE;
    log_info(r->log, "the API server ended a watch", LOG_STR("resource", r->resource->plural),
             LOG_STR("reason", message.len > 0 ? message.data : ""));
    return 0;
}

static int
reflect_apply(struct kube_reflect *r, struct kvs_view type, const struct kube_reflect_object *o)
{
    if (o->revision < r->revision) {
        return 0; /* it is known */
    }
    r->revision = o->revision;
    r->pause_ms = 0;
    r->hurried = false;
    if (view_equal_str(type, "BOOKMARK")) {
        r->ops->progress(r->ctx, o->revision);
        return 0;
    }
    return view_equal_str(type, "DELETED") ? r->ops->deleted(r->ctx, o)
                                           : r->ops->changed(r->ctx, o);
}

static int reflect_on_object(struct kube_reflect *r, struct kvs_view type)
{
    struct kube_reflect_object o = {.json = buf_view(&r->cut.item)};
    yyjson_doc *doc;
    int err = reflect_read(o.json, &doc);

    if (err != 0) {
        return err;
    }
    o.root = yyjson_doc_get_root(doc);
    if (view_equal_str(type, "ERROR")) {
        err = reflect_on_error(r, o.root);
    } else {
        err = reflect_identify(r, &o);
        /* A bookmark has nothing but a revision. */
        if (err == 0 || (o.revision != 0 && view_equal_str(type, "BOOKMARK"))) {
            err = reflect_apply(r, type, &o);
        }
    }
    yyjson_doc_free(doc);
    return err;
}

static int reflect_on_event(struct kube_reflect *r)
{
    yyjson_doc *doc;
    int err = reflect_read(buf_view(&r->cut.frame), &doc);

    if (err == 0) {
        err = reflect_on_object(r, text_of(yyjson_doc_get_root(doc), "type"));
        yyjson_doc_free(doc);
    }
    return err;
}

/* --- answers ---------------------------------------------------------------------------------- */

/* A refusal is a Status. */
static int reflect_on_refusal(struct kube_reflect *r)
{
    yyjson_doc *doc;
    int err = reflect_read(buf_view(&r->cut.frame), &doc);

    if (err == 0) {
        struct kvs_view message = text_of(yyjson_doc_get_root(doc), "message");

        log_warn(r->log, "the API server refused a list or watch",
                 LOG_STR("resource", r->resource->plural), LOG_U64("code", r->request.code),
                 LOG_STR("reason", message.len > 0 ? message.data : ""));
        yyjson_doc_free(doc);
    }
    return err;
}

static int reflect_on_cut(struct kube_reflect *r, enum cut_result result)
{
    bool has_list = r->outcome == OUTCOME_PAGE || r->outcome == OUTCOME_LISTED;

    if (has_list && (result == CUT_ITEM || result == CUT_END)) {
        return KVS_E_MALFORMED; /* a second document in the same response */
    }
    switch (result) {
    case CUT_MORE:
        return 0;
    case CUT_ITEM:
        return r->request.code == 200 ? reflect_on_item(r) : 0;
    case CUT_END:
        if (r->request.code != 200) {
            return reflect_on_refusal(r);
        }
        return r->state == REFLECT_LISTING ? reflect_on_list(r) : reflect_on_event(r);
    case CUT_TOO_LONG:
        return KVS_E_TOO_LONG;
    case CUT_MALFORMED:
        return KVS_E_MALFORMED;
    case CUT_NOMEM:
        return KVS_E_NOMEM;
    }
    return KVS_E_INTERNAL;
}

/* --runtime-config can turn off any group but the core one. */
static bool reflect_is_unserved(const struct kube_reflect *r)
{
    return r->state == REFLECT_LISTING && r->request.code == 404 && r->ops->unserved != NULL &&
           r->resource->custom == NULL && r->resource->group[0] != '\0';
}

static void reflect_on_unserved(struct kube_reflect *r)
{
    if (!r->unserved) {
        r->unserved = true;
        log_warn(r->log,
                 "the API server does not serve a resource; features that need it are disabled",
                 LOG_STR("resource", r->resource->plural), LOG_STR("group", r->resource->group));
        r->ops->unserved(r->ctx);
        r->ops->wake(r->ctx);
    }
}

static void reflect_begin_answer(struct kube_reflect *r)
{
    r->answered = true;
    r->cut.mode = r->state == REFLECT_WATCHING && r->request.code == 200 ? CUT_EVENTS : CUT_LIST;
    if (r->state == REFLECT_LISTING && r->request.code == 200 && r->token.len == 0) {
        r->loaded = false;
        r->unserved = false;
        r->ops->reset(r->ctx);
    }
}

static void reflect_on_message(struct rpc_client_call *call, struct kvs_view data)
{
    struct kube_reflect *r = container_of(call, struct kube_reflect, request.call);
    int err = 0;

    if (r->state == REFLECT_CLOSED || r->state == REFLECT_PROBING || reflect_is_unserved(r)) {
        return;
    }
    if (!r->answered) {
        reflect_begin_answer(r);
    }
    while (err == 0 && data.len > 0) {
        err = reflect_on_cut(r, cut_next(&r->cut, &data));
    }
    if (err != 0) {
        log_warn(r->log, "invalid response from the API server",
                 LOG_STR("resource", r->resource->plural), LOG_STR("reason", kvs_strerror(err)));
        r->loaded = false; /* what was missed is in the next list */
        r->outcome = OUTCOME_NONE;
        rpc_client_cancel(call);
    }
    r->ops->wake(r->ctx);
}

/* --- states ----------------------------------------------------------------------------------- */

static void reflect_free(struct kube_reflect *r)
{
    cut_fini(&r->cut);
    buf_fini(&r->key);
    buf_fini(&r->token);
    kvs_free(r->query);
    kvs_free(r);
}

static void reflect_pause(struct kube_reflect *r)
{
    r->pause_ms = backoff_next(r->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
    if (r->request.code == 429 && r->pause_ms < PAUSE_BUSY_MS) {
        r->pause_ms = PAUSE_BUSY_MS;
    }
    r->state = REFLECT_PAUSED;
    loop_timer_start(&r->pause, r->pause_ms);
}

static void reflect_resume(struct loop_timer *t)
{
    struct kube_reflect *r = container_of(t, struct kube_reflect, pause);

    kvs_assert(r->state == REFLECT_PAUSED);
    if (r->ops->is_undefined != NULL && r->ops->is_undefined(r->ctx)) {
        reflect_pause(r);
    } else {
        reflect_start(r);
    }
}

/* A revision that the server does not take (too old, or of another life of the store) is mended by
 * a list; being busy is not. */
static bool reflect_is_expired(const struct kube_reflect *r)
{
    unsigned code = r->request.code;

    return r->outcome == OUTCOME_EXPIRED || (code >= 400 && code != 429 && code != 503);
}

static void reflect_on_done(struct rpc_client_call *call,
                            enum rpc_status status,
                            const char *text,
                            struct kvs_view response)
{
    struct kube_reflect *r = container_of(call, struct kube_reflect, request.call);

    (void)response;
    kvs_assert(r->state != REFLECT_PAUSED);
    if (r->state == REFLECT_CLOSED) {
        reflect_free(r);
        return;
    }
    if (r->state == REFLECT_PROBING || (r->hurry && !reflect_is_expired(r))) {
        reflect_start(r);
        return;
    }
    if (reflect_is_unserved(r)) {
        reflect_on_unserved(r);
    }
    if (r->state == REFLECT_LISTING && r->request.code == 500 && r->ops->list_failed != NULL) {
        r->unserved = false; /* a later 404 is news again */
        r->ops->list_failed(r->ctx);
        r->ops->wake(r->ctx);
    }
    if (status != RPC_OK) {
        log_info(r->log, "no response from the API server",
                 LOG_STR("resource", r->resource->plural), LOG_STR("reason", text));
    }
    if (reflect_is_expired(r)) {
        /* A page can expire, too: then the pages take too long for the server's history. */
        r->unpaged = r->unpaged || r->token.len > 0;
        r->loaded = false;
    }
    if (r->state == REFLECT_WATCHING) {
        r->refused_ms =
            r->request.code != 500 ? 0 : backoff_next(r->refused_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
        r->pause_ms = r->refused_ms > r->pause_ms ? r->refused_ms : r->pause_ms;
    }
    if (r->outcome == OUTCOME_PAGE || r->outcome == OUTCOME_LISTED) {
        reflect_start(r);
        return;
    }
    buf_clear(&r->token);
    reflect_pause(r);
}

/* In a query. */
static void reflect_escape(struct buf *to, struct kvs_view text)
{
    const unsigned char *from = text.data;

    for (size_t i = 0; i < text.len; i++) {
        bool plain = (from[i] >= '0' && from[i] <= '9') || (from[i] >= 'A' && from[i] <= 'Z') ||
                     (from[i] >= 'a' && from[i] <= 'z') || from[i] == '-' || from[i] == '_';

        if (plain) {
            buf_append_u8(to, from[i]);
        } else {
            buf_printf(to, "%%%02X", from[i]);
        }
    }
}

static void reflect_path(const struct kube_reflect *r, struct buf *to)
{
    const struct kube_resource *resource = r->resource;
    bool core = resource->group[0] == '\0';

    buf_printf(to, "/%s%s%s/%s/%s?", core ? "api" : "apis", core ? "" : "/", resource->group,
               resource->version, resource->plural);
    if (r->state == REFLECT_WATCHING) {
        buf_printf(to, "watch=true&allowWatchBookmarks=true&resourceVersion=%" PRIu64, r->revision);
        if (r->hurry) {
            buf_printf(to, "&timeoutSeconds=%d", HURRIED_S);
        }
    } else if (r->state == REFLECT_PROBING) {
        buf_append_str(to, "limit=1");
    } else if (!r->unpaged) {
        buf_printf(to, "limit=%d", PAGE_OBJECTS);
    }
    if (r->state == REFLECT_LISTING && r->token.len > 0) {
        buf_append_str(to, "&continue=");
        reflect_escape(to, buf_view(&r->token));
    }
    buf_append_str(to, r->query);
}

static void reflect_start(struct kube_reflect *r)
{
    struct rpc_http_question question = {.method = "GET", .wait_for_ready = true};
    struct buf path;
    int err;

    if (!r->loaded) {
        r->state = REFLECT_LISTING;
    } else {
        r->state = r->probe ? REFLECT_PROBING : REFLECT_WATCHING;
    }
    r->probe = false;
    r->outcome = OUTCOME_NONE;
    r->answered = false;
    cut_reset(&r->cut);
    buf_init(&path);
    reflect_path(r, &path);
    question.path = buf_view(&path);
    err = path.failed ? KVS_E_NOMEM : kube_https_start(r->https, &r->request, &question);
    buf_fini(&path);
    if (r->state != REFLECT_PROBING) {
        r->hurried = r->hurry;
        r->hurry = false;
    }
    if (err != 0) {
        reflect_pause(r);
    }
}

/* --- the face --------------------------------------------------------------------------------- */

int kube_reflect_open(struct loop *l,
                      struct log *log,
                      struct kube_https *https,
                      const struct kube_resource *resource,
                      const char *query,
                      const struct kube_reflect_ops *ops,
                      void *ctx,
                      struct kube_reflect **ret_reflect)
{
    return kube_reflect_open_after(l, log, https, resource, query, 0, ops, ctx, ret_reflect);
}

int kube_reflect_open_after(struct loop *l,
                            struct log *log,
                            struct kube_https *https,
                            const struct kube_resource *resource,
                            const char *query,
                            uint64_t revision,
                            const struct kube_reflect_ops *ops,
                            void *ctx,
                            struct kube_reflect **ret_reflect)
{
    struct kube_reflect *r = kvs_calloc(1, sizeof *r);
    struct buf text;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    buf_init(&text);
    buf_printf(&text, "%s%s", query == NULL ? "" : "&", query == NULL ? "" : query);
    buf_append_u8(&text, 0);
    if (text.failed) {
        buf_fini(&text);
        kvs_free(r);
        return KVS_E_NOMEM;
    }
    *r = (struct kube_reflect){.loop = l,
                               .log = log,
                               .https = https,
                               .resource = resource,
                               .ops = ops,
                               .ctx = ctx,
                               .loaded = revision != 0,
                               .revision = revision,
                               .query = buf_take(&text).data};
    r->request.call.on_done = reflect_on_done;
    r->request.call.on_message = reflect_on_message;
    cut_init(&r->cut, CUT_LIST, OBJECT_BYTES_MAX);
    buf_init(&r->key);
    buf_init(&r->token);
    loop_timer_init(l, &r->pause, reflect_resume);
    reflect_start(r);
    *ret_reflect = r;
    return 0;
}

/* Kubernetes' API server tells the revision of its watch cache, which stands still while the
 * resource is quiet. A list makes that cache ask etcd how far it is. With an etcd before 3.5.13
 * even that does not help, and only a whole list tells. */
void kube_reflect_hurry(struct kube_reflect *r)
{
    uint64_t now_ms = loop_now_ms(r->loop);

    if (r->state != REFLECT_WATCHING || r->hurry) {
        return;
    }
    if (r->stuck_at != r->revision) {
        r->stuck_at = r->revision;
        r->stuck_ms = now_ms;
        r->probed = false;
    } else if (now_ms - r->stuck_ms >= STUCK_MS) {
        r->stuck_at = 0;
        r->loaded = false;
    } else if (r->hurried && r->probed) {
        return;
    } else {
        r->probe = true;
        r->probed = true;
    }
    r->hurry = true;
    rpc_client_cancel(&r->request.call);
}

void kube_reflect_close(struct kube_reflect *r)
{
    bool under_way;

    if (r == NULL) {
        return;
    }
    kvs_assert(r->state != REFLECT_CLOSED);
    under_way = r->state != REFLECT_PAUSED;
    r->state = REFLECT_CLOSED;
    loop_timer_stop(&r->pause);
    if (under_way) {
        rpc_client_cancel(&r->request.call);
    } else {
        reflect_free(r);
    }
}
