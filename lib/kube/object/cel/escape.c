/* Escaping of field names as identifiers. */
#include <string.h>

#include "base/among.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/cel/schema.h"
#include "kube/object/cel/schema_int.h"

static bool is_reserved(struct kvs_view name)
{
    static const char *const words[] = {
        "true",     "false",   "null",      "in",       "as",  "break",  "const",
        "continue", "else",    "for",       "function", "if",  "import", "let",
        "loop",     "package", "namespace", "return",   "var", "void",   "while",
    };

    return view_is_among(name, words, ARRAY_LEN(words));
}

static bool is_plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

bool kube_cel_escape(struct kvs_view name, struct buf *out)
{
    const char *at = name.data;

    if (name.len == 0 || (at[0] >= '0' && at[0] <= '9')) {
        return false;
    }
    if (is_reserved(name)) {
        buf_printf(out, "__%.*s__", (int)name.len, at);
        return true;
    }
    for (size_t i = 0; i < name.len; i++) {
        if (at[i] == '_' && i + 1 < name.len && at[i + 1] == '_') {
            buf_append_str(out, "__underscores__");
            i++;
        } else if (is_plain(at[i])) {
            buf_append_u8(out, (uint8_t)at[i]);
        } else if (at[i] == '.' || at[i] == '-' || at[i] == '/') {
            buf_append_str(out, at[i] == '.' ? "__dot__" : at[i] == '-' ? "__dash__" : "__slash__");
        } else {
            return false;
        }
    }
    return true;
}

/* Most names need no escaping; the others are compared one by one. */
static const struct kube_node *find(const struct kube_node *node, struct kvs_view escaped)
{
    const struct kube_node *found = NULL;
    BUF(name);

    if (memmem(escaped.data, escaped.len, "__", 2) == NULL) {
        return kube_node_member(node, escaped); /* reserved words, too */
    }
    for (size_t i = 0; i < node->n_members && found == NULL; i++) {
        buf_clear(&name);
        if (kube_cel_escape(node->members[i].name, &name) && view_equal(buf_view(&name), escaped)) {
            found = &node->members[i].node;
        }
    }
    return found;
}

const struct kube_node *
schema_field(const struct kube_node *node, bool is_resource, struct kvs_view escaped)
{
    static const struct kube_node text = {.type = KUBE_NODE_STRING};
    static const struct kube_node_member names[] = {
        {{"generateName", 12}, {.type = KUBE_NODE_STRING}},
        {{"name", 4}, {.type = KUBE_NODE_STRING}},
    };
    static const struct kube_node metadata = {
        .type = KUBE_NODE_OBJECT, .members = names, .n_members = ARRAY_LEN(names)};

    if (is_resource && view_equal_str(escaped, "metadata")) {
        return &metadata;
    }
    if (is_resource && (view_equal_str(escaped, "kind") || view_equal_str(escaped, "apiVersion"))) {
        return &text;
    }
    return find(node, escaped);
}
