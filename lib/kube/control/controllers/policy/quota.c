/* What a resource quota has left. Whoever creates something is charged at once
 * (kube/access/admission); what is given back when things go, and what a changed quota means for
 * what is there, is counted here. */
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/access/admission/quota.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/settle.h"

enum { RECOUNT_PERIOD_MS = 300000 };

struct count {
    yyjson_mut_val *quota;
    yyjson_mut_val *hard;
    struct kube_amounts used; /* one for each of `hard` */
    bool *is_unknown;         /* likewise: its objects cannot be listed now */
    bool is_new;              /* its limits have not been counted for yet */
    bool is_early;            /* and some cache is behind */
    uint64_t revision;        /* of the quota */
};

/* --- counting --------------------------------------------------------------------------------- */

static struct kube_amounts amounts_of_hard(struct control_sync *s, yyjson_mut_val *hard)
{
    struct kube_amounts amounts = kube_amounts_read(s->arena, hard);

    for (size_t i = 0; i < amounts.n; i++) {
        amounts.items[i].value.nano = 0;
    }
    return amounts;
}

static bool is_counted(const struct count *c, const struct kube_resource *r)
{
    for (size_t i = 0; i < c->used.n; i++) {
        if (kube_quota_counts(r, c->used.items[i].name)) {
            return true;
        }
    }
    return false;
}

static void count_object(struct control_sync *s,
                         struct count *c,
                         const struct kube_resource *r,
                         const struct kube_item *item)
{
    yyjson_mut_val *object = control_read(s, item);
    struct kube_amounts usage;

    if (object == NULL || !kube_quota_selects(c->quota, r, object)) {
        return;
    }
    usage = kube_quota_usage(s->arena, controllers_config(s)->gates, r, object, sync_now_s(s));
    if (r->id == KUBE_RES_RESOURCE_CLAIM) {
        const struct kube_quota_caches caches = {control_cache(s->control, "deviceclasses"),
                                                 control_cache(s->control, r->plural),
                                                 control_cache(s->control, "pods")};

        kube_quota_add_extended(&s->edit, &caches, object, &usage);
    }
    s->edit.failed = s->edit.failed || usage.failed;
    for (size_t i = 0; i < c->used.n; i++) {
        const struct kube_amount *amount = kube_amounts_find(&usage, c->used.items[i].name);

        if (amount != NULL) {
            kube_quantity_add(&c->used.items[i].value, &amount->value);
        }
    }
}

static void count_all(struct control_sync *s, struct count *c, struct kvs_view namespace)
{
    const struct control_filter filter = {.namespace = namespace};
    const struct kube_resource *r;
    size_t at = 0;

    while (!s->edit.failed && (r = control_next_resource(s->control, &at)) != NULL) {
        struct kube_item **items;
        bool may_be_unlisted;
        size_t n;

        if (!r->namespaced || kube_resource_is_event(r) || !is_counted(c, r)) {
            continue;
        }
        may_be_unlisted = r->custom != NULL || control_cache(s->control, r->plural)->unserved;
        /* Objects from before the limit were not charged, and nothing else would count them. */
        if (!may_be_unlisted && c->is_new &&
            control_knows_all(s, r, namespace, c->revision) != CONTROL_KNOWN) {
            c->is_early = true;
        }
        if (may_be_unlisted && control_knows_all(s, r, namespace, c->revision) != CONTROL_KNOWN) {
            for (size_t i = 0; i < c->used.n; i++) {
                c->is_unknown[i] = c->is_unknown[i] || kube_quota_counts(r, c->used.items[i].name);
            }
            continue;
        }
        n = control_find(s, control_name(r), &filter, &items);
        for (size_t j = 0; j < n && !s->edit.failed; j++) {
            count_object(s, c, r, items[j]);
        }
    }
}

static void quota_queue_all(struct control_sync *s)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **quotas;
    size_t n = control_find(s, "resourcequotas", &all, &quotas);

    for (size_t i = 0; i < n; i++) {
        control_queue(s, quotas[i]->key);
    }
}

