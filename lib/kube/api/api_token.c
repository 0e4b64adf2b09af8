/* POST .../serviceaccounts/NAME/token: a token of the account, for a time, for whom it is meant,
 * and bound to an object if asked for.
 *
 *   READ -(webhooks)-> FRESH (the account may just have been made) -(webhooks, policies)->
 *   KEY -> SIGN (on a worker) -> reply */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/clock.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_auth.h"
#include "kube/api/hooks/hook.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"
#include "kube/api/users/signer.h"

enum {
    EXPIRES_DEFAULT_S = 3600,
    EXPIRES_LEAST_S = 600,
    EXPIRES_MOUNTED_S = 3607, /* what the ServiceAccount admission plugin asks for */
    EXPIRES_EXTENDED_S = 365 * 24 * 3600,
    OBJECT_KEY_MAX = 512,
};

#define EXPIRES_MOST_S (INT64_C(1) << 32)

struct token_call {
    struct api_call *call;
    struct loop *loop;
    struct kube_request request;
    struct api_fresh fresh;
    struct api_auth *auth; /* one reference: signing goes on when the server has gone */
    struct api_key_wait key;
    struct loop_work work;
    struct api_signing signing;
    struct kube_account_token claims;
    yyjson_mut_val *pod; /* that it is bound to; NULL: none */
    char id[KUBE_UID_TEXT_MAX];
    struct buf payload;
    struct buf token;
    int err;
};

/* What is sent here, apart from the account that it is sent to. */
static const struct kube_resource token_requests = {.group = "authentication.k8s.io",
                                                    .version = "v1",
                                                    .kind = "TokenRequest",
                                                    .plural = "tokenrequests"};

static void token_end(struct token_call *t, int err)
{
    if (err == KVS_E_NOMEM) {
        kube_status_internal(&t->request.status, "out of memory");
    } else if (err != 0 && t->request.status.code == 0) {
        kube_status_store(&t->request.status, err);
    }
    api_reply_request(t->call, &t->request);
    kube_request_fini(&t->request);
    buf_fini(&t->payload);
    buf_fini(&t->token);
    api_auth_unref(t->auth);
    kvs_free(t);
}

/* --- what is asked for ------------------------------------------------------------------------ */

static int
token_invalid(struct token_call *t, const char *field, struct kube_bad_value value, const char *why)
{
    const struct kube_path spec = kube_path_root("spec");
    const struct kube_path path = kube_path_child(&spec, field);
    struct kube_errors errors;

    kube_errors_init(&errors);
    kube_errors_invalid(&errors, &path, value, why);
    kube_status_invalid(&t->request.status, &token_requests, view_make("", 0), &errors);
    kube_errors_fini(&errors);
    return KVS_E_INVALID;
}

static int token_read_expiry(struct token_call *t, yyjson_mut_val *spec)
{
    yyjson_mut_val *value = kube_json_get(spec, "expirationSeconds");
    int64_t seconds = yyjson_mut_is_int(value) ? yyjson_mut_get_sint(value) : EXPIRES_DEFAULT_S;
    int64_t most = api_signer_limit(t->auth->signer, t->auth->tokens.expiration_max_s);
    const struct clock *clock = clock_system();

    if (seconds < EXPIRES_LEAST_S) {
        return token_invalid(t, "expirationSeconds", kube_bad_int(seconds),
                             "may not specify a duration less than 10 minutes");
    }
    if (seconds > EXPIRES_MOST_S) {
        return token_invalid(t, "expirationSeconds", kube_bad_int(seconds),
                             "may not specify a duration larger than 2^32 seconds");
    }
    if (most > 0 && seconds > most) {
        buf_printf(&t->request.warnings,
                   "requested expiration of %" PRId64 " seconds shortened to %" PRId64 " seconds",
                   seconds, most);
        buf_append_u8(&t->request.warnings, 0);
        seconds = most;
    }
    t->claims.issued_s = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
    t->claims.not_before_s = t->claims.issued_s;
    t->claims.expires_s = t->claims.issued_s + seconds;
    return yyjson_mut_obj_put(spec, yyjson_mut_str(t->request.doc, "expirationSeconds"),
                              yyjson_mut_int(t->request.doc, seconds))
               ? 0
               : KVS_E_NOMEM;
}

