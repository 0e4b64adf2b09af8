/* Lists: wait until the cache is recent enough, then read it twice, once for what the list says of
 * itself before its objects, once to send them as the connection takes them. Both go in pieces
 * (rpc_call_in_turn), so that a long list keeps nobody waiting, and stops when its client has gone.
 * A list is of one revision however long it takes, and holds no copy of its objects.
 *
 *   parse -> fresh --the cache shows it--> (convert ->) measure -> send
 *                  `-> page, from the store's past -^
 *
 * Which revision (k8s.io/docs/reference/using-api/api-concepts, "resource versions"):
 *   none           now                    0               whatever the cache has, all of it
 *   N              N or later             N with a limit  exactly N
 *   continue       that of the first page resourceVersionMatch says so itself */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_flow.h"
#include "kube/api/api_list_int.h"
#include "kube/api/api_unsafe.h"
#include "kube/api/api_share.h"
#include "kube/api/api_watch_list.h"
#include "kube/object/codec/proto.h"
#include "kube/object/kinds/convert.h"
#include "loop/heap.h"

enum {
    PIECE = 500,                   /* objects looked at in one turn of the loop */
    ENCODED_COSTS = 9,             /* as much as so many more */
    ENCODED_BYTES_PER_COST = 2048, /* and one more for so many of its bytes */
    /* With its last item, a piece fills two blocks, and leaves in two writes of TLS in one turn. */
    QUEUE_BYTES = 208 * 1024,
};

static void api_list_continue(struct rpc_call *call);

static void api_list_free(struct api_list_call *l)
{
    loop_timer_stop(&l->pause);
    api_list_yaml_cancel(l);
    api_list_convert_end(l);
    kube_page_close(&l->page);
    kube_filter_fini(&l->filter);
    buf_fini(&l->type);
    buf_fini(&l->tail);
    kube_proto_memo_fini(&l->memo);
    buf_fini(&l->scratch);
    rcbuf_unref(l->block);
    if (l->holds_heap) {
        heap_hold(false);
    }
    kvs_free(l);
}

static void api_list_pause_over(struct loop_timer *t)
{
    struct api_list_call *l = container_of(t, struct api_list_call, pause);

    if (l->resume != NULL) {
        rpc_call_in_turn(l->call->call, l->resume);
    } else {
        api_flow_leave(l->call);
    }
}

/* Runs one piece on the client's time. While the client is paused, `again` follows later instead.
 */
static void api_list_pace(struct rpc_call *call,
                          void (*piece)(struct rpc_call *call),
                          void (*again)(struct rpc_call *call))
{
    struct api_list_call *l = rpc_call_user(call);
    uint64_t pause_ms = api_share_pause_ms(l->call);
    struct api_shares *shares;

    if (pause_ms > 0 && kube_page_hold(&l->page) == 0) {
        l->resume = again;
        loop_timer_start(&l->pause, pause_ms);
        return;
    }
    loop_timer_stop(&l->pause);
    shares = api_share_start(l->call);
    piece(call);
    api_share_stop_turn(shares);
}

static void api_list_spend(size_t *budget, const struct kube_item *item)
{
    size_t cost = ENCODED_COSTS + item->json.len / ENCODED_BYTES_PER_COST;

    *budget -= *budget < cost ? *budget : cost;
}

/* An item as this client gets it: a reference of the caller's. Whatever has to be made anew counts
 * as more than one object. */
static int api_list_shape(struct api_list_call *l,
                          struct kube_item *item,
                          size_t *budget,
                          struct kube_item **ret)
{
    bool is_unshaped = l->call->route.resource->custom != NULL && item->shapes == NULL;
    int err = api_shape_item(l->call, item, ret);

    if (err == 0 &&
        (*ret != item || is_unshaped || (l->call->format == API_TABLE && item->row == NULL) ||
         l->call->text != API_COMPACT || l->call->gzip != NULL)) {
        api_list_spend(budget, item);
    }
    return err;
}

/* --- sending ---------------------------------------------------------------------------------- */

static int api_list_write_proto(struct api_list_call *l, struct kube_item *item)
{
    int err = kube_item_proto(item);

    if (err != 0) {
        return err;
    }
    buf_clear(&l->scratch);
    api_proto_item_head(item, &l->scratch);
    return api_list_write(l, &item->proto, 0);
}

