/* Projected volumes: several sources in one directory, so their paths must differ. */
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/select/label_selector.h"

/* The volume, and the paths of the files before the present one. */
struct projection {
    const struct check *projected;
    const struct check *source;
    const struct check *files; /* remembers the paths seen */
    struct kvs_view name;      /* what errors about a path show; empty: the path */
};

static void check_path_once(const struct projection *p, struct kvs_view path)
{
    if (path.len > 0 && check_seen_text(p->files, path)) {
        pod_say_here(p->projected, kube_bad_string(p->name.len > 0 ? p->name : path),
                     "conflicting duplicate paths");
    }
}

static void projected_item(const struct check *item, void *ctx)
{
    pod_check_key_to_path(item, NULL);
    check_path_once(ctx, pod_text(item->object, "path"));
}

static void check_file(const struct check *file, void *ctx)
{
    const struct projection *p = ctx;

    pod_check_downward_file(file, p->source->path);
    check_path_once(p, pod_text(file->object, "path"));
}

static void check_token(const struct check *token, const struct check *projected)
{
    enum { SHORTEST = 600 };
    static const int64_t longest = INT64_C(1) << 32;
    int64_t seconds = kube_json_get_int(token->object, "expirationSeconds", 0);
    struct check at = *token;

    if (seconds < SHORTEST) {
        check_say(token, "expirationSeconds", kube_bad_int(seconds),
                  "may not specify a duration less than 10 minutes");
    }
    if (seconds > longest) {
        check_say(token, "expirationSeconds", kube_bad_int(seconds),
                  "may not specify a duration larger than 2^32 seconds");
    }
    at.path = projected->path;
    if (check_required(&at, "path")) {
        pod_check_volume_path(&at, "path");
    }
}

/* Whatever precedes the last colon stands for the signer. */
static void check_bundle_reference(const struct check *bundle)
{
    struct kvs_view name = pod_text(bundle->object, "name");
    const char *colon = name.len == 0 ? NULL : memrchr(name.data, ':', name.len);
    size_t prefix = colon == NULL || colon == name.data || memchr(name.data, '/', name.len) != NULL
                        ? 0
                        : view_between(name.data, colon + 1).len;
    struct kube_name_messages messages;

    if (name.len == 0) {
        check_need(bundle, "name", "must be a valid object name");
    }
    (void)kube_name_dns1123_subdomain(view_skip(name, prefix), &messages);
    for (size_t i = 0; i < messages.count; i++) {
        pod_say(bundle, "name", kube_bad_string(name), "not a valid clustertrustbundlename: %s",
                messages.text[i]);
    }
}

static void check_bundle(const struct check *bundle, const struct projection *p)
{
    bool has_name = yyjson_mut_is_str(kube_json_get(bundle->object, "name"));
    bool has_signer = yyjson_mut_is_str(kube_json_get(bundle->object, "signerName"));
    yyjson_mut_val *selector = kube_json_get(bundle->object, "labelSelector");
    struct kube_path selector_path = kube_path_child(bundle->path, "labelSelector");

    if (has_name && has_signer) {
        pod_say_json(bundle, NULL, bundle->object, "only one of name and signerName may be used");
    } else if (has_name) {
        check_bundle_reference(bundle);
        if (kube_json_is_set(selector)) {
            pod_say_json(bundle, "labelSelector", selector,
                         "labelSelector must be unset if name is specified");
        }
    } else if (has_signer) {
        if (pod_text(bundle->object, "signerName").len == 0) {
            check_need(bundle, "signerName", "must be a valid signer name");
        }
        signer_check_name(bundle);
        kube_label_selector_validate(selector, false, &selector_path, bundle->errors);
    } else {
        kube_errors_required(bundle->errors, bundle->path,
                             "either name or signerName must be specified");
    }
    (void)check_required(bundle, "path");
    pod_check_volume_path(bundle, "path");
    check_path_once(p, pod_text(bundle->object, "path"));
}

static void check_pod_certificate(const struct check *source, const struct projection *p)
{
    static const char *const types[] = {"RSA3072",   "RSA4096",   "ECDSAP256",
                                        "ECDSAP384", "ECDSAP521", "ED25519"};
    static const char *const paths[] = {"credentialBundlePath", "keyPath", "certificateChainPath"};
    int64_t seconds =
        kube_json_get_int(source->object, "maxExpirationSeconds", SIGNER_LIFETIME_MIN_S);
    bool has_path = false;

    signer_check_name(source);
    signer_check_annotations(source, "userAnnotations");
    check_plain_choice(source, "keyType", types, ARRAY_LEN(types));
    if (seconds < SIGNER_LIFETIME_MIN_S) {
        check_say(source, "maxExpirationSeconds", kube_bad_int(seconds),
                  "if provided, maxExpirationSeconds must be >= 3600");
    } else if (seconds > signer_lifetime_max_s(source)) {
        pod_say(source, "maxExpirationSeconds", kube_bad_int(seconds),
                "if provided, maxExpirationSeconds must be <= %d", signer_lifetime_max_s(source));
    }
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        if (pod_text(source->object, paths[i]).len > 0) {
            has_path = true;
            pod_check_volume_path(source, paths[i]);
            check_path_once(p, pod_text(source->object, paths[i]));
        }
    }
    if (!has_path) {
        kube_errors_required(
            source->errors, source->path,
            "specify at least one of credentialBundlePath, keyPath, and certificateChainPath");
    }
}

/* An entry may have only one kind of source. */
static void check_projection(const struct check *entry, void *ctx)
{
    static const char *const types[] = {
        "secret",        "configMap", "downwardAPI", "serviceAccountToken", "clusterTrustBundle",
        "podCertificate"};
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        struct kube_path path;
        struct check source;
        struct projection p = {.projected = ctx, .files = entry, .source = &source};

        check_enter(entry, types[i], &path, &source);
        if (!yyjson_mut_is_obj(source.object)) {
            continue;
        }
        n++;
        if (i < 2) {
            p.name = pod_text(source.object, "name");
            (void)check_required(&source, "name");
            check_each(&source, "items", projected_item, &p);
        } else if (i == 2) {
            check_each(&source, "items", check_file, &p);
        } else if (i == 3) {
            check_token(&source, ctx);
        } else if (i == 4) {
            check_bundle(&source, &p);
        } else {
            check_pod_certificate(&source, &p);
        }
    }
    if (n > 1) {
        kube_errors_forbidden(entry->errors, entry->path,
                              "may not specify more than 1 volume type per source");
    }
}

void pod_check_projected(const struct check *projected)
{
    struct check volume = *projected;

    pod_check_mode(projected, "defaultMode");
    check_each(projected, "sources", check_projection, &volume);
}
