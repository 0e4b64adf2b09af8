#include "kube/access/auth/account_token.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"

#define EXTRA "authentication.kubernetes.io/"

#define LEGACY_ISSUER "kubernetes/serviceaccount"
#define LEGACY        "kubernetes.io/serviceaccount/"

enum { EXTRAS_MAX = 5 };

/* --- writing ---------------------------------------------------------------------------------- */

static bool
token_add_text(yyjson_mut_doc *doc, yyjson_mut_val *to, const char *key, struct kvs_view v)
{
    return yyjson_mut_obj_add_strn(doc, to, key, v.len == 0 ? "" : v.data, v.len);
}

static bool token_add_object(yyjson_mut_doc *doc,
                             yyjson_mut_val *to,
                             const char *key,
                             const struct kube_token_object *o)
{
    yyjson_mut_val *value = yyjson_mut_obj(doc);

    if (o->name.len == 0) {
        return true;
    }
    return token_add_text(doc, value, "name", o->name) &&
           token_add_text(doc, value, "uid", o->uid) && yyjson_mut_obj_add_val(doc, to, key, value);
}

static bool
token_add_legacy(yyjson_mut_doc *doc, yyjson_mut_val *root, const struct kube_account_token *t)
{
    return yyjson_mut_obj_add_str(doc, root, "iss", LEGACY_ISSUER) &&
           token_add_text(doc, root, LEGACY "namespace", t->namespace) &&
           token_add_text(doc, root, LEGACY "secret.name", t->secret.name) &&
           token_add_text(doc, root, LEGACY "service-account.name", t->account.name) &&
           token_add_text(doc, root, LEGACY "service-account.uid", t->account.uid);
}

static bool
token_add_bound(yyjson_mut_doc *doc, yyjson_mut_val *root, const struct kube_account_token *t)
{
    yyjson_mut_val *audiences = yyjson_mut_arr(doc);
    yyjson_mut_val *own = yyjson_mut_obj(doc);
    bool ok = true;

    for (size_t i = 0; i < t->n_audiences && ok; i++) {
        ok = yyjson_mut_arr_add_strn(doc, audiences, t->audiences[i].data, t->audiences[i].len);
    }
    return ok && yyjson_mut_obj_add_val(doc, root, "aud", audiences) &&
           yyjson_mut_obj_add_int(doc, root, "exp", t->expires_s) &&
           yyjson_mut_obj_add_int(doc, root, "iat", t->issued_s) &&
           token_add_text(doc, root, "iss", t->issuer) && token_add_text(doc, root, "jti", t->id) &&
           token_add_text(doc, own, "namespace", t->namespace) &&
           token_add_object(doc, own, "node", &t->node) &&
           token_add_object(doc, own, "pod", &t->pod) &&
           token_add_object(doc, own, "secret", &t->secret) &&
           token_add_object(doc, own, "serviceaccount", &t->account) &&
           (t->warn_after_s == 0 ||
            yyjson_mut_obj_add_int(doc, own, "warnafter", t->warn_after_s)) &&
           yyjson_mut_obj_add_val(doc, root, "kubernetes.io", own) &&
           yyjson_mut_obj_add_int(doc, root, "nbf", t->not_before_s);
}

static yyjson_mut_val *token_json(yyjson_mut_doc *doc, const struct kube_account_token *t)
{
    yyjson_mut_val *root = yyjson_mut_obj(doc);
    bool ok = t->is_legacy ? token_add_legacy(doc, root, t) : token_add_bound(doc, root, t);
    struct buf subject;

    buf_init(&subject);
    buf_append_str(&subject, KUBE_SERVICE_ACCOUNT_USER);
    buf_append_view(&subject, t->namespace);
    buf_append_str(&subject, ":");
    buf_append_view(&subject, t->account.name);
    ok = ok && !subject.failed &&
         yyjson_mut_obj_add_strncpy(doc, root, "sub", (const char *)subject.data, subject.len);
    buf_fini(&subject);
    return ok ? root : NULL;
}

void kube_account_token_write(const struct kube_account_token *token, struct buf *to)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *root = doc == NULL ? NULL : token_json(doc, token);

    if (root == NULL || kube_json_write(to, root) != 0) {
        to->failed = true;
    }
    yyjson_mut_doc_free(doc);
}

/* --- reading ------------------------------------------------------------------------------------
 *
 * The document is in the arena, so texts live as long as that. */

static struct kube_token_object token_object(yyjson_mut_val *own, const char *key)
{
    yyjson_mut_val *value = kube_json_get(own, key);

    return (struct kube_token_object){kube_json_get_str(value, "name"),
                                      kube_json_get_str(value, "uid")};
}

/* "aud" is a text or a list of them. */
static int
token_read_audiences(struct arena *arena, yyjson_mut_val *value, struct kube_account_token *t)
{
    struct kvs_view *list = arena_calloc(arena, yyjson_mut_arr_size(value) + 1, sizeof *list);
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    if (list == NULL) {
        return KVS_E_NOMEM;
    }
    t->audiences = list;
    if (yyjson_mut_is_str(value)) {
        list[t->n_audiences++] = kube_json_str(value);
    }
    (void)yyjson_mut_arr_iter_init(value, &iter);
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (yyjson_mut_is_str(item)) {
            list[t->n_audiences++] = kube_json_str(item);
        }
    }
    return 0;
}

