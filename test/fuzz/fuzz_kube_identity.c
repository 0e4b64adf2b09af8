/* What a client presents to say who it is: a token, the claims of a signed token, or a front
 * proxy's headers. The first byte says which. After a token's line comes a Secret that the cluster
 * has. No token makes its bearer an administrator. */
#include "input.h"

#include "authority.h"
#include "kube/access/auth/authenticator.h"
#include "kube/access/auth/front_proxy.h"

enum { INPUT_TOKEN, INPUT_CLAIMS, INPUT_HEADERS, INPUT_COUNT, HEADERS_MAX = 32 };

static const struct jwt_key *cluster_key(void)
{
    static struct authority ca;
    static struct jwt_key *key;

    if (key == NULL) {
        authority_init(&ca);
        kvs_assert(jwt_key_open(ca.file, &key, NULL) == 0);
    }
    return key;
}

static struct kube_cache *
cache_with(struct kube_cache *c, const char *plural, const char *key, struct kvs_view json)
{
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str(plural));
    struct kube_item *item;

    kvs_assert(kube_cache_init(c, r, 16) == 0);
    kvs_assert(kube_item_new(r, view_str(key), json, 1, &item) != 0 ||
               kube_cache_put(c, item) == 0);
    kube_cache_loaded(c, 1);
    return c;
}

static bool authenticate(struct kube_authenticator *a, struct kvs_view token)
{
    struct kube_token_use use = {0};
    struct kube_user user;
    ARENA(arena);

    if (kube_authenticate(a, &arena, token, NULL, &use, &user) != 0) {
        return false;
    }
    kvs_assert(view_starts_with(user.name, "system:serviceaccount:") ||
               view_starts_with(user.name, "system:bootstrap:"));
    kvs_assert(!kube_user_in(&user, KUBE_GROUP_MASTERS) && !kube_user_in(&user, KUBE_GROUP_NODES));
    return true;
}

static void check_token(struct kvs_view token, struct kvs_view secret)
{
    const struct kvs_view object = view_str("{\"metadata\":{\"name\":\"o\",\"uid\":\"1\"}}");
    struct kube_cache caches[4];
    const struct kube_authenticator_options options = {
        .clock = clock_system(),
        .key = cluster_key(),
        .issuer = "i",
        .bootstrap_tokens = true,
        .accounts = cache_with(&caches[0], "serviceaccounts", "kube-system/o", object),
        .pods = cache_with(&caches[1], "pods", "kube-system/o", object),
        .nodes = cache_with(&caches[2], "nodes", "o", object),
        .secrets = cache_with(&caches[3], "secrets", "kube-system/bootstrap-token-abcdef", secret)};
    struct kube_authenticator *a;

    kvs_assert(kube_authenticator_new(&options, &a, NULL) == 0);
    if (authenticate(a, token)) {
        (void)authenticate(a, token); /* now it is remembered */
        kvs_assert(!authenticate(a, view_make(token.data, token.len - 1)));
    }
    kube_authenticator_free(a);
    for (size_t i = 0; i < ARRAY_LEN(caches); i++) {
        kube_cache_fini(&caches[i]);
    }
}

/* The headers that may be forwarded to an extension server name no user. */
static void check_headers(struct kvs_view text)
{
    struct kube_front_proxy proxy = {0};
    struct kube_header all[HEADERS_MAX];
    struct kube_header forwarded[HEADERS_MAX];
    size_t n_forwarded = 0;
    size_t n = 0;
    struct kube_user user;
    ARENA(arena);

    kvs_assert(kube_front_proxy_settle(&proxy, "ca", NULL) == 0);
    for (; n < HEADERS_MAX && text.len > 0; n++) {
        all[n].value = take(&text, '\n');
        all[n].name = take(&all[n].value, ':');
        if (!kube_front_proxy_names_user(&proxy, all[n].name)) {
            forwarded[n_forwarded++] = all[n];
        }
    }
    kvs_assert(kube_front_proxy_user(&proxy, &arena, all, n, &user) != 0 || user.name.len > 0);
    kvs_assert(kube_front_proxy_user(&proxy, &arena, forwarded, n_forwarded, &user) ==
               KVS_E_INVALID);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view text = view_make(data, size);
    int which = take_byte(&text) % INPUT_COUNT;
    struct kvs_view line;
    BUF(token);

    if (which == INPUT_HEADERS) {
        check_headers(text);
        return 0;
    }
    line = take(&text, '\n');
    kvs_assert(which == INPUT_TOKEN || jwt_sign(cluster_key(), line, &token) == 0);
    check_token(which == INPUT_TOKEN ? line : buf_view(&token), text);
    return 0;
}
