#include "cluster/installed/identity/token.h"

#include <stdio.h>
#include <time.h>

#include "cluster/installed/identity/roles.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/state/keys.h"
#include "cluster/script/printable.h"
#include "kube/access/pki/pin.h"
#include "kube/object/json/fields.h"
#include "kube/object/text/names.h"

#define SECRET SHARED_SECRETS "/bootstrap-token-%s"
#define RBAC   "/apis/rbac.authorization.k8s.io/v1/namespaces/kube-system"

static const char *random_word(size_t len)
{
    char *word = scratch_alloc(len + 1);

    for (size_t i = 0; i < len; i++) {
        uint64_t number;

        memcpy(&number, keys_random(sizeof number).data, sizeof number);
        word[i] = TOKEN_CHARACTERS[number % (sizeof TOKEN_CHARACTERS - 1)];
    }
    return word;
}

/* The role belongs to the token's Secret, so that it is deleted with it. */
static bool allow(struct api *api, const char *id, const char *uid, const char *rule)
{
    const char *metadata = textf("{name: \"keelson:join:%s\", ownerReferences: [{apiVersion: v1, "
                                 "kind: Secret, name: bootstrap-token-%s, uid: %s}]}",
                                 id, id, text_quoted(uid));

    return api_apply(api, textf(RBAC "/roles/keelson:join:%s", id),
                     textf("{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: %s, "
                           "rules: [%s]}",
                           metadata, rule)) &&
           api_apply(api, textf(RBAC "/rolebindings/keelson:join:%s", id),
                     textf("{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, "
                           "metadata: %s, subjects: [{kind: User, name: \"system:bootstrap:%s\"}], "
                           "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, "
                           "name: \"keelson:join:%s\"}}",
                           metadata, id, id));
}

static bool allow_keys(struct api *api, const char *id, const char *uid)
{
    return allow(api, id, uid,
                 textf("{apiGroups: [\"\"], resources: [secrets], verbs: [get], "
                       "resourceNames: [keelson-keys, bootstrap-token-%s]}",
                       id));
}

/* A rule without names would be for all nodes. */
static bool allow_claims(struct api *api, const char *id, const char *uid, yyjson_mut_val *claims)
{
    return yyjson_mut_arr_size(claims) == 0 ||
           allow(api, id, uid,
                 textf("{apiGroups: [" KUBE_JOINING_API_GROUP "], resources: [nodes], "
                       "verbs: [" KUBE_JOINING_VERB "], resourceNames: %s}",
                       json_text(claims)));
}

static const char *node_name(yyjson_mut_val *node)
{
    return text_of(FIELD_TEXT(JSON_AS(corev1_node, node), metadata, name));
}

static const char *claim_on(yyjson_mut_val *node)
{
    yyjson_mut_val *notes = FIELD(JSON_AS(corev1_node, node), metadata, annotations).json;

    return textf("%s/%s", node_name(node), text_of(kube_json_get_str(notes, SHARED_MACHINE)));
}

bool token_claim_worker(const struct host *h,
                        struct api *api,
                        const char *name,
                        yyjson_mut_val *claims)
{
    struct kube_name_messages messages;
    struct api_response r;

    if (!kube_name_dns1123_subdomain(view_str(name), &messages)) {
        return fail("%s is not the name of a node", text_quoted(name));
    }
    if (cluster_has_server(&h->cluster, name)) {
        return fail("%s is a server; if that machine is gone, run keelson remove %s", name, name);
    }
    r = api_get(api, textf("/api/v1/nodes/%s", name));
    if (!r.ok) {
        return fail("%s%s", r.message, r.code == 404 ? "; a new node needs no --allow-node" : "");
    }
    json_push(claims, claim_on(r.body));
    return true;
}

yyjson_mut_val *token_claim_vacant(yyjson_mut_val *nodes)
{
    yyjson_mut_val *claims = jsonf("[]");

    JSON_EACH(node, nodes) {
        yyjson_mut_val *labels = FIELD(JSON_AS(corev1_node, node), metadata, labels).json;

        if (kube_json_get(labels, "node-role.kubernetes.io/control-plane") == NULL &&
            kube_json_get(labels, "node-role.kubernetes.io/etcd") == NULL) {
            json_push(claims, textf("%s/", node_name(node)));
        }
    }
    return claims;
}

bool token_may_become(struct api *api, yyjson_mut_val *node)
{
    const char *name = node_name(node);
    struct api_response r = api_call(
        api, "POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", NULL,
        textf("{\"spec\":{\"resourceAttributes\":{\"namespace\":\"kube-system\",\"group\":\"%s\","
              "\"resource\":\"nodes\",\"verb\":\"%s\",\"name\":%s}}}",
              KUBE_JOINING_API_GROUP, KUBE_JOINING_VERB, text_quoted(claim_on(node))));

    if (!r.ok) {
        return fail("cannot ask what the token allows: %s", r.message);
    }
    return yyjson_mut_is_true(json_find(r.body, "status.allowed")) ||
           fail(KUBE_JOINING_REFUSAL, name, name, name);
}

static const char *secret_field(yyjson_mut_val *secret, const char *name)
{
    return text_of(text_from_base64(json_str(kube_json_get(secret, "data"), name)));
}

struct token token_make(struct kvs_view pin, bool for_server)
{
    return (struct token){pin, random_word(TOKEN_ID_LEN), random_word(TOKEN_SECRET_LEN),
                          for_server ? text_base64(keys_random(KEYS_KEY_BYTES)) : NULL};
}

