/* Secrets of type kubernetes.io/service-account-token: whoever creates one gets a token of the
 * account in it, which is good for as long as the secret and the account are there. For programs
 * outside the cluster that cannot ask for a new token every hour. A token that is taken out is
 * written again. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/meta/object_meta.h"

#define ACCOUNT "kubernetes.io/service-account."

enum { CA_BYTES_MAX = 1 << 20, KEY_MAX = 512 };

int api_secret_load_ca(struct api_auth *a, const char *file, struct kvs_error *error)
{
    return text_file_read(file, CA_BYTES_MAX, &a->ca, error);
}

/* The account's uid, in the request's document; KVS_E_INVALID: there is no such account. */
static int secret_account(struct api_call *c,
                          struct kube_request *q,
                          struct kvs_view name,
                          struct kvs_view *ret_uid)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_resource *accounts =
        kube_resource_find(view_str(""), view_str("v1"), view_str("serviceaccounts"));
    struct kvs_view namespace = c->route.namespace;
    const struct kube_item *item = NULL;
    char key[KEY_MAX];
    yyjson_mut_val *account;
    int err;

    if (namespace.len + name.len + 2 <= sizeof key) {
        int len = snprintf(key, sizeof key, "%.*s/%.*s", (int)namespace.len,
                           (const char *)namespace.data, (int)name.len, (const char *)name.data);

        item = kube_cache_get(kube_registry_cache(c->api->registry, accounts),
                              view_make(key, (size_t)len));
    }
    if (item == NULL) {
        kube_status_not_found(&q->status, accounts, name);
        return KVS_E_INVALID;
    }
    err = kube_json_read_into(q->doc, rcbuf_view(item->json), &limits, &account, NULL);
    *ret_uid = err == 0 ? kube_meta_uid(account) : view_make("", 0);
    return err;
}

/* data.KEY = bytes, in base64. */
static int secret_set(struct kube_request *q, const char *key, struct kvs_view bytes)
{
    yyjson_mut_val *data = kube_json_get(q->object, "data");
    size_t len = base64_size(bytes.len);
    char *text = arena_alloc(q->arena, len);

    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    if (!yyjson_mut_is_obj(data)) {
        data = yyjson_mut_obj(q->doc);
        if (data == NULL || !yyjson_mut_obj_put(q->object, yyjson_mut_str(q->doc, "data"), data)) {
            return KVS_E_NOMEM;
        }
    }
    base64_encode(text, bytes);
    return yyjson_mut_obj_put(data, yyjson_mut_str(q->doc, key),
                              yyjson_mut_strncpy(q->doc, text, len))
               ? 0
               : KVS_E_NOMEM;
}

static int secret_sign(struct api_call *c,
                       struct kube_request *q,
                       const struct kube_token_object *account,
                       struct buf *token)
{
    const struct api_auth *a = c->api->auth;
    const struct kube_account_token claims = {.is_legacy = true,
                                              .namespace = c->route.namespace,
                                              .account = *account,
                                              .secret = {.name = kube_meta_name(q->object)}};
    struct buf payload;
    int err;

    buf_init(&payload);
    kube_account_token_write(&claims, &payload);
    err = payload.failed ? KVS_E_NOMEM : jwt_sign(a->key, buf_view(&payload), token);
    buf_fini(&payload);
    return err;
}

/* Signing takes a millisecond of the loop: such secrets are rare. */
static int secret_fill(struct api_call *c, struct kube_request *q, struct kvs_view name)
{
    const struct api_auth *a = c->api->auth;
    struct kube_token_object account = {.name = name};
    struct kvs_view wanted = kube_json_get_str(kube_meta_annotations(q->object), ACCOUNT "uid");
    struct buf token;
    int err = secret_account(c, q, name, &account.uid);

    if (err != 0) {
        return err;
    }
    if (wanted.len > 0 && !view_equal(wanted, account.uid)) {
        kube_status_bad_request(&q->status, "the annotation " ACCOUNT "uid is not the uid of the "
                                            "service account of that name");
        return KVS_E_INVALID;
    }
    buf_init(&token);
    err = secret_sign(c, q, &account, &token);
    if (err == 0) {
        err = secret_set(q, "token", buf_view(&token));
    }
    if (err == 0) {
        err = secret_set(q, "ca.crt", buf_view(&a->ca));
    }
    if (err == 0) {
        err = secret_set(q, "namespace", c->route.namespace);
    }
    if (err == 0) {
        err =
            kube_meta_set_annotation(q->doc, q->object, VIEW_LITERAL(ACCOUNT "uid"), &account.uid);
    }
    buf_fini(&token);
    return err;
}

int api_secret_check(struct api_call *c, struct kube_request *q, yyjson_mut_val *old)
{
    struct kvs_view name;
    int err;

    if (strcmp(c->route.resource->plural, "secrets") != 0 ||
        !kube_json_is(q->object, "type", KUBE_TOKEN_TYPE) ||
        kube_json_get(kube_json_get(q->object, "data"), "token") != NULL ||
        !kube_meta_annotation(q->object, VIEW_LITERAL(ACCOUNT "name"), &name)) {
        return 0;
    }
    /* There is none if it could not be made. */
    err = c->api->auth->key == NULL ? KVS_E_UNAVAILABLE : secret_fill(c, q, name);
    if (err == KVS_E_INVALID && old != NULL) { /* its account has gone: so will it */
        kube_status_fini(&q->status);
        kube_status_init(&q->status);
        return 0;
    }
    return err;
}
