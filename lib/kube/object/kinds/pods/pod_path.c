/* String, path and error helpers for the validation of pods. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"

/* --- strings and errors ----------------------------------------------------------------------- */

void pod_say(
    const struct check *c, const char *name, struct kube_bad_value value, const char *format, ...)
{
    char why[4096];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(why, sizeof why, format, args);
    va_end(args);
    check_say(c, name, value, why);
}

void pod_say_here(const struct check *c, struct kube_bad_value value, const char *why)
{
    kube_errors_invalid(c->errors, c->path, value, why);
}

void pod_say_json(const struct check *c, const char *name, yyjson_mut_val *value, const char *why)
{
    BUF(text);

    if (value == NULL) {
        buf_append_str(&text, "null");
    } else if (kube_json_write(&text, value) != 0) {
        text.failed = true;
    }
    if (text.failed) {
        c->errors->failed = true;
    } else if (name != NULL) {
        check_say(c, name, kube_bad_text(buf_view(&text)), why);
    } else {
        pod_say_here(c, kube_bad_text(buf_view(&text)), why);
    }
}

void pod_required_name(const struct check *c, const char *name, kube_name_fn grammar)
{
    if (check_required(c, name)) {
        check_name(c, name, grammar);
    }
}

void pod_one_of(const struct check *c, const char *name, const char *const *supported, size_t n)
{
    struct kube_path path = kube_path_child(c->path, name);
    yyjson_mut_val *value = kube_json_get(c->object, name);

    if (yyjson_mut_is_str(value) && yyjson_mut_get_len(value) == 0) {
        for (size_t i = 0; i < n; i++) {
            if (supported[i][0] == '\0') {
                return;
            }
        }
        kube_errors_not_supported(c->errors, &path, kube_bad_string(view_str("")), supported, n);
        return;
    }
    check_one_of(c, name, supported, n);
}

void pod_check_secret_ref(const struct check *source, const char *name)
{
    struct kube_path path;
    struct check ref;

    check_enter(source, name, &path, &ref);
    if (yyjson_mut_is_obj(ref.object)) {
        (void)check_required(&ref, "name");
    }
}

/* --- paths ------------------------------------------------------------------------------------ */

bool pod_has_backsteps(struct kvs_view path)
{
    const char *text = path.data;
    size_t start = 0;

    for (size_t i = 0; i <= path.len; i++) {
        if (i == path.len || text[i] == '/') {
            if (view_equal_str(view_make(text + start, i - start), "..")) {
                return true;
            }
            start = i + 1;
        }
    }
    return false;
}

void pod_check_no_backsteps(const struct check *c, const char *name, struct kvs_view path)
{
    if (pod_has_backsteps(path)) {
        check_say(c, name, kube_bad_string(path), "must not contain '..'");
    }
}

void pod_check_local_path(const struct check *c, const char *name, struct kvs_view path)
{
    if (path.len > 0 && ((const char *)path.data)[0] == '/') {
        check_say(c, name, kube_bad_string(path), "must be a relative path");
    }
    pod_check_no_backsteps(c, name, path);
}

void pod_check_volume_path(const struct check *c, const char *name)
{
    struct kvs_view path = pod_text(c->object, name);
    const char *text = path.data;

    pod_check_local_path(c, name, path);
    if (path.len >= 2 && memcmp(text, "..", 2) == 0 && (path.len == 2 || text[2] != '/')) {
        check_say(c, name, kube_bad_string(path), "must not start with '..'");
    }
}

void pod_check_mode(const struct check *c, const char *name)
{
    enum { MODE_MAX = 0777 };
    yyjson_mut_val *mode = kube_json_get(c->object, name);
    int64_t number = yyjson_mut_get_sint(mode);

    if (yyjson_mut_is_int(mode) && (number < 0 || number > MODE_MAX)) {
        check_say(c, name, kube_bad_int(number),
                  "must be a number between 0 and 0777 (octal), both inclusive");
    }
}

void pod_check_key_to_path(const struct check *item, void *ctx)
{
    (void)ctx;
    (void)check_required(item, "key");
    (void)check_required(item, "path");
    pod_check_volume_path(item, "path");
    pod_check_mode(item, "mode");
}
