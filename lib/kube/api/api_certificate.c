#include "kube/api/api_certificate.h"

#include <string.h>

#include "base/among.h"
#include "base/attr.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/api/users/decide.h"
#include "kube/object/kinds/operation.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/meta/object_meta.h"
#include "kube/access/pki/signing.h"

enum {
    SECONDS_MIN = 600,
    USAGES_MAX = 1000,
};

/* A request's spec under validation. */
struct certificate {
    yyjson_mut_val *spec;
    struct kube_path path;
    struct kube_errors errors;
    struct kvs_view pem; /* in the request's arena */
};

/* --- the request itself ----------------------------------------------------------------------- */

/* Go's %#v of a []byte. */
static void certificate_print_bytes(struct buf *to, struct kvs_view bytes)
{
    const uint8_t *at = bytes.data;

    if (bytes.len == 0) {
        buf_append_str(to, "[]byte(nil)");
        return;
    }
    buf_append_str(to, "[]byte{");
    for (size_t i = 0; i < bytes.len; i++) {
        buf_printf(to, "%s0x%x", i == 0 ? "" : ", ", at[i]);
    }
    buf_append_str(to, "}");
}

static int certificate_read_pem(struct certificate *c, struct kvs_view text, struct arena *arena)
{
    uint8_t *bytes = arena_alloc(arena, text.len / 4 * 3 + 3);
    size_t bad_at;
    size_t len;

    if (bytes == NULL) {
        return KVS_E_NOMEM;
    }
    c->pem = view_make(bytes, base64_decode(bytes, text, &len, &bad_at) ? len : 0);
    return 0;
}

static void certificate_check_pem(struct certificate *c)
{
    struct kube_path path = kube_path_child(&c->path, "request");
    struct kvs_error error = {0};
    BUF(shown);

    if (kube_pki_check_request(c->pem, &error) == 0) {
        return;
    }
    certificate_print_bytes(&shown, c->pem);
    if (shown.failed) {
        c->errors.failed = true;
    } else {
        kube_errors_invalid(&c->errors, &path, kube_bad_text(buf_view(&shown)), error.msg);
    }
}

/* --- usages ----------------------------------------------------------------------------------- */

/* Returns only the first USAGES_MAX, which limits the number of errors. */
static size_t certificate_usages(const struct certificate *c, struct kvs_view *to)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(c->spec, "usages"));
    yyjson_mut_val *usage;
    size_t n = 0;

    while (n < USAGES_MAX && (usage = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        to[n++] = view_make(yyjson_mut_get_str(usage), yyjson_mut_get_len(usage));
    }
    return n;
}

static void certificate_check_usages(struct certificate *c)
{
    static const char *const known[] = {"any",
                                        "cert sign",
                                        "client auth",
                                        "code signing",
                                        "content commitment",
                                        "crl sign",
                                        "data encipherment",
                                        "decipher only",
                                        "digital signature",
                                        "email protection",
                                        "encipher only",
                                        "ipsec end system",
                                        "ipsec tunnel",
                                        "ipsec user",
                                        "key agreement",
                                        "key encipherment",
                                        "microsoft sgc",
                                        "netscape sgc",
                                        "ocsp signing",
                                        "s/mime",
                                        "server auth",
                                        "signing",
                                        "timestamping"};
    struct kube_path list = kube_path_child(&c->path, "usages");
    struct kvs_view usages[USAGES_MAX];
    size_t n = certificate_usages(c, usages);

    if (n == 0) {
        kube_errors_required(&c->errors, &list, "usages must be provided");
    }
    for (size_t i = 0; i < n; i++) {
        struct kube_path path = kube_path_index(&list, i);

        if (!view_is_among(usages[i], known, ARRAY_LEN(known))) {
            kube_errors_not_supported(&c->errors, &path, kube_bad_string(usages[i]), known,
                                      ARRAY_LEN(known));
        }
    }
    for (size_t i = 0; i < n; i++) {
        struct kube_path path = kube_path_index(&list, i);
        size_t before = 0;

        while (before < i && !view_equal(usages[before], usages[i])) {
            before++;
        }
        if (before < i) {
            kube_errors_duplicate(&c->errors, &path, kube_bad_string(usages[i]));
        }
    }
}

/* --- the signer's name ------------------------------------------------------------------------ */

