#include "kube/object/volume/attributes.h"

size_t volume_attributes_classes(yyjson_mut_val *object,
                                 struct kvs_view ret_names[VOLUME_ATTRIBUTES_MAX])
{
    yyjson_mut_val *status = kube_json_get(object, "status");
    const struct kvs_view all[VOLUME_ATTRIBUTES_MAX] = {
        kube_json_get_str(kube_json_get(object, "spec"), "volumeAttributesClassName"),
        kube_json_get_str(status, "currentVolumeAttributesClassName"),
        kube_json_get_str(kube_json_get(status, "modifyVolumeStatus"),
                          "targetVolumeAttributesClassName")};
    size_t n = 0;

    for (size_t i = 0; i < VOLUME_ATTRIBUTES_MAX; i++) {
        if (all[i].len > 0) {
            ret_names[n++] = all[i];
        }
    }
    return n;
}
