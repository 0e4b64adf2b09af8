/* Impersonation. The verb "impersonate" allows all that the other user may do. The constrained form
 * needs two permissions: "impersonate:MODE" on the identity, and "impersonate-on:MODE:VERB" on what
 * is requested. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/access/auth/user_extra.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/decide.h"
#include "kube/object/text/names.h"

#define AUTHENTICATION "authentication.k8s.io"

enum { IMPERSONATED_MAX = 1000 }; /* headers of one request; each may cost a webhook call */

/* What the headers Impersonate-* ask for. */
struct impersonation {
    struct kube_user user;
    struct kvs_view *groups;
    struct kube_user_extra *extra;
    const char *constraint; /* the verb that allowed it; NULL: "impersonate" */
};

static size_t impersonation_count(const struct api_call *c)
{
    struct kvs_view name;
    struct kvs_view value;
    size_t at = 0;
    size_t n = 0;

    while (rpc_call_header_next(c->call, &at, &name, &value)) {
        n += view_starts_with(name, "impersonate-");
    }
    return n;
}

static int impersonation_read(struct api_call *c, size_t n_headers, struct impersonation *i)
{
    struct kvs_view name;
    struct kvs_view value;
    struct kvs_view key;
    size_t at = 0;

    i->groups = arena_calloc(c->arena, n_headers + 3, sizeof *i->groups);
    i->extra = arena_calloc(c->arena, n_headers + 1, sizeof *i->extra);
    if (i->groups == NULL || i->extra == NULL) {
        return KVS_E_NOMEM;
    }
    while (rpc_call_header_next(c->call, &at, &name, &value)) {
        if (!view_cut_prefix(name, "impersonate-", &key)) {
            continue;
        }
        if (view_equal_str(key, "user")) {
            i->user.name = i->user.name.len == 0 ? value : i->user.name; /* the first, as in Go */
        } else if (view_equal_str(key, "uid")) {
            i->user.uid = value;
        } else if (view_equal_str(key, "group")) {
            i->groups[i->user.n_groups++] = value;
        } else if (view_cut_prefix(key, "extra-", &key) &&
                   user_extra_add(c->arena, i->extra, &i->user.n_extra, key, value) != 0) {
            return KVS_E_NOMEM;
        }
    }
    i->user.groups = i->groups;
    i->user.extra = i->extra;
    return 0;
}

/* One way to be allowed. */
struct attempt {
    struct api_call *c;
    const char *verb;
    bool is_constrained;
    struct kube_access access; /* the last one that was checked */
    bool has_identity;         /* the user name was allowed */
    const char *reason;        /* of a refusal that no permission can lift; NULL: none */
};

static int attempt_decide(struct attempt *a)
{
    struct api_decision decision = {.allowed = false};
    int err = a->reason != NULL ? 0 : api_decide(a->c, &a->c->user, &a->access, NULL, &decision);

    return err != 0 || decision.allowed ? err : KVS_E_INVALID;
}

static void
attempt_aim(struct attempt *a, const char *group, const char *resource, struct kvs_view name)
{
    const struct kvs_view none = {"", 0};

    a->access = (struct kube_access){.verb = view_str(a->verb),
                                     .is_resource = true,
                                     .group = view_str(a->is_constrained ? AUTHENTICATION : group),
                                     .version = VIEW_LITERAL("v1"),
                                     .resource = view_str(resource),
                                     .sub = none,
                                     .namespace = none,
                                     .name = name};
}

static void attempt_aim_at_user(struct attempt *a, struct kvs_view user)
{
    struct kvs_view namespace;
    struct kvs_view name;

    if (kube_user_service_account(user, &namespace, &name)) {
        attempt_aim(a, "", "serviceaccounts", name);
        a->access.namespace = namespace;
    } else {
        attempt_aim(a, "", "users", user);
    }
}

