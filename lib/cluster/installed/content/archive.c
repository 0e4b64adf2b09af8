#include "cluster/installed/content/archive.h"

#include <errno.h>
#include <sys/stat.h>
#include <time.h>

#include "cluster/backup/age.h"
#include "gzip/stream.h"

#define NOT_OURS "it is not a file of keelson backup, or its beginning is damaged"

enum { LAYERS_MAX = 3 };

/* --- writing ---------------------------------------------------------------------------------- */

/* The content is `text`, or if that is NULL the file. Appends its line to `sums`. */
static bool
write_member(struct tar *t, const char *name, const char *text, FILE *from, const char **sums)
{
    struct tar_entry e = {.type = TAR_FILE, .mode = 0600, .time_s = (uint64_t)time(NULL)};
    char chunk[TAR_CHUNK_BYTES];
    struct stat info = {0};
    bool ok = from == NULL || fstat(fileno(from), &info) == 0;

    (void)snprintf(e.name, sizeof e.name, "%s", name);
    e.size = text != NULL ? strlen(text) : (uint64_t)info.st_size;
    ok = ok && tar_put_entry(t, &e);
    (void)tar_sum(t);
    ok = ok && (text == NULL || tar_put(t, text, e.size));
    for (uint64_t left = (uint64_t)info.st_size, len; ok && left > 0; left -= len) {
        len = left < sizeof chunk ? left : sizeof chunk;
        ok = fread(chunk, 1, len, from) == len && tar_put(t, chunk, len);
    }
    *sums = textf("%s%s  %s\n", *sums, tar_sum(t), name);
    return ok && tar_put_padding(t, e.size);
}

static bool cannot_write(const struct archive *a)
{
    return errno != ECANCELED && fail("cannot write %s: %s", a->name, strerror(errno));
}

bool archive_write(FILE *to, const struct archive *a, yyjson_mut_val *state)
{
    FILE *plain = yyjson_mut_arr_size(a->keys) > 0 ? age_encrypt(to, a->keys) : to;
    bool has_others = yyjson_mut_obj_size(a->volumes.others) > 0;
    const char *sums = "";
    struct tar t;
    bool ok;

    if (plain == NULL) {
        return cannot_write(a);
    }
    /* An earlier release would restore such volumes to the wrong place. */
    json_set(state, "format", jsonf("%d", has_others ? 2 : 1));
    json_set(state, "volumes", a->volumes.folder != NULL ? jsonf("true") : NULL);
    json_set(state, "elsewhere", has_others ? a->volumes.others : NULL);
    t = tar_open(plain);
    ok = (write_member(&t, "cluster.json", json_text(state), NULL, &sums) &&
          write_member(&t, "store.db", NULL, a->snapshot, &sums) &&
          write_member(&t, "SHA256SUMS", sums, NULL, &sums) &&
          (a->volumes.folder == NULL || volumes_pack(&t, &a->volumes)) && tar_put_end(&t)) ||
         cannot_write(a);
    tar_close(&t);
    return plain == to || fclose(plain) == 0 ? ok : ok && cannot_write(a);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Into `text` or `to`, which may both be NULL. Appends its line to `sums`. */
static bool
read_member(struct tar *t, const char *name, struct buf *text, FILE *to, const char **sums)
{
    char chunk[TAR_CHUNK_BYTES];
    struct tar_entry e;

    if (!tar_get_entry(t, &e)) {
        return false;
    }
    if (!text_is(e.name, name) || (text != NULL && e.size > ARCHIVE_STATE_BYTES_MAX)) {
        return tar_damaged();
    }
    (void)tar_sum(t);
    for (uint64_t left = e.size, len; left > 0; left -= len) {
        len = left < sizeof chunk ? left : sizeof chunk;
        if (!tar_get(t, chunk, len) || (to != NULL && fwrite(chunk, 1, len, to) != len)) {
            return false;
        }
        if (text != NULL) {
            buf_append(text, chunk, len);
        }
    }
    *sums = textf("%s%s  %s\n", *sums, tar_sum(t), name);
    return tar_get_padding(t, e.size) && (to == NULL || fflush(to) == 0);
}

static bool refuse(const struct archive *a, const char *cause)
{
    return fail("cannot read the backup %s: %s", a->name, cause);
}

static bool cannot_read(const struct archive *a, const char *if_damaged)
{
    if (errno == ENOKEY) {
        return refuse(a, a->keys == NULL ? "it is encrypted; name its secret key with --key FILE"
                                         : "it is encrypted for another key");
    }
    return errno != ECANCELED && refuse(a, errno == EBADMSG ? if_damaged : strerror(errno));
}

static bool read_members(struct tar *t, const struct archive *a, yyjson_mut_val **ret_state)
{
    const char *sums = "";
    const char *ignored = "";
    struct volumes volumes = a->volumes;
    bool has_volumes;
    int64_t format;
    BUF(stated_sums);
    BUF(state);

    if (!read_member(t, "cluster.json", &state, NULL, &sums)) {
        return cannot_read(a, NOT_OURS);
    }
    if (!read_member(t, "store.db", NULL, a->snapshot, &sums) ||
        !read_member(t, "SHA256SUMS", &stated_sums, NULL, &ignored)) {
        return cannot_read(a, "it is truncated or damaged");
    }
    if (!view_equal_str(buf_view(&stated_sums), sums)) {
        return refuse(a, "it is damaged: the checksums do not match");
    }
    *ret_state = json_parse(text_take(&state));
    format = kube_json_get_int(*ret_state, "format", 0);
    if (format != 1 && format != 2) {
        return refuse(a, "it has the format of a later version");
    }
    has_volumes = kube_json_get_bool(*ret_state, "volumes");
    if (has_volumes && a->skips_volumes) {
        return true;
    }
    volumes.others = json_find(*ret_state, "elsewhere");
    volumes.claims = json_find(*ret_state, "claims");
    if (has_volumes && !volumes_unpack(t, &volumes)) {
        return cannot_read(a, "its volumes are truncated or damaged; keelson restore --only "
                              "cluster restores the rest");
    }
    return tar_get_end(t) || cannot_read(a, "its end is truncated or damaged");
}

/* The first byte tells them apart: "age-encryption.org", gzip's, and "cluster.json". */
static bool unwrap(FILE **from, yyjson_mut_val *keys)
{
    for (unsigned i = 0; i < LAYERS_MAX; i++) {
        int first = ungetc(getc(*from), *from);
        FILE *inner;

        if (first != 'a' && first != GZIP_FIRST_BYTE) {
            break;
        }
        inner = first == 'a' ? age_decrypt(*from, keys) : gzip_decompress(*from);
        if (inner == NULL) {
            return false;
        }
        *from = inner;
    }
    return ferror(*from) == 0;
}

yyjson_mut_val *archive_read(FILE *from, const struct archive *a)
{
    bool ok = (from != NULL && unwrap(&from, a->keys)) || cannot_read(a, NOT_OURS);
    struct tar t = tar_open(from);
    yyjson_mut_val *state = NULL;

    ok = ok && read_members(&t, a, &state);
    tar_close(&t);
    if (from != NULL) {
        (void)fclose(from);
    }
    return ok ? state : NULL;
}
