#include "kube_http.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/view.h"

/* --- answers ---------------------------------------------------------------------------------- */

/* The value of a field in the head; NULL if it is not there. */
static const char *http_field(const struct kube_http *h, const char *name)
{
    size_t len = strlen(name);

    for (const char *line = strstr(h->head, "\r\n"); line != NULL; line = strstr(line, "\r\n")) {
        line += 2;
        if (strncasecmp(line, name, len) == 0 && line[len] == ':') {
            return line + len + 1 + strspn(line + len + 1, " ");
        }
    }
    return NULL;
}

static void http_end(struct kube_http *h)
{
    h->in_body = false;
    h->head_len = 0;
    h->on_answer(h);
}

/* Takes bytes up to the end of the head. Returns how many. */
static size_t http_take_head(struct kube_http *h, const char *from, size_t len)
{
    size_t before = h->head_len;
    size_t n = len < KUBE_HTTP_HEAD_MAX - 1 - before ? len : KUBE_HTTP_HEAD_MAX - 1 - before;
    const char *length;
    char *end;

    memcpy(h->head + before, from, n);
    h->head_len += n;
    h->head[h->head_len] = '\0';
    end = strstr(h->head, "\r\n\r\n");
    if (end == NULL) {
        return n;
    }
    *end = '\0';
    length = http_field(h, "content-length");
    h->status = (unsigned)strtoul(h->head + strcspn(h->head, " "), NULL, 10);
    h->is_chunked = length == NULL && http_field(h, "transfer-encoding") != NULL;
    h->left = length == NULL ? 0 : strtoull(length, NULL, 10);
    h->size_len = 0;
    h->is_last = false;
    h->body_bytes = 0;
    h->in_body = true;
    if (!h->is_chunked && h->left == 0) {
        http_end(h);
    }
    return (size_t)(end - h->head) + 4 - before;
}

static void http_give(struct kube_http *h, const char *from, size_t len)
{
    h->body_bytes += len;
    if (h->on_body != NULL && len > 0) {
        h->on_body(h, view_make(from, len));
    }
}

/* A chunk is SIZE\r\n BYTES \r\n; the last one has none, and ends the answer. */
static size_t http_take_chunk(struct kube_http *h, const char *from, size_t len)
{
    enum { LINE_END = 2 };

    if (h->left > 0) {
        size_t n = len < h->left ? len : h->left;
        size_t bytes = h->left > LINE_END ? h->left - LINE_END : 0;

        h->left -= n;
        if (!h->is_last) {
            http_give(h, from, n < bytes ? n : bytes);
        } else if (h->left == 0) {
            http_end(h);
        }
        return n;
    }
    if (h->size_len < sizeof h->size - 1) {
        h->size[h->size_len++] = *from;
    }
    if (*from == '\n') {
        h->size[h->size_len] = '\0';
        h->left = strtoull(h->size, NULL, 16) + LINE_END;
        h->is_last = h->left == LINE_END;
        h->size_len = 0;
    }
    return 1;
}

static size_t http_take_plain(struct kube_http *h, const char *from, size_t len)
{
    size_t n = len < h->left ? len : h->left;

    h->left -= n;
    http_give(h, from, n);
    if (h->left == 0) {
        http_end(h);
    }
    return n;
}

static void http_on_data(void *ctx, struct kvs_view data)
{
    struct kube_http *h = ctx;
    const char *from = data.data;
    size_t len = data.len;

    while (len > 0) {
        size_t n = !h->in_body     ? http_take_head(h, from, len)
                   : h->is_chunked ? http_take_chunk(h, from, len)
                                   : http_take_plain(h, from, len);

        if (n == 0) { /* a head that does not end */
            stream_close(h->stream);
            return;
        }
        from += n;
        len -= n;
    }
}

/* --- requests --------------------------------------------------------------------------------- */

static void http_on_open(void *ctx)
{
    struct kube_http *h = ctx;

    h->on_open(h);
}

static void http_on_close(void *ctx, int err, const char *text)
{
    struct kube_http *h = ctx;

    (void)err;
    h->stream = NULL;
    h->on_close(h, text == NULL ? "closed" : text);
}

int kube_http_connect(struct kube_http *h,
                      struct loop *l,
                      const struct net_addr *addr,
                      struct tls_context *tls)
{
    static const struct stream_ops ops = {
        .on_open = http_on_open, .on_data = http_on_data, .on_close = http_on_close};

    return stream_connect(l, addr, tls, "http/1.1", &ops, h, &h->stream);
}

void kube_http_send(struct kube_http *h,
                    const char *method,
                    const char *path,
                    const char *fields,
                    struct kvs_view body)
{
    char head[1024];
    int len = snprintf(head, sizeof head,
                       "%s %s HTTP/1.1\r\nHost: x\r\nUser-Agent: kubebench/1\r\n%sContent-Length: "
                       "%zu\r\n\r\n",
                       method, path, fields, body.len);

    if (h->stream != NULL &&
        (stream_write(h->stream, head, (size_t)len) != 0 ||
         (body.len > 0 && stream_write(h->stream, body.data, body.len) != 0))) {
        stream_close(h->stream);
    }
}

void kube_http_close(struct kube_http *h)
{
    if (h->stream != NULL) {
        stream_close(h->stream);
    }
}
