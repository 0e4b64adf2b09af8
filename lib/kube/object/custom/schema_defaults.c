/* Defaults in a schema: each must be a value that the schema accepts from a client. */
#include "base/view.h"
#include "kube/object/custom/go_value.h"
#include "kube/object/custom/judge.h"
#include "kube/object/custom/schema_check.h"

struct default_check {
    struct kube_errors *errors;
    const struct kube_node *node;
    const struct kube_path *path; /* of the default */
    yyjson_mut_val *value;        /* a copy */
};

static void refuse_default(const struct default_check *c, const char *why)
{
    BUF(text);

    kube_errors_invalid(c->errors, c->path, kube_go_bad_value(&text, c->value), why);
    c->errors->failed = c->errors->failed || text.failed;
}

/* Reports the decoder's error for embedded metadata. */
static void refuse_metadata(const struct default_check *c, struct kube_report *report)
{
    buf_append_u8(&report->error, 0);
    if (report->error.failed) {
        c->errors->failed = true;
    } else {
        refuse_default(c, (const char *)report->error.data);
    }
}

static void check_value(const struct default_check *c, yyjson_mut_doc *doc)
{
    struct kube_json_path root = {NULL, KUBE_JSON_KEY, VIEW_LITERAL("default"), 0};
    yyjson_mut_val *pruned = kube_json_copy(doc, c->value);
    struct kube_report report;
    size_t before;
    int err;

    if (pruned == NULL) {
        c->errors->failed = true;
        return;
    }
    kube_report_init(&report, true);
    err = kube_custom_prune(c->node, doc, pruned, &root, &report);
    if (err == KVS_E_INVALID) {
        refuse_metadata(c, &report);
    } else if (err != 0) {
        c->errors->failed = true;
    } else {
        if (report.n_findings > 0) {
            refuse_default(c, "must not have unknown fields");
        }
        before = c->errors->count;
        kube_judge_embedded(c->errors, c->node, c->value, c->path);
        if (c->errors->count == before) {
            kube_judge(c->errors, c->node, c->value, NULL, c->path, c->errors->minor);
        }
    }
    kube_report_fini(&report);
}

/* Kubernetes divides an integer by the whole part of the factor. */
static void check_factor(const struct default_check *c)
{
    yyjson_val *factor = c->node->rules == NULL ? NULL : c->node->rules->multiple_of;
    double number = yyjson_get_num(factor);

    if (yyjson_is_int(c->node->default_value) && number > 0 && number < 0x1p53 &&
        (number < 1 || yyjson_get_sint(c->node->default_value) % (int64_t)number != 0)) {
        refuse_default(c, "an integer must be a multiple of the integer part of multipleOf");
    }
}

static void check_default(struct kube_errors *errors,
                          const struct kube_node *node,
                          const struct kube_path *path)
{
    struct kube_path at = kube_path_child(path, "default");
    struct default_check c = {.errors = errors, .node = node, .path = &at};
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    size_t before = errors->count;

    c.value = doc == NULL ? NULL : yyjson_val_mut_copy(doc, node->default_value);
    if (c.value == NULL || kube_custom_sort(c.value, NULL, NULL) != 0) {
        errors->failed = true;
    } else {
        check_value(&c, doc);
        if (errors->count == before) {
            check_factor(&c);
        }
    }
    yyjson_mut_doc_free(doc);
}

/* Upstream does not look below additionalProperties. */
static void
check_node(struct kube_errors *errors, const struct kube_node *node, const struct kube_path *path)
{
    struct kube_path items = kube_path_child(path, "items");
    struct kube_path in = kube_path_child(path, "properties");

    if (node->default_value != NULL) {
        check_default(errors, node, path);
    }
    if ((node->flags & KUBE_NODE_DEFAULTS) == 0) {
        return;
    }
    if (node->items != NULL) {
        check_node(errors, node->items, &items);
    }
    for (size_t i = 0; i < node->n_members; i++) {
        struct kube_path at = kube_path_key(&in, node->members[i].name);

        check_node(errors, &node->members[i].node, &at);
    }
}

void kube_schema_check_defaults(struct kube_errors *errors,
                                const struct kube_structural *schema,
                                const struct kube_path *path)
{
    check_node(errors, kube_structural_root(schema), path);
}
