/* Approved requests for certificates get them; those that ask for what their signer does not give
 * are marked as failed. Who approves is no business of this controller; signing itself, which needs
 * the CA's key, is a function of the program's (config.h). */
#include <string.h>

#include "kube/control/controllers/identity/certificate.h"
#include "base/base64.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"

enum { SECONDS_MIN = 600, RETRY_MS = 10000 };

static const char *const signers[] = {
    "kubernetes.io/kube-apiserver-client",
    "kubernetes.io/kube-apiserver-client-kubelet",
    "kubernetes.io/kubelet-serving",
    "kubernetes.io/legacy-unknown",
};

static bool signer_is_ours(struct kvs_view name)
{
    for (size_t i = 0; i < sizeof signers / sizeof signers[0]; i++) {
        if (view_equal_str(name, signers[i])) {
            return true;
        }
    }
    return false;
}

/* Approved, and nothing has become of it yet. */
static bool certificate_is_due(yyjson_mut_val *status)
{
    return condition_is(status, "Approved", "True") && !condition_is(status, "Denied", "True") &&
           !condition_is(status, "Failed", "True") &&
           kube_json_get_str(status, "certificate").len == 0;
}

/* As long as was asked for, but not longer than the cluster's limit. */
static int64_t request_seconds(const struct control_sync *s, yyjson_mut_val *spec)
{
    int64_t most = (int64_t)controllers_config(s)->signing_s;
    int64_t wanted = kube_json_get_int(spec, "expirationSeconds", most);

    wanted = wanted < SECONDS_MIN ? SECONDS_MIN : wanted;
    return wanted < most ? wanted : most;
}

static void certificate_put(struct control_sync *s, yyjson_mut_val *status, struct kvs_view pem)
{
    size_t len = base64_size(pem.len);
    char *text = arena_alloc(s->arena, len);

    if (text == NULL) {
        s->edit.failed = true;
        return;
    }
    base64_encode(text, pem);
    edit_text(&s->edit, status, "certificate", view_make(text, len));
}

static void certificate_refuse(struct control_sync *s, yyjson_mut_val *status, const char *why)
{
    const struct condition failed = {.type = "Failed",
                                     .status = "True",
                                     .reason = "SignerValidationFailure",
                                     .message = view_str(why),
                                     .second_time = "lastUpdateTime"};

    condition_put(s, status, &failed);
}

static void certificate_sync(struct control_sync *s, struct kvs_view name)
{
    const struct controllers_config *config = controllers_config(s);
    yyjson_mut_val *object = control_get(s, "certificatesigningrequests", view_make("", 0), name);
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    struct controllers_signing request;
    struct kvs_error error = {0};
    yyjson_mut_val *status;
    struct buf pem;
    int err;

    if (config->sign == NULL || !signer_is_ours(kube_json_get_str(spec, "signerName")) ||
        !certificate_is_due(kube_json_get(object, "status")) ||
        !certificate_read(s, spec, &request) ||
        (config->has_signer != NULL && !config->has_signer(config->sign_ctx, request.signer))) {
        return;
    }
    request.seconds = request_seconds(s, spec);
    status = edit_object(&s->edit, object, "status");
    if (s->edit.failed) {
        return;
    }
    buf_init(&pem);
    err = config->sign(config->sign_ctx, &request, &pem, &error);
    if (err == 0) {
        certificate_put(s, status, buf_view(&pem));
    } else if (err == KVS_E_INVALID) {
        certificate_refuse(s, status, error.msg);
    } else {
        /* The condition Failed is final, and the CA may be repaired. */
        control_event(s, object, "Warning", "SigningFailed", "Cannot sign the request: %s",
                      error.msg);
        control_retry(s, RETRY_MS);
    }
    buf_fini(&pem);
    if (!s->edit.failed && (err == 0 || err == KVS_E_INVALID)) {
        (void)control_update(s, "certificatesigningrequests", "status", object);
    }
}

static const struct control_watch certificate_watches[] = {
    {"certificatesigningrequests", control_map_self},
    {NULL, NULL},
};

const struct controller controller_certificate = {
    .name = "certificatesigningrequest-signing-controller",
    .watches = certificate_watches,
    .sync = certificate_sync,
};
