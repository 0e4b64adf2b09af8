/* Questions about users, which store nothing: may I, may they, what may I, who am I, whose token is
 * this? The object that was sent comes back with its status filled in. */

#include "base/alloc.h"
#include "base/clock.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_auth.h"
#include "kube/api/hooks/hook.h"
#include "kube/api/users/decide.h"
#include "kube/object/kinds/policy/review.h"
#include "kube/object/meta/object_meta.h"

struct review {
    struct api_call *call;
    struct kube_request request;
    yyjson_mut_doc *doc;
    yyjson_mut_val *spec;
    yyjson_mut_val *status; /* being filled in */
};

static bool review_add_text(struct review *r, const char *key, struct kvs_view text)
{
    return yyjson_mut_obj_add_strncpy(r->doc, r->status, key, text.len == 0 ? "" : text.data,
                                      text.len);
}

static int review_result(bool ok)
{
    return ok ? 0 : KVS_E_NOMEM;
}

/* --- may they --------------------------------------------------------------------------------- */

static int review_validate(struct review *r, enum kube_review_kind kind)
{
    const struct kube_change change = {.resource = r->call->route.resource, .doc = r->doc};
    struct kube_errors errors;
    int err;

    kube_errors_init(&errors);
    kube_review_validate(&change, kind, r->request.object, &errors);
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&r->request.status, change.resource, view_make("", 0), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

/* spec.resourceAttributes or spec.nonResourceAttributes, one of them. */
static struct kube_access review_access(const struct review *r)
{
    yyjson_mut_val *resource = kube_json_get(r->spec, "resourceAttributes");
    yyjson_mut_val *path = kube_json_get(r->spec, "nonResourceAttributes");

    if (yyjson_mut_is_obj(path)) {
        return (struct kube_access){.verb = kube_json_get_str(path, "verb"),
                                    .path = kube_json_get_str(path, "path")};
    }
    return (struct kube_access){.verb = kube_json_get_str(resource, "verb"),
                                .is_resource = true,
                                .group = kube_json_get_str(resource, "group"),
                                .version = kube_json_get_str(resource, "version"),
                                .resource = kube_json_get_str(resource, "resource"),
                                .sub = kube_json_get_str(resource, "subresource"),
                                .namespace = kube_json_get_str(resource, "namespace"),
                                .name = kube_json_get_str(resource, "name")};
}

static int review_decide(struct review *r, const struct kube_user *user)
{
    struct kube_access access = review_access(r);
    struct api_decision decision;
    struct buf reason;
    struct buf fields;
    struct buf labels;
    struct buf trouble;
    bool ok = true;
    int err;

    buf_init(&reason);
    buf_init(&fields);
    buf_init(&labels);
    buf_init(&trouble);
    kube_review_selectors(kube_json_get(r->spec, "resourceAttributes"), &fields, &labels, &trouble);
    access.fields = buf_view(&fields);
    access.labels = buf_view(&labels);
    err = fields.failed || labels.failed ? KVS_E_NOMEM
                                         : api_decide(r->call, user, &access, &reason, &decision);
    if (err == 0 && decision.error != NULL) {
        buf_printf(&trouble, "%s%s", trouble.len > 0 ? "; " : "", decision.error);
    }
    if (err == 0) {
        ok = !trouble.failed &&
             yyjson_mut_obj_add_bool(r->doc, r->status, "allowed", decision.allowed) &&
             (!decision.denied || yyjson_mut_obj_add_bool(r->doc, r->status, "denied", true)) &&
             (reason.len == 0 || review_add_text(r, "reason", buf_view(&reason))) &&
             (trouble.len == 0 || review_add_text(r, "evaluationError", buf_view(&trouble)));
    }
    buf_fini(&trouble);
    buf_fini(&labels);
    buf_fini(&fields);
    buf_fini(&reason);
    return err == 0 ? review_result(ok) : err;
}

static int review_self_access(struct review *r)
{
    int err = review_validate(r, KUBE_REVIEW_SELF);

    return err != 0 ? err : review_decide(r, &r->call->user);
}

/* The texts of a list, in the call's arena. */
static int
review_texts(struct review *r, yyjson_mut_val *list, const struct kvs_view **ret, size_t *ret_n)
{
    struct kvs_view *texts =
        arena_calloc(r->call->arena, yyjson_mut_arr_size(list) + 1, sizeof *texts);
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    *ret = texts;
    *ret_n = 0;
    if (texts == NULL) {
        return KVS_E_NOMEM;
    }
    (void)yyjson_mut_arr_iter_init(list, &iter);
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        texts[(*ret_n)++] = kube_json_str(item);
    }
    return 0;
}

