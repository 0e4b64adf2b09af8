#include "kube/node/kubelet/images/pull_record.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/volume/csi.h"

#define BY_LIST "NeverVerifyAllowlistedImages"

enum { PULLERS_MAX = 100 }; /* one that is forgotten has to pull again */

/* --- the policy ------------------------------------------------------------------------------- */

bool kubelet_pull_policy_is_valid(const char *policy)
{
    return strcmp(policy, KUBELET_PULL_POLICY) == 0 || strcmp(policy, BY_LIST) == 0 ||
           strcmp(policy, "NeverVerify") == 0 || strcmp(policy, "AlwaysVerify") == 0;
}

bool kubelet_pull_allowlist_is_valid(const char *policy, const char *allowlist)
{
    struct kvs_view item;

    while (view_next_item(&allowlist, &item)) {
        const char *text = item.data;
        size_t len = item.len - (view_ends_with(item, "/*") ? 1 : 0);
        const char *slash = memrchr(text, '/', len);
        const char *last = slash != NULL ? slash : text;

        if (strcmp(policy, BY_LIST) != 0 || len == 0 || text[0] == '/' ||
            strcspn(text, "*@ ") < len || memchr(last, ':', len - (size_t)(last - text)) != NULL) {
            return false;
        }
    }
    return true;
}

static bool is_listed(const char *allowlist, struct kvs_view name)
{
    struct kvs_view item;

    while (view_next_item(&allowlist, &item)) {
        if (view_ends_with(item, "/*") ? view_has_prefix(name, view_make(item.data, item.len - 1))
                                       : view_equal(name, item)) {
            return true;
        }
    }
    return false;
}

bool kubelet_pull_must_verify(const char *policy,
                              const char *allowlist,
                              const char *repository,
                              bool was_pulled)
{
    static const char *const implied[] = {"", "docker.io/", "docker.io/library/"};
    struct kvs_view name;

    for (size_t i = 0; i < ARRAY_LEN(implied); i++) {
        if (view_cut_prefix(view_str(repository), implied[i], &name) &&
            is_listed(allowlist, name)) {
            return false;
        }
    }
    return strcmp(policy, KUBELET_PULL_POLICY) == 0 ? was_pulled
                                                    : strcmp(policy, "NeverVerify") != 0;
}

/* --- records ---------------------------------------------------------------------------------- */

static void add_hash(struct kube_edit *e, yyjson_mut_val *to, const struct kubelet_credential *c)
{
    char hash[CSI_HASH_BYTES];
    BUF(json);

    buf_append_str(&json, "{\"username\":");
    kube_json_quote(&json, view_str(c->username));
    buf_append_str(&json, ",\"password\":");
    kube_json_quote(&json, view_str(c->password));
    buf_printf(&json, "}%s", c->identity_token);
    csi_hash(buf_view(&json), hash);
    edit_text(e, to, "credentialHash", view_str(hash));
}

yyjson_mut_val *kubelet_puller(struct kube_edit *e, const struct kubelet_credential *c)
{
    yyjson_mut_val *source = c->secret != NULL ? c->secret : c->account;
    yyjson_mut_val *puller;

    if (source == NULL) {
        return NULL;
    }
    puller = edit_new(e);
    edit_text(e, puller, "uid", kube_meta_uid(source));
    edit_text(e, puller, "namespace", kube_meta_namespace(source));
    edit_text(e, puller, "name", kube_meta_name(source));
    if (c->secret != NULL) {
        add_hash(e, puller, c);
    }
    return puller;
}

static const char *list_for(yyjson_mut_val *puller)
{
    return kube_json_get(puller, "credentialHash") != NULL ? "kubernetesSecrets"
                                                           : "kubernetesServiceAccounts";
}

static bool agree(yyjson_mut_val *a, yyjson_mut_val *b, const char *name)
{
    return kube_json_get_str(a, name).len > 0 &&
           view_equal(kube_json_get_str(a, name), kube_json_get_str(b, name));
}

/* The name does not matter: whoever has pulled the image by one has all of its contents. */
bool kubelet_pull_record_allows(yyjson_mut_val *record, yyjson_mut_val *puller)
{
    yyjson_mut_obj_iter names =
        yyjson_mut_obj_iter_with(kube_json_get(record, "credentialMapping"));
    yyjson_mut_val *key;
    bool allows = false;

    while (!allows && (key = yyjson_mut_obj_iter_next(&names)) != NULL) {
        yyjson_mut_val *entry = yyjson_mut_obj_iter_get_val(key);
        yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(entry, list_for(puller)));
        yyjson_mut_val *known;

        allows = kube_json_get_bool(entry, "nodePodsAccessible");
        while (!allows && (known = yyjson_mut_arr_iter_next(&it)) != NULL) {
            allows = agree(known, puller, "uid") || agree(known, puller, "credentialHash");
        }
    }
    return allows;
}

void kubelet_pull_record_add(struct kube_edit *e,
                             yyjson_mut_val *record,
                             const char *repository,
                             yyjson_mut_val *puller)
{
    yyjson_mut_val *mapping = edit_object(e, record, "credentialMapping");
    yyjson_mut_val *list;

    if (puller == NULL) {
        edit_put(e, mapping, repository, edit_json(e, view_str("{\"nodePodsAccessible\":true}")));
        return;
    }
    list = edit_list(e, edit_object(e, mapping, repository), list_for(puller));
    if (yyjson_mut_arr_size(list) >= PULLERS_MAX) {
        (void)yyjson_mut_arr_remove_first(list);
    }
    edit_push(e, list, puller);
}
