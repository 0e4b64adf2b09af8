/* Parses CertificateSigningRequests for their controllers. */
#include "base/base64.h"
#include "kube/control/controllers/identity/certificate.h"

static void
read_usages(struct control_sync *s, yyjson_mut_val *spec, struct controllers_signing *to)
{
    yyjson_mut_val *list = kube_json_get(spec, "usages");
    struct kvs_view *usages = arena_calloc(s->arena, yyjson_mut_arr_size(list) + 1, sizeof *usages);

    JSON_EACH(usage, list) {
        usages[to->n_usages++] = kube_json_str(usage);
    }
    to->usages = usages;
}

bool certificate_read(struct control_sync *s,
                      yyjson_mut_val *spec,
                      struct controllers_signing *ret_request)
{
    struct kvs_view text = kube_json_get_str(spec, "request");
    struct controllers_signing request = {.signer = kube_json_get_str(spec, "signerName")};
    uint8_t *bytes = arena_alloc(s->arena, text.len / 4 * 3 + 3);
    size_t len = 0;
    size_t bad_at;

    if (!base64_decode(bytes, text, &len, &bad_at)) {
        return false;
    }
    request.pem = view_make(bytes, len);
    read_usages(s, spec, &request);
    *ret_request = request;
    return !s->edit.failed;
}
