#include "nft_model.h"

#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/view.h"
#include "kube/object/text/ip.h"

enum { NAME_MAX_LEN = 256, RULE_MAX_LEN = 512, THINGS_MAX = 4096, DEPTH_MAX = 8 };

/* A chain, a set, an element (of the set `of`), or a rule (of the chain `of`), in order. */
enum thing_kind { THING_CHAIN, THING_SET, THING_ELEMENT, THING_RULE };

struct thing {
    enum thing_kind kind;
    char of[NAME_MAX_LEN];
    char text[RULE_MAX_LEN];
    char verdict[NAME_MAX_LEN]; /* of an element of a map */
};

struct nft_model {
    struct thing things[THINGS_MAX];
    unsigned n;
};

struct nft_model *nft_model_new(void)
{
    struct nft_model *m = calloc(1, sizeof *m);

    assert_non_null(m);
    return m;
}

void nft_model_free(struct nft_model *m)
{
    free(m);
}

unsigned nft_model_count(const struct nft_model *m)
{
    return m->n;
}

/* --- scripts ---------------------------------------------------------------------------------- */

static int
model_find(const struct nft_model *m, enum thing_kind kind, const char *of, const char *text)
{
    for (unsigned i = 0; i < m->n; i++) {
        if (m->things[i].kind == kind && strcmp(m->things[i].of, of) == 0 &&
            strcmp(m->things[i].text, text) == 0) {
            return (int)i;
        }
    }
    return -1;
}

static void model_remove(struct nft_model *m, int at)
{
    assert_true(at >= 0);
    m->n--;
    memmove(&m->things[at], &m->things[at + 1], (m->n - (unsigned)at) * sizeof m->things[0]);
}

static struct thing *
model_add(struct nft_model *m, enum thing_kind kind, const char *of, const char *text)
{
    struct thing *t = &m->things[m->n++];

    assert_true(m->n < THINGS_MAX);
    *t = (struct thing){.kind = kind};
    (void)snprintf(t->of, sizeof t->of, "%s", of);
    (void)snprintf(t->text, sizeof t->text, "%s", text);
    return t;
}

static void model_flush(struct nft_model *m, const char *of)
{
    for (unsigned i = m->n; i > 0; i--) {
        if (strcmp(m->things[i - 1].of, of) == 0) {
            model_remove(m, (int)i - 1);
        }
    }
}

/* The word ends where the name does. */
static bool says_word(const char *text, const char *word)
{
    const char *at = text;
    size_t len = strlen(word);

    while ((at = strstr(at, word)) != NULL) {
        if ((at == text || strchr(" @", at[-1]) != NULL) && strchr(" ,", at[len]) != NULL) {
            return true;
        }
        at += len;
    }
    return false;
}

/* The kernel keeps what rules and maps point to. */
static void model_assert_unused(const struct nft_model *m, const char *name)
{
    for (unsigned i = 0; i < m->n; i++) {
        const struct thing *t = &m->things[i];

        assert_false(strcmp(t->of, name) != 0 &&
                     (says_word(t->text, name) || says_word(t->verdict, name)));
    }
}

/* What a rule or verdict points to has to be there. */
static void model_assert_target(const struct nft_model *m, const char *text)
{
    static const char *const words[] = {"jump ", "goto ", "@"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        const char *at = strstr(text, words[i]);
        char name[NAME_MAX_LEN];

        if (at != NULL) {
            at += strlen(words[i]);
            (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at, " "), at);
            if (model_find(m, words[i][0] == '@' ? THING_SET : THING_CHAIN, "", name) < 0) {
                fail_msg("there is no \"%s\"", name);
            }
        }
    }
}

