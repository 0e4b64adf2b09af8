#include "kube/object/rest/user.h"

#include <string.h>

#include "base/view.h"

static const struct kvs_view anybody[] = {VIEW_LITERAL(KUBE_GROUP_ANYBODY)};
static const struct kube_user anonymous = {
    .name = VIEW_LITERAL(KUBE_USER_ANONYMOUS), .groups = anybody, .n_groups = 1};

const struct kube_user *kube_user_anonymous(void)
{
    return &anonymous;
}

bool kube_user_in(const struct kube_user *user, const char *group)
{
    for (size_t i = 0; i < user->n_groups; i++) {
        if (view_equal_str(user->groups[i], group)) {
            return true;
        }
    }
    return false;
}

bool kube_user_service_account(struct kvs_view name,
                               struct kvs_view *ret_namespace,
                               struct kvs_view *ret_name)
{
    struct kvs_view rest;
    const char *colon;

    if (!view_cut_prefix(name, KUBE_SERVICE_ACCOUNT_USER, &rest)) {
        return false;
    }
    colon = rest.len == 0 ? NULL : memchr(rest.data, ':', rest.len);
    if (colon == NULL) {
        return false;
    }
    *ret_namespace = view_make(rest.data, (size_t)(colon - (const char *)rest.data));
    *ret_name = view_make(colon + 1, rest.len - ret_namespace->len - 1);
    return ret_namespace->len > 0 && ret_name->len > 0 &&
           memchr(ret_name->data, ':', ret_name->len) == NULL;
}

struct kvs_view *kube_user_account_groups(struct arena *arena, struct kvs_view namespace)
{
    static const char all[] = KUBE_GROUP_ALL_ACCOUNTS ":";
    struct kvs_view *groups = arena_alloc(arena, 3 * sizeof *groups);
    char *own = arena_alloc(arena, sizeof all - 1 + namespace.len);

    if (groups == NULL || own == NULL) {
        return NULL;
    }
    memcpy(own, all, sizeof all - 1);
    if (namespace.len > 0) {
        memcpy(own + sizeof all - 1, namespace.data, namespace.len);
    }
    groups[0] = VIEW_LITERAL(KUBE_GROUP_ALL_ACCOUNTS);
    groups[1] = view_make(own, sizeof all - 1 + namespace.len);
    groups[2] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    return groups;
}

bool kube_user_node(const struct kube_user *user, struct kvs_view *ret_node)
{
    return view_cut_prefix(user->name, "system:node:", ret_node) && ret_node->len > 0 &&
           kube_user_in(user, KUBE_GROUP_NODES);
}

/* --- copies ----------------------------------------------------------------------------------- */

static int user_copy_texts(struct arena *arena,
                           const struct kvs_view *texts,
                           size_t n,
                           const struct kvs_view **ret_copy)
{
    struct kvs_view *copy = arena_calloc(arena, n, sizeof *copy);

    if (copy == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (arena_copy(arena, texts[i], &copy[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    *ret_copy = copy;
    return 0;
}

int kube_user_copy(struct arena *arena, const struct kube_user *user, struct kube_user *ret_copy)
{
    struct kube_user_extra *extra = arena_calloc(arena, user->n_extra, sizeof *extra);
    struct kube_user copy = {.n_groups = user->n_groups, .extra = extra, .n_extra = user->n_extra};

    if (extra == NULL || arena_copy(arena, user->name, &copy.name) != 0 ||
        arena_copy(arena, user->uid, &copy.uid) != 0 ||
        user_copy_texts(arena, user->groups, user->n_groups, &copy.groups) != 0) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < user->n_extra; i++) {
        const struct kube_user_extra *from = &user->extra[i];

        extra[i].n_values = from->n_values;
        if (arena_copy(arena, from->key, &extra[i].key) != 0 ||
            user_copy_texts(arena, from->values, from->n_values, &extra[i].values) != 0) {
            return KVS_E_NOMEM;
        }
    }
    *ret_copy = copy;
    return 0;
}

/* --- JSON ------------------------------------------------------------------------------------- */

static yyjson_mut_val *user_texts(yyjson_mut_doc *doc, const struct kvs_view *texts, size_t n)
{
    yyjson_mut_val *list = yyjson_mut_arr(doc);

    for (size_t i = 0; i < n; i++) {
        if (!yyjson_mut_arr_add_strn(doc, list, texts[i].data, texts[i].len)) {
            return NULL;
        }
    }
    return list;
}

static yyjson_mut_val *user_extra(yyjson_mut_doc *doc, const struct kube_user *user)
{
    yyjson_mut_val *extra = yyjson_mut_obj(doc);

    for (size_t i = 0; i < user->n_extra; i++) {
        const struct kube_user_extra *e = &user->extra[i];

        if (!yyjson_mut_obj_add(extra, yyjson_mut_strn(doc, e->key.data, e->key.len),
                                user_texts(doc, e->values, e->n_values))) {
            return NULL;
        }
    }
    return extra;
}

yyjson_mut_val *kube_user_json(yyjson_mut_doc *doc, const struct kube_user *user)
{
    yyjson_mut_val *info = yyjson_mut_obj(doc);
    bool ok = yyjson_mut_obj_add_strn(doc, info, "username", user->name.data, user->name.len);

    if (ok && user->uid.len > 0) {
        ok = yyjson_mut_obj_add_strn(doc, info, "uid", user->uid.data, user->uid.len);
    }
    if (ok && user->n_groups > 0) {
        ok = yyjson_mut_obj_add_val(doc, info, "groups",
                                    user_texts(doc, user->groups, user->n_groups));
    }
    if (ok && user->n_extra > 0) {
        ok = yyjson_mut_obj_add_val(doc, info, "extra", user_extra(doc, user));
    }
    return ok ? info : NULL;
}
