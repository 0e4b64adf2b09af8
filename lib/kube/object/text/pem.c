#include "kube/object/text/pem.h"

#include "base/base64.h"
#include "base/search.h"

static struct kvs_view take_line(struct kvs_view *text)
{
    const char *end = memchr(text->data, '\n', text->len);
    struct kvs_view line = end == NULL ? *text : view_between(text->data, end + 1);

    *text = view_skip(*text, line.len);
    return line;
}

static bool is_boundary(struct kvs_view line, const char *prefix, struct kvs_view *ret_type)
{
    struct kvs_view trimmed = view_trim(line, " \t\r\n");

    if (!view_starts_with(line, prefix) || !view_ends_with(trimmed, "-----")) {
        return false;
    }
    *ret_type = view_skip(trimmed, strlen(prefix));
    ret_type->len -= strlen("-----");
    return true;
}

static bool decode(struct kube_pem *pem, struct kvs_view body)
{
    uint8_t *der = arena_alloc(pem->arena, body.len / 4 * 3 + 3);
    const uint8_t *bytes = body.data;
    size_t bad_at;
    BUF(text);

    for (size_t i = 0; i < body.len; i++) {
        if (bytes[i] != ' ' && bytes[i] != '\t') {
            buf_append_u8(&text, bytes[i]);
        }
    }
    pem->failed = der == NULL || text.failed;
    pem->der.data = der;
    return !pem->failed && base64_decode(der, buf_view(&text), &pem->der.len, &bad_at);
}

bool kube_pem_next(struct kube_pem *pem)
{
    const char *body = NULL;

    while (pem->rest.len > 0 && !pem->failed) {
        struct kvs_view line = take_line(&pem->rest);
        struct kvs_view type;

        if (is_boundary(line, "-----BEGIN ", &pem->type)) {
            body = pem->rest.data;
            pem->has_headers = false;
        } else if (body == line.data && view_contains(line, ":")) {
            body = pem->rest.data;
            pem->has_headers = true;
        } else if (body != NULL && is_boundary(line, "-----END ", &type)) {
            if (view_equal(type, pem->type) && decode(pem, view_between(body, line.data))) {
                return true;
            }
            body = NULL;
        }
    }
    return false;
}

void kube_pem_write_certificate(struct buf *to, struct kvs_view der)
{
    enum { LINE_BYTES = 48 };

    buf_append_str(to, "-----BEGIN CERTIFICATE-----\n");
    while (der.len > 0) {
        size_t n = der.len < LINE_BYTES ? der.len : LINE_BYTES;
        char line[LINE_BYTES / 3 * 4];

        base64_encode(line, view_make(der.data, n));
        buf_append(to, line, base64_size(n));
        buf_append_u8(to, '\n');
        der = view_skip(der, n);
    }
    buf_append_str(to, "-----END CERTIFICATE-----\n");
}
