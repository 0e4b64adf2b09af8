#include "kube/object/rest/zpages.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/schema/version.h"
#include "kube/object/text/timestamp.h"

enum form { FORM_NONE, FORM_TEXT, FORM_JSON, FORM_YAML };

/* Takes the text up to `separator` from the front of `rest`. */
static struct kvs_view take(struct kvs_view *rest, char separator)
{
    const char *text = rest->data;
    const char *end = memchr(text, separator, rest->len);
    size_t len = end == NULL ? rest->len : (size_t)(end - text);

    *rest = end == NULL ? VIEW_LITERAL("") : view_make(end + 1, rest->len - len - 1);
    return view_trim_space(view_make(text, len));
}

static bool has_parameter(struct kvs_view list, const char *prefix, const char *value)
{
    struct kvs_view found;

    while (list.len > 0) {
        if (view_cut_prefix(take(&list, ';'), prefix, &found)) {
            return view_equal_str(found, value);
        }
    }
    return false;
}

/* The first acceptable one. Structured forms must name their kind and version. */
static enum form form_of(struct kvs_view accept, const char *kind)
{
    enum form form = accept.len == 0 ? FORM_TEXT : FORM_NONE;

    while (form == FORM_NONE && accept.len > 0) {
        struct kvs_view item = take(&accept, ',');
        struct kvs_view type = take(&item, ';');

        if (view_equal_str(type, "text/plain") || view_equal_str(type, "text/*") ||
            view_equal_str(type, "*/*")) {
            form = FORM_TEXT;
        } else if (has_parameter(item, "as=", kind) && has_parameter(item, "v=", "v1beta1") &&
                   has_parameter(item, "g=", "config.k8s.io")) {
            form = view_equal_str(type, "application/json")   ? FORM_JSON
                   : view_equal_str(type, "application/yaml") ? FORM_YAML
                                                              : FORM_NONE;
        }
    }
    return form;
}

/* These fill both the object and the text. */

static void describe_status(const struct kube_zpages *z,
                            struct kube_edit *e,
                            yyjson_mut_val *page,
                            struct buf *text)
{
    const struct clock *clock = clock_system();
    int64_t start = (int64_t)metrics_start_time_s();
    int64_t now = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
    long long up = now > start ? now - start : 0;
    const char *version = &KUBE_VERSION[1];
    const char *paths = z->paths;
    char started[KUBE_TIME_TEXT_MAX];
    char emulated[16];
    struct kvs_view path;

    (void)kube_time_print((struct kube_time){.seconds = start}, started);
    (void)snprintf(emulated, sizeof emulated, "1.%u", kube_gates_minor(z->gates));
    edit_text(e, page, "startTime", view_str(started));
    edit_put(e, page, "uptimeSeconds", yyjson_mut_sint(e->doc, up));
    edit_text(e, page, "goVersion", view_str(""));
    edit_text(e, page, "binaryVersion", view_str(version));
    edit_text(e, page, "emulationVersion", view_str(emulated));
    buf_printf(text,
               "Started: %s\nUp: %lld hr %02lld min %02lld sec\nBinary version: %s\nEmulation "
               "version: %s\nPaths:",
               started, up / 3600, up / 60 % 60, up % 60, version, emulated);
    while (view_next_item(&paths, &path)) {
        if (!view_equal_str(path, "/flagz") ||
            kube_gates_is_on(z->gates, KUBE_GATE_ComponentFlagz)) {
            edit_append(e, page, "paths", yyjson_mut_strn(e->doc, path.data, path.len));
            buf_printf(text, " %.*s", (int)path.len, (const char *)path.data);
        }
    }
    buf_append_str(text, "\n");
}

static void describe_flags(const struct kube_zpages *z,
                           struct kube_edit *e,
                           yyjson_mut_val *page,
                           struct buf *text)
{
    yyjson_mut_val *flags = edit_object(e, page, "flags");

    for (const char *const *at = z->flags; at != NULL && at[0] != NULL; at += 2) {
        edit_text(e, flags, at[0], view_str(at[1]));
        buf_printf(text, "%s=%s\n", at[0], at[1]);
    }
}

static void page_write(const struct kube_zpages *z, bool is_status, enum form form, struct buf *to)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    size_t start = to->len;
    yyjson_mut_val *page;

    if (e.doc == NULL) {
        to->failed = true;
        return;
    }
    page = edit_new(&e);
    edit_text(&e, page, "kind", view_str(is_status ? "Statusz" : "Flagz"));
    edit_text(&e, page, "apiVersion", view_str("config.k8s.io/v1beta1"));
    edit_text(&e, edit_object(&e, page, "metadata"), "name", view_str(z->name));
    buf_printf(to, "\n%s %s\nWarning: this text is for people, and its format may change.\n\n",
               z->name, is_status ? "statusz" : "flagz");
    (is_status ? describe_status : describe_flags)(z, &e, page, to);
    if (form != FORM_TEXT) {
        to->len = start;
        if (e.failed ||
            (form == FORM_JSON ? kube_json_write(to, page) : kube_yaml_write(to, page)) != 0) {
            to->failed = true;
        }
    }
    yyjson_mut_doc_free(e.doc);
}

unsigned kube_zpage(const struct kube_zpages *z,
                    struct kvs_view path,
                    struct kvs_view accept,
                    const char **ret_type,
                    struct buf *to)
{
    bool is_status = view_equal_str(path, "/statusz");
    const char *kind = is_status ? "Statusz" : "Flagz";
    enum form form;

    if ((!is_status && !view_equal_str(path, "/flagz")) ||
        !kube_gates_is_on(z->gates,
                          is_status ? KUBE_GATE_ComponentStatusz : KUBE_GATE_ComponentFlagz)) {
        return 0;
    }
    form = form_of(accept, kind);
    *ret_type = form == FORM_JSON   ? "application/json"
                : form == FORM_YAML ? "application/yaml"
                                    : "text/plain; charset=utf-8";
    if (form == FORM_NONE) {
        buf_printf(to, "accept text/plain, or application/json;g=config.k8s.io;v=v1beta1;as=%s\n",
                   kind);
        return 406;
    }
    page_write(z, is_status, form, to);
    return 200;
}
