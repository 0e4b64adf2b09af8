#include "cluster/installed/machine/http_proxy.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/among.h"
#include "base/checksum.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define IN_HOST      ALPHANUMERIC "-._:[]"
#define IN_USER      ALPHANUMERIC "-._:~!$&'()*+,;=%@"
#define SEPARATORS   ", \t\r\n"

static const struct variable {
    const char *key;
    const char *upper; /* wins, as in containerd */
    const char *lower;
    bool (*check)(const char *key, yyjson_mut_val *value);
} variables[] = {{"httpProxy", "HTTP_PROXY", "http_proxy", http_proxy_check_url},
                 {"httpsProxy", "HTTPS_PROXY", "https_proxy", http_proxy_check_url},
                 {"noProxy", "NO_PROXY", "no_proxy", http_proxy_check_list}};

static const char *after_scheme(const char *url)
{
    size_t len = strspn(url, ALPHANUMERIC);

    return strncmp(url + len, "://", 3) == 0 ? url + len + 3 : url;
}

static const char *after_user(const char *url)
{
    const char *at = strrchr(url, '@');

    return at != NULL ? at + 1 : after_scheme(url);
}

/* containerd would ignore a URL that it cannot parse, or quote it in the events of pods. */
bool http_proxy_check_url(const char *key, yyjson_mut_val *value)
{
    static const char *const schemes[] = {"", "http://", "https://", "socks5://", "socks5h://"};
    const char *url = json_str(value, "");
    const char *user = after_scheme(url);
    const char *host = after_user(url);
    const char *end = host + strspn(host, IN_HOST);
    const char *port = strchr(host + (*host == '[' ? strcspn(host, "]") : 0), ':');
    bool ok = view_is_among(view_between(url, user), schemes, ARRAY_LEN(schemes)) && *url != '\'' &&
              user + strspn(user, IN_USER) >= host && end > host && end[*end == '/'] == '\0' &&
              (port == NULL || port + 1 + strspn(port + 1, "0123456789") == end);

    for (const char *at = url; (at = strchr(at, '%')) != NULL; at++) {
        ok = ok && isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2]);
    }
    return ok || yyjson_mut_equals_str(value, "") ||
           fail("%s is not a URL such as http://USER:PASSWORD@HOST:3128; write special characters "
                "of the password as %%XX",
                key);
}

/* With commas, from a list or from a text with commas or blanks. */
static const char *list_text(yyjson_mut_val *value)
{
    const char *rest = json_str(value, "");
    BUF(text);

    JSON_EACH(item, value) {
        rest = textf("%s,%s", rest, yyjson_mut_is_str(item) ? json_str(item, "") : json_text(item));
    }
    while (*(rest += strspn(rest, SEPARATORS)) != '\0') {
        int len = (int)strcspn(rest, SEPARATORS);

        buf_printf(&text, "%s%.*s", text.len > 0 ? "," : "", len, rest);
        rest += len;
    }
    return text_take(&text).data;
}

bool http_proxy_check_list(const char *key, yyjson_mut_val *value)
{
    const char *text = list_text(value);

    return ((yyjson_mut_is_str(value) || yyjson_mut_is_arr(value)) &&
            text[strspn(text, IN_HOST ",/*<>|;")] == '\0' && yyjson_mut_set_str(value, text)) ||
           fail("%s is not a list of names, addresses and ranges", key);
}

static bool has_proxy(const struct host *h)
{
    return *h->http_proxy != '\0' || *h->https_proxy != '\0';
}

static const char *describe(const struct host *h)
{
    const char *const values[ARRAY_LEN(variables)] = {h->http_proxy, h->https_proxy, h->no_proxy};
    const char *text = "";

    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        const char *value = values[i];

        if (*value != '\0') {
            text = textf("%s %s=%.*s%s%s", text, variables[i].upper,
                         (int)(after_scheme(value) - value), value,
                         strchr(value, '@') != NULL ? "***@" : "", after_user(value));
        }
    }
    return text;
}

static yyjson_mut_val *read_environment(void)
{
    yyjson_mut_val *found = jsonf("{}");

    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        const char *value = getenv(variables[i].upper);
        const char *lower = getenv(variables[i].lower);

        value = lower != NULL && (value == NULL || *value == '\0') ? lower : value;
        if (value != NULL) {
            json_set_str(found, variables[i].key, text_valid(view_str(value)).data);
        }
    }
    return found;
}

bool http_proxy_place(struct host *h, const struct given *given)
{
    yyjson_mut_val *const wanted[ARRAY_LEN(variables)] = {given->http_proxy, given->https_proxy,
                                                          given->no_proxy};
    const char **const saved[ARRAY_LEN(variables)] = {&h->http_proxy, &h->https_proxy,
                                                      &h->no_proxy};
    yyjson_mut_val *environment = read_environment();
    const char *text = json_text(environment);
    const char *hash = textf("%08x", (unsigned)checksum64(text, strlen(text), 0));
    bool is_news = !text_is(hash, h->proxy_environment);
    bool had_proxy = has_proxy(h);
    bool has_changed = false;

    for (const struct variable *v = variables; v < variables + ARRAY_LEN(variables); v++) {
        yyjson_mut_val *value = wanted[v - variables];

        if (value == NULL && is_news && (value = kube_json_get(environment, v->key)) != NULL &&
            !v->check(textf("the variable %s or %s", v->upper, v->lower), value)) {
            return false;
        }
        if (value != NULL && !text_is(json_str(value, ""), *saved[v - variables])) {
            *saved[v - variables] = json_str(value, "");
            has_changed = true;
        }
    }
    h->proxy_environment = hash;
    if (has_changed && has_proxy(h)) {
        (void)printf("This machine pulls images through a proxy:%s\n"
                     "For kubectl, add the servers' addresses to NO_PROXY in your shell.\n",
                     describe(h));
    } else if (has_changed && had_proxy) {
        (void)printf("This machine no longer uses a proxy.\n");
    }
    return true;
}

/* Other machines are not listed, because each change restarts containerd. */
const char *http_proxy_variables(const struct host *h)
{
    const char *direct;

    if (!has_proxy(h)) {
        return NULL;
    }
    direct = textf("localhost,127.0.0.0/8,::1,.svc,.%s,%s,%s,%s,%s,%s,%s,%s", h->cluster.domain,
                   h->cluster.pod_cidr, h->cluster.service_cidr, h->cluster.virtual_address,
                   h->name, h->address, h->second_address, h->no_proxy);
    return textf("HTTP_PROXY=%s\nHTTPS_PROXY=%s\nNO_PROXY=%s\n", h->http_proxy, h->https_proxy,
                 list_text(yyjson_mut_str(json_doc(), direct)));
}
