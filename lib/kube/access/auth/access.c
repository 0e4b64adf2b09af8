#include "kube/access/auth/access.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/rest/query.h"
#include "kube/object/select/field_selector.h"
#include "kube/object/text/names.h"
#include "kube/object/text/quote.h"

enum { SEGMENTS_MAX = 8 }; /* more say nothing about access */

/* The first segments of a path, split as the router does it. */
struct segments {
    struct kvs_view at[SEGMENTS_MAX];
    size_t n;
};

static struct segments access_split(struct kvs_view path)
{
    struct segments s = {.n = 0};
    const char *from = path.len == 0 ? "" : path.data;
    const char *end = from + path.len;

    while (end > from && end[-1] == '/') {
        end--;
    }
    from += from < end && *from == '/';
    while (from < end && s.n < SEGMENTS_MAX) {
        const char *slash = memchr(from, '/', (size_t)(end - from));
        size_t len = (size_t)((slash == NULL ? end : slash) - from);

        s.at[s.n++] = view_make(from, len);
        from += len + 1;
    }
    return s;
}

static struct kvs_view access_segment(const struct segments *s, size_t i)
{
    return i < s->n ? s->at[i] : view_make("", 0);
}

/* --- verbs ------------------------------------------------------------------------------------ */

static const struct {
    const char *method;
    const char *verb;
} verbs[] = {
    {"GET", "get"},    {"HEAD", "get"},    {"POST", "create"},
    {"PUT", "update"}, {"PATCH", "patch"}, {"DELETE", "delete"},
};

static struct kvs_view access_verb(struct kvs_view method)
{
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (view_equal_str(method, verbs[i].method)) {
            return view_str(verbs[i].verb);
        }
    }
    return view_make("", 0);
}

static int access_lower(struct arena *arena, struct kvs_view method, struct kvs_view *ret_lower)
{
    char *text = arena_alloc(arena, method.len);

    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < method.len; i++) {
        char c = ((const char *)method.data)[i];

        text[i] = c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
    }
    *ret_lower = view_make(text, method.len);
    return 0;
}

/* Of a collection: what is done to it, and the one name that a list or watch may select. A query
 * that cannot be read is refused later; here it asks for everything. */
static int access_collection(struct arena *arena, struct kvs_view query, struct kube_access *a)
{
    struct kube_query *q = arena_calloc(arena, 1, sizeof *q);
    struct kube_field_selector fields;
    struct kube_status status;
    struct kube_name_messages messages;
    struct kvs_view name;
    int err;

    if (q == NULL) {
        return KVS_E_NOMEM;
    }
    kube_status_init(&status);
    err = kube_query_parse(arena, query, q, &status);
    kube_status_fini(&status);
    if (err == KVS_E_NOMEM) {
        return err;
    }
    if (view_equal_str(a->verb, "delete")) {
        a->verb = VIEW_LITERAL("deletecollection");
    } else {
        a->verb = q->watch ? VIEW_LITERAL("watch") : VIEW_LITERAL("list");
    }
    a->options = q;
    if (err == 0) {
        a->labels = q->label_selector;
    }
    if (err != 0 || q->field_selector.len == 0) {
        return 0;
    }
    a->fields = q->field_selector;
    err = kube_field_selector_parse(q->field_selector, &fields, NULL);
    if (err != 0) {
        return err == KVS_E_NOMEM ? err : 0;
    }
    err = !view_equal_str(a->verb, "deletecollection") &&
                  kube_field_selector_exact(&fields, VIEW_LITERAL("metadata.name"), &name) &&
                  kube_name_path_segment(name, &messages)
              ? arena_copy(arena, name, &a->name)
              : 0;
    kube_field_selector_fini(&fields);
    return err;
}

/* --- paths ------------------------------------------------------------------------------------ */

/* Where group and version end, or 0: not the path of a resource. */
static size_t access_root(const struct segments *s, struct kube_access *a)
{
    if (s->n >= 3 && view_equal_str(s->at[0], "api")) {
        a->group = view_make("", 0);
        a->version = s->at[1];
        return 2;
    }
    if (s->n >= 4 && view_equal_str(s->at[0], "apis")) {
        a->group = s->at[1];
        a->version = s->at[2];
        return 3;
    }
    return 0;
}

/* Subresources of a namespace, which would else be resources in it. */
static bool access_is_of_namespace(struct kvs_view segment)
{
    return view_equal_str(segment, "status") || view_equal_str(segment, "finalize");
}

