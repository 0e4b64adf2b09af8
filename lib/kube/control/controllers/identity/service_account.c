/* Every namespace has a service account called "default", which pods without another one use. */
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/cleanup/namespace.h"

static const struct kvs_view account_name = VIEW_LITERAL("default");

/* What has to be made again when it is deleted. */
static void
account_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (now == NULL && view_equal(old->name, account_name)) {
        control_map_key(m, old->namespace);
    }
}

static void account_sync(struct control_sync *s, struct kvs_view namespace)
{
    yyjson_mut_val *account;

    if (!namespace_is_active(s->control, namespace) ||
        control_item(s->control, "serviceaccounts", namespace, account_name) != NULL) {
        return;
    }
    account = edit_new(&s->edit);
    edit_text(&s->edit, edit_object(&s->edit, account, "metadata"), "name", account_name);
    (void)control_create(s, "serviceaccounts", namespace, account);
}

static const struct control_watch account_watches[] = {
    {"namespaces", control_map_self},
    {"serviceaccounts", account_map},
    {NULL, NULL},
};

const struct controller controller_service_account = {
    .name = "service-account-controller",
    .watches = account_watches,
    .sync = account_sync,
};
