/* Typed trees: finds the lists, maps and structs that a merge would replace as a whole. */
#include "kube/object/managed/typed_int.h"

enum { TEXT_MAX = 4096 };

static void
find_atomics(const struct typed_at *at, yyjson_mut_val *value, struct buf *path, struct buf *to)
{
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    size_t len = path->len;
    yyjson_mut_val *next;

    if (at->shape == TYPED_LEAF && yyjson_mut_is_ctn(value) && to->len < TEXT_MAX) {
        buf_append_str(to, to->len == 0 ? "" : ", ");
        buf_append_view(to, buf_view(path));
    }
    while (at->shape == TYPED_STRUCT && (next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        bool is_known;
        struct typed_at member = typed_member(at, kube_json_str(next), &is_known);

        buf_append_str(path, ".");
        buf_append_view(path, kube_json_str(next));
        find_atomics(&member, yyjson_mut_obj_iter_get_val(next), path, to);
        path->len = len;
    }
    while (typed_is_list(at) && (next = yyjson_mut_arr_iter_next(&items)) != NULL) {
        struct typed_at item = typed_item(at);

        buf_printf(path, "[%zu]", items.idx - 1);
        find_atomics(&item, next, path, to);
        path->len = len;
    }
}

void kube_typed_atomics(const struct kube_typed *t,
                        const struct kube_message *type,
                        yyjson_mut_val *object,
                        struct buf *to)
{
    struct typed_at root = typed_root(t, type);
    BUF(path);

    find_atomics(&root, object, &path, to);
    to->failed = to->failed || path.failed;
}
