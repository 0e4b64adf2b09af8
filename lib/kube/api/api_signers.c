/* Who may use a signer's name in ClusterTrustBundles and PodCertificateRequests. */
#include "kube/access/auth/escalation.h"
#include "kube/api/api_certificate.h"
#include "kube/api/api_plugins.h"
#include "kube/api/users/decide.h"
#include "kube/object/kinds/pods/pod_reference.h"
#include "kube/object/meta/object_meta.h"

static int check_attest(struct api_call *c, struct kube_request *q, struct kvs_view signer)
{
    bool allowed = signer.len == 0 || !api_has_plugin(c->api, KUBE_PLUGIN_BUNDLE_ATTEST) ||
                   kube_escalation_only_upkeep(q->object, q->old);
    int err = allowed ? 0 : api_signer_allows(c, "attest", signer, &allowed);

    if (err != 0 || allowed) {
        return err;
    }
    kube_status_forbidden(&q->status, c->route.resource, kube_meta_name(q->object),
                          "user not permitted to attest for signerName \"%.*s\"",
                          PRINT_VIEW(signer));
    return KVS_E_INVALID;
}

/* This is part of Kubernetes' validation, so it cannot be disabled. A valid change of the status
 * always adds the one condition. */
static int check_sign(struct api_call *c, struct kube_request *q, struct kvs_view signer)
{
    struct kube_path path = kube_path_root("spec.signerName");
    bool allowed = !api_status_differs(q->object, q->old, "conditions");
    int err = allowed ? 0 : api_signer_allows(c, "sign", signer, &allowed);
    struct kube_errors errors;
    struct kvs_view why;

    if (err != 0 || allowed) {
        return err;
    }
    why = arena_printf(q->arena, "User \"%.*s\" is not permitted to \"sign\" for signer \"%.*s\"",
                       PRINT_VIEW(c->user.name), PRINT_VIEW(signer));
    if (why.data == NULL) {
        return KVS_E_NOMEM;
    }
    kube_errors_init(&errors);
    kube_errors_forbidden(&errors, &path, why.data);
    kube_status_invalid(&q->status, c->route.resource, c->route.name, &errors);
    kube_errors_fini(&errors);
    return KVS_E_INVALID;
}

/* Part of NodeRestriction: a node asks only the signers that the pod names, unless a role allows
 * more. */
static int check_node(struct api_call *c, struct kube_request *q, struct kvs_view signer)
{
    yyjson_mut_val *spec = kube_json_get(q->object, "spec");
    struct kvs_view name = kube_json_get_str(spec, "podName");
    struct kvs_view key =
        arena_printf(q->arena, "%.*s/%.*s", PRINT_VIEW(c->route.namespace), PRINT_VIEW(name));
    const struct kube_item *item =
        kube_cache_get(kube_registry_cache(c->api->registry, kube_resource_of(KUBE_RES_POD)), key);
    struct kube_edit edit = {.doc = q->doc};
    yyjson_mut_val *pod = item == NULL ? NULL : edit_json(&edit, kube_item_json(item));
    char *resource = arena_strndup(q->arena, signer.data, signer.len);
    struct kube_access access = c->access;
    struct api_decision decision;
    int err;

    if (key.data == NULL || resource == NULL || edit.failed) {
        return KVS_E_NOMEM;
    }
    if (view_equal(kube_meta_uid(pod), kube_json_get_str(spec, "podUID")) &&
        pod_refers_to(pod, POD_SIGNER, signer)) {
        return 0;
    }
    resource[strcspn(resource, "/")] = ':';
    access.verb = VIEW_LITERAL("request-serviceaccounts-podcertificate-signer");
    access.resource = view_make(resource, signer.len);
    access.name = kube_json_get_str(spec, "serviceAccountName");
    err = api_decide(c, &c->user, &access, NULL, &decision);
    if (err != 0 || decision.allowed) {
        return err;
    }
    kube_status_forbidden(
        &q->status, c->route.resource, kube_meta_name(q->object),
        "pod \"%.*s\" does not mount a podCertificate projected volume for signer \"%.*s\"",
        PRINT_VIEW(key), PRINT_VIEW(signer));
    return KVS_E_INVALID;
}

int api_signers_check(struct api_call *c, struct kube_request *q)
{
    struct kvs_view signer = kube_json_get_str(kube_json_get(q->object, "spec"), "signerName");
    struct kvs_view node;

    if (c->route.resource->id == KUBE_RES_CLUSTER_TRUST_BUNDLE) {
        return check_attest(c, q, signer);
    }
    if (q->old != NULL) {
        return check_sign(c, q, signer);
    }
    return api_has_plugin(c->api, KUBE_PLUGIN_NODE_RESTRICTION) && kube_user_node(&c->user, &node)
               ? check_node(c, q, signer)
               : 0;
}
