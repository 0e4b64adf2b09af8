/* Builds a container's environment. */
#include "kube/node/kubelet/pod/environment.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/service_variables.h"
#include "kube/object/text/names.h"
#include "kube/node/kubelet/pod/env_file.h"

/* An environment being put together. */
struct assembly {
    const struct kubelet_environment_needs *needs;
    struct arena *arena;
    struct buf *why;
    struct kubelet_variables own;
    struct kubelet_variables services;
    size_t expanded_bytes; /* of the values so far */
    struct kubelet_warnings warnings;
};

static struct kvs_view namespace_of(const struct assembly *a)
{
    return kube_json_get_str(kube_json_get(a->needs->pod->pod, "metadata"), "namespace");
}

/* Expands the references in `text`, and adds the size of the result to `total_bytes`. */
static int expand(struct kvs_view *text,
                  const struct kubelet_variables *first,
                  const struct kubelet_variables *second,
                  size_t *total_bytes,
                  struct buf *why)
{
    int err = kubelet_expand(first->arena, *text, first, second, text);

    *total_bytes += err == 0 ? text->len : 0;
    if (err == KVS_E_TOO_LONG || *total_bytes > KUBELET_EXPANDED_MAX) {
        buf_printf(why, "variables expand to more than %zu bytes", KUBELET_EXPANDED_MAX);
        return KVS_E_TOO_LONG;
    }
    return err;
}

/* --- envFrom ---------------------------------------------------------------------------------- */

/* One source of envFrom. */
struct source {
    enum kubelet_object kind;
    const char *kind_name; /* in events */
    struct kvs_view name;
    struct kvs_view prefix;
    struct kvs_view *bad; /* invalid variable names */
    size_t n_bad;
};

static int name_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

static void report_bad(struct assembly *a, struct source *s)
{
    struct kvs_view space = namespace_of(a);
    BUF(text);

    qsort(s->bad, s->n_bad, sizeof *s->bad, name_order);
    buf_append_str(&text, "Keys [");
    for (size_t i = 0; i < s->n_bad; i++) {
        buf_append_str(&text, i == 0 ? "" : ", ");
        buf_append_view(&text, s->bad[i]);
    }
    buf_printf(&text,
               "] from the EnvFrom %s %.*s/%.*s were skipped since they are considered invalid "
               "environment variable names.",
               s->kind_name, PRINT_VIEW(space), PRINT_VIEW(s->name));
    kubelet_warn(&a->warnings, a->arena, "InvalidEnvironmentVariableNames", buf_view(&text));
}

static int add_entry(struct assembly *a, struct source *s, yyjson_mut_val *key)
{
    struct kvs_view name = kube_json_str(key);
    struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(key));
    struct kube_name_messages messages;
    int err = 0;

    if (s->prefix.len > 0) {
        name = arena_printf(a->arena, "%.*s%.*s", PRINT_VIEW(s->prefix), PRINT_VIEW(name));
    }
    /* 1.20 also skipped names that start with a digit; newer kubelets accept what Linux does. */
    if (!kube_name_env_var_relaxed(name, &messages)) {
        s->bad[s->n_bad++] = name;
        return 0;
    }
    if (s->kind == KUBELET_SECRET) {
        err = kubelet_decode(a->arena, value, &value, a->why);
    }
    if (err == 0) {
        kubelet_variables_set(&a->own, name, value);
    }
    return err;
}

static int add_source(struct assembly *a, yyjson_mut_val *from)
{
    yyjson_mut_val *config_map = kube_json_get(from, "configMapRef");
    yyjson_mut_val *secret = kube_json_get(from, "secretRef");
    yyjson_mut_val *reference = kube_json_is_set(config_map) ? config_map : secret;
    struct source s = {
        .kind = reference == secret ? KUBELET_SECRET : KUBELET_CONFIG_MAP,
        .kind_name = reference == secret ? "secret" : "configMap",
        .name = kube_json_get_str(reference, "name"),
        .prefix = kube_json_get_str(from, "prefix"),
    };
    yyjson_mut_val *object = NULL;
    yyjson_mut_val *data;
    yyjson_mut_val *key;
    yyjson_mut_obj_iter it;
    int err;

    if (!kube_json_is_set(reference)) {
        return 0;
    }
    err = kubelet_lookup(&a->needs->objects, s.kind, reference, s.name, &object, a->why);
    data = kube_json_get(object, "data");
    if (err != 0 || kube_json_is_empty(data)) {
        return err;
    }
    s.bad = arena_calloc(a->arena, yyjson_mut_obj_size(data), sizeof *s.bad);
    it = yyjson_mut_obj_iter_with(data);
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        err = add_entry(a, &s, key);
    }
    if (err == 0 && s.n_bad > 0) {
        report_bad(a, &s);
    }
    return err;
}

