#include "kube/access/auth/bootstrap_token.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/access/auth/bootstrap_secret.h"
#include "kube/access/auth/rbac_int.h"
#include "kube/object/meta/object_meta.h"

#define USER_PREFIX "system:bootstrap:"
#define GROUP       "system:bootstrappers"

enum {
    ID_LEN = KUBE_BOOTSTRAP_ID_LEN,
    KEY_LEN = KUBE_BOOTSTRAP_KEY_LEN,
    GROUP_REST_MAX = 256, /* after "system:bootstrappers:" */
};

bool kube_bootstrap_token_is(struct kvs_view token)
{
    const char *text = token.data;

    return token.len == ID_LEN + 1 + KEY_LEN && text[ID_LEN] == '.' &&
           kube_bootstrap_text_is(view_make(text, ID_LEN), "") &&
           kube_bootstrap_text_is(view_make(text + ID_LEN + 1, KEY_LEN), "");
}

/* Compares in constant time, so that response times do not reveal the secret. */
static bool secret_equal(struct kvs_view a, struct kvs_view b)
{
    const uint8_t *x = a.data;
    const uint8_t *y = b.data;
    unsigned differs = 0;

    if (a.len != b.len) {
        return false;
    }
    for (size_t i = 0; i < a.len; i++) {
        differs |= (unsigned)(x[i] ^ y[i]);
    }
    return differs == 0;
}

static bool
bootstrap_is_good(const struct kube_bootstrap_secret *b, int64_t now_s, struct kvs_view token)
{
    const char *text = token.data;

    return secret_equal(b->key, view_make(text + ID_LEN + 1, KEY_LEN)) &&
           view_equal(b->id, view_make(text, ID_LEN)) && now_s < b->expires_s && b->authenticates;
}

/* --- groups ----------------------------------------------------------------------------------- */

static bool group_is_valid(struct kvs_view group)
{
    const size_t prefix = sizeof GROUP; /* with the colon */
    const char *text = group.data;

    return group.len > prefix && group.len <= prefix + GROUP_REST_MAX &&
           memcmp(text, GROUP ":", prefix) == 0 && text[group.len - 1] != ':' &&
           text[group.len - 1] != '-' &&
           kube_bootstrap_text_is(view_make(text + prefix, group.len - prefix), ":-");
}

static int group_compare(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* Sorted and without duplicates, as in Kubernetes. An invalid group makes the token invalid. */
static int bootstrap_groups(struct arena *arena, struct kvs_view extra, struct kube_user *user)
{
    const char *at = extra.data;
    const char *end = at + extra.len;
    struct kvs_view *groups = arena_calloc(arena, extra.len + 3, sizeof *groups);
    size_t n = 0;
    size_t n_kept = 1;

    if (groups == NULL) {
        return KVS_E_NOMEM;
    }
    groups[n++] = VIEW_LITERAL(GROUP);
    while (extra.len > 0 && at <= end) {
        const char *comma = at == end ? NULL : memchr(at, ',', (size_t)(end - at));

        comma = comma == NULL ? end : comma;
        groups[n] = view_make(at, (size_t)(comma - at));
        if (!group_is_valid(groups[n++])) {
            return KVS_E_INVALID;
        }
        at = comma + 1;
    }
    qsort(groups, n, sizeof *groups, group_compare);
    for (size_t i = 1; i < n; i++) {
        if (!view_equal(groups[i], groups[n_kept - 1])) {
            groups[n_kept++] = groups[i];
        }
    }
    groups[n_kept++] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    user->groups = groups;
    user->n_groups = n_kept;
    return 0;
}

/* --- authentication --------------------------------------------------------------------------- */

static int bootstrap_read(struct arena *arena,
                          yyjson_mut_val *secret,
                          int64_t now_s,
                          struct kvs_view token,
                          struct kube_user *user)
{
    char name[sizeof USER_PREFIX + ID_LEN];
    struct kube_bootstrap_secret b;
    int err;

    if (kube_meta_is_deleting(secret) ||
        !kube_json_is(secret, "type", KUBE_BOOTSTRAP_SECRET_TYPE)) {
        return KVS_E_INVALID;
    }
    err = kube_bootstrap_secret_read(arena, secret, &b);
    if (err != 0 || !bootstrap_is_good(&b, now_s, token)) {
        return err != 0 ? err : KVS_E_INVALID;
    }
    (void)snprintf(name, sizeof name, USER_PREFIX "%.*s", ID_LEN, (const char *)token.data);
    err = bootstrap_groups(arena, b.groups, user);
    return err != 0 ? err : arena_copy(arena, view_str(name), &user->name);
}

int kube_bootstrap_token_user(struct arena *arena,
                              const struct kube_cache *secrets,
                              int64_t now_s,
                              struct kvs_view token,
                              struct kube_user *ret_user)
{
    struct kube_user user = {.n_groups = 0};
    const struct kube_item *item;
    yyjson_mut_doc *doc;
    char key[64];
    int err;

    (void)snprintf(key, sizeof key, "kube-system/" KUBE_BOOTSTRAP_SECRET_NAME "%.*s", ID_LEN,
                   (const char *)token.data);
    item = kube_cache_get(secrets, view_str(key));
    if (item == NULL) {
        return KVS_E_INVALID;
    }
    err = rbac_parse(item, &doc);
    if (err != 0) {
        return err;
    }
    err = bootstrap_read(arena, yyjson_mut_doc_get_root(doc), now_s, token, &user);
    yyjson_mut_doc_free(doc);
    if (err == 0) {
        *ret_user = user;
    }
    return err;
}
