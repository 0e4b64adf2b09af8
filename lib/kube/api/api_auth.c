#include "kube/api/api_auth.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/clock.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_history.h"
#include "kube/api/relay/subprotocols.h"
#include "kube/api/api_sealed.h"
#include "kube/api/users/decide.h"
#include "kube/api/users/login.h"
#include "kube/api/token_usage.h"
#include "kube/api/users/signer.h"

bool api_gate_is_on(const struct kube_api *api, enum kube_gate gate)
{
    return kube_gates_is_on(kube_registry_gates(api->registry), gate);
}

/* --- life ------------------------------------------------------------------------------------- */

static struct kube_cache *
auth_cache(struct kube_registry *registry, const char *group, const char *plural)
{
    return kube_registry_cache(
        registry, kube_resource_find(view_str(group), view_str("v1"), view_str(plural)));
}

static int auth_open_authorizer(struct api_auth *a, struct kube_registry *r)
{
    static const char rbac[] = "rbac.authorization.k8s.io";
    const struct kube_authorizer_caches caches = {
        .rbac = {.roles = auth_cache(r, rbac, "roles"),
                 .cluster_roles = auth_cache(r, rbac, "clusterroles"),
                 .role_bindings = auth_cache(r, rbac, "rolebindings"),
                 .cluster_role_bindings = auth_cache(r, rbac, "clusterrolebindings")},
        .pods = auth_cache(r, "", "pods"),
        .nodes = auth_cache(r, "", "nodes"),
        .gates = kube_registry_gates(r),
        .slices = auth_cache(r, "resource.k8s.io", "resourceslices"),
        .pod_certificates = auth_cache(r, "certificates.k8s.io", "podcertificaterequests"),
        .volumes = auth_cache(r, "", "persistentvolumes"),
        .attachments = auth_cache(r, "storage.k8s.io", "volumeattachments")};

    return kube_authorizer_new(&caches, &a->authorizer);
}

int api_auth_new(const struct kube_api_options *options,
                 struct api_auth **ret_auth,
                 struct kvs_error *error)
{
    struct kube_registry *r = options->registry;
    struct kube_authenticator_options o = {
        .clock = clock_system(),
        .issuer = options->issuer,
        .other_issuers = options->tokens.other_issuers,
        .n_other_issuers = options->tokens.n_other_issuers,
        .audiences = {options->tokens.audiences, options->tokens.n_audiences},
        .token_file = options->token_file,
        .bootstrap_tokens = options->bootstrap_tokens,
        .accounts = auth_cache(r, "", "serviceaccounts"),
        .pods = auth_cache(r, "", "pods"),
        .secrets = auth_cache(r, "", "secrets"),
        .nodes = auth_cache(r, "", "nodes")};
    struct api_auth *a = kvs_calloc(1, sizeof *a);
    int err = 0;

    if (a == NULL) {
        return KVS_E_NOMEM;
    }
    a->refs = 1;
    a->issuer = options->issuer;
    a->tokens = options->tokens;
    a->audiences = o.audiences;
    a->proxies = options->proxies;
    a->token_usage = options->token_usage;
    a->log = options->log;
    a->removed.secrets = o.secrets;
    list_init(&a->waiting);
    buf_init(&a->ca);
    if (options->client_ca_file != NULL) {
        err = text_file_read(options->client_ca_file, KUBE_JSON_BYTES_MAX, &a->ca, error);
    }
    if (err == 0 && options->token_key_file != NULL && options->tokens.signer == NULL) {
        err = api_key_open(a, options->loop, options->token_key_file, options->token_public_file,
                           error);
    }
    if (err == 0) {
        o.key = a->key;
        err = kube_authenticator_new(&o, &a->authenticator, error);
    }
    if (err == 0) {
        err = auth_open_authorizer(a, r);
    }
    if (err != 0) {
        api_auth_free(a);
        return err;
    }
    *ret_auth = a;
    return 0;
}

void api_auth_free(struct api_auth *a)
{
    if (a != NULL) {
        api_signer_free(a->signer);
        a->signer = NULL;
        api_login_free(a->login);
        api_decisions_free(a->decisions);
        kube_authorizer_free(a->authorizer);
        kube_authenticator_free(a->authenticator);
        a->login = NULL;
        a->decisions = NULL;
        a->authorizer = NULL;
        a->authenticator = NULL;
        a->token_usage = NULL;
        api_auth_unref(a);
    }
}

struct api_auth *api_auth_ref(struct api_auth *a)
{
    a->refs++;
    return a;
}

void api_auth_unref(struct api_auth *a)
{
    if (--a->refs == 0) {
        jwt_key_free(a->key);
        buf_fini(&a->ca);
        kube_removed_fini(&a->removed);
        kvs_free(a);
    }
}