static void certificate_check_signer(struct certificate *c)
{
    struct kube_path path = kube_path_child(&c->path, "signerName");
    struct kvs_view name = kube_json_get_str(c->spec, "signerName");
    const struct check spec = {.errors = &c->errors, .path = &c->path, .object = c->spec};

    if (name.len == 0) {
        kube_errors_required(&c->errors, &path, "signerName must be provided");
        return;
    }
    if (view_equal_str(name, "kubernetes.io/legacy-unknown")) {
        kube_errors_invalid(&c->errors, &path, kube_bad_string(name),
                            "the legacy signerName is not allowed via this API version");
        return;
    }
    signer_check_name(&spec);
}

/* --- authorization ---------------------------------------------------------------------------- */

/* 0, API_WAITS, KVS_E_NOMEM. */
static int signer_ask(struct api_call *c, const char *verb, struct kvs_view name, bool *ret_allowed)
{
    const struct kube_access access = {.verb = view_str(verb),
                                       .is_resource = true,
                                       .group = VIEW_LITERAL("certificates.k8s.io"),
                                       .version = VIEW_LITERAL("*"),
                                       .resource = VIEW_LITERAL("signers"),
                                       .name = name};
    struct api_decision decision;
    int err = api_decide(c, &c->user, &access, NULL, &decision);

    *ret_allowed = err == 0 && decision.allowed;
    return err;
}

int api_signer_allows(struct api_call *c,
                      const char *verb,
                      struct kvs_view signer,
                      bool *ret_allowed)
{
    const char *slash = signer.len == 0 ? NULL : memchr(signer.data, '/', signer.len);
    size_t domain = slash == NULL ? signer.len : (size_t)(slash - (const char *)signer.data);
    char *all = arena_alloc(c->arena, domain + 2);
    int err;

    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(all, signer.len == 0 ? "" : signer.data, domain);
    memcpy(all + domain, "/*", 2);
    err = signer_ask(c, verb, signer, ret_allowed);
    return err == 0 && !*ret_allowed ? signer_ask(c, verb, view_make(all, domain + 2), ret_allowed)
                                     : err;
}

/* Approving and signing need a permission for the signer: a role names it, or its whole domain.
 * These are Kubernetes' plugins CertificateApproval and CertificateSigning. */
static int certificate_check_decision(struct api_call *c,
                                      struct kube_request *q,
                                      yyjson_mut_val *old,
                                      const char *verb)
{
    struct kvs_view signer = kube_json_get_str(kube_json_get(old, "spec"), "signerName");
    bool allowed;
    int err = api_signer_allows(c, verb, signer, &allowed);

    if (err != 0 || allowed) {
        return err;
    }
    kube_status_forbidden(&q->status, c->route.resource, kube_meta_name(old),
                          "user not permitted to %s requests with signerName \"%.*s\"", verb,
                          (int)signer.len, signer.len == 0 ? "" : (const char *)signer.data);
    return KVS_E_INVALID;
}

bool api_status_differs(yyjson_mut_val *a, yyjson_mut_val *b, const char *member)
{
    yyjson_mut_val *x = kube_json_get(kube_json_get(a, "status"), member);
    yyjson_mut_val *y = kube_json_get(kube_json_get(b, "status"), member);

    return x == NULL || y == NULL ? x != y : !kube_json_equal(x, y);
}

/* NULL if the operation needs no permission for a signer. */
static const char *signer_verb(const struct api_call *c)
{
    const struct kube_operation_rule *rule = kube_operation_rule(&c->route);
    enum kube_plugin plugin = c->route.sub == KUBE_SUB_APPROVAL ? KUBE_PLUGIN_CERTIFICATE_APPROVAL
                                                                : KUBE_PLUGIN_CERTIFICATE_SIGNING;

    return rule != NULL && api_has_plugin(c->api, plugin) ? rule->signer_verb : NULL;
}

static int certificate_check_issued(struct kube_request *q)
{
    struct kube_path status = kube_path_root("status");
    struct kube_path path = kube_path_child(&status, "certificate");
    struct kvs_error error = {0};
    struct certificate issued = {0};
    int err = certificate_read_pem(
        &issued, kube_json_get_str(kube_json_get(q->object, "status"), "certificate"), q->arena);

    if (err == 0 && issued.pem.len > 0) {
        err = kube_pki_check_certificates(issued.pem, &error);
    }
    if (err == KVS_E_INVALID) {
        kube_errors_init(&issued.errors);
        kube_errors_invalid(&issued.errors, &path, kube_bad_string(view_str("<certificate data>")),
                            error.msg);
        kube_status_invalid(&q->status, q->route->resource, kube_meta_name(q->object),
                            &issued.errors);
        kube_errors_fini(&issued.errors);
    }
    return err;
}

