/* Publishes the API server's CA as the only ClusterTrustBundle of its signer. */
#include "kube/access/pki/pin.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/identity/signers.h"

#define BUNDLES "clustertrustbundles"
#define SIGNER  "kubernetes.io/kube-apiserver-serving"
#define PREFIX  "kubernetes.io:kube-apiserver-serving:"

enum { NAME_HASH_BYTES = 12, PERIOD_MS = 24 * 3600 * 1000 };

static void
bundle_map(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    if (view_starts_with((now == NULL ? old : now)->name, PREFIX)) {
        control_map_key(m, view_str(""));
    }
}

/* NULL if nothing has to be written. */
static struct control_effect *
bundle_publish(struct control_sync *s, struct kvs_view name, struct kvs_view ca)
{
    yyjson_mut_val *found = control_get(s, BUNDLES, view_str(""), name);
    yyjson_mut_val *bundle = found != NULL ? found : edit_new(&s->edit);
    yyjson_mut_val *spec = edit_object(&s->edit, bundle, "spec");

    if (view_equal(kube_json_get_str(spec, "trustBundle"), ca)) {
        return NULL;
    }
    edit_text(&s->edit, edit_object(&s->edit, bundle, "metadata"), "name", name);
    edit_text(&s->edit, spec, "signerName", view_str(SIGNER));
    edit_text(&s->edit, spec, "trustBundle", ca);
    return found != NULL ? control_update(s, BUNDLES, NULL, bundle)
                         : control_create(s, BUNDLES, view_str(""), bundle);
}

static void bundle_sync(struct control_sync *s, struct kvs_view key)
{
    const struct control_filter filter = {.field = "spec.signerName", .value = view_str(SIGNER)};
    const struct controllers_config *config = controllers_config(s);
    uint8_t hash[KUBE_PKI_PIN_BYTES];
    struct control_effect *published;
    struct kube_item **items;
    BUF(name);

    (void)key;
    if (config->root_ca.len == 0 ||
        !kube_resource_is_enabled(control_resource(BUNDLES), config->gates)) {
        return;
    }
    kube_pki_hash(config->root_ca, hash);
    buf_append_str(&name, PREFIX);
    for (size_t i = 0; i < NAME_HASH_BYTES; i++) {
        buf_printf(&name, "%02x", hash[i]);
    }
    s->edit.failed = s->edit.failed || name.failed;
    published = bundle_publish(s, buf_view(&name), config->root_ca);
    for (size_t i = 0, n = control_find(s, BUNDLES, &filter, &items); i < n; i++) {
        if (!view_equal(items[i]->name, buf_view(&name))) {
            (void)control_after(s, control_delete_unchanged(s, BUNDLES, items[i], NULL), published);
        }
    }
}

static const struct control_watch bundle_watches[] = {
    {BUNDLES, bundle_map},
    {NULL, NULL},
};

const struct controller controller_serving_bundle = {
    .name = "kube-apiserver-serving-clustertrustbundle-publisher-controller",
    .watches = bundle_watches,
    .sync = bundle_sync,
    .period_ms = PERIOD_MS, /* This causes the first sync, when there is no bundle yet. */
};
