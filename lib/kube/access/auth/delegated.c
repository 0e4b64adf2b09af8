#include "kube/access/auth/delegated.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/rest/user.h"

/* --- request attributes ----------------------------------------------------------------------- */

/* True if `path` is `top` or is below it. */
static bool is_below(struct kvs_view path, const char *top)
{
    size_t len = strlen(top);
    const char *text = path.data;

    return path.len >= len && memcmp(text, top, len) == 0 && (path.len == len || text[len] == '/');
}

const char *kube_delegated_narrow_subresource(struct kvs_view path)
{
    if (is_below(path, "/pods") || is_below(path, "/runningpods")) {
        return "pods";
    }
    return is_below(path, "/healthz") ? "healthz" : is_below(path, "/configz") ? "configz" : NULL;
}

struct kube_delegated_access kube_delegated_access_of(struct kvs_view method, struct kvs_view path)
{
    static const char *const verbs[][2] = {{"GET", "get"},
                                           {"POST", "create"},
                                           {"PUT", "update"},
                                           {"PATCH", "patch"},
                                           {"DELETE", "delete"}};
    static const char *const places[][2] = {{"/stats", "stats"},     {"/metrics", "metrics"},
                                            {"/logs", "log"},        {"/spec", "spec"},
                                            {"/statusz", "statusz"}, {"/flagz", "configz"}};
    struct kube_delegated_access access = {.verb = "", .subresource = "proxy"};

    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        if (view_equal_str(method, verbs[i][0])) {
            access.verb = verbs[i][1];
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        if (is_below(path, places[i][0])) {
            access.subresource = places[i][1];
        }
    }
    return access;
}

/* --- users ------------------------------------------------------------------------------------ */

void kube_delegated_user_of_certificate(struct buf *to,
                                        const char *name,
                                        const char *const *groups,
                                        size_t n_groups)
{
    buf_append_str(to, "{\"user\":");
    buf_append_json(to, view_str(name));
    buf_append_str(to, ",\"groups\":[");
    for (size_t i = 0; i < n_groups; i++) {
        buf_append_json(to, view_str(groups[i]));
        buf_append_str(to, ",");
    }
    buf_append_str(to, "\"system:authenticated\"]}");
}

void kube_delegated_token_review(struct buf *to, struct kvs_view token)
{
    buf_append_str(to, "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"TokenReview\","
                       "\"spec\":{\"token\":");
    buf_append_json(to, token);
    buf_append_str(to, "}}");
}

static int review_read(struct kvs_view text, yyjson_mut_doc **ret_doc, yyjson_mut_val **ret_status)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    int err = kube_json_read(text, &limits, kube_json_heap(), ret_doc, NULL);

    if (err == 0) {
        *ret_status = kube_json_get(yyjson_mut_doc_get_root(*ret_doc), "status");
    }
    return err;
}

/* `info` is a UserInfo in `doc`. */
static int user_write(struct buf *to, yyjson_mut_doc *doc, yyjson_mut_val *info)
{
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *user = edit_new(&e);

    edit_text(&e, user, "user", kube_json_get_str(info, "username"));
    edit_copy(&e, user, "uid", kube_json_get(info, "uid"));
    edit_copy(&e, user, "groups", kube_json_get(info, "groups"));
    edit_copy(&e, user, "extra", kube_json_get(info, "extra"));
    return e.failed ? KVS_E_NOMEM : kube_json_write(to, user);
}

int kube_delegated_user_of_review(struct buf *to, struct kvs_view review)
{
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *status = NULL;
    int err = review_read(review, &doc, &status);

    if (err != 0) {
        return err;
    }
    if (kube_json_get_bool(status, "authenticated")) {
        err = user_write(to, doc, kube_json_get(status, "user"));
    }
    yyjson_mut_doc_free(doc);
    return err;
}

int kube_delegated_user_write(struct buf *to, const struct kube_user *user)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *info = doc != NULL ? kube_user_json(doc, user) : NULL;
    int err = info != NULL ? user_write(to, doc, info) : KVS_E_NOMEM;

    yyjson_mut_doc_free(doc);
    return err;
}

/* Appends a SubjectAccessReview whose spec has `attributes` as `name`. Frees the document. */
static int review_finish(struct buf *to,
                         struct kube_edit *e,
                         struct kvs_view user,
                         const char *name,
                         yyjson_mut_val *attributes)
{
    yyjson_mut_val *review = edit_new(e);
    yyjson_mut_val *spec = edit_json(e, user);
    int err;

    edit_put(e, spec, name, attributes);
    edit_text(e, review, "apiVersion", view_str("authorization.k8s.io/v1"));
    edit_text(e, review, "kind", view_str("SubjectAccessReview"));
    edit_put(e, review, "spec", spec);
    err = e->failed ? KVS_E_NOMEM : kube_json_write(to, review);
    yyjson_mut_doc_free(e->doc);
    return err;
}

int kube_delegated_node_review(struct buf *to,
                               struct kvs_view user,
                               const struct kube_delegated_access *access,
                               const char *node)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *what;

    if (e.doc == NULL) {
        return KVS_E_NOMEM;
    }
    what = edit_new(&e);
    edit_text(&e, what, "verb", view_str(access->verb));
    edit_text(&e, what, "version", view_str("v1"));
    edit_text(&e, what, "resource", view_str("nodes"));
    edit_text(&e, what, "subresource", view_str(access->subresource));
    edit_text(&e, what, "name", view_str(node));
    return review_finish(to, &e, user, "resourceAttributes", what);
}

int kube_delegated_path_review(struct buf *to,
                               struct kvs_view user,
                               const char *verb,
                               struct kvs_view path)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *what;

    if (e.doc == NULL) {
        return KVS_E_NOMEM;
    }
    what = edit_new(&e);
    edit_text(&e, what, "verb", view_str(verb));
    edit_text(&e, what, "path", path);
    return review_finish(to, &e, user, "nonResourceAttributes", what);
}

int kube_delegated_allowed(struct kvs_view review, bool *ret_allowed)
{
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *status = NULL;
    int err = review_read(review, &doc, &status);

    if (err == 0) {
        *ret_allowed =
            kube_json_get_bool(status, "allowed") && !kube_json_get_bool(status, "denied");
        yyjson_mut_doc_free(doc);
    }
    return err;
}
