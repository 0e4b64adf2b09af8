#include "kube/control/controllers/nodes/node_conditions.h"

#include "base/view.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

static void condition_add_unknown(struct control_sync *s, yyjson_mut_val *node, const char *type)
{
    yyjson_mut_val *condition = edit_new(&s->edit);

    edit_text(&s->edit, condition, "type", view_str(type));
    edit_text(&s->edit, condition, "status", VIEW_LITERAL("Unknown"));
    edit_text(&s->edit, condition, "lastHeartbeatTime", kube_meta_text(node, "creationTimestamp"));
    edit_time(&s->edit, condition, "lastTransitionTime", sync_now_s(s));
    edit_text(&s->edit, condition, "reason", VIEW_LITERAL("NodeStatusNeverUpdated"));
    edit_text(&s->edit, condition, "message", VIEW_LITERAL("Kubelet never posted node status."));
    edit_append(&s->edit, edit_object(&s->edit, node, "status"), "conditions", condition);
}

bool node_set_unknown(struct control_sync *s, yyjson_mut_val *node)
{
    static const char *const types[] = {"Ready", "MemoryPressure", "DiskPressure", "PIDPressure"};
    bool changed = false;

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        yyjson_mut_val *condition = condition_find(kube_json_get(node, "status"), types[i]);

        if (condition == NULL) {
            condition_add_unknown(s, node, types[i]);
            changed = true;
        } else if (!kube_json_is(condition, "status", "Unknown")) {
            edit_text(&s->edit, condition, "status", VIEW_LITERAL("Unknown"));
            edit_time(&s->edit, condition, "lastTransitionTime", sync_now_s(s));
            edit_text(&s->edit, condition, "reason", VIEW_LITERAL("NodeStatusUnknown"));
            edit_text(&s->edit, condition, "message",
                      VIEW_LITERAL("Kubelet stopped posting node status."));
            changed = true;
        }
    }
    return changed;
}

const char *node_schedule_taint(yyjson_mut_val *node, size_t i, bool *ret_wanted)
{
    static const struct {
        const char *condition;
        const char *status;
        const char *taint;
    } table[] = {
        {"Ready", "False", TAINT_NOT_READY},
        {"Ready", "Unknown", TAINT_UNREACHABLE},
        {"MemoryPressure", "True", "node.kubernetes.io/memory-pressure"},
        {"DiskPressure", "True", "node.kubernetes.io/disk-pressure"},
        {"NetworkUnavailable", "True", "node.kubernetes.io/network-unavailable"},
        {"PIDPressure", "True", "node.kubernetes.io/pid-pressure"},
    };

    if (i < sizeof table / sizeof table[0]) {
        *ret_wanted =
            condition_is(kube_json_get(node, "status"), table[i].condition, table[i].status);
        return table[i].taint;
    }
    *ret_wanted = kube_json_get_bool(kube_json_get(node, "spec"), "unschedulable");
    return i == sizeof table / sizeof table[0] ? TAINT_UNSCHEDULABLE : NULL;
}
