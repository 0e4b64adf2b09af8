/* Actions: objects that are sent to a subresource and not stored (Binding, Eviction, TokenRequest).
 * Hooks see an action as a created object, but only once. On a retry, after the pod has changed or
 * its disruption budget has been updated, their result is applied to the current pod.
 *
 *   request_read_action -> request_manage_action -(hooks)-> request_check_action -(hooks)->
 *   request_act */
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

bool request_is_action(const struct kube_request *q)
{
    static const unsigned actions = (unsigned)KUBE_SUB_BINDING | KUBE_SUB_EVICTION | KUBE_SUB_TOKEN;

    return ((unsigned)q->route->sub & actions) != 0;
}

static int action_check_name(struct kube_request *q, yyjson_mut_val *action)
{
    if (view_equal(kube_meta_name(action), q->route->name)) {
        return 0;
    }
    kube_status_bad_request(&q->status, "name in URL does not match name in %s object",
                            kube_request_type(q)->kind);
    return KVS_E_INVALID;
}

/* q->object becomes the action, and the pod moves to q->target. */
int request_read_action(struct kube_request *q)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    int outcome;

    q->object = q->old;
    outcome = request_admit(q, q->old);
    if (outcome != 0) {
        return outcome;
    }
    q->target = q->old;
    q->old = NULL;
    if (q->asked.len > 0) {
        return kube_json_read_into(q->doc, q->asked, &limits, &q->object, NULL);
    }
    outcome = request_decode(q, &q->object);
    if (outcome == 0 && q->route->sub == KUBE_SUB_BINDING) {
        outcome = kube_admission_label_binding(&q->admission, q->object);
    }
    return outcome == 0 ? action_check_name(q, q->object) : outcome;
}

/* Only hooks see the rest of its metadata. */
int request_manage_action(struct kube_request *q)
{
    int err = 0;

    if (q->hook == NULL) {
        return 0;
    }
    if (kube_meta_namespace(q->object).len == 0) {
        err = kube_meta_set_text(q->doc, q->object, "namespace", q->route->namespace);
    }
    return err == 0 ? request_manage(q, NULL) : err;
}

/* Checks that the hooks' result is still an object of its kind. */
int request_check_action(struct kube_request *q)
{
    return q->hook == NULL ? 0 : request_typed(q, kube_request_type(q), q->object, false);
}

/* Keeps the hooks' result, so that a retry does not call them again. */
static int action_keep(struct kube_request *q)
{
    BUF(text);
    int err;

    if (q->hook == NULL) {
        return 0;
    }
    err = kube_json_write(&text, q->object);
    if (err == 0) {
        err = arena_copy(q->arena, buf_view(&text), &q->asked);
    }
    q->hook = NULL;
    return err;
}

int request_act(struct kube_request *q)
{
    yyjson_mut_val *action = q->object;
    int err = action_keep(q);

    q->object = q->target;
    q->old = q->target;
    if (err != 0) {
        return err;
    }
    return q->route->sub == KUBE_SUB_BINDING ? request_bind(q, q->object, action)
                                             : request_evict(q, q->object, action);
}
