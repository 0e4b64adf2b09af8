/* Requests before the chain of admission: a cluster of a few objects, a request, and what becomes
 * of it: a member of the object, or the text of the refusal. */
#ifndef KUBE_ADMIT_H
#define KUBE_ADMIT_H

#include "kube_refused.h"

#include "kube/access/admission/address.h"
#include "kube/access/admission/admission.h"
#include "kube/access/admission/quota.h"
#include "kube/object/meta/object_meta.h"

enum { ADMIT_WINDOW = 16 };

/* What is there. `key` as in the store: "default/web", "web". */
struct thing {
    const char *resource;
    const char *key;
    const char *json;
};

struct request {
    const char *resource;
    const char *object; /* NULL: `old` is deleted */
    const char *old;    /* NULL: a creation */
    const char *path;   /* of the object: "spec.tolerations"; NULL: it is refused */
    const char *expected;
    const char *user; /* NULL: not a node */
};

struct cluster {
    struct kube_cache *caches[128]; /* by kube_resource_index */
    struct arena arena;
    struct rng rng;
    struct kube_status status;
    struct kube_route route;
    struct kube_user user;
    struct kube_admission a;
};

static inline void cluster_add(struct cluster *c, const struct thing *t, uint64_t revision)
{
    const struct kube_resource *r = resource_of(t->resource);
    struct kube_cache *cache = c->caches[kube_resource_index(r)];
    struct buf text = text_of(t->json);
    struct kube_item *item;

    assert_int_equal(kube_item_new(r, view_str(t->key), buf_view(&text), revision, &item), 0);
    assert_int_equal(
        cache->loaded ? kube_cache_apply_put(cache, item) : kube_cache_put(cache, item), 0);
    buf_fini(&text);
}

static inline void cluster_init(struct cluster *c, const struct thing *things, size_t n)
{
    *c = (struct cluster){0};
    arena_init(&c->arena, 0);
    rng_init(&c->rng, 1);
    kube_status_init(&c->status);
    assert_true(kube_resource_count() <= ARRAY_LEN(c->caches));
    for (size_t i = 0; i < kube_resource_count(); i++) {
        c->caches[i] = kvs_malloc(sizeof(struct kube_cache));
        assert_int_equal(kube_cache_init(c->caches[i], kube_resource_at(i), ADMIT_WINDOW), 0);
    }
    for (size_t i = 0; i < n; i++) {
        cluster_add(c, &things[i], i + 1);
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        kube_cache_loaded(c->caches[i], n + 1);
    }
}

static inline void cluster_fini(struct cluster *c)
{
    for (size_t i = 0; i < kube_resource_count(); i++) {
        kube_cache_fini(c->caches[i]);
        kvs_free(c->caches[i]);
    }
    yyjson_mut_doc_free(c->a.doc);
    kube_status_fini(&c->status);
    arena_fini(&c->arena);
}

/* As a request has it before the chain: c->a. */
static inline void request_begin(struct cluster *c, const struct request *q)
{
    static const struct kvs_view nodes[] = {VIEW_LITERAL("system:nodes"),
                                            VIEW_LITERAL("system:authenticated")};
    struct kube_change change = {.resource = resource_of(q->resource)};

    yyjson_mut_doc_free(c->a.doc);
    arena_reset(&c->arena);
    change.doc = kube_json_new(kube_json_heap());
    c->route = (struct kube_route){.kind = KUBE_ROUTE_RESOURCE, .resource = change.resource};
    c->route.namespace = view_str(change.resource->namespaced ? "default" : "");
    c->a = (struct kube_admission){.operation = q->object == NULL ? KUBE_OPERATION_DELETE
                                                : q->old == NULL  ? KUBE_OPERATION_CREATE
                                                                  : KUBE_OPERATION_UPDATE,
                                   .route = &c->route,
                                   .plugins = KUBE_PLUGINS_DEFAULT,
                                   .caches = c->caches,
                                   .doc = change.doc,
                                   .arena = &c->arena,
                                   .rng = &c->rng,
                                   .status = &c->status};
    c->a.object = q->object == NULL ? NULL : object_of(&change, q->object, false);
    c->a.old = q->old == NULL ? NULL : object_of(&change, q->old, false);
    if (q->user != NULL) {
        c->user = (struct kube_user){
            .name = view_str(q->user), .groups = nodes, .n_groups = ARRAY_LEN(nodes)};
        c->a.user = &c->user;
    }
    if (q->old != NULL) {
        c->route.name = kube_meta_name(c->a.old);
    }
}

