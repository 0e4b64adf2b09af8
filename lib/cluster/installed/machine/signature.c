#include "cluster/installed/machine/signature.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY_BEGIN "-----BEGIN PUBLIC KEY-----"

enum { TEXT_BYTES_MAX = 1024 * 1024, CHUNK_BYTES = 64 * 1024, SUM_LEN = 2 * SHA256_DIGEST_LENGTH };

/* The content is followed by a NUL. */
static bool read_small(const char *path, const char *advice, struct kvs_view *ret_content)
{
    char *data = scratch_alloc(TEXT_BYTES_MAX + 2);
    FILE *file = fopen(path, "re");
    size_t len = file == NULL ? 0 : fread(data, 1, TEXT_BYTES_MAX + 1, file);
    bool ok = (file != NULL && ferror(file) == 0) ||
              fail("cannot read %s: %s%s", path, strerror(errno), advice);

    if (file != NULL) {
        (void)fclose(file);
    }
    *ret_content = view_make(data, len);
    return ok && (len <= TEXT_BYTES_MAX || fail("%s is larger than 1 MiB", path));
}

static EVP_PKEY *read_key(const char *path)
{
    EVP_PKEY *key = NULL;
    struct kvs_view text;
    const char *begin;

    if (*path == '\0') {
        (void)fail("the name of the public key's file is empty");
        return NULL;
    }
    if (!read_small(path, "", &text)) {
        return NULL;
    }
    begin = strstr(text.data, KEY_BEGIN);
    if (begin != NULL) {
        BIO *bio = BIO_new_mem_buf(begin, -1);

        key = bio == NULL ? NULL : PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);
        BIO_free(bio);
    }
    if (key == NULL) {
        (void)fail("%s is not a public key in PEM, which begins with " KEY_BEGIN, path);
    }
    return key;
}

static bool is_signed_by(EVP_PKEY *key, struct kvs_view text, struct kvs_view signature)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL && EVP_DigestVerifyInit(ctx, NULL, EVP_sha256(), NULL, key) == 1 &&
              EVP_DigestVerify(ctx, signature.data, signature.len, text.data, text.len) == 1;

    EVP_MD_CTX_free(ctx);
    return ok;
}

static const char *read_signed(const char *path, const char *key_path)
{
    static const char advice[] = "; copy it together with the archive";
    const char *signature_path = textf("%s.sig", path);
    EVP_PKEY *key = read_key(key_path);
    struct kvs_view signature;
    struct kvs_view text = {0};
    bool ok = key != NULL && read_small(path, advice, &text) &&
              read_small(signature_path, advice, &signature) &&
              (is_signed_by(key, text, signature) ||
               fail("%s is not a signature of %s by the key %s", signature_path, path, key_path));

    EVP_PKEY_free(key);
    ERR_clear_error();
    return ok ? text.data : NULL;
}

static const char *listed_sum(const char *sums, const char *name)
{
    const char *end = textf("  %s", name);

    for (const char *line; text_next_line(&sums, &line);) {
        if (strlen(line) > SUM_LEN && text_is(line + SUM_LEN, end)) {
            return text_of(view_make(line, SUM_LEN));
        }
    }
    return NULL;
}

/* Returns the SHA-256 of what it wrote. NULL sets errno. */
static const char *copy_and_hash(int from, FILE *to)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    unsigned char sum[SHA256_DIGEST_LENGTH];
    char chunk[CHUNK_BYTES];
    bool ok = ctx != NULL && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1;
    ssize_t got = -1;

    while (ok && (got = read(from, chunk, sizeof chunk)) > 0) {
        ok = EVP_DigestUpdate(ctx, chunk, (size_t)got) == 1 &&
             fwrite(chunk, 1, (size_t)got, to) == (size_t)got;
    }
    ok = ok && got == 0 && fflush(to) == 0 && EVP_DigestFinal_ex(ctx, sum, NULL) == 1;
    EVP_MD_CTX_free(ctx);
    return ok ? text_hex(view_make(sum, sizeof sum)) : NULL;
}

static const char *copy_archive(int from, const char *archive, const char *copy)
{
    int fd = open(copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *to = fd < 0 ? NULL : fdopen(fd, "w");
    const char *sum = to == NULL ? NULL : copy_and_hash(from, to);

    if (sum == NULL) {
        (void)fail("cannot copy %s to %s: %s", archive, copy, strerror(errno));
    }
    if (to != NULL) {
        (void)fclose(to);
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return sum;
}

static const char *verify(int from, const char *archive, const char *key, const char *copy)
{
    const char *slash = strrchr(archive, '/');
    const char *name = slash == NULL ? archive : slash + 1;
    const char *list = textf("%.*sSHA256SUMS", (int)(name - archive), archive);
    const char *sums = read_signed(list, key);
    const char *listed;
    const char *sum;

    if (sums == NULL) {
        return NULL;
    }
    listed = listed_sum(sums, name);
    if (listed == NULL) {
        (void)fail("%s is not listed in %s", name, list);
        return NULL;
    }
    sum = copy_archive(from, archive, copy);
    if (sum != NULL && !text_is(sum, listed)) {
        (void)fail("%s does not match %s", archive, list);
        return NULL;
    }
    return sum;
}

const char *signature_copy_verified(const char *archive, const char *key, const char *copy)
{
    int from = open(archive, O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* a pipe must not block */
    const char *sum = NULL;
    struct stat info;

    if (from < 0) {
        (void)fail("cannot read %s: %s", archive, strerror(errno));
        return NULL;
    }
    if (fstat(from, &info) != 0 || !S_ISREG(info.st_mode)) {
        (void)fail("%s is not a file; only an archive can be verified", archive);
    } else {
        sum = key == NULL ? copy_archive(from, archive, copy) : verify(from, archive, key, copy);
    }
    (void)close(from);
    return sum;
}
