#include "kube/access/admission/quota.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"

/* --- what a quota demands of a pod ------------------------------------------------------------ */

static int name_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* True if the container says how much of it ("requests.cpu", "cpu") it takes. */
static bool container_says(yyjson_mut_val *container, const char *resource)
{
    yyjson_mut_val *resources = kube_json_get(container, "resources");
    const char *dot = strchr(resource, '.');
    bool limit = dot != NULL && resource[0] == 'l';

    return kube_json_get(kube_json_get(resources, limit ? "limits" : "requests"),
                         dot == NULL ? resource : dot + 1) != NULL;
}

/* Appends "cpu for: a,b" if there are containers that say nothing about it. */
static void quota_missing(struct kube_admission *a, const char *resource, struct buf *text)
{
    static const char *const lists[] = {"containers", "initContainers"};
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    size_t room = yyjson_mut_arr_size(kube_json_get(spec, lists[0])) +
                  yyjson_mut_arr_size(kube_json_get(spec, lists[1]));
    struct kvs_view *names = arena_calloc(a->arena, room + 1, sizeof *names);
    size_t n = 0;

    for (size_t i = 0; names != NULL && i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, lists[i]));
        yyjson_mut_val *container;

        while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
            if (!container_says(container, resource)) {
                names[n++] = kube_json_get_str(container, "name");
            }
        }
    }
    a->edit.failed = a->edit.failed || names == NULL;
    if (n == 0) {
        return;
    }
    qsort(names, n, sizeof *names, name_order);
    buf_printf(text, "%s%s for: ", text->len == 0 ? "" : "; ", resource);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(text, i == 0 ? "" : ",");
        buf_append_view(text, names[i]);
    }
}

/* A quota of processors or memory wants every container to say what it takes. */
static void quota_check_pod(struct kube_admission *a, const char *quota, yyjson_mut_val *hard)
{
    static const char *const wanted[] = {"cpu",    "limits.cpu",   "limits.memory",
                                         "memory", "requests.cpu", "requests.memory"};
    struct buf text;

    buf_init(&text);
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        if (kube_json_get(hard, wanted[i]) != NULL) {
            quota_missing(a, wanted[i], &text);
        }
    }
    if (text.len > 0) {
        admit_forbid_stale(a, "failed quota: %s: must specify %s", quota,
                           admit_text(a, buf_view(&text)));
    }
    a->edit.failed = a->edit.failed || text.failed;
    buf_fini(&text);
}

/* --- judging ---------------------------------------------------------------------------------- */

/* One quota and one request. */
struct quota_case {
    struct kube_admission *a;
    const char *name;
    yyjson_mut_val *hard;
    yyjson_mut_val *used;
    const struct kube_amounts *delta;
};

/* False if nothing that the quota limits is about such objects. The controller has to have counted
 * what is there before anything is added. */
static bool quota_concerns(const struct quota_case *q)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(q->hard);
    const struct kube_resource *r = q->a->route->resource;
    yyjson_mut_val *key;
    bool concerned = false;
    bool unknown = false;
    struct buf names;

    buf_init(&names);
    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        if (kube_quota_counts(r, kube_json_str(key))) {
            buf_append_str(&names, concerned ? "," : "");
            buf_append_view(&names, kube_json_str(key));
            concerned = true;
            unknown = unknown || kube_json_get_view(q->used, kube_json_str(key)) == NULL;
        }
    }
    if (concerned && q->a->route->resource->id == KUBE_RES_POD &&
        !kube_pod_has_own_amounts(kube_json_get(q->a->object, "spec"))) {
        quota_check_pod(q->a, q->name, q->hard);
    }
    if (unknown && q->a->err == 0) {
        admit_forbid_stale(q->a, "status unknown for quota: %s, resources: %s", q->name,
                           admit_text(q->a, buf_view(&names)));
    }
    q->a->edit.failed = q->a->edit.failed || names.failed;
    buf_fini(&names);
    return concerned && q->a->err == 0;
}