static void model_elements(struct nft_model *m, bool adds, const char *set, char *list)
{
    char *item;

    assert_true(model_find(m, THING_SET, "", set) >= 0);
    assert_true(list[0] == '{' && list[strlen(list) - 1] == '}');
    list[strlen(list) - 2] = '\0';
    for (list += 2; (item = strsep(&list, ",")) != NULL;) {
        char *verdict = strstr(item, " : ");

        item += *item == ' ';
        if (verdict != NULL) {
            *verdict = '\0';
            verdict += 3;
        }
        if (adds) {
            struct thing *t;

            assert_int_equal(model_find(m, THING_ELEMENT, set, item), -1);
            t = model_add(m, THING_ELEMENT, set, item);
            if (verdict != NULL) {
                model_assert_target(m, verdict);
                (void)snprintf(t->verdict, sizeof t->verdict, "%s", verdict);
            }
        } else {
            model_remove(m, model_find(m, THING_ELEMENT, set, item));
        }
    }
}

/* "add rule ip network-policy NAME REST" */
static void model_command(struct nft_model *m, char *line)
{
    char *rest = line;
    const char *verb = strsep(&rest, " ");
    const char *what = strsep(&rest, " ");
    const char *name;
    bool adds = strcmp(verb, "add") == 0;

    assert_string_equal(strsep(&rest, " "), "ip");
    assert_string_equal(strsep(&rest, " "), "network-policy");
    if (strcmp(what, "table") == 0) {
        m->n = adds ? m->n : 0;
        return;
    }
    name = strsep(&rest, " ");
    if (strcmp(what, "element") == 0) {
        model_elements(m, adds, name, rest);
    } else if (strcmp(what, "rule") == 0) {
        assert_true(model_find(m, THING_CHAIN, "", name) >= 0);
        model_assert_target(m, rest);
        (void)model_add(m, THING_RULE, name, rest);
    } else if (strcmp(verb, "flush") == 0) {
        assert_true(model_find(m, THING_CHAIN, "", name) >= 0);
        model_flush(m, name);
    } else if (adds) {
        enum thing_kind kind = strcmp(what, "chain") == 0 ? THING_CHAIN : THING_SET;

        assert_int_equal(model_find(m, kind, "", name), -1);
        (void)model_add(m, kind, "", name);
    } else {
        model_flush(m, name);
        model_remove(m,
                     model_find(m, strcmp(what, "chain") == 0 ? THING_CHAIN : THING_SET, "", name));
        model_assert_unused(m, name);
    }
}

void nft_model_run(struct nft_model *m, const char *script)
{
    char *copy = strdup(script);
    char *rest = copy;
    char *line;

    assert_non_null(copy);
    while ((line = strsep(&rest, "\n")) != NULL) {
        if (*line != '\0') {
            model_command(m, line);
        }
    }
    free(copy);
}

/* --- packets ---------------------------------------------------------------------------------- */

static bool range_has(const char *range, const char *ip)
{
    struct kube_ip address;
    struct kube_ip_range all;

    assert_true(kube_ip_parse(view_str(ip), &address));
    if (strchr(range, '/') == NULL) {
        return strcmp(range, ip) == 0;
    }
    assert_true(kube_ip_range_parse(view_str(range), &all));
    return kube_ip_range_has(&all, &address);
}

static const struct thing *set_find(const struct nft_model *m, const char *set, const char *key)
{
    for (unsigned i = 0; i < m->n; i++) {
        const struct thing *t = &m->things[i];

        if (t->kind == THING_ELEMENT && strcmp(t->of, set) == 0 &&
            (strchr(t->text, '/') != NULL ? range_has(t->text, key) : strcmp(t->text, key) == 0)) {
            return t;
        }
    }
    return NULL;
}

/* "@set", "10.0.0.0/8", "{10.0.0.0/8,192.168.0.0/16}" */
static bool model_matches(const struct nft_model *m, const char *value, const char *key)
{
    if (value[0] == '{') {
        char range[64];

        for (int len = 0; sscanf(value + 1, "%63[^,}]%n", range, &len) == 1; value += len + 1) {
            if (range_has(range, key)) {
                return true;
            }
        }
        return false;
    }
    return value[0] == '@' ? set_find(m, value + 1, key) != NULL : range_has(value, key);
}

