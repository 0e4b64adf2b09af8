#include "kube/api/bootstrap_policy.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/access/auth/policy.h"

enum { CONFLICT = 409, NOT_FOUND = 404, KEY_MAX = 192 };

struct policy_start {
    struct kube_registry *registry;
    void (*cb)(void *ctx, int status);
    void *ctx;
    size_t n_writing;
    int status;
    struct api_fresh fresh;
};

/* One object that is written. */
struct policy_write {
    struct policy_start *start;
    size_t n; /* of the policy */
    struct kube_policy_name name;
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
    struct buf body;
};

static const struct kube_resource *policy_resource(const struct kube_policy_name *name)
{
    return kube_resource_find(view_str("rbac.authorization.k8s.io"), view_str("v1"),
                              view_str(name->resource));
}

/* --- the end ---------------------------------------------------------------------------------- */

static void policy_end(struct policy_start *s)
{
    void (*cb)(void *ctx, int status) = s->cb;
    void *ctx = s->ctx;
    int status = s->status;

    kvs_free(s);
    cb(ctx, status);
}

static void policy_shown(struct api_fresh *f)
{
    struct policy_start *s = container_of(f, struct policy_start, fresh);

    s->status = s->status == 0 ? f->status : s->status;
    policy_end(s);
}

/* One feed fills all caches in order: what one shows, the others show, too. */
static void policy_refresh(struct policy_start *s, void (*cb)(struct api_fresh *f))
{
    const struct kube_policy_name any = {.resource = "clusterroles"};

    api_fresh_start(&s->fresh, s->registry, kube_registry_cache(s->registry, policy_resource(&any)),
                    0, cb);
}

/* --- one object ------------------------------------------------------------------------------- */

static void policy_write_free(struct policy_write *w)
{
    kube_request_fini(&w->request);
    buf_fini(&w->body);
    arena_fini(&w->arena);
    kvs_free(w);
}

static void policy_written(struct kube_request *q);

static int policy_submit(struct policy_write *w, enum kube_action action, yyjson_mut_val *object)
{
    struct kube_request *q = &w->request;
    int err = object == NULL ? 0 : kube_json_write(&w->body, object);

    if (err != 0) {
        return err;
    }
    w->query.grace_period_s = -1;
    w->route =
        (struct kube_route){.kind = KUBE_ROUTE_RESOURCE,
                            .resource = policy_resource(&w->name),
                            .namespace = view_str(w->name.namespace),
                            .name = view_str(action == KUBE_ACTION_CREATE ? "" : w->name.name),
                            .action = action};
    kube_request_init(q);
    q->cb = policy_written;
    q->arena = &w->arena;
    q->route = &w->route;
    q->query = &w->query;
    q->media = KUBE_MEDIA_JSON;
    q->user_agent = VIEW_LITERAL("kube-apiserver");
    q->body = buf_view(&w->body);
    return kube_registry_submit(w->start->registry, q);
}

static int policy_create(struct policy_write *w)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object =
        doc == NULL ? NULL : kube_policy_build(w->n, kube_registry_gates(w->start->registry), doc);
    int err = object == NULL ? KVS_E_NOMEM : policy_submit(w, KUBE_ACTION_CREATE, object);

    yyjson_mut_doc_free(doc);
    return err;
}

/* Another server may have been faster, with the same. */
static void policy_written(struct kube_request *q)
{
    struct policy_write *w = container_of(q, struct policy_write, request);
    struct policy_start *s = w->start;
    unsigned code = q->status.code;
    bool again = w->route.action == KUBE_ACTION_DELETE && (code == 0 || code == NOT_FOUND);
    int err = code == 0 || code == CONFLICT || code == NOT_FOUND ? 0 : KVS_E_UNAVAILABLE;

    if (again) { /* it is made again, with the right role */
        kube_request_fini(q);
        err = policy_create(w);
        if (err == 0) {
            return;
        }
    }
    s->status = s->status == 0 ? err : s->status;
    policy_write_free(w);
    if (--s->n_writing == 0) {
        policy_refresh(s, policy_shown);
    }
}

/* `*ret_busy`: a write is under way. */
static int policy_update(struct policy_write *w, const struct kube_item *item, bool *ret_busy)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *object;
    bool changed = false;
    bool replace = false;
    int err = kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL);

    if (err == 0) {
        object = yyjson_mut_doc_get_root(doc);
        err = kube_policy_reconcile(w->n, kube_registry_gates(w->start->registry), doc, object,
                                    &changed, &replace);
        if (err == 0 && replace) {
            err = policy_submit(w, KUBE_ACTION_DELETE, NULL);
        } else if (err == 0 && changed) {
            err = policy_submit(w, KUBE_ACTION_UPDATE, object);
        }
    }
    yyjson_mut_doc_free(doc);
    *ret_busy = err == 0 && (changed || replace);
    return err;
}

static int policy_ensure(struct policy_start *s, size_t n, const struct kube_policy_name *name)
{
    struct policy_write *w = kvs_calloc(1, sizeof *w);
    const struct kube_item *item;
    char key[KEY_MAX];
    bool busy = true;
    int err;

    if (w == NULL) {
        return KVS_E_NOMEM;
    }
    w->start = s;
    w->n = n;
    w->name = *name;
    arena_init(&w->arena, 0);
    buf_init(&w->body);
    kube_request_init(&w->request);
    (void)snprintf(key, sizeof key, "%s%s%s", name->namespace,
                   name->namespace[0] == '\0' ? "" : "/", name->name);
    item = kube_cache_get(kube_registry_cache(s->registry, policy_resource(name)), view_str(key));
    err = item == NULL ? policy_create(w) : policy_update(w, item, &busy);
    if (err != 0 || !busy) {
        policy_write_free(w);
        return err;
    }
    s->n_writing++;
    return 0;
}

/* The caches have seen the namespaces, and what other servers have written. */
static void policy_begin(struct api_fresh *f)
{
    struct policy_start *s = container_of(f, struct policy_start, fresh);
    struct kube_policy_name name;

    s->status = f->status;
    s->n_writing = 1; /* this loop */
    for (size_t n = 0; s->status == 0 && kube_policy_at(n, &name); n++) {
        if (kube_gates_is_on(kube_registry_gates(s->registry), name.gate)) {
            s->status = policy_ensure(s, n, &name);
        }
    }
    if (--s->n_writing == 0) {
        policy_refresh(s, policy_shown);
    }
}

int bootstrap_policy_start(struct kube_registry *registry,
                           void (*cb)(void *ctx, int status),
                           void *ctx)
{
    struct policy_start *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    *s = (struct policy_start){.registry = registry, .cb = cb, .ctx = ctx};
    policy_refresh(s, policy_begin);
    return 0;
}