/* --- env -------------------------------------------------------------------------------------- */

/* The value of one key; NULL `data` in `ret_value` if the variable is left out. */
static int key_value(struct assembly *a,
                     enum kubelet_object kind,
                     yyjson_mut_val *reference,
                     struct kvs_view *ret_value)
{
    struct kvs_view name = kube_json_get_str(reference, "name");
    struct kvs_view key = kube_json_get_str(reference, "key");
    struct kvs_view space = namespace_of(a);
    yyjson_mut_val *object = NULL;
    yyjson_mut_val *value;
    int err = kubelet_lookup(&a->needs->objects, kind, reference, name, &object, a->why);

    *ret_value = view_make(NULL, 0);
    if (err != 0 || object == NULL) {
        return err;
    }
    value = kube_json_get_view(kube_json_get(object, "data"), key);
    if (value == NULL && !kube_json_get_bool(reference, "optional")) {
        buf_printf(a->why, "couldn't find key %.*s in %s %.*s/%.*s", PRINT_VIEW(key),
                   kind == KUBELET_SECRET ? "Secret" : "ConfigMap", PRINT_VIEW(space),
                   PRINT_VIEW(name));
        return KVS_E_NOT_FOUND;
    }
    if (value != NULL) {
        *ret_value = kube_json_str(value);
        if (kind == KUBELET_SECRET) {
            err = kubelet_decode(a->arena, *ret_value, ret_value, a->why);
        }
    }
    return err;
}

/* Messages quote nothing from the file, which may hold secrets. */
static int find_in_file(struct assembly *a,
                        yyjson_mut_val *reference,
                        struct kvs_view text,
                        struct kvs_view *ret_value)
{
    struct kvs_view path = kube_json_get_str(reference, "path");
    struct kvs_view key = kube_json_get_str(reference, "key");
    struct kvs_view value;
    size_t line = 1;

    *ret_value = view_make(NULL, 0);
    if (!kubelet_env_file_find(text, key, &value)) {
        for (const char *at = text.data; at != value.data; at++) {
            line += *at == '\n';
        }
        buf_printf(a->why, "couldn't parse env file \"%.*s\": line %zu is not NAME='value'",
                   PRINT_VIEW(path), line);
        return KVS_E_INVALID;
    }
    if (value.len == 0 && kube_json_get_bool(reference, "optional")) {
        return 0;
    }
    if (value.len == 0) {
        buf_printf(a->why, "environment variable key \"%.*s\" not found in file \"%.*s\"",
                   PRINT_VIEW(key), PRINT_VIEW(path));
        return KVS_E_NOT_FOUND;
    }
    a->expanded_bytes += value.len;
    if (a->expanded_bytes > KUBELET_EXPANDED_MAX) {
        buf_printf(a->why, "variables expand to more than %zu bytes", KUBELET_EXPANDED_MAX);
        return KVS_E_TOO_LONG;
    }
    *ret_value = view_make(arena_strndup(a->arena, value.data, value.len), value.len);
    return 0;
}

static int file_value(struct assembly *a, yyjson_mut_val *reference, struct kvs_view *ret_value)
{
    BUF(text);
    int err;

    err = a->needs->read_file(a->needs->objects.ctx, reference, &text, a->why);
    err = err != 0 ? err : find_in_file(a, reference, buf_view(&text), ret_value);
    return err;
}

