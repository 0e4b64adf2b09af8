#include "cluster/backup/s3_text.h"

#include <ctype.h>
#include <time.h>

#include <openssl/evp.h>
#include <openssl/hmac.h>

static const char *variable(const char *text, const char *name)
{
    const char *line;

    while (text_next_line(&text, &line) && *line != '[') {
        const char *at = strcasestr(line, name);

        if (at != NULL && memchr(line, '#', (size_t)(at - line)) == NULL) {
            at += strlen(name);
            at += strspn(at, " \t=:");
            return *at == '"' || *at == '\'' ? text_of(view_between(at + 1, strchrnul(at + 1, *at)))
                                             : text_of(view_make(at, strcspn(at, " \t\r")));
        }
    }
    return "";
}

struct s3_credentials s3_parse_credentials(const char *text)
{
    const char *profile = strstr(text, "[default]");

    text = profile != NULL ? profile : text;
    text += *text == '[' ? 1 : 0;
    return (struct s3_credentials){variable(text, "AWS_ACCESS_KEY_ID"),
                                   variable(text, "AWS_SECRET_ACCESS_KEY"),
                                   variable(text, "AWS_SESSION_TOKEN")};
}

const char *s3_escape(const char *text, const char *kept)
{
    BUF(escaped);

    for (const uint8_t *c = (const uint8_t *)text; *c != '\0'; c++) {
        bool stays = isalnum(*c) || strchr("-._~", *c) != NULL || strchr(kept, *c) != NULL;

        buf_printf(&escaped, stays ? "%c" : "%%%02X", *c);
    }
    return text_take(&escaped).data;
}

/* A failure gives a signature that the store refuses. */
static struct kvs_view digest(const EVP_MD *kind, struct kvs_view data)
{
    uint8_t *sum = scratch_alloc(EVP_MAX_MD_SIZE);
    unsigned len = 0;

    (void)EVP_Digest(data.data, data.len, sum, &len, kind, NULL);
    return view_make(sum, len);
}

static struct kvs_view hmac(struct kvs_view key, const char *text)
{
    uint8_t *sum = scratch_alloc(EVP_MAX_MD_SIZE);
    unsigned len = 0;

    (void)HMAC(EVP_sha256(), key.data, (int)key.len, (const uint8_t *)text, strlen(text), sum,
               &len);
    return view_make(sum, len);
}

const char *s3_sign(const struct s3_request *r,
                    const struct s3_credentials *credentials,
                    const char *host,
                    const char *region,
                    int64_t now_s)
{
    const char *body_sum = text_hex(digest(EVP_sha256(), r->body));
    char now[32] = "";
    const char *const fields[][2] = {
        /* Buckets with object locks require it, and some stores verify no other sum. */
        {"content-md5", r->body.len == 0 ? "" : text_base64(digest(EVP_md5(), r->body))},
        {"host", host},
        {"range", r->range == NULL ? "" : textf("bytes=%s", r->range)},
        {"x-amz-content-sha256", body_sum},
        {"x-amz-date", now},
        {"x-amz-security-token", credentials->token}};
    const char *text = textf("%s\n%s\n%s\n", r->method, r->path, r->query);
    struct kvs_view key = view_str(textf("AWS4%s", credentials->secret));
    const char *names = "";
    const char *head = "";
    const char *scope;
    struct tm parts;

    (void)strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){now_s}, &parts));
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (*fields[i][1] != '\0') {
            names = textf("%s%s%s", names, *names == '\0' ? "" : ";", fields[i][0]);
            text = textf("%s%s:%s\n", text, fields[i][0], fields[i][1]);
            head = textf("%s%s: %s\r\n", head, fields[i][0], fields[i][1]);
        }
    }
    scope = textf("%.8s/%s/s3/aws4_request", now, region);
    key = hmac(hmac(hmac(hmac(key, textf("%.8s", now)), region), "s3"), "aws4_request");
    text = text_hex(digest(EVP_sha256(), view_str(textf("%s\n%s\n%s", text, names, body_sum))));
    text = text_hex(hmac(key, textf("AWS4-HMAC-SHA256\n%s\n%s\n%s", now, scope, text)));
    return textf("%sAuthorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, "
                 "Signature=%s\r\n",
                 head, credentials->id, scope, names, text);
}

/* Takes one character, or the entity that stands for one. */
static char next_character(const char **at)
{
    static const char *const entities[] = {"&&amp;",  "<&lt;",   ">&gt;", "\"&quot;",
                                           "'&apos;", "\"&#34;", "'&#39;"};

    for (size_t i = 0; i < ARRAY_LEN(entities); i++) {
        if (strncmp(*at, entities[i] + 1, strlen(entities[i] + 1)) == 0) {
            *at += strlen(entities[i] + 1);
            return entities[i][0];
        }
    }
    return *(*at)++;
}

const char *s3_next_element(const char **xml, const char *name)
{
    const char *at = strstr(*xml, textf("<%s>", name));
    BUF(text);

    if (at == NULL) {
        return NULL;
    }
    for (at += strlen(name) + 2; *at != '\0' && *at != '<';) {
        uint8_t c = (uint8_t)next_character(&at);

        buf_append_u8(&text, c < ' ' ? ' ' : c); /* it may be printed */
    }
    *xml = at;
    return text_take(&text).data;
}

const char *s3_element(const char *xml, const char *name)
{
    const char *text = s3_next_element(&xml, name);

    return text != NULL ? text : "";
}
