#include "cluster/installed/archive.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include <openssl/evp.h>
#include <openssl/sha.h>

enum {
    BLOCK = 512,
    CHUNK_BYTES = 64 * 1024,
    /* Offsets in a header. */
    AT_MODE = 100,
    AT_UID = 108,
    AT_GID = 116,
    AT_SIZE = 124,
    AT_TIME = 136,
    AT_SUM = 148,
    AT_TYPE = 156,
    AT_MAGIC = 257,
    SUM_LEN = 8,
    NUMBER_LEN = 12,
};

#define MEMBER_BYTES_MAX 077777777777ULL

static const char zeros[2 * BLOCK];

static size_t padding(uint64_t size)
{
    return (size_t)((BLOCK - size % BLOCK) % BLOCK);
}

static unsigned header_sum(const char header[BLOCK])
{
    unsigned sum = 0;

    for (size_t i = 0; i < BLOCK; i++) {
        sum += i >= AT_SUM && i < AT_SUM + SUM_LEN ? ' ' : (unsigned char)header[i];
    }
    return sum;
}

/* Copies `size` bytes (`to` may be NULL), and appends their line to `sums`. */
static bool copy_member(FILE *from, FILE *to, uint64_t size, const char *name, const char **sums)
{
    uint8_t chunk[CHUNK_BYTES];
    uint8_t sum[SHA256_DIGEST_LENGTH] = {0};
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    bool ok = hash != NULL && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1;

    while (ok && size > 0) {
        size_t len = size < sizeof chunk ? (size_t)size : sizeof chunk;

        ok = fread(chunk, 1, len, from) == len && (to == NULL || fwrite(chunk, 1, len, to) == len);
        ok = ok && EVP_DigestUpdate(hash, chunk, len) == 1;
        size -= len;
    }
    ok = ok && EVP_DigestFinal_ex(hash, sum, NULL) == 1;
    EVP_MD_CTX_free(hash);
    *sums = textf("%s%s  %s\n", *sums, text_hex(view_make(sum, sizeof sum)), name);
    return ok;
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Closes `from`, which may be NULL. */
static bool write_member(FILE *to, const char *name, FILE *from, uint64_t size, const char **sums)
{
    char header[BLOCK] = "";
    bool ok;

    if (from == NULL) {
        return false;
    }
    memcpy(header, name, strlen(name) + 1);
    memcpy(header + AT_MODE, "0000600", 8);
    memcpy(header + AT_UID, "0000000", 8);
    memcpy(header + AT_GID, "0000000", 8);
    memcpy(header + AT_SIZE, textf("%011llo", (unsigned long long)size), NUMBER_LEN);
    memcpy(header + AT_TIME, textf("%011llo", (unsigned long long)time(NULL)), NUMBER_LEN);
    header[AT_TYPE] = '0';
    memcpy(header + AT_MAGIC, "ustar\00000", 9);
    memcpy(header + AT_SUM, textf("%07o", header_sum(header)), SUM_LEN);
    errno = EFBIG;
    ok = size <= MEMBER_BYTES_MAX && fwrite(header, 1, BLOCK, to) == BLOCK &&
         copy_member(from, to, size, name, sums) &&
         fwrite(zeros, 1, padding(size), to) == padding(size);
    (void)fclose(from);
    return ok;
}

static bool write_text(FILE *to, const char *name, const char *text, const char **sums)
{
    return write_member(to, name, fmemopen((void *)(uintptr_t)text, strlen(text), "r"),
                        strlen(text), sums);
}

bool archive_write(FILE *to, const char *path, const char *state, const char *snapshot_path)
{
    const char *sums = "";
    struct stat info;

    return (write_text(to, "cluster.json", state, &sums) && stat(snapshot_path, &info) == 0 &&
            write_member(to, "store.db", fopen(snapshot_path, "re"), (uint64_t)info.st_size,
                         &sums) &&
            write_text(to, "SHA256SUMS", sums, &sums) &&
            fwrite(zeros, 1, sizeof zeros, to) == sizeof zeros && fflush(to) == 0) ||
           fail("cannot write %s: %s", path, strerror(errno));
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool read_member(FILE *from, const char *name, FILE *to, uint64_t most, const char **sums)
{
    char header[BLOCK];
    uint64_t size;

    if (fread(header, 1, BLOCK, from) != BLOCK || strncmp(header, name, AT_MODE) != 0 ||
        strtoul(text_of(view_make(header + AT_SUM, SUM_LEN)), NULL, 8) != header_sum(header)) {
        return false;
    }
    size = strtoull(text_of(view_make(header + AT_SIZE, NUMBER_LEN)), NULL, 8);
    return size <= most && copy_member(from, to, size, name, sums) &&
           fread(header, 1, padding(size), from) == padding(size);
}

/* `data` is NULL on failure. */
static struct kvs_view read_text(FILE *from, const char *name, const char **sums)
{
    struct kvs_view text = {0};
    char *bytes = NULL;
    size_t len = 0;
    FILE *to = open_memstream(&bytes, &len);
    bool ok = to != NULL && read_member(from, name, to, ARCHIVE_STATE_BYTES_MAX, sums);

    if (to != NULL && fclose(to) == 0 && ok) {
        text = view_make(text_of(view_make(bytes, len)), len);
    }
    free(bytes);
    return text;
}

static const char *read_members(FILE *from, FILE *snapshot, struct kvs_view *ret_state)
{
    const char *sums = "";
    const char *ignored = "";

    *ret_state = read_text(from, "cluster.json", &sums);
    if (ret_state->data == NULL) {
        return "it is not a file of keelson backup, or its beginning is damaged";
    }
    if (!read_member(from, "store.db", snapshot, MEMBER_BYTES_MAX, &sums) ||
        (snapshot != NULL && fflush(snapshot) != 0)) {
        return snapshot != NULL && ferror(snapshot) != 0 ? strerror(errno)
                                                         : "it is truncated or damaged";
    }
    if (!view_equal_str(read_text(from, "SHA256SUMS", &ignored), sums)) {
        return "it is damaged: the checksums do not match";
    }
    return NULL;
}

yyjson_mut_val *archive_read(const char *path, FILE *snapshot)
{
    FILE *from = fopen(path, "re");
    struct kvs_view text = {0};
    const char *problem = from == NULL ? strerror(errno) : read_members(from, snapshot, &text);
    yyjson_mut_val *state = problem == NULL ? json_parse(text) : NULL;

    if (from != NULL) {
        (void)fclose(from);
    }
    if (problem == NULL && kube_json_get_int(state, "format", 0) != 1) {
        problem = "it has the format of a later version";
    }
    if (problem != NULL) {
        (void)fail("cannot read the backup %s: %s", path, problem);
        return NULL;
    }
    return state;
}
