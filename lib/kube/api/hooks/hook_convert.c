/* Converts objects between versions for admission, locally or with a conversion webhook. */
#include "kube/api/hooks/hook_int.h"
#include "kube/object/kinds/convert.h"

static void convert_clear(struct hook_convert *c)
{
    for (size_t i = 0; i < c->n_items; i++) {
        kube_item_unref(c->items[i]);
    }
    c->n_items = 0;
}

/* --- with a webhook --------------------------------------------------------------------------- */

static int
convert_add(struct hook_convert *c, const struct kube_resource *from, yyjson_mut_val *object)
{
    BUF(json);
    int err;

    if (object == NULL) {
        return 0;
    }
    err = kube_json_write(&json, object);
    if (err == 0) {
        err =
            kube_item_new(from, kube_meta_name(object), buf_view(&json), 0, &c->items[c->n_items]);
    }
    c->n_items += err == 0;
    return err;
}

/* Replaces `*object` with the next converted item. */
static int convert_take(struct hook_convert *c, size_t *at, yyjson_mut_val **object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kube_item *item;
    int err;

    if (*object == NULL) {
        return 0;
    }
    err = kube_convert_item(c->conversion.to, c->items[(*at)++], &item);
    if (err == KUBE_CONVERT_ASKS) {
        kube_status_internal(&c->status, "the definition has changed: try again");
        return KVS_E_INVALID;
    }
    if (err == 0) {
        err = kube_json_read_into(c->q->doc, kube_item_json(item), &limits, object, NULL);
        kube_item_unref(item);
    }
    return err;
}

static void convert_done(struct kube_conversion *conversion)
{
    struct hook_convert *c = container_of(conversion, struct hook_convert, conversion);
    size_t at = 0;
    int err = c->status.code != 0 ? KVS_E_INVALID : convert_take(c, &at, &c->object);

    if (err == 0) {
        err = convert_take(c, &at, &c->old);
    }
    if (err != 0 && c->status.code == 0) {
        kube_status_internal(&c->status, "out of memory");
    }
    convert_clear(c);
    c->cb(c);
}

static int convert_ask(struct hook_convert *c,
                       const struct kube_resource *from,
                       const struct kube_resource *to)
{
    int err = convert_add(c, from, c->object);

    if (err == 0) {
        err = convert_add(c, from, c->old);
    }
    if (err == 0) {
        c->conversion = (struct kube_conversion){
            .cb = convert_done, .to = to, .items = c->items, .n = c->n_items, .status = &c->status};
        err = kube_registry_convert(c->q->registry, &c->conversion);
    }
    if (err != 0) {
        convert_clear(c);
    }
    return err == 0 ? KUBE_CONVERT_ASKS : err;
}

/* --- locally ---------------------------------------------------------------------------------- */

/* Does not change the request's own object. */
static int convert_here(struct hook_convert *c,
                        const struct kube_resource *from,
                        const struct kube_resource *to,
                        yyjson_mut_val **object)
{
    yyjson_mut_doc *doc = c->q->doc;

    if (*object == NULL) {
        return 0;
    }
    *object = kube_json_copy(doc, *object);
    return *object == NULL ? KVS_E_NOMEM : kube_convert(doc, *object, from, to, NULL);
}

int hook_convert(struct hook_convert *c,
                 const struct kube_resource *from,
                 const struct kube_resource *to)
{
    int err;

    if (from == to) {
        return 0;
    }
    if (kube_convert_by_webhook(to)) {
        return convert_ask(c, from, to);
    }
    err = convert_here(c, from, to, &c->object);
    return err != 0 ? err : convert_here(c, from, to, &c->old);
}
