#include "kube/node/dns/rewrite.h"

#include <string.h>
#include <strings.h>

enum { TEXT_MAX = DNS_NAME_TEXT_MAX };

/* "{1}" in `to` stands for the first group of the expression. False if it does not fit. */
static bool
regex_expand(const char *to, const struct kvs_view groups[DNS_GROUPS_MAX], char text[TEXT_MAX])
{
    size_t len = 0;

    while (*to != '\0') {
        struct kvs_view part = view_make(to, 1);

        if (to[0] == '{' && to[1] >= '0' && to[1] <= '9' && to[2] == '}') {
            part = groups[to[1] - '0'];
            to += 2;
        }
        if (len + part.len >= TEXT_MAX) {
            return false;
        }
        memcpy(text + len, part.data, part.len);
        len += part.len;
        to++;
    }
    text[len] = '\0';
    return true;
}

/* `n` bytes of `from` at `at` become `to`. */
static bool text_replace(const char *from, size_t at, size_t n, const char *to, char text[TEXT_MAX])
{
    size_t len = strlen(to);
    size_t rest = strlen(from + at + n);

    if (at + len + rest >= TEXT_MAX) {
        return false;
    }
    memcpy(text, from, at);
    memcpy(text + at, to, len);
    memcpy(text + at + len, from + at + n, rest + 1);
    return true;
}

/* Names end with a dot here; rules may leave it out. */
static size_t len_bare(const char *name)
{
    size_t len = strlen(name);

    return len > 1 && name[len - 1] == '.' ? len - 1 : len;
}

/* True if the rule matches; then `text` is the new name, if there is to be one. */
static bool rule_matches(const struct dns_rewrite *r, const char *name, char text[TEXT_MAX])
{
    const char *to = r->to != NULL ? r->to : "";
    struct kvs_view groups[DNS_GROUPS_MAX];
    size_t len = strlen(r->from);
    size_t name_len = len_bare(name);
    const char *found;

    switch (r->how) {
    case DNS_REWRITE_EXACT:
        return len_bare(r->from) == name_len && strncasecmp(r->from, name, name_len) == 0 &&
               text_replace(name, 0, strlen(name), to, text);
    case DNS_REWRITE_PREFIX:
        return strncasecmp(r->from, name, len) == 0 && text_replace(name, 0, len, to, text);
    case DNS_REWRITE_SUFFIX:
        len = len_bare(r->from);
        return name_len >= len && strncasecmp(name + name_len - len, r->from, len) == 0 &&
               text_replace(name, name_len - len, strlen(name) - name_len + len, to, text);
    case DNS_REWRITE_SUBSTRING:
        found = strcasestr(name, r->from);
        return found != NULL && text_replace(name, (size_t)(found - name), len, to, text);
    case DNS_REWRITE_REGEX:
        return dns_pattern_match(r->pattern, name, groups) && regex_expand(to, groups, text);
    }
    return false;
}

static bool rule_apply(const struct dns_rewrite *r, struct dns_query *q, struct dns_rewritten *done)
{
    char name[TEXT_MAX];
    char text[TEXT_MAX];
    struct dns_name changed;

    if (r->field == DNS_REWRITE_TYPE) {
        if (q->type != r->type_from) {
            return false;
        }
        q->type = (uint16_t)r->type_to;
        q->is_other = true;
        return true;
    }
    if (!rule_matches(r, dns_name_print(&q->name, name), text)) {
        return false;
    }
    if (r->field == DNS_REWRITE_TTL) {
        done->ttl = true;
        done->ttl_min = r->ttl_min;
        done->ttl_max = r->ttl_max;
    } else if (dns_name_parse(view_str(text), &changed) == 0) {
        q->name = changed;
        q->is_other = true;
        done->name = true;
    }
    return true;
}

void dns_rewrite_apply(const struct dns_rewrite *rules,
                       size_t n,
                       struct dns_query *q,
                       struct dns_rewritten *done)
{
    for (size_t i = 0; i < n; i++) {
        if (rule_apply(&rules[i], q, done) && !rules[i].goes_on) {
            return;
        }
    }
}
