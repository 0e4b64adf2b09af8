#include "cluster/doctor/redact.h"

#include "base/among.h"

#define REMOVED "(removed)"
#define LOWER   "abcdefghijklmnopqrstuvwxyz"
#define UPPER   "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS  "0123456789"

/* Shorter strings occur everywhere. The secret of a bootstrap token has 16 characters. */
enum { SECRET_LEN_MIN = 4, RANDOM_LEN_MIN = 16 };

/* What follows the first word that announces a secret; NULL if there is none. */
static const char *after_signal(const char *text)
{
    static const char *const signals[] = {"passw",  "passphrase", "secret", "token", "credential",
                                          "bearer", "basic ",     "auth=",  "auth:", "auth\"",
                                          "key=",   "key:",       "key\"",  "K1.",   "value:"};
    const char *first = NULL;

    for (size_t i = 0; i < ARRAY_LEN(signals); i++) {
        const char *at = strcasestr(text, signals[i]);

        if (at != NULL && (first == NULL || at < first)) {
            first = at + strlen(signals[i]);
        }
    }
    return first;
}

static void redact_value(yyjson_mut_val *value, bool is_secret, yyjson_mut_val *secrets)
{
    JSON_EACH(item, value) {
        redact_value(item, is_secret, secrets);
    }
    JSON_EACH_KEY(key, value) {
        redact_value(yyjson_mut_obj_iter_get_val(key),
                     is_secret || after_signal(textf("%s=", json_str(key, ""))) != NULL, secrets);
    }
    if (is_secret && yyjson_mut_is_str(value)) {
        json_push(secrets, json_str(value, ""));
        (void)yyjson_mut_set_str(value, REMOVED);
    }
}

yyjson_mut_val *redact_settings(yyjson_mut_val *document, yyjson_mut_val *secrets)
{
    static const char *const harmless[] = {
        "address",     "clusterDomain", "components",    "contact",         "found",
        "interface",   "name",          "peerAddress",   "pending",         "podCIDR",
        "podNetwork",  "proven",        "secondAddress", "secondInterface", "servers",
        "serviceCIDR", "tlsSANs",       "virtualAddress"};
    yyjson_mut_val *copy = json_parse(view_str(json_text(document)));

    JSON_EACH_KEY(key, copy) {
        redact_value(yyjson_mut_obj_iter_get_val(key),
                     !view_is_among(kube_json_str(key), harmless, ARRAY_LEN(harmless)), secrets);
    }
    return copy;
}

static const char *remove_all(const char *text, const char *secret)
{
    BUF(rest);

    for (const char *at; (at = strstr(text, secret)) != NULL; text = at + strlen(secret)) {
        buf_printf(&rest, "%.*s" REMOVED, (int)(at - text), text);
    }
    buf_append_str(&rest, text);
    return text_take(&rest).data;
}

/* Base64, hexadecimal and the like, but no path and no name in camel case. */
static bool looks_random(const char *word)
{
    bool has_digit = strpbrk(word, DIGITS) != NULL;

    if (strlen(word) < RANDOM_LEN_MIN) {
        return false;
    }
    if (strpbrk(word, UPPER) != NULL && strpbrk(word, LOWER) != NULL) {
        return has_digit || strlen(word) >= (size_t)2 * RANDOM_LEN_MIN;
    }
    return strpbrk(word, "/-_") == NULL;
}

static void append_line(struct buf *to, const char *line)
{
    const char *end = after_signal(line);
    const char *scheme = strstr(line, "://");
    const char *host = scheme == NULL ? NULL : strrchr(scheme, '@');

    for (const char *at = line; *at != '\0' && (end == NULL || at < end);) {
        size_t len = strspn(at, LOWER UPPER DIGITS "+/-_");
        const char *word = text_of(view_make(at, len > 0 ? len : 1));

        if (at == scheme && host != NULL) {
            buf_append_str(to, "://" REMOVED);
            at = host;
            continue;
        }
        if (looks_random(word)) {
            buf_append_str(to, REMOVED);
        } else {
            buf_printf(to, "%.*s", (int)(end != NULL ? (size_t)(end - at) : strlen(word)), word);
        }
        at += strlen(word);
    }
    buf_append_str(to, end != NULL ? REMOVED "\n" : "\n");
}

const char *redact_text(const char *text, yyjson_mut_val *secrets)
{
    bool is_in_pem = false;
    const char *line;
    BUF(rest);

    JSON_EACH(secret, secrets) {
        if (kube_json_str(secret).len >= SECRET_LEN_MIN) {
            text = remove_all(text, json_str(secret, ""));
        }
    }
    while (text_next_line(&text, &line)) {
        is_in_pem = is_in_pem || strstr(line, "-----BEGIN") != NULL;
        append_line(&rest, is_in_pem ? REMOVED : line);
        is_in_pem = is_in_pem && strstr(line, "-----END") == NULL;
    }
    return text_take(&rest).data;
}
