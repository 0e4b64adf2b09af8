#include "kube/node/dns/pattern.h"

#include <stdlib.h>
#include <string.h>

enum { TEXT_MAX = 1024, MATCHES_MAX = 32, EXPANDED_MAX = 2000 };

/* A pattern translated to POSIX syntax. This fails if it is too long, or has too many groups. */
struct translation {
    struct dns_pattern *p;
    unsigned n_matches; /* groups as the C library counts them */
    char text[TEXT_MAX];
    size_t len;
};

static bool add_text(struct translation *t, const char *text, size_t len)
{
    if (t->len + len >= sizeof t->text) {
        return false;
    }
    memcpy(t->text + t->len, text, len);
    t->len += len;
    t->text[t->len] = '\0';
    return true;
}

/* Translates the opening of a group. Returns the bytes consumed, 0 if it is unsupported. */
static size_t add_group(struct translation *t, const char *at)
{
    struct dns_pattern *p = t->p;
    bool is_named = strncmp(at, "(?P<", 4) == 0 || strncmp(at, "(?<", 3) == 0;
    const char *name = is_named ? strchr(at, '<') + 1 : at;
    size_t len = is_named ? strcspn(name, ">") : 0;

    if (++t->n_matches >= MATCHES_MAX || !add_text(t, "(", 1)) {
        return 0;
    }
    if (strncmp(at, "(?:", 3) == 0) {
        return 3;
    }
    if (p->n_groups == DNS_GROUPS_MAX || len >= DNS_GROUP_NAME_MAX || (!is_named && at[1] == '?') ||
        (is_named && name[len] != '>')) {
        return 0;
    }
    memcpy(p->groups[p->n_groups].name, name, len);
    p->groups[p->n_groups].name[len] = '\0';
    p->groups[p->n_groups++].at = t->n_matches;
    return is_named ? (size_t)(name - at) + len + 1 : 1;
}

static bool translate(struct translation *t, const char *at)
{
    bool in_set = false;

    while (*at != '\0') {
        size_t n = 1;
        bool ok;

        if (*at == '\\' && at[1] == 'd') {
            ok = add_text(t, in_set ? "0-9" : "[0-9]", in_set ? 3 : 5);
            n = 2;
        } else if (*at == '\\' && at[1] != '\0') {
            /* In a POSIX bracket expression, a backslash is literal. */
            ok = in_set ? add_text(t, at + 1, 1) : add_text(t, at, 2);
            n = 2;
        } else if (*at == '(' && !in_set) {
            n = add_group(t, at);
            ok = n > 0;
        } else {
            in_set = *at == '[' || (in_set && *at != ']');
            ok = add_text(t, at, 1);
        }
        if (!ok) {
            return false;
        }
        at += n;
    }
    return true;
}

/* Returns the last byte of the POSIX bracket expression at `at`, or of the text if it has no end.
 */
static const char *end_of_set(const char *at)
{
    at += at[1] == '^';
    at += at[1] == ']';
    while (at[1] != '\0' && *++at != ']') {
        if (*at == '[' && at[1] != '\0' && strchr(":.=", at[1]) != NULL) {
            const char *end = strstr(at + 2, (char[]){at[1], ']', '\0'});

            at = end != NULL ? end + 1 : at;
        }
    }
    return at;
}

/* How often the C library copies the operand of the operator `+` or `{n,m}` at `at`. */
static size_t count_copies(const char *at)
{
    char *end;
    unsigned long n;

    if (*at == '+') {
        return 1;
    }
    n = strtoul(at + 1, &end, 10);
    if (*end == ',' && end[1] != '}') {
        n = strtoul(end + 1, NULL, 10);
    }
    return n < EXPANDED_MAX ? n : EXPANDED_MAX;
}

/* The C library writes out repetitions, so nested ones take exponential time and memory. */
static bool is_small_when_expanded(const char *at)
{
    size_t group_starts[TEXT_MAX];
    size_t depth = 0;
    size_t size = 0;
    size_t operand_start = 0;

    for (; *at != '\0' && size <= EXPANDED_MAX; at++, size++) {
        if (*at == '+' || *at == '{') {
            size += (size - operand_start) * count_copies(at);
            at = *at == '{' && strchr(at, '}') != NULL ? strchr(at, '}') : at;
        } else if (*at == '(') {
            group_starts[depth++] = size;
        } else if (*at == ')' && depth > 0) {
            operand_start = group_starts[--depth];
        } else if (*at != '*' && *at != '?') {
            operand_start = size;
            at = *at == '[' ? end_of_set(at) : at + (*at == '\\' && at[1] != '\0');
        }
    }
    return size <= EXPANDED_MAX;
}

int dns_pattern_init(struct dns_pattern *p, const char *text)
{
    struct translation t = {.p = p};

    *p = (struct dns_pattern){.n_groups = 1};
    if (!translate(&t, text)) {
        return KVS_E_INVALID;
    }
    if (!is_small_when_expanded(t.text)) {
        return KVS_E_TOO_LONG;
    }
    return regcomp(&p->regex, t.text, REG_EXTENDED | REG_ICASE) == 0 ? 0 : KVS_E_INVALID;
}

void dns_pattern_fini(struct dns_pattern *p)
{
    regfree(&p->regex);
}

bool dns_pattern_match(const struct dns_pattern *p,
                       const char *text,
                       struct kvs_view ret_groups[DNS_GROUPS_MAX])
{
    regmatch_t found[MATCHES_MAX];

    if (regexec(&p->regex, text, MATCHES_MAX, found, 0) != 0) {
        return false;
    }
    for (unsigned i = 0; i < DNS_GROUPS_MAX; i++) {
        const regmatch_t *m = &found[p->groups[i].at];

        ret_groups[i] = i < p->n_groups && m->rm_so >= 0
                            ? view_make(text + m->rm_so, (size_t)(m->rm_eo - m->rm_so))
                            : view_make("", 0);
    }
    return true;
}