static bool is_extra_key(struct kvs_view key)
{
    const char *text = key.data;
    const char *slash = key.len == 0 ? NULL : memchr(text, '/', key.len);
    struct kube_name_messages messages;

    for (size_t i = 0; i < key.len; i++) {
        if (text[i] == '\0' ||
            strchr("abcdefghijklmnopqrstuvwxyz0123456789/-._~%!$&'()*+,;=:", text[i]) == NULL) {
            return false;
        }
    }
    return slash != NULL && slash + 1 < text + key.len &&
           kube_name_dns1123_subdomain(view_make(text, (size_t)(slash - text)), &messages);
}

static int attempt_extra(struct attempt *a, const struct kube_user_extra *extra)
{
    int err = 0;

    for (size_t i = 0; i < extra->n_values && err == 0; i++) {
        attempt_aim(a, AUTHENTICATION, "userextras", extra->values[i]);
        a->access.sub = extra->key;
        if (a->is_constrained && (extra->values[i].len == 0 || !is_extra_key(extra->key))) {
            a->reason = "an extra needs a value and a lowercase key such as example.com/name";
        }
        err = attempt_decide(a);
    }
    return err;
}

static int attempt_action(struct attempt *a)
{
    const struct kube_access *request = &a->c->access;
    size_t size = strlen(a->verb) + sizeof "-on:" + request->verb.len;
    char *verb = arena_alloc(a->c->arena, size);

    if (verb == NULL) {
        return KVS_E_NOMEM;
    }
    (void)snprintf(verb, size, "impersonate-on%s:%.*s", a->verb + strlen("impersonate"),
                   (int)request->verb.len,
                   request->verb.len == 0 ? "" : (const char *)request->verb.data);
    a->access = *request;
    a->access.verb = view_str(verb);
    return attempt_decide(a);
}

/* Starts with a->access, which is about the user name. */
static int attempt_run(struct attempt *a, const struct kube_user *user)
{
    int err = attempt_decide(a);

    a->has_identity = err == 0;
    for (size_t i = 0; i < user->n_groups && err == 0; i++) {
        attempt_aim(a, "", "groups", user->groups[i]);
        if (a->is_constrained &&
            (user->groups[i].len == 0 || view_equal_str(user->groups[i], KUBE_GROUP_MASTERS))) {
            a->reason = "impersonating this group is not allowed";
        }
        err = attempt_decide(a);
    }
    for (size_t i = 0; i < user->n_extra && err == 0; i++) {
        err = attempt_extra(a, &user->extra[i]);
    }
    if (user->uid.len > 0 && err == 0) {
        attempt_aim(a, AUTHENTICATION, "uids", user->uid);
        err = attempt_decide(a);
    }
    return err == 0 && a->is_constrained ? attempt_action(a) : err;
}

static bool is_node_name(struct kvs_view user, struct kvs_view *ret_node)
{
    struct kube_name_messages messages;

    return view_cut_prefix(user, "system:node:", ret_node) &&
           kube_name_dns1123_subdomain(*ret_node, &messages);
}

/* True for a service account whose token is bound to the node, or to a pod on it. */
static bool runs_on(const struct kube_user *user, struct kvs_view node)
{
    struct kvs_view namespace;
    struct kvs_view name;

    for (size_t i = 0; i < user->n_extra; i++) {
        if (view_equal_str(user->extra[i].key, "authentication.kubernetes.io/node-name")) {
            return user->extra[i].n_values == 1 && view_equal(user->extra[i].values[0], node) &&
                   kube_user_service_account(user->name, &namespace, &name);
        }
    }
    return false;
}

