#include "kube/access/auth/secret_token.h"

#include <stdio.h>

#include "base/base64.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"

enum { DAY_LEN = 10, KEY_MAX = 512 };

struct kvs_view kube_token_day(int64_t seconds, char text[KUBE_TIME_TEXT_MAX])
{
    (void)kube_time_print((struct kube_time){.seconds = seconds}, text);
    return view_make(text, DAY_LEN);
}

bool kube_token_day_parse(struct kvs_view day, int64_t *ret_s)
{
    char text[KUBE_TIME_TEXT_MAX];
    struct kube_time time;

    if (day.len != DAY_LEN) {
        return false;
    }
    (void)snprintf(text, sizeof text, "%.*sT00:00:00Z", DAY_LEN, (const char *)day.data);
    if (kube_time_parse(view_str(text), &time, NULL) != 0) {
        return false;
    }
    *ret_s = time.seconds;
    return true;
}

/* Tomorrow counts, too: another server's clock may be ahead. */
bool kube_token_use_is_recorded(yyjson_mut_val *secret, int64_t now_s)
{
    int64_t used_s;

    return kube_token_day_parse(kube_json_get_str(kube_meta_labels(secret), KUBE_TOKEN_LAST_USED),
                                &used_s) &&
           used_s > now_s - KUBE_TOKEN_DAY_S && used_s <= now_s + KUBE_TOKEN_DAY_S;
}

bool kube_token_is_generated(yyjson_mut_val *account, struct kvs_view secret)
{
    return kube_json_list_find(kube_json_get(account, "secrets"), "name", secret) != NULL;
}

/* Earlier releases wrote bound tokens into secrets, with the secret's uid as their id. */
bool kube_token_is_of_secret(const struct kube_account_token *claims)
{
    return claims->is_legacy ||
           (claims->secret.name.len > 0 && view_equal(claims->id, claims->secret.uid));
}

struct found {
    const struct kube_item *item;
    yyjson_mut_val *object;
};

/* KVS_E_INVALID: it is absent or being deleted. */
static int token_find(struct arena *arena,
                      const struct kube_cache *cache,
                      struct kvs_view namespace,
                      struct kvs_view name,
                      struct found *ret_found)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const yyjson_alc alc = kube_json_arena(arena);
    const struct kube_item *item;
    yyjson_mut_doc *doc;
    char key[KEY_MAX];

    if (namespace.len + name.len + 2 > sizeof key) {
        return KVS_E_INVALID;
    }
    (void)snprintf(key, sizeof key, "%.*s/%.*s", (int)namespace.len, (const char *)namespace.data,
                   (int)name.len, (const char *)name.data);
    item = kube_cache_get(cache, view_str(key));
    if (item == NULL || item->is_deleting) {
        return KVS_E_INVALID;
    }
    if (kube_json_read(kube_item_json(item), &limits, &alc, &doc, NULL) != 0) {
        return KVS_E_NOMEM;
    }
    *ret_found = (struct found){item, yyjson_mut_doc_get_root(doc)};
    return 0;
}

/* The signature is verified, so the timing of this comparison reveals nothing new. */
static int token_is_held(struct arena *arena, yyjson_mut_val *secret, struct kvs_view token)
{
    size_t len = base64_size(token.len);
    char *text = arena_alloc(arena, len);

    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    base64_encode(text, token);
    return view_equal(kube_json_get_str(kube_json_get(secret, "data"), "token"),
                      view_make(text, len))
               ? 0
               : KVS_E_INVALID;
}

int kube_secret_token_check(struct arena *arena,
                            const struct kube_cache *secrets,
                            const struct kube_cache *accounts,
                            struct kvs_view token,
                            const struct kube_account_token *claims,
                            int64_t now_s,
                            struct kube_token_use *use)
{
    struct found secret;
    struct found account;
    int err = token_find(arena, secrets, claims->namespace, claims->secret.name, &secret);

    if (err == 0) {
        err = token_find(arena, accounts, claims->namespace, claims->account.name, &account);
    }
    if (err == 0 && claims->is_legacy) {
        err = token_is_held(arena, secret.object, token);
    }
    if (err != 0) {
        return err;
    }
    if (!view_equal(kube_meta_uid(account.object), claims->account.uid)) {
        return KVS_E_INVALID;
    }
    use->unrecorded = kube_token_use_is_recorded(secret.object, now_s) ? NULL : secret.item;
    use->is_invalidated =
        kube_json_get_str(kube_meta_labels(secret.object), KUBE_TOKEN_INVALID_SINCE).len > 0;
    if (use->is_invalidated) {
        return KVS_E_INVALID;
    }
    use->is_generated = kube_token_is_generated(account.object, claims->secret.name);
    return 0;
}
