#include "kube/control/controllers/storage/pod_claims.h"

#include <stdio.h>
#include <string.h>

#include "base/rcbuf.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"

bool pod_may_have_claims(const struct kube_item *pod)
{
    struct kvs_view json = kube_item_json(pod);

    return view_contains(json, "\"persistentVolumeClaim\"") || view_contains(json, "\"ephemeral\"");
}

bool pod_has_ended(const struct kube_item *pod)
{
    struct kvs_view phase = {NULL, 0};

    (void)kube_item_field(pod, VIEW_LITERAL("status.phase"), &phase);
    return view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed");
}

/* The claim of an ephemeral volume is named after the pod and the volume. */
static bool volume_claim(yyjson_mut_val *volume, struct kvs_view pod, char *ret_name, size_t size)
{
    struct kvs_view claim =
        kube_json_get_str(kube_json_get(volume, "persistentVolumeClaim"), "claimName");
    struct kvs_view name = kube_json_get_str(volume, "name");
    int len = 0;

    if (claim.len > 0) {
        len = snprintf(ret_name, size, "%.*s", (int)claim.len, (const char *)claim.data);
    } else if (kube_json_is_set(kube_json_get(volume, "ephemeral"))) {
        len = snprintf(ret_name, size, "%.*s-%.*s", (int)pod.len, (const char *)pod.data,
                       (int)name.len, (const char *)name.data);
    }
    return len > 0 && (size_t)len < size;
}

void pod_each_claim(struct control_sync *s, yyjson_mut_val *pod, pod_claim_fn *fn, void *ctx)
{
    yyjson_mut_val *volumes = kube_json_get(kube_json_get(pod, "spec"), "volumes");
    char name[256];

    JSON_EACH(volume, volumes) {
        if (volume_claim(volume, kube_meta_name(pod), name, sizeof name)) {
            fn(s, view_str(name), ctx);
        }
    }
}

struct naming {
    struct kvs_view claim;
    bool found;
};

static void compare_claim(struct control_sync *s, struct kvs_view claim, void *ctx)
{
    struct naming *n = ctx;

    (void)s;
    n->found = n->found || view_equal(claim, n->claim);
}

bool pod_names_claim(struct control_sync *s, const struct kube_item *pod, struct kvs_view claim)
{
    struct naming n = {.claim = claim};

    if (pod_may_have_claims(pod)) {
        pod_each_claim(s, control_read(s, pod), compare_claim, &n);
    }
    return n.found;
}
