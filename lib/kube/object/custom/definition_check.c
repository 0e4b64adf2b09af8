/* Validation of definitions. Upstream converts them to a form in which what all versions share is
 * in the spec itself, and errors use those paths: `spec.validation.openAPIV3Schema` for the schema
 * of a definition with one version. */
#include <string.h>

#include "base/view.h"
#include "kube/object/custom/definition.h"
#include "kube/object/custom/definition_int.h"
#include "kube/object/custom/kind_name.h"
#include "kube/object/meta/client_config.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quote.h"
#include "kube/object/text/url.h"

#define APPROVAL "api-approved.kubernetes.io"

struct definition {
    struct kube_errors *errors;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    yyjson_mut_val *versions;
};

/* ---- names ---- */

static void check_labels(struct kube_errors *errors,
                         yyjson_mut_val *names,
                         const char *name,
                         const struct kube_path *path)
{
    struct kube_path in = kube_path_child(path, name);

    JSON_EACH(item, kube_json_get(names, name)) {
        struct kube_path at = kube_path_index(&in, JSON_INDEX(item));

        kube_name_check_label(errors, &at, kube_json_str(item));
    }
}

/* Checks only the names that are set. */
static void
check_names(struct kube_errors *errors, yyjson_mut_val *names, const struct kube_path *path)
{
    static const struct {
        const char *name;
        void (*check)(struct kube_errors *errors,
                      const struct kube_path *path,
                      struct kvs_view text);
    } members[] = {{"plural", kube_name_check_label},
                   {"singular", kube_name_check_label},
                   {"kind", kube_name_check_kind},
                   {"listKind", kube_name_check_kind}};
    struct kvs_view kind = kube_json_get_str(names, "kind");
    struct kube_path list_kind = kube_path_child(path, "listKind");

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        struct kvs_view text = kube_json_get_str(names, members[i].name);
        struct kube_path at = kube_path_child(path, members[i].name);

        if (text.len > 0) {
            members[i].check(errors, &at, text);
        }
    }
    check_labels(errors, names, "shortNames", path);
    if (kind.len > 0 && view_equal(kind, kube_json_get_str(names, "listKind"))) {
        kube_errors_invalid(errors, &list_kind, kube_bad_string(kind),
                            "kind and listKind may not be the same");
    }
    check_labels(errors, names, "categories", path);
}

static void check_spec_names(const struct definition *d, const struct kube_path *spec)
{
    static const char *const required[] = {"plural", "singular", "kind", "listKind"};
    yyjson_mut_val *names = kube_json_get(d->spec, "names");
    struct kube_path path = kube_path_child(spec, "names");

    for (size_t i = 0; i < ARRAY_LEN(required); i++) {
        struct kube_path at = kube_path_child(&path, required[i]);

        if (kube_json_get_str(names, required[i]).len == 0) {
            kube_errors_required(d->errors, &at, "");
        }
    }
    check_names(d->errors, names, &path);
}

/* A definition is named after its resource: "crontabs.example.com". */
static void check_own_name(const struct definition *d)
{
    struct kvs_view plural = kube_json_get_str(kube_json_get(d->spec, "names"), "plural");
    struct kvs_view group = kube_json_get_str(d->spec, "group");
    static const char *const fields[] = {"generateName", "name"};
    struct kube_path metadata = kube_path_root("metadata");
    BUF(wanted);

    buf_append_view(&wanted, plural);
    buf_append_str(&wanted, ".");
    buf_append_view(&wanted, group);
    d->errors->failed = d->errors->failed || wanted.failed;
    for (size_t i = 0; i < ARRAY_LEN(fields) && !wanted.failed; i++) {
        struct kvs_view name = kube_meta_text(d->object, fields[i]);
        struct kube_path at = kube_path_child(&metadata, fields[i]);

        if (name.len > 0 && !view_equal(name, buf_view(&wanted))) {
            kube_errors_invalid(d->errors, &at, kube_bad_string(name),
                                "must be spec.names.plural+\".\"+spec.group");
        }
    }
}

static void check_group(const struct definition *d, const struct kube_path *spec)
{
    struct kvs_view group = kube_json_get_str(d->spec, "group");
    struct kube_path at = kube_path_child(spec, "group");
    struct kube_name_messages messages;

    if (group.len == 0) {
        kube_errors_required(d->errors, &at, "");
    } else if (!kube_name_dns1123_subdomain(group, &messages)) {
        kube_name_refuse(d->errors, &at, group, "", &messages);
    } else if (memchr(group.data, '.', group.len) == NULL) {
        kube_errors_invalid(d->errors, &at, kube_bad_string(group),
                            "should be a domain with at least one dot");
    }
}

