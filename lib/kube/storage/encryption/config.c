#include "kube/storage/encryption/config.h"

#include <openssl/crypto.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/object/json/yaml.h"
#include "kube/storage/encryption/config_int.h"

/* --- fields ----------------------------------------------------------------------------------- */

static void config_wrong(struct config_reader *r, const struct kube_path *at, const char *expected)
{
    kube_errors_add(&r->errors, KUBE_ERROR_TYPE_INVALID, at, kube_bad_omitted(), expected);
}

bool config_look_at(struct config_reader *r,
                    yyjson_mut_val *object,
                    const struct kube_path *at,
                    const char *const *known)
{
    size_t n = 0;

    if (!yyjson_mut_is_obj(object)) {
        config_wrong(r, at, "must be an object");
        return false;
    }
    while (known[n] != NULL) {
        n++;
    }
    JSON_EACH_KEY(key, object) {
        struct kvs_view name = kube_json_str(key);
        size_t i = 0;

        while (i < n && !view_equal_str(name, known[i])) {
            i++;
        }
        if (i == n) {
            kube_errors_not_supported(&r->errors, at, kube_bad_string(name), known, n);
        }
    }
    return true;
}

yyjson_mut_val *config_list(struct config_reader *r,
                            yyjson_mut_val *object,
                            const struct kube_path *at,
                            size_t *ret_n)
{
    yyjson_mut_val *list = kube_json_get_view(object, at->name);

    *ret_n = 0;
    if (kube_json_is_set(list) && !yyjson_mut_is_arr(list)) {
        config_wrong(r, at, "must be a list");
    } else if (kube_json_is_empty(list)) {
        kube_errors_required(&r->errors, at, "at least one is required");
    } else {
        *ret_n = yyjson_mut_arr_size(list);
    }
    return list;
}

struct kvs_view config_copy(struct config_reader *r, struct kvs_view text)
{
    char *copy = arena_strndup(&r->config->arena, text.len == 0 ? "" : text.data, text.len);

    r->failed = r->failed || copy == NULL;
    return copy == NULL ? view_str("") : view_make(copy, text.len);
}

/* --- rules ------------------------------------------------------------------------------------ */

/* All strings of a list. NULL: none. */
static struct kvs_view *config_names(struct config_reader *r,
                                     yyjson_mut_val *entry,
                                     const struct kube_path *at,
                                     size_t *ret_n)
{
    yyjson_mut_val *list = config_list(r, entry, at, ret_n);
    struct kvs_view *names = arena_calloc(&r->config->arena, *ret_n + 1, sizeof *names);
    yyjson_mut_arr_iter iter;

    r->failed = r->failed || names == NULL;
    if (names == NULL || *ret_n == 0) {
        *ret_n = 0;
        return NULL;
    }
    yyjson_mut_arr_iter_init(list, &iter);
    for (size_t i = 0; i < *ret_n; i++) {
        names[i] = config_copy(r, kube_json_str(yyjson_mut_arr_iter_next(&iter)));
    }
    config_check_resources(r, names, *ret_n, at);
    return names;
}

static struct seal_provider **config_providers(struct config_reader *r,
                                               yyjson_mut_val *entry,
                                               const struct kube_path *at,
                                               size_t *ret_n)
{
    yyjson_mut_val *list = config_list(r, entry, at, ret_n);
    struct seal_provider **providers =
        arena_calloc(&r->config->arena, *ret_n + 1, sizeof(struct seal_provider *));
    yyjson_mut_arr_iter iter;

    r->failed = r->failed || providers == NULL;
    if (providers == NULL || *ret_n == 0) {
        *ret_n = 0;
        return NULL;
    }
    yyjson_mut_arr_iter_init(list, &iter);
    for (size_t i = 0; i < *ret_n; i++) {
        struct kube_path path = kube_path_index(at, i);

        providers[i] = config_provider(r, yyjson_mut_arr_iter_next(&iter), &path);
    }
    return providers;
}

/* An earlier rule that masks this one; NULL: none. */
static const struct seal_rule *config_mask(const struct seal_config *config,
                                           const struct seal_rule *rule)
{
    for (size_t i = 0; i < config->n_rules; i++) {
        const struct seal_rule *other = &config->rules[i];

        if (view_equal_str(other->resource, "*") &&
            (view_equal_str(other->group, "*") || view_equal(other->group, rule->group))) {
            return other;
        }
    }
    return NULL;
}

/* Two entries for one resource are merged. */
static void config_join(struct config_reader *r, struct seal_rule *to, const struct seal_rule *more)
{
    size_t n = to->n_providers + more->n_providers;
    struct seal_provider **all =
        arena_calloc(&r->config->arena, n + 1, sizeof(struct seal_provider *));

    if (all == NULL) {
        r->failed = true;
        return;
    }
    for (size_t i = 0; i < n; i++) {
        all[i] = i < to->n_providers ? to->providers[i] : more->providers[i - to->n_providers];
    }
    to->providers = all;
    to->n_providers = n;
}

static void config_add_rule(struct config_reader *r,
                            struct kvs_view name,
                            struct seal_rule *rule,
                            const struct kube_path *at)
{
    struct seal_config *config = r->config;
    const struct seal_rule *mask;
    char why[128];

    config_split(name, rule);
    mask = config_mask(config, rule);
    if (mask != NULL) {
        (void)snprintf(why, sizeof why, "masked by earlier rule \"*.%.*s\"",
                       (int)(mask->group.len > 90 ? 90 : mask->group.len),
                       (const char *)mask->group.data);
        kube_errors_invalid(&r->errors, at, kube_bad_string(name), why);
        return;
    }
    for (size_t i = 0; i < config->n_rules; i++) {
        if (view_equal(config->rules[i].group, rule->group) &&
            view_equal(config->rules[i].resource, rule->resource)) {
            config_join(r, &config->rules[i], rule);
            return;
        }
    }
    config->rules[config->n_rules++] = *rule;
}

