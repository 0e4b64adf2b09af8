/* Authentication and authorization of a request on port 10250:
 *
 *   certificate ------------------------.
 *   token ---> TokenReview -------------+--> user ---> SubjectAccessReview ---> allowed
 *   neither, and anonymous is allowed --'
 *
 * The API server performs both reviews. Their results are cached. */
#include "kube/node/kubelet/driver/server/access.h"

#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/access/auth/delegated.h"
#include "kube/node/kubelet/driver/server/serve.h"

struct check {
    struct kubelet *kubelet;
    struct rpc_call *call;
    access_allowed_fn *allowed;
    struct kube_delegated_access access;
    const char *fallback; /* a wider subresource to try after a denial; NULL: none */
    struct buf user;      /* in the form of kube/access/auth/delegated.h */
    struct buf question;  /* the cache key: a token or a SubjectAccessReview */
};

static void check_free(struct check *a)
{
    buf_fini(&a->user);
    buf_fini(&a->question);
    kvs_free(a);
}

/* --- outcomes --------------------------------------------------------------------------------- */

static void check_allow(struct check *a)
{
    struct kubelet *k = a->kubelet;
    struct rpc_call *call = a->call;
    access_allowed_fn *allowed = a->allowed;

    check_free(a);
    allowed(k, call);
}

static void check_unknown(struct check *a)
{
    serve_text(a->call, 401, "Unauthorized");
    check_free(a);
}

/* `what` is "Forbidden" or "Authorization error". */
static void check_refuse(struct check *a, unsigned code, const char *what)
{
    yyjson_mut_doc *doc = NULL;
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view name = view_str("");

    if (kube_json_read(buf_view(&a->user), &limits, kube_json_heap(), &doc, NULL) == 0) {
        name = kube_json_get_str(yyjson_mut_doc_get_root(doc), "user");
    }
    serve_text(a->call, code, "%s (user=%.*s, verb=%s, resource=nodes, subresource=%s)", what,
               (int)name.len, name.len > 0 ? (const char *)name.data : "", a->access.verb,
               a->access.subresource);
    yyjson_mut_doc_free(doc);
    check_free(a);
}

/* True if the client disconnected or the kubelet stopped during a review; `a` has then been
 * freed. */
static bool check_is_over(struct check *a)
{
    if (!a->kubelet->stopping && !rpc_call_is_canceled(a->call)) {
        return false;
    }
    rpc_fail(a->call, RPC_UNAVAILABLE, "the kubelet is stopping");
    check_free(a);
    return true;
}

/* --- the API server's reviews ----------------------------------------------------------------- */

static void check_send(struct check *a, const char *path, struct buf *body, api_answer_fn *answer)
{
    struct buf url;

    buf_init(&url);
    buf_append_str(&url, path);
    api_send(a->kubelet, "POST", NULL, &url, body, answer, a);
}

static void log_unanswered(const struct check *a, const char *what, const struct kube_call *call)
{
    log_warn(a->kubelet->log, "the API server did not review a request to port 10250",
             LOG_STR("review", what), LOG_I64("code", call->code),
             LOG_STR("why", call->status != 0 ? kvs_strerror(call->status) : ""));
}

static void check_authorize(struct check *a);

/* Changes to the wider subresource. False if there is none. */
static bool check_widen(struct check *a)
{
    if (a->fallback == NULL) {
        return false;
    }
    a->access.subresource = a->fallback;
    a->fallback = NULL;
    return true;
}

static void right_reviewed(void *ctx, const struct kube_call *call)
{
    struct check *a = ctx;
    const struct kubelet_settings *s = &a->kubelet->settings;
    bool allowed = false;

    if (check_is_over(a)) {
        return;
    }
    if (!kube_call_is_ok(call) || kube_delegated_allowed(call->json, &allowed) != 0) {
        log_unanswered(a, "SubjectAccessReview", call);
        check_refuse(a, 500, "Authorization error");
        return;
    }
    kube_answer_cache_put(&a->kubelet->access.rights, buf_view(&a->question),
                          view_str(allowed ? "yes" : ""),
                          loop_now_ms(a->kubelet->loop) + (allowed ? s->allowed_ms : s->denied_ms));
    if (allowed) {
        check_allow(a);
    } else if (check_widen(a)) {
        check_authorize(a);
    } else {
        check_refuse(a, 403, "Forbidden");
    }
}