bool token_register(struct api *api,
                    const struct token *token,
                    int64_t ttl_s,
                    yyjson_mut_val *claims)
{
    const struct keys *keys = keys_load();
    bool for_server = token->key != NULL;
    const char *sealed = keys != NULL && for_server ? keys_seal(token->key, keys->seal_key) : "";
    struct api_response r;
    const char *uid;

    if (keys == NULL || sealed == NULL) {
        return false;
    }
    r = api_call(
        api, "POST", SHARED_SECRETS, NULL,
        textf("{\"metadata\":{\"name\":\"bootstrap-token-%s\"},"
              "\"type\":\"bootstrap.kubernetes.io/token\",\"stringData\":{\"token-id\":\"%s\","
              "\"token-secret\":\"%s\",\"expiration\":\"%s\",\"description\":\"%s\","
              "\"usage-bootstrap-authentication\":\"true\","
              "\"auth-extra-groups\":\"" ROLES_JOINERS "\",\"keelson-key\":\"%s\"}}",
              token->id, token->id, token->secret, text_time(time(NULL) + ttl_s),
              for_server ? "server" : "worker", sealed));
    if (r.code == 409) {
        r = api_get(api, textf(SECRET, token->id));
        if (r.ok && !text_is(secret_field(r.body, "token-secret"), token->secret)) {
            return fail("the cluster has another token with the ID %s", token->id);
        }
    }
    if (!r.ok) {
        return fail("cannot create a token: %s", r.message);
    }
    uid = json_str(r.body, "metadata.uid");
    return for_server ? allow_keys(api, token->id, uid) : allow_claims(api, token->id, uid, claims);
}

const char *token_create(struct api *api, bool for_server, int64_t ttl_s, yyjson_mut_val *claims)
{
    const struct keys *keys = keys_load();
    uint8_t pin[KUBE_PKI_PIN_BYTES];
    struct token token;

    if (keys == NULL ||
        !kube_pki_pin(view_str(json_str(keys_signer(keys, "cluster"), "cert")), pin)) {
        return NULL;
    }
    token = token_make(view_make(pin, sizeof pin), for_server);
    return token_register(api, &token, ttl_s, claims) ? token_print(&token) : NULL;
}

const char *token_join_command(const struct host *h, const char *token)
{
    struct token parsed;
    bool for_server = token_parse(token, &parsed) && parsed.key != NULL;

    return textf("keelson join %s%s --token %s", h->address, for_server ? " --control-plane" : "",
                 token);
}

const char *token_expiry(struct api *api, const char *token)
{
    struct token parsed;
    const char *expires;

    if (*token == '\0' || !token_parse(token, &parsed)) {
        return "";
    }
    expires = secret_field(api_get(api, textf(SECRET, parsed.id)).body, "expiration");
    return strcmp(expires, text_time(time(NULL))) > 0 ? text_printable(expires) : "";
}

struct keys *token_get_keys(struct api *api, const struct token *token)
{
    struct api_response r = api_get(api, textf(SECRET, token->id));
    const char *seal_key = keys_unseal(token->key, secret_field(r.body, "keelson-key"));

    if (seal_key == NULL) {
        (void)fail("this token does not give the cluster's keys: %s",
                   r.ok ? "its last part is wrong" : r.message);
        return NULL;
    }
    return shared_get_keys(api, seal_key);
}

static struct api_response list_tokens(struct api *api)
{
    return api_get(api, SHARED_SECRETS "?fieldSelector=type%3Dbootstrap.kubernetes.io/token");
}

static bool is_for_joining(yyjson_mut_val *secret)
{
    return token_is_id(secret_field(secret, "token-id")) &&
           text_is(secret_field(secret, "auth-extra-groups"), ROLES_JOINERS);
}

yyjson_mut_val *token_list(struct api *api)
{
    struct api_response r = list_tokens(api);
    yyjson_mut_val *tokens = jsonf("[]");

    if (!r.ok) {
        (void)fail("cannot list tokens: %s", r.message);
        return NULL;
    }
    JSON_EACH(secret, kube_json_get(r.body, "items")) {
        const char *expires = secret_field(secret, "expiration");
        yyjson_mut_val *token = jsonf("{}");

        if (!is_for_joining(secret) || strspn(expires, "0123456789-:TZ") != strlen(expires)) {
            continue;
        }
        json_set_str(token, "id", secret_field(secret, "token-id"));
        json_set_str(token, "role",
                     *secret_field(secret, "keelson-key") != '\0' ? "server" : "worker");
        if (*expires != '\0') {
            json_set_str(token, "expires", expires);
        }
        (void)yyjson_mut_arr_append(tokens, token);
    }
    return tokens;
}

bool token_delete(struct api *api, const char *id)
{
    struct token token = {.id = id};
    struct api_response r;

    if (!token_is_id(id) && !token_parse(id, &token)) {
        return false;
    }
    r = api_call(api, "DELETE", textf(SECRET, token.id), NULL, NULL);
    return r.ok || fail("cannot delete the token %s: %s", token.id, r.message);
}

bool token_delete_all(struct api *api)
{
    struct api_response r = list_tokens(api);
    bool ok = r.ok || fail("cannot list tokens: %s", r.message);

    JSON_EACH(secret, kube_json_get(r.body, "items")) {
        if (is_for_joining(secret)) {
            ok = api_delete(api, textf(SECRET, secret_field(secret, "token-id"))) && ok;
        }
    }
    return ok;
}
