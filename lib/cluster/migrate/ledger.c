#include "cluster/migrate/ledger.h"

#include "base/assert.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/template.h"
#include "cluster/script/printable.h"

struct ledger_entry {
    struct ledger_entry *next;
    const char *section;
    const char *verdict;
    const char *patterns;
    const char *text;
};

static struct ledger_entry *parse_entry(const char *section, const char *line)
{
    struct ledger_entry *e = scratch_alloc(sizeof *e);
    const char *space = strchr(line, ' ');
    const char *colon = strstr(line, ": ");

    kvs_assert(colon != NULL && space < colon);
    *e = (struct ledger_entry){.section = section,
                               .verdict = text_of(view_between(line, space)),
                               .patterns = text_of(view_between(space + 1, colon)),
                               .text = colon + 2};
    return e;
}

static const struct ledger_entry *parse(const char *text)
{
    struct ledger_entry *first = NULL;
    struct ledger_entry **end = &first;
    const char *section = "";

    for (const char *line; text_next_line(&text, &line);) {
        for (const char *more; *text == ' ' && text_next_line(&text, &more);) {
            line = textf("%s %s", line, more + strspn(more, " "));
        }
        if (*line == '[') {
            section = text_of(view_trim(view_str(line), "[]"));
        } else if (*line != '\0' && *line != '#') {
            *end = parse_entry(section, line);
            end = &(*end)->next;
        }
    }
    return first;
}

/* A command reads one installation, and does not reset its scratch memory. */
static const struct ledger_entry *entries_of(struct origin *origin)
{
    static const struct ledger_entry *first;

    if (first == NULL) {
        first = parse(template_text(textf("%s.ledger", origin->kind)));
    }
    return first;
}

static const struct ledger_entry *find(struct origin *origin, const char *section, const char *name)
{
    for (const struct ledger_entry *e = entries_of(origin); e != NULL; e = e->next) {
        if (text_is(e->section, section) && options_match(e->patterns, name)) {
            return text_is(e->verdict, "unknown") ? NULL : e;
        }
    }
    return NULL;
}

bool ledger_knows(struct origin *origin, const char *section, const char *name)
{
    return find(origin, section, name) != NULL;
}

void ledger_meet(struct origin *origin, const char *section, const char *name, const char *subject)
{
    const struct ledger_entry *e = find(origin, section, name);

    if (e == NULL) {
        json_set_str(origin->unknown, text_printable(name), text_printable(subject));
    } else if (text_is(e->verdict, "lost")) {
        origin_warn(origin, textf("%s. %s", text_printable(subject), e->text));
    } else if (text_is(e->verdict, "refused") && origin_is_live(origin)) {
        json_push(origin->refused,
                  textf("%s cannot be taken over. %s", text_printable(subject), e->text));
    }
}

void ledger_meet_defaults(struct origin *origin)
{
    for (const struct ledger_entry *e = entries_of(origin); e != NULL; e = e->next) {
        if (text_is(e->section, "default") && text_is(e->verdict, "lost")) {
            origin_warn(origin, e->text);
        }
    }
}

bool ledger_check(struct origin *origin)
{
    bool ok = true;

    JSON_EACH(text, origin->refused) {
        ok = fail("%s", json_str(text, ""));
    }
    JSON_EACH_KEY(name, origin->unknown) {
        if (!origin_ignores(origin, json_str(name, ""))) {
            ok = fail("%s is unknown to Keelson, so its effect would be lost; --ignore=%s accepts "
                      "that",
                      json_str(yyjson_mut_obj_iter_get_val(name), ""), json_str(name, ""));
        }
    }
    return ok;
}
