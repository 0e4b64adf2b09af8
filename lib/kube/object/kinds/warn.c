#include "kube/object/kinds/warn.h"

#include <string.h>

#include "kube/object/text/quantity.h"
#include "kube/object/text/quote.h"

void warn_say(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text) + 1);
}

void warn_at(struct buf *out, const struct kube_path *path, const char *name, const char *text)
{
    struct kube_path member = kube_path_child(path, name == NULL ? "" : name);

    kube_path_print(name == NULL ? path : &member, out);
    buf_append_str(out, ": ");
    warn_say(out, text);
}

void warn_quoting(struct buf *out,
                  const struct kube_path *path,
                  const char *before,
                  struct kvs_view text,
                  const char *after)
{
    kube_path_print(path, out);
    buf_append_str(out, ": ");
    buf_append_str(out, before);
    buf_append_u8(out, ' ');
    kube_quote(out, text);
    warn_say(out, after);
}

void warn_of_name(struct buf *out, yyjson_mut_val *object, const char *where)
{
    struct kvs_view name = kube_json_get_str(kube_json_get(object, "metadata"), "name");
    struct kube_name_messages messages;

    if (kube_name_dns1123_label(name, &messages)) {
        return;
    }
    buf_printf(out,
               "metadata.name: this is used in %s, which can result in surprising behavior; a DNS "
               "label is recommended: [",
               where);
    for (size_t i = 0; i < messages.count; i++) {
        buf_printf(out, "%s%s", i == 0 ? "" : " ", messages.text[i]);
    }
    warn_say(out, "]");
}

/* --- nodes ------------------------------------------------------------------------------------ */

const char *warn_of_node_label(struct kvs_view label)
{
    static const char *const labels[][2] = {
        {"beta.kubernetes.io/arch", "deprecated since v1.14; use \"kubernetes.io/arch\" instead"},
        {"beta.kubernetes.io/os", "deprecated since v1.14; use \"kubernetes.io/os\" instead"},
        {"failure-domain.beta.kubernetes.io/region",
         "deprecated since v1.17; use \"topology.kubernetes.io/region\" instead"},
        {"failure-domain.beta.kubernetes.io/zone",
         "deprecated since v1.17; use \"topology.kubernetes.io/zone\" instead"},
        {"beta.kubernetes.io/instance-type",
         "deprecated since v1.17; use \"node.kubernetes.io/instance-type\" instead"},
        {"app.kubernetes.io/created-by", "deprecated since v1.19"},
        {"scheduler.alpha.kubernetes.io/preferAvoidPods",
         "deprecated since v1.22; use Taints and Tolerations instead"},
        {"node-role.kubernetes.io/master", "use \"node-role.kubernetes.io/control-plane\" instead"},
    };

    for (size_t i = 0; i < ARRAY_LEN(labels); i++) {
        if (view_equal_str(label, labels[i][0])) {
            return labels[i][1];
        }
    }
    return NULL;
}

void warn_of_node_term(struct buf *out, const struct kube_path *path, yyjson_mut_val *term)
{
    struct kube_path list = kube_path_child(path, "matchExpressions");

    JSON_EACH(item, kube_json_get(term, "matchExpressions")) {
        struct kvs_view label = kube_json_get_str(item, "key");
        const char *why = warn_of_node_label(label);
        struct kube_path at = kube_path_index(&list, JSON_INDEX(item));
        struct kube_path key = kube_path_child(&at, "key");

        if (why != NULL) {
            kube_path_print(&key, out);
            buf_append_str(out, ": ");
            buf_append_view(out, label);
            buf_append_str(out, " is ");
            warn_say(out, why);
        }
    }
}

/* --- amounts ---------------------------------------------------------------------------------- */

void warn_of_fraction(struct buf *out,
                      const struct kube_path *path,
                      yyjson_mut_val *map,
                      const char *resource)
{
    enum { MILLI = 1000 };
    struct kvs_view text = kube_json_get_str(map, resource);
    struct kube_path at = kube_path_key(path, view_str(resource));
    struct kube_quantity q;
    int64_t milli;

    if (text.len == 0 || kube_quantity_parse(text, &q, NULL) != 0) {
        return;
    }
    milli = kube_quantity_milli(&q); /* saturates */
    if (milli % MILLI != 0 && milli != INT64_MAX && milli != INT64_MIN) {
        warn_quoting(out, &at, "fractional byte value", text, " is invalid, must be an integer");
    }
}