/* --- who -------------------------------------------------------------------------------------- */

static int auth_out_of_memory(struct kube_status *status)
{
    kube_status_internal(status, "out of memory");
    return KVS_E_INVALID;
}

/* Which certificate it was, for audit: "X509SHA256=...". */
static int auth_credential(struct api_call *c, const struct stream_peer *peer)
{
    static const char prefix[] = "X509SHA256=";
    struct kube_user_extra *extra = arena_alloc(c->arena, sizeof *extra);
    struct kvs_view *value = arena_alloc(c->arena, sizeof *value);
    size_t len = peer->fingerprint == NULL ? 0 : strlen(peer->fingerprint);
    char *text = arena_alloc(c->arena, sizeof prefix + len);

    if (extra == NULL || value == NULL || text == NULL) {
        return KVS_E_NOMEM;
    }
    if (len == 0) {
        return 0;
    }
    memcpy(stpcpy(text, prefix), peer->fingerprint, len + 1);
    *value = view_str(text);
    *extra = (struct kube_user_extra){VIEW_LITERAL("authentication.kubernetes.io/credential-id"),
                                      value, 1};
    c->user.extra = extra;
    c->user.n_extra = 1;
    return 0;
}

/* The subject of a certificate: CN is the user, O their groups. Copied: a request that waits may
 * outlive its connection. */
static int auth_certificate(struct api_call *c, const struct stream_peer *peer)
{
    size_t n = peer->n_organizations;
    struct kvs_view *groups = arena_calloc(c->arena, n + 1, sizeof *groups);
    struct kube_user user = {
        .name = view_str(peer->common_name), .groups = groups, .n_groups = n + 1};

    if (groups == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        groups[i] = view_str(peer->organizations[i]);
    }
    groups[n] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    if (peer->uid != NULL && api_gate_is_on(c->api, KUBE_GATE_AllowParsingUserUIDFromCertAuth)) {
        if (peer->uid[0] == '\0') {
            return KVS_E_INVALID;
        }
        user.uid = view_str(peer->uid);
    }
    return kube_user_copy(c->arena, &user, &c->user) != 0 ? KVS_E_NOMEM : auth_credential(c, peer);
}

/* Authorization: Bearer TOKEN; false for anything else. */
static bool auth_bearer(struct rpc_call *call, struct kvs_view *ret_token)
{
    static const char bearer[] = "bearer ";
    const size_t len = sizeof bearer - 1;
    struct kvs_view value;

    if (!rpc_call_header(call, "authorization", &value) || value.len <= len ||
        strncasecmp(value.data, bearer, len) != 0) {
        return false;
    }
    *ret_token = view_make((const char *)value.data + len, value.len - len);
    return true;
}

/* All headers of the request. NULL if out of memory. */
static struct kube_header *auth_headers(const struct api_call *c, size_t *ret_n)
{
    struct kube_header one;
    struct kube_header *headers;
    size_t at = 0;
    size_t n = 0;

    while (rpc_call_header_next(c->call, &at, &one.name, &one.value)) {
        n++;
    }
    headers = arena_calloc(c->arena, n + 1, sizeof *headers);
    at = 0;
    for (size_t i = 0; headers != NULL && i < n; i++) {
        (void)rpc_call_header_next(c->call, &at, &headers[i].name, &headers[i].value);
    }
    *ret_n = n;
    return headers;
}

/* Whom a front proxy names. KVS_E_INVALID: it names nobody. */
static int auth_by_proxy(struct api_call *c)
{
    size_t n;
    const struct kube_header *headers = auth_headers(c, &n);

    return headers == NULL
               ? KVS_E_NOMEM
               : kube_front_proxy_user(c->api->auth->proxies, c->arena, headers, n, &c->user);
}

int api_authenticate(struct api_call *c,
                     struct kvs_view token,
                     struct kube_token_audiences *audiences,
                     struct kube_user *ret_user,
                     struct buf *why)
{
    const struct api_auth *a = c->api->auth;
    struct kube_token_use use = {0};
    int err = kube_authenticate(a->authenticator, c->arena, token, audiences, &use, ret_user);

    if (use.unrecorded != NULL && a->token_usage != NULL) {
        kube_token_usage_record(a->token_usage, use.unrecorded->key);
    }
    if (use.is_generated) {
        c->warning =
            "299 - \"Use tokens from the TokenRequest API or manually created secret-based "
            "tokens instead of auto-generated secret-based tokens.\"";
    }
    if (use.is_invalidated) {
        buf_append_str(why, "the token's secret has the label " KUBE_TOKEN_INVALID_SINCE
                            "; remove the label to allow the token again");
        return err;
    }
    if (err == KVS_E_INVALID && a->signer != NULL && api_signer_awaits_key(a->signer, c, token)) {
        return API_WAITS;
    }
    return err == KVS_E_INVALID ? api_login_token(c, token, audiences, ret_user, why) : err;
}

