/* A pod gets the condition DisruptionTarget just before it is evicted or preempted. If the pod is
 * not deleted after all, the condition is reset: a job's failure policy would otherwise ignore a
 * later failure. */
#include "kube/control/controllers/workloads/disruption_target.h"

#include <string.h>

#include "base/rcbuf.h"
#include "base/search.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

#define CONDITION "DisruptionTarget"

enum { STALE_AFTER_S = 120, KEY_MAX = 640 };

void disruption_target_map(struct control_map *m, const struct kube_item *pod)
{
    struct kvs_view json = kube_item_json(pod);
    char key[KEY_MAX];
    int len;

    if (pod->is_deleting || !view_contains(json, CONDITION)) {
        return;
    }
    len = snprintf(key, sizeof key, "~%.*s", PRINT_VIEW(pod->key));
    if (len > 0 && (size_t)len < sizeof key) {
        control_map_key(m, view_make(key, (size_t)len));
    }
}

static void target_expire(struct control_sync *s, const struct kube_item *item)
{
    yyjson_mut_val *pod = control_read(s, item);
    yyjson_mut_val *status = kube_json_get(pod, "status");
    yyjson_mut_val *condition = condition_find(status, CONDITION);
    int64_t stale_s = kube_json_get_time(condition, "lastTransitionTime") + STALE_AFTER_S;

    /* The kubelet stops a pod without deleting it. */
    if (!kube_json_is(condition, "status", "True") ||
        kube_json_is(condition, "reason", "TerminationByKubelet") ||
        kube_json_is(status, "phase", "Succeeded") || kube_json_is(status, "phase", "Failed")) {
        return;
    }
    if (stale_s > sync_now_s(s)) {
        sync_again_at(s, stale_s);
        return;
    }
    condition_put(s, status, &(struct condition){.type = CONDITION, .status = "False"});
    edit_count(&s->edit, condition_find(status, CONDITION), "observedGeneration",
               kube_meta_generation(pod));
    (void)control_update(s, "pods", "status", pod);
}

bool disruption_target_sync(struct control_sync *s, struct kvs_view key)
{
    const char *text = key.data;
    const struct kube_item *pod;

    if (key.len == 0 || text[0] != '~') {
        return false;
    }
    pod = kube_cache_get(control_cache(s->control, "pods"), view_make(text + 1, key.len - 1));
    if (pod != NULL && !pod->is_deleting) {
        target_expire(s, pod);
    }
    return true;
}
