#include "kube/control/component/access.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/storage/client/https_call.h"
#include "kube/access/auth/delegated.h"
#include "kube/access/auth/answer_cache.h"

enum {
    VERB_MAX = 16,
    /* Any client can trigger reviews, so their number and their cached size are limited. */
    REVIEWS_MAX = 128,
    CACHED_BYTES_MAX = 4096,
};

struct component_access {
    struct component_access_options options;
    struct kube_https *authentication; /* NULL: not delegated; likewise the next */
    struct kube_https *authorization;
    struct kube_answer_cache users;  /* by token */
    struct kube_answer_cache rights; /* by SubjectAccessReview */
    unsigned n_reviews;              /* in flight */
    bool closing;
};

struct request {
    struct component_access *access;
    struct rpc_call *call;
    struct kube_call review;
    char verb[VERB_MAX];
    struct buf user;     /* format of kube/access/auth/delegated.h; empty: not authenticated */
    struct buf question; /* the cache key */
    yyjson_mut_doc *parsed_user;
};

enum verdict { ALLOWED, UNAUTHORIZED, FORBIDDEN, BUSY, FAILED };

/* --- verdicts --------------------------------------------------------------------------------- */

static void request_free(struct request *r)
{
    yyjson_mut_doc_free(r->parsed_user);
    buf_fini(&r->user);
    buf_fini(&r->question);
    kvs_free(r);
}

static yyjson_mut_val *request_user(const struct request *r, const char *member)
{
    return kube_json_get(yyjson_mut_doc_get_root(r->parsed_user), member);
}

static void request_end(struct request *r, enum verdict verdict)
{
    const struct component_access_options *o = &r->access->options;
    struct kube_status status;

    kube_status_init(&status);
    if (verdict == UNAUTHORIZED) {
        kube_status_unauthorized(&status);
    } else if (verdict == FORBIDDEN) {
        struct kvs_view path = rpc_call_path(r->call);
        const char *name = yyjson_mut_get_str(request_user(r, "user"));

        kube_status_forbidden(&status, NULL, view_make("", 0),
                              "User \"%s\" cannot %s path \"%.*s\"", name != NULL ? name : "",
                              r->verb, (int)path.len, (const char *)path.data);
    } else if (verdict == BUSY) {
        kube_status_unavailable(&status, view_str("too many requests are waiting for a review"));
    } else if (verdict == FAILED) {
        kube_status_internal(&status, "the request could not be authorized");
    }
    log_debug(o->log, "request", LOG_STR("verb", r->verb), LOG_I64("refusal", status.code));
    o->decided(o->ctx, r->call, verdict == ALLOWED ? NULL : &status);
    kube_status_fini(&status);
    request_free(r);
}

/* --- reviews ---------------------------------------------------------------------------------- */

static void review_send(struct request *r,
                        struct kube_https *https,
                        const char *path,
                        const struct buf *body,
                        void (*answered)(struct kube_call *review))
{
    r->review = (struct kube_call){
        .cb = answered, .method = "POST", .path = view_str(path), .body = buf_view(body)};
    if (r->access->n_reviews == REVIEWS_MAX) {
        request_end(r, BUSY);
    } else if (body->failed || kube_https_call(https, &r->access->closing, NULL, &r->review) != 0) {
        request_end(r, FAILED);
    } else {
        r->access->n_reviews++;
    }
}

/* Returns the request of a finished review; NULL if it was canceled. */
static struct request *review_end(struct kube_call *review, const char *kind)
{
    struct request *r = container_of(review, struct request, review);

    r->access->n_reviews--;
    if (r->access->closing || rpc_call_is_canceled(r->call)) {
        rpc_fail(r->call, RPC_UNAVAILABLE, "canceled");
        request_free(r);
        return NULL;
    }
    if (!kube_call_is_ok(review)) {
        log_warn(r->access->options.log, "a token or access review failed", LOG_STR("review", kind),
                 LOG_I64("code", review->code),
                 LOG_STR("why", review->status != 0 ? kvs_strerror(review->status) : ""));
    }
    return r;
}

