#include "kube/control/controllers/scale.h"

#include <string.h>

#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

enum { OK = 200, NOT_FOUND = 404 };

struct kvs_view scale_group(yyjson_mut_val *reference)
{
    struct kvs_view group;
    struct kvs_view version;

    control_split_key(kube_json_get_str(reference, "apiVersion"), &group, &version);
    return group;
}

/* The response's object; NULL with the reason in `ret_why`. */
static yyjson_mut_val *
answer_read(struct control_sync *s, const struct control_answer *answer, struct kvs_view *ret_why)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *object = NULL;

    if (answer->status != 0) {
        *ret_why = view_str(kvs_strerror(answer->status));
        return NULL;
    }
    if (kube_json_read_into(s->edit.doc, answer->json, &limits, &object, NULL) != 0) {
        object = NULL;
    }
    if (answer->code == OK && object != NULL) {
        return object;
    }
    *ret_why = kube_json_get_str(object, "message");
    if (ret_why->len == 0) {
        *ret_why = sync_print(s, "status %u", answer->code);
    }
    return NULL;
}

/* --- from a kind to its resource -------------------------------------------------------------- */

/* References are users' text, and these parts of them go into a path. */
static bool is_path_segment(struct kvs_view text)
{
    return text.len > 0 && !view_equal_str(text, ".") && !view_equal_str(text, "..") &&
           memchr(text.data, '/', text.len) == NULL;
}

static bool is_domain(const char *text)
{
    return text[0] != '\0' && text[0] != '.' &&
           text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")] == '\0';
}

static const struct kube_resource *resource_in_catalog(struct control *c, yyjson_mut_val *reference)
{
    struct kvs_view group = scale_group(reference);
    const struct kube_resource *r;
    size_t at = 0;

    while ((r = control_next_resource(c, &at)) != NULL) {
        if (view_equal_str(group, r->group) && kube_json_is(reference, "kind", r->kind)) {
            return r;
        }
    }
    return NULL;
}

/* Completes `r` from the APIResourceList of its group and version. False if it lacks the kind. */
static bool resource_in_list(struct control_sync *s,
                             yyjson_mut_val *list,
                             struct kvs_view kind,
                             struct kube_resource *r)
{
    yyjson_mut_val *resources = kube_json_get(list, "resources");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(resources);
    yyjson_mut_val *one;
    struct kvs_view scale;

    while (r->plural == NULL && (one = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        const char *name = yyjson_mut_get_str(kube_json_get(one, "name"));

        if (name != NULL && is_domain(name) && view_equal(kube_json_get_str(one, "kind"), kind)) {
            r->plural = name;
            r->namespaced = kube_json_get_bool(one, "namespaced");
        }
    }
    if (r->plural == NULL) {
        return false;
    }
    scale = sync_print(s, "%s/scale", r->plural);
    iter = yyjson_mut_arr_iter_with(resources);
    while ((one = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(one, "name"), scale)) {
            r->subresources = KUBE_SUB_SCALE;
        }
    }
    return true;
}

/* What the catalog lacks may be served by an extension API server. */
static enum scale_result resource_find(struct control_sync *s,
                                       yyjson_mut_val *reference,
                                       struct kube_resource *ret,
                                       struct kvs_view *ret_why)
{
    const struct kube_resource *known = resource_in_catalog(s->control, reference);
    struct kvs_view kind = kube_json_get_str(reference, "kind");
    const struct control_answer *answer;
    struct kvs_view group;
    struct kvs_view version;

    if (known != NULL) {
        *ret = *known;
        return SCALE_FOUND;
    }
    control_split_key(kube_json_get_str(reference, "apiVersion"), &group, &version);
    *ret = (struct kube_resource){.group = sync_print(s, "%.*s", PRINT_VIEW(group)).data,
                                  .version = sync_print(s, "%.*s", PRINT_VIEW(version)).data};
    if (!s->edit.failed && is_domain(ret->group) && is_domain(ret->version)) {
        struct kvs_view path = sync_print(s, "/apis/%s/%s", ret->group, ret->version);

        answer = s->edit.failed ? NULL : control_answer(s, path.data);
        if (answer == NULL) {
            return SCALE_ASKED;
        }
        if (resource_in_list(s, answer_read(s, answer, ret_why), kind, ret)) {
            return SCALE_FOUND;
        }
        if (answer->status == 0 && answer->code != OK && answer->code != NOT_FOUND) {
            return SCALE_FAILED;
        }
    }
    *ret_why = sync_print(s, "no matches for kind \"%.*s\" in group \"%.*s\"", PRINT_VIEW(kind),
                          PRINT_VIEW(group));
    return SCALE_FAILED;
}

