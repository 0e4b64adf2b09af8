#include "cluster/backup/s3.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "cluster/script/files.h"

enum {
    PART_BYTES = 8 << 20,
    /* The size of an upload is not known in advance, so later parts are larger. */
    SMALL_PARTS = 5000,
    LARGE_PART_BYTES = 64 << 20,
    PARTS_MAX = 10000,
    PAGES_MAX = 100,
    ATTEMPTS = 3,
    ANSWER_S = 20,
    COMPLETE_S = 600,
    BYTES_PER_S_MIN = 32 << 10,
};

/* The requests for one object or folder. */
struct session {
    const struct s3 *s3;
    const char *url;
    const char *verb; /* for errors; NULL: they are not printed */
    struct http_call call;
    struct buf response;
    bool has_failed;

    struct buf part; /* writing */
    struct buf part_list;
    unsigned n_parts;
    const char *upload; /* "uploadId=..." */

    unsigned long long offset; /* reading: of the end of `response` */
    unsigned long long size;
    size_t taken;
};

static int session_close(void *cookie)
{
    struct session *x = cookie;

    buf_fini(&x->response);
    buf_fini(&x->part);
    buf_fini(&x->part_list);
    return 0;
}

static const char *session_xml(const struct session *x)
{
    return (const char *)x->response.data;
}

static bool session_fail(struct session *x, const char *cause)
{
    x->has_failed = true;
    return x->verb != NULL &&
           fail("cannot %s %s at %s%s: %s", x->verb, x->url, x->s3->server->host,
                x->s3->proxy == NULL ? "" : textf(" through the proxy %s", x->s3->proxy->host),
                cause);
}

static bool session_send(struct session *x, struct s3_request r)
{
    const struct s3 *s = x->s3;
    bool is_completion = text_is(r.method, "POST") && r.body.len > 0;
    size_t n_bytes = r.range != NULL && x->offset > 0 ? PART_BYTES : r.body.len;
    struct http_call *c = &x->call;

    r.path = r.path != NULL ? r.path : textf("/%s", s3_escape(x->url + strlen(S3_SCHEME), "/"));
    r.query = r.query != NULL ? r.query : "";
    *c = (struct http_call){
        .server = s->server,
        .proxy = s->proxy,
        .ca = s->ca,
        .method = r.method,
        .target = textf("%s%s%s", r.path, *r.query != '\0' ? "?" : "", r.query),
        .body = r.body,
        .response_bytes_max = PART_BYTES,
        .timeout_s = is_completion ? COMPLETE_S : ANSWER_S + (unsigned)(n_bytes / BYTES_PER_S_MIN),
        .response = &x->response};
    for (unsigned attempt = 0; attempt < ATTEMPTS; attempt++) {
        (void)usleep(attempt * attempt * 200000);
        c->fields = s3_sign(&r, &s->credentials, s->server->host, s->region, time(NULL));
        http_perform(c);
        /* The status of a completion is sent before its result is known. */
        if (c->code / 100 == 2 &&
            (!is_completion || strstr(session_xml(x), "<CompleteMultipartUploadResult") != NULL)) {
            return true;
        }
        if ((c->code >= 300 && c->code < 500 && c->code != 429) ||
            (c->is_late && n_bytes < PART_BYTES)) {
            break;
        }
    }
    return session_fail(x, c->code == 0 ? c->failure
                                        : textf("HTTP status %u %.60s %.300s", c->code,
                                                s3_element(session_xml(x), "Code"),
                                                s3_element(session_xml(x), "Message")));
}

yyjson_mut_val *s3_list(const struct s3 *s, const char *folder, const char *start)
{
    struct session x = {.s3 = s, .url = folder, .verb = "list"};
    const char *bucket = folder + strlen(S3_SCHEME) - 1;
    const char *inside = strchr(bucket + 1, '/') + 1;
    const char *prefix = textf("%s%s", inside, start);
    const char *query = textf("delimiter=%%2F&list-type=2&prefix=%s", s3_escape(prefix, ""));
    struct s3_request r = {.method = "GET",
                           .path = s3_escape(text_of(view_between(bucket, inside - 1)), "/"),
                           .query = query};
    yyjson_mut_val *names = jsonf("[]");

    for (unsigned page = 1; session_send(&x, r); page++) {
        const char *xml = session_xml(&x);
        const char *token = s3_element(xml, "NextContinuationToken");
        bool has_more = text_is(s3_element(xml, "IsTruncated"), "true");

        if (strstr(xml, "<ListBucketResult") == NULL || page > PAGES_MAX) {
            (void)session_fail(&x, page > PAGES_MAX ? "it has too many objects"
                                                    : "the answer is not that of an S3 store");
            break;
        }
        for (const char *key; (key = s3_next_element(&xml, "Key")) != NULL;) {
            if (view_starts_with(view_str(key), prefix)) {
                json_push(names, key + strlen(inside));
            }
        }
        if (!has_more) {
            break;
        }
        r.query = textf("continuation-token=%s&%s", s3_escape(token, ""), query);
    }
    (void)session_close(&x);
    return x.has_failed ? NULL : names;
}

