#include "kube/control/cloud/ask.h"

#include "kube/control/controllers/sync.h"
#include "kvstore/err.h"

static struct kvs_view say_why(struct control_sync *s, int status)
{
    switch (status) {
    case KVS_E_UNSUPPORTED:
        return VIEW_LITERAL("the cloud provider does not support this method");
    case KVS_E_BUSY:
        return VIEW_LITERAL("the cloud provider is not reading its requests");
    case KVS_E_TIMEOUT:
        return VIEW_LITERAL("the request to the cloud provider timed out");
    case KVS_E_CONNECT:
    case KVS_E_CLOSED:
        return VIEW_LITERAL("the cloud provider cannot be reached");
    default:
        return sync_print(s, "the request to the cloud provider failed: %s", kvs_strerror(status));
    }
}

bool cloud_answered(struct control_sync *s, const char *subject, struct cloud_answer *ret_answer)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const struct control_answer *answer = control_find_answer(s, subject);
    yyjson_mut_val *value = NULL;
    int err;

    if (answer == NULL) {
        return false;
    }
    err = answer->status != 0
              ? answer->status
              : kube_json_read_into(s->edit.doc, answer->json, &limits, &value, NULL);
    *ret_answer = (struct cloud_answer){.is_ok = err == 0 && answer->code == 200,
                                        .is_unsupported = err == KVS_E_UNSUPPORTED,
                                        .result = value};
    if (!ret_answer->is_ok) {
        ret_answer->why = err == 0 ? kube_json_get_str(value, "message") : say_why(s, err);
    }
    return true;
}
