#include "kube/access/auth/rule.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"

static const char *const common_verbs[] = {
    "get", "list", "watch", "create", "update", "patch", "delete", "deletecollection",
};

enum { ALL_VERBS = 0xff };

unsigned rbac_verb_bit(struct kvs_view verb)
{
    for (unsigned i = 0; i < sizeof common_verbs / sizeof common_verbs[0]; i++) {
        if (view_equal_str(verb, common_verbs[i])) {
            return 1u << i;
        }
    }
    return 0;
}

/* --- reading ------------------------------------------------------------------------------------
 *
 * Twice the same walk: first it counts, then it fills the block of that size. */

struct rules_block {
    struct rbac_rules *rules; /* NULL: counting */
    size_t n_rules;
    size_t n_texts;
    size_t n_bytes;
    struct kvs_view *texts; /* where the next go */
    char *bytes;
};

/* What is no text becomes one that nothing is called: left out, it could make a list empty, and no
 * names are all names. */
static void rules_add(struct rules_block *b, yyjson_mut_val *value)
{
    struct kvs_view text = yyjson_mut_is_str(value) ? kube_json_str(value) : view_make("", 1);

    if (b->rules != NULL) {
        if (text.len > 0) {
            memcpy(b->bytes, text.data, text.len);
        }
        *b->texts++ = view_make(b->bytes, text.len);
        b->bytes += text.len;
    }
    b->n_texts++;
    b->n_bytes += text.len;
}

static struct rbac_texts rules_texts(struct rules_block *b, yyjson_mut_val *list)
{
    struct rbac_texts texts = {.at = b->texts, .n = yyjson_mut_arr_size(list)};
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *value;

    if (list != NULL && !yyjson_mut_is_arr(list) && !yyjson_mut_is_null(list)) {
        rules_add(b, list);
        texts.n = 1;
    }
    (void)yyjson_mut_arr_iter_init(list, &iter);
    while ((value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        rules_add(b, value);
    }
    return texts;
}

static void rules_walk(struct rules_block *b, yyjson_mut_val *list)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *rule;

    (void)yyjson_mut_arr_iter_init(list, &iter);
    while ((rule = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        struct rbac_rule r = {0};

        r.verbs = rules_texts(b, kube_json_get(rule, "verbs"));
        r.groups = rules_texts(b, kube_json_get(rule, "apiGroups"));
        r.resources = rules_texts(b, kube_json_get(rule, "resources"));
        r.names = rules_texts(b, kube_json_get(rule, "resourceNames"));
        r.paths = rules_texts(b, kube_json_get(rule, "nonResourceURLs"));
        if (b->rules != NULL) {
            for (size_t i = 0; i < r.verbs.n; i++) {
                bool all = view_equal_str(r.verbs.at[i], "*");

                r.verb_bits |= all ? ALL_VERBS : rbac_verb_bit(r.verbs.at[i]);
            }
            b->rules->at[b->n_rules] = r;
        }
        b->n_rules++;
    }
}

struct rbac_rules *rbac_rules_read(yyjson_mut_val *list)
{
    struct rules_block counted = {0};
    struct rules_block filled = {0};
    size_t head;
    size_t texts;