static int api_list_write_row(struct api_list_call *l, struct kube_item *item)
{
    buf_clear(&l->scratch);
    buf_append_str(&l->scratch, l->n_sent > 0 ? "," : "");
    api_table_item(l->call, item, &l->scratch);
    return api_list_write(l, NULL, 0);
}

static int api_list_write_yaml(struct api_list_call *l, struct kube_item *item)
{
    bool is_table = l->call->format == API_TABLE;
    struct kvs_view json = kube_item_json(item);
    struct buf text;
    struct buf row;
    int err;

    buf_init(&text);
    buf_init(&row);
    if (is_table) {
        api_table_item(l->call, item, &row);
        json = buf_view(&row);
    }
    api_yaml_item(json, is_table || l->call->is_partial, &text);
    err = row.failed || text.failed ? KVS_E_NOMEM : api_write(l->call, buf_view(&text));
    buf_fini(&row);
    buf_fini(&text);
    return err;
}

/* The list says of which kind its items are. */
static int api_list_write_json(struct api_list_call *l, const struct kube_item *item)
{
    size_t len = item->json.len > l->type.len ? l->type.len + 1 : item->json.len;
    size_t skip;

    buf_clear(&l->scratch);
    kube_packed_append(&item->json, 0, len, &l->scratch);
    if (l->scratch.failed) {
        return KVS_E_NOMEM;
    }
    skip = kube_list_typed(buf_view(&l->scratch), buf_view(&l->type));
    buf_clear(&l->scratch);
    buf_append(&l->scratch, ",", l->n_sent > 0);
    buf_append(&l->scratch, "{", skip > 0);
    return api_list_write(l, &item->json, skip);
}

/* In JSON a comma and the text; in a table a row; in protobuf a field with the message. */
static int api_list_write_item(struct api_list_call *l, struct kube_item *item)
{
    if (l->call->format == API_PROTO) {
        return api_list_write_proto(l, item);
    }
    if (l->call->text == API_YAML) {
        return l->call->format != API_TABLE && item->json.len >= KUBE_LARGE_BYTES
                   ? api_list_yaml_start(l, item, api_list_continue)
                   : api_list_write_yaml(l, item);
    }
    return l->call->format == API_TABLE ? api_list_write_row(l, item)
                                        : api_list_write_json(l, item);
}

/* The audit log has the list in JSON, whatever the client takes. */
static void api_list_record_item(struct api_list_call *l, struct kube_item *item)
{
    struct kvs_view json = kube_item_json(item);
    struct buf row;
    size_t skip;

    buf_init(&row);
    buf_append_str(&row, l->n_sent > 0 ? "," : "");
    if (l->call->format == API_TABLE) {
        api_table_item(l->call, item, &row);
    } else {
        skip = kube_list_typed(json, buf_view(&l->type));
        buf_append_str(&row, skip > 0 ? "{" : "");
        buf_append(&row, (const char *)json.data + skip, json.len - skip);
    }
    if (!row.failed) {
        api_audit_piece(l->call, buf_view(&row));
    }
    buf_fini(&row);
}

static int api_list_write_end(struct api_list_call *l)
{
    struct api_call *c = l->call;
    struct buf end;
    int err;

    if (api_audit_wants_answer(c)) {
        api_audit_piece(c, view_str("]}"));
        api_audit_pieces_end(c);
    }
    if (c->format != API_PROTO) {
        return api_write(c, c->text == API_YAML ? buf_view(&l->tail) : view_str("]}\n"));
    }
    buf_init(&end);
    kube_proto_end(&end);
    err = end.failed ? KVS_E_NOMEM : api_write(c, buf_view(&end));
    buf_fini(&end);
    return err;
}

static int api_list_write_piece(struct api_list_call *l)
{
    size_t budget = PIECE;
    struct kube_item *item;
    int err = 0;

    while (err == 0 && l->yaml == NULL &&
           rpc_stream_queued(l->call->call) + (l->block == NULL ? 0 : l->block->len) <
               QUEUE_BYTES &&
           (item = kube_page_next(&l->page, &budget)) != NULL) {
        struct kube_item *shaped;

        err = api_list_shape(l, item, &budget, &shaped);
        if (err == 0) {
            if (api_audit_wants_answer(l->call)) {
                api_list_record_item(l, shaped);
            }
            err = api_list_write_item(l, shaped);
            kube_item_unref(shaped);
            l->n_sent++;
        }
    }
    return err != 0 ? err : api_list_flush(l);
}

