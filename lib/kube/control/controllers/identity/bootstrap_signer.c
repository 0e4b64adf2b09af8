/* Signs the public ConfigMap cluster-info, which holds a kubeconfig with the cluster's CA. A
 * joining node knows only an address and a token, "ID.KEY", and verifies the ConfigMap by its
 * signatures: one for each signing token.
 *
 * The ConfigMap is the only key. */
#include "kube/control/controllers/identity/bootstrap.h"

#include <string.h>

#include "base/view.h"
#include "kube/access/auth/jwt.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/settle.h"

#define SIGNATURE "jws-kubeconfig-" /* followed by the token's id */

static const struct kvs_view info_namespace = VIEW_LITERAL("kube-public");
static const struct kvs_view info_name = VIEW_LITERAL("cluster-info");

/* --- signatures ------------------------------------------------------------------------------- */

static void info_remove_signatures(yyjson_mut_val *data)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(data);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (strncmp(yyjson_mut_get_str(key), SIGNATURE, sizeof SIGNATURE - 1) == 0) {
            (void)yyjson_mut_obj_iter_remove(&it);
        }
    }
}

static void info_add_signature(struct control_sync *s,
                               yyjson_mut_val *data,
                               const struct kube_bootstrap_secret *token)
{
    struct kvs_view content = kube_json_get_str(data, "kubeconfig");
    BUF(text);

    if (jwt_sign_detached(token->id, token->key, content, &text) != 0) {
        s->edit.failed = true;
    } else {
        edit_map(&s->edit, data, sync_print(s, SIGNATURE "%.*s", PRINT_VIEW(token->id)),
                 buf_view(&text));
    }
}

/* Signs with every valid token, and schedules a sync for when the first one expires. */
static void info_sign(struct control_sync *s, yyjson_mut_val *data)
{
    const struct control_filter filter = {.namespace = VIEW_LITERAL(BOOTSTRAP_NAMESPACE),
                                          .field = "type",
                                          .value = VIEW_LITERAL(KUBE_BOOTSTRAP_SECRET_TYPE)};
    struct kube_bootstrap_secret token;
    struct kube_item **secrets;
    size_t n = control_find(s, "secrets", &filter, &secrets);

    for (size_t i = 0; i < n && bootstrap_read(s, secrets[i], &token); i++) {
        if (!token.signs || token.id.len == 0 || token.key.len == 0 ||
            token.expires_s <= sync_now_s(s)) {
            continue;
        }
        info_add_signature(s, data, &token);
        if (token.expires_s < INT64_MAX) {
            sync_again_at(s, token.expires_s);
        }
    }
}

/* --- the controller --------------------------------------------------------------------------- */

static void signer_sync(struct control_sync *s, struct kvs_view key)
{
    const struct kube_item *item =
        control_item(s->control, "configmaps", info_namespace, info_name);
    yyjson_mut_val *info = control_read(s, item);
    yyjson_mut_val *data = kube_json_get(info, "data");

    (void)key;
    if (!yyjson_mut_is_str(kube_json_get(data, "kubeconfig"))) {
        return;
    }
    info_remove_signatures(data);
    info_sign(s, data);
    (void)settle_update(s, "configmaps", NULL, item, info);
}

static void
signer_map_info(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    (void)old;
    if (now != NULL && view_equal(now->namespace, info_namespace) &&
        view_equal(now->name, info_name)) {
        control_map_key(m, info_name);
    }
}

static void
signer_map_secret(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if ((old != NULL && bootstrap_is_token(old)) || (now != NULL && bootstrap_is_token(now))) {
        control_map_key(m, info_name);
    }
}

static const struct control_watch signer_watches[] = {
    {"configmaps", signer_map_info},
    {"secrets", signer_map_secret},
    {NULL, NULL},
};

const struct controller controller_bootstrap_signer = {
    .name = "bootstrap-signer",
    .watches = signer_watches,
    .sync = signer_sync,
};
