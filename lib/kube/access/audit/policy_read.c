/* Parses a policy file. All errors are reported at once, each with its field path. */

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/access/audit/policy_int.h"
#include "kube/object/json/yaml.h"
#include "kube/object/meta/field_error.h"

struct policy_reader {
    struct arena *arena;
    struct kube_errors errors;
    struct buf *unknown;
    bool failed; /* out of memory */
};

/* --- members ---------------------------------------------------------------------------------- */

static void reader_wrong(struct policy_reader *r, const struct kube_path *at, const char *expected)
{
    kube_errors_add(&r->errors, KUBE_ERROR_TYPE_INVALID, at, kube_bad_omitted(), expected);
}

/* Reports members that are not in `known`, which ends with NULL. */
static void reader_look_for_unknown(struct policy_reader *r,
                                    yyjson_mut_val *object,
                                    const struct kube_path *at,
                                    const char *const *known)
{
    yyjson_mut_obj_iter iter;
    yyjson_mut_val *key;

    if (r->unknown == NULL || !yyjson_mut_obj_iter_init(object, &iter)) {
        return;
    }
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        struct kube_path path = {.parent = at, .name = kube_json_str(key)};
        size_t i = 0;

        while (known[i] != NULL && !view_equal_str(path.name, known[i])) {
            i++;
        }
        if (known[i] == NULL) {
            buf_append_str(r->unknown, r->unknown->len > 0 ? ", " : "");
            kube_path_print(&path, r->unknown);
        }
    }
}

/* Reads an optional list. `ret_n` is 0 if there is none. */
static yyjson_mut_val *reader_list(struct policy_reader *r,
                                   yyjson_mut_val *object,
                                   const struct kube_path *at,
                                   size_t *ret_n)
{
    yyjson_mut_val *list = kube_json_get_view(object, at->name);

    *ret_n = 0;
    if (!kube_json_is_set(list)) {
        return NULL;
    }
    if (!yyjson_mut_is_arr(list)) {
        reader_wrong(r, at, "must be a list");
        return NULL;
    }
    *ret_n = yyjson_mut_arr_size(list);
    return list;
}

static struct kvs_view reader_copy(struct policy_reader *r, struct kvs_view text)
{
    struct kvs_view copy = {"", 0};

    r->failed = (text.len > 0 && arena_copy(r->arena, text, &copy) != 0) || r->failed;
    return copy;
}

static struct audit_names reader_names(struct policy_reader *r,
                                       yyjson_mut_val *object,
                                       const struct kube_path *parent,
                                       const char *name)
{
    struct kube_path at = kube_path_child(parent, name);
    size_t n;
    yyjson_mut_val *list = reader_list(r, object, &at, &n);
    struct kvs_view *items = arena_calloc(r->arena, n + 1, sizeof *items);

    r->failed = r->failed || items == NULL;
    if (items == NULL || n == 0) {
        return (struct audit_names){NULL, 0};
    }
    JSON_EACH(item, list) {
        struct kube_path path = kube_path_index(&at, JSON_INDEX(item));

        if (!yyjson_mut_is_str(item)) {
            reader_wrong(r, &path, "must be a string");
        }
        items[JSON_INDEX(item)] = reader_copy(r, kube_json_str(item));
    }
    return (struct audit_names){items, n};
}

/* --- levels and stages ------------------------------------------------------------------------ */

static enum audit_level
reader_level(struct policy_reader *r, yyjson_mut_val *rule, const struct kube_path *parent)
{
    struct kube_path at = kube_path_child(parent, "level");
    struct kvs_view text = kube_json_get_str(rule, "level");
    const char *names[AUDIT_LEVEL_COUNT];

    for (enum audit_level level = 0; level < AUDIT_LEVEL_COUNT; level++) {
        names[level] = audit_level_name(level);
        if (view_equal_str(text, names[level])) {
            return level;
        }
    }
    if (text.len == 0) {
        kube_errors_required(&r->errors, &at, "");
    } else {
        kube_errors_not_supported(&r->errors, &at, kube_bad_string(text), names, ARRAY_LEN(names));
    }
    return AUDIT_NONE;
}

static unsigned
reader_stages(struct policy_reader *r, yyjson_mut_val *object, const struct kube_path *parent)
{
    struct kube_path at = kube_path_child(parent, "omitStages");
    struct audit_names names = reader_names(r, object, parent, "omitStages");
    unsigned stages = 0;

    for (size_t i = 0; i < names.n; i++) {
        struct kube_path path = kube_path_index(&at, i);
        enum audit_stage stage = 0;

        while (stage < AUDIT_STAGE_COUNT &&
               !view_equal_str(names.items[i], audit_stage_name(stage))) {
            stage++;
        }
        if (stage == AUDIT_STAGE_COUNT) {
            kube_errors_invalid(
                &r->errors, &path, kube_bad_string(names.items[i]),
                "allowed stages are RequestReceived,ResponseStarted,ResponseComplete,Panic");
        } else {
            stages |= 1u << stage;
        }
    }
    return stages;
}

