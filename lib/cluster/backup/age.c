#include "cluster/backup/age.h"

#include <errno.h>
#include <sodium.h>

#include "base/assert.h"
#include "base/file.h"
#include "base/text_file.h"
#include "cluster/script/files.h"

#define VERSION "age-encryption.org/v1"
#define STANZA  "-> X25519 "

enum {
    FILE_KEY_BYTES = 16,
    SALT_BYTES = 16,
    NONCE_BYTES = 12,
    TAG_BYTES = 16,
    CHUNK_BYTES = 64 * 1024,
    TEXT_BYTES_MAX = 64 * 1024, /* of a header, and of a file of keys */
    LINE_BYTES_MAX = 4096,
};

/* Keys, shares, wrapped file keys and MACs all have this size. */
struct block {
    uint8_t bytes[AGE_KEY_BYTES];
};

struct payload {
    FILE *file;
    struct block key;
    uint64_t n_chunks;
    uint8_t nonce[NONCE_BYTES];
    uint8_t chunk[CHUNK_BYTES + TAG_BYTES];
    size_t len;
    size_t taken; /* by the reader */
    bool is_last;
    int err;
};

static const uint8_t zero_nonce[NONCE_BYTES];

/* --- keys ------------------------------------------------------------------------------------- */

static void start_library(void)
{
    int status = sodium_init();

    kvs_assert(status >= 0);
}

static struct block random_block(void)
{
    struct block b;

    start_library();
    randombytes_buf(b.bytes, sizeof b.bytes);
    return b;
}

static struct block public_of(const uint8_t *secret)
{
    struct block b;

    (void)crypto_scalarmult_base(b.bytes, secret);
    return b;
}

static struct block hmac(const void *key, size_t key_len, struct kvs_view text)
{
    crypto_auth_hmacsha256_state state;
    struct block b;

    (void)crypto_auth_hmacsha256_init(&state, key, key_len);
    (void)crypto_auth_hmacsha256_update(&state, text.data, text.len);
    (void)crypto_auth_hmacsha256_final(&state, b.bytes);
    return b;
}

static struct block hkdf(struct kvs_view secret, const void *salt, size_t len, const char *info)
{
    struct block extracted = hmac(salt, len, secret);

    return hmac(&extracted, sizeof extracted, view_str(textf("%s\1", info)));
}

static struct block wrap_key(struct block shared, struct block share, struct block recipient)
{
    const struct block salt[] = {share, recipient};

    return hkdf(view_make(&shared, sizeof shared), salt, sizeof salt, VERSION "/X25519");
}

static struct block header_mac(const uint8_t *file_key, struct kvs_view header)
{
    struct block key = hkdf(view_make(file_key, FILE_KEY_BYTES), "", 0, "header");

    return hmac(&key, sizeof key, header);
}

const char *age_create_key(const char *path)
{
    const struct file_options options = {
        .mode = 0600, .exact_mode = true, .sync = true, .concurrent = true};
    struct block secret = random_block();
    const char *public = age_key_print(AGE_PUBLIC, public_of(secret.bytes).bytes);
    const char *text =
        textf("# public key: %s\n%s\n", public, age_key_print(AGE_SECRET, secret.bytes));
    int err = files_exists(path) ? EEXIST : file_replace(path, view_str(text), &options);

    if (err != 0) {
        (void)fail("cannot create %s: %s", path, strerror(err));
        return NULL;
    }
    files_sync_parent(path);
    return public;
}

yyjson_mut_val *age_read_keys(const char *path)
{
    struct kvs_error error = {0, "name the file that has the secret key, not the key itself"};
    yyjson_mut_val *keys = jsonf("[]");
    const char *line;
    BUF(content);

    if (strstr(path, AGE_SECRET) != NULL ||
        text_file_read(path, TEXT_BYTES_MAX, &content, &error) != 0) {
        (void)fail("%s", error.msg);
        return NULL;
    }
    for (const char *text = text_take(&content).data; text_next_line(&text, &line);) {
        line = text_of(view_trim_space(view_str(line)));
        if (age_key_parse(AGE_SECRET, line) != NULL) {
            json_push(keys, line);
        }
    }
    if (yyjson_mut_arr_size(keys) == 0) {
        (void)fail("%s has no intact line that starts with " AGE_SECRET "1", path);
        return NULL;
    }
    return keys;
}

