#include "kube/node/kubelet/driver/volumes/trust_bundles.h"

#include "base/must.h"
#include "kube/node/kubelet/driver/watched.h"
#include "kube/object/json/fields.h"
#include "kube/object/select/label_selector.h"
#include "kube/object/text/pem.h"

static void bundles_changed(struct kubelet *k)
{
    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        if (p->uses_bundles) {
            references_changed(p);
        }
    }
}

void trust_bundles_want(struct pod *p)
{
    struct signers_state *s = &p->kubelet->signers;

    if (!p->uses_bundles && s->n_bundle_users++ == 0) {
        s->bundles = watched_open(p->kubelet, KUBE_RES_CLUSTER_TRUST_BUNDLE, NULL, bundles_changed);
    }
    p->uses_bundles = true;
}

void trust_bundles_release(struct pod *p)
{
    struct signers_state *s = &p->kubelet->signers;

    if (p->uses_bundles && --s->n_bundle_users == 0) {
        watched_close(&s->bundles);
    }
    p->uses_bundles = false;
}

bool trust_bundles_are_awaited(const struct pod *p)
{
    return p->uses_bundles && !p->kubelet->signers.bundles->is_loaded;
}

/* The keys of `anchors` are the certificates. `bundle` may be NULL. */
static void add_anchors(struct kube_keymap *anchors, yyjson_mut_val *bundle, struct arena *arena)
{
    struct kube_pem pem = {
        .rest = FIELD_TEXT(JSON_AS(certificatesv1_cluster_trust_bundle, bundle), spec, trustBundle),
        .arena = arena};
    void *old;

    while (kube_pem_next(&pem)) {
        must(kube_keymap_put(anchors, pem.der, bundle, &old));
    }
}

static int add_selected(struct kube_keymap *anchors,
                        const struct watched *bundles,
                        struct corev1_cluster_trust_bundle_projection source,
                        struct arena *arena,
                        struct buf *why)
{
    struct certificatesv1_cluster_trust_bundle bundle;
    struct kube_label_selector selector;
    struct kube_keymap_at at = {0, 0};
    int err = kube_label_selector_read(FIELD(source, labelSelector).json, &selector, why);

    if (err != 0) {
        return err;
    }
    while ((bundle.json = watched_next(bundles, &at)) != NULL) {
        if (view_equal(FIELD_TEXT(bundle, spec, signerName), FIELD_TEXT(source, signerName)) &&
            kube_label_selector_matches(&selector, FIELD(bundle, metadata, labels).json)) {
            add_anchors(anchors, bundle.json, arena);
        }
    }
    kube_label_selector_fini(&selector);
    return 0;
}

int trust_bundles_read(const struct pod *p, yyjson_mut_val *source, struct buf *to, struct buf *why)
{
    const struct corev1_cluster_trust_bundle_projection wanted = {.json = source};
    const struct watched *bundles = p->kubelet->signers.bundles;
    KVS_CLEANUP(kube_keymap_fini) struct kube_keymap anchors = {0};
    struct kvs_view name = FIELD_TEXT(wanted, name);
    struct kube_keymap_at at = {0, 0};
    struct kvs_view der;
    ARENA(arena);
    int err = 0;

    if (!p->uses_bundles || !bundles->is_loaded) {
        buf_append_str(
            why,
            "the API server has not listed the ClusterTrustBundles yet; it needs version 1.37");
        return KVS_E_UNAVAILABLE;
    }
    if (name.len > 0) {
        add_anchors(&anchors, watched_get(bundles, name), &arena);
    } else {
        err = add_selected(&anchors, bundles, wanted, &arena, why);
    }
    while (kube_keymap_next(&anchors, &at, &der) != NULL) {
        kube_pem_write_certificate(to, der);
    }
    if (err != 0 || anchors.count > 0 || FIELD_IS_TRUE(wanted, optional)) {
        return err;
    }
    if (name.len > 0) {
        buf_printf(why,
                   "while getting ClusterTrustBundle: clustertrustbundle.certificates.k8s.io "
                   "\"%.*s\" not found",
                   PRINT_VIEW(name));
    } else {
        buf_append_str(
            why, "combination of signerName and labelSelector matched zero ClusterTrustBundles");
    }
    return KVS_E_NOT_FOUND;
}
