#include "kube/access/auth/missing.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/text/quote.h"

struct missing_walk {
    struct rbac_missing *missing;
    struct arena *arena;
    rbac_has_fn *has;
    void *ctx;
    size_t n_seen;
    int err;
};

/* The same resource and name; verbs on paths stay apart. */
static bool lack_is_of(const struct rbac_lack *lack, const struct kube_access *p)
{
    const struct kube_access *a = &lack->of;

    return a->is_resource && p->is_resource && view_equal(a->group, p->group) &&
           view_equal(a->resource, p->resource) && view_equal(a->sub, p->sub) &&
           view_equal(a->name, p->name);
}

/* Arrays grow to powers of two; what they were stays in the arena. */
static void *missing_room(struct arena *arena, void *at, size_t n, size_t size)
{
    void *grown;

    if ((n & (n - 1)) != 0) {
        return at;
    }
    grown = arena_alloc(arena, (n == 0 ? 1 : n * 2) * size);
    if (grown != NULL && n > 0) {
        memcpy(grown, at, n * size);
    }
    return grown;
}

static int missing_note(struct missing_walk *w, const struct kube_access *p)
{
    struct rbac_missing *m = w->missing;
    struct rbac_lack *lack = m->n == 0 ? NULL : &m->at[m->n - 1];
    struct kvs_view *verbs;

    /* Verbs of one resource come one after the other, unless several rules are about it. */
    for (size_t i = m->n; i > 0 && !lack_is_of(lack, p); i--) {
        lack = &m->at[i - 1];
    }
    if (lack == NULL || !lack_is_of(lack, p)) {
        m->at = missing_room(w->arena, m->at, m->n, sizeof *m->at);
        if (m->at == NULL) {
            m->n = 0;
            return KVS_E_NOMEM;
        }
        lack = &m->at[m->n++];
        *lack = (struct rbac_lack){.of = *p};
    }
    verbs = missing_room(w->arena, lack->verbs, lack->n_verbs, sizeof *verbs);
    if (verbs == NULL) {
        return KVS_E_NOMEM;
    }
    lack->verbs = verbs;
    lack->verbs[lack->n_verbs++] = p->verb;
    return 0;
}

static bool missing_look(void *ctx, const struct kube_access *p)
{
    struct missing_walk *w = ctx;

    if (++w->n_seen > RBAC_PERMISSIONS_MAX || w->missing->n == RBAC_LACKS_MAX) {
        w->missing->too_many = true;
        return false;
    }
    if (!w->has(w->ctx, p)) {
        w->err = missing_note(w, p);
    }
    return w->err == 0;
}

int rbac_missing_add(struct rbac_missing *missing,
                     struct arena *arena,
                     const struct rbac_rules *wanted,
                     struct kvs_view namespace,
                     rbac_has_fn *has,
                     void *ctx)
{
    struct missing_walk w = {.missing = missing, .arena = arena, .has = has, .ctx = ctx};

    rbac_rules_each(wanted, namespace, missing_look, &w);
    return w.err;
}

/* --- text ------------------------------------------------------------------------------------- */

static void missing_list(struct buf *to, const char *name, const struct kvs_view *texts, size_t n)
{
    buf_append_str(to, name);
    buf_append_str(to, ":[");
    for (size_t i = 0; i < n; i++) {
        buf_append_str(to, i == 0 ? "" : " ");
        kube_quote(to, texts[i]);
    }
    buf_append_str(to, "]");
}

static void lack_write(const struct rbac_lack *lack, struct buf *to)
{
    const struct kube_access *a = &lack->of;
    struct buf resource;
    struct kvs_view text;

    buf_append_str(to, "{");
    if (a->is_resource) {
        buf_init(&resource);
        buf_append_view(&resource, a->resource);
        buf_append_str(&resource, a->sub.len == 0 ? "" : "/");
        buf_append_view(&resource, a->sub);
        text = buf_view(&resource);
        missing_list(to, "APIGroups", &a->group, 1);
        missing_list(to, ", Resources", &text, 1);
        if (a->name.len > 0) {
            missing_list(to, ", ResourceNames", &a->name, 1);
        }
        to->failed = to->failed || resource.failed;
        buf_fini(&resource);
    } else {
        missing_list(to, "NonResourceURLs", &a->path, 1);
    }
    missing_list(to, ", Verbs", lack->verbs, lack->n_verbs);
    buf_append_str(to, "}");
}

static int missing_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

void rbac_missing_write(const struct rbac_missing *missing, struct buf *to)
{
    struct kvs_view *lines = kvs_calloc(missing->n, sizeof *lines);
    struct buf text;
    size_t start = 0;

    buf_init(&text);
    for (size_t i = 0; i < missing->n && lines != NULL; i++) {
        lack_write(&missing->at[i], &text);
        lines[i].len = text.len - start;
        start = text.len;
    }
    if (lines == NULL || text.failed) {
        to->failed = true;
    } else {
        const char *from = (const char *)text.data;

        for (size_t i = 0; i < missing->n; i++) {
            lines[i].data = from;
            from += lines[i].len;
        }
        qsort(lines, missing->n, sizeof *lines, missing_order);
        for (size_t i = 0; i < missing->n; i++) {
            buf_append_str(to, i == 0 ? "" : "\n");
            buf_append_view(to, lines[i]);
        }
    }
    buf_fini(&text);
    kvs_free(lines);
}
