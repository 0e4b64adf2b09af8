#include "unserved_versions.h"

#include <err.h>

#include "base/error.h"
#include "base/view.h"
#include "kube/object/schema/resource.h"

#define POLICIES                                                                                   \
    "mutatingadmissionpolicies,mutatingadmissionpolicybindings,validatingadmissionpolicies,"       \
    "validatingadmissionpolicybindings"
#define CLAIMS "deviceclasses,resourceclaims,resourceclaimtemplates,resourceslices"
#define FLOWS  "flowschemas,prioritylevelconfigurations"
#define ROLES  "clusterrolebindings,clusterroles,rolebindings,roles"

/* The resources are those of the typed clients in client-go 0.36. Where a version has been used
 * again for new resources, those that Kubernetes had removed from it before are left out. */
static const struct version {
    const char *name;
    const char *resources;
} versions[] = {
    {"admissionregistration.k8s.io/v1alpha1", POLICIES},
    {"admissionregistration.k8s.io/v1beta1", POLICIES},
    {"apiextensions.k8s.io/v1beta1", "customresourcedefinitions"},
    {"apiregistration.k8s.io/v1beta1", "apiservices"},
    {"apps/v1beta1", "controllerrevisions,deployments,statefulsets"},
    {"apps/v1beta2", "controllerrevisions,daemonsets,deployments,replicasets,statefulsets"},
    {"authentication.k8s.io/v1alpha1", "selfsubjectreviews"},
    {"authentication.k8s.io/v1beta1", "selfsubjectreviews,tokenreviews"},
    {"authorization.k8s.io/v1beta1", "localsubjectaccessreviews,selfsubjectaccessreviews,"
                                     "selfsubjectrulesreviews,subjectaccessreviews"},
    {"autoscaling/v2beta1", "horizontalpodautoscalers"},
    {"autoscaling/v2beta2", "horizontalpodautoscalers"},
    {"batch/v1beta1", "cronjobs"},
    {"certificates.k8s.io/v1alpha1", "clustertrustbundles,podcertificaterequests"},
    {"certificates.k8s.io/v1beta1", "clustertrustbundles,podcertificaterequests"},
    {"coordination.k8s.io/v1alpha2", "leasecandidates"},
    {"coordination.k8s.io/v1beta1", "leasecandidates"},
    {"discovery.k8s.io/v1beta1", "endpointslices"},
    {"events.k8s.io/v1beta1", "events"},
    {"flowcontrol.apiserver.k8s.io/v1beta1", FLOWS},
    {"flowcontrol.apiserver.k8s.io/v1beta2", FLOWS},
    {"flowcontrol.apiserver.k8s.io/v1beta3", FLOWS},
    {"networking.k8s.io/v1beta1", "ipaddresses,servicecidrs"},
    {"node.k8s.io/v1alpha1", "runtimeclasses"},
    {"node.k8s.io/v1beta1", "runtimeclasses"},
    {"policy/v1beta1", "poddisruptionbudgets"},
    {"rbac.authorization.k8s.io/v1alpha1", ROLES},
    {"rbac.authorization.k8s.io/v1beta1", ROLES},
    {"resource.k8s.io/v1alpha3", "devicetaintrules,resourcepoolstatusrequests"},
    {"resource.k8s.io/v1beta1", CLAIMS},
    {"resource.k8s.io/v1beta2", CLAIMS ",devicetaintrules"},
    {"scheduling.k8s.io/v1alpha2", "podgroups,workloads"},
    {"scheduling.k8s.io/v1beta1", "priorityclasses"},
    {"storage.k8s.io/v1alpha1", "volumeattributesclasses"},
    {"storage.k8s.io/v1beta1", "volumeattributesclasses"},
    {"storagemigration.k8s.io/v1alpha1", "storageversionmigrations"},
    {"storagemigration.k8s.io/v1beta1", "storageversionmigrations"},
};

static const struct version *version_find(const char *key)
{
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        size_t len = strlen(versions[i].name);

        if (strncmp(key, versions[i].name, len) == 0 && (key[len] == '\0' || key[len] == '/')) {
            return &versions[i];
        }
    }
    return NULL;
}

bool unserved_version_is_known(const char *key)
{
    return version_find(key) != NULL;
}

/* v2beta1 became v2. NULL if that has no such resource. */
static const struct kube_resource *stable_resource(const struct version *v, struct kvs_view plural)
{
    const char *slash = strchr(v->name, '/');

    return kube_resource_find(view_between(v->name, slash), view_make(slash + 1, strlen("v1")),
                              plural);
}

static int refuse(struct kvs_error *error, const char *key, struct kvs_view plural)
{
    return error_set(error, KVS_E_INVALID,
                     "invalid --runtime-config \"%s\": this API is not supported, and no stable "
                     "version serves %.*s",
                     key, PRINT_VIEW(plural));
}

int unserved_version_enable(const char *key,
                            const struct kube_gates *gates,
                            const bool *hidden,
                            struct kvs_error *error)
{
    const struct version *v = version_find(key);
    const char *named = key + strlen(v->name);
    const char *list = *named == '/' ? named + 1 : v->resources;
    const struct kube_resource *served = NULL;
    struct kvs_view plural = view_str(list);

    while (view_next_item(&list, &plural)) {
        const struct kube_resource *r = stable_resource(v, plural);

        if (r != NULL && !kube_gates_is_on(gates, r->gate)) {
            continue; /* Kubernetes would not serve it either */
        }
        if (r == NULL || !kube_resource_is_enabled(r, gates) || hidden[kube_resource_index(r)]) {
            return refuse(error, key, plural);
        }
        served = r;
    }
    if (served == NULL) {
        return refuse(error, key, plural);
    }
    warnx("warning: --runtime-config %s: this version is not served; its resources are in %s/%s",
          key, served->group, served->version);
    return 0;
}