    rules_walk(&counted, list);
    head = sizeof *filled.rules + counted.n_rules * sizeof filled.rules->at[0];
    texts = counted.n_texts * sizeof(struct kvs_view);
    filled.rules = kvs_malloc(head + texts + counted.n_bytes);
    if (filled.rules == NULL) {
        return NULL;
    }
    filled.rules->n = counted.n_rules;
    filled.texts = (struct kvs_view *)(void *)((char *)filled.rules + head);
    filled.bytes = (char *)filled.rules + head + texts;
    rules_walk(&filled, list);
    kvs_assert(filled.n_rules == counted.n_rules && filled.n_bytes == counted.n_bytes);
    return filled.rules;
}

/* --- matching --------------------------------------------------------------------------------- */

static bool texts_have(struct rbac_texts texts, struct kvs_view text)
{
    for (size_t i = 0; i < texts.n; i++) {
        if (view_equal(texts.at[i], text)) {
            return true;
        }
    }
    return false;
}

static bool texts_have_or_all(struct rbac_texts texts, struct kvs_view text)
{
    for (size_t i = 0; i < texts.n; i++) {
        if (view_equal(texts.at[i], text) || view_equal_str(texts.at[i], "*")) {
            return true;
        }
    }
    return false;
}

/* "pods/log" is the resource "pods" with the subresource "log"; a slash alone separates them. */
static bool resource_is(struct kvs_view text, struct kvs_view resource, struct kvs_view sub)
{
    const char *at = text.data;

    if (sub.len == 0) {
        return view_equal(text, resource);
    }
    return text.len == resource.len + 1 + sub.len && at[resource.len] == '/' &&
           view_equal(view_make(at, resource.len), resource) &&
           view_equal(view_make(at + resource.len + 1, sub.len), sub);
}

static bool rule_has_resource(const struct rbac_rule *rule, const struct kube_access *access)
{
    for (size_t i = 0; i < rule->resources.n; i++) {
        struct kvs_view text = rule->resources.at[i];

        if (view_equal_str(text, "*") || resource_is(text, access->resource, access->sub) ||
            (access->sub.len > 0 && resource_is(text, view_str("*"), access->sub))) {
            return true;
        }
    }
    return false;
}

static bool rule_has_path(const struct rbac_rule *rule, struct kvs_view path)
{
    for (size_t i = 0; i < rule->paths.n; i++) {
        struct kvs_view text = rule->paths.at[i];
        const char *at = text.data;
        bool open = text.len > 0 && at[text.len - 1] == '*';

        if (view_equal(text, path) ||
            (open && path.len >= text.len - 1 &&
             view_equal(view_make(path.data, text.len - 1), view_make(at, text.len - 1)))) {
            return true;
        }
    }
    return false;
}

bool rbac_rule_allows(const struct rbac_rule *rule,
                      const struct kube_access *access,
                      unsigned verb_bit)
{
    if (verb_bit != 0 ? (rule->verb_bits & verb_bit) == 0
                      : !texts_have_or_all(rule->verbs, access->verb)) {
        return false;
    }
    if (!access->is_resource) {
        return rule_has_path(rule, access->path);
    }
    return rule_has_resource(rule, access) && texts_have_or_all(rule->groups, access->group) &&
           (rule->names.n == 0 || (!access->every_name && texts_have(rule->names, access->name)));
}

bool rbac_rules_allow(const struct rbac_rules *rules,
                      const struct kube_access *access,
                      unsigned verb_bit)
{
    for (size_t i = 0; i < rules->n; i++) {
        if (rbac_rule_allows(&rules->at[i], access, verb_bit)) {
            return true;
        }
    }
    return false;
}

/* --- one by one ------------------------------------------------------------------------------- */

/* The resource of a rule as a request has it: "pods/log" apart. */
static void permission_set_resource(struct kube_access *p, struct kvs_view text)
{
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);
    size_t len = slash == NULL ? text.len : (size_t)(slash - (const char *)text.data);

    p->resource = view_make(text.data, len);
    p->sub = slash == NULL ? view_make("", 0) : view_make(slash + 1, text.len - len - 1);
}

static bool rule_each_name(const struct rbac_rule *rule,
                           struct kube_access *p,
                           rbac_permission_fn *fn,
                           void *ctx)
{
    p->name = view_make("", 0);
    p->every_name = rule->names.n == 0;
    if (p->every_name) {
        return fn(ctx, p);
    }
    for (size_t i = 0; i < rule->names.n; i++) {
        p->name = rule->names.at[i];
        if (!fn(ctx, p)) {
            return false;
        }
    }
    return true;
}

static bool rule_each_resource(const struct rbac_rule *rule,
                               struct kube_access *p,
                               rbac_permission_fn *fn,
                               void *ctx)
{
    for (size_t i = 0; i < rule->groups.n * rule->resources.n; i++) {
        p->group = rule->groups.at[i / rule->resources.n];
        permission_set_resource(p, rule->resources.at[i % rule->resources.n]);
        for (size_t k = 0; k < rule->verbs.n; k++) {
            p->verb = rule->verbs.at[k];
            if (!rule_each_name(rule, p, fn, ctx)) {
                return false;
            }
        }
    }
    return true;
}

static bool rule_each_path(const struct rbac_rule *rule,
                           struct kube_access *p,
                           rbac_permission_fn *fn,
                           void *ctx)
{
    for (size_t i = 0; i < rule->paths.n * rule->verbs.n; i++) {
        p->path = rule->paths.at[i / rule->verbs.n];
        p->verb = rule->verbs.at[i % rule->verbs.n];
        if (!fn(ctx, p)) {
            return false;
        }
    }
    return true;
}

void rbac_rules_each(const struct rbac_rules *rules,
                     struct kvs_view namespace,
                     rbac_permission_fn *fn,
                     void *ctx)
{
    for (size_t i = 0; i < rules->n; i++) {
        struct kube_access resource = {
            .is_resource = true, .version = VIEW_LITERAL("*"), .namespace = namespace};
        struct kube_access path = {.is_resource = false};

        if (!rule_each_resource(&rules->at[i], &resource, fn, ctx) ||
            !rule_each_path(&rules->at[i], &path, fn, ctx)) {
            return;
        }
    }
}