/* "pods=1,requests.cpu=100m", one more. */
static void quota_list(struct buf *to, struct kvs_view name, const struct kube_quantity *value)
{
    buf_append_str(to, to->len == 0 ? "" : ",");
    buf_append_view(to, name);
    buf_append_str(to, "=");
    kube_amount_print(value, to);
}

/* What there is too much of. */
struct quota_excess {
    struct buf requested;
    struct buf used;
    struct buf limited;
};

static void quota_refuse(const struct quota_case *q, const struct quota_excess *e)
{
    struct kube_admission *a = q->a;

    if (e->requested.len > 0) {
        admit_forbid_stale(a, "exceeded quota: %s, requested: %s, used: %s, limited: %s", q->name,
                           admit_text(a, buf_view(&e->requested)),
                           admit_text(a, buf_view(&e->used)), admit_text(a, buf_view(&e->limited)));
    }
    a->edit.failed = a->edit.failed || e->requested.failed || e->used.failed || e->limited.failed;
}

/* Adds one amount; true if the quota has changed by it. */
static bool
quota_add(const struct quota_case *q, const struct kube_amount *amount, struct quota_excess *e)
{
    char text[KUBE_QUANTITY_TEXT_MAX];
    struct kube_quantity hard;
    struct kube_quantity used;
    struct kube_quantity after;

    if (kube_quantity_parse(kube_json_str(kube_json_get_view(q->hard, amount->name)), &hard,
                            NULL) != 0 ||
        kube_quantity_parse(kube_json_str(kube_json_get_view(q->used, amount->name)), &used,
                            NULL) != 0) {
        return false;
    }
    after = used;
    kube_quantity_add(&after, &amount->value);
    if (kube_quantity_compare(&after, &hard) > 0) {
        quota_list(&e->requested, amount->name, &amount->value);
        quota_list(&e->used, amount->name, &used);
        quota_list(&e->limited, amount->name, &hard);
        return false;
    }
    edit_map(&q->a->edit, q->used, amount->name,
             view_make(text, kube_quantity_print(&after, text)));
    return true;
}

/* True if the quota is to be written. */
static bool quota_judge(const struct quota_case *q)
{
    struct quota_excess e;
    bool changed = false;

    buf_init(&e.requested);
    buf_init(&e.used);
    buf_init(&e.limited);
    for (size_t i = 0; i < q->delta->n; i++) {
        changed = quota_add(q, &q->delta->items[i], &e) || changed;
    }
    quota_refuse(q, &e);
    buf_fini(&e.requested);
    buf_fini(&e.used);
    buf_fini(&e.limited);
    return changed;
}

/* --- the request ------------------------------------------------------------------------------ */

static bool pod_scope_changed(const struct kube_admission *a)
{
    static const char limit[] = "activeDeadlineSeconds";

    return yyjson_mut_is_int(kube_json_get(kube_json_get(a->object, "spec"), limit)) !=
           yyjson_mut_is_int(kube_json_get(kube_json_get(a->old, "spec"), limit));
}

/* Changes cost something where an object can grow. */
static bool quota_handles(const struct kube_admission *a)
{
    if ((a->plugins & KUBE_PLUGIN_BIT(KUBE_PLUGIN_RESOURCE_QUOTA)) == 0 ||
        (a->route->sub != KUBE_SUB_NONE && a->route->sub != KUBE_SUB_RESIZE) ||
        a->route->namespace.len == 0 || a->operation == KUBE_OPERATION_DELETE ||
        kube_resource_is_event(a->route->resource)) {
        return false;
    }
    return a->operation == KUBE_OPERATION_CREATE || a->route->sub == KUBE_SUB_RESIZE ||
           admit_is(a, KUBE_RES_SERVICE) || admit_is(a, KUBE_RES_PERSISTENT_VOLUME_CLAIM) ||
           (admit_is(a, KUBE_RES_POD) && pod_scope_changed(a));
}

/* A resize is charged by its spec. The status may call an earlier resize infeasible, and then any
 * amount would be free. */
static yyjson_mut_val *quota_object(struct kube_admission *a)
{
    yyjson_mut_val *pod;

    if (a->route->sub != KUBE_SUB_RESIZE) {
        return a->object;
    }
    pod = kube_json_copy(a->doc, a->object);
    edit_copy(&a->edit, edit_object(&a->edit, pod, "status"), "conditions", NULL);
    return pod;
}

