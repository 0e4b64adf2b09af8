/* PodTopologyLabels: a pod gets its node's zone and region as labels, for the downward API. */
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"

static void copy_topology(struct kube_admission *a, struct kvs_view name, yyjson_mut_val *to)
{
    const struct kube_item *node =
        name.len > 0 && kube_gates_is_on(a->gates, KUBE_GATE_PodTopologyLabelsAdmission)
            ? admit_get(a, KUBE_RES_NODE, view_str(""), name)
            : NULL;

    for (size_t i = 0; node != NULL && i < node->n_labels; i++) {
        const struct kube_label *label = &node->labels[i];

        if ((view_equal_str(label->key, "topology.kubernetes.io/zone") ||
             view_equal_str(label->key, "topology.kubernetes.io/region")) &&
            kube_meta_set_label(a->doc, to, label->key, &label->value) != 0) {
            a->edit.failed = true;
        }
    }
}

void admit_topology(struct kube_admission *a)
{
    if (a->operation == KUBE_OPERATION_CREATE && admit_is(a, KUBE_RES_POD)) {
        copy_topology(a, kube_json_get_str(kube_json_get(a->object, "spec"), "nodeName"),
                      a->object);
    }
}

int kube_admission_label_binding(struct kube_admission *a, yyjson_mut_val *binding)
{
    yyjson_mut_val *target = kube_json_get(binding, "target");

    if ((a->plugins & 1u << KUBE_PLUGIN_TOPOLOGY_LABELS) != 0 &&
        kube_json_is(target, "kind", "Node")) {
        copy_topology(a, kube_json_get_str(target, "name"), binding);
    }
    return a->edit.failed ? KVS_E_NOMEM : 0;
}