static int token_read_audiences(struct token_call *t, yyjson_mut_val *spec)
{
    const struct kube_token_audiences *own = &t->auth->audiences;
    yyjson_mut_val *list = kube_json_get(spec, "audiences");
    struct kvs_view *audiences =
        arena_calloc(t->call->arena, yyjson_mut_arr_size(list) + 1, sizeof *audiences);
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    if (audiences == NULL) {
        return KVS_E_NOMEM;
    }
    t->claims.audiences = audiences;
    (void)yyjson_mut_arr_iter_init(list, &iter);
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        audiences[t->claims.n_audiences++] = kube_json_str(item);
    }
    if (t->claims.n_audiences > 0) {
        return 0;
    }
    t->claims.audiences = own->at;
    t->claims.n_audiences = own->n;
    list = yyjson_mut_arr(t->request.doc);
    for (size_t i = 0; i < own->n; i++) {
        if (!yyjson_mut_arr_add_strn(t->request.doc, list, own->at[i].data, own->at[i].len)) {
            return KVS_E_NOMEM;
        }
    }
    return yyjson_mut_obj_put(spec, yyjson_mut_str(t->request.doc, "audiences"), list)
               ? 0
               : KVS_E_NOMEM;
}

static int token_read(struct token_call *t)
{
    int err = kube_request_read(&t->request);

    if (err == 0) {
        struct kube_edit e = {.doc = t->request.doc};

        edit_default_int(&e, edit_object(&e, t->request.object, "spec"), "expirationSeconds",
                         EXPIRES_DEFAULT_S);
        api_audit_heard(t->call, t->request.object);
        err = e.failed ? KVS_E_NOMEM : kube_request_manage(t->call->api->registry, &t->request);
    }
    return err;
}

static int token_read_spec(struct token_call *t)
{
    yyjson_mut_val *spec = kube_json_get(t->request.object, "spec");
    int err = token_read_expiry(t, spec);

    return err == 0 ? token_read_audiences(t, spec) : err;
}

/* Whose it is, and since when. */
static int token_describe(struct token_call *t)
{
    struct kube_request *q = &t->request;

    return kube_meta_set_text(q->doc, q->object, "name", t->claims.account.name) != 0 ||
                   kube_meta_set_text(q->doc, q->object, "namespace", t->claims.namespace) != 0 ||
                   kube_meta_set_time(q->doc, q->object, "creationTimestamp",
                                      (struct kube_time){.seconds = t->claims.issued_s}) != 0
               ? KVS_E_NOMEM
               : 0;
}

/* --- what it is bound to ---------------------------------------------------------------------- */

/* An object of a cache, parsed into the request's document: lives as long as that. KVS_E_INVALID:
 * it is not there. */
static int token_find(struct token_call *t,
                      const char *plural,
                      struct kvs_view namespace,
                      struct kvs_view name,
                      yyjson_mut_val **ret_object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str(plural));
    char key[OBJECT_KEY_MAX];
    const struct kube_item *item = NULL;
    int len;

    if (namespace.len + name.len + 2 <= sizeof key) {
        len = snprintf(key, sizeof key, "%.*s%s%.*s", (int)namespace.len,
                       namespace.len == 0 ? "" : (const char *)namespace.data,
                       namespace.len == 0 ? "" : "/", (int)name.len,
                       name.len == 0 ? "" : (const char *)name.data);
        item = kube_cache_get(kube_registry_cache(t->call->api->registry, r),
                              view_make(key, (size_t)len));
    }
    if (item == NULL) {
        kube_status_not_found(&t->request.status, r, name);
        return KVS_E_INVALID;
    }
    return kube_json_read_into(t->request.doc, kube_item_json(item), &limits, ret_object, NULL);
}

static const struct {
    const char *kind;
    const char *plural;
    size_t at; /* in the claims */
} bindable[] = {
    {"Pod", "pods", offsetof(struct kube_account_token, pod)},
    {"Secret", "secrets", offsetof(struct kube_account_token, secret)},
    {"Node", "nodes", offsetof(struct kube_account_token, node)},
};

