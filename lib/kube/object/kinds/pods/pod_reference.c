#include "kube/object/kinds/pods/pod_reference.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"

/* Paths are field names joined by dots; "[]" stands for every item of a list. */
struct reference_path {
    enum pod_reference kind;
    const char *path;
};

static const struct reference_path spec_paths[] = {
    {POD_SECRET, "imagePullSecrets.[].name"},
    {POD_SECRET, "volumes.[].secret.secretName"},
    {POD_SECRET, "volumes.[].projected.sources.[].secret.name"},
    {POD_SECRET, "volumes.[].azureFile.secretName"},
    {POD_SECRET, "volumes.[].cephfs.secretRef.name"},
    {POD_SECRET, "volumes.[].cinder.secretRef.name"},
    {POD_SECRET, "volumes.[].csi.nodePublishSecretRef.name"},
    {POD_SECRET, "volumes.[].flexVolume.secretRef.name"},
    {POD_SECRET, "volumes.[].iscsi.secretRef.name"},
    {POD_SECRET, "volumes.[].rbd.secretRef.name"},
    {POD_SECRET, "volumes.[].scaleIO.secretRef.name"},
    {POD_SECRET, "volumes.[].storageos.secretRef.name"},
    {POD_CONFIG_MAP, "volumes.[].configMap.name"},
    {POD_CONFIG_MAP, "volumes.[].projected.sources.[].configMap.name"},
    {POD_TRUST_BUNDLE, "volumes.[].projected.sources.[].clusterTrustBundle.name"},
    {POD_TRUST_BUNDLE, "volumes.[].projected.sources.[].clusterTrustBundle.signerName"},
    {POD_SIGNER, "volumes.[].projected.sources.[].podCertificate.signerName"},
    {POD_CLAIM, "volumes.[].persistentVolumeClaim.claimName"},
    {POD_RESOURCE_CLAIM, "resourceClaims.[].resourceClaimName"},
    {POD_RESOURCE_CLAIM, "resourceClaims.[].resourceClaimTemplateName"},
    {POD_SERVICE_ACCOUNT, "serviceAccountName"},
};

/* Below each of the pod's lists of containers. */
static const struct reference_path container_paths[] = {
    {POD_SECRET, "[].env.[].valueFrom.secretKeyRef.name"},
    {POD_SECRET, "[].envFrom.[].secretRef.name"},
    {POD_CONFIG_MAP, "[].env.[].valueFrom.configMapKeyRef.name"},
    {POD_CONFIG_MAP, "[].envFrom.[].configMapRef.name"},
};

/* `name` NULL: any name that is not empty. */
static bool path_has(yyjson_mut_val *value, const char *path, const struct kvs_view *name)
{
    size_t len = strcspn(path, ".");
    const char *rest = path + len + (path[len] == '.');

    if (value == NULL) {
        return false;
    }
    if (len == 0) {
        struct kvs_view text = kube_json_str(value);

        return text.len > 0 && (name == NULL || view_equal(text, *name));
    }
    if (path[0] != '[') {
        return path_has(kube_json_get_view(value, view_make(path, len)), rest, name);
    }
    JSON_EACH(item, value) {
        if (path_has(item, rest, name)) {
            return true;
        }
    }
    return false;
}

/* The claim of a generic ephemeral volume is called POD-VOLUME. */
static bool is_ephemeral_claim(struct kvs_view claim, struct kvs_view pod, struct kvs_view volume)
{
    const char *text = claim.data;

    return claim.len == pod.len + 1 + volume.len && text[pod.len] == '-' &&
           view_equal(view_make(text, pod.len), pod) &&
           view_equal(view_make(text + pod.len + 1, volume.len), volume);
}

static bool has_ephemeral_claim(yyjson_mut_val *pod, const struct kvs_view *name)
{
    JSON_EACH(volume, kube_json_get(kube_json_get(pod, "spec"), "volumes")) {
        if (kube_json_is_set(kube_json_get(volume, "ephemeral")) &&
            (name == NULL ||
             is_ephemeral_claim(*name, kube_meta_name(pod), kube_json_get_str(volume, "name")))) {
            return true;
        }
    }
    return false;
}

static bool pod_has(yyjson_mut_val *pod, enum pod_reference kind, const struct kvs_view *name)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    yyjson_mut_val *spec = kube_json_get(pod, "spec");

    for (size_t i = 0; i < ARRAY_LEN(spec_paths); i++) {
        if (spec_paths[i].kind == kind && path_has(spec, spec_paths[i].path, name)) {
            return true;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(container_paths); i++) {
        for (size_t k = 0; container_paths[i].kind == kind && k < ARRAY_LEN(lists); k++) {
            if (path_has(kube_json_get(spec, lists[k]), container_paths[i].path, name)) {
                return true;
            }
        }
    }
    return kind == POD_CLAIM && has_ephemeral_claim(pod, name);
}

bool pod_refers_to(yyjson_mut_val *pod, enum pod_reference kind, struct kvs_view name)
{
    return kind == POD_RESOURCE_CLAIM ? kube_claim_is_used_by(name, pod)
                                      : pod_has(pod, kind, &name);
}

bool pod_refers_to_any(yyjson_mut_val *pod, enum pod_reference kind)
{
    return pod_has(pod, kind, NULL);
}

bool volume_mount_needs_secret(yyjson_mut_val *volume,
                               struct kvs_view namespace,
                               struct kvs_view name)
{
    static const struct {
        const char *source;
        const char *reference;  /* NULL: secretName and secretNamespace of the source itself */
        bool defaults_to_claim; /* without a namespace, it is in that of the claim */
    } references[] = {
        {"azureFile", NULL, true},
        {"cephfs", "secretRef", true},
        {"cinder", "secretRef", false},
        {"csi", "nodeExpandSecretRef", false},
        {"csi", "nodePublishSecretRef", false},
        {"csi", "nodeStageSecretRef", false},
        {"flexVolume", "secretRef", true},
        {"iscsi", "secretRef", true},
        {"rbd", "secretRef", true},
        {"scaleIO", "secretRef", true},
        {"storageos", "secretRef", false},
    };
    yyjson_mut_val *spec = kube_json_get(volume, "spec");

    for (size_t i = 0; name.len > 0 && i < ARRAY_LEN(references); i++) {
        yyjson_mut_val *source = kube_json_get(spec, references[i].source);
        bool is_inline = references[i].reference == NULL;
        yyjson_mut_val *ref = is_inline ? source : kube_json_get(source, references[i].reference);
        struct kvs_view in = kube_json_get_str(ref, is_inline ? "secretNamespace" : "namespace");

        if (in.len == 0 && references[i].defaults_to_claim) {
            in = kube_json_get_str(kube_json_get(spec, "claimRef"), "namespace");
        }
        if (view_equal(kube_json_get_str(ref, is_inline ? "secretName" : "name"), name) &&
            view_equal(in, namespace)) {
            return true;
        }
    }
    return false;
}
