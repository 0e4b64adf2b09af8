#include "yaml/lines.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "yaml/events.h"

enum { DEPTH_MAX = 200 };

struct level {
    uint64_t path;
    uint64_t child; /* the path of the latest key or item */
    size_t n;       /* keys and values, or items */
    bool is_map;
};

static uint64_t path_extend(uint64_t path, const char *text)
{
    for (; *text != '\0'; text++) {
        path = (path ^ (uint8_t)*text) * UINT64_C(0x100000001b3);
    }
    return path;
}

/* `event` begins a key or a value within `in`. */
static int
lines_add(struct yaml_lines *l, struct level *in, bool is_root, const yaml_event_t *event)
{
    size_t n = in->n++;
    char index[24];

    if (in->is_map && (n % 2 == 1 || event->type != YAML_SCALAR_EVENT)) {
        return 0;
    }
    if (in->is_map) {
        in->child = path_extend(path_extend(in->path, "."), (const char *)event->data.scalar.value);
    } else if (!is_root) {
        (void)snprintf(index, sizeof index, "[%zu]", n);
        in->child = path_extend(in->path, index);
    }
    return map_put(&l->by_path, in->child, (void *)(uintptr_t)(event->start_mark.line + 1));
}

/* False at an alias without an anchor, which libyaml's parser does not notice. */
static bool lines_track_anchor(struct yaml_lines *l, const yaml_event_t *event)
{
    const char *name = (const char *)event->data.alias.anchor; /* the first member of every node */
    uint64_t id = name != NULL ? path_extend(path_extend(0, "&"), name) : 0;

    if (event->type == YAML_ALIAS_EVENT && map_get(&l->by_path, id) == NULL) {
        l->error_line = event->start_mark.line + 1;
        return false;
    }
    return name == NULL || map_put(&l->by_path, id, l) == 0;
}

static size_t error_line(const yaml_parser_t *p, struct kvs_view text)
{
    size_t line = 1;

    if (p->error == YAML_READER_ERROR) {
        for (size_t i = 0; i < p->problem_offset && i < text.len; i++) {
            line += ((const char *)text.data)[i] == '\n';
        }
        return line;
    }
    /* A missing colon or quote is noticed only on a later line. */
    if (p->error == YAML_SCANNER_ERROR && p->context != NULL &&
        (strstr(p->context, "simple key") != NULL || strstr(p->context, "quoted") != NULL)) {
        return p->context_mark.line + 1;
    }
    return p->problem_mark.line + 1;
}

void yaml_lines_read(struct yaml_lines *l, struct kvs_view text)
{
    struct level levels[DEPTH_MAX + 1] = {0};
    struct yaml_events events;
    yaml_event_t event;
    size_t depth = 0;
    bool goes_on = true;
    int err = 0;

    map_init(&l->by_path);
    l->error_line = 0;
    if (yaml_events_init(&events, text) != 0) {
        return;
    }
    while (goes_on && depth < DEPTH_MAX && (err = yaml_events_next(&events, &event, NULL)) == 0) {
        bool is_map = event.type == YAML_MAPPING_START_EVENT;
        bool opens = is_map || event.type == YAML_SEQUENCE_START_EVENT;

        /* Directives of the next document may follow "...". */
        goes_on = event.type != YAML_STREAM_END_EVENT &&
                  (event.type != YAML_DOCUMENT_END_EVENT || event.data.document_end.implicit);
        if (opens || event.type == YAML_SCALAR_EVENT || event.type == YAML_ALIAS_EVENT) {
            goes_on = lines_add(l, &levels[depth], depth == 0, &event) == 0 &&
                      lines_track_anchor(l, &event);
        }
        if (opens) {
            levels[depth + 1] = (struct level){levels[depth].child, .is_map = is_map};
            depth++;
        }
        depth -= event.type == YAML_MAPPING_END_EVENT || event.type == YAML_SEQUENCE_END_EVENT;
        yaml_event_delete(&event);
    }
    if (err == KVS_E_MALFORMED) {
        l->error_line = error_line(&events.parser, text);
    }
    yaml_events_fini(&events);
}

void yaml_lines_fini(struct yaml_lines *l)
{
    map_fini(&l->by_path);
}

size_t yaml_lines_find(const struct yaml_lines *l, const char *path)
{
    return (uintptr_t)map_get(&l->by_path, path_extend(0, path));
}
