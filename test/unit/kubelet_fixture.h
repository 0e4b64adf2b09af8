/* What the kubelet's decisions are tested with: objects by name, and errors as text. */
#ifndef UNIT_KUBELET_FIXTURE_H
#define UNIT_KUBELET_FIXTURE_H

#include "kube_json_text.h"

#include "kube/node/kubelet/pod/lookup.h"

/* Two objects with members by name. */
struct kubelet_objects {
    yyjson_mut_doc *doc[KUBELET_OBJECT_COUNT];
};

static inline int find_object(void *ctx,
                              enum kubelet_object kind,
                              struct kvs_view name,
                              yyjson_mut_val **ret_object,
                              struct buf *why)
{
    const struct kubelet_objects *objects = ctx;

    if (view_equal_str(name, "unread")) {
        buf_append_str(why, "timed out waiting for the condition");
        return KVS_E_AGAIN;
    }
    *ret_object = kube_json_get_view(yyjson_mut_doc_get_root(objects->doc[kind]), name);
    return 0;
}

static inline void free_objects(struct kubelet_objects *objects)
{
    yyjson_mut_doc_free(objects->doc[KUBELET_CONFIG_MAP]);
    yyjson_mut_doc_free(objects->doc[KUBELET_SECRET]);
}

#endif
