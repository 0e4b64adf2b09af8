#include "kube/access/auth/front_proxy.h"

#include <string.h>
#include <strings.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/access/auth/user_extra.h"

/* The headers of a request, and the arena for the result. */
struct reading {
    struct arena *arena;
    const struct kube_header *headers;
    size_t n;
};

/* --- configuration ---------------------------------------------------------------------------- */

static bool list_has(const char *list, const char *text, bool any_case)
{
    struct kvs_view item;
    size_t len = strlen(text);

    while (view_next_item(&list, &item)) {
        if (item.len == len && (any_case ? strncasecmp(item.data, text, len) == 0
                                         : memcmp(item.data, text, len) == 0)) {
            return true;
        }
    }
    return false;
}

int kube_front_proxy_settle(struct kube_front_proxy *p,
                            const char *own_ca_file,
                            struct kvs_error *error)
{
    const struct {
        const char **list;
        const char *flag;
        const char *own;
    } lists[] = {
        {&p->allowed_names, "requestheader-allowed-names", "front-proxy-client"},
        {&p->username_headers, "requestheader-username-headers", "X-Remote-User"},
        {&p->uid_headers, "requestheader-uid-headers", ""},
        {&p->group_headers, "requestheader-group-headers", "X-Remote-Group"},
        {&p->extra_prefixes, "requestheader-extra-headers-prefix", "X-Remote-Extra-"},
    };
    bool own = p->ca_file == NULL || *p->ca_file == '\0';

    p->ca_file = own ? own_ca_file : p->ca_file;
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        if (*lists[i].list == NULL) {
            *lists[i].list = own ? lists[i].own : "";
        }
        if (list_has(*lists[i].list, "", false)) {
            return error_set(error, KVS_E_INVALID, "--%s: the list has an empty item",
                             lists[i].flag);
        }
    }
    if (*p->uid_headers != '\0' && !list_has(p->uid_headers, "X-Remote-Uid", true)) {
        return error_set(error, KVS_E_INVALID, "--%s: must include X-Remote-Uid", lists[2].flag);
    }
    return 0;
}

static bool list_matches(const char *list, struct kvs_view header, bool as_prefix)
{
    struct kvs_view item;

    while (view_next_item(&list, &item)) {
        if (item.len > 0 && (as_prefix ? item.len <= header.len : item.len == header.len) &&
            strncasecmp(item.data, header.data, item.len) == 0) {
            return true;
        }
    }
    return false;
}

bool kube_front_proxy_names_user(const void *proxy, struct kvs_view header)
{
    const struct kube_front_proxy *p = proxy;

    return p != NULL && (list_matches(p->username_headers, header, false) ||
                         list_matches(p->uid_headers, header, false) ||
                         list_matches(p->group_headers, header, false) ||
                         list_matches(p->extra_prefixes, header, true));
}

bool kube_front_proxy_allows(const struct kube_front_proxy *p, const char *common_name)
{
    return *p->allowed_names == '\0' ||
           list_has(p->allowed_names, common_name == NULL ? "" : common_name, false);
}

/* --- one request ------------------------------------------------------------------------------ */

static bool header_is(const struct kube_header *h, struct kvs_view name)
{
    return h->name.len == name.len && strncasecmp(h->name.data, name.data, name.len) == 0;
}

/* If a header is repeated, its first value counts, even if it is empty, as in Go. */
static struct kvs_view reading_first(const struct reading *r, const char *names)
{
    struct kvs_view name;

    while (view_next_item(&names, &name)) {
        size_t i = 0;

        while (i < r->n && !header_is(&r->headers[i], name)) {
            i++;
        }
        if (i < r->n && r->headers[i].value.len > 0) {
            return r->headers[i].value;
        }
    }
    return view_make("", 0);
}

/* All values, in the order of `names`, plus system:authenticated for an authenticated user. */
static int reading_groups(const struct reading *r, const char *names, struct kube_user *user)
{
    struct kvs_view *groups;
    struct kvs_view name;
    size_t n = 0;

    for (const char *at = names; view_next_item(&at, &name);) {
        n += r->n;
    }
    groups = arena_calloc(r->arena, n + 1, sizeof *groups);
    if (groups == NULL) {
        return KVS_E_NOMEM;
    }
    n = 0;
    while (view_next_item(&names, &name)) {
        for (size_t i = 0; i < r->n; i++) {
            if (r->headers[i].value.len > 0 && header_is(&r->headers[i], name)) {
                groups[n++] = r->headers[i].value;
            }
        }
    }
    user->groups = groups;
    user->n_groups = n;
    if (!view_equal_str(user->name, KUBE_USER_ANONYMOUS) &&
        !kube_user_in(user, KUBE_GROUP_AUTHENTICATED) && !kube_user_in(user, KUBE_GROUP_ANYBODY)) {
        groups[user->n_groups++] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    }
    return 0;
}

static int reading_extra(const struct reading *r, const char *prefixes, struct kube_user *user)
{
    struct kube_user_extra *extra;
    struct kvs_view prefix;
    size_t n_max = 0;
    int err = 0;

    for (const char *at = prefixes; view_next_item(&at, &prefix);) {
        n_max += r->n;
    }
    extra = arena_calloc(r->arena, n_max + 1, sizeof *extra);
    if (extra == NULL) {
        return KVS_E_NOMEM;
    }
    while (view_next_item(&prefixes, &prefix)) {
        for (size_t i = 0; i < r->n && err == 0; i++) {
            const struct kube_header *h = &r->headers[i];

            if (h->name.len >= prefix.len &&
                strncasecmp(h->name.data, prefix.data, prefix.len) == 0) {
                err = user_extra_add(
                    r->arena, extra, &user->n_extra,
                    view_make((const char *)h->name.data + prefix.len, h->name.len - prefix.len),
                    h->value);
            }
        }
    }
    user->extra = extra;
    return err;
}

int kube_front_proxy_user(const struct kube_front_proxy *p,
                          struct arena *arena,
                          const struct kube_header *headers,
                          size_t n_headers,
                          struct kube_user *ret_user)
{
    const struct reading r = {.arena = arena, .headers = headers, .n = n_headers};
    struct kube_user user = {.name = reading_first(&r, p->username_headers),
                             .uid = reading_first(&r, p->uid_headers)};
    int err = user.name.len == 0 ? KVS_E_INVALID : reading_groups(&r, p->group_headers, &user);

    if (err == 0) {
        err = reading_extra(&r, p->extra_prefixes, &user);
    }
    if (err == 0) {
        *ret_user = user;
    }
    return err;
}
