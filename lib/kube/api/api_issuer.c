/* OpenID discovery, for clients that verify service account tokens themselves. */
#include "base/view.h"
#include "kube/api/api_auth.h"

#define JWKS_PATH "/openid/v1/jwks"

static void issuer_write_jwks_uri(const struct kube_api *api, struct buf *to)
{
    const struct kube_token_options *o = &api->auth->tokens;
    BUF(uri);

    if (o->jwks_uri != NULL) {
        buf_append_str(&uri, o->jwks_uri);
    } else if (o->external_host == NULL) {
        buf_printf(&uri, "https://%s" JWKS_PATH, api->address);
    } else if (strchr(o->external_host, ':') != NULL) {
        buf_printf(&uri, "https://%s" JWKS_PATH, o->external_host);
    } else {
        buf_printf(&uri, "https://%s:%u" JWKS_PATH, o->external_host, (unsigned)api->port);
    }
    kube_json_quote(to, buf_view(&uri));
    to->failed = to->failed || uri.failed;
}

static void issuer_write_configuration(const struct kube_api *api, struct buf *to)
{
    buf_append_str(to, "{\"issuer\":");
    kube_json_quote(to, view_str(api->auth->issuer));
    buf_append_str(to, ",\"jwks_uri\":");
    issuer_write_jwks_uri(api, to);
    buf_append_str(to, ",\"response_types_supported\":[\"id_token\"],"
                       "\"subject_types_supported\":[\"public\"],"
                       "\"id_token_signing_alg_values_supported\":");
    jwt_key_methods(api->auth->key, to);
    buf_append_str(to, "}");
}

bool api_issuer(struct api_call *c)
{
    static const char configuration[] = "/.well-known/openid-configuration";
    static const struct rpc_http_field cache = {"cache-control", "no-cache, private"};
    const struct api_auth *a = c->api->auth;
    struct kvs_view path = rpc_call_path(c->call);
    BUF(json);

    if (path.len > 1 && ((const char *)path.data)[path.len - 1] == '/') {
        path.len--;
    }
    if (a->key == NULL ||
        !(view_equal_str(path, JWKS_PATH) || view_equal_str(path, configuration))) {
        return false;
    }
    if (api_refuse_method(c)) {
        return true;
    }
    if (view_equal_str(path, JWKS_PATH)) {
        jwt_key_set(a->key, &json);
        api_reply(c, 200, "application/jwk-set+json", &cache, 1, &json);
    } else {
        issuer_write_configuration(c->api, &json);
        api_reply_plain(c, 200, &json);
    }
    return true;
}
