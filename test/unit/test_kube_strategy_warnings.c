/* What clients are told about objects that are valid, but deprecated or without effect. Texts are
 * those of Kubernetes 1.32. */
#include "kube/object/kinds/strategy.h"

#include "kube_refused.h"

#define CLASS            "storage.k8s.io/v1/storageclasses"
#define INGRESS          "networking.k8s.io/v1/ingresses"
#define SLICE            "discovery.k8s.io/v1/endpointslices"
#define RUNTIME          "node.k8s.io/v1/runtimeclasses"
#define NOTE(key, value) "'metadata':{'annotations':{'" key "':'" value "'}}"

/* `expected`: each text with a line end. */
static const struct sample warnings[] = {
    {"v1/services", "{'spec':{'clusterIP':'10.0.0.1','clusterIPs':['10.0.0.1']}}", NULL, ""},
    {"v1/services", "{" NOTE("service.kubernetes.io/topology-aware-hints", "auto") ",'spec':{}}",
     NULL,
     "annotation service.kubernetes.io/topology-aware-hints is deprecated, please use "
     "service.kubernetes.io/topology-mode instead\n"},
    {"v1/services", "{'spec':{'externalIPs':['010.0.0.1','FD00::1']}}", NULL,
     "spec.externalIPs[0]: IP address was accepted, but will be invalid in a future Kubernetes "
     "release: ParseAddr(\"010.0.0.1\"): IPv4 field has octet with leading "
     "zero\nspec.externalIPs[1]: IPv6 address \"FD00::1\" is not in RFC 5952 canonical format "
     "(\"fd00::1\"), which may cause controller apply-loops\n"},
    {"v1/services",
     "{'spec':{'type':'LoadBalancer','loadBalancerIP':'FD00::1','loadBalancerSourceRanges':["
     "'010.0.0.0/8','FD00::/8','10.0.0.0/8']}}",
     NULL,
     "spec.loadBalancerSourceRanges[0]: IP prefix was accepted, but will be invalid in a future "
     "Kubernetes release: netip.ParsePrefix(\"010.0.0.0/8\"): ParseAddr(\"010.0.0.0\"): IPv4 field "
     "has octet with leading zero\nspec.loadBalancerSourceRanges[1]: IPv6 prefix \"FD00::/8\" is "
     "not in RFC 5952 canonical format (\"fd00::/8\"), which may cause controller "
     "apply-loops\nspec.loadBalancerIP: IPv6 address \"FD00::1\" is not in RFC 5952 canonical "
     "format (\"fd00::1\"), which may cause controller apply-loops\n"},
    {"v1/services", "{'spec':{'externalName':'a.b'}}", NULL,
     "spec.externalName is ignored when spec.type is not \"ExternalName\"\n"},
    {"v1/services",
     "{'spec':{'type':'ExternalName','externalName':'a.b','externalIPs':['10.0.0.1']}}", NULL,
     "spec.externalIPs is ignored when spec.type is \"ExternalName\"\n"},
    {INGRESS, "{" NOTE("kubernetes.io/ingress.class", "a") "}", NULL,
     "annotation \"kubernetes.io/ingress.class\" is deprecated, please use 'spec.ingressClassName' "
     "instead\n"},
    {INGRESS, "{" NOTE("kubernetes.io/ingress.class", "a") "}",
     "{" NOTE("kubernetes.io/ingress.class", "a") "}", ""},
    {SLICE, "{'addressType':'FQDN'}", NULL, "spec.addressType: FQDN endpoints are deprecated\n"},
    {SLICE, "{'addressType':'FQDN'}", "{'addressType':'FQDN'}", ""},
    {"v1/persistentvolumes",
     "{" NOTE(
         "volume.beta.kubernetes.io/storage-class",
         "a") ",'spec':{"
              "'persistentVolumeReclaimPolicy':'Recycle','cephfs':{},'nodeAffinity':{'required':{"
              "'nodeSelectorTerms':[{'matchExpressions':[{'key':'beta.kubernetes.io/"
              "os','operator':'Exists'}"
              "]}]}}}}",
     NULL,
     "metadata.annotations[volume.beta.kubernetes.io/storage-class]: deprecated since v1.8; use "
     "\"storageClassName\" attribute instead\nspec.persistentVolumeReclaimPolicy: The Recycle "
     "reclaim policy is deprecated. Instead, the recommended approach is to use dynamic "
     "provisioning.\nspec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].key: "
     "beta.kubernetes.io/os is deprecated since v1.14; use \"kubernetes.io/os\" "
     "instead\nspec.cephfs: deprecated in v1.28, non-functional in v1.31+\n"},
    {"v1/persistentvolumeclaims", "{'spec':{'resources':{'requests':{'storage':'1500m'}}}}", NULL,
     "spec.resources.requests[storage]: fractional byte value \"1500m\" is invalid, must be an "
     "integer\n"},
    {CLASS,
     "{'provisioner':'a','allowedTopologies':[{'matchLabelExpressions':[{'key':"
     "'failure-domain.beta.kubernetes.io/zone','values':['a']}]}]}",
     NULL,
     "allowedTopologies[0].matchLabelExpressions[0].key: deprecated since v1.17; use "
     "\"topology.kubernetes.io/zone\" instead\n"},
    {"v1/nodes", "{'spec':{'externalID':'a','configSource':{}}}", NULL,
     "spec.configSource: the feature is removed\nspec.externalID: this field is deprecated, and is "
     "unused by Kubernetes\n"},
    {RUNTIME, "{'handler':'a','scheduling':{'nodeSelector':{'beta.kubernetes.io/arch':'amd64'}}}",
     NULL, "scheduling.nodeSelector: deprecated since v1.14; use \"kubernetes.io/arch\" instead\n"},
    {"v1/serviceaccounts", "{" NOTE("kubernetes.io/enforce-mountable-secrets", "true") "}", NULL,
     "metadata.annotations[kubernetes.io/enforce-mountable-secrets]: deprecated in v1.32+; prefer "
     "separate namespaces to isolate access to mounted secrets\n"},
};

static bool check_warnings(const struct sample *s)
{
    const struct kube_gates gates = {.minor = 32};
    struct kube_change change = {.resource = resource_of(s->resource),
                                 .gates = &gates,
                                 .doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *object;
    BUF(got);
    bool right;

    assert_non_null(change.doc);
    object = object_of(&change, s->object, false);
    if (s->old != NULL) {
        change.old = object_of(&change, s->old, false);
    }
    kube_strategy_warn(&change, object, &got);
    for (size_t i = 0; i < got.len; i++) {
        got.data[i] = got.data[i] == 0 ? '\n' : got.data[i];
    }
    buf_append_u8(&got, 0);
    right = strcmp((const char *)got.data, s->expected) == 0;
    if (!right) {
        print_error("%s %s:\n%s\nnot\n%s\n", s->resource, s->object, got.data, s->expected);
    }
    yyjson_mut_doc_free(change.doc);
    return right;
}

TEST(test_warnings)
{
    size_t n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(warnings); i++) {
        n_wrong += !check_warnings(&warnings[i]);
    }
    assert_int_equal(n_wrong, 0);
}
