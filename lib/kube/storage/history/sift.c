/* Stored JSON has no white space, and a quote within a string is escaped. The texts that are
 * searched for here therefore match only members, though at any depth. */
#include "kube/storage/history/sift.h"

#include "base/search.h"

/* What precedes the first `word`, or all. */
static struct kvs_view up_to(struct kvs_view text, const char *word)
{
    const char *at = view_search(text, view_str(word));

    return at == NULL ? text : view_between(text.data, at);
}

static struct kvs_view from(struct kvs_view text, const char *word)
{
    return view_skip(text, up_to(text, word).len);
}

/* Takes a segment and its slash off `key`; nothing if that is the last one. */
static struct kvs_view take_segment(struct kvs_view *key)
{
    struct kvs_view segment = up_to(*key, "/");

    if (segment.len == key->len) {
        return VIEW_LITERAL("");
    }
    *key = view_skip(*key, segment.len + 1);
    return segment;
}

bool history_name_of(struct kvs_view key, struct history_name *ret_name)
{
    struct history_name n = {.id = KUBE_RES_OTHER, .name = key};

    n.group = take_segment(&n.name);
    if (from(n.group, ".").len > 0) {
        n.resource = take_segment(&n.name);
    }
    for (size_t i = 0; n.group.len > 0 && n.resource.len == 0 && i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (r->storage != NULL && r->storage[0] == *(const char *)key.data &&
            view_cut_prefix(key, r->storage, &n.name) && view_cut_prefix(n.name, "/", &n.name)) {
            n.id = r->id;
            n.group = view_str(r->group);
            n.resource = view_str(r->plural);
        }
    }
    n.namespace = take_segment(&n.name);
    *ret_name = n;
    return n.resource.len > 0;
}

bool history_is_noise(enum kube_resource_id id)
{
    return id == KUBE_RES_EVENT || id == KUBE_RES_LEASE || id == KUBE_RES_ENDPOINTS ||
           id == KUBE_RES_ENDPOINT_SLICE || id == KUBE_RES_IP_ADDRESS ||
           id == KUBE_RES_CONTROLLER_REVISION || id == KUBE_RES_CSI_STORAGE_CAPACITY ||
           id == KUBE_RES_RESOURCE_SLICE || id == KUBE_RES_VOLUME_ATTACHMENT ||
           id == KUBE_RES_POD_CERTIFICATE_REQUEST;
}

/* Field sets have no lists. A bracket in one of their names only leaves more to be compared. */
struct history_parts history_split(struct kvs_view value)
{
    struct kvs_view head = up_to(value, ",\"managedFields\":[");
    struct kvs_view managers = up_to(view_skip(value, head.len), "]");

    head.len = managers.len == 0 ? 0 : head.len;
    return (struct history_parts){head, managers, view_skip(value, head.len + managers.len)};
}

static bool names_controller(struct kvs_view text)
{
    return from(up_to(from(text, "\"ownerReferences\":["), "]"), "\"controller\":true").len > 0;
}

/* The metadata of a custom object is sorted, so its owners follow the managedFields. */
bool history_has_controller(const struct history_parts *value)
{
    return names_controller(value->head) || names_controller(up_to(value->rest, "},\""));
}

/* The status that is found may be a nested one. The kinds that can have such a member count every
 * change behind it in their generation, which is compared if the metadata comes first. */
static struct kvs_view before_status(struct kvs_view rest)
{
    return up_to(view_make(rest.data, rest.len - (rest.len > 0)), ",\"status\":{");
}

bool history_is_same(const struct history_parts *a, const struct history_parts *b)
{
    struct kvs_view start = a->head.len > 0 ? a->head : a->rest;

    return view_equal(a->head, b->head) && view_cut_prefix(start, "{", &start) &&
           view_ends_with(up_to(start, "{"), "\"metadata\":") &&
           view_equal(before_status(a->rest), before_status(b->rest));
}

struct kvs_view history_slim(struct kvs_view value, struct buf *to)
{
    enum { TAIL = 40 }; /* an entry's subresource follows its field set */
    const struct history_parts parts = history_split(value);

    if (parts.head.len == 0 || !view_ends_with(parts.managers, "}") ||
        from(parts.managers, "\"operation\":\"Apply\"").len > 0 ||
        !view_starts_with(parts.rest, "]},\"spec\":") || buf_reserve(to, value.len) == NULL) {
        return value;
    }
    buf_append_view(to, parts.head);
    for (struct kvs_view rest = parts.managers; rest.len > 0;) {
        struct kvs_view entry = up_to(view_make(rest.data, rest.len - 1), "},{\"manager\":\"");
        struct kvs_view set = from(entry, ",\"fieldsType\":\"");

        buf_append(to, entry.data, entry.len - set.len);
        buf_append_view(
            to, from(view_skip(set, set.len > TAIL ? set.len - TAIL : 0), ",\"subresource\":\""));
        buf_append_u8(to, '}');
        rest = view_skip(rest, entry.len + 1);
    }
    buf_append_view(to, parts.rest);
    return buf_view(to);
}
