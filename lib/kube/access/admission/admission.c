#include "kube/access/admission/admission.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/search.h"
#include "kube/access/admission/admission_int.h"

static const struct {
    const char *name;
    admit_fn *mutate;
    admit_fn *validate;
} plugins[KUBE_PLUGIN_COUNT] = {
    /* Twice: the namespace may begin to terminate while the request waits for a hook or worker. */
    [KUBE_PLUGIN_NAMESPACE_LIFECYCLE] = {"NamespaceLifecycle", admit_namespace, admit_namespace},
    [KUBE_PLUGIN_LIMIT_RANGER] = {"LimitRanger", admit_limits_mutate, admit_limits_validate},
    [KUBE_PLUGIN_SERVICE_ACCOUNT] = {"ServiceAccount", admit_account, NULL},
    [KUBE_PLUGIN_NODE_RESTRICTION] = {"NodeRestriction", admit_node, NULL},
    [KUBE_PLUGIN_TAINT_NODES] = {"TaintNodesByCondition", admit_taints, NULL},
    [KUBE_PLUGIN_POD_SECURITY] = {"PodSecurity", NULL, admit_security},
    [KUBE_PLUGIN_PRIORITY] = {"Priority", admit_priority_mutate, admit_priority_validate},
    [KUBE_PLUGIN_DEFAULT_TOLERATIONS] = {"DefaultTolerationSeconds", admit_tolerations, NULL},
    [KUBE_PLUGIN_DEFAULT_STORAGE_CLASS] = {"DefaultStorageClass", admit_storage_class, NULL},
    [KUBE_PLUGIN_STORAGE_PROTECTION] = {"StorageObjectInUseProtection", admit_storage_protection,
                                        NULL},
    [KUBE_PLUGIN_CLAIM_RESIZE] = {"PersistentVolumeClaimResize", NULL, admit_claim_resize},
    [KUBE_PLUGIN_RUNTIME_CLASS] = {"RuntimeClass", admit_runtime_mutate, admit_runtime_validate},
    [KUBE_PLUGIN_DEFAULT_INGRESS_CLASS] = {"DefaultIngressClass", admit_ingress_class, NULL},
    [KUBE_PLUGIN_TOPOLOGY_LABELS] = {"PodTopologyLabels", admit_topology, NULL},
    [KUBE_PLUGIN_RESOURCE_QUOTA] = {"ResourceQuota", NULL, NULL}, /* quota.h */
    [KUBE_PLUGIN_NODE_FEATURES] = {"NodeDeclaredFeatureValidator", NULL, admit_node_features},
    [KUBE_PLUGIN_POD_RESIZE] = {"PodResizeValidator", NULL, admit_resize_fits},
    /* The API server runs these: kube/api/api_certificate.c, api_signers.c and kube/api/hooks. */
    [KUBE_PLUGIN_CERTIFICATE_APPROVAL] = {"CertificateApproval", NULL, NULL},
    [KUBE_PLUGIN_CERTIFICATE_SIGNING] = {"CertificateSigning", NULL, NULL},
    [KUBE_PLUGIN_BUNDLE_ATTEST] = {"ClusterTrustBundleAttest", NULL, NULL},
    [KUBE_PLUGIN_CERTIFICATE_SUBJECT] = {"CertificateSubjectRestriction", NULL, NULL},
    [KUBE_PLUGIN_MUTATING_POLICY] = {"MutatingAdmissionPolicy", NULL, NULL},
    [KUBE_PLUGIN_MUTATING_WEBHOOK] = {"MutatingAdmissionWebhook", NULL, NULL},
    [KUBE_PLUGIN_VALIDATING_POLICY] = {"ValidatingAdmissionPolicy", NULL, NULL},
    [KUBE_PLUGIN_VALIDATING_WEBHOOK] = {"ValidatingAdmissionWebhook", NULL, NULL},
    /* Off by default. */
    [KUBE_PLUGIN_ALWAYS_ADMIT] = {"AlwaysAdmit", NULL, NULL},
    [KUBE_PLUGIN_NAMESPACE_EXISTS] = {"NamespaceExists", NULL, admit_namespace_exists},
    [KUBE_PLUGIN_ANTI_AFFINITY] = {"LimitPodHardAntiAffinityTopology", NULL, admit_anti_affinity},
    [KUBE_PLUGIN_ALWAYS_PULL] = {"AlwaysPullImages", admit_pull_mutate, admit_pull_validate},
    [KUBE_PLUGIN_NODE_SELECTOR] = {"PodNodeSelector", admit_selector_mutate,
                                   admit_selector_validate},
    [KUBE_PLUGIN_TOLERATION_RESTRICTION] = {"PodTolerationRestriction", admit_restriction_mutate,
                                            admit_restriction_validate},
    [KUBE_PLUGIN_EXTENDED_TOLERATION] = {"ExtendedResourceToleration", admit_extended, NULL},
    [KUBE_PLUGIN_DENY_EXTERNAL_IPS] = {"DenyServiceExternalIPs", NULL, admit_external_ips},
    [KUBE_PLUGIN_ALWAYS_DENY] = {"AlwaysDeny", admit_deny, NULL},
    /* These wait for others or need a clock: kube/api/api_plugins.h. */
    [KUBE_PLUGIN_NAMESPACE_PROVISION] = {"NamespaceAutoProvision", NULL, NULL},
    [KUBE_PLUGIN_IMAGE_POLICY] = {"ImagePolicyWebhook", NULL, NULL},
    [KUBE_PLUGIN_EVENT_RATE] = {"EventRateLimit", NULL, NULL},
    [KUBE_PLUGIN_OWNER_PERMISSION] = {"OwnerReferencesPermissionEnforcement", NULL, NULL},
};

