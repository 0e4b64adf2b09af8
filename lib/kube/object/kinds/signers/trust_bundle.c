/* A ClusterTrustBundle is named after its signer, and holds distinct CA certificates. */
#include "base/search.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/signers/signers.h"
#include "kube/object/kinds/signers/x509.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/text/pem.h"

enum { BUNDLE_MAX = 1024 * 1024 };

/* Equal certificates form a chain. */
struct anchor {
    size_t index;
    struct anchor *first;
    struct anchor *next;
};

static void check_bundle_name(const struct check *meta, const char *member, struct kvs_view signer)
{
    struct kvs_view name = kube_json_get_str(meta->object, member);
    struct kube_path path = kube_path_child(meta->path, member);
    const uint8_t *bytes = signer.data;
    struct kube_name_messages messages;
    BUF(prefix);

    if (name.len == 0) {
        return;
    }
    for (size_t i = 0; i < signer.len; i++) {
        buf_append_u8(&prefix, bytes[i] == '/' ? ':' : bytes[i]);
    }
    buf_append_str(&prefix, signer.len > 0 ? ":" : "");
    if (prefix.failed) {
        meta->errors->failed = true;
    } else if (signer.len == 0 && view_contains(name, ":")) {
        check_say(meta, member, kube_bad_string(name),
                  "ClusterTrustBundle without signer name must not have \":\" in its name");
    } else if (!view_has_prefix(name, buf_view(&prefix))) {
        pod_say(meta, member, kube_bad_string(name),
                "ClusterTrustBundle for signerName %.*s must be named with prefix %.*s",
                PRINT_VIEW(signer), PRINT_VIEW(buf_view(&prefix)));
    } else if (!kube_name_check(KUBE_NAME_SUBDOMAIN, view_skip(name, prefix.len),
                                strcmp(member, "generateName") == 0, &messages)) {
        kube_errors_names(meta->errors, &path, name, &messages);
    }
}

#define BUNDLE_SAY(spec, ...)                                                                      \
    pod_say(spec, "trustBundle", kube_bad_string(view_str("<value omitted>")), __VA_ARGS__)

static void check_anchor(const struct check *spec, const struct kube_pem *pem, size_t index)
{
    X509 *cert = signer_read_certificate(pem->der);

    if (!view_equal_str(pem->type, "CERTIFICATE")) {
        BUNDLE_SAY(spec, "entry %zu has bad block type: %.*s", index, PRINT_VIEW(pem->type));
    } else if (pem->has_headers) {
        BUNDLE_SAY(spec, "entry %zu has PEM block headers", index);
    } else if (cert == NULL) {
        BUNDLE_SAY(spec, "entry %zu does not parse as X.509", index);
    } else if ((X509_get_extension_flags(cert) & EXFLAG_CA) == 0) {
        BUNDLE_SAY(spec, "entry %zu does not have the CA bit set", index);
    }
    X509_free(cert);
}

/* The map has the last of each chain. False if out of memory. */
static bool anchors_add(struct kube_keymap *anchors, const struct kube_pem *pem, size_t index)
{
    struct anchor *anchor = arena_alloc(pem->arena, sizeof *anchor);
    void *old = NULL;

    if (anchor == NULL || kube_keymap_put(anchors, pem->der, anchor, &old) != 0) {
        return false;
    }
    *anchor = (struct anchor){.index = index, .first = anchor};
    if (old != NULL) {
        struct anchor *last = old;

        last->next = anchor;
        anchor->first = last->first;
    }
    return true;
}

static void check_distinct(const struct check *spec, const struct kube_keymap *anchors)
{
    struct kube_keymap_at at = {0, 0};
    const struct anchor *last;

    if (anchors->count == 0) {
        BUNDLE_SAY(spec, "at least one trust anchor must be provided");
    }
    while ((last = kube_keymap_next(anchors, &at, NULL)) != NULL) {
        BUF(earlier);

        for (const struct anchor *a = last->first; a != last; a = a->next) {
            buf_printf(&earlier, "%zu ", a->index);
        }
        if (last->first != last) {
            BUNDLE_SAY(spec, "duplicate trust anchor (indices [%.*s%zu])",
                       PRINT_VIEW(buf_view(&earlier)), last->index);
        }
    }
}

static void check_anchors(const struct check *spec, struct kvs_view text)
{
    struct kube_path path = kube_path_child(spec->path, "trustBundle");
    ARENA(arena);
    struct kube_pem pem = {.rest = text, .arena = &arena};
    size_t n_errors = spec->errors->count;
    struct kube_keymap anchors;

    if (text.len > BUNDLE_MAX) {
        kube_errors_too_long(spec->errors, &path, BUNDLE_MAX);
        return;
    }
    kube_keymap_init(&anchors);
    for (size_t i = 0; kube_pem_next(&pem); i++) {
        check_anchor(spec, &pem, i);
        pem.failed = !anchors_add(&anchors, &pem, i);
    }
    if (pem.failed) {
        spec->errors->failed = true;
    } else if (spec->errors->count == n_errors) {
        check_distinct(spec, &anchors);
    }
    kube_keymap_fini(&anchors);
}

void trust_bundle_validate(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct kube_errors *errors)
{
    const struct check root = {
        .change = change, .errors = errors, .object = object, .old = change->old};
    struct kube_path paths[2];
    struct check meta;
    struct check spec;
    struct kvs_view signer;
    struct kvs_view text;

    check_enter(&root, "metadata", &paths[0], &meta);
    check_enter(&root, "spec", &paths[1], &spec);
    signer = kube_json_get_str(spec.object, "signerName");
    text = kube_json_get_str(spec.object, "trustBundle");
    check_bundle_name(&meta, "generateName", signer);
    check_bundle_name(&meta, "name", signer);
    if (signer.len > 0) {
        signer_check_name(&spec);
    }
    if (root.old == NULL || !view_equal(text, kube_json_get_str(spec.old, "trustBundle"))) {
        check_anchors(&spec, text);
    }
    if (root.old != NULL && !view_equal(signer, kube_json_get_str(spec.old, "signerName"))) {
        check_say(&spec, "signerName", kube_bad_string(signer), CHECK_IMMUTABLE);
    }
}