/* Call once the user is known. Recurses at most once. NOLINTNEXTLINE(misc-no-recursion) */
static void check_authorize(struct check *a)
{
    struct kubelet *k = a->kubelet;
    struct kvs_view known;
    struct buf body;

    if (k->settings.always_allow) {
        check_allow(a);
        return;
    }
    buf_clear(&a->question);
    if (kube_delegated_node_review(&a->question, buf_view(&a->user), &a->access,
                                   k->options.hostname) != 0) {
        check_refuse(a, 500, "Authorization error");
        return;
    }
    if (!kube_answer_cache_get(&k->access.rights, buf_view(&a->question), loop_now_ms(k->loop),
                               &known)) {
        buf_init(&body);
        buf_append_view(&body, buf_view(&a->question));
        check_send(a, "/apis/authorization.k8s.io/v1/subjectaccessreviews", &body, right_reviewed);
    } else if (known.len > 0) {
        check_allow(a);
    } else if (check_widen(a)) {
        check_authorize(a);
    } else {
        check_refuse(a, 403, "Forbidden");
    }
}

static void check_identified(struct check *a)
{
    if (a->user.len == 0) {
        check_unknown(a);
    } else {
        check_authorize(a);
    }
}

static void token_reviewed(void *ctx, const struct kube_call *call)
{
    struct check *a = ctx;
    struct kubelet *k = a->kubelet;

    if (check_is_over(a)) {
        return;
    }
    if (!kube_call_is_ok(call) || kube_delegated_user_of_review(&a->user, call->json) != 0) {
        log_unanswered(a, "TokenReview", call);
        check_unknown(a);
        return;
    }
    kube_answer_cache_put(&k->access.users, buf_view(&a->question), buf_view(&a->user),
                          loop_now_ms(k->loop) + k->settings.token_ms);
    check_identified(a);
}

static void check_review_token(struct check *a, struct kvs_view token)
{
    struct kubelet *k = a->kubelet;
    struct kvs_view known;
    struct buf body;

    if (kube_answer_cache_get(&k->access.users, token, loop_now_ms(k->loop), &known)) {
        buf_append_view(&a->user, known);
        check_identified(a);
        return;
    }
    buf_append_view(&a->question, token);
    buf_init(&body);
    kube_delegated_token_review(&body, token);
    check_send(a, "/apis/authentication.k8s.io/v1/tokenreviews", &body, token_reviewed);
}

/* --- authentication --------------------------------------------------------------------------- */

/* The API server allows this group everything and is a member itself, so no review is needed. */
static bool is_master(const struct stream_peer *peer)
{
    for (size_t i = 0; i < peer->n_organizations; i++) {
        if (strcmp(peer->organizations[i], "system:masters") == 0) {
            return true;
        }
    }
    return false;
}

static bool bearer_token(struct rpc_call *call, struct kvs_view *ret_token)
{
    static const char scheme[] = "Bearer ";
    const size_t len = sizeof scheme - 1;
    struct kvs_view field;

    if (!rpc_call_header(call, "authorization", &field) || field.len <= len ||
        strncasecmp(field.data, scheme, len) != 0) {
        return false;
    }
    *ret_token = view_make((const char *)field.data + len, field.len - len);
    return true;
}

void access_check(struct kubelet *k, struct rpc_call *call, access_allowed_fn *allowed)
{
    const struct stream_peer *peer = rpc_call_peer(call);
    const char *narrow = kube_delegated_narrow_subresource(rpc_call_path(call));
    struct check *a = kvs_calloc(1, sizeof *a);
    struct kvs_view token;

    *a = (struct check){.kubelet = k,
                        .call = call,
                        .allowed = allowed,
                        .access =
                            kube_delegated_access_of(rpc_http_method(call), rpc_call_path(call))};
    if (kube_gates_is_on(&k->settings.gates, KUBE_GATE_KubeletFineGrainedAuthz) && narrow != NULL) {
        a->fallback = a->access.subresource;
        a->access.subresource = narrow;
    }
    log_debug(k->log, "request", LOG_STR("verb", a->access.verb),
              LOG_STR("subresource", a->access.subresource));
    if (peer != NULL && peer->verified && is_master(peer)) {
        check_allow(a);
    } else if (peer != NULL && peer->verified && peer->common_name != NULL) {
        kube_delegated_user_of_certificate(&a->user, peer->common_name, peer->organizations,
                                           peer->n_organizations);
        check_identified(a);
    } else if (peer != NULL && peer->fingerprint != NULL) {
        check_unknown(a); /* from another CA, or expired */
    } else if (k->settings.token_webhook && bearer_token(call, &token)) {
        check_review_token(a, token);
    } else {
        buf_append_str(&a->user, k->settings.anonymous ? KUBE_DELEGATED_ANONYMOUS : "");
        check_identified(a);
    }
}
