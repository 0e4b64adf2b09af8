#include "kube/control/controllers/template.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/meta/object_meta.h"

yyjson_mut_val *template_of(yyjson_mut_val *owner)
{
    return kube_json_get(kube_json_get(owner, "spec"), "template");
}

yyjson_mut_val *template_pod(struct control_sync *s,
                             const struct owner_kind *kind,
                             yyjson_mut_val *owner,
                             yyjson_mut_val *template)
{
    static const char *const kept[] = {"labels", "annotations", "finalizers"};
    yyjson_mut_val *from = kube_json_get(template, "metadata");
    yyjson_mut_val *pod = edit_new(&s->edit);
    yyjson_mut_val *metadata = edit_object(&s->edit, pod, "metadata");

    edit_text(&s->edit, metadata, "namespace", kube_meta_namespace(owner));
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        if (kube_json_is_set(kube_json_get(from, kept[i]))) {
            edit_copy(&s->edit, metadata, kept[i], kube_json_get(from, kept[i]));
        }
    }
    edit_append(&s->edit, metadata, "ownerReferences", owner_reference(s, kind, owner));
    edit_copy(&s->edit, pod, "spec", kube_json_get(template, "spec"));
    return s->edit.failed ? NULL : pod;
}

void template_generate_name(struct control_sync *s, yyjson_mut_val *pod, struct kvs_view name)
{
    edit_text(&s->edit, kube_json_get(pod, "metadata"), "generateName",
              sync_print(s, "%.*s-", PRINT_VIEW(name)));
}

/* --- the same --------------------------------------------------------------------------------- */

static bool is_hash_label(yyjson_mut_val *key)
{
    return yyjson_mut_equals_str(key, TEMPLATE_HASH_LABEL);
}

/* All labels of `a` but for the hash are in `b`. */
static bool labels_within(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_obj_iter iter = yyjson_mut_obj_iter_with(a);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        yyjson_mut_val *other = kube_json_get_view(b, kube_json_str(key));

        if (!is_hash_label(key) &&
            (other == NULL || !kube_json_equal(yyjson_mut_obj_iter_get_val(key), other))) {
            return false;
        }
    }
    return true;
}

/* What is absent and what is empty are the same thing to Go. */
static bool member_equal(yyjson_mut_val *a, yyjson_mut_val *b, const char *name)
{
    yyjson_mut_val *x = kube_json_get(a, name);
    yyjson_mut_val *y = kube_json_get(b, name);
    bool x_empty = x == NULL || (yyjson_mut_is_ctn(x) && unsafe_yyjson_get_len(x) == 0);
    bool y_empty = y == NULL || (yyjson_mut_is_ctn(y) && unsafe_yyjson_get_len(y) == 0);

    return x_empty || y_empty ? x_empty == y_empty : kube_json_equal(x, y);
}

bool template_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_val *x = kube_json_get(a, "metadata");
    yyjson_mut_val *y = kube_json_get(b, "metadata");

    return labels_within(kube_json_get(x, "labels"), kube_json_get(y, "labels")) &&
           labels_within(kube_json_get(y, "labels"), kube_json_get(x, "labels")) &&
           member_equal(x, y, "annotations") && member_equal(x, y, "finalizers") &&
           member_equal(x, y, "name") && member_equal(a, b, "spec");
}

yyjson_mut_val *template_normal(struct control_sync *s, yyjson_mut_val *template)
{
    const struct kube_message *type =
        kube_message_find(VIEW_LITERAL("io.k8s.api.core.v1.PodTemplateSpec"));
    yyjson_mut_val *copy = kube_json_copy(s->edit.doc, template);
    struct kube_report report;
    int err;

    kube_report_init(&report, false);
    err = copy == NULL ? KVS_E_NOMEM : kube_decode(s->edit.doc, type, copy, &report);
    kube_report_fini(&report);
    s->edit.failed = s->edit.failed || err == KVS_E_NOMEM;
    return err == 0 ? copy : template; /* the server has read it before */
}

size_t template_find(struct control_sync *s,
                     yyjson_mut_val *wanted,
                     yyjson_mut_val *const *templates,
                     size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (template_equal(templates[i], wanted)) {
            return i;
        }
    }
    wanted = n == 0 ? wanted : template_normal(s, wanted);
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        if (templates[i] != NULL && template_equal(template_normal(s, templates[i]), wanted)) {
            return i;
        }
    }
    return n;
}

/* --- short names ------------------------------------------------------------------------------ */

void template_hash_print(uint32_t sum, char ret_hash[TEMPLATE_HASH_MAX])
{
    static const char letters[] = "bcdfghjklmnpqrstvwxz2456789";

    (void)snprintf(ret_hash, TEMPLATE_HASH_MAX, "%u", sum);
    for (char *at = ret_hash; *at != '\0'; at++) {
        *at = letters[(unsigned char)*at % (sizeof letters - 1)];
    }
}

bool template_hash(struct control_sync *s,
                   yyjson_mut_val *value,
                   int64_t collisions,
                   char ret_hash[TEMPLATE_HASH_MAX])
{
    uint32_t hash = 2166136261u; /* FNV-1a */
    struct buf text;

    buf_init(&text);
    if (kube_json_write(&text, value) != 0 || text.failed) {
        s->edit.failed = true;
    }
    if (collisions > 0) {
        buf_printf(&text, "%lld", (long long)collisions);
    }
    for (size_t i = 0; i < text.len; i++) {
        hash = (hash ^ text.data[i]) * 16777619u;
    }
    buf_fini(&text);
    template_hash_print(hash, ret_hash);
    return !s->edit.failed;
}
