/* Kubernetes compares free-form values byte by byte: the data of a ControllerRevision, and the
 * opaque parameters of devices. A patch writes them compactly, so it changes a value that was
 * created from JSON with white space. We store compact JSON, and mark such a value with one space
 * after its first brace. */
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

/* The members `name` at `depth`, which are in the member `top` of the object or are that member. */
static const struct free_form {
    enum kube_resource_id resource;
    const char *top;
    const char *name;
    size_t depth;
} free_forms[] = {
    {KUBE_RES_CONTROLLER_REVISION, "data", "data", 1},
    {KUBE_RES_DEVICE_CLASS, "spec", "parameters", 5},
    {KUBE_RES_RESOURCE_CLAIM, "spec", "parameters", 6},
    {KUBE_RES_RESOURCE_CLAIM_TEMPLATE, "spec", "parameters", 7},
};

static const struct free_form *free_form_of(const struct kube_request *q)
{
    for (size_t i = 0; i < ARRAY_LEN(free_forms); i++) {
        if (free_forms[i].resource == q->route->resource->id) {
            return &free_forms[i];
        }
    }
    return NULL;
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

static struct data_place find_data(const struct kube_request *q, struct kvs_view json)
{
    const struct free_form *form = free_form_of(q);
    const char *at = json.data;
    struct data_place found = {0};
    bool is_top = false;
    bool is_data = false;
    size_t depth = 0;

    for (size_t i = 0; form != NULL && i < json.len; i++) {
        if (at[i] == '"') {
            size_t end = string_end(json, i);
            struct kvs_view text = view_make(at + i + 1, end < json.len ? end - i - 1 : 0);

            if (depth == 1) {
                is_top = view_equal_str(text, form->top);
            }
            if (depth <= form->depth) {
                is_data = is_top && depth == form->depth && view_equal_str(text, form->name);
            }
            i = end;
        } else if (at[i] == '{' || at[i] == '[') {
            if (depth++ == form->depth && is_data) {
                found.inside = i + 1;
            }
        } else if (at[i] == '}' || at[i] == ']') {
            depth--;
        } else if (is_data && depth > form->depth && is_space(at[i])) {
            found.has_spaces = true;
        }
    }
    return found;
}

void request_spaces_open(struct kube_request *q, struct kvs_view stored)
{
    q->has_spaces =
        stored.len > 0 && *(const char *)stored.data == '{' && find_data(q, stored).has_spaces;
}

/* Controllers have to be able to adopt any revision, and to set the finalizers of any claim. */
static bool is_controller(const struct kube_user *user)
{
    static const char accounts[] = "system:serviceaccount:kube-system:";

    return user == NULL || view_equal_str(user->name, "system:kube-controller-manager") ||
           view_equal_str(user->name, "system:kube-scheduler") ||
           (user->name.len >= sizeof accounts &&
            memcmp(user->name.data, accounts, sizeof accounts - 1) == 0);
}

static int refuse(struct kube_request *q)
{
    const struct kube_path path = kube_path_root(free_form_of(q)->top);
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

static int count_change(struct kube_request *q)
{
    int64_t generation = kube_meta_generation(q->old);

    q->has_spaces = false;
    q->same = false;
    return kube_meta_set_number(q->doc, q->object, "generation",
                                generation + (generation < INT64_MAX));
}

int request_spaces_check(struct kube_request *q)
{
    enum kube_resource_id id = q->route->resource->id;
    bool has_spaces = (q->media == KUBE_MEDIA_JSON || q->media == KUBE_MEDIA_NONE) &&
                      find_data(q, q->body).has_spaces;

    if (q->old == NULL) {
        q->has_spaces = has_spaces;
    }
    /* With protobuf, Kubernetes' clients send back the bytes that they have read. */
    if (has_spaces == q->has_spaces || q->media == KUBE_MEDIA_PROTOBUF ||
        q->route->sub != KUBE_SUB_NONE || is_controller(q->user)) {
        return 0;
    }
    /* Earlier releases marked only revisions, so other values may have had white space. */
    if (has_spaces && id != KUBE_RES_CONTROLLER_REVISION) {
        return 0;
    }
    return id == KUBE_RES_DEVICE_CLASS ? count_change(q) : refuse(q);
}

int request_spaces_mark(struct kube_request *q)
{
    size_t at = q->has_spaces ? find_data(q, buf_view(&q->value)).inside : 0;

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
