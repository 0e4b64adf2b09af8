#include "cluster/backup/tar.h"

#include <errno.h>

#include <openssl/evp.h>
#include <openssl/sha.h>

#include "base/assert.h"

#define ATTRIBUTE "SCHILY.xattr."

enum { BLOCK = 512, LONG_NAME = 'L', LONG_LINK = 'K', EXTENDED = 'x', BINARY = 0x80 };
enum { EXTENDED_BYTES_MAX = 1 << 20 };

struct header {
    char name[100];
    uint8_t mode[8];
    uint8_t uid[8];
    uint8_t gid[8];
    uint8_t size[12];
    uint8_t time[12];
    uint8_t sum[8];
    char type;
    char link[100];
    char magic[255];
};
_Static_assert(sizeof(struct header) == BLOCK, "a header is one block");

static const char zeros[2 * BLOCK];

struct tar tar_open(FILE *file)
{
    struct tar t = {.file = file, .hash = EVP_MD_CTX_new()};
    bool ok = t.hash != NULL && EVP_DigestInit_ex(t.hash, EVP_sha256(), NULL) == 1;

    kvs_assert(ok);
    buf_init(&t.extended);
    return t;
}

void tar_close(struct tar *t)
{
    EVP_MD_CTX_free(t->hash);
    buf_fini(&t->extended);
}

const char *tar_sum(struct tar *t)
{
    uint8_t sum[SHA256_DIGEST_LENGTH];
    bool ok = EVP_DigestFinal_ex(t->hash, sum, NULL) == 1 &&
              EVP_DigestInit_ex(t->hash, EVP_sha256(), NULL) == 1;

    kvs_assert(ok);
    return text_hex(view_make(sum, sizeof sum));
}

bool tar_damaged(void)
{
    errno = EBADMSG;
    return false;
}

static size_t padding(uint64_t size)
{
    return (size_t)((BLOCK - size % BLOCK) % BLOCK);
}

static unsigned header_sum(struct header h)
{
    unsigned sum = 0;

    memset(h.sum, ' ', sizeof h.sum);
    for (size_t i = 0; i < BLOCK; i++) {
        sum += ((const uint8_t *)&h)[i];
    }
    return sum;
}

/* --- writing ---------------------------------------------------------------------------------- */

bool tar_put(struct tar *t, const void *data, size_t len)
{
    return fwrite(data, 1, len, t->file) == len && EVP_DigestUpdate(t->hash, data, len) == 1;
}

bool tar_put_padding(struct tar *t, uint64_t size)
{
    return tar_put(t, zeros, padding(size));
}

bool tar_put_end(struct tar *t)
{
    return tar_put(t, zeros, sizeof zeros);
}

static void set_number(uint8_t *field, size_t len, uint64_t value)
{
    if (value >> 3 * (len - 1) == 0) {
        for (size_t i = len - 1; i > 0; i--, value >>= 3) {
            field[i - 1] = (uint8_t)('0' + (value & 7));
        }
        return;
    }
    field[0] = BINARY;
    for (size_t i = len - 1; i > 0; i--, value >>= 8) {
        field[i] = (uint8_t)value;
    }
}

static bool put_header(struct tar *t, const struct tar_entry *e, char type, uint64_t size)
{
    struct header h = {.type = type, .magic = "ustar\00000"};

    memcpy(h.name, e->name, strnlen(e->name, sizeof h.name));
    memcpy(h.link, e->link, strnlen(e->link, sizeof h.link));
    set_number(h.mode, sizeof h.mode, e->mode);
    set_number(h.uid, sizeof h.uid, e->uid);
    set_number(h.gid, sizeof h.gid, e->gid);
    set_number(h.size, sizeof h.size, size);
    set_number(h.time, sizeof h.time, e->time_s);
    set_number(h.sum, sizeof h.sum, header_sum(h));
    return tar_put(t, &h, sizeof h);
}

static bool put_if_long(struct tar *t, const struct tar_entry *e, char type, const char *text)
{
    size_t size = strlen(text) + 1;

    return size <= sizeof((struct header *)NULL)->name ||
           (put_header(t, e, type, size) && tar_put(t, text, size) && tar_put_padding(t, size));
}

/* A record is "LENGTH KEY=VALUE\n", whose length includes its own digits. Names are escaped as by
 * GNU tar. */
bool tar_add_attribute(struct tar *t, const char *name, struct kvs_view value)
{
    size_t rest;
    size_t len;
    BUF(key);

    buf_append_str(&key, " " ATTRIBUTE);
    for (; *name != '\0'; name++) {
        buf_printf(&key, *name == '=' || *name == '%' ? "%%%02X" : "%c", *name);
    }
    len = rest = key.len + value.len + strlen("=\n");
    while (len != rest + (size_t)snprintf(NULL, 0, "%zu", len)) {
        len++;
    }
    buf_printf(&t->extended, "%zu%.*s=", len, PRINT_VIEW(buf_view(&key)));
    buf_append(&t->extended, value.data, value.len);
    buf_append_str(&t->extended, "\n");
    errno = key.failed || t->extended.failed ? ENOMEM : E2BIG;
    return errno == E2BIG && t->extended.len <= EXTENDED_BYTES_MAX;
}

