#include "kube/node/kubelet/pod/nul.h"

#include <stdio.h>

#include "base/error.h"
#include "base/view.h"

enum { PATH_MAX_BYTES = 180 };

/* The path from the root to a value. */
struct step {
    const struct step *parent;
    const char *name; /* NULL: an item of a list */
    size_t index;
};

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the value */
static void write_path(const struct step *s, char path[PATH_MAX_BYTES])
{
    size_t len;

    if (s->parent != NULL) {
        write_path(s->parent, path);
    }
    len = strlen(path);
    if (s->name == NULL) {
        (void)snprintf(path + len, PATH_MAX_BYTES - len, "[%zu]", s->index);
    } else {
        (void)snprintf(path + len, PATH_MAX_BYTES - len, "%s%s", len > 0 ? "." : "", s->name);
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the value */
static int check(yyjson_mut_val *value, const struct step *at, struct kvs_error *error)
{
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    struct step next = {.parent = at};
    yyjson_mut_val *child;
    int err = 0;

    if (kubelet_has_nul(kube_json_str(value))) {
        char path[PATH_MAX_BYTES] = "";

        write_path(at, path);
        return error_set(error, KVS_E_INVALID, "%s contains a NUL byte", path);
    }
    for (; err == 0 && (child = yyjson_mut_arr_iter_next(&items)) != NULL; next.index++) {
        err = check(child, &next, error);
    }
    while (err == 0 && (child = yyjson_mut_obj_iter_next(&members)) != NULL) {
        next.name = yyjson_mut_get_str(child);
        err = check(yyjson_mut_obj_iter_get_val(child), &next, error);
    }
    return err;
}

int kubelet_refuse_nul(yyjson_mut_val *value, const char *name, struct kvs_error *error)
{
    return check(value, &(struct step){.name = name}, error);
}

int kubelet_refuse_nul_in_pod(yyjson_mut_val *pod, struct kvs_error *error)
{
    const struct step spec = {.name = "spec"};
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(kube_json_get(pod, "spec"));
    yyjson_mut_val *key;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&members)) != NULL) {
        const struct step member = {.parent = &spec, .name = yyjson_mut_get_str(key)};

        if (strcmp(member.name, "ephemeralContainers") != 0) {
            err = check(yyjson_mut_obj_iter_get_val(key), &member, error);
        }
    }
    return err;
}