/* ---- choices ---- */

/* A string that must be one of two values. */
static void check_choice(struct kube_errors *errors,
                         yyjson_mut_val *object,
                         const char *name,
                         const char *const supported[2],
                         const struct kube_path *path)
{
    struct kvs_view text = kube_json_get_str(object, name);
    struct kube_path at = kube_path_child(path, name);

    if (text.len == 0) {
        kube_errors_required(errors, &at, "");
    } else if (!view_equal_str(text, supported[0]) && !view_equal_str(text, supported[1])) {
        kube_errors_not_supported(errors, &at, kube_bad_string(text), supported, 2);
    }
}

/* ---- conversion ---- */

static void check_review_versions(struct kube_errors *errors,
                                  yyjson_mut_val *versions,
                                  const struct kube_path *path)
{
    bool is_known = false;
    struct buf all;

    if (yyjson_mut_arr_size(versions) == 0) {
        kube_errors_required(errors, path, "");
        return;
    }
    if (kube_definition_is_long(errors, versions, path)) {
        return;
    }
    JSON_EACH(item, versions) {
        struct kube_path at = kube_path_index(path, JSON_INDEX(item));
        struct kvs_view text = kube_json_str(item);

        is_known = is_known || view_equal_str(text, "v1") || view_equal_str(text, "v1beta1");
        if (kube_definition_list_has(versions, text, item)) {
            kube_errors_invalid(errors, &at, kube_bad_string(text), "duplicate version");
        } else {
            kube_name_check_label(errors, &at, text);
        }
    }
    if (!is_known) {
        buf_init(&all);
        kube_definition_print_list(&all, versions);
        kube_errors_invalid(errors, path, kube_bad_text(buf_view(&all)),
                            "must include at least one of v1, v1beta1");
        errors->failed = errors->failed || all.failed;
        buf_fini(&all);
    }
}

static void check_webhook(struct kube_errors *errors,
                          yyjson_mut_val *webhook,
                          bool is_wanted,
                          const struct kube_path *path)
{
    static const char unwanted[] = "should not be set when strategy is not set to Webhook";
    yyjson_mut_val *config = kube_json_get(webhook, "clientConfig");
    yyjson_mut_val *versions = kube_json_get(webhook, "conversionReviewVersions");
    struct kube_path config_path = kube_path_child(path, "webhookClientConfig");
    struct kube_path versions_path = kube_path_child(path, "conversionReviewVersions");

    if (is_wanted) {
        if (kube_json_is_set(config)) {
            kube_client_config_validate(config, &config_path, errors);
        } else {
            kube_errors_required(errors, &config_path, "required when strategy is set to Webhook");
        }
        check_review_versions(errors, versions, &versions_path);
        return;
    }
    if (kube_json_is_set(config)) {
        kube_errors_forbidden(errors, &config_path, unwanted);
    }
    if (yyjson_mut_arr_size(versions) > 0) {
        kube_errors_forbidden(errors, &versions_path, unwanted);
    }
}

static void check_conversion(const struct definition *d, const struct kube_path *spec)
{
    static const char *const strategies[] = {"None", "Webhook"};
    yyjson_mut_val *conversion = kube_json_get(d->spec, "conversion");
    struct kube_path path = kube_path_child(spec, "conversion");

    if (!kube_json_is_set(conversion)) {
        return;
    }
    check_choice(d->errors, conversion, "strategy", strategies, &path);
    check_webhook(d->errors, kube_json_get(conversion, "webhook"),
                  kube_json_is(conversion, "strategy", "Webhook"), &path);
}

/* ---- versions as a whole ---- */

/* Upstream prints the whole structs; their names are enough. */
static void
refuse_versions(const struct definition *d, const struct kube_path *path, const char *why)
{
    const char *between = "";
    BUF(text);

    buf_append_str(&text, "[]apiextensions.CustomResourceDefinitionVersion");
    buf_append_str(&text, yyjson_mut_arr_size(d->versions) > 0 ? "{" : "(nil)");
    JSON_EACH(version, d->versions) {
        buf_append_str(&text, between);
        kube_quote(&text, kube_json_get_str(version, "name"));
        between = ", ";
    }
    buf_append_str(&text, yyjson_mut_arr_size(d->versions) > 0 ? "}" : "");
    kube_errors_invalid(d->errors, path, kube_bad_text(buf_view(&text)), why);
    d->errors->failed = d->errors->failed || text.failed;
}

