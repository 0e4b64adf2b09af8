/* Deletes token secrets with their service accounts. The API server writes a token into each new
 * secret of the type kubernetes.io/service-account-token. The token is useless once its account is
 * deleted or replaced.
 *
 * A deleted secret is also removed from any account that lists it.
 *
 * Keys are "namespace/secret", or "~namespace/account" for all secrets of a changed account. */
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/object/json/ring.h"
#include "kube/object/meta/object_meta.h"

#define TOKEN_TYPE "kubernetes.io/service-account-token"

static const struct kvs_view account_name = VIEW_LITERAL("kubernetes.io/service-account.name");
static const struct kvs_view account_uid = VIEW_LITERAL("kubernetes.io/service-account.uid");

static bool secret_is_token(const struct kube_item *secret)
{
    struct kvs_view type;

    return kube_item_field(secret, VIEW_LITERAL("type"), &type) && view_equal_str(type, TOKEN_TYPE);
}

/* --- secrets ---------------------------------------------------------------------------------- */

/* Deletes the secret unless its account exists. */
static void secret_check(struct control_sync *s, const struct kube_item *item)
{
    yyjson_mut_val *secret = control_read(s, item);
    struct kvs_view name = {NULL, 0};
    struct kvs_view uid = {NULL, 0};
    const struct kube_item *account;

    if (s->edit.failed || !kube_meta_annotation(secret, account_name, &name)) {
        return;
    }
    (void)kube_meta_annotation(secret, account_uid, &uid);
    account = control_item(s->control, "serviceaccounts", item->namespace, name);
    if (account != NULL && (uid.len == 0 || view_equal(account->uid, uid))) {
        return;
    }
    if (!control_has_seen(s, control_cache(s->control, "serviceaccounts"), item->revision)) {
        return; /* the account may be as new as the secret */
    }
    (void)control_delete_unchanged(s, "secrets", item, NULL);
}

/* Removes a deleted secret from an account's list. */
static void
account_forget(struct control_sync *s, const struct kube_item *item, struct kvs_view name)
{
    yyjson_mut_val *account = control_read(s, item);
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(account, "secrets"));
    yyjson_mut_val *reference;
    bool found = false;

    while ((reference = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(reference, "name"), name)) {
            ring_remove_item(&iter);
            found = true;
        }
    }
    if (found) {
        (void)control_update(s, "serviceaccounts", NULL, account);
    }
}

static void secret_gone(struct control_sync *s, struct kvs_view namespace, struct kvs_view name)
{
    const struct control_filter filter = {.namespace = namespace};
    struct kube_item **accounts;
    size_t n = control_find(s, "serviceaccounts", &filter, &accounts);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct kvs_view json = kube_item_json(accounts[i]);

        if (memmem(json.data, json.len, "\"secrets\"", 9) != NULL) {
            account_forget(s, accounts[i], name);
        }
    }
}

/* --- keys ------------------------------------------------------------------------------------- */

static void account_check(struct control_sync *s, struct kvs_view namespace, struct kvs_view name)
{
    const struct control_filter filter = {
        .namespace = namespace, .field = "type", .value = VIEW_LITERAL(TOKEN_TYPE)};
    struct kube_item **secrets;
    size_t n = control_find(s, "secrets", &filter, &secrets);

    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        struct kvs_view json = kube_item_json(secrets[i]);

        if (memmem(json.data, json.len, name.data, name.len) != NULL) {
            secret_check(s, secrets[i]);
        }
    }
}

static void token_sync(struct control_sync *s, struct kvs_view key)
{
    const struct kube_item *secret;
    struct kvs_view namespace;
    struct kvs_view name;

    control_split_key(key, &namespace, &name);
    if (namespace.len > 0 && *(const char *)namespace.data == '~') {
        account_check(s, view_make((const char *)namespace.data + 1, namespace.len - 1), name);
        return;
    }
    secret = control_item(s->control, "secrets", namespace, name);
    if (secret == NULL) {
        secret_gone(s, namespace, name);
    } else if (secret_is_token(secret) && !secret->is_deleting) {
        secret_check(s, secret);
    }
}

static void
token_map_secret(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    const struct kube_item *secret = now == NULL ? old : now;

    if (secret_is_token(secret)) {
        control_map_key(m, secret->key);
    }
}

/* Queues an account that was deleted or replaced. */
static void
token_map_account(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    char key[600];
    int len;

    if (old == NULL || (now != NULL && view_equal(old->uid, now->uid))) {
        return;
    }
    len = snprintf(key, sizeof key, "~%.*s", PRINT_VIEW(old->key));
    if (len > 0 && (size_t)len < sizeof key) {
        control_map_key(m, view_make(key, (size_t)len));
    }
}

static const struct control_watch token_watches[] = {
    {"secrets", token_map_secret},
    {"serviceaccounts", token_map_account},
    {NULL, NULL},
};

const struct controller controller_token = {
    .name = "tokens-controller",
    .watches = token_watches,
    .sync = token_sync,
};
