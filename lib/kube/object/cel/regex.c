/* The substrings that a pattern matches: 'abc 123'.find('[0-9]+'). */
#include "base/utf8.h"
#include "base/view.h"
#include "cel/collection.h"
#include "cel/pattern.h"
#include "kube/object/cel/library_int.h"

/* Up to `max` successive matches. An empty match directly after another match does not count.
 * False: the run has ended, with the error in `ret_list`. */
static bool collect(struct cel_run *run,
                    const struct cel_pattern *pattern,
                    struct kvs_view text,
                    int64_t max,
                    struct cel_value *ret_list)
{
    struct cel_value list = cel_list();
    struct cel_value item;
    struct regex_span span = {0, 0};
    size_t last_end = SIZE_MAX;
    size_t from = 0;
    bool is_found = true;

    while (max != 0 && from <= text.len) {
        if (!cel_pattern_find(run, pattern, text, from, &is_found, &span, ret_list)) {
            return false;
        }
        if (!is_found) {
            break;
        }
        if (span.end > span.begin || span.begin != last_end) {
            item =
                cel_string(view_make((const char *)text.data + span.begin, span.end - span.begin));
            if (!cel_list_add(run, &list, &item)) {
                *ret_list = cel_no_memory(run);
                return false;
            }
            max--;
        }
        last_end = span.end;
        from = span.end > span.begin ? span.end
               : span.end < text.len ? utf8_offset(text, span.end, 1)
                                     : text.len + 1;
    }
    *ret_list = list;
    return true;
}

static struct cel_value
find_all_up_to(struct cel_run *run, const struct cel_value *args, int64_t max)
{
    struct cel_pattern pattern;
    struct cel_value list;

    if (!cel_pattern_open(run, args[1].u.text, &pattern, &list)) {
        return list;
    }
    (void)collect(run, &pattern, args[0].u.text, max, &list); /* on failure, `list` is the error */
    cel_pattern_close(&pattern);
    return list;
}

static CEL_FUNCTION(find_all)
{
    return find_all_up_to(run, args, n > 2 ? args[2].u.integer : -1);
}

static CEL_FUNCTION(find)
{
    struct cel_value list = find_all_up_to(run, args, 1);

    if (cel_is_error(&list)) {
        return list;
    }
    return cel_size(&list) == 0 ? cel_string(VIEW_LITERAL("")) : cel_list_at(run, &list, 0);
}

static const struct cel_function functions[] = {
    {"(string).find(string) -> string", find, NULL, CEL_HAS_PATTERN},
    {"(string).findAll(string) -> list(string)", find_all, NULL, CEL_HAS_PATTERN},
    {"(string).findAll(string, int) -> list(string)", find_all, NULL, CEL_HAS_PATTERN},
};

const struct cel_library kube_cel_regex = {functions, ARRAY_LEN(functions)};
