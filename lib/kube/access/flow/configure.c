/* Builds levels and schemas from API objects. The current configuration stays unchanged until all
 * objects are read. */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/access/flow/flow_int.h"
#include "kube/object/kinds/policy/flow_standard.h"

static struct flow_level *find_level(const struct kube_flow *f, struct kvs_view name)
{
    LIST_FOREACH(it, &f->levels)
    {
        struct flow_level *l = list_entry(it, struct flow_level, node);

        if (view_equal_str(name, l->name)) {
            return l;
        }
    }
    return NULL;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* NULL if out of memory, or if the JSON is invalid. */
static yyjson_mut_doc *read_object(struct kvs_view json, bool *ret_no_memory)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;
    int err = kube_json_read(json, &limits, kube_json_heap(), &doc, NULL);

    *ret_no_memory = err == KVS_E_NOMEM;
    return err == 0 ? doc : NULL;
}

static void level_insert(struct kube_flow *f, struct flow_level *l)
{
    struct list *at = f->levels.next;

    while (at != &f->levels && strcmp(list_entry(at, struct flow_level, node)->name, l->name) < 0) {
        at = at->next;
    }
    list_insert_before(at, &l->node);
}

static int want_level(struct kube_flow *f, yyjson_mut_val *object, uint64_t now_ns)
{
    yyjson_mut_val *meta = kube_json_get(object, "metadata");
    struct kvs_view name = kube_json_get_str(meta, "name");
    struct kvs_view uid = kube_json_get_str(meta, "uid");
    struct flow_level *l = find_level(f, name);
    struct flow_level_spec spec;

    if (!level_read(object, &spec)) {
        return 0;
    }
    if (l == NULL) {
        int err = level_new(name, now_ns, &l);

        if (err != 0) {
            return err;
        }
        l->is_leaving = true; /* until the configuration succeeds */
        level_insert(f, l);
    }
    l->is_wanted = true;
    l->wanted = spec;
    (void)snprintf(l->wanted_uid, sizeof l->wanted_uid, "%.*s", (int)uid.len,
                   uid.len == 0 ? "" : (const char *)uid.data);
    return 0;
}

struct schema_list {
    struct arena arena;
    struct flow_schema *items;
    size_t n;
};

static int want_schema(struct kube_flow *f, struct schema_list *list, yyjson_mut_val *object)
{
    struct flow_schema *s = &list->items[list->n];
    int err = schema_read(&list->arena, object, s);

    if (err == 0) {
        s->level = find_level(f, s->level_name);
        list->n += s->level != NULL && s->level->is_wanted;
    }
    return err;
}

/* `schemas` is NULL if the object is a level. */
static int
want_object(struct kube_flow *f, struct schema_list *schemas, struct kvs_view json, uint64_t now_ns)
{
    bool no_memory;
    yyjson_mut_doc *doc = read_object(json, &no_memory);
    int err = no_memory ? KVS_E_NOMEM : 0;

    if (doc != NULL) {
        err = schemas == NULL ? want_level(f, yyjson_mut_doc_get_root(doc), now_ns)
                              : want_schema(f, schemas, yyjson_mut_doc_get_root(doc));
        yyjson_mut_doc_free(doc);
    }
    return err;
}

/* --- mandatory objects ------------------------------------------------------------------------ */

static bool has_schema(const struct schema_list *schemas, const char *name)
{
    for (size_t i = 0; i < schemas->n; i++) {
        if (view_equal_str(schemas->items[i].name, name)) {
            return true;
        }
    }
    return false;
}

static bool
is_missing(const struct kube_flow *f, const struct schema_list *schemas, const char *name)
{
    const struct flow_level *l = find_level(f, view_str(name));

    return schemas == NULL ? l == NULL || !l->is_wanted : !has_schema(schemas, name);
}

/* Adds the mandatory objects that have been deleted or not yet created. */
static int want_mandatory(struct kube_flow *f, struct schema_list *schemas, uint64_t now_ns)
{
    const char *plural = schemas == NULL ? "prioritylevelconfigurations" : "flowschemas";
    struct kube_flow_standard s;
    BUF(json);
    int err = 0;

    for (size_t i = 0; err == 0 && kube_flow_standard_at(i, &s); i++) {
        if (!s.is_mandatory || strcmp(s.plural, plural) != 0 || !is_missing(f, schemas, s.name)) {
            continue;
        }
        buf_clear(&json);
        buf_printf(&json, "{\"metadata\":{\"name\":\"%s\"},\"spec\":", s.name);
        kube_flow_standard_spec(i, &json);
        buf_append_str(&json, "}");
        err = json.failed ? KVS_E_NOMEM : want_object(f, schemas, buf_view(&json), now_ns);
    }
    return err;
}

