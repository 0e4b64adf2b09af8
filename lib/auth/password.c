#include "auth/password.h"

#include <crypt.h>
#include <string.h>

#include "base/alloc.h"

#define PASSWORD_BYTES_MAX 4096 /* bcrypt uses 72 of them */
#define HASH_LEN           60

/* What crypt works in: it is large, and holds secrets. */
struct work {
    struct crypt_data data;
    char password[PASSWORD_BYTES_MAX + 1];
    char setting[CRYPT_OUTPUT_SIZE];
};

static void work_free(struct work *w)
{
    if (w != NULL) {
        explicit_bzero(w, sizeof *w);
        kvs_free(w);
    }
}

/* False if the text cannot be a C string of this size. */
static bool text_take(char *to, size_t size, struct kvs_view text)
{
    if (text.len >= size || (text.len > 0 && memchr(text.data, '\0', text.len) != NULL)) {
        return false;
    }
    if (text.len > 0) {
        memcpy(to, text.data, text.len);
    }
    to[text.len] = '\0';
    return true;
}

int auth_password_hash(struct kvs_view password, unsigned cost, struct buf *to)
{
    return auth_password_hash_salted(password, cost, NULL, to);
}

int auth_password_hash_salted(struct kvs_view password,
                              unsigned cost,
                              const uint8_t *salt,
                              struct buf *to)
{
    struct work *w = kvs_calloc(1, sizeof *w);
    const char *hash = NULL;

    if (w == NULL) {
        return KVS_E_NOMEM;
    }
    if (text_take(w->password, sizeof w->password, password) &&
        crypt_gensalt_rn("$2b$", cost, (const char *)salt, salt != NULL ? AUTH_SALT_BYTES : 0,
                         w->setting, sizeof w->setting) != NULL) {
        hash = crypt_rn(w->password, w->setting, &w->data, sizeof w->data);
    }
    if (hash != NULL) {
        buf_append_str(to, hash);
    }
    work_free(w);
    if (hash == NULL) {
        return KVS_E_INVALID;
    }
    return to->failed ? KVS_E_NOMEM : 0;
}

bool auth_password_is_hash(struct kvs_view hash)
{
    const char *at = hash.data;

    return hash.len == HASH_LEN && memcmp(at, "$2", 2) == 0 && strchr("aby", at[2]) != NULL &&
           at[2] != '\0' && at[3] == '$' && at[6] == '$';
}

/* The time that it takes says nothing about the place of the first difference. */
static bool equal_in_steady_time(const char *a, const char *b, size_t len)
{
    unsigned differ = 0;

    for (size_t i = 0; i < len; i++) {
        differ |= (unsigned char)(a[i] ^ b[i]);
    }
    return differ == 0;
}

bool auth_password_matches(struct kvs_view password, struct kvs_view hash)
{
    struct work *w;
    const char *again = NULL;
    bool matches = false;

    if (!auth_password_is_hash(hash)) {
        return false;
    }
    w = kvs_calloc(1, sizeof *w);
    if (w != NULL && text_take(w->password, sizeof w->password, password) &&
        text_take(w->setting, sizeof w->setting, hash)) {
        again = crypt_rn(w->password, w->setting, &w->data, sizeof w->data);
    }
    if (again != NULL && strlen(again) == hash.len) {
        matches = equal_in_steady_time(again, hash.data, hash.len);
    }
    work_free(w);
    return matches;
}
