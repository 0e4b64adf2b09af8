#include "kube/object/meta/client_config.h"

#include <stdint.h>
#include <stdio.h>
#include <strings.h>

#include "kube/object/text/url.h"

#define URL_FORM "; desired format: https://host[/path]"

struct target {
    struct kube_errors *errors;
    const struct kube_path *path;
    yyjson_mut_val *object;
};

static void need(const struct target *t, const char *name, const char *why)
{
    struct kube_path at = kube_path_child(t->path, name);

    kube_errors_required(t->errors, &at, why);
}

static void
refuse(const struct target *t, const char *name, struct kube_bad_value value, const char *why)
{
    struct kube_path at = kube_path_child(t->path, name);

    kube_errors_invalid(t->errors, &at, value, why);
}

/* ---- a URL ---- */

static void check_parts(const struct target *t, const struct kube_url *url)
{
    if (url->scheme.len != 5 || strncasecmp(url->scheme.data, "https", url->scheme.len) != 0) {
        refuse(t, "url", kube_bad_string(url->scheme),
               "'https' is the only allowed URL scheme" URL_FORM);
    }
    if (url->host.len == 0) {
        refuse(t, "url", kube_bad_string(view_str("")), "host must be provided" URL_FORM);
    }
    if (url->has_user) {
        refuse(t, "url", kube_bad_string(url->user),
               "user information is not permitted in the URL");
    }
    if (url->fragment.len > 0) {
        refuse(t, "url", kube_bad_string(url->fragment), "fragments are not permitted in the URL");
    }
    if (url->query.len > 0) {
        refuse(t, "url", kube_bad_string(url->query),
               "query parameters are not permitted in the URL");
    }
}

static void check_url(const struct target *t)
{
    struct kvs_view text = kube_json_get_str(t->object, "url");
    struct kube_url url;
    BUF(why);

    buf_append_str(&why, "url must be a valid URL: ");
    if (kube_url_parse(text.len > 0 ? text : view_str(""), &url, &why)) {
        check_parts(t, &url);
    } else {
        why.len--; /* its 0 byte */
        buf_append_str(&why, URL_FORM);
        buf_append_u8(&why, '\0');
        t->errors->failed = t->errors->failed || why.failed;
        need(t, "url", why.failed ? "" : (const char *)why.data);
    }
}

/* ---- a service ---- */

static void check_step(const struct target *service, struct kvs_view step, size_t i)
{
    struct kvs_view path = kube_json_get_str(service->object, "path");
    struct kube_name_messages messages;
    char why[320];

    if (step.len == 0) {
        (void)snprintf(why, sizeof why, "segment[%zu] may not be empty", i);
        refuse(service, "path", kube_bad_string(path), why);
        return;
    }
    (void)kube_name_dns1123_subdomain(step, &messages); /* `messages` has the result. */
    for (size_t m = 0; m < messages.count; m++) {
        (void)snprintf(why, sizeof why, "segment[%zu]: %s", i, messages.text[m]);
        refuse(service, "path", kube_bad_string(path), why);
    }
}

static void check_service_path(const struct target *service)
{
    struct kvs_view path = kube_json_get_str(service->object, "path");
    const char *p = path.data;
    size_t end = path.len;
    size_t start = 1;
    size_t n = 0;

    if (path.len == 0 || view_equal_str(path, "/")) {
        return;
    }
    if (view_equal_str(path, "//")) {
        check_step(service, view_make(NULL, 0), 0);
        return;
    }
    if (p[0] != '/') {
        refuse(service, "path", kube_bad_string(path), "must start with a '/'");
    }
    end -= end > 2 && p[end - 1] == '/' ? 1 : 0;
    for (size_t i = start; i <= end; i++) {
        if (i == end || p[i] == '/') {
            check_step(service, view_make(p + start, i - start), n++);
            start = i + 1;
        }
    }
}

/* Kubernetes reports a missing name at the namespace, and the reverse. */
static void check_service(const struct target *service)
{
    int64_t port = kube_json_get_int(service->object, "port", 0);

    if (kube_json_get_str(service->object, "namespace").len == 0) {
        need(service, "name", "service name is required");
    }
    if (kube_json_get_str(service->object, "name").len == 0) {
        need(service, "namespace", "service namespace is required");
    }
    if (port < 1 || port > UINT16_MAX) {
        refuse(service, "port", kube_bad_int(port),
               "port is not valid: must be between 1 and 65535, inclusive");
    }
    check_service_path(service);
}

void kube_client_config_validate(yyjson_mut_val *config,
                                 const struct kube_path *path,
                                 struct kube_errors *errors)
{
    const struct target target = {errors, path, config};
    struct kube_path at = kube_path_child(path, "service");
    const struct target service = {errors, &at, kube_json_get(config, "service")};
    bool has_url = kube_json_is_set(kube_json_get(config, "url"));

    if (has_url == kube_json_is_set(service.object)) {
        kube_errors_required(errors, path, "exactly one of url or service is required");
    } else if (has_url) {
        check_url(&target);
    } else {
        check_service(&service);
    }
}
