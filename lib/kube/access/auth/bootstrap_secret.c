#include "kube/access/auth/bootstrap_secret.h"

#include <string.h>

#include "base/base64.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"

/* The Secret's data while it is parsed. */
struct secret_data {
    struct arena *arena;
    yyjson_mut_val *entries;
    bool failed; /* out of memory */
};

bool kube_bootstrap_text_is(struct kvs_view text, const char *more)
{
    const char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        bool plain = (at[i] >= 'a' && at[i] <= 'z') || (at[i] >= '0' && at[i] <= '9');

        if (!plain && (at[i] == '\0' || strchr(more, at[i]) == NULL)) {
            return false;
        }
    }
    return true;
}

/* Empty if there is none. */
static struct kvs_view data_get(struct secret_data *d, const char *key)
{
    struct kvs_view text = kube_json_get_str(d->entries, key);
    uint8_t *bytes = arena_alloc(d->arena, text.len / 4 * 3 + 3);
    size_t bad_at;
    size_t len;

    if (bytes == NULL) {
        d->failed = true;
        return view_make("", 0);
    }
    return base64_decode(bytes, text, &len, &bad_at) ? view_make(bytes, len) : view_make("", 0);
}

static bool data_is_true(struct secret_data *d, const char *key)
{
    return view_equal_str(data_get(d, key), "true");
}

static int64_t data_expiry(struct secret_data *d)
{
    struct kvs_view text = data_get(d, "expiration");
    struct kube_time end;

    if (text.len == 0) {
        return INT64_MAX;
    }
    return kube_time_parse(text, &end, NULL) == 0 ? end.seconds : 0;
}

static bool is_named_after(yyjson_mut_val *secret, struct kvs_view id)
{
    struct kvs_view name = kube_meta_name(secret);
    const size_t prefix = sizeof KUBE_BOOTSTRAP_SECRET_NAME - 1;

    return id.len == KUBE_BOOTSTRAP_ID_LEN && kube_bootstrap_text_is(id, "") &&
           name.len == prefix + id.len &&
           memcmp(name.data, KUBE_BOOTSTRAP_SECRET_NAME, prefix) == 0 &&
           memcmp((const char *)name.data + prefix, id.data, id.len) == 0;
}

int kube_bootstrap_secret_read(struct arena *arena,
                               yyjson_mut_val *secret,
                               struct kube_bootstrap_secret *ret_secret)
{
    struct secret_data d = {.arena = arena, .entries = kube_json_get(secret, "data")};
    struct kube_bootstrap_secret read = {.id = data_get(&d, "token-id"),
                                         .key = data_get(&d, "token-secret"),
                                         .groups = data_get(&d, "auth-extra-groups"),
                                         .expires_s = data_expiry(&d),
                                         .authenticates =
                                             data_is_true(&d, "usage-bootstrap-authentication"),
                                         .signs = data_is_true(&d, "usage-bootstrap-signing")};

    if (d.failed) {
        return KVS_E_NOMEM;
    }
    if (!is_named_after(secret, read.id)) {
        read.id = view_make("", 0);
    }
    *ret_secret = read;
    return 0;
}
