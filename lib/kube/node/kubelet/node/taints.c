#include "kube/node/kubelet/node/taints.h"

#include <string.h>

#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/variables.h"
#include "kube/object/text/names.h"

/* Shortens `text` to what is before the first `separator`, and returns what is after it. */
static struct kvs_view cut(struct kvs_view *text, char separator)
{
    const char *from = text->data;
    const char *at = text->len > 0 ? memchr(from, separator, text->len) : NULL;
    struct kvs_view rest = at != NULL ? view_between(at + 1, from + text->len) : view_str("");

    *text = at != NULL ? view_between(from, at) : *text;
    return rest;
}

bool kubelet_next_taint(const char **list, struct kubelet_taint *ret_taint)
{
    if (!view_next_item(list, &ret_taint->key)) {
        return false;
    }
    ret_taint->effect = cut(&ret_taint->key, ':');
    ret_taint->value = cut(&ret_taint->key, '=');
    return true;
}

bool kubelet_taint_is_valid(const struct kubelet_taint *taint)
{
    struct kube_name_messages messages;

    return kube_name_qualified(taint->key, &messages) &&
           kube_name_label_value(taint->value, &messages) &&
           (view_equal_str(taint->effect, "NoSchedule") ||
            view_equal_str(taint->effect, "PreferNoSchedule") ||
            view_equal_str(taint->effect, "NoExecute"));
}

static int refuse(const struct kubelet_taint *taint, const char *why, struct kvs_error *error)
{
    return error_set(error, KVS_E_INVALID, "the taint \"%.*s\" %s",
                     (int)(taint->key.len < 100 ? taint->key.len : 100),
                     (const char *)taint->key.data, why);
}

int kubelet_taints_check(const char *list, struct kvs_error *error)
{
    struct kubelet_variables seen; /* serves as a set */
    struct kubelet_taint taint;
    ARENA(arena);
    int err = 0;

    seen = kubelet_variables_make(&arena);
    while (err == 0 && kubelet_next_taint(&list, &taint)) {
        struct kvs_view name =
            arena_printf(&arena, "%.*s:%.*s", PRINT_VIEW(taint.key), PRINT_VIEW(taint.effect));

        if (!kubelet_taint_is_valid(&taint)) {
            err = refuse(&taint,
                         "is not key[=value]:NoSchedule, PreferNoSchedule or NoExecute, with a "
                         "valid key and value",
                         error);
        } else if (kubelet_variables_get(&seen, name) != NULL) {
            err = refuse(&taint, "is listed twice with the same effect", error);
        } else {
            kubelet_variables_set(&seen, name, view_str(""));
        }
    }
    return err;
}
