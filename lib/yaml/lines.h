/* The line of each value in a YAML document, for messages. Lines count from 1, and 0 means unknown:
 * after an error, below 200 levels, or for lack of memory. Any thread. */
#ifndef YAML_LINES_H
#define YAML_LINES_H

#include "base/map.h"
#include "kvstore/types.h"

struct yaml_lines {
    struct map by_path; /* by its hash */
    size_t error_line;  /* of the first syntax error, or of text that follows the document */
};

void yaml_lines_read(struct yaml_lines *l, struct kvs_view text);
void yaml_lines_fini(struct yaml_lines *l);
/* `path` is like ".spec.ports[0]", or "" for the document. A member has the line of its key. */
size_t yaml_lines_find(const struct yaml_lines *l, const char *path);

#endif