static void config_entry(struct config_reader *r, yyjson_mut_val *entry, const struct kube_path *at)
{
    static const char *const known[] = {"resources", "providers", NULL};
    struct kube_path resources = kube_path_child(at, "resources");
    struct kube_path providers = kube_path_child(at, "providers");
    struct seal_rule rule = {0};
    struct seal_rule *rules;
    struct kvs_view *names;
    size_t n;

    if (!config_look_at(r, entry, at, known)) {
        return;
    }
    names = config_names(r, entry, &resources, &n);
    rule.providers = config_providers(r, entry, &providers, &rule.n_providers);
    if (kube_errors_result(&r->errors) != 0 || r->failed) {
        return; /* the rule is invalid */
    }
    rules = arena_calloc(&r->config->arena, r->config->n_rules + n, sizeof *rules);
    if (rules == NULL) {
        r->failed = true;
        return;
    }
    for (size_t i = 0; i < r->config->n_rules; i++) {
        rules[i] = r->config->rules[i];
    }
    r->config->rules = rules;
    for (size_t i = 0; i < n; i++) {
        struct kube_path path = kube_path_index(&resources, i);
        struct seal_rule own = rule;

        config_add_rule(r, names[i], &own, &path);
    }
}

struct seal_rule *
seal_config_rule(const struct seal_config *config, struct kvs_view group, struct kvs_view resource)
{
    struct seal_rule *best = NULL;

    for (size_t i = 0; i < config->n_rules; i++) {
        struct seal_rule *rule = &config->rules[i];
        bool is_group = view_equal(rule->group, group);

        if (is_group && view_equal(rule->resource, resource)) {
            return rule;
        }
        if (view_equal_str(rule->resource, "*") &&
            (is_group || (best == NULL && view_equal_str(rule->group, "*")))) {
            best = rule;
        }
    }
    return best;
}

/* --- the file --------------------------------------------------------------------------------- */

static int config_fail(struct kvs_error *error, const char *what, struct kvs_view why)
{
    return error_set(error, KVS_E_INVALID, "%s%.*s", what, (int)why.len,
                     why.len == 0 ? "" : (const char *)why.data);
}

static int config_check_kind(yyjson_mut_val *root, struct kvs_error *error)
{
    if (!yyjson_mut_is_obj(root)) {
        return config_fail(error, "the file is not an object of kind EncryptionConfiguration",
                           view_make(NULL, 0));
    }
    if (!kube_json_is(root, "kind", "EncryptionConfiguration")) {
        return config_fail(error, "kind must be EncryptionConfiguration, not ",
                           kube_json_get_str(root, "kind"));
    }
    if (!kube_json_is(root, "apiVersion", "apiserver.config.k8s.io/v1")) {
        return config_fail(error, "apiVersion must be apiserver.config.k8s.io/v1, not ",
                           kube_json_get_str(root, "apiVersion"));
    }
    return 0;
}

static void config_fill(struct config_reader *r, yyjson_mut_val *root)
{
    static const char *const known[] = {"apiVersion", "kind", "resources", NULL};
    struct kube_path at = kube_path_root("resources");
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *list;
    size_t n;

    (void)config_look_at(r, root, NULL, known);
    list = config_list(r, root, &at, &n);
    if (n == 0) {
        return;
    }
    yyjson_mut_arr_iter_init(list, &iter);
    for (size_t i = 0; i < n; i++) {
        struct kube_path path = kube_path_index(&at, i);

        config_entry(r, yyjson_mut_arr_iter_next(&iter), &path);
    }
}

static int config_build(yyjson_mut_val *root, struct seal_config *config, struct kvs_error *error)
{
    struct config_reader r = {.config = config, .end = &config->providers};
    int err = config_check_kind(root, error);
    struct buf text;

    if (err != 0) {
        return err;
    }
    kube_errors_init(&r.errors);
    config_fill(&r, root);
    err = r.failed ? KVS_E_NOMEM : kube_errors_result(&r.errors);
    if (err == KVS_E_INVALID) {
        buf_init(&text);
        kube_errors_print(&r.errors, &text);
        (void)config_fail(error, "", buf_view(&text));
        buf_fini(&text);
    }
    kube_errors_fini(&r.errors);
    return err;
}

int seal_config_read(struct kvs_view text, struct seal_config **ret_config, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct seal_config *config = kvs_calloc(1, sizeof *config);
    BUF(duplicates);
    yyjson_mut_val *root;
    int err = KVS_E_NOMEM;

    if (config != NULL) {
        arena_init(&config->arena, 0);
    }
    if (doc != NULL && config != NULL) {
        err = kube_yaml_read_into(doc, text, &limits, &root, &duplicates, error);
        if (err == 0 && duplicates.len > 0) {
            err = config_fail(error, "a key is set twice:", buf_view(&duplicates));
        }
        if (err == 0) {
            err = config_build(root, config, error);
        }
    }
    yyjson_mut_doc_free(doc);
    if (err != 0) {
        seal_config_free(config);
        return err == KVS_E_NOMEM ? err : KVS_E_INVALID;
    }
    *ret_config = config;
    return 0;
}

void seal_config_free(struct seal_config *config)
{
    if (config == NULL) {
        return;
    }
    for (struct seal_provider *p = config->providers; p != NULL; p = p->next) {
        if (p->n_keys > 0) {
            OPENSSL_cleanse(p->keys, p->n_keys * sizeof *p->keys);
        }
    }
    arena_fini(&config->arena);
    kvs_free(config);
}
