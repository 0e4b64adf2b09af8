#include "kube/node/kubelet/node/certificate.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/object/json/edit.h"

const struct kubelet_certificate_kind kubelet_certificate_client = {
    .file = "kubelet-client",
    .signer = "kubernetes.io/kube-apiserver-client-kubelet",
    .usages = {"digital signature", "key encipherment", "client auth"},
};

const struct kubelet_certificate_kind kubelet_certificate_server = {
    .file = "kubelet-server",
    .signer = "kubernetes.io/kubelet-serving",
    .usages = {"digital signature", "key encipherment", "server auth"},
};

/* --- the request ------------------------------------------------------------------------------ */

static void
put_base64(struct kube_edit *e, yyjson_mut_val *to, const char *name, struct kvs_view bytes)
{
    size_t len = base64_size(bytes.len);
    char *text = kvs_malloc(len + 1);

    base64_encode(text, bytes);
    edit_text(e, to, name, view_make(text, len));
    kvs_free(text);
}

int kubelet_certificate_ask(struct buf *to,
                            const struct kubelet_certificate_kind *kind,
                            struct kvs_view name,
                            struct kvs_view pem)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *object;
    yyjson_mut_val *metadata;
    yyjson_mut_val *spec;
    int err;

    object = edit_new(&e);
    edit_text(&e, object, "apiVersion", view_str("certificates.k8s.io/v1"));
    edit_text(&e, object, "kind", view_str("CertificateSigningRequest"));
    metadata = edit_object(&e, object, "metadata");
    if (name.len > 0) {
        edit_text(&e, metadata, "name", name);
    } else {
        edit_text(&e, metadata, "generateName", view_str("csr-"));
    }
    spec = edit_object(&e, object, "spec");
    put_base64(&e, spec, "request", pem);
    edit_text(&e, spec, "signerName", view_str(kind->signer));
    for (size_t i = 0; i < KUBELET_CERTIFICATE_USAGES; i++) {
        edit_append(&e, spec, "usages", yyjson_mut_str(e.doc, kind->usages[i]));
    }
    err = e.failed ? KVS_E_NOMEM : kube_json_write(to, object);
    yyjson_mut_doc_free(e.doc);
    return err;
}

/* --- the response ----------------------------------------------------------------------------- */

void kubelet_certificate_answer_init(struct kubelet_certificate_answer *a)
{
    *a = (struct kubelet_certificate_answer){.state = KUBELET_CERTIFICATE_PENDING};
}

void kubelet_certificate_answer_fini(struct kubelet_certificate_answer *a)
{
    buf_fini(&a->request);
    buf_fini(&a->pem);
}

static void read_text(yyjson_mut_val *from, const char *name, char *to, size_t size)
{
    struct kvs_view text = kube_json_get_str(from, name);

    (void)snprintf(to, size, "%.*s", (int)text.len, text.len > 0 ? (const char *)text.data : "");
}

static int read_base64(yyjson_mut_val *from, const char *name, struct buf *to)
{
    struct kvs_view text = kube_json_get_str(from, name);
    size_t bad_at;

    buf_clear(to);
    (void)buf_reserve(to, text.len / 4 * 3 + 3);
    return base64_decode(to->data, text, &to->len, &bad_at) ? 0 : KVS_E_MALFORMED;
}

/* "denied: NoSuchNode: nobody knows it" */
static void
read_refusal(struct kubelet_certificate_answer *a, const char *what, yyjson_mut_val *condition)
{
    struct kvs_view reason = kube_json_get_str(condition, "reason");
    struct kvs_view message = kube_json_get_str(condition, "message");

    a->state = KUBELET_CERTIFICATE_REFUSED;
    buf_clear(&a->pem);
    buf_append_str(&a->pem, what);
    buf_append_str(&a->pem, reason.len > 0 ? ": " : "");
    buf_append_view(&a->pem, reason);
    buf_append_str(&a->pem, message.len > 0 ? ": " : "");
    buf_append_view(&a->pem, message);
}

static int read_status(struct kubelet_certificate_answer *a, yyjson_mut_val *status)
{
    int err = read_base64(status, "certificate", &a->pem);

    a->state = KUBELET_CERTIFICATE_PENDING;
    JSON_EACH(condition, kube_json_get(status, "conditions")) {
        if (kube_json_is(condition, "type", "Denied")) {
            read_refusal(a, "denied", condition);
            return 0;
        }
        if (kube_json_is(condition, "type", "Failed")) {
            read_refusal(a, "failed", condition);
            return 0;
        }
        if (kube_json_is(condition, "type", "Approved")) {
            a->state = a->pem.len > 0 ? KUBELET_CERTIFICATE_ISSUED : KUBELET_CERTIFICATE_APPROVED;
        }
    }
    return err;
}

int kubelet_certificate_read(struct kubelet_certificate_answer *a, struct kvs_view json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *object;
    int err = kube_json_read(json, &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err;
    }
    object = yyjson_mut_doc_get_root(doc);
    read_text(kube_json_get(object, "metadata"), "name", a->name, sizeof a->name);
    read_text(kube_json_get(object, "metadata"), "uid", a->uid, sizeof a->uid);
    err = read_base64(kube_json_get(object, "spec"), "request", &a->request);
    if (err == 0) {
        err = read_status(a, kube_json_get(object, "status"));
    }
    yyjson_mut_doc_free(doc);
    return err;
}

/* --- renewal ---------------------------------------------------------------------------------- */

int64_t kubelet_certificate_due(int64_t from_s, int64_t until_s, uint64_t chance)
{
    int64_t life_s = until_s - from_s;
    int64_t thousandths = 700 + (int64_t)(chance % 201);

    return from_s + life_s / 1000 * thousandths + life_s % 1000 * thousandths / 1000;
}