static int review_extra(struct review *r, struct kube_user *user)
{
    yyjson_mut_val *map = kube_json_get(r->spec, "extra");
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(map);
    struct kube_user_extra *extra =
        arena_calloc(r->call->arena, yyjson_mut_obj_size(map) + 1, sizeof *extra);
    yyjson_mut_val *key;
    int err = extra == NULL ? KVS_E_NOMEM : 0;

    user->extra = extra;
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        struct kube_user_extra *one = &extra[user->n_extra++];

        one->key = kube_json_str(key);
        err = review_texts(r, yyjson_mut_obj_iter_get_val(key), &one->values, &one->n_values);
    }
    return err;
}

static int review_access_of(struct review *r)
{
    struct kube_user user = {.name = kube_json_get_str(r->spec, "user"),
                             .uid = kube_json_get_str(r->spec, "uid")};
    int err = review_validate(r, r->call->route.resource->namespaced ? KUBE_REVIEW_LOCAL
                                                                     : KUBE_REVIEW_OTHER);

    if (err == 0) {
        err = review_texts(r, kube_json_get(r->spec, "groups"), &user.groups, &user.n_groups);
    }
    if (err == 0) {
        err = review_extra(r, &user);
    }
    return err != 0 ? err : review_decide(r, &user);
}

/* Of the question, the answer repeats nothing. */
static bool review_forget(struct review *r, const char *member)
{
    return yyjson_mut_obj_put(r->request.object, yyjson_mut_str(r->doc, member),
                              yyjson_mut_obj(r->doc));
}

/* --- what may I ------------------------------------------------------------------------------- */

/* A role is listed once for each of its bindings. */
enum { REVIEW_TEXTS_MAX = 100000 };

struct review_rules {
    struct review *review;
    yyjson_mut_val *resources;
    yyjson_mut_val *paths;
    size_t n_texts;
    bool ok;
};

static void review_list(struct review_rules *rules,
                        yyjson_mut_val *to,
                        const char *key,
                        const struct rbac_texts *texts)
{
    yyjson_mut_doc *doc = rules->review->doc;
    yyjson_mut_val *list = yyjson_mut_arr(doc);

    for (size_t i = 0; i < texts->n && rules->ok; i++) {
        rules->ok = yyjson_mut_arr_add_strncpy(doc, list, texts->at[i].data, texts->at[i].len);
    }
    rules->n_texts += texts->n;
    if (texts->n > 0) {
        rules->ok = rules->ok && yyjson_mut_obj_add_val(doc, to, key, list);
    }
}

static void review_add_rules(void *ctx, const struct rbac_rules *from)
{
    struct review_rules *rules = ctx;

    for (size_t i = 0; i < from->n && rules->n_texts <= REVIEW_TEXTS_MAX; i++) {
        const struct rbac_rule *rule = &from->at[i];
        yyjson_mut_val *to = yyjson_mut_obj(rules->review->doc);

        review_list(rules, to, "verbs", &rule->verbs);
        if (rule->resources.n > 0) {
            review_list(rules, to, "apiGroups", &rule->groups);
            review_list(rules, to, "resources", &rule->resources);
            review_list(rules, to, "resourceNames", &rule->names);
            rules->ok = rules->ok && yyjson_mut_arr_append(rules->resources, to);
        } else if (rule->paths.n > 0) {
            review_list(rules, to, "nonResourceURLs", &rule->paths);
            rules->ok = rules->ok && yyjson_mut_arr_append(rules->paths, to);
        }
    }
}

/* Who decides without a list of rules; NULL: nobody. */
static const char *review_incomplete(const struct api_call *c)
{
    struct kvs_view node;
    bool is_node = kube_user_node(&c->user, &node);
    bool asks = api_decisions_ask(c->api);

    return is_node && asks ? "[node authorizer does not support user rule resolution, webhook "
                             "authorizer does not support user rule resolution]"
           : is_node       ? "node authorizer does not support user rule resolution"
           : asks          ? "webhook authorizer does not support user rule resolution"
                           : NULL;
}

