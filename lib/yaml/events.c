#include "yaml/events.h"

#include <stdbool.h>
#include <string.h>

#include "base/error.h"

enum { DIRECTIVES_MAX = 32, TAG_PREFIX_MAX = 256 };

int yaml_events_fail(struct kvs_error *error, int code, size_t line, const char *text)
{
    if (line > 0) {
        return error_set(error, code, "yaml: line %zu: %s", line, text);
    }
    return error_set(error, code, "yaml: %s", text);
}

/* libyaml compares each directive with all others, and copies a prefix into each tag that uses it.
 * Errors of syntax are left to the parser. KVS_E_NOMEM. */
static int events_check_directives(struct yaml_events *e, struct kvs_view text)
{
    yaml_parser_t scanner;
    yaml_token_t token;
    bool goes_on = true;
    unsigned n = 0;
    int err;

    if (text.len == 0 || memchr(text.data, '%', text.len) == NULL) {
        return 0;
    }
    if (!yaml_parser_initialize(&scanner)) {
        return KVS_E_NOMEM;
    }
    yaml_parser_set_input_string(&scanner, text.data, text.len);
    while (goes_on && e->refusal == NULL && yaml_parser_scan(&scanner, &token)) {
        bool is_tag = token.type == YAML_TAG_DIRECTIVE_TOKEN;

        if (is_tag && ++n > DIRECTIVES_MAX) {
            e->refusal = "too many directives";
        } else if (is_tag && strlen((char *)token.data.tag_directive.prefix) > TAG_PREFIX_MAX) {
            e->refusal = "the prefix of a %TAG directive is too long";
        }
        goes_on = is_tag || token.type == YAML_STREAM_START_TOKEN ||
                  token.type == YAML_VERSION_DIRECTIVE_TOKEN;
        yaml_token_delete(&token);
    }
    err = scanner.error == YAML_MEMORY_ERROR ? KVS_E_NOMEM : 0;
    yaml_parser_delete(&scanner);
    return err;
}

int yaml_events_init(struct yaml_events *e, struct kvs_view text)
{
    e->refusal = NULL;
    if (events_check_directives(e, text) != 0 || !yaml_parser_initialize(&e->parser)) {
        return KVS_E_NOMEM;
    }
    yaml_parser_set_input_string(&e->parser, text.data, text.len);
    return 0;
}

void yaml_events_fini(struct yaml_events *e)
{
    yaml_parser_delete(&e->parser);
}

/* Lines are counted as Go's port of the parser does. */
static int events_fail_parser(const yaml_parser_t *p, struct kvs_error *error)
{
    size_t line = p->problem_mark.line;

    if (p->error == YAML_MEMORY_ERROR) {
        return KVS_E_NOMEM;
    }
    if (line != 0) {
        line += p->error == YAML_SCANNER_ERROR ? 1 : 0;
    } else {
        line = p->context_mark.line;
    }
    return yaml_events_fail(error, KVS_E_MALFORMED, line,
                            p->problem != NULL ? p->problem
                                               : "unknown problem parsing YAML content");
}

int yaml_events_next(struct yaml_events *e, yaml_event_t *ret_event, struct kvs_error *error)
{
    if (e->refusal != NULL) {
        return yaml_events_fail(error, KVS_E_MALFORMED, 0, e->refusal);
    }
    return yaml_parser_parse(&e->parser, ret_event) ? 0 : events_fail_parser(&e->parser, error);
}