/* --- series ----------------------------------------------------------------------------------- */

static int find_series(struct kube_flow *f, struct flow_schema *s)
{
    struct flow_series *new;

    LIST_FOREACH(it, &f->series)
    {
        struct flow_series *series = list_entry(it, struct flow_series, node);

        if (view_equal_str(s->name, series->schema) && strcmp(s->level->name, series->level) == 0) {
            s->series = series;
            return 0;
        }
    }
    new = kvs_calloc(1, sizeof *new);
    if (new == NULL) {
        return KVS_E_NOMEM;
    }
    new->level = kvs_strdup(s->level->name);
    new->schema = kvs_strndup(s->name.data, s->name.len);
    list_push_back(&f->series, &new->node);
    s->series = new;
    return new->level == NULL || new->schema == NULL ? KVS_E_NOMEM : 0;
}

/* --- applying a configuration ----------------------------------------------------------------- */

static int schema_order(const void *a, const void *b)
{
    const struct flow_schema *x = a;
    const struct flow_schema *y = b;

    if (x->precedence != y->precedence) {
        return x->precedence < y->precedence ? -1 : 1;
    }
    return view_compare(x->name, y->name);
}

static int want_all(struct kube_flow *f,
                    struct schema_list *schemas,
                    const struct kvs_view *texts,
                    size_t n_texts,
                    uint64_t now_ns)
{
    int err = 0;

    for (size_t i = 0; i < n_texts && err == 0; i++) {
        err = want_object(f, schemas, texts[i], now_ns);
    }
    return err == 0 ? want_mandatory(f, schemas, now_ns) : err;
}

static int make_shares(const struct kube_flow *f, struct flow_share **ret_shares)
{
    size_t n = 0;

    LIST_FOREACH(it, &f->levels)
    {
        n++;
    }
    *ret_shares = kvs_calloc(n, sizeof **ret_shares);
    return *ret_shares == NULL ? KVS_E_NOMEM : 0;
}

bool configure_reap(struct kube_flow *f)
{
    bool reaped = false;

    LIST_FOREACH_SAFE(it, after, &f->levels)
    {
        struct flow_level *l = list_entry(it, struct flow_level, node);

        if (l->is_leaving && level_is_idle(l)) {
            list_remove(&l->node);
            level_free(l);
            reaped = true;
        }
    }
    return reaped;
}

static void settle_levels(struct kube_flow *f, bool as_wanted)
{
    LIST_FOREACH(it, &f->levels)
    {
        struct flow_level *l = list_entry(it, struct flow_level, node);

        if (as_wanted) {
            l->is_leaving = !l->is_wanted;
            if (l->is_wanted) {
                l->spec = l->wanted;
                memcpy(l->uid, l->wanted_uid, sizeof l->uid);
            }
        }
        l->is_wanted = false;
    }
    (void)configure_reap(f);
}

int kube_flow_configure(struct kube_flow *f,
                        const struct kvs_view *levels,
                        size_t n_levels,
                        const struct kvs_view *schemas,
                        size_t n_schemas,
                        uint64_t now_ns)
{
    enum { N_MANDATORY = 2 };
    struct schema_list list = {.n = 0};
    struct flow_share *shares = NULL;
    int err;

    arena_init(&list.arena, 0);
    list.items = arena_calloc(&list.arena, n_schemas + N_MANDATORY, sizeof *list.items);
    err = list.items == NULL ? KVS_E_NOMEM : want_all(f, NULL, levels, n_levels, now_ns);
    if (err == 0) {
        err = want_all(f, &list, schemas, n_schemas, now_ns);
    }
    for (size_t i = 0; i < list.n && err == 0; i++) {
        err = find_series(f, &list.items[i]);
    }
    if (err == 0) {
        err = make_shares(f, &shares);
    }
    if (err != 0) {
        arena_fini(&list.arena);
        settle_levels(f, false);
        return err;
    }
    qsort(list.items, list.n, sizeof *list.items, schema_order);
    LIST_FOREACH(it, &f->levels)
    {
        level_sync(list_entry(it, struct flow_level, node), now_ns);
    }
    settle_levels(f, true);
    arena_fini(&f->arena);
    f->arena = list.arena;
    f->schemas = list.items;
    f->n_schemas = list.n;
    kvs_free(f->shares);
    f->shares = shares;
    share_settle(f);
    LIST_FOREACH(it, &f->levels)
    {
        level_dispatch(list_entry(it, struct flow_level, node), &f->ready);
    }
    return 0;
}