/* A pod that runs as the account brings its node with it. */
static int token_bind_pod(struct token_call *t, yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    struct kvs_view account = t->claims.account.name;
    yyjson_mut_val *node;
    int err;

    if (!view_equal(kube_json_get_str(spec, "serviceAccountName"), account)) {
        kube_status_bad_request(&t->request.status,
                                "cannot bind token for serviceaccount \"%.*s\" to pod running with "
                                "different serviceaccount name.",
                                (int)account.len, (const char *)account.data);
        return KVS_E_INVALID;
    }
    t->pod = pod;
    t->claims.node.name = kube_json_get_str(spec, "nodeName");
    if (t->claims.node.name.len == 0) {
        return 0;
    }
    err = token_find(t, "nodes", view_make("", 0), t->claims.node.name, &node);
    if (err == KVS_E_INVALID) { /* it is only a fact about the pod */
        kube_status_fini(&t->request.status);
        kube_status_init(&t->request.status);
        return 0;
    }
    if (err == 0) {
        t->claims.node.uid = kube_meta_uid(node);
    }
    return err;
}

static int token_bind_to(struct token_call *t, size_t i, yyjson_mut_val *ref)
{
    bool is_node = strcmp(bindable[i].kind, "Node") == 0;
    struct kvs_view name = kube_json_get_str(ref, "name");
    struct kvs_view uid = kube_json_get_str(ref, "uid");
    struct kube_token_object *o = (void *)((char *)&t->claims + bindable[i].at);
    yyjson_mut_val *object;
    int err = token_find(t, bindable[i].plural, is_node ? view_make("", 0) : t->claims.namespace,
                         name, &object);

    if (err != 0) {
        return err;
    }
    *o = (struct kube_token_object){name, kube_meta_uid(object)};
    if (uid.len > 0 && !view_equal(uid, o->uid)) {
        kube_status_conflict(&t->request.status, &token_requests, t->claims.account.name,
                             "the UID in the bound object reference (%.*s) does not match the UID "
                             "in record. The object might have been deleted and then recreated",
                             (int)uid.len, (const char *)uid.data);
        return KVS_E_INVALID;
    }
    return strcmp(bindable[i].kind, "Pod") == 0 ? token_bind_pod(t, object) : 0;
}

static int token_forbid_node(struct token_call *t, const char *why)
{
    kube_status_forbidden(&t->request.status, t->call->route.resource, t->claims.account.name, "%s",
                          why);
    return KVS_E_INVALID;
}

/* Upstream's admission plugin NodeRestriction: a node gets the tokens of its pods, which end with
 * them, and no others of the accounts that they run as. */
static int token_check_node(struct token_call *t)
{
    yyjson_mut_val *ref = kube_json_get(kube_json_get(t->request.object, "spec"), "boundObjectRef");
    struct kvs_view node;

    if (!kube_user_node(&t->call->user, &node)) {
        return 0;
    }
    if (t->claims.pod.name.len == 0) {
        return token_forbid_node(t, "node requested token not bound to a pod");
    }
    if (kube_json_get_str(ref, "uid").len == 0) {
        return token_forbid_node(t, "node requested token with a pod binding without a uid");
    }
    return view_equal(t->claims.node.name, node)
               ? 0
               : token_forbid_node(
                     t, "node requested token bound to a pod scheduled on a different node");
}

static void token_fresh(struct api_fresh *f);

static void token_authorized(struct api_call *c)
{
    token_fresh(c->go_on_ctx);
}

/* After token_check_node. API_WAITS: token_fresh runs again. */
static int token_check_audience(struct token_call *t)
{
    bool is_default = t->claims.audiences == t->auth->audiences.at;
    struct api_call *c = t->call;
    struct kvs_view node;
    int err;

    if (!kube_user_node(&c->user, &node) ||
        !api_gate_is_on(c->api, KUBE_GATE_ServiceAccountNodeAudienceRestriction)) {
        return 0;
    }
    if (!is_default && t->claims.n_audiences > 1) {
        return token_forbid_node(t, "node may only request 0 or 1 audiences");
    }
    c->go_on = token_authorized;
    c->go_on_ctx = &t->fresh;
    err = api_node_audience_check(c, &t->request, t->pod,
                                  is_default ? VIEW_LITERAL("") : t->claims.audiences[0]);
    if (err != API_WAITS) {
        c->go_on = NULL;
    }
    return err;
}