static void api_list_send_piece(struct rpc_call *call)
{
    struct api_list_call *l = rpc_call_user(call);
    int err = api_list_write_piece(l);

    if (rpc_queue_is_full(call)) {
        l->resume = NULL;
        loop_timer_start(&l->pause, API_UNREAD_MS);
    }
    if (err == 0 && l->yaml == NULL && l->page.ended) {
        kube_page_close(&l->page); /* the client may take its time for the rest */
        err = api_list_write_end(l);
        if (err == 0) {
            api_end(l->call);
        }
    } else if (err == 0) {
        err = kube_page_hold(&l->page);
        if (err == 0 && l->yaml == NULL && rpc_stream_queued(call) < QUEUE_BYTES) {
            rpc_call_in_turn(call, api_list_continue);
        }
    }
    if (err != 0 && err != KVS_E_CLOSED) {
        rpc_fail(call, RPC_RESOURCE_EXHAUSTED, "out of memory"); /* cut short, visibly */
    }
}

static void api_list_continue(struct rpc_call *call)
{
    api_list_pace(call, api_list_send_piece, api_list_continue);
}

static void api_list_writable(struct rpc_call *call)
{
    rpc_call_in_turn(call, api_list_continue);
}

static void api_list_closed(struct rpc_call *call, bool canceled)
{
    struct api_list_call *l = rpc_call_user(call);

    (void)canceled;
    api_closed(l->call);
    api_list_free(l);
}

/* --- measuring ------------------------------------------------------------------------------- */

/* The past that was asked for has been compacted. Whoever was reading pages may go on with what
 * there is now. */
static void api_list_expire(struct api_list_call *l, struct kube_status *status)
{
    const struct kube_continue now = {-1, l->page.start};
    struct api_call *c = l->call;
    struct buf token;

    if (c->query.continue_token.len == 0) {
        kube_status_expired(status, "The resourceVersion for the provided list is too old.");
        return;
    }
    kube_status_expired(
        status,
        "The provided continue parameter is too old to display a consistent list result. You can "
        "start a new list without the continue parameter, or use the continue token in this "
        "response to retrieve the remainder of the results. Continuing with the provided token "
        "results in an inconsistent list - objects that were created, modified, or deleted between "
        "the time the first chunk was returned and now may show up in the list.");
    buf_init(&token);
    kube_continue_write(&now, &token);
    if (token.failed || arena_copy(c->arena, buf_view(&token), &status->continue_token) != 0) {
        status->continue_token = view_make("", 0);
    }
    buf_fini(&token);
}

void api_list_answer(struct api_list_call *l, struct kube_status *status)
{
    kube_page_close(&l->page); /* it lies in the call's arena, which may go with the answer */
    api_reply_status(l->call, status);
    api_list_free(l);
}

void api_list_refuse(struct api_list_call *l, int err)
{
    struct kube_status status;

    kube_status_init(&status);
    if (err == KVS_E_COMPACTED) {
        api_list_expire(l, &status);
    } else if (err == KVS_E_FUTURE_REV) {
        kube_status_future(&status, l->revision, l->page.cache->revision);
    } else if (err == KVS_E_PERMISSION && l->page.sealed.len > 0) {
        api_unsafe_list_status(l->call, l->page.sealed, &status);
    } else {
        kube_status_store(&status, err);
    }
    api_list_answer(l, &status);
    kube_status_fini(&status);
}

/* What stands before the items. */
static int api_list_head(struct api_list_call *l, struct buf *to)
{
    struct api_call *c = l->call;
    bool recorded = api_audit_wants_answer(c);
    struct buf json;

    buf_init(&json);
    if (c->format == API_TABLE) {
        api_table_begin(c, &l->page.facts, &json);
    } else if (c->format != API_PROTO || recorded) {
        kube_list_begin(api_shape_resource(c), &l->page.facts, &json);
        kube_list_type(c->route.resource, &l->type);
    }
    if (recorded && !json.failed) {
        api_audit_piece(c, buf_view(&json));
    }
    if (c->format == API_PROTO) {
        buf_fini(&json);
        return api_proto_list_begin(api_shape_resource(c), &l->page.facts, l->bytes, to);
    }
    if (c->text == API_YAML && !json.failed) {
        api_yaml_list(buf_view(&json), l->bytes == 0, to, &l->tail);
        buf_fini(&json);
    } else {
        *to = json;
    }
    return l->type.failed || l->tail.failed ? KVS_E_NOMEM : 0;
}