/* Fills at most two. Nodes and service accounts cannot be given groups, extras or a uid. */
static size_t
constrained_attempts(struct api_call *c, const struct kube_user *user, struct attempt *to)
{
    bool is_bare = user->uid.len == 0 && user->n_groups == 0 && user->n_extra == 0;
    struct kvs_view namespace;
    struct kvs_view name;
    size_t n = 0;

    to[0] = to[1] = (struct attempt){.c = c, .is_constrained = true};
    if (!is_node_name(user->name, &name)) {
        bool is_account = kube_user_service_account(user->name, &namespace, &name);

        to->verb = is_account ? "impersonate:serviceaccount" : "impersonate:user-info";
        attempt_aim_at_user(to, user->name);
        return is_bare || !is_account ? 1 : 0;
    }
    if (runs_on(&c->user, name)) {
        to[n].verb = "impersonate:associated-node";
        attempt_aim(&to[n++], "", "nodes", VIEW_LITERAL("*"));
    }
    to[n].verb = "impersonate:arbitrary-node";
    attempt_aim(&to[n++], "", "nodes", name);
    return is_bare ? n : 0;
}

/* A refusal is about the first attempt that got past the user name, or else the last one. */
static int
impersonation_authorize(struct api_call *c, struct impersonation *i, struct kube_status *status)
{
    struct attempt attempts[3];
    size_t n = api_gate_is_on(c->api, KUBE_GATE_ConstrainedImpersonation)
                   ? constrained_attempts(c, &i->user, attempts)
                   : 0;
    const struct attempt *told = attempts;

    attempts[n] = (struct attempt){.c = c, .verb = "impersonate"};
    attempt_aim_at_user(&attempts[n], i->user.name);
    for (size_t k = 0; k <= n; k++) {
        int err = attempt_run(&attempts[k], &i->user);

        if (err != KVS_E_INVALID) {
            i->constraint = k < n ? attempts[k].verb : NULL;
            return err;
        }
    }
    while (told < &attempts[n] && !told->has_identity) {
        told++;
    }
    return kube_access_forbidden(&told->access, &c->user,
                                 view_str(told->reason == NULL ? "" : told->reason), c->arena,
                                 status) != 0
               ? KVS_E_NOMEM
               : KVS_E_INVALID;
}

/* Groups that everybody has whom nobody gave any. */
static int impersonation_add_groups(struct api_call *c, struct impersonation *i)
{
    struct kvs_view namespace;
    struct kvs_view name;
    const struct kvs_view *own;
    size_t *n = &i->user.n_groups;

    if (i->constraint != NULL && is_node_name(i->user.name, &name)) {
        i->groups[(*n)++] = VIEW_LITERAL(KUBE_GROUP_NODES);
    }
    if (*n == 0 && kube_user_service_account(i->user.name, &namespace, &name)) {
        own = kube_user_account_groups(c->arena, namespace);
        if (own == NULL) {
            return KVS_E_NOMEM;
        }
        memcpy(i->groups, own, 2 * sizeof *own);
        *n = 2;
    }
    if (view_equal_str(i->user.name, KUBE_USER_ANONYMOUS)) {
        i->groups[(*n)++] = VIEW_LITERAL(KUBE_GROUP_ANYBODY);
    } else if (!kube_user_in(&i->user, KUBE_GROUP_AUTHENTICATED)) {
        i->groups[(*n)++] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    }
    return 0;
}

int api_impersonate(struct api_call *c, struct kube_status *status)
{
    struct impersonation i = {.constraint = NULL};
    size_t n_headers = impersonation_count(c);
    int err;

    if (n_headers == 0) {
        return 0;
    }
    if (n_headers > IMPERSONATED_MAX) {
        kube_status_bad_request(status, "more than %d impersonation headers", IMPERSONATED_MAX);
        return KVS_E_INVALID;
    }
    err = impersonation_read(c, n_headers, &i);
    if (err != 0) {
        return err;
    }
    if (i.user.name.len == 0) {
        kube_status_bad_request(status, "requested groups, uid or extra without impersonating a "
                                        "user");
        return KVS_E_INVALID;
    }
    err = impersonation_authorize(c, &i, status);
    if (err == 0) {
        err = impersonation_add_groups(c, &i);
    }
    if (err == 0) {
        c->user = i.user;
        api_audit_impersonated(c, i.constraint);
    }
    return err;
}