/* The account may have been deleted and created again since the client saw it. */
static int token_check_uid(struct token_call *t)
{
    static const struct kube_resource about = {.group = "authentication.k8s.io",
                                               .plural = "TokenRequest"};
    struct kube_request *q = &t->request;
    struct kvs_view asked = kube_meta_uid(q->object);
    struct kvs_view own = t->claims.account.uid;

    if (!api_gate_is_on(t->call->api, KUBE_GATE_TokenRequestServiceAccountUIDValidation)) {
        return 0;
    }
    if (asked.len == 0 || view_equal(asked, own)) {
        return kube_meta_set_text(q->doc, q->object, "uid", own);
    }
    kube_status_conflict(
        &q->status, &about, t->claims.account.name,
        "the UID in the token request (%.*s) does not match the UID of the service account (%.*s)",
        (int)asked.len, (const char *)asked.data, (int)own.len, (const char *)own.data);
    return KVS_E_INVALID;
}

static int token_bind(struct token_call *t)
{
    yyjson_mut_val *ref = kube_json_get(kube_json_get(t->request.object, "spec"), "boundObjectRef");
    struct kvs_view kind = kube_json_get_str(ref, "kind");
    struct kvs_view version = kube_json_get_str(ref, "apiVersion");

    if (!yyjson_mut_is_obj(ref)) {
        return 0;
    }
    for (size_t i = 0; i < sizeof bindable / sizeof bindable[0]; i++) {
        if (view_equal_str(kind, bindable[i].kind) && view_equal_str(version, "v1")) {
            return token_bind_to(t, i, ref);
        }
    }
    kube_status_bad_request(
        &t->request.status, "cannot bind token to object of type %s%.*s, Kind=%.*s",
        version.len > 0 && memchr(version.data, '/', version.len) != NULL ? "" : "/",
        PRINT_VIEW(version), PRINT_VIEW(kind));
    return KVS_E_INVALID;
}

/* --- signing ---------------------------------------------------------------------------------- */

static int token_answer(struct token_call *t)
{
    struct kube_request *q = &t->request;
    yyjson_mut_val *status = yyjson_mut_obj(q->doc);
    char time[KUBE_TIME_TEXT_MAX];
    int64_t told_s = t->claims.warn_after_s != 0 ? t->claims.warn_after_s : t->claims.expires_s;

    (void)kube_time_print((struct kube_time){.seconds = told_s}, time);
    if (!yyjson_mut_obj_add_strncpy(q->doc, status, "token", (const char *)t->token.data,
                                    t->token.len) ||
        !yyjson_mut_obj_add_strcpy(q->doc, status, "expirationTimestamp", time) ||
        !yyjson_mut_obj_put(q->object, yyjson_mut_str(q->doc, "status"), status)) {
        return KVS_E_NOMEM;
    }
    q->code = 201;
    return kube_json_write(&q->json, q->object);
}

static void token_signed(struct loop_work *w)
{
    struct token_call *t = container_of(w, struct token_call, work);

    if (t->err == 0) {
        api_audit_issued(t->call, t->id);
    }
    token_end(t, t->err == 0 ? token_answer(t) : t->err);
}

static void token_sign(struct loop_work *w)
{
    struct token_call *t = container_of(w, struct token_call, work);

    t->err = jwt_sign(t->auth->key, buf_view(&t->payload), &t->token);
}

/* For programs that never read their mounted token again. The kubelet is told the usual time. */
static void token_extend(struct token_call *t)
{
    struct kube_account_token *claims = &t->claims;

    if (!t->auth->tokens.extends || claims->pod.name.len == 0 ||
        claims->expires_s - claims->issued_s != EXPIRES_MOUNTED_S) {
        return;
    }
    for (size_t i = 0; i < claims->n_audiences; i++) {
        struct kube_token_audiences one = {&claims->audiences[i], 1};
        const struct kube_token_audiences *own = &t->auth->audiences;

        if (kube_token_audiences_meet(t->call->arena, own, own->at, own->n, &one) != 0) {
            return;
        }
    }
    claims->warn_after_s = claims->expires_s;
    claims->expires_s = claims->issued_s + api_signer_limit(t->auth->signer, EXPIRES_EXTENDED_S);
}