/* --- the payload ------------------------------------------------------------------------------ */

static struct payload *payload_new(FILE *file, const uint8_t *file_key, const uint8_t *salt)
{
    struct payload *p = scratch_alloc(sizeof *p);

    p->file = file;
    p->key = hkdf(view_make(file_key, FILE_KEY_BYTES), salt, SALT_BYTES, "payload");
    return p;
}

static const uint8_t *next_nonce(struct payload *p)
{
    for (size_t i = 0; i < sizeof p->n_chunks; i++) {
        p->nonce[NONCE_BYTES - 2 - i] = (uint8_t)(p->n_chunks >> 8 * i);
    }
    p->nonce[NONCE_BYTES - 1] = p->is_last;
    p->n_chunks++;
    return p->nonce;
}

static bool seal_chunk(struct payload *p)
{
    size_t len = p->len + TAG_BYTES;

    (void)crypto_aead_chacha20poly1305_ietf_encrypt(p->chunk, NULL, p->chunk, p->len, NULL, 0, NULL,
                                                    next_nonce(p), p->key.bytes);
    p->len = 0;
    return fwrite(p->chunk, 1, len, p->file) == len;
}

/* A full chunk waits, since it may be the last one. */
static ssize_t payload_write(void *cookie, const char *data, size_t len)
{
    struct payload *p = cookie;

    for (size_t done = 0, n; done < len; done += n) {
        if (p->len == CHUNK_BYTES && !seal_chunk(p)) {
            return 0;
        }
        n = len - done < CHUNK_BYTES - p->len ? len - done : CHUNK_BYTES - p->len;
        memcpy(p->chunk + p->len, data + done, n);
        p->len += n;
    }
    return (ssize_t)len;
}

static int payload_finish(void *cookie)
{
    struct payload *p = cookie;

    p->is_last = true;
    return seal_chunk(p) ? 0 : EOF;
}

static int open_chunk(struct payload *p)
{
    size_t len = fread(p->chunk, 1, sizeof p->chunk, p->file);

    p->is_last = len < sizeof p->chunk || ungetc(getc(p->file), p->file) == EOF;
    if (ferror(p->file) != 0) {
        return errno;
    }
    if ((len == TAG_BYTES && p->n_chunks > 0) ||
        crypto_aead_chacha20poly1305_ietf_decrypt(p->chunk, NULL, NULL, p->chunk, len, NULL, 0,
                                                  next_nonce(p), p->key.bytes) != 0) {
        return EBADMSG;
    }
    p->len = len - TAG_BYTES;
    p->taken = 0;
    return 0;
}

static ssize_t payload_read(void *cookie, char *data, size_t len)
{
    struct payload *p = cookie;

    if (p->err == 0 && p->taken == p->len && !p->is_last) {
        p->err = open_chunk(p);
    }
    if (p->err != 0) {
        errno = p->err;
        return -1;
    }
    len = len < p->len - p->taken ? len : p->len - p->taken;
    memcpy(data, p->chunk + p->taken, len);
    p->taken += len;
    return (ssize_t)len;
}

static int payload_close(void *cookie)
{
    return fclose(((struct payload *)cookie)->file);
}

/* --- the header ------------------------------------------------------------------------------- */

/* With its line end. */
static const char *block_text(struct block b)
{
    return textf("%.43s\n", text_base64(view_make(&b, sizeof b)));
}

static bool block_parse(const char *text, struct block *b)
{
    struct kvs_view bytes = text_from_base64(textf("%.43s=", text));

    if (bytes.len != sizeof *b) {
        return false;
    }
    memcpy(b, bytes.data, sizeof *b);
    return text_is(text, block_text(*b));
}

