/* What strangers show as a login: the store's own tokens, and web tokens. The first byte says
 * which. Claims are signed here with the right key, or they would never be read. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "auth/jwt.h"
#include "auth/token.h"
#include "base/assert.h"
#include "base/base64.h"
#include "base/view.h"

enum { NOW_S = 1700000000 };

static const char key[] = "secret";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct auth_jwt *open_key(void)
{
    char path[] = "/tmp/keelson-fuzz-XXXXXX";
    char options[128];
    struct kvs_error error;
    struct auth_jwt *jwt;
    int fd = mkstemp(path);
    bool written = fd >= 0 && write(fd, key, strlen(key)) == (ssize_t)strlen(key);

    kvs_assert(written);
    (void)close(fd);
    (void)snprintf(options, sizeof options, "jwt,sign-method=HS256,priv-key=%s", path);
    written = auth_jwt_open(options, &jwt, &error) == 0;
    (void)unlink(path);
    kvs_assert(written);
    return jwt;
}

/* What is read of a token is what it was written from. */
static void fuzz_simple(struct kvs_view text)
{
    struct kvs_view secret;
    struct kvs_view again;
    uint64_t index;
    uint64_t index_again;
    BUF(token);

    if (!auth_token_read(text, &secret, &index)) {
        return;
    }
    kvs_assert(secret.len == AUTH_SECRET_LEN);
    auth_token_write(secret.data, index, &token);
    kvs_assert(auth_token_read(buf_view(&token), &again, &index_again));
    kvs_assert(view_equal(secret, again) && index == index_again);
}

static bool read_web(const struct auth_jwt *jwt, struct kvs_view token)
{
    struct auth_claims claims;
    BUF(memory);
    bool good;

    good = auth_jwt_read(jwt, token, NOW_S, &memory, &claims);
    if (good) {
        kvs_assert(claims.expires_s > NOW_S);
        kvs_assert(claims.user.len == 0 || claims.user.data != NULL);
    }
    return good;
}

static void fuzz_claims(const struct auth_jwt *jwt, struct kvs_view claims)
{
    uint8_t sum[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    BUF(token);

    base64url_encode(view_str("{\"alg\":\"HS256\",\"typ\":\"JWT\"}"), &token);
    buf_append_u8(&token, '.');
    base64url_encode(claims, &token);
    kvs_assert(!token.failed);
    kvs_assert(HMAC(EVP_sha256(), key, (int)strlen(key), token.data, token.len, sum, &len) != NULL);
    buf_append_u8(&token, '.');
    base64url_encode(view_make(sum, len), &token);
    (void)read_web(jwt, buf_view(&token));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct auth_jwt *jwt;
    struct kvs_view rest = view_make(data + 1, size > 0 ? size - 1 : 0);

    if (jwt == NULL) {
        jwt = open_key();
    }
    if (size == 0) {
        return 0;
    }
    switch (data[0]) {
    case 's':
        fuzz_simple(rest);
        break;
    case 'w':
        kvs_assert(!read_web(jwt, rest)); /* nobody guesses a signature */
        break;
    default:
        fuzz_claims(jwt, rest);
        break;
    }
    return 0;
}
