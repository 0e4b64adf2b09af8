/* Looks up the objects that a pod refers to. */
#include "kube/node/kubelet/pod/lookup.h"

#include "base/base64.h"
#include "base/view.h"
#include "kube/object/text/quote.h"

static const char *const kinds[KUBELET_OBJECT_COUNT] = {
    [KUBELET_CONFIG_MAP] = "configmap",
    [KUBELET_SECRET] = "secret",
};

int kubelet_lookup(const struct kubelet_lookup *from,
                   enum kubelet_object kind,
                   yyjson_mut_val *reference,
                   struct kvs_view name,
                   yyjson_mut_val **ret_object,
                   struct buf *why)
{
    yyjson_mut_val *object = NULL;
    int err = from->find(from->ctx, kind, name, &object, why);

    if (err != 0) {
        return err;
    }
    if (object == NULL && !kube_json_get_bool(reference, "optional")) {
        buf_printf(why, "%s ", kinds[kind]);
        kube_quote(why, name);
        buf_append_str(why, " not found");
        return KVS_E_NOT_FOUND;
    }
    *ret_object = object;
    return 0;
}

int kubelet_decode(struct arena *arena,
                   struct kvs_view base64,
                   struct kvs_view *ret_bytes,
                   struct buf *why)
{
    uint8_t *bytes = arena_alloc(arena, base64.len / 4 * 3 + 3);
    size_t len;
    size_t bad_at;

    if (!base64_decode(bytes, base64, &len, &bad_at)) {
        buf_printf(why, "illegal base64 data at input byte %zu", bad_at);
        return KVS_E_MALFORMED;
    }
    *ret_bytes = view_make(bytes, len);
    return 0;
}