FILE *age_encrypt(FILE *to, yyjson_mut_val *public_keys)
{
    const struct block file_key = random_block();
    const struct block salt = random_block();
    const char *header = VERSION "\n";

    JSON_EACH(text, public_keys) {
        const struct block *recipient = (const void *)age_key_parse(AGE_PUBLIC, json_str(text, ""));
        struct block secret = random_block();
        struct block share = public_of(secret.bytes);
        struct block shared;
        struct block body;

        if (recipient == NULL ||
            crypto_scalarmult(shared.bytes, secret.bytes, recipient->bytes) != 0) {
            errno = EKEYREJECTED;
            return NULL;
        }
        (void)crypto_aead_chacha20poly1305_ietf_encrypt(body.bytes, NULL, file_key.bytes,
                                                        FILE_KEY_BYTES, NULL, 0, NULL, zero_nonce,
                                                        wrap_key(shared, share, *recipient).bytes);
        header = textf("%s" STANZA "%s%s", header, block_text(share), block_text(body));
    }
    header = textf("%s---", header);
    if (fprintf(to, "%s %s", header, block_text(header_mac(file_key.bytes, view_str(header)))) <
            0 ||
        fwrite(salt.bytes, SALT_BYTES, 1, to) != 1) {
        return NULL;
    }
    return fopencookie(payload_new(to, file_key.bytes, salt.bytes), "w",
                       (cookie_io_functions_t){.write = payload_write, .close = payload_finish});
}

static bool unwrap(struct block share, struct block body, yyjson_mut_val *keys, uint8_t *file_key)
{
    JSON_EACH(text, keys) {
        const uint8_t *secret = age_key_parse(AGE_SECRET, json_str(text, ""));
        struct block shared;

        if (crypto_scalarmult(shared.bytes, secret, share.bytes) == 0 &&
            crypto_aead_chacha20poly1305_ietf_decrypt(
                file_key, NULL, NULL, body.bytes, sizeof body, NULL, 0, zero_nonce,
                wrap_key(shared, share, public_of(secret)).bytes) == 0) {
            return true;
        }
    }
    return false;
}

static bool read_line(FILE *from, char line[LINE_BYTES_MAX], struct buf *header)
{
    if (fgets(line, LINE_BYTES_MAX, from) == NULL || strchr(line, '\n') == NULL) {
        return false;
    }
    buf_append_str(header, view_starts_with(view_str(line), "--- ") ? "---" : line);
    return header->len <= TEXT_BYTES_MAX && !header->failed;
}

/* Stanzas of other kinds only count for the MAC. Returns an errno. */
static int read_header(FILE *from, yyjson_mut_val *keys, uint8_t *file_key)
{
    char line[LINE_BYTES_MAX];
    bool has_key = false;
    struct block share;
    struct block b;
    BUF(header);
    bool ok = read_line(from, line, &header) && text_is(line, VERSION "\n");

    while (ok && read_line(from, line, &header)) {
        if (view_starts_with(view_str(line), STANZA)) {
            ok = block_parse(line + strlen(STANZA), &share) && read_line(from, line, &header) &&
                 block_parse(line, &b);
            has_key = has_key || (ok && unwrap(share, b, keys, file_key));
        } else if (view_starts_with(view_str(line), "--- ")) {
            if (!has_key) {
                return ENOKEY;
            }
            ok = block_parse(line + strlen("--- "), &b) &&
                 crypto_verify_32(b.bytes, header_mac(file_key, buf_view(&header)).bytes) == 0;
            return ok ? 0 : EBADMSG;
        }
    }
    return EBADMSG;
}

FILE *age_decrypt(FILE *from, yyjson_mut_val *secret_keys)
{
    uint8_t file_key[FILE_KEY_BYTES];
    uint8_t salt[SALT_BYTES];
    int err;

    start_library();
    err = read_header(from, secret_keys, file_key);
    if (err != 0 || fread(salt, sizeof salt, 1, from) != 1) {
        errno = err != 0 ? err : EBADMSG;
        return NULL;
    }
    return fopencookie(payload_new(from, file_key, salt), "r",
                       (cookie_io_functions_t){.read = payload_read, .close = payload_close});
}