static void review_cache(struct request *r,
                         struct kube_answer_cache *cache,
                         struct kvs_view answer,
                         uint32_t ttl_ms)
{
    if (ttl_ms > 0 && !r->question.failed && r->question.len <= CACHED_BYTES_MAX) {
        kube_answer_cache_put(cache, buf_view(&r->question), answer,
                              loop_now_ms(r->access->options.loop) + ttl_ms);
    }
}

/* --- authorization ---------------------------------------------------------------------------- */

static void right_reviewed(struct kube_call *review)
{
    struct request *r = review_end(review, "SubjectAccessReview");
    const struct kube_component_access *how;
    bool allowed = false;

    if (r == NULL) {
        return;
    }
    if (!kube_call_is_ok(review) || kube_delegated_allowed(review->json, &allowed) != 0) {
        request_end(r, FAILED);
        return;
    }
    how = r->access->options.how;
    review_cache(r, &r->access->rights, view_str(allowed ? "yes" : ""),
                 allowed ? how->allowed_ms : how->denied_ms);
    request_end(r, allowed ? ALLOWED : FORBIDDEN);
}

static struct kvs_view without_slash(struct kvs_view path)
{
    const char *text = path.data;

    return path.len > 0 && text[0] == '/' ? view_make(text + 1, path.len - 1) : path;
}

static bool path_is_open(const char *patterns, struct kvs_view whole_path)
{
    struct kvs_view path = without_slash(whole_path);
    struct kvs_view pattern;

    while (view_next_item(&patterns, &pattern)) {
        struct kvs_view open = without_slash(pattern);
        bool is_prefix = open.len > 0 && ((const char *)open.data)[open.len - 1] == '*';

        if (is_prefix ? path.len >= open.len - 1 && memcmp(path.data, open.data, open.len - 1) == 0
                      : view_equal(path, open)) {
            return true;
        }
    }
    return false;
}

static bool request_is_of(const struct request *r, const char *group)
{
    return kube_json_list_has(request_user(r, "groups"), view_str(group));
}

static bool request_needs_no_review(const struct request *r)
{
    const char *open = r->access->options.how->open_paths;
    struct kvs_view path = rpc_call_path(r->call);

    return path_is_open(open != NULL ? open : KUBE_COMPONENT_OPEN_PATHS, path) ||
           request_is_of(r, KUBE_GROUP_MASTERS) ||
           (request_is_of(r, "system:monitoring") && strcmp(r->verb, "get") == 0 &&
            view_equal_str(path, "/metrics"));
}

static void request_review_right(struct request *r)
{
    struct component_access *a = r->access;
    struct kvs_view known;

    buf_clear(&r->question);
    if (kube_delegated_path_review(&r->question, buf_view(&r->user), r->verb,
                                   rpc_call_path(r->call)) != 0) {
        request_end(r, FAILED);
    } else if (kube_answer_cache_get(&a->rights, buf_view(&r->question),
                                     loop_now_ms(a->options.loop), &known)) {
        request_end(r, known.len > 0 ? ALLOWED : FORBIDDEN);
    } else {
        review_send(r, a->authorization, "/apis/authorization.k8s.io/v1/subjectaccessreviews",
                    &r->question, right_reviewed);
    }
}

static void request_authorize(struct request *r)
{
    const struct kube_json_limits limits = kube_json_limits_default();

    if (r->user.len == 0 || r->user.failed ||
        kube_json_read(buf_view(&r->user), &limits, kube_json_heap(), &r->parsed_user, NULL) != 0) {
        request_end(r, UNAUTHORIZED);
    } else if (request_needs_no_review(r)) {
        request_end(r, ALLOWED);
    } else if (r->access->authorization == NULL) {
        request_end(r, FORBIDDEN);
    } else {
        request_review_right(r);
    }
}

/* --- authentication --------------------------------------------------------------------------- */

static void token_reviewed(struct kube_call *review)
{
    struct request *r = review_end(review, "TokenReview");

    if (r == NULL) {
        return;
    }
    if (!kube_call_is_ok(review) || kube_delegated_user_of_review(&r->user, review->json) != 0) {
        request_end(r, UNAUTHORIZED);
        return;
    }
    review_cache(r, &r->access->users, buf_view(&r->user), r->access->options.how->token_ms);
    request_authorize(r);
}