static bool has_version(yyjson_mut_val *versions, struct kvs_view name, const yyjson_mut_val *end)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(versions);
    yyjson_mut_val *version;

    while ((version = yyjson_mut_arr_iter_next(&it)) != NULL && version != end) {
        if (view_equal(kube_json_get_str(version, "name"), name)) {
            return true;
        }
    }
    return false;
}

static void check_versions_together(const struct definition *d, const struct kube_path *spec)
{
    struct kvs_view first = kube_json_get_str(yyjson_mut_arr_get_first(d->versions), "name");
    struct kube_path path = kube_path_child(spec, "versions");
    struct kube_path first_path = kube_path_child(spec, "version");
    bool are_unique = true;
    size_t n_stored = 0;

    if (kube_definition_is_long(d->errors, d->versions, &path)) {
        return;
    }
    JSON_EACH(version, d->versions) {
        n_stored += kube_json_get_bool(version, "storage") ? 1 : 0;
        are_unique =
            are_unique && !has_version(d->versions, kube_json_get_str(version, "name"), version);
    }
    if (!are_unique) {
        refuse_versions(d, &path, "must contain unique version names");
    }
    if (n_stored != 1) {
        refuse_versions(d, &path, "must have exactly one version marked as storage version");
    }
    if (first.len > 0) {
        kube_name_check_label(d->errors, &first_path, first);
    }
}

/* ---- status ---- */

/* The storage version must be in storedVersions. */
static void refuse_stored(const struct definition *d,
                          yyjson_mut_val *stored,
                          struct kvs_view missing,
                          const struct kube_path *path)
{
    BUF(text);
    BUF(why);

    kube_definition_print_list(&text, stored);
    buf_append_str(&why, "must have the storage version ");
    buf_append_view(&why, missing);
    buf_append_u8(&why, 0);
    if (text.failed || why.failed) {
        d->errors->failed = true;
    } else {
        kube_errors_invalid(d->errors, path, kube_bad_text(buf_view(&text)),
                            (const char *)why.data);
    }
}

static void check_stored_versions(const struct definition *d)
{
    yyjson_mut_val *stored = kube_json_get(kube_json_get(d->object, "status"), "storedVersions");
    struct kube_path status = kube_path_root("status");
    struct kube_path path = kube_path_child(&status, "storedVersions");

    if (yyjson_mut_arr_size(stored) == 0) {
        kube_errors_invalid(d->errors, &path, kube_bad_text(VIEW_LITERAL("[]string(nil)")),
                            "must have at least one stored version");
        return;
    }
    if (kube_definition_is_long(d->errors, stored, &path)) {
        return;
    }
    JSON_EACH(item, d->versions) {
        struct kvs_view name = kube_json_get_str(item, "name");

        if (kube_json_get_bool(item, "storage") && (!kube_definition_list_has(stored, name, NULL) ||
                                                    has_version(d->versions, name, item))) {
            refuse_stored(d, stored, name, &path);
        }
    }
    JSON_EACH(item, stored) {
        struct kube_path at = kube_path_index(&path, JSON_INDEX(item));

        if (!has_version(d->versions, kube_json_str(item), NULL)) {
            kube_errors_invalid(d->errors, &at, kube_bad_string(kube_json_str(item)),
                                "must appear in spec.versions");
        }
    }
}

/* ---- groups of the Kubernetes community ---- */

static bool is_protected(struct kvs_view group)
{
    return view_equal_str(group, "k8s.io") || view_ends_with(group, ".k8s.io") ||
           view_equal_str(group, "kubernetes.io") || view_ends_with(group, ".kubernetes.io");
}

enum approval {
    APPROVAL_MISSING,
    APPROVAL_BYPASSED,
    APPROVAL_GIVEN,
    APPROVAL_INVALID,
};

static enum approval approval_of(yyjson_mut_val *object, struct kvs_view *ret_text)
{
    struct kube_url url = {0};
    enum approval state = APPROVAL_INVALID;
    BUF(why);