/* In Kubernetes the controller manager writes tokens into secrets, and rules name that user. */
static bool auth_is_issuer(struct api_call *c, struct kvs_view token)
{
    static const struct kvs_view groups[] = {VIEW_LITERAL("system:authenticated")};
    const char *own = c->api->auth->issuer_token;
    unsigned differs = token.len == 0 || token.len != strlen(own);

    if (differs == 0) {
        for (size_t i = 0; i < token.len; i++) { /* in constant time */
            differs |= (unsigned)(((const unsigned char *)token.data)[i] ^ (unsigned char)own[i]);
        }
    }
    if (differs == 0) {
        c->user = (struct kube_user){.name = VIEW_LITERAL("system:kube-controller-manager"),
                                     .groups = groups,
                                     .n_groups = ARRAY_LEN(groups)};
    }
    return differs == 0;
}

/* Clients are only told that they are nobody; operators also read why. */
static int auth_by_token(struct api_call *c, struct kvs_view token)
{
    struct kube_token_audiences audiences = {NULL, 0};
    struct buf why;
    int err;

    buf_init(&why);
    err = api_authenticate(c, token, &audiences, &c->user, &why);
    if (err == KVS_E_INVALID && why.len > 0) {
        buf_append_u8(&why, 0);
        log_info(c->api->log, "unable to authenticate a request",
                 LOG_STR("reason", why.failed ? "" : (const char *)why.data));
    }
    buf_fini(&why);
    return err;
}

/* A token among the subprotocols of a WebSocket. Returns `otherwise` if there is none. */
static int auth_by_subprotocol(struct api_call *c, int otherwise)
{
    struct subprotocols offered = {.call = c->call};
    struct kvs_view other = {"", 0};
    struct kvs_view token;
    struct buf decoded;
    int err = KVS_E_INVALID;

    if (!rpc_http_wants_websocket(c->call)) {
        return otherwise;
    }
    while (subprotocols_next(&offered, &other)) {
    }
    if (offered.n_tokens <= 1 && offered.token.len == 0) {
        return otherwise;
    }
    buf_init(&decoded);
    /* The response has to name a subprotocol, and that must not be the token. */
    if (offered.n_tokens == 1 && other.len > 0 && base64url_decode(offered.token, &decoded) &&
        utf8_is_valid(buf_view(&decoded))) {
        err = decoded.failed ? KVS_E_NOMEM : arena_copy(c->arena, buf_view(&decoded), &token);
    }
    buf_fini(&decoded);
    return err != 0 ? err : auth_by_token(c, token);
}

/* Kubernetes' order: a proxy's headers, the certificate, the token. What does not hold is no reason
 * to refuse while another way leads to a user; but who says who he is, and is not, is not anybody.
 */
static int auth_find_user(struct api_call *c)
{
    const struct kube_front_proxy *proxies = c->api->auth->proxies;
    const struct stream_peer *peer = rpc_call_peer(c->call);
    bool has_cert = peer != NULL && peer->fingerprint != NULL;
    bool is_proxy = has_cert && proxies != NULL && peer->is_proxy &&
                    kube_front_proxy_allows(proxies, peer->common_name);
    struct kvs_view token;
    int err = is_proxy ? auth_by_proxy(c) : KVS_E_INVALID;

    if (err != KVS_E_INVALID) {
        return err;
    }
    if (has_cert && peer->verified && peer->common_name != NULL) {
        return auth_certificate(c, peer);
    }
    if (auth_bearer(c->call, &token)) {
        err = auth_is_issuer(c, token) ? 0 : auth_by_token(c, token);
        return err == KVS_E_INVALID ? auth_by_subprotocol(c, err) : err;
    }
    err = (has_cert && (!peer->verified || (proxies != NULL && !is_proxy))) ||
                  !api_login_admits_anonymous(c)
              ? KVS_E_INVALID
              : 0;
    return auth_by_subprotocol(c, err);
}

int api_check_removed(const struct api_call *c)
{
    const struct stream_peer *peer = rpc_call_peer(c->call);

    return peer != NULL && (peer->verified || peer->is_proxy)
               ? kube_removed_check(&c->api->auth->removed, peer->common_name, peer->uid)
               : 0;
}

static int auth_identify(struct api_call *c, struct kube_status *status)
{
    const struct stream_peer *peer = rpc_call_peer(c->call);
    int err;

    c->user = *kube_user_anonymous();
    err = peer != NULL && kube_removed_may_apply(peer->common_name, peer->uid)
              ? api_sealed_read_removals(c, status)
              : 0;
    if (err != 0) {
        return err;
    }
    err = api_check_removed(c);
    if (err == KVS_E_PERMISSION) {
        kube_status_unauthorized(status);
        buf_append_str(&status->message, ": " KUBE_REMOVED_MESSAGE);
        return KVS_E_INVALID;
    }
    err = err != 0 ? err : auth_find_user(c);
    if (err == KVS_E_INVALID) {
        kube_status_unauthorized(status);
    }
    return err == KVS_E_NOMEM ? auth_out_of_memory(status) : err;
}

