/* Namespaces, nodes, secrets, limits: defaults and what is set in new ones. */
#include "base/alloc.h"
#include "base/base64.h"
#include "kube/object/json/json_member.h"
#include "kube/object/kinds/strategy_int.h"
#include "kube/object/meta/object_meta.h"

/* What is given as text becomes data, and is not kept: nobody reads it back. */
static void
secret_put(struct kube_edit *e, yyjson_mut_val *data, struct kvs_view key, struct kvs_view bytes)
{
    size_t len = base64_size(bytes.len);
    char *text = kvs_malloc(len + 1);

    if (text == NULL) {
        e->failed = true;
        return;
    }
    base64_encode(text, bytes);
    if (!yyjson_mut_obj_add(data, yyjson_mut_strncpy(e->doc, key.data, key.len),
                            yyjson_mut_strncpy(e->doc, text, len))) {
        e->failed = true;
    }
    kvs_free(text);
}

void secret_default(struct kube_edit *e, yyjson_mut_val *secret)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(secret, "stringData"));
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        secret_put(e, edit_object(e, secret, "data"), kube_json_str(key),
                   kube_json_str(yyjson_mut_obj_iter_get_val(key)));
    }
    /* Of keys that are in both the last stays, which is that of stringData. */
    if (it.max > 0 &&
        kube_json_sort_members(kube_json_get(secret, "data"), false, NULL, NULL, NULL) != 0) {
        e->failed = true;
    }
    (void)yyjson_mut_obj_remove_key(secret, "stringData");
    edit_default_text(e, secret, "type", "Opaque");
}

/* Of a reference to a secret only the name is kept. */
static void secret_reference_clean(struct kube_edit *e, yyjson_mut_val *reference)
{
    yyjson_mut_val *name = kube_json_get(reference, "name");

    (void)yyjson_mut_obj_clear(reference);
    edit_copy(e, reference, "name", name);
}

void service_account_prepare_create(struct kube_edit *e, yyjson_mut_val *account)
{
    edit_each(e, account, "secrets", secret_reference_clean);
}

void service_account_prepare_update(struct kube_edit *e,
                                    yyjson_mut_val *account,
                                    yyjson_mut_val *old)
{
    (void)old;
    service_account_prepare_create(e, account);
}

/* --- namespaces ------------------------------------------------------------------------------- */

void namespace_default(struct kube_edit *e, yyjson_mut_val *object)
{
    static const char label[] = "kubernetes.io/metadata.name";
    struct kvs_view name = kube_meta_name(object);

    edit_default_text(e, edit_object(e, object, "status"), "phase", "Active");
    if (name.len > 0) {
        yyjson_mut_val *metadata = edit_object(e, object, "metadata");

        edit_map(e, edit_object(e, metadata, "labels"), view_str(label), name);
    }
}

static bool list_has(yyjson_mut_val *list, const char *text)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (view_equal_str(kube_json_str(item), text)) {
            return true;
        }
    }
    return false;
}

/* The name may have been generated since the defaults were set. */
void namespace_prepare_create(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");

    namespace_default(e, object);
    if (list_has(kube_json_get(spec, "finalizers"), "kubernetes")) {
        return;
    }
    edit_default_list(e, spec, "finalizers", "kubernetes");
    if (!e->failed && !list_has(kube_json_get(spec, "finalizers"), "kubernetes") &&
        !yyjson_mut_arr_add_str(e->doc, kube_json_get(spec, "finalizers"), "kubernetes")) {
        e->failed = true;
    }
}

/* Finalizers of the specification are changed through their subresource. */
void namespace_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    if (e->change->sub == KUBE_SUB_NONE) {
        edit_copy(e, edit_object(e, object, "spec"), "finalizers",
                  kube_json_get(kube_json_get(old, "spec"), "finalizers"));
    }
}

/* --- nodes ------------------------------------------------------------------------------------ */

/* Two members for one thing: the older one counts where they differ. */
static void ranges_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    struct kvs_view one = kube_json_get_str(spec, "podCIDR");
    yyjson_mut_val *first = yyjson_mut_arr_get_first(kube_json_get(spec, "podCIDRs"));

    if (one.len == 0) {
        edit_copy(e, spec, "podCIDR", first);
    } else if (first == NULL || !view_equal(kube_json_str(first), one)) {
        (void)yyjson_mut_obj_remove_key(spec, "podCIDRs");
        edit_push(e, edit_list(e, spec, "podCIDRs"), yyjson_mut_strncpy(e->doc, one.data, one.len));
    }
}

void node_default(struct kube_edit *e, yyjson_mut_val *node)
{
    yyjson_mut_val *status = kube_json_get(node, "status");
    yyjson_mut_val *capacity = kube_json_get(status, "capacity");
    yyjson_mut_val *spec = kube_json_get(node, "spec");

    if (!kube_json_is_empty(capacity) && kube_json_is_empty(kube_json_get(status, "allocatable"))) {
        edit_copy(e, status, "allocatable", capacity);
    }
    if (yyjson_mut_is_obj(spec)) {
        ranges_default(e, spec);
    }
}

/* Dynamic kubelet configuration has been removed; its fields stay only where they are stored. */
void node_prepare_update(struct kube_edit *e, yyjson_mut_val *node, yyjson_mut_val *old)
{
    (void)e;
    if (kube_json_get(kube_json_get(old, "spec"), "configSource") == NULL) {
        kube_json_remove(kube_json_get(node, "spec"), "configSource");
    }
    if (kube_json_get(kube_json_get(old, "status"), "config") == NULL) {
        kube_json_remove(kube_json_get(node, "status"), "config");
    }
}

void node_prepare_create(struct kube_edit *e, yyjson_mut_val *node)
{
    node_prepare_update(e, node, NULL);
}

/* --- limits ----------------------------------------------------------------------------------- */

static void limit_default(struct kube_edit *e, yyjson_mut_val *item)
{
    if (kube_json_is(item, "type", "Container")) {
        edit_fill(e, item, "default", "max");
        edit_fill(e, item, "defaultRequest", "default");
        edit_fill(e, item, "defaultRequest", "min");
    }
}

/* Limits may go without a name. */
void limit_range_prepare_create(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");

    if (kube_meta_name(object).len == 0) {
        edit_text(e, metadata, "name", kube_json_get_str(metadata, "uid"));
    }
}

void limit_range_default(struct kube_edit *e, yyjson_mut_val *object)
{
    edit_each(e, kube_json_get(object, "spec"), "limits", limit_default);
}
