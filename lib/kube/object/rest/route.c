#include "kube/object/rest/route.h"

#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/rest/query.h"
#include "kube/object/schema/catalog_gates.h"

enum { SEGMENTS_MAX = 16 };

static const struct {
    const char *name;
    enum kube_verb verb;
} actions[KUBE_ACTION_COUNT] = {
    [KUBE_ACTION_GET] = {"get", KUBE_VERB_GET},
    [KUBE_ACTION_LIST] = {"list", KUBE_VERB_LIST},
    [KUBE_ACTION_WATCH] = {"watch", KUBE_VERB_WATCH},
    [KUBE_ACTION_CREATE] = {"create", KUBE_VERB_CREATE},
    [KUBE_ACTION_UPDATE] = {"update", KUBE_VERB_UPDATE},
    [KUBE_ACTION_PATCH] = {"patch", KUBE_VERB_PATCH},
    [KUBE_ACTION_DELETE] = {"delete", KUBE_VERB_DELETE},
    [KUBE_ACTION_DELETECOLLECTION] = {"deletecollection", KUBE_VERB_DELETECOLLECTION},
};

const char *kube_action_name(enum kube_action action)
{
    kvs_assert(action < KUBE_ACTION_COUNT);
    return actions[action].name;
}

enum kube_verb kube_action_verb(enum kube_action action)
{
    kvs_assert(action < KUBE_ACTION_COUNT);
    return actions[action].verb;
}

/* A path as its segments, without slashes at the end. An empty one leads nowhere, but as the name
 * of a namespace: clients that were given none ask for namespaces//pods, and mean all. */
struct segments {
    struct kvs_view at[SEGMENTS_MAX];
    size_t n;
    size_t next;
    bool is_watch; /* /api/v1/watch/pods, the old form of /api/v1/pods?watch=1 */
    const struct kube_catalog *catalog;
};

static void segments_split(struct kvs_view path, struct segments *s)
{
    const char *from = path.len == 0 ? "" : path.data;
    const char *end = from + path.len;

    *s = (struct segments){.n = 0};
    while (end > from && end[-1] == '/') {
        end--;
    }
    from += from < end && *from == '/';
    while (from < end) {
        const char *slash = memchr(from, '/', (size_t)(end - from));
        size_t len = (size_t)((slash == NULL ? end : slash) - from);

        if (s->n == SEGMENTS_MAX) { /* behind a proxy everything is a path */
            s->at[s->n - 1].len = (size_t)(end - (const char *)s->at[s->n - 1].data);
            return;
        }
        s->at[s->n++] = view_make(from, len);
        from += len + 1;
    }
}

static struct kvs_view segments_take(struct segments *s)
{
    return s->next < s->n ? s->at[s->next++] : view_make(NULL, 0);
}

static size_t segments_left(const struct segments *s)
{
    return s->n - s->next;
}

/* --- the resource ----------------------------------------------------------------------------- */

/* A namespaced resource in all namespaces: it can be read so, and nothing else. */
static bool route_spans_namespaces(const struct kube_route *route)
{
    return route->resource->namespaced && route->namespace.len == 0;
}

/* Behind group and version: namespaces/NS/RESOURCE/NAME/SUB, or without the first two. The
 * namespaces themselves are namespaces/NAME/SUB. */
static bool route_resource(struct kube_route *route, struct segments *s)
{
    struct kvs_view first = segments_take(s);
    struct kvs_view sub;
    bool below;

    s->is_watch = view_equal_str(first, "watch") && segments_left(s) > 0;
    if (s->is_watch) {
        first = segments_take(s);
    }
    below = view_equal_str(first, "namespaces") && segments_left(s) >= 2 &&
            kube_subresource_find(s->at[s->next + 1]) == KUBE_SUB_NONE;
    if (below) {
        route->namespace = segments_take(s);
        first = segments_take(s);
    }
    route->resource = kube_catalog_find(s->catalog, route->group, route->version, first);
    if (route->resource == NULL || (below && !route->resource->namespaced)) {
        return false;
    }
    route->name = segments_take(s);
    if (segments_left(s) > 0) {
        sub = segments_take(s);
        route->sub = kube_subresource_find(sub);
        if (s->is_watch || route->name.len == 0 ||
            (kube_catalog_subresources(s->catalog, route->resource) & route->sub) == 0) {
            return false;
        }
    }
    if (route_spans_namespaces(route) &&
        (route->name.len > 0 || (route->resource->verbs & KUBE_VERB_LIST) == 0)) {
        return false;
    }
    if (segments_left(s) > 0 && route->sub != KUBE_SUB_PROXY) {
        return false;
    }
    if (segments_left(s) > 0) {
        const char *from = s->at[s->next].data;
        struct kvs_view last = s->at[s->n - 1];

        route->rest = view_make(from, (size_t)((const char *)last.data + last.len - from));
    }
    return true;
}