/* What the kind's strategy does between the two halves of the chain, and normal form. */
static inline void request_prepare(struct cluster *c)
{
    struct kube_change change = {.resource = c->route.resource, .doc = c->a.doc};
    const struct kube_kind *kind =
        kube_kind_find(view_str(change.resource->group), view_str(change.resource->version),
                       view_str(change.resource->kind));
    struct kube_report report;

    if (c->a.object == NULL) {
        return;
    }
    if (c->a.old == NULL) {
        assert_int_equal(kube_strategy_prepare_create(&change, c->a.object), 0);
    }
    kube_report_init(&report, false);
    assert_int_equal(kube_decode(c->a.doc, kube_kind_message(kind), c->a.object, &report), 0);
    kube_report_fini(&report);
}

static inline yyjson_mut_val *member_at(yyjson_mut_val *object, const char *path)
{
    while (object != NULL && *path != '\0') {
        size_t len = strcspn(path, ".");

        object = yyjson_mut_is_arr(object) ? yyjson_mut_arr_get(object, (size_t)(*path - '0'))
                                           : kube_json_get_view(object, view_make(path, len));
        path += len + (path[len] == '.');
    }
    return object;
}

/* Single quotes, as expected texts have them. Names that are made up end in five letters: xxxxx. */
static inline void make_plain(struct buf *text)
{
    static const char made[] = "kube-api-access-";
    char *at = (char *)text->data;

    for (size_t i = 0; i < text->len; i++) {
        if (text->data[i] == '"') {
            text->data[i] = '\'';
        }
    }
    while ((at = strstr(at, made)) != NULL) {
        at += sizeof made - 1;
        if (strcspn(at, "'") == 5) {
            memcpy(at, "xxxxx", 5);
        }
    }
}

static inline void expect_outcome(struct cluster *c, const struct request *q, int err)
{
    struct buf got;

    buf_init(&got);
    if (err == KVS_E_INVALID) {
        buf_append_view(&got, buf_view(&c->status.message));
    } else if (err == 0 && q->path != NULL && member_at(c->a.object, q->path) != NULL) {
        assert_int_equal(kube_json_write(&got, member_at(c->a.object, q->path)), 0);
    }
    buf_append_u8(&got, 0);
    make_plain(&got);
    if (strcmp((char *)got.data, q->expected) != 0 || (q->path == NULL) != (err == KVS_E_INVALID)) {
        fail_msg("%s %s: %d\n%s\nnot\n%s", q->resource, q->object == NULL ? q->old : q->object, err,
                 got.data, q->expected);
    }
    buf_fini(&got);
}

static inline int request_admit(struct cluster *c)
{
    struct kube_charges charges;
    int err = kube_admission_mutate(&c->a);

    if (err == 0) {
        request_prepare(c);
        err = kube_admission_validate(&c->a);
    }
    return err == 0 ? kube_quota_charge(&c->a, &charges) : err;
}

static inline void
admit_all(const struct thing *things, size_t n_things, const struct request *requests, size_t n)
{
    struct cluster c;

    cluster_init(&c, things, n_things);
    for (size_t i = 0; i < n; i++) {
        request_begin(&c, &requests[i]);
        expect_outcome(&c, &requests[i], request_admit(&c));
    }
    cluster_fini(&c);
}

#endif