/* What the request adds: amounts above zero only. */
static struct kube_amounts quota_delta(struct kube_admission *a, yyjson_mut_val *old)
{
    const struct kube_resource *r = a->route->resource;
    struct kube_amounts delta = kube_quota_usage(a->arena, a->gates, r, quota_object(a), 0);
    struct kube_amounts before = kube_amounts_make(a->arena);
    size_t kept = 0;

    if (r->id == KUBE_RES_RESOURCE_CLAIM) {
        const struct kube_quota_caches caches = {admit_cache(a, KUBE_RES_DEVICE_CLASS),
                                                 admit_cache(a, r->id),
                                                 admit_cache(a, KUBE_RES_POD)};

        kube_quota_add_extended(&a->edit, &caches, a->object, &delta);
    }
    if (old != NULL) {
        before = kube_quota_usage(a->arena, a->gates, r, old, 0);
    }
    for (size_t i = 0; i < delta.n; i++) {
        const struct kube_amount *was = kube_amounts_find(&before, delta.items[i].name);

        if (was != NULL) {
            kube_quantity_sub(&delta.items[i].value, &was->value);
        }
        if (delta.items[i].value.nano > 0) {
            delta.items[kept++] = delta.items[i];
        }
    }
    delta.n = kept;
    a->edit.failed = a->edit.failed || delta.failed || before.failed;
    return delta;
}

static void quota_charge_one(struct kube_admission *a,
                             const struct kube_item *item,
                             const struct kube_amounts *delta,
                             struct kube_charges *charges)
{
    yyjson_mut_val *quota = admit_parse(a, item);
    yyjson_mut_val *status = kube_json_get(quota, "status");
    /* An update that moves the object into the quota's scope is charged in full. */
    const struct kube_amounts added =
        a->old != NULL && !kube_quota_selects(quota, a->route->resource, a->old)
            ? quota_delta(a, NULL)
            : *delta;
    const struct quota_case q = {.a = a,
                                 .name = admit_text(a, item->name),
                                 .hard = kube_json_get(status, "hard"),
                                 .used = kube_json_get(status, "used"),
                                 .delta = &added};

    if (quota != NULL && kube_quota_selects(quota, a->route->resource, a->object) &&
        quota_concerns(&q) && quota_judge(&q)) {
        charges->items[charges->n++] = (struct kube_charge){.item = item, .quota = quota};
    }
}

static size_t quota_count(const struct kube_admission *a)
{
    struct admit_walk walk;
    size_t n = 0;

    admit_walk_begin(a, KUBE_RES_RESOURCE_QUOTA, a->route->namespace, &walk);
    while (admit_walk_next(&walk) != NULL) {
        n++;
    }
    return n;
}

bool kube_quota_may_charge(const struct kube_admission *a)
{
    return quota_handles(a) && quota_count(a) > 0;
}

int kube_quota_charge(struct kube_admission *a, struct kube_charges *ret_charges)
{
    struct kube_charges charges = {0};
    struct kube_amounts delta;
    struct admit_walk walk;
    const struct kube_item *item;
    size_t n;

    *ret_charges = charges;
    if (!quota_handles(a)) {
        return 0;
    }
    a->edit = (struct kube_edit){.doc = a->doc};
    a->err = 0;
    n = quota_count(a);
    if (n == 0) {
        return a->edit.failed ? KVS_E_NOMEM : 0;
    }
    charges.items = arena_calloc(a->arena, n, sizeof *charges.items);
    if (charges.items == NULL) {
        return KVS_E_NOMEM;
    }
    delta = quota_delta(a, a->old);
    admit_walk_begin(a, KUBE_RES_RESOURCE_QUOTA, a->route->namespace, &walk);
    while (a->err == 0 && !a->edit.failed && (item = admit_walk_next(&walk)) != NULL) {
        quota_charge_one(a, item, &delta, &charges);
    }
    *ret_charges = charges;
    return a->edit.failed ? KVS_E_NOMEM : a->err;
}
