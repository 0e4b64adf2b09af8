/* Deletes expired bootstrap tokens. */
#include "kube/access/auth/bootstrap_secret.h"
#include "kube/control/controllers/identity/bootstrap.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"

static void
cleaner_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    (void)old;
    if (now != NULL && bootstrap_is_token(now)) {
        control_map_key(m, now->key);
    }
}

static void cleaner_sync(struct control_sync *s, struct kvs_view key)
{
    struct kube_bootstrap_secret token;
    const struct kube_item *secret;
    struct kvs_view namespace;
    struct kvs_view name;

    control_split_key(key, &namespace, &name);
    secret = control_item(s->control, "secrets", namespace, name);
    if (secret == NULL || secret->is_deleting || !bootstrap_is_token(secret) ||
        !bootstrap_read(s, secret, &token)) {
        return;
    }
    if (token.expires_s <= sync_now_s(s)) {
        (void)control_delete_unchanged(s, "secrets", secret, NULL);
    } else if (token.expires_s < INT64_MAX) {
        sync_again_at(s, token.expires_s);
    }
}

static const struct control_watch cleaner_watches[] = {{"secrets", cleaner_map}, {NULL, NULL}};

const struct controller controller_bootstrap_cleaner = {
    .name = "token-cleaner",
    .watches = cleaner_watches,
    .sync = cleaner_sync,
};