/* An amount that is unknown stays what it was. Without one, admission refuses such objects. */
static void quota_report(struct control_sync *s, const struct count *c)
{
    yyjson_mut_val *status = edit_object(&s->edit, c->quota, "status");
    yyjson_mut_val *before = kube_json_get(status, "used");

    edit_copy(&s->edit, status, "hard", c->hard);
    kube_json_remove(status, "used");
    for (size_t i = 0; i < c->used.n; i++) {
        char text[KUBE_QUANTITY_TEXT_MAX];
        struct kvs_view name = c->used.items[i].name;
        struct kvs_view amount =
            view_make(text, kube_quantity_print(&c->used.items[i].value, text));

        if (c->is_unknown[i]) {
            amount = kube_json_str(kube_json_get_view(before, name));
        }
        if (amount.len > 0) {
            edit_map(&s->edit, edit_object(&s->edit, status, "used"), name, amount);
        }
    }
}

static void quota_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    const struct kube_item *item;
    struct count c;

    if (key.len == 0) {
        quota_queue_all(s);
        return;
    }
    control_split_key(key, &namespace, &name);
    item = control_item(s->control, "resourcequotas", namespace, name);
    c.quota = control_read(s, item);
    if (c.quota == NULL) {
        return;
    }
    c.hard = kube_json_get(kube_json_get(c.quota, "spec"), "hard");
    c.used = amounts_of_hard(s, c.hard);
    c.is_unknown = arena_calloc(s->arena, c.used.n + 1, sizeof *c.is_unknown);
    c.revision = item->revision;
    c.is_new = !kube_json_equal(c.hard, kube_json_get(kube_json_get(c.quota, "status"), "hard"));
    c.is_early = false;
    s->edit.failed = s->edit.failed || c.is_unknown == NULL;
    count_all(s, &c, namespace);
    if (s->edit.failed || c.used.failed) {
        s->edit.failed = true;
        return;
    }
    if (c.is_early) {
        return;
    }
    quota_report(s, &c);
    (void)settle_update(s, "resourcequotas", "status", item, c.quota);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* What stands between "spec": and "status":, as the cache has it: admission writes the status of a
 * quota with every object that it counts, and nothing of that has to be counted again. */
static struct kvs_view quota_spec(const struct kube_item *quota)
{
    struct kvs_view json = kube_item_json(quota);
    const char *spec = memmem(json.data, json.len, "\"spec\":", 7);
    const char *status = memmem(json.data, json.len, "\"status\":", 9);

    if (spec == NULL || status == NULL || status < spec) {
        return json;
    }
    return view_make(spec, (size_t)(status - spec));
}

static void
quota_map_itself(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (now != NULL && (old == NULL || !view_equal(quota_spec(old), quota_spec(now)))) {
        control_map_key(m, now->key);
    }
}

static struct kvs_view phase_of(const struct kube_item *item)
{
    struct kvs_view phase = {NULL, 0};

    (void)kube_item_field(item, VIEW_LITERAL("status.phase"), &phase);
    return phase;
}

/* True if the generation is above 1. Parsing every change of every pod would cost too much, and a
 * wrong guess only causes a recount. */
static bool may_be_resized(const struct kube_item *pod)
{
    static const char first[] = "\"generation\":1,";
    struct kvs_view json = kube_item_json(pod);

    return memmem(json.data, json.len, first, strlen(first)) == NULL &&
           memmem(json.data, json.len, first, strlen("\"generation\":")) != NULL;
}

/* Something is given back when an object goes, when a pod ends or shrinks, and when a service needs
 * no node port any more. */
static bool
gives_back(const struct kube_resource *r, const struct kube_item *old, const struct kube_item *now)
{
    if (old == NULL || old->namespace.len == 0) {
        return false;
    }
    return now == NULL || !view_equal(phase_of(old), phase_of(now)) ||
           r == control_resource("services") || (r->id == KUBE_RES_POD && may_be_resized(now));
}

static void
quota_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kube_cache *quotas = control_cache(control_map_control(m), "resourcequotas");
    struct kube_keymap_at at;
    const struct kube_item *quota;

    if (control_map_resource(m) == quotas->resource) {
        quota_map_itself(m, old, now);
    }
    if (quotas->objects.count == 0 || !gives_back(control_map_resource(m), old, now)) {
        return;
    }
    at = kube_keymap_seek(&quotas->objects, view_make(old->key.data, old->namespace.len + 1));
    while ((quota = kube_keymap_next(&quotas->objects, &at, NULL)) != NULL &&
           view_equal(quota->namespace, old->namespace)) {
        control_map_key(m, quota->key);
    }
}

static const struct control_watch quota_watches[] = {
    {"*", quota_map},
    {NULL, NULL},
};

const struct controller controller_quota = {
    .name = "resourcequota-controller",
    .watches = quota_watches,
    .sync = quota_sync,
    .period_ms = RECOUNT_PERIOD_MS,
};