static bool send_delete(const struct s3 *s, const char *url, const char *query, const char *verb)
{
    struct session x = {.s3 = s, .url = url, .verb = verb};
    bool ok = session_send(&x, (struct s3_request){.method = "DELETE", .query = query});

    (void)session_close(&x);
    return ok;
}

bool s3_remove(const struct s3 *s, const char *url)
{
    return send_delete(s, url, NULL, "delete");
}

/* --- writing ---------------------------------------------------------------------------------- */

static bool upload_begin(struct session *x)
{
    if (!session_send(x, (struct s3_request){.method = "POST", .query = "uploads="})) {
        return false;
    }
    if (*s3_element(session_xml(x), "UploadId") == '\0') {
        return session_fail(x, "the store does not support uploads in parts");
    }
    x->upload = textf("uploadId=%s", s3_escape(s3_element(session_xml(x), "UploadId"), ""));
    if (x->s3->journal != NULL) {
        (void)files_write(x->s3->journal, view_str(textf("%s\n%s", x->upload, x->url)), 0600);
    }
    buf_append_str(&x->part_list, "<CompleteMultipartUpload>");
    return true;
}

static bool upload_part(struct session *x)
{
    struct s3_request r = {.method = "PUT", .body = buf_view(&x->part)};

    if (x->n_parts == PARTS_MAX) {
        return session_fail(x, "it is larger than 350 GiB");
    }
    if (x->upload == NULL && !upload_begin(x)) {
        return false;
    }
    r.query = textf("partNumber=%u&%s", ++x->n_parts, x->upload);
    if (!session_send(x, r)) {
        return false;
    }
    buf_printf(&x->part_list, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", x->n_parts,
               x->call.etag);
    buf_clear(&x->part);
    return true;
}

static ssize_t upload_write(void *cookie, const char *data, size_t len)
{
    struct session *x = cookie;

    for (size_t done = 0, n; done < len && !x->has_failed; done += n) {
        n = (x->n_parts < SMALL_PARTS ? PART_BYTES : LARGE_PART_BYTES) - x->part.len;
        n = n < len - done ? n : len - done;
        buf_append(&x->part, data + done, n);
        if (x->part.failed) {
            (void)session_fail(x, "out of memory");
        } else if (n == 0) {
            (void)upload_part(x);
        }
    }
    errno = ECANCELED;
    return x->has_failed ? 0 : (ssize_t)len;
}

static bool upload_finish(struct session *x)
{
    if (x->upload == NULL) {
        return session_send(x, (struct s3_request){.method = "PUT", .body = buf_view(&x->part)});
    }
    if (!upload_part(x)) {
        return false;
    }
    buf_append_str(&x->part_list, "</CompleteMultipartUpload>");
    return session_send(
        x,
        (struct s3_request){.method = "POST", .query = x->upload, .body = buf_view(&x->part_list)});
}

bool s3_write(const struct s3 *s, const char *url, s3_content_fn *content, const void *argument)
{
    struct session x = {.s3 = s, .url = url, .verb = "write"};
    FILE *to = fopencookie(&x, "w", (cookie_io_functions_t){.write = upload_write});
    const char *earlier = s->journal == NULL ? "" : text_of(files_read(s->journal));
    const char *upload;
    bool ok;

    if (to == NULL) {
        return fail("out of memory");
    }
    if (text_next_line(&earlier, &upload) && view_starts_with(view_str(earlier), S3_SCHEME)) {
        (void)send_delete(s, earlier, upload, NULL);
    }
    ok = content(to, argument);
    ok = fclose(to) == 0 && ok && !x.has_failed && upload_finish(&x);
    if ((ok || x.upload == NULL || send_delete(s, url, x.upload, NULL)) && s->journal != NULL) {
        (void)unlink(s->journal);
    }
    (void)session_close(&x);
    return ok;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* The first range is small, so that a store that hangs is noticed soon. */
static bool download_range(struct session *x)
{
    unsigned long long end = x->offset == 0 ? BYTES_PER_S_MIN : x->offset + PART_BYTES;
    const char *range = textf("%llu-%llu", x->offset, end - 1);
    const char *size;

    if (!session_send(x, (struct s3_request){.method = "GET", .range = range})) {
        return false;
    }
    size = strchr(x->call.content_range, '/');
    x->taken = 0;
    x->offset += x->response.len;
    x->size = size != NULL ? strtoull(size + 1, NULL, 10) : x->offset;
    return true;
}

static ssize_t download_read(void *cookie, char *data, size_t len)
{
    struct session *x = cookie;

    if (x->has_failed ||
        (x->taken == x->response.len && x->offset < x->size && !download_range(x))) {
        errno = ECANCELED;
        return -1;
    }
    len = len < x->response.len - x->taken ? len : x->response.len - x->taken;
    if (len > 0) {
        memcpy(data, x->response.data + x->taken, len);
    }
    x->taken += len;
    return (ssize_t)len;
}

FILE *s3_read(const struct s3 *s, const char *url)
{
    struct session *x = scratch_alloc(sizeof *x);

    *x = (struct session){.s3 = s, .url = url, .verb = "read", .size = UINT64_MAX};
    return fopencookie(x, "r",
                       (cookie_io_functions_t){.read = download_read, .close = session_close});
}
