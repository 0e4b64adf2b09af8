/* Deletes PodCertificateRequests after 15 minutes. A kubelet that still waits asks again. */
#include "kube/control/controllers/identity/signers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

#define REQUESTS "podcertificaterequests"

enum { KEPT_S = 15 * 60 };

static void request_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *object;
    int64_t due_s;

    control_split_key(key, &namespace, &name);
    object = control_get(s, REQUESTS, namespace, name);
    if (object == NULL || kube_meta_is_deleting(object)) {
        return;
    }
    due_s = kube_json_get_time(kube_meta_get(object), "creationTimestamp") + KEPT_S;
    if (due_s > sync_now_s(s)) {
        sync_again_at(s, due_s);
    } else {
        (void)control_delete(s, REQUESTS, namespace, name, kube_meta_uid(object), -1, NULL);
    }
}

static const struct control_watch request_watches[] = {
    {REQUESTS, control_map_self},
    {NULL, NULL},
};

const struct controller controller_pod_certificate_cleaner = {
    .name = "podcertificaterequest-cleaner-controller",
    .watches = request_watches,
    .sync = request_sync,
};
