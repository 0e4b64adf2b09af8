#include "cluster/installed/state/spelling.h"

#include <fnmatch.h>
#include <stdlib.h>

#include "kube/object/json/tree.h"
#include "kube/object/json/yaml_spelled.h"

enum form {
    TEXT,     /* even if YAML sees a number or a boolean: 007, no */
    TYPED,    /* a number or a boolean, even in quotes */
    LIST,     /* also one item, or several with commas */
    DURATION, /* also with days */
    FLAG,     /* 1.30 is not 1.3 */
};

/* Slashes separate the keys; the items of a list have the key "-". */
static const struct rule {
    const char *path;
    enum form form;
} rules[] = {{"/name", TEXT},
             {"/clusterDomain", TEXT},
             {"/tlsSANs", LIST},
             {"/tlsSANs/-", TEXT},
             {"/mtu", TYPED},
             {"/openFirewall", TYPED},
             {"/addons/*", TYPED},
             {"/backup/interval", DURATION},
             {"/backup/keep", TYPED},
             {"/backup/region", TEXT},
             {"/backup/encryptTo", LIST},
             {"/backup/volumes", TYPED},
             {"/components/*/*", FLAG},
             {"/store/endpoints", LIST},
             {"/registries/mirrors/*/endpoint", LIST},
             {"/registries/configs/*/auth/*", TEXT},
             {"/registries/configs/*/tls/insecure_skip_verify", TYPED}};

const char *spelling_duration(const char *text)
{
    const char *rest = text;
    double hours = 0;

    for (;;) {
        char *unit;
        double n = strtod(rest, &unit);

        if (unit == rest || unit != rest + strspn(rest, "0123456789.") ||
            (*unit != 'd' && *unit != 'w')) {
            break;
        }
        hours += n * (*unit == 'w' ? 7 * 24 : 24);
        rest = unit + 1;
    }
    return rest == text || *rest > '9' ? text : textf("%.15gh%s", hours, rest);
}

static yyjson_mut_val *convert(enum form form, yyjson_mut_val *value, const char *text)
{
    yyjson_mut_val *result;
    struct kvs_view item;

    /* YAML would read 01400 as an octal number. */
    if (form == TYPED && *text != '\0' && text[strspn(text, "0123456789")] == '\0') {
        text += strspn(text, "0");
        text = *text == '\0' ? "0" : text;
    }
    if (form == TYPED) {
        result = json_find(json_from_yaml(view_str(textf("value: %s", text)), NULL), "value");
        return yyjson_mut_is_num(result) || yyjson_mut_is_bool(result) ? result : value;
    }
    if (form == LIST) {
        result = jsonf("[]");
        while (view_next_item(&text, &item)) {
            json_push(result, text_of(item));
        }
        return result;
    }
    if (form == DURATION && yyjson_mut_is_str(value)) {
        return jsonf("%s", text_quoted(spelling_duration(text)));
    }
    return (form == TEXT && !yyjson_mut_is_str(value)) || yyjson_mut_is_real(value)
               ? jsonf("%s", text_quoted(text))
               : value;
}

/* `spelled` has the same shape as `value`, so both are walked in step. */
static void normalize(const char *path, yyjson_mut_val *value, yyjson_mut_val *spelled)
{
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(spelled);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(spelled);

    JSON_EACH(item, value) {
        normalize(textf("%s/-", path), item, yyjson_mut_arr_iter_next(&items));
    }
    JSON_EACH_KEY(key, value) {
        normalize(textf("%.300s/%.255s", path, yyjson_mut_get_str(key)),
                  yyjson_mut_obj_iter_get_val(key),
                  yyjson_mut_obj_iter_get_val(yyjson_mut_obj_iter_next(&members)));
    }
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (kube_json_is_set(value) && yyjson_mut_is_str(spelled) &&
            fnmatch(rules[i].path, path, FNM_PATHNAME) == 0) {
            kube_tree_assign(value, convert(rules[i].form, value, json_str(spelled, "")));
        }
    }
}

void spelling_normalize(yyjson_mut_val *settings, struct kvs_view document)
{
    normalize("", settings, kube_yaml_read_spelled(json_doc(), document));
}

void spelling_normalize_part(const char *key, yyjson_mut_val *value, struct kvs_view document)
{
    normalize(textf("/%s", key), value, kube_yaml_read_spelled(json_doc(), document));
}

const char *spelling_hint(struct kvs_view yaml, size_t first_line)
{
    const char *text = text_of(yaml);
    const char *line;

    for (size_t number = first_line; text_next_line(&text, &line); number++) {
        if (line[strspn(line, " -")] == '\t') {
            return textf("; line %zu is indented with a tab, and YAML allows only spaces", number);
        }
        if (strstr(line, "\xc2\xa0") != NULL) {
            return textf("; line %zu has a no-break space (U+00A0); type a plain one", number);
        }
        if (view_starts_with(view_str(line), "```")) {
            return textf("; line %zu is a fence of Markdown; delete it", number);
        }
    }
    return "";
}