static bool token_time(yyjson_mut_val *root, const char *key, int64_t *ret_s)
{
    yyjson_mut_val *value = kube_json_get(root, key);

    *ret_s = yyjson_mut_get_sint(value);
    return yyjson_mut_is_int(value) && *ret_s >= 0;
}

static bool token_read_legacy(yyjson_mut_val *root, struct kube_account_token *t)
{
    t->namespace = kube_json_get_str(root, LEGACY "namespace");
    t->account.name = kube_json_get_str(root, LEGACY "service-account.name");
    t->account.uid = kube_json_get_str(root, LEGACY "service-account.uid");
    t->secret.name = kube_json_get_str(root, LEGACY "secret.name");
    return t->account.uid.len > 0 && t->secret.name.len > 0;
}

static bool token_read_bound(yyjson_mut_val *root, struct kube_account_token *t)
{
    yyjson_mut_val *own = kube_json_get(root, "kubernetes.io");

    t->id = kube_json_get_str(root, "jti");
    t->namespace = kube_json_get_str(own, "namespace");
    t->account = token_object(own, "serviceaccount");
    t->pod = token_object(own, "pod");
    t->secret = token_object(own, "secret");
    t->node = token_object(own, "node");
    return token_time(root, "exp", &t->expires_s) && token_time(root, "nbf", &t->not_before_s) &&
           token_time(root, "iat", &t->issued_s);
}

int kube_account_token_read(struct arena *arena,
                            struct kvs_view payload,
                            struct kube_account_token *ret_token)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const yyjson_alc alc = kube_json_arena(arena);
    struct kube_account_token t = {.n_audiences = 0};
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_doc *doc;
    yyjson_mut_val *root;
    int err = kube_json_read(payload, &limits, &alc, &doc, NULL);

    if (err != 0) {
        return err == KVS_E_NOMEM ? err : KVS_E_INVALID;
    }
    root = yyjson_mut_doc_get_root(doc);
    t.issuer = kube_json_get_str(root, "iss");
    t.is_legacy = view_equal_str(t.issuer, LEGACY_ISSUER);
    if (!(t.is_legacy ? token_read_legacy(root, &t) : token_read_bound(root, &t)) ||
        !kube_user_service_account(kube_json_get_str(root, "sub"), &namespace, &name) ||
        !view_equal(namespace, t.namespace) || !view_equal(name, t.account.name)) {
        return KVS_E_INVALID;
    }
    err = token_read_audiences(arena, kube_json_get(root, "aud"), &t);
    if (err == 0) {
        *ret_token = t;
    }
    return err;
}

/* --- the user --------------------------------------------------------------------------------- */

struct token_extras {
    struct kube_user_extra *at;
    struct kvs_view *values;
    size_t n;
};

static void token_extra(struct token_extras *e, const char *key, struct kvs_view value)
{
    if (value.len > 0) {
        e->values[e->n] = value;
        e->at[e->n] = (struct kube_user_extra){view_str(key), &e->values[e->n], 1};
        e->n++;
    }
}

/* Borrowed from the arena: `prefix` and `text` behind each other. */
static struct kvs_view
token_join(struct arena *arena, const char *prefix, struct kvs_view a, struct kvs_view b)
{
    size_t len = strlen(prefix) + a.len + (b.len == 0 ? 0 : b.len + 1);
    char *text = arena_alloc(arena, len + 1);

    if (text == NULL) {
        return view_make(NULL, 0);
    }
    (void)snprintf(text, len + 1, "%s%.*s%s%.*s", prefix, (int)a.len,
                   a.len == 0 ? "" : (const char *)a.data, b.len == 0 ? "" : ":", (int)b.len,
                   b.len == 0 ? "" : (const char *)b.data);
    return view_make(text, len);
}

int kube_account_token_user(struct arena *arena,
                            const struct kube_account_token *token,
                            struct kube_user *ret_user)
{
    struct token_extras extras = {
        .at = arena_calloc(arena, EXTRAS_MAX, sizeof *extras.at),
        .values = arena_calloc(arena, EXTRAS_MAX, sizeof *extras.values),
    };
    struct kube_user user = {.uid = token->account.uid, .n_groups = 3};
    struct kvs_view credential = token_join(arena, "JTI=", token->id, view_make(NULL, 0));

    user.name = token_join(arena, KUBE_SERVICE_ACCOUNT_USER, token->namespace, token->account.name);
    user.groups = kube_user_account_groups(arena, token->namespace);
    if (extras.at == NULL || extras.values == NULL || user.name.len == 0 || user.groups == NULL ||
        credential.len == 0) {
        return KVS_E_NOMEM;
    }
    if (token->id.len > 0) {
        token_extra(&extras, EXTRA "credential-id", credential);
    }
    token_extra(&extras, EXTRA "node-name", token->node.name);
    token_extra(&extras, EXTRA "node-uid", token->node.uid);
    token_extra(&extras, EXTRA "pod-name", token->pod.name);
    token_extra(&extras, EXTRA "pod-uid", token->pod.uid);
    user.extra = extras.at;
    user.n_extra = extras.n;
    *ret_user = user;
    return 0;
}