static void api_list_send(struct api_list_call *l)
{
    static const struct rpc_stream_ops ops = {.on_writable = api_list_writable,
                                              .on_closed = api_list_closed};
    struct api_call *c = l->call;
    struct buf head;
    int err;

    buf_init(&head);
    err = api_list_head(l, &head);
    if (err != 0 || head.failed) {
        buf_fini(&head);
        api_list_refuse(l, KVS_E_NOMEM);
        return;
    }
    /* Each piece frees its blocks before the next one takes as many. */
    l->holds_heap = l->bytes > QUEUE_BYTES;
    if (l->holds_heap) {
        heap_hold(true);
    }
    api_begin(c,
              c->format == API_PROTO ? API_PROTO_TYPE
              : c->text == API_YAML  ? API_YAML_TYPE
                                     : "application/json",
              l->bytes, &ops);
    if (api_write(c, buf_view(&head)) == 0) {
        api_list_continue(c->call);
    }
    buf_fini(&head);
}

/* Its share in the size of the list. In protobuf the size is sent first, so the item is encoded
 * now; one that does not fit its type makes it a list in JSON. */
static int api_list_measure_item(struct api_list_call *l, struct kube_item *item, size_t *budget)
{
    struct kube_item *shaped;
    int err;

    if (l->call->format != API_PROTO) {
        l->bytes += item->json.len;
        return 0;
    }
    err = api_list_shape(l, item, budget, &shaped);
    if (err != 0) {
        return err;
    }
    if (shaped->proto.bytes == NULL) {
        api_list_spend(budget, item);
        err = kube_item_proto_with(shaped, &l->memo);
    }
    if (err == 0) {
        l->bytes += api_proto_item_bytes(shaped);
    } else if (err != KVS_E_NOMEM) {
        l->call->format = API_JSON;
        err = 0;
    }
    kube_item_unref(shaped);
    return err;
}

/* Nobody waits for it any more. */
void api_list_drop(struct api_list_call *l)
{
    kube_page_close(&l->page); /* as above */
    api_drop(l->call);
    api_list_free(l);
}

/* The first pass. It need not be complete if nothing but the size is to be known, and that about;
 * YAML begins otherwise if there is nothing. */
static void api_list_measure_piece(struct rpc_call *call)
{
    struct api_list_call *l = rpc_call_user(call);
    struct kube_page *p = &l->page;
    size_t budget = PIECE;
    struct kube_item *item;
    int err = 0;

    if (rpc_call_is_canceled(call)) {
        api_list_drop(l);
        return;
    }
    while (err == 0 && (item = kube_page_next(p, &budget)) != NULL) {
        err = api_list_measure_item(l, item, &budget);
    }
    err = err == 0 ? p->status : err;
    if (err == 0 && !p->ended &&
        (p->limit > 0 || l->call->format == API_PROTO || l->call->text == API_YAML)) {
        err = kube_page_hold(p);
        if (err == 0) {
            rpc_call_in_turn(call, api_list_measure);
            return;
        }
    }
    if (err != 0) {
        api_list_refuse(l, err);
        return;
    }
    l->bytes += p->ended ? 0 : l->bytes * kube_page_left(p) / PIECE;
    kube_proto_memo_fini(&l->memo);
    kube_page_rewind(p);
    api_list_send(l);
}

void api_list_measure(struct rpc_call *call)
{
    api_list_pace(call, api_list_measure_piece, api_list_measure);
}

/* The page can be read: as it is, or once a webhook has converted it. Metadata alone is the same in
 * every version, but what a selector sees is not. */
static void api_list_read(struct rpc_call *call)
{
    const struct api_list_call *l = rpc_call_user(call);

    if ((!l->call->is_partial || kube_filter_needs_webhook(&l->filter)) &&
        kube_convert_by_webhook(l->call->route.resource)) {
        api_list_convert(call);
    } else {
        api_list_measure(call);
    }
}

/* The store has told of its past. */
static void api_list_paged(struct kube_page *p)
{
    struct api_list_call *l = container_of(p, struct api_list_call, page);

    if (p->status != 0 && !p->dropped) {
        api_list_refuse(l, p->status);
    } else {
        rpc_call_in_turn(l->call->call, api_list_read);
    }
}

static void api_list_begin(struct rpc_call *call);

