/* Patterns are Go's, and so is their meaning; lib/regex limits what a match may cost. */
#include "cel/pattern.h"

#include "cel/library.h"
#include "cel/pattern_int.h"
#include "kvstore/err.h"

int pattern_keep(struct known_pattern **list,
                 struct arena *arena,
                 struct kvs_view text,
                 struct buf *why)
{
    struct known_pattern *known = arena_alloc(arena, sizeof *known);
    int err;

    if (known == NULL) {
        return KVS_E_NOMEM;
    }
    err = regex_new(text, &known->regex, why);
    if (err != 0) {
        return err;
    }
    known->text = text.data;
    known->next = *list;
    *list = known;
    return 0;
}

void patterns_free(struct known_pattern *list)
{
    for (; list != NULL; list = list->next) {
        regex_free(list->regex);
    }
}

bool cel_pattern_open(struct cel_run *run,
                      struct kvs_view text,
                      struct cel_pattern *ret_pattern,
                      struct cel_value *ret_error)
{
    BUF(why);
    int err;

    *ret_pattern = (struct cel_pattern){0};
    for (const struct known_pattern *k = run->patterns; k != NULL; k = k->next) {
        if (k->text == text.data) {
            ret_pattern->regex = k->regex;
            return true;
        }
    }
    err = regex_new(text, &ret_pattern->own, &why);
    if (err != 0) {
        *ret_error = err == KVS_E_NOMEM ? cel_no_memory(run)
                                        : cel_fail(run, "%.*s", (int)why.len, (char *)why.data);
    }
    ret_pattern->regex = ret_pattern->own;
    return err == 0;
}

void cel_pattern_close(struct cel_pattern *pattern)
{
    regex_free(pattern->own);
}

bool cel_pattern_find(struct cel_run *run,
                      const struct cel_pattern *pattern,
                      struct kvs_view text,
                      size_t from,
                      bool *ret_found,
                      struct regex_span *ret_span,
                      struct cel_value *ret_error)
{
    int err = regex_find(pattern->regex, text, from, &run->regex_steps, ret_found, ret_span);

    if (err != 0) {
        *ret_error = err == KVS_E_NOMEM
                         ? cel_no_memory(run)
                         : cel_stop(run, "operation cancelled: a pattern takes too much work");
    }
    return err == 0;
}

static CEL_FUNCTION(matches)
{
    struct cel_pattern pattern;
    struct cel_value error;
    bool is_found = false;
    bool is_done;

    if (!cel_pattern_open(run, args[1].u.text, &pattern, &error)) {
        return error;
    }
    is_done = cel_pattern_find(run, &pattern, args[0].u.text, 0, &is_found, NULL, &error);
    cel_pattern_close(&pattern);
    return is_done ? cel_bool(is_found) : error;
}

static CEL_COST(match)
{
    return cel_cost_part(1 + cel_size(&args[0]), 0.1) * cel_cost_part(cel_size(&args[1]), 0.25);
}

static CEL_COST_AHEAD(match_ahead)
{
    struct cel_range one = {1, 1};

    return cel_range_multiply(cel_range_part(cel_range_add(args[0].size, one), 0.1),
                              cel_range_part(args[1].size, 0.25));
}

const struct cel_cost cel_cost_match = {match, match_ahead};

static const struct cel_function functions[] = {
    {"matches(string, string) -> bool", matches, &cel_cost_match, CEL_HAS_PATTERN},
    {"(string).matches(string) -> bool", matches, &cel_cost_match, CEL_HAS_PATTERN},
};

const struct cel_library cel_patterns = {functions, ARRAY_LEN(functions)};