static int token_build(struct token_call *t)
{
    uint8_t random[16];
    yyjson_mut_val *account;
    int err =
        token_find(t, "serviceaccounts", t->claims.namespace, t->claims.account.name, &account);

    if (err == 0) {
        t->claims.account.uid = kube_meta_uid(account);
        err = token_check_uid(t);
    }
    if (err == 0) {
        err = token_bind(t);
    }
    if (err == 0) {
        err = token_check_node(t);
    }
    if (err == 0) {
        err = token_check_audience(t);
    }
    if (err != 0) {
        return err;
    }
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random) {
        return KVS_E_INTERNAL;
    }
    kube_uid_print(random, t->id);
    t->claims.id = view_str(t->id);
    t->claims.issuer = view_str(t->auth->issuer);
    token_extend(t);
    kube_account_token_write(&t->claims, &t->payload);
    return t->payload.failed ? KVS_E_NOMEM : 0;
}

static void token_signed_outside(struct api_signing *s, const char *failure)
{
    struct token_call *t = container_of(s, struct token_call, signing);

    if (failure != NULL) {
        kube_status_internal(&t->request.status, "failed to generate token: %s", failure);
        t->err = KVS_E_INVALID;
    }
    token_signed(&t->work);
}

static void token_key_there(struct api_key_wait *w)
{
    struct token_call *t = container_of(w, struct token_call, key);
    int err = KVS_E_UNAVAILABLE;

    if (t->auth->signer != NULL) {
        t->signing = (struct api_signing){
            .payload = buf_view(&t->payload), .token = &t->token, .done = token_signed_outside};
        err = api_signer_sign(t->auth->signer, &t->signing);
    } else if (t->auth->key != NULL) {
        t->work = (struct loop_work){.run = token_sign, .done = token_signed};
        err = loop_work_submit(t->loop, &t->work);
    }
    if (err != 0) {
        token_end(t, err);
    }
}

static void token_judged(struct kube_request *q)
{
    struct token_call *t = container_of(q, struct token_call, request);

    if (q->status.code != 0) {
        token_end(t, KVS_E_INVALID);
        return;
    }
    t->key.cb = token_key_there;
    api_key_wait(t->auth, &t->key);
}

/* Has webhooks and policies asked, if there are any. */
static void
token_ask(struct token_call *t, enum kube_hook_stage stage, void (*next)(struct kube_request *q))
{
    if (t->request.hook == NULL) {
        next(&t->request);
        return;
    }
    t->request.cb = next;
    kube_registry_ask(t->call->api->registry, &t->request, stage);
}

static void token_fresh(struct api_fresh *f)
{
    struct token_call *t = container_of(f, struct token_call, fresh);
    int err = f->status == 0 ? token_build(t) : f->status;

    if (err == API_WAITS) {
        return;
    }
    if (err == 0) {
        err = token_describe(t);
    }
    if (err != 0) {
        token_end(t, err);
    } else {
        token_ask(t, KUBE_HOOK_VALIDATE, token_judged);
    }
}

/* Webhooks may have changed what is asked for. */
static void token_mutated(struct kube_request *q)
{
    struct token_call *t = container_of(q, struct token_call, request);
    struct api_call *c = t->call;
    int err = q->status.code != 0 ? KVS_E_INVALID : token_read_spec(t);

    if (err != 0) {
        token_end(t, err);
        return;
    }
    api_fresh_start(&t->fresh, c->api->registry,
                    kube_registry_cache(c->api->registry, c->route.resource), 0, token_fresh);
}

void api_token(struct api_call *c)
{
    struct token_call *t = kvs_calloc(1, sizeof *t);
    int err;

    if (t == NULL) {
        api_fail(c);
        return;
    }
    t->call = c;
    t->loop = c->api->loop;
    t->auth = api_auth_ref(c->api->auth);
    api_request_init(c, &t->request);
    api_hooks_ask(c, &t->request);
    buf_init(&t->payload);
    buf_init(&t->token);
    t->claims.namespace = c->route.namespace;
    t->claims.account.name = c->route.name;
    if (c->route.action != KUBE_ACTION_CREATE) {
        kube_status_no_method(&t->request.status, NULL, "");
        err = KVS_E_INVALID;
    } else if (api_signer_is_missing(c->api)) {
        kube_status_internal(&t->request.status, "the token signer has not provided its keys yet");
        err = KVS_E_INVALID;
    } else {
        err = token_read(t);
    }
    if (err != 0) {
        token_end(t, err);
    } else {
        token_ask(t, KUBE_HOOK_MUTATE, token_mutated);
    }
}