static bool put_extended(struct tar *t, const struct tar_entry *e)
{
    size_t size = t->extended.len;
    bool ok = size == 0 || (put_header(t, e, EXTENDED, size) &&
                            tar_put(t, t->extended.data, size) && tar_put_padding(t, size));

    buf_clear(&t->extended);
    return ok;
}

bool tar_put_entry(struct tar *t, const struct tar_entry *e)
{
    return put_extended(t, e) && put_if_long(t, e, LONG_LINK, e->link) &&
           put_if_long(t, e, LONG_NAME, e->name) && put_header(t, e, e->type, e->size);
}

/* --- reading ---------------------------------------------------------------------------------- */

bool tar_get(struct tar *t, void *data, size_t len)
{
    if (fread(data, 1, len, t->file) != len) {
        return ferror(t->file) == 0 && tar_damaged();
    }
    return EVP_DigestUpdate(t->hash, data, len) == 1;
}

bool tar_get_padding(struct tar *t, uint64_t size)
{
    char unused[BLOCK];

    return tar_get(t, unused, padding(size));
}

bool tar_get_end(struct tar *t)
{
    char unused[BLOCK];

    while (fread(unused, 1, BLOCK, t->file) == BLOCK) {
    }
    return ferror(t->file) == 0;
}

static uint64_t number_of(const uint8_t *field, size_t len)
{
    uint64_t value = 0;

    for (size_t i = 0; i < len; i++) {
        if (field[0] == BINARY) {
            value = i == 0 ? 0 : value << 8 | field[i];
        } else if (field[i] >= '0' && field[i] <= '7') {
            value = value << 3 | (field[i] & 7U);
        }
    }
    return value;
}

static bool get_header(struct tar *t, struct header *h)
{
    return tar_get(t, h, sizeof *h) &&
           (number_of(h->sum, sizeof h->sum) == header_sum(*h) || tar_damaged());
}

/* Moves `h` on to the next header if it has this type. */
static bool get_if_long(struct tar *t, struct header *h, char type, char text[PATH_MAX])
{
    uint64_t size = number_of(h->size, sizeof h->size);

    *text = '\0';
    return h->type != type || ((size <= PATH_MAX || tar_damaged()) && tar_get(t, text, size) &&
                               (memchr(text, '\0', size) != NULL || tar_damaged()) &&
                               tar_get_padding(t, size) && get_header(t, h));
}

static bool get_extended(struct tar *t, struct header *h)
{
    uint64_t size = number_of(h->size, sizeof h->size);
    char block[BLOCK];

    buf_clear(&t->extended);
    if (h->type != EXTENDED || size > EXTENDED_BYTES_MAX) {
        return h->type != EXTENDED || tar_damaged();
    }
    for (uint64_t at = 0; at < size; at += BLOCK) {
        if (!tar_get(t, block, BLOCK)) {
            return false;
        }
        buf_append(&t->extended, block, size - at < BLOCK ? size - at : BLOCK);
    }
    errno = ENOMEM;
    return !t->extended.failed && get_header(t, h);
}

bool tar_next_attribute(struct kvs_view *records,
                        char ret_name[TAR_ATTRIBUTE_BYTES],
                        struct kvs_view *ret_value)
{
    const char *start = records->data;
    const char *equals;
    struct kvs_view rest;
    size_t digits = 0;
    size_t len = 0;
    size_t n = 0;

    while (digits < records->len && len <= records->len && start[digits] >= '0' &&
           start[digits] <= '9') {
        len = 10 * len + (size_t)(start[digits++] - '0');
    }
    if (len <= digits || len > records->len ||
        !view_cut_prefix(view_make(start + digits, len - digits - 1), " " ATTRIBUTE, &rest) ||
        (equals = memchr(rest.data, '=', rest.len)) == NULL) {
        return false;
    }
    for (const char *at = rest.data; at < equals && n < TAR_ATTRIBUTE_BYTES - 1; at++) {
        bool is_escaped = *at == '%' && equals - at > 2;

        ret_name[n++] = (char)(is_escaped && at[1] == '3' ? '=' : *at);
        at += is_escaped ? 2 : 0;
    }
    ret_name[n] = '\0';
    *ret_value = view_between(equals + 1, start + len - 1);
    *records = view_make(start + len, records->len - len);
    return true;
}

bool tar_get_entry(struct tar *t, struct tar_entry *e)
{
    struct header h;

    if (!get_header(t, &h) || !get_extended(t, &h) || !get_if_long(t, &h, LONG_LINK, e->link) ||
        !get_if_long(t, &h, LONG_NAME, e->name)) {
        return false;
    }
    if (*e->name == '\0') {
        *(char *)mempcpy(e->name, h.name, sizeof h.name) = '\0';
    }
    if (*e->link == '\0') {
        *(char *)mempcpy(e->link, h.link, sizeof h.link) = '\0';
    }
    e->type = h.type;
    e->mode = number_of(h.mode, sizeof h.mode);
    e->uid = number_of(h.uid, sizeof h.uid);
    e->gid = number_of(h.gid, sizeof h.gid);
    e->size = number_of(h.size, sizeof h.size);
    e->time_s = number_of(h.time, sizeof h.time);
    return true;
}