static int certificate_check_update(struct api_call *c, struct kube_request *q, yyjson_mut_val *old)
{
    const char *verb = signer_verb(c);
    bool decides = c->route.sub == KUBE_SUB_APPROVAL ||
                   api_status_differs(q->object, old, "certificate") ||
                   api_status_differs(q->object, old, "conditions");
    int err = api_status_differs(q->object, old, "certificate") ? certificate_check_issued(q) : 0;

    return err == 0 && verb != NULL && decides ? certificate_check_decision(c, q, old, verb) : err;
}

/* A request's signer never changes, so this decision can be reused by the later check. */
int api_certificate_prepare(struct api_call *c)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_item *item;
    yyjson_mut_doc *doc;
    bool allowed;
    int err;

    if (signer_verb(c) == NULL) {
        return 0;
    }
    item = kube_cache_get(kube_registry_cache(c->api->registry, c->route.resource), c->route.name);
    if (item == NULL) {
        return 0; /* the registry reports it */
    }
    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return KVS_E_NOMEM; /* the JSON is known to be valid */
    }
    err = api_signer_allows(
        c, signer_verb(c),
        kube_json_get_str(kube_json_get(yyjson_mut_doc_get_root(doc), "spec"), "signerName"),
        &allowed);
    yyjson_mut_doc_free(doc);
    return err;
}

/* --- new requests ----------------------------------------------------------------------------- */

static void certificate_check_seconds(struct certificate *c)
{
    struct kube_path path = kube_path_child(&c->path, "expirationSeconds");
    yyjson_mut_val *seconds = kube_json_get(c->spec, "expirationSeconds");

    if (yyjson_mut_is_int(seconds) && yyjson_mut_get_sint(seconds) < SECONDS_MIN) {
        kube_errors_invalid(&c->errors, &path, kube_bad_int(yyjson_mut_get_sint(seconds)),
                            "may not specify a duration less than 600 seconds (10 minutes)");
    }
}

/* Upstream's admission plugin CertificateSubjectRestriction. */
static int
certificate_check_subject(const struct certificate *c, struct kube_request *q, struct kvs_view name)
{
    struct kvs_error error = {0};
    int err = 0;

    if (kube_json_is(c->spec, "signerName", "kubernetes.io/kube-apiserver-client")) {
        err = kube_pki_check_client(c->pem, &error);
    }
    if (err == KVS_E_INVALID) {
        kube_status_forbidden(&q->status, q->route->resource, name, "%s", error.msg);
    }
    return err;
}

/* The part of NodeRestriction that reads certificate requests: a node may request certificates from
 * the kubelet signers only in its own name. */
static int
certificate_check_node(const struct certificate *c, struct kube_request *q, struct kvs_view name)
{
    struct kvs_view node;

    if ((q->admission.plugins & KUBE_PLUGIN_BIT(KUBE_PLUGIN_NODE_RESTRICTION)) == 0 ||
        !kube_user_node(q->user, &node) ||
        (!kube_json_is(c->spec, "signerName", "kubernetes.io/kubelet-serving") &&
         !kube_json_is(c->spec, "signerName", "kubernetes.io/kube-apiserver-client-kubelet")) ||
        kube_pki_request_is_for(c->pem, q->user->name)) {
        return 0;
    }
    kube_status_forbidden(&q->status, q->route->resource, name,
                          "can only create a node CSR with CN=system:node:%.*s", (int)node.len,
                          (const char *)node.data);
    return KVS_E_INVALID;
}

int api_certificate_check(struct api_call *c, struct kube_request *q, yyjson_mut_val *old)
{
    struct certificate request = {.spec = kube_json_get(q->object, "spec"),
                                  .path = kube_path_root("spec")};
    struct kvs_view name = kube_meta_name(q->object);
    int err;

    if (c->route.resource->id != KUBE_RES_CERTIFICATE_SIGNING_REQUEST) {
        return 0;
    }
    if (old != NULL) {
        return certificate_check_update(c, q, old);
    }
    err = certificate_read_pem(&request, kube_json_get_str(request.spec, "request"), q->arena);
    if (err != 0) {
        return err;
    }
    kube_errors_init(&request.errors);
    certificate_check_pem(&request);
    certificate_check_usages(&request);
    certificate_check_signer(&request);
    certificate_check_seconds(&request);
    err = kube_errors_result(&request.errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, c->route.resource, name, &request.errors);
    }
    kube_errors_fini(&request.errors);
    if (err == 0) {
        err = certificate_check_node(&request, q, name);
    }
    if (err == 0 && api_has_plugin(c->api, KUBE_PLUGIN_CERTIFICATE_SUBJECT)) {
        err = certificate_check_subject(&request, q, name);
    }
    return err;
}