/* --- which ------------------------------------------------------------------------------------ */

const char *kube_plugin_name(enum kube_plugin plugin)
{
    kvs_assert(plugin < KUBE_PLUGIN_COUNT);
    return plugins[plugin].name;
}

/* Upstream's plugins for APIs that are not served, which would have nothing to do. */
#define IDLE_PLUGINS "JobValidation,PodGroupProtection,PodGroupWorkloadExists"

static int plugin_refuse(struct kvs_view name, const char *why, struct kvs_error *error)
{
    error->code = KVS_E_INVALID;
    (void)snprintf(error->msg, sizeof error->msg, "admission plugin \"%.*s\" %s", (int)name.len,
                   (const char *)name.data, why);
    return KVS_E_INVALID;
}

static int plugin_set(struct kvs_view name, bool on, uint64_t *enabled, struct kvs_error *error)
{
    for (unsigned i = 0; i < KUBE_PLUGIN_COUNT; i++) {
        if (view_equal_str(name, plugins[i].name)) {
            *enabled = on ? *enabled | KUBE_PLUGIN_BIT(i) : *enabled & ~KUBE_PLUGIN_BIT(i);
            return 0;
        }
    }
    if (view_is_listed(name, IDLE_PLUGINS)) {
        return 0;
    }
    return plugin_refuse(name, "is unknown", error);
}

static int plugins_set(const char *names, bool on, uint64_t *enabled, struct kvs_error *error)
{
    struct kvs_view name;
    int err = 0;

    while (err == 0 && view_next_item(&names, &name)) {
        err = name.len == 0 ? 0 : plugin_set(name, on, enabled, error);
    }
    return err;
}

int kube_plugins_disable(const char *names, uint64_t *enabled, struct kvs_error *error)
{
    return plugins_set(names, false, enabled, error);
}

int kube_plugins_enable(const char *names, uint64_t *enabled, struct kvs_error *error)
{
    return plugins_set(names, true, enabled, error);
}

/* --- the chain -------------------------------------------------------------------------------- */

static void admit_begin(struct kube_admission *a)
{
    kvs_assert(a->operation < KUBE_OPERATION_COUNT);
    kvs_assert((a->object != NULL) == (a->operation != KUBE_OPERATION_DELETE));
    a->edit = (struct kube_edit){.doc = a->doc};
    a->err = 0;
}

static int admit_end(const struct kube_admission *a)
{
    return a->edit.failed ? KVS_E_NOMEM : a->err;
}

static bool admit_goes_on(const struct kube_admission *a)
{
    return a->err == 0 && !a->edit.failed;
}

int kube_admission_mutate(struct kube_admission *a)
{
    const struct kube_resource *r = a->route->resource;

    admit_begin(a);
    if (a->operation == KUBE_OPERATION_CREATE && r->custom != NULL &&
        (r->verbs & KUBE_VERB_CREATE) == 0) {
        admit_forbid(a, "create not allowed while custom resource definition is terminating");
    }
    for (unsigned i = 0; i < KUBE_PLUGIN_COUNT && admit_goes_on(a); i++) {
        if (plugins[i].mutate != NULL && (a->plugins & KUBE_PLUGIN_BIT(i)) != 0) {
            plugins[i].mutate(a);
        }
    }
    if (admit_goes_on(a)) {
        admit_requester(a);
    }
    return admit_end(a);
}

int kube_admission_validate(struct kube_admission *a)
{
    admit_begin(a);
    admit_privileged(a);
    admit_device_admin(a);
    for (unsigned i = 0; i < KUBE_PLUGIN_COUNT && admit_goes_on(a); i++) {
        if (plugins[i].validate != NULL && (a->plugins & KUBE_PLUGIN_BIT(i)) != 0) {
            plugins[i].validate(a);
        }
    }
    return admit_end(a);
}
