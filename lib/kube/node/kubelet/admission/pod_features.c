#include "kube/node/kubelet/admission/pod_features.h"

#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/containers.h"

/* True if `path`, which goes through lists, leads to `text`, or with NULL to any value. */
static bool /* NOLINTNEXTLINE(misc-no-recursion): the path limits the depth */
has(yyjson_mut_val *object, const char *path, const char *text)
{
    size_t len = strcspn(path, ".");
    yyjson_mut_val *value = kube_json_get_view(object, view_make(path, len));

    if (path[len] == '\0') {
        return text != NULL ? yyjson_mut_equals_str(value, text)
                            : kube_json_is_set(value) && !yyjson_mut_equals_str(value, "");
    }
    JSON_EACH(item, value) {
        if (has(item, path + len + 1, text)) {
            return true;
        }
    }
    return yyjson_mut_is_obj(value) && has(value, path + len + 1, text);
}

/* A path that does not start with "spec." is in any container. */
static bool pod_has(yyjson_mut_val *pod, const char *path, const char *text)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *container;
    bool found = has(pod, path, text);

    while (!found && (container = kubelet_containers_next(&all)) != NULL) {
        found = has(container, path, text);
    }
    return found;
}

enum kube_gate kubelet_missing_feature(const struct kube_gates *gates, yyjson_mut_val *pod)
{
    static const struct {
        enum kube_gate gate;
        const char *path;
        const char *text;
    } uses[] = {
        {KUBE_GATE_ContainerRestartRules, "spec.containers.restartPolicy", NULL},
        {KUBE_GATE_ContainerRestartRules, "restartPolicy", "Never"},
        {KUBE_GATE_ContainerRestartRules, "restartPolicy", "OnFailure"},
        {KUBE_GATE_ContainerRestartRules, "restartPolicyRules.action", NULL},
        {KUBE_GATE_RestartAllContainersOnContainerExits, "restartPolicyRules.action",
         "RestartAllContainers"},
        {KUBE_GATE_EnvFiles, "env.valueFrom.fileKeyRef", NULL},
        {KUBE_GATE_HostnameOverride, "spec.hostnameOverride", NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(uses); i++) {
        if (!kube_gates_is_on(gates, uses[i].gate) && pod_has(pod, uses[i].path, uses[i].text)) {
            return uses[i].gate;
        }
    }
    return KUBE_GATE_NONE;
}

void kubelet_write_features(const struct kube_gates *gates, struct buf *to)
{ /* The API requires them sorted. */
    static const enum kube_gate declared[] = {KUBE_GATE_InPlacePodLevelResourcesVerticalScaling,
                                              KUBE_GATE_InPlacePodVerticalScalingInitContainers,
                                              KUBE_GATE_RestartAllContainersOnContainerExits};
    size_t n = 0;

    buf_append_str(to, "\"declaredFeatures\":");
    for (size_t i = 0; i < ARRAY_LEN(declared); i++) {
        if (kube_gates_is_on(gates, KUBE_GATE_NodeDeclaredFeatures) &&
            kube_gates_is_on(gates, declared[i])) {
            buf_printf(to, "%s\"%s\"", n++ == 0 ? "[" : ",", kube_gate_name(declared[i]));
        }
    }
    buf_append_str(to, n > 0 ? "]," : "null,");
}

const char *kubelet_api_reference(yyjson_mut_val *pod)
{
    static const char *const paths[] = {
        "spec.serviceAccountName",
        "spec.imagePullSecrets.name",
        "spec.resourceClaims.name",
        "spec.volumes.configMap",
        "spec.volumes.secret",
        "spec.volumes.csi",
        "spec.volumes.persistentVolumeClaim",
        "spec.volumes.ephemeral",
        "spec.volumes.projected.sources.configMap",
        "spec.volumes.projected.sources.secret",
        "spec.volumes.projected.sources.serviceAccountToken",
        "spec.volumes.projected.sources.clusterTrustBundle",
        "spec.volumes.projected.sources.podCertificate",
        "env.valueFrom.configMapKeyRef",
        "env.valueFrom.secretKeyRef",
        "envFrom.configMapRef",
        "envFrom.secretRef",
    };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (pod_has(pod, paths[i], NULL)) {
            return paths[i];
        }
    }
    return NULL;
}
