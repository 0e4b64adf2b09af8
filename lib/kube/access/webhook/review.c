#include "kube/access/webhook/review.h"

#include "base/view.h"

static void put_text(struct buf *to, const char *name, struct kvs_view text)
{
    yyjson_mut_val value = {0};

    buf_printf(to, "\"%s\":", name);
    (void)yyjson_mut_set_strn(&value, text.len == 0 ? "" : text.data, text.len);
    if (kube_json_write(to, &value) != 0) {
        to->failed = true;
    }
}

static void put_value(struct buf *to, yyjson_mut_val *value)
{
    if (value == NULL) {
        buf_append_str(to, "null");
    } else if (kube_json_write(to, value) != 0) {
        to->failed = true;
    }
}

/* A subresource's object may be of another kind than the resource. */
static void put_kind(struct buf *to,
                     const char *name,
                     const struct kube_resource *r,
                     const struct kube_hook_request *request)
{
    const struct kube_resource *of = request->type != NULL ? request->type : r;

    buf_printf(to, "\"%s\":{\"group\":\"%s\",\"version\":\"%s\",\"kind\":\"%s\"},", name, of->group,
               of->version, request->options != NULL ? request->options : of->kind);
}

static void put_resource(struct buf *to, const char *name, const struct kube_resource *r)
{
    buf_printf(to, "\"%s\":{\"group\":\"%s\",\"version\":\"%s\",\"resource\":\"%s\"},", name,
               r->group, r->version, r->plural);
}

static void put_texts(struct buf *to, const struct kvs_view *texts, size_t n)
{
    buf_append_str(to, "[");
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val value = {0};

        buf_append_str(to, i == 0 ? "" : ",");
        (void)yyjson_mut_set_strn(&value, texts[i].data, texts[i].len);
        put_value(to, &value);
    }
    buf_append_str(to, "]");
}

static void put_user(struct buf *to, const struct kube_user *user)
{
    buf_append_str(to, "\"userInfo\":{");
    if (user != NULL) {
        put_text(to, "username", user->name);
        if (user->uid.len > 0) {
            buf_append_str(to, ",");
            put_text(to, "uid", user->uid);
        }
        buf_append_str(to, ",\"groups\":");
        put_texts(to, user->groups, user->n_groups);
        for (size_t i = 0; i < user->n_extra; i++) {
            yyjson_mut_val key = {0};

            buf_append_str(to, i == 0 ? ",\"extra\":{" : ",");
            (void)yyjson_mut_set_strn(&key, user->extra[i].key.data, user->extra[i].key.len);
            put_value(to, &key);
            buf_append_str(to, ":");
            put_texts(to, user->extra[i].values, user->extra[i].n_values);
        }
        buf_append_str(to, user->n_extra > 0 ? "}" : "");
    }
    buf_append_str(to, "},");
}

/* Options in the body take precedence over those in the URL. */
static void put_delete_options(struct buf *to, const struct kube_review *review)
{
    static const char *const names[] = {"gracePeriodSeconds", "preconditions", "orphanDependents",
                                        "propagationPolicy"};
    const struct kube_query *query = review->query;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        yyjson_mut_val *value = kube_json_get(review->options, names[i]);

        if (kube_json_is_set(value)) {
            buf_printf(to, ",\"%s\":", names[i]);
            put_value(to, value);
        }
    }
    if (review->options == NULL && query->grace_period_s >= 0) {
        buf_printf(to, ",\"gracePeriodSeconds\":%lld", (long long)query->grace_period_s);
    }
    if (review->options == NULL && query->propagation_policy.len > 0) {
        buf_append_str(to, ",");
        put_text(to, "propagationPolicy", query->propagation_policy);
    }
}

static void put_options(struct buf *to, const struct kube_review *review)
{
    static const char *const kinds[] = {"CreateOptions", "UpdateOptions", "DeleteOptions"};

    if (review->request->operation == KUBE_HOOK_CONNECT) {
        buf_append_str(to, "\"options\":null");
        return;
    }
    buf_printf(to, "\"options\":{\"kind\":\"%s\",\"apiVersion\":\"meta.k8s.io/v1\"",
               kinds[review->request->operation]);
    buf_append_str(to, review->dry_run ? ",\"dryRun\":[\"All\"]" : "");
    if (review->query != NULL && review->request->operation == KUBE_HOOK_DELETE) {
        put_delete_options(to, review);
    } else if (review->query != NULL && review->query->field_manager.len > 0) {
        buf_append_str(to, ",");
        put_text(to, "fieldManager", review->query->field_manager);
    }
    buf_append_str(to, "}");
}

/* A Namespace object is its own namespace. */
static struct kvs_view review_namespace(const struct kube_review *review)
{
    const struct kube_resource *r = review->request->resource;

    return r->id == KUBE_RES_NAMESPACE ? review->name : review->namespace;
}

int kube_review_write(const struct kube_review *review, struct buf *to)
{
    const struct kube_resource *asked = review->request->resource;
    const char *sub = review->request->subresource;
    struct kvs_view namespace = review_namespace(review);

    buf_printf(to,
               "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/%s\",\"request\":{"
               "\"uid\":\"%s\",",
               review->hook != NULL && review->hook->wants_beta ? "v1beta1" : "v1", review->uid);
    put_kind(to, "kind", review->resource, review->request);
    put_resource(to, "resource", review->resource);
    if (sub[0] != '\0') {
        buf_printf(to, "\"subResource\":\"%s\",", sub);
    }
    put_kind(to, "requestKind", asked, review->request);
    put_resource(to, "requestResource", asked);
    if (sub[0] != '\0') {
        buf_printf(to, "\"requestSubResource\":\"%s\",", sub);
    }
    if (review->name.len > 0) {
        put_text(to, "name", review->name);
        buf_append_str(to, ",");
    }
    if (namespace.len > 0) {
        put_text(to, "namespace", namespace);
        buf_append_str(to, ",");
    }
    buf_printf(to, "\"operation\":\"%s\",", kube_hook_operation_name(review->request->operation));
    put_user(to, review->user);
    buf_append_str(to, "\"object\":");
    put_value(to, review->object);
    buf_append_str(to, ",\"oldObject\":");
    put_value(to, review->old);
    buf_printf(to, ",\"dryRun\":%s,", review->dry_run ? "true" : "false");
    put_options(to, review);
    buf_append_str(to, "}}");
    return to->failed ? KVS_E_NOMEM : 0;
}
