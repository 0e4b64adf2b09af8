#include "history_text.h"

#include "cluster/script/printable.h"

enum { CONTEXT = 2, LOOKAHEAD = 200 };

struct lines {
    const char **at;
    size_t n;
};

static const char *shown(yyjson_mut_val *object, const char *member)
{
    return text_printable(json_str(object, member));
}

/* A final line end counts as an empty line, so that a change in it shows. */
static struct lines lines_of(yyjson_mut_val *value)
{
    struct lines lines = {0};
    size_t most = 1;
    char *text;

    if (value == NULL) {
        return lines;
    }
    text = (char *)text_of(yyjson_mut_is_str(value) ? kube_json_str(value)
                                                    : view_trim(json_to_yaml(value), "\n"));
    for (const char *c = text; *c != '\0'; c++) {
        most += *c == '\n';
    }
    lines.at = scratch_alloc(most * sizeof *lines.at);
    while (text != NULL) {
        lines.at[lines.n++] = strsep(&text, "\n");
    }
    return lines;
}

/* Takes `n` lines off, and prints them unless `sign` is 0. */
static void take(struct lines *lines, size_t n, char sign)
{
    for (; n > 0; n--, lines->n--, lines->at++) {
        if (sign != 0 && (lines->n > 1 || sign != ' ' || **lines->at != '\0')) {
            (void)printf("      %c %s\n", sign, text_printable(*lines->at));
        }
    }
}

/* Prints the fewest lines after which both sides agree again. */
static void take_differing(struct lines *a, struct lines *b)
{
    for (size_t sum = 1; sum <= LOOKAHEAD; sum++) {
        for (size_t i = 0; i <= sum && i < a->n; i++) {
            if (sum - i < b->n && text_is(a->at[i], b->at[sum - i])) {
                take(a, i, '-');
                take(b, sum - i, '+');
                return;
            }
        }
    }
    take(a, a->n, '-');
    take(b, b->n, '+');
}

static void print_lines(struct lines a, struct lines b)
{
    for (size_t head = 0; a.n + b.n > 0; head = CONTEXT) {
        size_t same = 0;
        size_t tail;

        while (same < a.n && same < b.n && text_is(a.at[same], b.at[same])) {
            same++;
        }
        tail = same == a.n && same == b.n ? 0 : CONTEXT;
        take(&b, same, 0);
        if (same > head + tail + 1) {
            take(&a, head, ' ');
            take(&a, same - head - tail, 0);
            (void)puts("        ...");
            same = tail;
        }
        take(&a, same, ' ');
        take_differing(&a, &b);
    }
}

static bool needs_lines(yyjson_mut_val *value)
{
    return (yyjson_mut_is_ctn(value) && !kube_json_is_empty(value)) ||
           strchr(json_str(value, ""), '\n') != NULL;
}

static const char *in_one_line(yyjson_mut_val *value, bool is_hidden)
{
    return value == NULL ? "(none)" : is_hidden ? "(hidden)" : text_printable(json_text(value));
}

static void print_field(yyjson_mut_val *field)
{
    yyjson_mut_val *before = json_find(field, "before");
    yyjson_mut_val *after = json_find(field, "after");
    bool is_hidden = json_find(field, "hidden") != NULL;

    if (needs_lines(before) || needs_lines(after)) {
        (void)printf("    %s:\n", shown(field, "path"));
        print_lines(lines_of(before), lines_of(after));
    } else {
        (void)printf("    %s: %s -> %s\n", shown(field, "path"), in_one_line(before, is_hidden),
                     in_one_line(after, is_hidden));
    }
}

static const char *optional(const char *lead, yyjson_mut_val *object, const char *member)
{
    return *json_str(object, member) == '\0' ? "" : textf("%s%s", lead, shown(object, member));
}

void history_print_change(yyjson_mut_val *change)
{
    (void)printf("%s%s  %s %s%s/%s%s%s  (revision %s)%s\n", shown(change, "time"),
                 json_find(change, "late") != NULL ? " or earlier" : "", shown(change, "verb"),
                 shown(change, "resource"), optional(".", change, "group"), shown(change, "name"),
                 optional(" in ", change, "namespace"), optional(" by ", change, "manager"),
                 shown(change, "revision"), optional("\n    no details: ", change, "unreadable"));
    JSON_EACH(field, json_find(change, "fields")) {
        print_field(field);
    }
    if (json_find(change, "moreFields") != NULL) {
        (void)puts("    and more; --before and --after print both versions");
    }
}

void history_print_reach(FILE *to, yyjson_mut_val *answer)
{
    bool is_shorter = strcmp(json_str(answer, "ownedSince"), json_str(answer, "since")) > 0;

    (void)fprintf(to, "The history reaches back to %s%s.\n", shown(answer, "since"),
                  is_shorter ? optional("; for what controllers own, to ", answer, "ownedSince")
                             : "");
}

void history_print_gaps(FILE *to, yyjson_mut_val *answer)
{
    JSON_EACH(gap, json_find(answer, "gaps")) {
        (void)fprintf(to, "Changes from %s to %s may be missing: %s.\n", shown(gap, "from"),
                      shown(gap, "to"), shown(gap, "reason"));
    }
    if (json_find(answer, "error") != NULL) {
        (void)fprintf(to, "The latest changes may be missing: %s.\n", shown(answer, "error"));
    }
}
