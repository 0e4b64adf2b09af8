/* Kubernetes compares the data of a ControllerRevision byte by byte. A patch writes it compactly,
 * so it fails on a revision that was created from JSON with white space in its data. We store
 * compact JSON, and mark such data with one space after its first brace. */
#include <string.h>

#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

static bool is_revision(const struct kube_request *q)
{
    return q->route->resource->id == KUBE_RES_CONTROLLER_REVISION;
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* The offset of the quote that ends the string which begins at `begin`. */
static size_t string_end(struct kvs_view json, size_t begin)
{
    const char *at = json.data;
    size_t i = begin + 1;

    while (i < json.len && at[i] != '"') {
        i += at[i] == '\\' ? 2 : 1;
    }
    return i;
}

struct data_place {
    size_t inside; /* the offset after its first brace; 0: there is no data */
    bool has_spaces;
};

static struct data_place find_data(struct kvs_view json)
{
    static const char name[] = "\"data\"";
    const char *at = json.data;
    struct data_place found = {0};
    bool is_data = false;
    size_t depth = 0;

    for (size_t i = 0; i < json.len; i++) {
        if (at[i] == '"') {
            size_t end = string_end(json, i);

            if (depth == 1) {
                is_data = end < json.len && view_equal_str(view_make(at + i, end + 1 - i), name);
            }
            i = end;
        } else if (at[i] == '{' || at[i] == '[') {
            if (++depth == 2 && is_data) {
                found = (struct data_place){.inside = i + 1};
            }
        } else if (at[i] == '}' || at[i] == ']') {
            depth--;
        } else if (is_data && depth > 1 && is_space(at[i])) {
            found.has_spaces = true;
        }
    }
    return found;
}

void request_spaces_open(struct kube_request *q, struct kvs_view stored)
{
    q->has_spaces = is_revision(q) && stored.len > 0 && *(const char *)stored.data == '{' &&
                    find_data(stored).has_spaces;
}

/* Controllers have to be able to adopt and release any revision. */
static bool is_controller(const struct kube_user *user)
{
    static const char accounts[] = "system:serviceaccount:kube-system:";

    return user == NULL || view_equal_str(user->name, "system:kube-controller-manager") ||
           (user->name.len >= sizeof accounts &&
            memcmp(user->name.data, accounts, sizeof accounts - 1) == 0);
}

static int refuse(struct kube_request *q)
{
    const struct kube_path path = kube_path_root("data");
    struct kube_errors errors;
    int err;

    kube_errors_init(&errors);
    kube_errors_invalid(&errors, &path, kube_bad_omitted(),
                        "field is immutable, including the white space it was created with");
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, q->route->resource, kube_meta_name(q->object), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

int request_spaces_check(struct kube_request *q)
{
    bool has_spaces;

    if (!is_revision(q)) {
        return 0;
    }
    has_spaces = (q->media == KUBE_MEDIA_JSON || q->media == KUBE_MEDIA_NONE) &&
                 find_data(q->body).has_spaces;
    if (q->old == NULL) {
        q->has_spaces = has_spaces;
    }
    /* With protobuf, Kubernetes' clients send back the bytes that they have read. */
    return has_spaces == q->has_spaces || q->media == KUBE_MEDIA_PROTOBUF || is_controller(q->user)
               ? 0
               : refuse(q);
}

int request_spaces_mark(struct kube_request *q)
{
    size_t at = q->has_spaces ? find_data(buf_view(&q->value)).inside : 0;

    if (at == 0) {
        return 0;
    }
    buf_append_u8(&q->value, ' ');
    if (q->value.failed) {
        return KVS_E_NOMEM;
    }
    memmove(q->value.data + at + 1, q->value.data + at, q->value.len - 1 - at);
    q->value.data[at] = ' ';
    return 0;
}