    *ret_text = VIEW_LITERAL("");
    (void)kube_meta_annotation(object, VIEW_LITERAL(APPROVAL), ret_text);
    if (ret_text->len == 0) {
        return APPROVAL_MISSING;
    }
    if (ret_text->len >= 10 && memcmp(ret_text->data, "unapproved", 10) == 0) {
        state = APPROVAL_BYPASSED;
    } else if (kube_url_parse(*ret_text, &url, &why) && url.host.len > 0 && url.scheme.len > 0) {
        state = APPROVAL_GIVEN;
    }
    return state;
}

static void check_approval(const struct definition *d, yyjson_mut_val *old)
{
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&metadata, "annotations");
    struct kube_path at = kube_path_key(&annotations, VIEW_LITERAL(APPROVAL));
    struct kvs_view text;
    struct kvs_view old_text;
    enum approval state = approval_of(d->object, &text);

    if (!is_protected(kube_json_get_str(d->spec, "group")) ||
        (old != NULL && approval_of(old, &old_text) == state)) {
        return;
    }
    if (state == APPROVAL_MISSING) {
        kube_errors_required(d->errors, &at,
                             "protected groups must have approval annotation \"" APPROVAL
                             "\", see https://github.com/kubernetes/enhancements/pull/1111");
    } else if (state == APPROVAL_INVALID) {
        kube_errors_invalid(d->errors, &at, kube_bad_string(text),
                            "protected groups must have approval annotation \"" APPROVAL
                            "\" with either a URL or a reason starting with \"unapproved\", see "
                            "https://github.com/kubernetes/enhancements/pull/1111");
    }
}

/* ---- changes ---- */

static void check_same(const struct definition *d,
                       yyjson_mut_val *object,
                       yyjson_mut_val *old,
                       const char *name,
                       const struct kube_path *path)
{
    struct kvs_view text = kube_json_get_str(object, name);
    struct kube_path at = kube_path_child(path, name);

    if (!view_equal(text, kube_json_get_str(old, name))) {
        kube_errors_invalid(d->errors, &at, kube_bad_string(text.len > 0 ? text : VIEW_LITERAL("")),
                            "field is immutable");
    }
}

/* Where objects are stored depends on these. */
static void
check_change(const struct definition *d, yyjson_mut_val *old, const struct kube_path *spec)
{
    yyjson_mut_val *old_spec = kube_json_get(old, "spec");
    yyjson_mut_val *names = kube_json_get(d->spec, "names");
    yyjson_mut_val *old_names = kube_json_get(old_spec, "names");
    struct kube_path names_path = kube_path_child(spec, "names");

    if (kube_condition_is_true(old, "Established")) {
        check_same(d, d->spec, old_spec, "scope", spec);
        check_same(d, names, old_names, "kind", &names_path);
    }
    check_same(d, d->spec, old_spec, "group", spec);
    check_same(d, names, old_names, "plural", &names_path);
}

/* ---- the whole ---- */

static void check_preserve(const struct definition *d, yyjson_mut_val *old)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path at = kube_path_child(&spec, "preserveUnknownFields");

    if (kube_json_get_bool(d->spec, "preserveUnknownFields") &&
        !kube_json_get_bool(kube_json_get(old, "spec"), "preserveUnknownFields")) {
        kube_errors_invalid(d->errors, &at, kube_bad_bool(true),
                            "cannot set to true, set x-kubernetes-preserve-unknown-fields to true "
                            "in spec.versions[*].schema instead");
    }
}

void kube_definition_validate(yyjson_mut_val *object,
                              yyjson_mut_val *old,
                              struct kube_errors *errors)
{
    static const char *const scopes[] = {"Cluster", "Namespaced"};
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    const struct definition d = {errors, object, spec, kube_json_get(spec, "versions")};
    struct kube_path status = kube_path_root("status");
    struct kube_path accepted = kube_path_child(&status, "acceptedNames");
    struct kube_path at = kube_path_root("spec");
    struct kube_definition_parts parts;

    if (old == NULL) {
        check_own_name(&d);
    }
    check_group(&d, &at);
    check_choice(errors, spec, "scope", scopes, &at);
    kube_definition_split(d.versions, &parts);
    kube_definition_check_versions(errors, d.versions, &parts, &at);
    check_versions_together(&d, &at);
    check_spec_names(&d, &at);
    kube_definition_check_common(errors, &parts, &at);
    check_conversion(&d, &at);
    if (old != NULL) {
        check_change(&d, old, &at);
    }
    check_names(errors, kube_json_get(kube_json_get(object, "status"), "acceptedNames"), &accepted);
    check_stored_versions(&d);
    check_approval(&d, old);
    check_preserve(&d, old);
}
