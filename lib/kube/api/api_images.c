/* The admission plugin ImagePolicyWebhook: a backend gets an ImageReview of each pod. */
#include "kube/api/api_plugins.h"
#include "kube/api/users/reviewer.h"
#include "kube/object/meta/object_meta.h"

static void images_write_list(yyjson_mut_val *list, bool *is_first, struct buf *to)
{
    JSON_EACH(container, list) {
        buf_append_str(to, *is_first ? "{\"image\":" : ",{\"image\":");
        kube_json_quote(to, kube_json_get_str(container, "image"));
        buf_append_str(to, "}");
        *is_first = false;
    }
}

/* Writes only the annotations that are meant for the backend. */
static void images_write_annotations(yyjson_mut_val *pod, struct buf *to)
{
    static const char mark[] = ".image-policy.k8s.io/";
    bool is_first = true;

    JSON_EACH_KEY(key, kube_json_get(kube_json_get(pod, "metadata"), "annotations")) {
        struct kvs_view name = kube_json_str(key);

        if (memmem(name.data, name.len, mark, sizeof mark - 1) != NULL) {
            buf_append_str(to, is_first ? "\"annotations\":{" : ",");
            kube_json_quote(to, name);
            buf_append_str(to, ":");
            kube_json_quote(to, kube_json_str(yyjson_mut_obj_iter_get_val(key)));
            is_first = false;
        }
    }
    buf_append_str(to, is_first ? "" : "},");
}

static void images_write(const struct kube_request *q, struct buf *to)
{
    yyjson_mut_val *spec = kube_json_get(q->object, "spec");
    bool is_first = true;

    buf_append_str(to, "{\"kind\":\"ImageReview\",\"apiVersion\":\"imagepolicy.k8s.io/v1alpha1\","
                       "\"metadata\":{},\"spec\":{\"containers\":[");
    if (q->route->sub == KUBE_SUB_EPHEMERALCONTAINERS) {
        images_write_list(kube_json_get(spec, "ephemeralContainers"), &is_first, to);
    } else {
        images_write_list(kube_json_get(spec, "containers"), &is_first, to);
        images_write_list(kube_json_get(spec, "initContainers"), &is_first, to);
    }
    buf_append_str(to, "],");
    images_write_annotations(q->object, to);
    buf_append_str(to, "\"namespace\":");
    kube_json_quote(to, q->route->namespace);
    buf_append_str(to, "},\"status\":{\"allowed\":false}}");
}

/* The status of a response, in `doc`; NULL if the response is not a JSON object. */
static yyjson_mut_val *images_read(yyjson_mut_doc *doc, struct kvs_view answer)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *root;

    if (doc == NULL || kube_json_read_into(doc, answer, &limits, &root, NULL) != 0 ||
        !yyjson_mut_is_obj(root)) {
        return NULL;
    }
    return kube_json_get(root, "status") != NULL ? kube_json_get(root, "status")
                                                 : yyjson_mut_obj(doc);
}

uint32_t api_images_keep_ms(void *ctx, struct kvs_view answer)
{
    const struct kube_image_policy *policy =
        &((const struct api_plugins *)ctx)->config->image_policy;
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *status = images_read(doc, answer);
    uint32_t ms =
        kube_json_get_bool(status, "allowed") ? policy->allow_ttl_ms : policy->deny_ttl_ms;

    yyjson_mut_doc_free(doc);
    return status == NULL ? 0 : ms;
}

static int images_forbid(struct kube_request *q, const char *text, struct kvs_view reason)
{
    kube_status_forbidden(&q->status, q->route->resource, kube_meta_name(q->object), "%s%.*s", text,
                          (int)reason.len, reason.len == 0 ? "" : (const char *)reason.data);
    return KVS_E_INVALID;
}

static int images_failed(struct api_call *c, struct kube_request *q, struct kvs_view why)
{
    if (!c->api->plugins->config->image_policy.allows_on_failure) {
        return images_forbid(q, "", why);
    }
    log_warn(c->api->log, "the image policy backend has failed; the pod is admitted",
             LOG_STR("reason", arena_strndup(c->arena, why.data, why.len)));
    return 0;
}

int api_images_check(struct api_call *c, struct kube_request *q)
{
    struct kvs_view answer = VIEW_LITERAL("");
    yyjson_mut_val *status;
    struct kvs_view reason;
    struct buf question;
    int err;

    buf_init(&question);
    images_write(q, &question);
    err = question.failed
              ? KVS_E_NOMEM
              : api_reviewer_ask(c->api->plugins->images, c, buf_view(&question), &answer);
    buf_fini(&question);
    if (err != 0) {
        return err == KVS_E_UNAVAILABLE ? images_failed(c, q, answer) : err;
    }
    status = images_read(q->doc, answer);
    if (status == NULL) {
        return images_failed(c, q, VIEW_LITERAL("the backend's response is not an ImageReview"));
    }
    if (kube_json_get_bool(status, "allowed")) {
        return 0;
    }
    reason = kube_json_get_str(status, "reason");
    return images_forbid(q,
                         reason.len > 0 ? "image policy webhook backend denied one or more images: "
                                        : "one or more images rejected by webhook backend",
                         reason);
}