static bool route_path(struct kube_route *route, struct segments *s)
{
    struct kvs_view root = segments_take(s);

    if (view_equal_str(root, "api")) {
        route->kind = KUBE_ROUTE_VERSIONS;
        route->group = view_str("");
    } else if (view_equal_str(root, "apis")) {
        route->kind = KUBE_ROUTE_GROUPS;
        if (segments_left(s) == 0) {
            return true;
        }
        route->group = segments_take(s);
        route->kind = KUBE_ROUTE_GROUP;
        if (kube_catalog_group_find(s->catalog, route->group) == NULL) {
            return false;
        }
    } else {
        route->kind = KUBE_ROUTE_OTHER;
        return true;
    }
    if (segments_left(s) == 0) {
        return true;
    }
    route->version = segments_take(s);
    route->kind = segments_left(s) == 0 ? KUBE_ROUTE_LIST : KUBE_ROUTE_RESOURCE;
    if (route->kind == KUBE_ROUTE_RESOURCE) {
        return route_resource(route, s);
    }
    for (size_t i = 0; i < kube_catalog_count(s->catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(s->catalog, i);

        if (view_equal_str(route->group, r->group) && view_equal_str(route->version, r->version) &&
            kube_catalog_serves(s->catalog, r)) {
            return true;
        }
    }
    return false;
}

/* --- the action ------------------------------------------------------------------------------- */

/* Whatever the server behind the proxy understands. */
static bool route_proxy_action(struct kube_route *route, struct kvs_view method)
{
    static const struct {
        const char *method;
        enum kube_action action;
    } methods[] = {
        {"GET", KUBE_ACTION_GET},       {"HEAD", KUBE_ACTION_GET},   {"OPTIONS", KUBE_ACTION_GET},
        {"POST", KUBE_ACTION_CREATE},   {"PUT", KUBE_ACTION_UPDATE}, {"PATCH", KUBE_ACTION_PATCH},
        {"DELETE", KUBE_ACTION_DELETE},
    };

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (view_equal_str(method, methods[i].method)) {
            route->action = methods[i].action;
            return true;
        }
    }
    return false;
}

static bool
route_action(struct kube_route *route, struct kvs_view method, const struct kube_query *query)
{
    bool one = route->name.len > 0;

    if (route->sub == KUBE_SUB_PROXY) {
        return route_proxy_action(route, method);
    }
    if (view_equal_str(method, "GET")) {
        route->action = one ? KUBE_ACTION_GET : query->watch ? KUBE_ACTION_WATCH : KUBE_ACTION_LIST;
        return true;
    }
    if (view_equal_str(method, "POST")) {
        route->action = KUBE_ACTION_CREATE;
        return one ? route->sub != KUBE_SUB_NONE : !route_spans_namespaces(route);
    }
    if (view_equal_str(method, "PUT")) {
        route->action = KUBE_ACTION_UPDATE;
        return one;
    }
    if (view_equal_str(method, "PATCH")) {
        route->action = KUBE_ACTION_PATCH;
        return one;
    }
    if (view_equal_str(method, "DELETE")) {
        route->action = one ? KUBE_ACTION_DELETE : KUBE_ACTION_DELETECOLLECTION;
        return one || !route_spans_namespaces(route);
    }
    return false;
}

/* Of discovery kube-apiserver lets /apis and its groups be asked for by any method. */
static bool
route_takes(struct kube_route *route, struct kvs_view method, const struct kube_query *query)
{
    switch (route->kind) {
    case KUBE_ROUTE_RESOURCE:
        return route_action(route, method, query);
    case KUBE_ROUTE_VERSIONS:
    case KUBE_ROUTE_LIST:
        return view_equal_str(method, "GET");
    case KUBE_ROUTE_GROUPS:
    case KUBE_ROUTE_GROUP:
    case KUBE_ROUTE_OTHER:
        break;
    }
    return true;
}

/* The old form of a watch: of one object, if it names one. */
static int
route_watch(struct arena *arena, struct kube_route *route, struct kube_query *query, bool is_get)
{
    static const char field[] = "metadata.name=";
    const char *name = route->name.data;
    char *text;
    size_t len = sizeof field - 1;

    route->action = KUBE_ACTION_WATCH;
    if (!is_get || route->name.len == 0) {
        return is_get ? 0 : KVS_E_INVALID;
    }
    text = arena_alloc(arena, len + 2 * route->name.len + 1 + query->field_selector.len);
    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(text, field, len);
    for (size_t i = 0; i < route->name.len; i++) {
        if (strchr("\\,=", name[i]) != NULL) {
            text[len++] = '\\';
        }
        text[len++] = name[i];
    }
    if (query->field_selector.len > 0) {
        text[len++] = ',';
        memcpy(text + len, query->field_selector.data, query->field_selector.len);
        len += query->field_selector.len;
    }
    query->field_selector = view_make(text, len);
    return 0;
}

int kube_route_parse(struct arena *arena,
                     const struct kube_catalog *catalog,
                     struct kvs_view method,
                     struct kvs_view path,
                     struct kvs_view query,
                     struct kube_route *ret_route,
                     struct kube_query *ret_query,
                     struct kube_status *status)
{
    struct kvs_view decoded;
    struct segments segments;
    int err = kube_percent_decode(arena, path, false, &decoded);

    *ret_route = (struct kube_route){.kind = KUBE_ROUTE_OTHER};
    if (err == KVS_E_INVALID) {
        kube_status_bad_request(status, "invalid URL escape in path");
    }
    if (err == 0) {
        err = kube_query_parse(arena, query, ret_query, status);
    }
    if (err != 0) {
        return err;
    }
    segments_split(decoded, &segments);
    segments.catalog = catalog;
    if (!route_path(ret_route, &segments)) {
        kube_status_no_path(status);
        return KVS_E_INVALID;
    }
    if (ret_route->kind == KUBE_ROUTE_RESOURCE && segments.is_watch) {
        err = route_watch(arena, ret_route, ret_query, view_equal_str(method, "GET"));
    } else if (!route_takes(ret_route, method, ret_query)) {
        err = KVS_E_INVALID;
    }
    if (err == KVS_E_INVALID) {
        kube_status_no_method(status, NULL, "");
    }
    return err;
}
