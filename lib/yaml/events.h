/* The events of a YAML text, from libyaml, with errors as Go's reader words them. A byte-order mark
 * tells of UTF-16. Any thread. */
#ifndef YAML_EVENTS_H
#define YAML_EVENTS_H

#include <stddef.h>
#include <yaml.h>

#include "base/attr.h"
#include "kvstore/err.h"
#include "kvstore/types.h"

struct yaml_events {
    yaml_parser_t parser;
    const char *refusal; /* NULL, or which limit the text is beyond */
};

/* Borrows `text` until yaml_events_fini. KVS_E_NOMEM. */
KVS_MUST_USE int yaml_events_init(struct yaml_events *e, struct kvs_view text);
void yaml_events_fini(struct yaml_events *e);

/* The next event, the caller's to end with yaml_event_delete. KVS_E_NOMEM; KVS_E_MALFORMED with
 * "yaml: line 3: ..." in `error` (may be NULL), also if the first document has more than 32
 * directives or a tag prefix of more than 256 bytes. */
KVS_MUST_USE int
yaml_events_next(struct yaml_events *e, yaml_event_t *ret_event, struct kvs_error *error);

/* Says "yaml: line 3: TEXT" in `error` (may be NULL), without a line if that is 0. Returns `code`.
 */
int yaml_events_fail(struct kvs_error *error, int code, size_t line, const char *text);

#endif