/* namespaces/NS/RESOURCE/NAME/SUB, or without the first two. A namespace itself is in itself. */
static void access_resource(const struct segments *s, size_t at, struct kube_access *a)
{
    if (view_equal_str(s->at[at], "watch") && s->n > at + 1) {
        a->verb = VIEW_LITERAL("watch"); /* the deprecated form: /api/v1/watch/pods */
        at++;
    }
    if (view_equal_str(s->at[at], "namespaces") && s->n > at + 1) {
        a->namespace = s->at[at + 1];
        if (s->n > at + 2 && !access_is_of_namespace(s->at[at + 2])) {
            at += 2;
        }
    }
    a->resource = s->at[at];
    a->name = access_segment(s, at + 1);
    a->sub = access_segment(s, at + 2);
}

int kube_access_parse(struct arena *arena,
                      struct kvs_view method,
                      struct kvs_view path,
                      struct kvs_view query,
                      struct kube_access *ret_access)
{
    const struct kvs_view none = {"", 0};
    struct kube_access a = {.group = none, .namespace = none, .name = none, .sub = none};
    struct segments s;
    size_t at;
    int err = kube_percent_decode(arena, path, false, &a.path);

    if (err != 0) {
        return err;
    }
    s = access_split(a.path);
    at = access_root(&s, &a);
    a.is_resource = at > 0;
    if (!a.is_resource) {
        err = access_lower(arena, method, &a.verb);
    } else {
        a.verb = access_verb(method);
        access_resource(&s, at, &a);
        if (a.name.len == 0 &&
            (view_equal_str(a.verb, "get") || view_equal_str(a.verb, "delete"))) {
            err = access_collection(arena, query, &a);
        }
    }
    if (err == 0) {
        *ret_access = a;
    }
    return err;
}

bool kube_access_is_long(const struct kube_access *access)
{
    static const char *const subs[] = {"attach", "exec", "proxy", "log", "portforward"};
    bool is_long = view_equal_str(access->verb, "watch");

    for (size_t i = 0; access->is_resource && i < sizeof subs / sizeof subs[0] && !is_long; i++) {
        is_long = view_equal_str(access->sub, subs[i]);
    }
    return is_long;
}

/* --- refusals --------------------------------------------------------------------------------- */

void kube_access_refusal(const struct kube_access *access,
                         const struct kube_user *user,
                         struct buf *to)
{
    buf_append_str(to, "User ");
    kube_quote(to, user->name);
    buf_append_str(to, " cannot ");
    buf_append_view(to, access->verb);
    if (!access->is_resource) {
        buf_append_str(to, " path ");
        kube_quote(to, access->path);
        return;
    }
    buf_append_str(to, " resource \"");
    buf_append_view(to, access->resource);
    if (access->sub.len > 0) {
        buf_append_str(to, "/");
        buf_append_view(to, access->sub);
    }
    buf_append_str(to, "\" in API group ");
    kube_quote(to, access->group);
    if (access->namespace.len == 0) {
        buf_append_str(to, " at the cluster scope");
    } else {
        buf_append_str(to, " in the namespace ");
        kube_quote(to, access->namespace);
    }
}

/* The Status names the resource as it was asked for, whether it exists or not. */
static const struct kube_resource *access_named(const struct kube_access *access,
                                                struct arena *arena)
{
    struct kube_resource *r = arena_calloc(arena, 1, sizeof *r);

    if (r != NULL) {
        r->group = arena_strndup(arena, access->group.data, access->group.len);
        r->plural = arena_strndup(arena, access->resource.data, access->resource.len);
    }
    return r == NULL || r->group == NULL || r->plural == NULL ? NULL : r;
}

int kube_access_forbidden(const struct kube_access *access,
                          const struct kube_user *user,
                          struct kvs_view reason,
                          struct arena *arena,
                          struct kube_status *status)
{
    const struct kube_resource *r = NULL;
    struct buf text;
    int err = 0;

    if (access->is_resource) {
        r = access_named(access, arena);
        if (r == NULL) {
            return KVS_E_NOMEM;
        }
    }
    buf_init(&text);
    kube_access_refusal(access, user, &text);
    if (reason.len > 0) {
        buf_append_str(&text, ": ");
        buf_append_view(&text, reason);
    }
    if (text.failed) {
        err = KVS_E_NOMEM;
    } else {
        kube_status_forbidden(status, r, access->name, "%.*s", (int)text.len,
                              (const char *)text.data);
    }
    buf_fini(&text);
    return err;
}