/* A compacted revision is gone for every resource, also for one that has not changed since. */
static void api_list_probed(struct kube_page *p)
{
    struct api_list_call *l = container_of(p, struct api_list_call, page);

    if (p->status != 0 && !p->dropped) {
        api_list_refuse(l, p->status);
    } else {
        rpc_call_in_turn(l->call->call, api_list_begin);
    }
}

static void api_list_begin(struct rpc_call *call)
{
    struct api_list_call *l = rpc_call_user(call);
    int err;

    if (rpc_call_is_canceled(call)) {
        api_list_drop(l);
        return;
    }
    l->page.revision = l->exact ? l->revision : 0;
    if (l->exact && !l->probed && kube_cache_shows(l->page.cache, l->revision)) {
        l->probed = true;
        l->page.cb = api_list_probed;
        err = kube_page_probe(&l->page);
    } else if (kube_page_take(&l->page)) {
        api_list_read(call);
        return;
    } else {
        l->page.cb = api_list_paged;
        err = kube_page_read(&l->page);
    }
    if (err != 0) {
        api_list_refuse(l, err);
    }
}

static void api_list_fresh(struct api_fresh *f)
{
    struct api_list_call *l = container_of(f, struct api_list_call, fresh);

    /* While an object cannot be decrypted, the store serves the lists that do not reach it. */
    if (f->status != 0 && !(f->status == KVS_E_PERMISSION && f->cache->sealed)) {
        api_list_refuse(l, f->status);
    } else {
        rpc_call_in_turn(l->call->call, api_list_begin);
    }
}

static void api_list_canceled(struct rpc_call *call)
{
    struct api_list_call *l = rpc_call_user(call);

    l->page.dropped = true;
}

/* --- what is asked for ------------------------------------------------------------------------ */

static int api_list_go_on(struct api_list_call *l, struct kube_status *status)
{
    struct api_call *c = l->call;
    struct kube_continue from;
    int err;

    if (c->query.resource_version.len > 0 && !view_equal_str(c->query.resource_version, "0")) {
        kube_status_bad_request(status,
                                "specifying resource version is not allowed when using continue");
        return KVS_E_INVALID;
    }
    err = kube_continue_parse(c->arena, c->query.continue_token, &from, status);
    if (err == 0) {
        l->exact = from.revision > 0;
        l->revision = l->exact ? (uint64_t)from.revision : 0;
        l->page.start = from.start;
    }
    return err;
}

static int api_list_plan(struct api_list_call *l, struct kube_status *status)
{
    const struct kube_query *q = &l->call->query;
    int err = api_list_options_check(l->call, status);

    l->page.limit = q->limit;
    if (err == 0 && q->continue_token.len > 0) {
        return api_list_go_on(l, status);
    }
    if (err == 0) {
        err = kube_revision_parse(q->resource_version, &l->revision, status);
    }
    if (err == 0 && q->resource_version.len > 0 && l->revision == 0) {
        l->any = true;
        l->page.limit = 0; /* what is at hand is not worth a second request */
    }
    l->exact = view_equal_str(q->resource_version_match, "Exact") ||
               (q->resource_version_match.len == 0 && q->limit > 0 && l->revision > 0);
    return err;
}

void api_list(struct api_call *c)
{
    struct api_list_call *l = kvs_calloc(1, sizeof *l);
    struct kube_cache *cache = kube_registry_cache(c->api->registry, c->route.resource);
    struct kube_status status;
    int err = KVS_E_NOMEM;

    kube_status_init(&status);
    if (l != NULL) {
        l->call = c;
        loop_timer_init(c->api->loop, &l->pause, api_list_pause_over);
        l->page = (struct kube_page){.registry = c->api->registry,
                                     .resource = cache->resource,
                                     .cache = cache,
                                     .filter = &l->filter,
                                     .arena = c->arena};
        err = kube_filter_parse(&c->route, &c->query, kube_registry_gates(c->api->registry),
                                &l->filter, &status);
    }
    if (err == 0) {
        err = api_list_plan(l, &status);
        if (err != 0) {
            kube_filter_fini(&l->filter);
        }
    }
    if (err == 0) {
        rpc_call_set_user(c->call, l);
        rpc_call_on_cancel(c->call, api_list_canceled);
        api_fresh_start(&l->fresh, c->api->registry, l->page.cache,
                        l->any ? l->page.cache->since : l->revision, api_list_fresh);
    } else {
        if (err == KVS_E_NOMEM) {
            kube_status_internal(&status, "out of memory");
        }
        api_reply_status(c, &status);
        kvs_free(l);
    }
    kube_status_fini(&status);
}