static bool reader_bool(struct policy_reader *r,
                        yyjson_mut_val *object,
                        const struct kube_path *parent,
                        const char *name,
                        bool otherwise)
{
    struct kube_path at = kube_path_child(parent, name);
    yyjson_mut_val *value = kube_json_get(object, name);

    if (!kube_json_is_set(value)) {
        return otherwise;
    }
    if (!yyjson_mut_is_bool(value)) {
        reader_wrong(r, &at, "must be true or false");
    }
    return yyjson_mut_get_bool(value);
}

/* --- rules ------------------------------------------------------------------------------------ */

static void reader_check_paths(struct policy_reader *r,
                               const struct audit_rule *rule,
                               const struct kube_path *parent)
{
    struct kube_path at = kube_path_child(parent, "nonResourceURLs");

    for (size_t i = 0; i < rule->paths.n; i++) {
        struct kvs_view path = rule->paths.items[i];
        struct kube_path where = kube_path_index(&at, i);

        if (view_equal_str(path, "*")) {
            continue;
        }
        if (path.len == 0 || *(const char *)path.data != '/') {
            kube_errors_invalid(&r->errors, &where, kube_bad_string(path),
                                "non-resource URL rules must begin with a '/' character");
        }
        if (path.len > 0 && memchr(path.data, '*', path.len - 1) != NULL) {
            kube_errors_invalid(
                &r->errors, &where, kube_bad_string(path),
                "non-resource URL wildcards '*' must be the final character of the rule");
        }
    }
    if (rule->paths.n > 0 && (rule->n_resources > 0 || rule->namespaces.n > 0)) {
        kube_errors_invalid(&r->errors, &at, kube_bad_omitted(),
                            "rules cannot apply to both regular resources and non-resource URLs");
    }
}

static void reader_resources_item(struct policy_reader *r,
                                  yyjson_mut_val *item,
                                  const struct kube_path *at,
                                  struct audit_resources *to)
{
    static const char *const known[] = {"group", "resources", "resourceNames", NULL};
    struct kube_path group = kube_path_child(at, "group");
    struct kube_path names = kube_path_child(at, "resourceNames");
    struct kube_name_messages messages;

    if (!yyjson_mut_is_obj(item)) {
        reader_wrong(r, at, "must be an object with group and resources");
        return;
    }
    reader_look_for_unknown(r, item, at, known);
    to->group = reader_copy(r, kube_json_get_str(item, "group"));
    to->resources = reader_names(r, item, at, "resources");
    to->names = reader_names(r, item, at, "resourceNames");
    if (to->group.len > 0 && !kube_name_dns1123_subdomain(to->group, &messages)) {
        kube_errors_names(&r->errors, &group, to->group, &messages);
    }
    if (to->names.n > 0 && to->resources.n == 0) {
        kube_errors_invalid(&r->errors, &names, kube_bad_omitted(),
                            "using resourceNames requires at least one resource");
    }
}

static void reader_resources(struct policy_reader *r,
                             yyjson_mut_val *rule,
                             const struct kube_path *parent,
                             struct audit_rule *to)
{
    struct kube_path at = kube_path_child(parent, "resources");
    size_t n;
    yyjson_mut_val *list = reader_list(r, rule, &at, &n);
    struct audit_resources *items = arena_calloc(r->arena, n + 1, sizeof *items);

    r->failed = r->failed || items == NULL;
    if (items == NULL || n == 0) {
        return;
    }
    JSON_EACH(item, list) {
        struct kube_path path = kube_path_index(&at, JSON_INDEX(item));

        reader_resources_item(r, item, &path, &items[JSON_INDEX(item)]);
    }
    to->resources = items;
    to->n_resources = n;
}

static void reader_rule(struct policy_reader *r,
                        yyjson_mut_val *rule,
                        const struct kube_path *at,
                        const struct audit_verdict *general,
                        struct audit_rule *to)
{
    static const char *const known[] = {
        "level",           "users",      "userGroups",        "verbs", "resources", "namespaces",
        "nonResourceURLs", "omitStages", "omitManagedFields", NULL};