static void request_review_token(struct request *r, struct kvs_view token)
{
    struct component_access *a = r->access;
    struct kvs_view known;
    BUF(body);

    if (kube_answer_cache_get(&a->users, token, loop_now_ms(a->options.loop), &known)) {
        buf_append_view(&r->user, known);
        request_authorize(r);
        return;
    }
    buf_append_view(&r->question, token);
    kube_delegated_token_review(&body, token);
    review_send(r, a->authentication, "/apis/authentication.k8s.io/v1/tokenreviews", &body,
                token_reviewed);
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

/* Sets the user from a front proxy's headers. KVS_E_INVALID: they name no user. KVS_E_NOMEM. */
static int request_read_proxy(struct request *r)
{
    struct arena *arena = rpc_call_arena(r->call);
    struct kube_header *headers;
    struct kube_header one;
    struct kube_user user;
    size_t at = 0;
    size_t n = 0;
    int err;

    while (rpc_call_header_next(r->call, &at, &one.name, &one.value)) {
        n++;
    }
    headers = arena_calloc(arena, n + 1, sizeof *headers);
    if (headers == NULL) {
        return KVS_E_NOMEM;
    }
    at = 0;
    for (size_t i = 0; i < n; i++) {
        (void)rpc_call_header_next(r->call, &at, &headers[i].name, &headers[i].value);
    }
    err = kube_front_proxy_user(&r->access->options.how->proxies, arena, headers, n, &user);
    return err != 0 ? err : kube_delegated_user_write(&r->user, &user);
}

static void request_authenticate(struct request *r)
{
    const struct kube_front_proxy *proxies = &r->access->options.how->proxies;
    const struct stream_peer *peer = rpc_call_peer(r->call);
    int err = KVS_E_INVALID;
    struct kvs_view token;

    if (peer != NULL && peer->is_proxy && kube_front_proxy_allows(proxies, peer->common_name)) {
        err = request_read_proxy(r);
    }
    if (err != KVS_E_INVALID) {
        r->user.failed = r->user.failed || err != 0;
    } else if (peer != NULL && peer->verified && peer->common_name != NULL) {
        kube_delegated_user_of_certificate(&r->user, peer->common_name, peer->organizations,
                                           peer->n_organizations);
    } else if (r->access->authentication != NULL && bearer_token(r->call, &token)) {
        request_review_token(r, token);
        return;
    } else if (peer == NULL || peer->fingerprint == NULL) {
        buf_append_str(&r->user, KUBE_DELEGATED_ANONYMOUS);
    }
    request_authorize(r);
}

void component_access_check(struct component_access *access, struct rpc_call *call)
{
    struct request *r = kvs_calloc(1, sizeof *r);
    struct kvs_view method = rpc_http_method(call);

    r->access = access;
    r->call = call;
    for (size_t i = 0; i < method.len && i < VERB_MAX - 1; i++) {
        r->verb[i] = (char)tolower(((const unsigned char *)method.data)[i]);
    }
    request_authenticate(r);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static int access_connect(const struct component_access_options *o,
                          const char *kubeconfig,
                          struct kube_https **ret_https,
                          struct kvs_error *error)
{
    return kubeconfig == NULL
               ? 0
               : kube_https_open_lazily(o->loop, o->log, kubeconfig, o->agent, ret_https, error);
}

int component_access_open(const struct component_access_options *options,
                          struct component_access **ret_access,
                          struct kvs_error *error)
{
    struct component_access *a = kvs_calloc(1, sizeof *a);
    int err;

    a->options = *options;
    kube_answer_cache_init(&a->users);
    kube_answer_cache_init(&a->rights);
    err =
        access_connect(options, options->how->authentication_kubeconfig, &a->authentication, error);
    if (err == 0) {
        err = access_connect(options, options->how->authorization_kubeconfig, &a->authorization,
                             error);
    }
    if (err != 0) {
        component_access_free(a);
        return err;
    }
    *ret_access = a;
    return 0;
}

void component_access_free(struct component_access *access)
{
    if (access == NULL) {
        return;
    }
    access->closing = true;
    kube_https_close(access->authentication);
    kube_https_close(access->authorization);
    kube_answer_cache_fini(&access->users);
    kube_answer_cache_fini(&access->rights);
    kvs_free(access);
}