/* --- reading and writing ---------------------------------------------------------------------- */

static enum scale_result
scale_ask(struct control_sync *s, struct scale *scale, struct kvs_view *ret_why)
{
    const struct control_answer *answer = s->edit.failed ? NULL : control_answer(s, scale->path);

    if (answer == NULL) {
        return SCALE_ASKED;
    }
    scale->object = answer_read(s, answer, ret_why);
    if (scale->object != NULL) {
        return SCALE_FOUND;
    }
    return answer->status == 0 && answer->code == NOT_FOUND ? SCALE_ABSENT : SCALE_FAILED;
}

enum scale_result scale_read(struct control_sync *s,
                             struct kvs_view namespace,
                             yyjson_mut_val *reference,
                             struct scale *ret_scale,
                             struct kvs_view *ret_why)
{
    struct kvs_view name = kube_json_get_str(reference, "name");
    struct kube_resource r;
    enum scale_result result = resource_find(s, reference, &r, ret_why);
    struct scale scale = {0};

    if (result != SCALE_FOUND) {
        return result;
    }
    if ((r.subresources & KUBE_SUB_SCALE) == 0) {
        *ret_why = sync_print(s, "%s%s%s does not implement the scale subresource", r.plural,
                              r.group[0] == '\0' ? "" : ".", r.group);
        return SCALE_UNSUPPORTED;
    }
    if (r.storage != NULL && r.custom == NULL) {
        scale.resource = r.plural;
        scale.object = control_get(s, r.plural, namespace, name);
    } else if (r.namespaced && is_path_segment(name)) {
        scale.path =
            sync_print(s, "%.*s", PRINT_VIEW(control_path(s, &r, "scale", namespace, name))).data;
        result = scale_ask(s, &scale, ret_why);
    }
    if (result == SCALE_FOUND && scale.object == NULL) {
        *ret_why = sync_print(s, "%s%s.%s \"%.*s\" not found", r.plural,
                              strcmp(r.plural, "statefulsets") == 0 ? "" : "/scale",
                              r.group[0] == '\0' ? "autoscaling" : r.group, PRINT_VIEW(name));
        return SCALE_ABSENT;
    }
    /* A Scale leaves out a zero. */
    scale.replicas =
        kube_json_get_int(kube_json_get(scale.object, "spec"), "replicas", scale.resource != NULL);
    scale.reported = kube_json_get_int(kube_json_get(scale.object, "status"), "replicas", 0);
    *ret_scale = scale;
    return result;
}

int scale_selector(struct control_sync *s,
                   const struct scale *scale,
                   struct kube_label_selector *ret_selector,
                   struct buf *why)
{
    yyjson_mut_val *selector = kube_json_get(kube_json_get(scale->object, "spec"), "selector");

    if (scale->resource == NULL) {
        struct kvs_view text =
            kube_json_get_str(kube_json_get(scale->object, "status"), "selector");

        return text.len == 0 ? KVS_E_NOT_FOUND : kube_label_selector_parse(text, ret_selector, why);
    }
    if (strcmp(scale->resource, "replicationcontrollers") == 0) {
        yyjson_mut_val *labels = selector;

        selector = edit_new(&s->edit);
        edit_copy(&s->edit, selector, "matchLabels", labels);
    }
    return kube_label_selector_read(selector, ret_selector, why);
}

struct control_effect *
scale_write(struct control_sync *s, const struct scale *scale, int64_t replicas)
{
    struct kube_edit *e = &s->edit;
    yyjson_mut_val *body = edit_new(e);
    yyjson_mut_val *metadata;

    edit_text(e, body, "kind", VIEW_LITERAL("Scale"));
    edit_text(e, body, "apiVersion", VIEW_LITERAL("autoscaling/v1"));
    metadata = edit_object(e, body, "metadata");
    edit_text(e, metadata, "name", kube_meta_name(scale->object));
    edit_text(e, metadata, "namespace", kube_meta_namespace(scale->object));
    edit_text(e, metadata, "resourceVersion", kube_meta_resource_version(scale->object));
    edit_int(e, edit_object(e, body, "spec"), "replicas", replicas);
    if (scale->resource == NULL) {
        return control_request(s, "PUT", scale->path, body);
    }
    return control_update(s, scale->resource, "scale", body);
}
