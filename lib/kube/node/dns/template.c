#include "kube/node/dns/template.h"

#include <stdlib.h>
#include <string.h>

#include "kube/node/dns/record_text.h"

enum { TEXT_MAX = 2048, RECORD_TTL_S = 3600 };

/* The template values for one query. */
struct values {
    const struct dns_pattern *pattern; /* NULL: the template has no match */
    struct kvs_view groups[DNS_GROUPS_MAX];
    const char *name;
    const char *zone;
    const char *type;
};

static struct kvs_view value_of_group(const struct values *v, struct kvs_view name)
{
    for (unsigned i = 1; v->pattern != NULL && i < v->pattern->n_groups; i++) {
        if (view_equal_str(name, v->pattern->groups[i].name)) {
            return v->groups[i];
        }
    }
    return view_make("", 0);
}

/* False if it is not known. */
static bool value_find(const struct values *v, struct kvs_view word, struct kvs_view *ret_value)
{
    static const char group[] = ".Group.";
    static const char match[] = "index .Match ";
    const char *text = word.data;
    unsigned n;

    if (view_equal_str(word, ".Name")) {
        *ret_value = view_str(v->name);
    } else if (view_equal_str(word, ".Zone")) {
        *ret_value = view_str(v->zone);
    } else if (view_equal_str(word, ".Type")) {
        *ret_value = view_str(v->type);
    } else if (view_equal_str(word, ".Class")) {
        *ret_value = view_str("IN");
    } else if (word.len > strlen(group) && memcmp(text, group, strlen(group)) == 0) {
        *ret_value = value_of_group(v, view_make(text + strlen(group), word.len - strlen(group)));
    } else if (word.len == strlen(match) + 1 && memcmp(text, match, strlen(match)) == 0 &&
               text[word.len - 1] >= '0' && text[word.len - 1] <= '9') {
        n = (unsigned)(text[word.len - 1] - '0');
        *ret_value = v->groups[n];
    } else {
        return false;
    }
    return true;
}

/* The part up to the next value, and the value's words; false at the end. */
static bool next_value(const char **at, struct kvs_view *ret_plain, struct kvs_view *ret_word)
{
    const char *open = strstr(*at, "{{");
    const char *close = open != NULL ? strstr(open, "}}") : NULL;
    const char *from;
    const char *end;

    if (close == NULL) {
        *ret_plain = view_str(*at);
        return false;
    }
    from = open + 2 + strspn(open + 2, " ");
    end = close;
    while (end > from && end[-1] == ' ') {
        end--;
    }
    *ret_plain = view_make(*at, (size_t)(open - *at));
    *ret_word = view_make(from, (size_t)(end - from));
    *at = close + 2;
    return true;
}

bool dns_template_check(const char *text, struct kvs_view *ret_value)
{
    const struct values none = {.name = "", .zone = "", .type = ""};
    struct kvs_view plain;
    struct kvs_view value;

    while (next_value(&text, &plain, ret_value)) {
        if (!value_find(&none, *ret_value, &value)) {
            return false;
        }
    }
    return true;
}

static bool text_add(char text[TEXT_MAX], size_t *len, struct kvs_view part)
{
    if (*len + part.len >= TEXT_MAX) {
        return false;
    }
    memcpy(text + *len, part.data, part.len);
    *len += part.len;
    return true;
}

static bool write_template(const struct dns_template_record *record,
                           const struct values *v,
                           struct dns_writer *w,
                           struct dns_record_text *r)
{
    const char *at = record->text;
    struct kvs_view plain;
    struct kvs_view value;
    char text[TEXT_MAX];
    size_t len = 0;

    while (next_value(&at, &plain, &value)) {
        if (!value_find(v, value, &value) || !text_add(text, &len, plain) ||
            !text_add(text, &len, value)) {
            return false;
        }
    }
    if (!text_add(text, &len, plain) ||
        dns_record_parse(view_make(text, len), RECORD_TTL_S, r) != 0) {
        return false;
    }
    dns_write_record(w, record->section, r);
    return true;
}

static bool template_matches(const struct dns_template *t, struct values *v)
{
    for (size_t i = 0; i < t->n_matches; i++) {
        if (dns_pattern_match(t->matches[i].pattern, v->name, v->groups)) {
            v->pattern = t->matches[i].pattern;
            return true;
        }
    }
    return t->n_matches == 0;
}

static enum dns_result template_write(const struct dns_template *t,
                                      const struct values *v,
                                      const struct dns_query *q,
                                      struct dns_writer *w,
                                      struct dns_name *ret_target)
{
    bool is_alias = false;

    w->flags |= DNS_FLAG_AUTHORITY;
    w->rcode = t->rcode;
    for (size_t i = 0; i < t->n_records; i++) {
        struct dns_record_text r;

        if (!write_template(&t->records[i], v, w, &r)) {
            w->rcode = DNS_SERVER_FAILURE;
            return DNS_RESULT_DONE;
        }
        if (r.type == DNS_TYPE_CNAME && t->records[i].section == DNS_ANSWER) {
            is_alias = q->type != DNS_TYPE_CNAME;
            ret_target->len = (uint8_t)r.data_len;
            memcpy(ret_target->wire, r.data, r.data_len);
        }
    }
    return is_alias ? DNS_RESULT_CHASE : DNS_RESULT_DONE;
}

enum dns_result dns_template_answer(const struct dns_template *all,
                                    size_t n,
                                    const struct dns_query *q,
                                    struct dns_writer *w,
                                    struct dns_name *ret_target)
{
    char name[DNS_NAME_TEXT_MAX];
    char zone_text[DNS_NAME_TEXT_MAX];
    char word[DNS_WORD_MAX];

    for (size_t i = 0; i < n; i++) {
        const struct dns_template *t = &all[i];
        const struct dns_name *zone = dns_zones_match(&t->zones, &q->name);
        struct values v = {.pattern = NULL};

        if (zone == NULL || (t->type != DNS_TYPE_ANY && t->type != q->type)) {
            continue;
        }
        v.name = dns_name_print(&q->name, name);
        v.zone = dns_name_print(zone, zone_text);
        v.type = dns_type_word(q->type, word);
        if (template_matches(t, &v)) {
            return template_write(t, &v, q, w, ret_target);
        }
        if (!dns_falls_through(&t->fallthrough, &q->name)) {
            w->rcode = DNS_SERVER_FAILURE;
            return DNS_RESULT_DONE;
        }
    }
    return DNS_RESULT_NEXT;
}