    if (!yyjson_mut_is_obj(rule)) {
        reader_wrong(r, at, "must be an object");
        return;
    }
    reader_look_for_unknown(r, rule, at, known);
    to->verdict.level = reader_level(r, rule, at);
    to->users = reader_names(r, rule, at, "users");
    to->groups = reader_names(r, rule, at, "userGroups");
    to->verbs = reader_names(r, rule, at, "verbs");
    to->namespaces = reader_names(r, rule, at, "namespaces");
    to->paths = reader_names(r, rule, at, "nonResourceURLs");
    reader_resources(r, rule, at, to);
    reader_check_paths(r, to, at);
    to->verdict.omitted = general->omitted | reader_stages(r, rule, at);
    to->verdict.omits_managed_fields =
        reader_bool(r, rule, at, "omitManagedFields", general->omits_managed_fields);
}

/* --- the policy ------------------------------------------------------------------------------- */

static int policy_fail(struct kvs_error *error, const char *what, struct kvs_view why)
{
    return error_set(error, KVS_E_INVALID, "%s%.*s", what, (int)why.len,
                     why.len == 0 ? "" : (const char *)why.data);
}

static int policy_check_kind(yyjson_mut_val *root, struct kvs_error *error)
{
    if (!yyjson_mut_is_obj(root)) {
        return policy_fail(error, "the file is not an object of kind Policy", view_make(NULL, 0));
    }
    if (!kube_json_is(root, "kind", "Policy")) {
        return policy_fail(error, "kind must be Policy, not ", kube_json_get_str(root, "kind"));
    }
    if (!kube_json_is(root, "apiVersion", "audit.k8s.io/v1")) {
        return policy_fail(error, "apiVersion must be audit.k8s.io/v1, not ",
                           kube_json_get_str(root, "apiVersion"));
    }
    return 0;
}

static void policy_fill(struct policy_reader *r, yyjson_mut_val *root, struct audit_policy *policy)
{
    static const char *const known[] = {
        "apiVersion", "kind", "metadata", "rules", "omitStages", "omitManagedFields", NULL};
    struct kube_path at = kube_path_root("rules");
    const struct audit_verdict general = {
        .omitted = reader_stages(r, root, NULL),
        .omits_managed_fields = reader_bool(r, root, NULL, "omitManagedFields", false)};
    yyjson_mut_val *list = reader_list(r, root, &at, &policy->n_rules);

    reader_look_for_unknown(r, root, NULL, known);
    policy->rules = arena_calloc(r->arena, policy->n_rules + 1, sizeof *policy->rules);
    r->failed = r->failed || policy->rules == NULL;
    if (policy->rules == NULL || list == NULL) {
        return;
    }
    JSON_EACH(rule, list) {
        struct kube_path path = kube_path_index(&at, JSON_INDEX(rule));

        reader_rule(r, rule, &path, &general, &policy->rules[JSON_INDEX(rule)]);
    }
}

static int policy_judge_errors(const struct policy_reader *r, struct kvs_error *error)
{
    int err = r->failed ? KVS_E_NOMEM : kube_errors_result(&r->errors);
    struct buf text;

    if (err == KVS_E_INVALID) {
        buf_init(&text);
        kube_errors_print(&r->errors, &text);
        (void)policy_fail(error, "", buf_view(&text));
        buf_fini(&text);
    }
    return err;
}

static int policy_build(yyjson_mut_val *root,
                        struct buf *unknown,
                        struct audit_policy *policy,
                        struct kvs_error *error)
{
    struct policy_reader r = {.arena = &policy->arena, .unknown = unknown};
    int err = policy_check_kind(root, error);

    if (err != 0) {
        return err;
    }
    kube_errors_init(&r.errors);
    policy_fill(&r, root, policy);
    err = policy_judge_errors(&r, error);
    kube_errors_fini(&r.errors);
    if (err == 0 && policy->n_rules == 0) {
        err = policy_fail(error, "the policy has no rules", view_make(NULL, 0));
    }
    return err;
}

int audit_policy_read(struct kvs_view text,
                      struct audit_policy **ret_policy,
                      struct buf *unknown,
                      struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct audit_policy *policy = kvs_calloc(1, sizeof *policy);
    yyjson_mut_val *root;
    int err = KVS_E_NOMEM;

    if (doc != NULL && policy != NULL) {
        arena_init(&policy->arena, 0);
        err = kube_yaml_read_into(doc, text, &limits, &root, NULL, error);
        if (err == 0) {
            err = policy_build(root, unknown, policy, error);
        }
    }
    yyjson_mut_doc_free(doc);
    if (err != 0) {
        audit_policy_free(policy);
        return err == KVS_E_NOMEM ? err : KVS_E_INVALID;
    }
    *ret_policy = policy;
    return 0;
}