static int review_self_rules(struct review *r)
{
    struct review_rules rules = {.review = r,
                                 .resources = yyjson_mut_arr(r->doc),
                                 .paths = yyjson_mut_arr(r->doc),
                                 .ok = true};
    struct kvs_view namespace = kube_json_get_str(r->spec, "namespace");
    const char *incomplete = review_incomplete(r->call);

    if (namespace.len == 0) {
        kube_status_bad_request(&r->request.status, "no namespace on request");
        return KVS_E_INVALID;
    }
    kube_rbac_each(kube_authorizer_rbac(r->call->api->auth->authorizer), &r->call->user, namespace,
                   review_add_rules, &rules);
    if (rules.n_texts > REVIEW_TEXTS_MAX) {
        incomplete = "the list of rules is cut off after 100000 verbs, resources and names";
    }
    rules.ok = rules.ok && review_forget(r, "metadata") && review_forget(r, "spec") &&
               yyjson_mut_obj_add_val(r->doc, r->status, "resourceRules", rules.resources) &&
               yyjson_mut_obj_add_val(r->doc, r->status, "nonResourceRules", rules.paths) &&
               yyjson_mut_obj_add_bool(r->doc, r->status, "incomplete", incomplete != NULL);
    if (incomplete != NULL) {
        rules.ok =
            rules.ok && yyjson_mut_obj_add_str(r->doc, r->status, "evaluationError", incomplete);
    }
    return review_result(rules.ok);
}

/* --- who -------------------------------------------------------------------------------------- */

static int review_self(struct review *r)
{
    const struct clock *clock = clock_system();
    const struct kube_time now = {.seconds = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000)};
    yyjson_mut_val *info = kube_user_json(r->doc, &r->call->user);

    return review_result(info != NULL && review_forget(r, "metadata") &&
                         kube_meta_set_time(r->doc, r->request.object, "creationTimestamp", now) ==
                             0 &&
                         yyjson_mut_obj_add_val(r->doc, r->status, "userInfo", info));
}

static int review_token(struct review *r)
{
    struct kvs_view token = kube_json_get_str(r->spec, "token");
    struct kube_token_audiences audiences;
    yyjson_mut_val *list = yyjson_mut_arr(r->doc);
    yyjson_mut_val *info;
    struct kube_user user;
    struct buf why;
    bool ok = true;
    int err;

    if (token.len == 0) {
        kube_status_bad_request(&r->request.status,
                                "token is required for TokenReview in authentication");
        return KVS_E_INVALID;
    }
    err = review_texts(r, kube_json_get(r->spec, "audiences"), &audiences.at, &audiences.n);
    buf_init(&why);
    if (err == 0) {
        err = api_authenticate(r->call, token, &audiences, &user, &why);
    }
    if (err == KVS_E_INVALID) {
        ok = yyjson_mut_obj_add_obj(r->doc, r->status, "user") != NULL &&
             review_add_text(r, "error",
                             why.len == 0 ? VIEW_LITERAL("invalid bearer token") : buf_view(&why));
        buf_fini(&why);
        return review_result(ok);
    }
    buf_fini(&why);
    if (err != 0) {
        return err;
    }
    for (size_t i = 0; i < audiences.n && ok; i++) {
        ok = yyjson_mut_arr_add_strn(r->doc, list, audiences.at[i].data, audiences.at[i].len);
    }
    info = kube_user_json(r->doc, &user);
    return review_result(ok && info != NULL &&
                         yyjson_mut_obj_add_bool(r->doc, r->status, "authenticated", true) &&
                         yyjson_mut_obj_add_val(r->doc, r->status, "user", info) &&
                         yyjson_mut_obj_add_val(r->doc, r->status, "audiences", list));
}

/* --- the way of all --------------------------------------------------------------------------- */

static int (*const reviews[KUBE_RES_COUNT])(struct review *r) = {
    [KUBE_RES_SELF_SUBJECT_ACCESS_REVIEW] = review_self_access,
    [KUBE_RES_SUBJECT_ACCESS_REVIEW] = review_access_of,
    [KUBE_RES_LOCAL_SUBJECT_ACCESS_REVIEW] = review_access_of,
    [KUBE_RES_SELF_SUBJECT_RULES_REVIEW] = review_self_rules,
    [KUBE_RES_SELF_SUBJECT_REVIEW] = review_self,
    [KUBE_RES_TOKEN_REVIEW] = review_token,
};

