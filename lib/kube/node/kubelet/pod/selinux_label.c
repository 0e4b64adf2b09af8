#include "kube/node/kubelet/pod/selinux_label.h"

#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"

#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

enum { PART_MAX = 4096 };

/* Returns the text before `separator`, and moves `text` past both. */
static struct kvs_view cut(struct kvs_view *text, char separator)
{
    const char *end = text->len > 0 ? memchr(text->data, separator, text->len) : NULL;
    struct kvs_view part = end != NULL ? view_between(text->data, end) : *text;

    *text = view_skip(*text, part.len + (end != NULL));
    return part;
}

struct kvs_view kubelet_selinux_setting(struct kvs_view text, const char *key)
{
    while (text.len > 0) {
        struct kvs_view line = cut(&text, '\n');

        if (view_equal_str(view_trim_space(cut(&line, '=')), key)) {
            return view_trim(view_trim_space(line), "\"");
        }
    }
    return view_str("");
}

/* The container's effective options; NULL if it has none or does not mount the volume. */
static yyjson_mut_val *
options_for(yyjson_mut_val *spec, yyjson_mut_val *container, struct kvs_view volume)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(container, "volumeMounts"));
    yyjson_mut_val *options =
        kube_json_get(kube_json_get(container, "securityContext"), "seLinuxOptions");
    yyjson_mut_val *mount;

    if (!kube_json_is_set(options)) {
        options = kube_json_get(kube_json_get(spec, "securityContext"), "seLinuxOptions");
    }
    while (kube_json_is_set(options) && (mount = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (view_equal(kube_json_get_str(mount, "name"), volume)) {
            return options;
        }
    }
    return NULL;
}

static bool consists_of(struct kvs_view text, const char *bytes)
{
    return text.len <= PART_MAX && view_trim(text, bytes).len == 0;
}

/* Without a level the label is unknown, because the runtime chooses one later. */
static int file_label(yyjson_mut_val *options,
                      struct kvs_view base,
                      struct arena *arena,
                      struct kvs_view *ret_label,
                      struct kvs_error *error)
{
    struct kvs_view user = kube_json_get_str(options, "user");
    struct kvs_view level = kube_json_get_str(options, "level");
    struct kvs_view base_user = cut(&base, ':');
    struct kvs_view role = cut(&base, ':');
    struct kvs_view type = cut(&base, ':');

    *ret_label = view_str("");
    if (level.len == 0 || type.len == 0) {
        return 0;
    }
    /* The API server does not validate these, and a quote would start another mount option. */
    if (!consists_of(user, NAME_BYTES) || !consists_of(level, NAME_BYTES ":,")) {
        return error_set(error, KVS_E_INVALID,
                         "failed to construct SELinux label: invalid user or level");
    }
    user = user.len > 0 ? user : base_user;
    *ret_label = arena_printf(arena, "%.*s:%.*s:%.*s:%.*s", PRINT_VIEW(user), PRINT_VIEW(role),
                              PRINT_VIEW(type), PRINT_VIEW(level));
    return 0;
}

static bool is_eligible(const struct kube_gates *gates, yyjson_mut_val *volume_spec)
{
    yyjson_mut_val *modes = kube_json_get(volume_spec, "accessModes");

    return kube_gates_is_on(gates, KUBE_GATE_SELinuxMount) ||
           (yyjson_mut_arr_size(modes) == 1 &&
            yyjson_mut_equals_str(yyjson_mut_arr_get_first(modes), "ReadWriteOncePod"));
}

int kubelet_selinux_label(const struct kube_gates *gates,
                          yyjson_mut_val *spec,
                          struct kvs_view volume,
                          yyjson_mut_val *volume_spec,
                          struct kvs_view base,
                          struct arena *arena,
                          struct kvs_view *ret_label,
                          struct kvs_error *error)
{
    static const char *const lists[] = {"initContainers", "containers"};
    struct kvs_view label = {0};

    for (size_t i = 0; i < ARRAY_LEN(lists) && is_eligible(gates, volume_spec); i++) {
        JSON_EACH(container, kube_json_get(spec, lists[i])) {
            yyjson_mut_val *options = options_for(spec, container, volume);
            struct kvs_view before = label;
            int err = options != NULL ? file_label(options, base, arena, &label, error) : 0;

            if (err != 0) {
                return err;
            }
            if (before.data != NULL && !view_equal(before, label)) {
                return error_set(error, KVS_E_INVALID, "multiple SELinux labels found: %.*s,%.*s",
                                 PRINT_VIEW(before), PRINT_VIEW(label));
            }
        }
    }
    if (kube_json_is(kube_json_get(spec, "securityContext"), "seLinuxChangePolicy", "Recursive")) {
        label = view_str("");
    }
    *ret_label = label;
    return 0;
}
