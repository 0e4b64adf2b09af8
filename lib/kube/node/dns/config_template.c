/* The plugin `template`. */
#include <string.h>

#include "kube/node/dns/config_int.h"

static int
template_match(struct config_reader *r, const struct corefile_line *line, struct dns_template *t)
{
    int err = config_count(r, line, 1, SIZE_MAX - 1);

    for (size_t i = 1; i < line->n_words && err == 0; i++) {
        struct dns_template_match *matches =
            config_add(r, t->matches, &t->n_matches, sizeof *matches);

        t->matches = matches;
        err = config_pattern(r, &line->words[i], &matches[t->n_matches - 1].pattern);
    }
    return err;
}

static int template_record(struct config_reader *r,
                           const struct corefile_line *line,
                           enum dns_section section,
                           struct dns_template *t)
{
    int err = config_count(r, line, 1, SIZE_MAX - 1);

    for (size_t i = 1; i < line->n_words && err == 0; i++) {
        struct dns_template_record *records =
            config_add(r, t->records, &t->n_records, sizeof *records);
        struct kvs_view value;

        records[t->n_records - 1] = (struct dns_template_record){section, line->words[i].text};
        t->records = records;
        if (!dns_template_check(line->words[i].text, &value)) {
            err = corefile_fail(r->error, &line->words[i], "unknown value in a template: '%.*s'",
                                (int)value.len, (const char *)value.data);
        }
    }
    return err;
}

static int
template_rcode(struct config_reader *r, const struct corefile_line *line, struct dns_template *t)
{
    char text[DNS_WORD_MAX];
    int err = config_count(r, line, 1, 1);

    for (unsigned rcode = 0; rcode <= DNS_REFUSED && err == 0; rcode++) {
        if (strcmp(dns_rcode_word(rcode, text), line->words[1].text) == 0) {
            t->rcode = rcode;
            return 0;
        }
    }
    return err != 0 ? err
                    : corefile_fail(r->error, &line->words[1], "unknown rcode '%s'",
                                    line->words[1].text);
}

static int template_line(struct config_reader *r,
                         const struct corefile_plugin *p,
                         const struct corefile_line *line,
                         struct dns_template *t)
{
    if (config_is(line, "match")) {
        return template_match(r, line, t);
    }
    if (config_is(line, "answer")) {
        return template_record(r, line, DNS_ANSWER, t);
    }
    if (config_is(line, "authority")) {
        return template_record(r, line, DNS_AUTHORITY, t);
    }
    if (config_is(line, "additional")) {
        return template_record(r, line, DNS_ADDITIONAL, t);
    }
    if (config_is(line, "rcode")) {
        return template_rcode(r, line, t);
    }
    return config_is(line, "fallthrough") ? config_fallthrough(r, line, &t->fallthrough)
                                          : config_unknown(r, p, line);
}

/* "template CLASS TYPE [ZONE...]" */
int config_template(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct dns_template t = {.zones = b->zones};
    struct dns_template *all;
    int err = config_count(r, &p->head, 2, SIZE_MAX - 1);

    if (err != 0) {
        return err;
    }
    if (strcmp(p->head.words[1].text, "IN") != 0 && strcmp(p->head.words[1].text, "ANY") != 0) {
        return corefile_fail(r->error, &p->head.words[1], "the class must be IN or ANY, not '%s'",
                             p->head.words[1].text);
    }
    t.type = dns_type_parse(view_str(p->head.words[2].text));
    if (t.type == 0) {
        return corefile_fail(r->error, &p->head.words[2], "unknown type '%s'",
                             p->head.words[2].text);
    }
    if (p->head.n_words > 3) {
        err = config_zones(r, p->head.words + 3, p->head.n_words - 3, &t.zones);
    }
    if (err != 0) {
        return err;
    }
    all = config_add(r, b->templates, &b->n_templates, sizeof *all);
    b->templates = all;
    all[b->n_templates - 1] = t;
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        err = template_line(r, p, &p->lines[i], &all[b->n_templates - 1]);
    }
    return err;
}
