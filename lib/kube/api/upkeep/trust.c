#include "kube/api/upkeep/trust.h"

#include "base/attr.h"
#include "base/text_file.h"
#include "kube/object/json/edit.h"
#include "kube/access/pki/pki.h"
#include "kube/object/json/lists.h"

enum { CA_BYTES_MAX = 1 << 20 };

static const struct kvs_view trust_key =
    VIEW_LITERAL("kube-system/extension-apiserver-authentication");
static const char trust_map[] =
    "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":"
    "\"extension-apiserver-authentication\",\"namespace\":\"kube-system\"}}";

/* The current ConfigMap; NULL if there is none. */
static yyjson_mut_val *trust_present(const struct kube_trust *t, struct kube_edit *e)
{
    const struct kube_resource *maps =
        kube_resource_find(view_str(""), view_str("v1"), view_str("configmaps"));
    const struct kube_item *item =
        kube_cache_get(kube_registry_cache(t->registry, maps), trust_key);

    return item == NULL ? NULL : edit_json(e, kube_item_json(item));
}

/* Appends the file's certificates to those in `present`. */
static bool trust_add_ca(struct kube_edit *e,
                         yyjson_mut_val *data,
                         yyjson_mut_val *present,
                         const char *name,
                         const char *file,
                         struct kvs_error *error)
{
    BUF(own);
    BUF(all);

    if (text_file_read(file, CA_BYTES_MAX, &own, error) != 0 ||
        kube_pki_join(kube_json_get_str(present, name), buf_view(&own), &all) != 0) {
        e->failed = true;
    } else if (all.len > 0) {
        edit_text(e, data, name, buf_view(&all));
    }
    return !e->failed;
}

/* A list is stored as JSON text: '["X-Remote-User"]'. */
static void trust_add_list(struct kube_edit *e,
                           yyjson_mut_val *data,
                           yyjson_mut_val *present,
                           const char *name,
                           const char *items)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *list = NULL;
    struct kvs_view item;
    BUF(text);

    if (kube_json_read_into(e->doc, kube_json_get_str(present, name), &limits, &list, NULL) != 0 ||
        !yyjson_mut_is_arr(list)) {
        list = yyjson_mut_arr(e->doc); /* missing, or not a list */
    }
    while (view_next_item(&items, &item)) {
        if (!kube_json_list_has(list, item)) {
            edit_push(e, list, yyjson_mut_strncpy(e->doc, item.data, item.len));
        }
    }
    if (list == NULL || kube_json_write(&text, list) != 0) {
        e->failed = true;
    } else {
        edit_text(e, data, name, buf_view(&text));
    }
}

/* Merges this server's settings into the data `present`. NULL after a failure. */
static yyjson_mut_val *trust_data(const struct kube_trust *t,
                                  struct kube_edit *e,
                                  yyjson_mut_val *present,
                                  struct kvs_error *error)
{
    const struct kube_front_proxy *p = t->proxies;
    const struct {
        const char *name;
        const char *items;
    } lists[] = {
        {"requestheader-allowed-names", p->allowed_names},
        {"requestheader-username-headers", p->username_headers},
        {"requestheader-uid-headers", p->uid_headers},
        {"requestheader-group-headers", p->group_headers},
        {"requestheader-extra-headers-prefix", p->extra_prefixes},
    };
    yyjson_mut_val *data = yyjson_mut_obj(e->doc);

    if (!trust_add_ca(e, data, present, "client-ca-file", t->client_ca_file, error) ||
        !trust_add_ca(e, data, present, "requestheader-client-ca-file", p->ca_file, error)) {
        return NULL;
    }
    if (kube_json_get(data, "requestheader-client-ca-file") == NULL) {
        return data; /* no front proxy is trusted */
    }
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        /* Servers before 1.32 do not know uids. */
        if (lists[i].items != p->uid_headers || *lists[i].items != '\0' ||
            kube_json_get(present, lists[i].name) != NULL) {
            trust_add_list(e, data, present, lists[i].name, lists[i].items);
        }
    }
    return e->failed ? NULL : data;
}

int kube_trust_describe(const struct kube_trust *t, yyjson_mut_doc *doc, struct kvs_error *error)
{
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *root = edit_json(&e, view_str(trust_map));
    yyjson_mut_val *metadata = kube_json_get(root, "metadata");
    yyjson_mut_val *present = trust_present(t, &e);
    yyjson_mut_val *was = kube_json_get(present, "metadata");

    edit_copy(&e, metadata, "labels", kube_json_get(was, "labels"));
    edit_copy(&e, metadata, "annotations", kube_json_get(was, "annotations"));
    edit_put(&e, root, "data", trust_data(t, &e, kube_json_get(present, "data"), error));
    yyjson_mut_doc_set_root(doc, root);
    if (e.failed && error->code == 0) {
        error->code = KVS_E_NOMEM;
    }
    return e.failed ? error->code : 0;
}

bool kube_trust_is_told(const struct kube_trust *t)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    struct kvs_error error = {0};
    yyjson_mut_val *present;
    yyjson_mut_val *data;
    bool told = true;

    if (e.doc != NULL) {
        present = kube_json_get(trust_present(t, &e), "data");
        data = trust_data(t, &e, present, &error);
        told = data == NULL || kube_json_equal(data, present);
    }
    yyjson_mut_doc_free(e.doc);
    return told;
}
