/* Jobs that have ended go after spec.ttlSecondsAfterFinished, with their pods. */
#include "kube/control/controllers/controllers.h"

#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

static yyjson_mut_val *job_end_condition(yyjson_mut_val *job)
{
    yyjson_mut_val *status = kube_json_get(job, "status");

    return condition_find(status, condition_is(status, "Complete", "True") ? "Complete" : "Failed");
}

static void ttl_sync(struct control_sync *s, struct kvs_view key)
{
    struct kvs_view namespace;
    struct kvs_view name;
    const struct kube_item *item;
    yyjson_mut_val *job;
    yyjson_mut_val *end;
    int64_t ttl_s;
    int64_t due_s;

    control_split_key(key, &namespace, &name);
    item = control_item(s->control, "jobs", namespace, name);
    job = control_read(s, item);
    end = job_end_condition(job);
    ttl_s = kube_json_get_int(kube_json_get(job, "spec"), "ttlSecondsAfterFinished", -1);
    if (ttl_s < 0 || !kube_json_is(end, "status", "True") || kube_meta_is_deleting(job)) {
        return;
    }
    due_s = kube_json_get_time(end, "lastTransitionTime") + ttl_s;
    if (due_s > sync_now_s(s)) {
        sync_again_at(s, due_s);
    } else {
        (void)control_delete_unchanged(s, "jobs", item, "Foreground");
    }
}

static const struct control_watch ttl_watches[] = {{"jobs", control_map_self}, {NULL, NULL}};

const struct controller controller_ttl_after_finished = {
    .name = "ttl-after-finished-controller",
    .watches = ttl_watches,
    .sync = ttl_sync,
};