/* --- may they --------------------------------------------------------------------------------- */

/* Health is for load balancers, which have no identity. */
static bool auth_is_health(struct kvs_view path)
{
    return view_equal_str(path, "/healthz") || view_equal_str(path, "/livez") ||
           view_equal_str(path, "/readyz");
}

/* The reason takes time to write, and here it is for the audit log alone. */
static int auth_decide(struct api_call *c, const struct kube_access *access, bool *ret_allowed)
{
    struct api_decision decision;
    struct buf reason;
    int err;

    buf_init(&reason);
    err = api_decide(c, &c->user, access, c->audit == NULL ? NULL : &reason, &decision);
    if (err == 0) {
        if (decision.count != NULL) {
            (*decision.count)++;
        }
        api_audit_decided(c, decision.allowed, buf_view(&reason));
        *ret_allowed = decision.allowed;
        c->failure = decision.allowed ? NULL : decision.error;
    }
    buf_fini(&reason);
    return err;
}

static int
auth_refuse(struct api_call *c, const struct kube_access *access, struct kube_status *status)
{
    struct api_decision decision;
    struct buf reason;
    int err;

    buf_init(&reason);
    c->go_on = NULL;                                           /* all have answered: */
    err = api_decide(c, &c->user, access, &reason, &decision); /* as before */
    if (err == 0) {
        err = kube_access_forbidden(access, &c->user, buf_view(&reason), c->arena, status);
    }
    buf_fini(&reason);
    return err != 0 ? auth_out_of_memory(status) : KVS_E_INVALID;
}

static int auth_parse_access(struct api_call *c, struct kube_status *status)
{
    int err = kube_access_parse(c->arena, rpc_http_method(c->call), rpc_call_path(c->call),
                                rpc_http_query(c->call), &c->access);

    if (err == KVS_E_INVALID) {
        kube_status_bad_request(status, "invalid URL escape in path");
    }
    return err == KVS_E_NOMEM ? auth_out_of_memory(status) : err;
}

int api_identify(struct api_call *c, struct kube_status *status)
{
    int err = 0;

    if (!c->is_known) {
        err = auth_identify(c, status);
        if (err == API_WAITS) {
            return err;
        }
        if (api_audit_begin(c, err == 0) != 0) {
            return auth_out_of_memory(status);
        }
        c->is_known = true;
    }
    if (err == 0) {
        err = auth_parse_access(c, status);
    }
    if (err == 0) {
        err = api_impersonate(c, status);
    }
    return err == KVS_E_NOMEM ? auth_out_of_memory(status) : err;
}

static int
auth_require(struct api_call *c, const struct kube_access *access, struct kube_status *status)
{
    bool allowed = false;
    int err = auth_decide(c, access, &allowed);

    if (err != 0) {
        return err == API_WAITS ? err : auth_out_of_memory(status);
    }
    if (allowed || c->failure != NULL) {
        return allowed ? 0 : KVS_E_INVALID;
    }
    return auth_refuse(c, access, status);
}

/* A WebSocket is opened with GET, but permission to read must not be enough for a shell. */
static bool auth_needs_create(const struct api_call *c)
{
    const struct kube_access *a = &c->access;

    return (view_equal_str(a->sub, "exec") || view_equal_str(a->sub, "attach") ||
            view_equal_str(a->sub, "portforward")) &&
           a->group.len == 0 && view_equal_str(a->resource, "pods") &&
           !view_equal_str(a->verb, "create") &&
           api_gate_is_on(c->api, KUBE_GATE_AuthorizePodWebsocketUpgradeCreatePermission);
}

int api_may(struct api_call *c, struct kube_status *status)
{
    int err;

    if (auth_is_health(rpc_call_path(c->call))) {
        api_audit_decided(c, true, view_make("", 0));
        return 0;
    }
    err = auth_require(c, &c->access, status);
    if (err == 0 && auth_needs_create(c)) {
        struct kube_access create = c->access;

        create.verb = VIEW_LITERAL("create");
        err = auth_require(c, &create, status);
    }
    if (err == 0 && api_is_history(c)) {
        /* It shows every object, and roles for monitoring often allow all paths. */
        const struct kvs_view all = VIEW_LITERAL("*");
        const struct kube_access everything = {
            .verb = all, .is_resource = true, .group = all, .version = all, .resource = all};

        err = auth_require(c, &everything, status);
    }
    return err;
}
