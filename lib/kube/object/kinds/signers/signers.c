#include "kube/object/kinds/signers/signers.h"

#include <ctype.h>

#include "base/search.h"
#include "kube/object/kinds/pods/pod_int.h"

enum {
    DOMAIN_MAX = 253,
    SIGNER_MAX = DOMAIN_MAX + 1 + 253 + 63 + 1,
    ANNOTATIONS_MAX = 256 * 1024,
    DAY_S = 24 * 3600,
};

/* Checks each dot-separated label with `grammar`, up to the first invalid one. Returns the number
 * of labels. */
static size_t
signer_check_labels(const struct check *c, struct kvs_view segment, kube_name_fn grammar)
{
    const char *at = segment.data;
    const char *end = at + segment.len;
    bool wrong = false;
    size_t n = 0;

    for (;; at++) {
        const char *dot = at == end ? NULL : memchr(at, '.', (size_t)(end - at));
        struct kvs_view label = view_make(at, (size_t)((dot == NULL ? end : dot) - at));
        struct kube_name_messages messages;

        n++;
        if (!wrong && !grammar(label, &messages)) {
            wrong = true;
            for (size_t i = 0; i < messages.count; i++) {
                pod_say(c, "signerName", kube_bad_string(segment), "validating label \"%.*s\": %s",
                        PRINT_VIEW(label), messages.text[i]);
            }
        }
        if (dot == NULL) {
            return n;
        }
        at = dot;
    }
}

void signer_check_name(const struct check *c)
{
    struct kube_path path = kube_path_child(c->path, "signerName");
    struct kvs_view name = kube_json_get_str(c->object, "signerName");
    const char *slash = name.len == 0 ? NULL : memchr(name.data, '/', name.len);
    struct kvs_view domain;
    struct kvs_view rest;

    if (!check_required(c, "signerName")) {
        return;
    }
    if (slash == NULL || slash != memrchr(name.data, '/', name.len)) {
        kube_errors_invalid(c->errors, &path, kube_bad_string(name),
                            "must be a fully qualified domain and path of the form "
                            "'example.com/signer-name'");
        return;
    }
    domain = view_make(name.data, (size_t)(slash - (const char *)name.data));
    rest = view_make(slash + 1, name.len - domain.len - 1);
    if (domain.len > DOMAIN_MAX) {
        kube_errors_too_long(c->errors, &path, DOMAIN_MAX);
    }
    if (signer_check_labels(c, domain, kube_name_dns1123_label) < 2) {
        kube_errors_invalid(c->errors, &path, kube_bad_string(domain),
                            "should be a domain with at least two segments separated by dots");
    }
    (void)signer_check_labels(c, rest, kube_name_dns1123_subdomain);
    if (name.len > SIGNER_MAX) {
        kube_errors_too_long(c->errors, &path, SIGNER_MAX);
    }
}

int signer_lifetime_max_s(const struct check *c)
{
    struct kvs_view name = kube_json_get_str(c->object, "signerName");

    return view_starts_with(name, "kubernetes.io/") || view_contains(name, ".kubernetes.io/")
               ? DAY_S
               : 91 * DAY_S;
}

void signer_check_annotations(const struct check *c, const char *name)
{
    struct kube_path path = kube_path_child(c->path, name);
    size_t total = 0;

    JSON_EACH_KEY(key, kube_json_get(c->object, name)) {
        struct kube_name_messages messages;
        BUF(lower);

        buf_append_view(&lower, kube_json_str(key));
        for (size_t i = 0; i < lower.len; i++) {
            lower.data[i] = (uint8_t)tolower(lower.data[i]);
        }
        if (lower.failed) {
            c->errors->failed = true;
        } else if (lower.len == 0) {
            check_need(c, name, "");
        } else if (!kube_name_qualified(buf_view(&lower), &messages)) {
            kube_errors_names(c->errors, &path, buf_view(&lower), &messages);
        } else if (!view_contains(buf_view(&lower), "/")) {
            check_say(c, name, kube_bad_string(buf_view(&lower)),
                      "must be a domain-prefixed key (such as \"acme.io/foo\")");
        }
        total += lower.len + kube_json_str(yyjson_mut_obj_iter_get_val(key)).len;
    }
    if (total > ANNOTATIONS_MAX) {
        kube_errors_too_long(c->errors, &path, ANNOTATIONS_MAX);
    }
}
