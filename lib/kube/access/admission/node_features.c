/* NodeDeclaredFeatureValidator: refuses a resize that the pod's kubelet would ignore. */
#include "kube/access/admission/admission_int.h"

static bool resources_differ(yyjson_mut_val *a, yyjson_mut_val *b)
{
    a = kube_json_get(a, "resources");
    b = kube_json_get(b, "resources");
    return a == NULL || b == NULL ? a != b : !kube_json_equal(a, b);
}

static bool resizes_init_container(yyjson_mut_val *spec, yyjson_mut_val *old)
{
    yyjson_mut_arr_iter now = yyjson_mut_arr_iter_with(kube_json_get(spec, "initContainers"));

    JSON_EACH(container, kube_json_get(old, "initContainers")) {
        if (resources_differ(container, yyjson_mut_arr_iter_next(&now)) &&
            !kube_json_is(container, "restartPolicy", "Always")) {
            return true;
        }
    }
    return false;
}

static void require(struct kube_admission *a, struct kvs_view name, enum kube_gate feature)
{
    yyjson_mut_val *status =
        kube_json_get(admit_find(a, KUBE_RES_NODE, view_str(""), name), "status");

    JSON_EACH(declared, kube_json_get(status, "declaredFeatures")) {
        if (yyjson_mut_equals_str(declared, kube_gate_name(feature))) {
            return;
        }
    }
    if (a->err == 0) {
        admit_forbid_stale(a,
                           "pod update requires features %s which are not available on node \"%s\"",
                           kube_gate_name(feature), admit_text(a, name));
    }
}

void admit_node_features(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_val *old = kube_json_get(a->old, "spec");
    struct kvs_view node = kube_json_get_str(old, "nodeName");

    if (a->route->sub != KUBE_SUB_RESIZE || node.len == 0 ||
        !kube_gates_is_on(a->gates, KUBE_GATE_NodeDeclaredFeatures)) {
        return;
    }
    if (resources_differ(spec, old)) {
        require(a, node, KUBE_GATE_InPlacePodLevelResourcesVerticalScaling);
    }
    if (resizes_init_container(spec, old)) {
        require(a, node, KUBE_GATE_InPlacePodVerticalScalingInitContainers);
    }
}