static char chain_verdict(const struct nft_model *m,
                          const char *chain,
                          const struct nft_packet *p,
                          unsigned depth);

/* 'a'ccept, 'd'rop, 'r'eturn (a goto's end), or 0: on with the next rule. */
static char
verdict_of(const struct nft_model *m, const char *text, const struct nft_packet *p, unsigned depth)
{
    char verdict;

    if (strcmp(text, "accept") == 0 || strcmp(text, "drop") == 0) {
        return text[0];
    }
    assert_true(strncmp(text, "jump ", 5) == 0 || strncmp(text, "goto ", 5) == 0);
    verdict = chain_verdict(m, text + 5, p, depth + 1);
    return verdict != 0 ? verdict : text[0] == 'g' ? 'r' : 0;
}

/* Takes one match from the rule. False: the packet is another. */
static bool rule_match(const struct nft_model *m, char **rest, const struct nft_packet *p)
{
    const char *word = strsep(rest, " ");
    const char *what = strsep(rest, " ");
    const char *value = strsep(rest, " ");
    unsigned first;
    unsigned last;

    if (strcmp(word, "ct") == 0) {
        return strcmp(value, "established") == 0 || strcmp(value, "reply") == 0 ? p->is_reply
                                                                                : false;
    }
    if (strcmp(word, "meta") == 0) {
        return strcmp(value, p->protocol) == 0;
    }
    if (strcmp(what, "dport") == 0) {
        int n = sscanf(value, "%u-%u", &first, &last);

        assert_true(n > 0);
        return strcmp(word, p->protocol) == 0 && p->port >= first &&
               p->port <= (n == 2 ? last : first);
    }
    assert_string_equal(word, "ip");
    word = strcmp(what, "saddr") == 0 ? p->from : p->to;
    if (strcmp(value, ".") == 0) { /* ip daddr . tcp dport @set */
        char key[64];

        (void)snprintf(key, sizeof key, "%s . %u", p->to, p->port);
        value = strsep(rest, " ");
        assert_string_equal(strsep(rest, " "), "dport");
        return strcmp(value, p->protocol) == 0 && model_matches(m, strsep(rest, " "), key);
    }
    return strcmp(value, "!=") == 0 ? !model_matches(m, strsep(rest, " "), word)
                                    : model_matches(m, value, word);
}

static char rule_verdict(const struct nft_model *m,
                         const char *rule,
                         const struct nft_packet *p,
                         unsigned depth)
{
    char copy[RULE_MAX_LEN];
    char *rest = copy;

    (void)snprintf(copy, sizeof copy, "%s", rule);
    while (strchr(rest, ' ') != NULL && strncmp(rest, "jump ", 5) != 0) {
        const char *vmap = strstr(rest, "addr vmap @");

        if (vmap != NULL) {
            const struct thing *t = set_find(m, vmap + 11, vmap[-1] == 's' ? p->from : p->to);

            return t == NULL ? 0 : verdict_of(m, t->verdict, p, depth);
        }
        if (!rule_match(m, &rest, p)) {
            return 0;
        }
    }
    return verdict_of(m, rest, p, depth);
}

static char chain_verdict(const struct nft_model *m,
                          const char *chain,
                          const struct nft_packet *p,
                          unsigned depth)
{
    char verdict = 0;

    assert_true(depth < DEPTH_MAX);
    for (unsigned i = 0; i < m->n && verdict == 0; i++) {
        if (m->things[i].kind == THING_RULE && strcmp(m->things[i].of, chain) == 0) {
            verdict = rule_verdict(m, m->things[i].text, p, depth);
        }
    }
    return verdict == 'r' ? 0 : verdict;
}

bool nft_model_passes(const struct nft_model *m, const struct nft_packet *packet)
{
    return chain_verdict(m, "egress", packet, 0) != 'd' &&
           chain_verdict(m, "ingress", packet, 0) != 'd';
}
