/* Deletes CertificateSigningRequests an hour after a decision, or after a day without one. The
 * signer of an approved request has a day, too. */
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { DECIDED_S = 3600, PENDING_S = 24 * 3600 };

/* When to delete the request: counted from its last decision, or else from its creation. */
static int64_t request_due(yyjson_mut_val *object)
{
    static const char *const decisions[] = {"Approved", "Denied", "Failed"};
    yyjson_mut_val *status = kube_json_get(object, "status");
    bool awaits_signer = condition_find(status, "Approved") != NULL &&
                         condition_find(status, "Failed") == NULL &&
                         kube_json_get_str(status, "certificate").len == 0;
    int64_t decided_s = 0;

    JSON_EACH(condition, kube_json_get(status, "conditions")) {
        int64_t at_s = kube_json_get_time(condition, "lastUpdateTime");

        for (size_t i = 0; i < ARRAY_LEN(decisions); i++) {
            if (kube_json_is(condition, "type", decisions[i]) && at_s > decided_s) {
                decided_s = at_s;
            }
        }
    }
    return decided_s > 0
               ? decided_s + (awaits_signer ? PENDING_S : DECIDED_S)
               : kube_json_get_time(kube_json_get(object, "metadata"), "creationTimestamp") +
                     PENDING_S;
}

static void cleaner_sync(struct control_sync *s, struct kvs_view name)
{
    yyjson_mut_val *object = control_get(s, "certificatesigningrequests", view_make("", 0), name);
    int64_t due_s;

    if (object == NULL || kube_meta_is_deleting(object)) {
        return;
    }
    due_s = request_due(object);
    if (due_s > sync_now_s(s)) {
        sync_again_at(s, due_s);
    } else {
        (void)control_delete(s, "certificatesigningrequests", view_make("", 0), name,
                             kube_meta_uid(object), -1, NULL);
    }
}

static const struct control_watch cleaner_watches[] = {
    {"certificatesigningrequests", control_map_self},
    {NULL, NULL},
};

const struct controller controller_certificate_cleaner = {
    .name = "certificatesigningrequest-cleaner-controller",
    .watches = cleaner_watches,
    .sync = cleaner_sync,
};