/* The metadata as that of any new object. */
static int review_place(struct review *r)
{
    static const char *const wiped[] = {"uid", "selfLink", "creationTimestamp", "deletionTimestamp",
                                        "deletionGracePeriodSeconds"};
    struct kube_request *q = &r->request;
    struct kvs_view namespace = r->call->route.namespace;
    struct kvs_view given = kube_meta_text(q->object, "namespace");

    for (size_t i = 0; i < ARRAY_LEN(wiped); i++) {
        if (kube_json_is_set(kube_json_get(kube_json_get(q->object, "metadata"), wiped[i]))) {
            kube_meta_remove(q->object, wiped[i]);
        }
    }
    if (namespace.len == 0) {
        kube_meta_remove(q->object, "namespace");
        return 0;
    }
    if (given.len > 0 && !view_equal(given, namespace)) {
        kube_status_bad_request(&q->status, "the namespace of the provided object does not match "
                                            "the namespace sent on the request");
        return KVS_E_INVALID;
    }
    return kube_meta_set_text(q->doc, q->object, "namespace", namespace);
}

static void review_end(struct review *r, int err)
{
    if (err == KVS_E_NOMEM) {
        kube_status_internal(&r->request.status, "out of memory");
    }
    api_reply_request(r->call, &r->request);
    kube_request_fini(&r->request);
    kvs_free(r);
}

/* Again after each wait for somebody's word: nothing has been changed meanwhile. */
static void review_answer(struct api_call *c)
{
    struct review *r = c->go_on_ctx;
    struct kube_request *q = &r->request;
    int err;

    r->doc = q->doc;
    r->spec = kube_json_get(q->object, "spec");
    r->status = yyjson_mut_obj(q->doc);
    c->go_on = review_answer;
    err = q->status.code != 0 ? KVS_E_INVALID : reviews[c->route.resource->id](r);
    if (err == API_WAITS) {
        return;
    }
    c->go_on = NULL;
    if (err == 0 && !yyjson_mut_obj_put(q->object, yyjson_mut_str(q->doc, "status"), r->status)) {
        err = KVS_E_NOMEM;
    }
    q->code = 201;
    review_end(r, err == 0 ? kube_json_write(&q->json, q->object) : err);
}

static void review_judged(struct kube_request *q)
{
    struct review *r = container_of(q, struct review, request);

    r->call->go_on_ctx = r;
    review_answer(r->call);
}

static void review_mutated(struct kube_request *q)
{
    struct review *r = container_of(q, struct review, request);

    if (q->status.code != 0) {
        review_end(r, KVS_E_INVALID);
        return;
    }
    q->cb = review_judged;
    kube_registry_ask(r->call->api->registry, q, KUBE_HOOK_VALIDATE);
}

static void review_start(struct review *r)
{
    struct kube_registry *registry = r->call->api->registry;
    struct kube_request *q = &r->request;
    int err;

    api_request_init(r->call, q);
    if (!kube_gates_is_on(kube_registry_gates(registry),
                          KUBE_GATE_ExcludeAdmissionWebhookVirtualResources)) {
        api_hooks_ask(r->call, q);
    }
    err = kube_request_read(q);
    if (err == 0) {
        api_audit_heard(r->call, q->object);
        err = review_place(r);
    }
    if (err == 0 && q->hook == NULL) { /* with hooks, their first stage does it */
        err = kube_request_manage(registry, q);
    }
    if (err != 0) {
        review_end(r, err);
    } else if (q->hook == NULL) {
        review_judged(q);
    } else {
        q->cb = review_mutated;
        kube_registry_ask(registry, q, KUBE_HOOK_MUTATE);
    }
}

bool api_review(struct api_call *c)
{
    struct review *r;

    if (reviews[c->route.resource->id] == NULL) {
        return false;
    }
    r = kvs_calloc(1, sizeof *r);
    if (r == NULL) {
        api_fail(c);
    } else {
        r->call = c;
        review_start(r);
    }
    return true;
}