static int value_from(struct assembly *a, yyjson_mut_val *from, struct kvs_view *ret_value)
{
    const struct kubelet_environment_needs *needs = a->needs;
    yyjson_mut_val *reference = kube_json_get(from, "fieldRef");
    int err = 0;

    *ret_value = VIEW_LITERAL("");
    if (kube_json_is_set(reference)) {
        err = kubelet_downward_field(needs->pod, reference, a->arena, ret_value, a->why);
    } else if (kube_json_is_set(reference = kube_json_get(from, "resourceFieldRef"))) {
        err = kubelet_downward_resource(needs->pod, needs->container, reference, a->arena,
                                        ret_value, a->why);
    } else if (kube_json_is_set(reference = kube_json_get(from, "configMapKeyRef"))) {
        return key_value(a, KUBELET_CONFIG_MAP, reference, ret_value);
    } else if (kube_json_is_set(reference = kube_json_get(from, "secretKeyRef"))) {
        return key_value(a, KUBELET_SECRET, reference, ret_value);
    } else if (kube_json_is_set(reference = kube_json_get(from, "fileKeyRef"))) {
        return file_value(a, reference, ret_value);
    }
    if (err == 0 && ret_value->data == NULL) {
        *ret_value = VIEW_LITERAL(""); /* an unset field gives an empty variable */
    }
    return err;
}

static int add_variable(struct assembly *a, yyjson_mut_val *variable)
{
    struct kvs_view value = kube_json_get_str(variable, "value");
    int err;

    if (value.len > 0) {
        err = expand(&value, &a->own, &a->services, &a->expanded_bytes, a->why);
    } else {
        err = value_from(a, kube_json_get(variable, "valueFrom"), &value);
    }
    if (err == 0 && value.data != NULL) {
        kubelet_variables_set(&a->own, kube_json_get_str(variable, "name"), value);
    }
    return err;
}

/* --- entry points ----------------------------------------------------------------------------- */

static int
each(struct assembly *a, const char *list, int (*fn)(struct assembly *, yyjson_mut_val *))
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(a->needs->container, list));
    yyjson_mut_val *item;
    int err = 0;

    while (err == 0 && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = fn(a, item);
    }
    return err;
}

static void add_services(struct assembly *a)
{
    for (size_t i = 0; i < a->services.n; i++) {
        const struct kubelet_variable *variable = &a->services.items[i];

        if (kubelet_variables_get(&a->own, variable->name) == NULL) {
            kubelet_variables_set(&a->own, variable->name, variable->value);
        }
    }
}

int kubelet_environment(const struct kubelet_environment_needs *needs,
                        struct arena *arena,
                        struct kubelet_environment *ret_environment,
                        struct buf *why)
{
    yyjson_mut_val *links =
        kube_json_get(kube_json_get(needs->pod->pod, "spec"), "enableServiceLinks");
    struct assembly a = {
        .needs = needs,
        .arena = arena,
        .why = why,
        .own = kubelet_variables_make(arena),
        .services = kubelet_variables_make(arena),
    };
    int err;

    kubelet_service_variables(&a.services, needs->services, needs->n_services, namespace_of(&a),
                              !kube_json_is_set(links) || yyjson_mut_get_bool(links));
    err = each(&a, "envFrom", add_source);
    err = err != 0 ? err : each(&a, "env", add_variable);
    if (err != 0) {
        return err;
    }
    add_services(&a);
    ret_environment->variables = a.own;
    ret_environment->warnings = a.warnings;
    return 0;
}

int kubelet_words(yyjson_mut_val *container,
                  const char *which,
                  const struct kubelet_variables *variables,
                  struct arena *arena,
                  struct kubelet_words *ret_words,
                  struct buf *why)
{
    yyjson_mut_val *list = kube_json_get(container, which);
    struct kubelet_words words = {
        .items = arena_calloc(arena, yyjson_mut_arr_size(list), sizeof *words.items),
    };
    size_t total_bytes = 0;

    JSON_EACH(word, list) {
        struct kvs_view *text = &words.items[words.n++];
        int err;

        *text = kube_json_str(word);
        err = expand(text, variables, NULL, &total_bytes, why);
        if (err != 0) {
            return err;
        }
    }
    *ret_words = words;
    return 0;
}
