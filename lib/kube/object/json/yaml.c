#include "kube/object/json/yaml.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/tree.h"
#include "kube/object/json/yaml_int.h"
#include "kube/object/json/yaml_spelled.h"
#include "yaml/events.h"

enum { DEPTH_MAX = KUBE_JSON_DEPTH_MAX, ANCHORS_MAX = 10000, DUPLICATES_BYTES_MAX = 64 * 1024 };

/* A list or map that is being read. */
struct yaml_level {
    yyjson_mut_val *container;
    yyjson_mut_val *key;    /* of a map: the value comes next */
    yyjson_mut_val *merges; /* of a map: what "<<" named, a list of its own; NULL: none */
    struct kvs_view anchor; /* its own; empty: none */
    size_t key_line;
    bool key_is_merge;
    size_t *lines; /* of each key in `container`, in their order */
    size_t n_lines;
};

/* Anchors of one name: the last one before an alias counts. */
struct yaml_anchor {
    struct kvs_view name;
    yyjson_mut_val *value;
};

struct yaml_reader {
    struct yaml_events events;
    yyjson_mut_doc *doc;
    struct arena arena;
    unsigned depth_max;
    unsigned depth;
    bool keeps_spelling;
    struct yaml_level levels[DEPTH_MAX];
    struct map anchors; /* struct yaml_anchor, by a hash of the name */
    size_t n_values;
    size_t copies;
    size_t copied_bytes;
    yyjson_mut_val *root;
    struct buf *duplicates;
    struct kvs_error *error;
};

static int yaml_fail(struct yaml_reader *r, int code, size_t line, const char *text)
{
    return yaml_events_fail(r->error, code, line, text);
}

/* ---- values into their places ---- */

/* NULL: there is none, and `ret_id` is free for it. The seed differs from run to run, so that
 * nobody can choose names that collide. */
static struct yaml_anchor *
yaml_find_anchor(const struct yaml_reader *r, struct kvs_view name, uint64_t *ret_id)
{
    struct yaml_anchor *anchor;

    *ret_id = checksum64(name.data, name.len, (uintptr_t)r);
    while ((anchor = map_get(&r->anchors, *ret_id)) != NULL && !view_equal(anchor->name, name)) {
        ++*ret_id;
    }
    return anchor;
}

static int yaml_keep_anchor(struct yaml_reader *r, struct kvs_view name, yyjson_mut_val *value)
{
    struct yaml_anchor *anchor;
    uint64_t id;

    if (name.len == 0) {
        return 0;
    }
    anchor = yaml_find_anchor(r, name, &id);
    if (anchor == NULL && r->anchors.count == ANCHORS_MAX) {
        return yaml_fail(r, KVS_E_TOO_LONG, 0, "too many anchors");
    }
    anchor = anchor != NULL ? anchor : arena_alloc(&r->arena, sizeof *anchor);
    if (anchor == NULL) {
        return KVS_E_NOMEM;
    }
    *anchor = (struct yaml_anchor){name, value};
    return map_put(&r->anchors, id, anchor);
}

static int yaml_bad_merge(struct yaml_reader *r)
{
    return yaml_fail(r, KVS_E_MALFORMED, 0,
                     "map merge requires map or sequence of maps as the value");
}

/* "<<": a map or several; what they have counts if the map itself has no such key. */
static int yaml_put_merge(struct yaml_reader *r, struct yaml_level *level, yyjson_mut_val *value)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(value);
    yyjson_mut_val *item;

    if (level->merges == NULL) {
        level->merges = yyjson_mut_arr(r->doc);
    }
    if (level->merges == NULL) {
        return KVS_E_NOMEM;
    }
    if (yyjson_mut_is_obj(value)) {
        return yyjson_mut_arr_append(level->merges, value) ? 0 : KVS_E_NOMEM;
    }
    if (!yyjson_mut_is_arr(value)) {
        return yaml_bad_merge(r);
    }
    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (!yyjson_mut_is_obj(item)) {
            return yaml_bad_merge(r);
        }
    }
    level->merges = value;
    return 0;
}

/* Every power of two there is room for as many again. */
static int yaml_keep_line(struct yaml_reader *r, struct yaml_level *level)
{
    if ((level->n_lines & (level->n_lines - 1)) == 0) {
        size_t room = level->n_lines == 0 ? 1 : 2 * level->n_lines;
        size_t *lines = arena_calloc(&r->arena, room, sizeof *lines);

        if (lines == NULL) {
            return KVS_E_NOMEM;
        }
        if (level->n_lines > 0) {
            memcpy(lines, level->lines, level->n_lines * sizeof *lines);
        }
        level->lines = lines;
    }
    level->lines[level->n_lines++] = level->key_line;
    return 0;
}

/* A key as JSON has it: numbers and booleans in their text. */
static int yaml_key(struct yaml_reader *r, yyjson_mut_val *value, size_t line)
{
    struct buf text;
    int err = 0;

    if (yyjson_mut_is_str(value)) {
        return 0;
    }
    if (yyjson_mut_is_ctn(value) || yyjson_mut_is_null(value)) {
        return yaml_fail(r, KVS_E_MALFORMED, line, "invalid map key");
    }
    buf_init(&text);
    err = kube_json_write(&text, value);
    if (err == 0) {
        yyjson_mut_val *key = yyjson_mut_strncpy(r->doc, (const char *)text.data, text.len);

        err = key == NULL || text.failed ? KVS_E_NOMEM : 0;
        if (err == 0) {
            kube_tree_assign(value, key);
        }
    }
    buf_fini(&text);
    return err;
}

static int yaml_put_map(
    struct yaml_reader *r, struct yaml_level *level, yyjson_mut_val *value, size_t line, bool plain)
{
    yyjson_mut_val *key = level->key;
    int err;

    if (key == NULL) {
        level->key_is_merge = plain && view_equal_str(kube_json_str(value), "<<");
        err = yaml_key(r, value, line);
        level->key = err == 0 ? value : NULL;
        level->key_line = line;
        return err;
    }
    level->key = NULL;
    if (level->key_is_merge) {
        return yaml_put_merge(r, level, value);
    }
    return yyjson_mut_obj_add(level->container, key, value) ? yaml_keep_line(r, level)
                                                            : KVS_E_NOMEM;
}

/* `plain`: a scalar without quotes and tag, which may be a merge key. */
static int
yaml_put(struct yaml_reader *r, yyjson_mut_val *value, const yaml_event_t *event, bool plain)
{
    struct yaml_level *level = r->depth == 0 ? NULL : &r->levels[r->depth - 1];

    r->n_values += 1 + r->depth / 16;
    if (r->n_values > KUBE_YAML_VALUES_MAX) {
        return yaml_fail(r, KVS_E_TOO_LONG, 0, "more than 300000 keys and values");
    }
    if (level == NULL) {
        r->root = value;
        return 0;
    }
    if (yyjson_mut_is_arr(level->container)) {
        return yyjson_mut_arr_append(level->container, value) ? 0 : KVS_E_NOMEM;
    }
    return yaml_put_map(r, level, value, event->start_mark.line + 1, plain);
}

/* ---- lists and maps ---- */

static int yaml_view(struct yaml_reader *r, const yaml_char_t *text, struct kvs_view *ret)
{
    *ret = view_make(NULL, 0);
    return text == NULL ? 0 : arena_copy(&r->arena, view_str((const char *)text), ret);
}

static int yaml_open(struct yaml_reader *r, const yaml_event_t *event)
{
    bool is_map = event->type == YAML_MAPPING_START_EVENT;
    struct yaml_level *level = r->depth == 0 ? NULL : &r->levels[r->depth - 1];
    struct yaml_level fresh = {.container =
                                   is_map ? yyjson_mut_obj(r->doc) : yyjson_mut_arr(r->doc)};
    int err =
        yaml_view(r, is_map ? event->data.mapping_start.anchor : event->data.sequence_start.anchor,
                  &fresh.anchor);

    if (err != 0 || fresh.container == NULL) {
        return KVS_E_NOMEM;
    }
    if (level != NULL && yyjson_mut_is_obj(level->container) && level->key == NULL) {
        return yaml_fail(r, KVS_E_MALFORMED, event->start_mark.line + 1, "invalid map key");
    }
    if (r->depth >= r->depth_max) {
        return yaml_fail(r, KVS_E_TOO_LONG, event->start_mark.line + 1, "exceeded max depth");
    }
    r->levels[r->depth++] = fresh;
    return 0;
}

static void yaml_found_duplicate(struct yaml_reader *r, size_t line, struct kvs_view key)
{
    if (r->duplicates != NULL && r->duplicates->len < DUPLICATES_BYTES_MAX) {
        buf_printf(r->duplicates, "\n  line %zu: key \"%.*s\" already set in map", line,
                   (int)key.len, (const char *)key.data);
    }
}

/* Of keys that are there twice the last counts; only this level, those below are done. Every one
 * but the first is told of. */
static int yaml_unique(struct yaml_reader *r, const struct yaml_level *level)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(level->container);
    struct kube_tree_index index;
    yyjson_mut_val *key;
    size_t place = 0;
    int err = kube_tree_index_init(&index, level->container);

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kube_tree_slot *last = kube_tree_index_find(&index, kube_json_str(key));

        kvs_assert(last != NULL && place < level->n_lines);
        if (last->is_used) {
            yaml_found_duplicate(r, level->lines[place], last->name);
        }
        last->is_used = true;
        place++;
        if (last->key != key) {
            (void)yyjson_mut_obj_iter_remove(&it);
        }
    }
    kube_tree_index_fini(&index);
    return err;
}

static size_t yaml_text_bytes(yyjson_mut_val *value)
{
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    size_t bytes = kube_json_str(value).len;
    yyjson_mut_val *next;

    while ((next = yyjson_mut_arr_iter_next(&items)) != NULL) {
        bytes += yaml_text_bytes(next);
    }
    while ((next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        bytes += kube_json_str(next).len + yaml_text_bytes(yyjson_mut_obj_iter_get_val(next));
    }
    return bytes;
}

static int yaml_copy(struct yaml_reader *r, yyjson_mut_val *value, yyjson_mut_val **ret_copy)
{
    if (!kube_tree_depth_within(value, r->depth_max - r->depth, &r->copies)) {
        return yaml_fail(r, KVS_E_TOO_LONG, 0, "exceeded max depth");
    }
    r->copied_bytes += yaml_text_bytes(value);
    if (r->copies > KUBE_YAML_COPIES_MAX || r->copied_bytes > KUBE_YAML_COPIED_BYTES_MAX) {
        return yaml_fail(r, KVS_E_TOO_LONG, 0, "document contains excessive aliasing");
    }
    *ret_copy = kube_json_copy(r->doc, value);
    return *ret_copy == NULL ? KVS_E_NOMEM : 0;
}

static int yaml_merge_one(struct yaml_reader *r,
                          yyjson_mut_val *map,
                          struct kube_tree_index *own,
                          yyjson_mut_val *from)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(from);
    yyjson_mut_val *key;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *name;
        yyjson_mut_val *value;

        if (kube_tree_index_find(own, kube_json_str(key)) != NULL) {
            continue;
        }
        r->copied_bytes += kube_json_str(key).len;
        err = yaml_copy(r, yyjson_mut_obj_iter_get_val(key), &value);
        name = kube_json_copy(r->doc, key);
        if (err == 0) {
            err = name != NULL && yyjson_mut_obj_add(map, name, value) ? 0 : KVS_E_NOMEM;
        }
    }
    return err;
}

static int yaml_keep_first(yyjson_mut_val *map)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    struct kube_tree_index index;
    yyjson_mut_val *key;
    int err = kube_tree_index_init(&index, map);

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kube_tree_slot *slot = kube_tree_index_find(&index, kube_json_str(key));

        kvs_assert(slot != NULL);
        if (slot->is_used) {
            (void)yyjson_mut_obj_iter_remove(&it);
        }
        slot->is_used = true;
    }
    kube_tree_index_fini(&index);
    return err;
}

/* The map's own keys count, then those of the earlier of `merges`. */
static int yaml_merge(struct yaml_reader *r, yyjson_mut_val *map, yyjson_mut_val *merges)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(merges);
    struct kube_tree_index own;
    yyjson_mut_val *from;
    int err = kube_tree_index_init(&own, map);

    while (err == 0 && (from = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = yaml_merge_one(r, map, &own, from);
    }
    kube_tree_index_fini(&own);
    return err == 0 && yyjson_mut_arr_size(merges) > 1 ? yaml_keep_first(map) : err;
}

static int yaml_close(struct yaml_reader *r, const yaml_event_t *event)
{
    struct yaml_level level = r->levels[--r->depth];
    int err = yyjson_mut_is_obj(level.container) ? yaml_unique(r, &level) : 0;

    if (err == 0 && level.merges != NULL) {
        err = yaml_merge(r, level.container, level.merges);
    }
    if (err == 0) {
        err = yaml_keep_anchor(r, level.anchor, level.container);
    }
    return err != 0 ? err : yaml_put(r, level.container, event, false);
}

/* ---- scalars and aliases ---- */

static int yaml_scalar(struct yaml_reader *r, const yaml_event_t *event)
{
    struct kvs_view text = view_make(event->data.scalar.value, event->data.scalar.length);
    const char *tag = (const char *)event->data.scalar.tag;
    bool plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && tag == NULL;
    struct kvs_view anchor;
    yyjson_mut_val *value;
    bool bad = false;
    int err = yaml_view(r, event->data.scalar.anchor, &anchor);

    if (err != 0) {
        return err;
    }
    if (plain && !r->keeps_spelling) {
        value = yaml_plain(r->doc, text, &bad);
    } else {
        value = yaml_tagged(r->doc, text, tag == NULL ? "" : tag, &bad);
    }
    if (bad) {
        return yaml_fail(r, KVS_E_MALFORMED, event->start_mark.line + 1,
                         "cannot decode the value of a scalar");
    }
    if (value == NULL) {
        return KVS_E_NOMEM;
    }
    err = yaml_keep_anchor(r, anchor, value);
    return err != 0 ? err : yaml_put(r, value, event, plain);
}

static int yaml_alias(struct yaml_reader *r, const yaml_event_t *event)
{
    struct kvs_view name = view_str((const char *)event->data.alias.anchor);
    uint64_t id;
    const struct yaml_anchor *anchor = yaml_find_anchor(r, name, &id);
    yyjson_mut_val *copy;
    char text[160];
    int err;

    if (anchor != NULL) {
        err = yaml_copy(r, anchor->value, &copy);
        return err != 0 ? err : yaml_put(r, copy, event, false);
    }
    (void)snprintf(text, sizeof text, "unknown anchor '%.*s' referenced", (int)name.len,
                   (const char *)name.data);
    return yaml_fail(r, KVS_E_MALFORMED, 0, text);
}

/* ---- streams ---- */

/* Behind the line's end, or the end of the text. */
static size_t yaml_line_end(const char *text, size_t len)
{
    size_t end = 0;

    while (end < len && text[end] != '\n' && text[end] != '\r') {
        end++;
    }
    end += len - end >= 2 && memcmp(text + end, "\r\n", 2) == 0 ? 2 : end < len;
    return end;
}

/* "---" and nothing, or a blank behind it. */
static bool yaml_is_separator(const char *text, size_t len)
{
    return len >= 3 && memcmp(text, "---", 3) == 0 &&
           (len == 3 || memchr(" \t\r\n", text[3], 4) != NULL);
}

static size_t yaml_skip_blanks(const char *text, size_t at, size_t len)
{
    while (at < len && memchr(" \t\r\n", text[at], 4) != NULL) {
        at++;
    }
    return at;
}

/* Objects of JSON need nothing between them: how jq and Kubernetes' own tools write several. Where
 * the first one ends, with the blanks behind it; 0: the text begins otherwise. */
static size_t yaml_json_end(const char *text, size_t len)
{
    size_t start = yaml_skip_blanks(text, 0, len);
    yyjson_read_err error = {0};
    size_t window = 0;
    size_t size = 0;

    if (start == len || text[start] != '{') {
        return 0;
    }
    /* The reader copies all that it is given, so it gets more only if it fails near the end. */
    while (size == 0 && window < len - start && error.pos + 16 >= window) {
        yyjson_doc *doc;

        window = 4 * window + 4096 < len - start ? 4 * window + 4096 : len - start;
        doc = yyjson_read_opts((char *)(uintptr_t)(text + start), window,
                               YYJSON_READ_STOP_WHEN_DONE, kube_json_heap(), &error);
        size = yyjson_doc_get_read_size(doc);
        yyjson_doc_free(doc);
    }
    return size == 0 ? 0 : yaml_skip_blanks(text, start + size, len);
}

bool kube_yaml_next(struct kvs_view *stream, struct kvs_view *ret_document)
{
    const char *text = stream->data;
    size_t len = stream->len;
    size_t start = yaml_is_separator(text, len) ? 3 : 0;
    size_t json;
    size_t end;

    if (len == 0) {
        return false;
    }
    /* A document may begin behind its separator; mostly it does on the next line. */
    while (start > 0 && start < len && memchr(" \t\r\n", text[start], 4) != NULL) {
        if (text[start++] == '\n') {
            break;
        }
    }
    json = yaml_json_end(text + start, len - start);
    end = start + json;
    while (json == 0 && end < len && !yaml_is_separator(text + end, len - end)) {
        end += yaml_line_end(text + end, len - end);
    }
    *ret_document = view_make(text + start, end - start);
    *stream = view_make(text + end, len - end);
    return true;
}

/* ---- the whole ---- */

static int yaml_step(struct yaml_reader *r, const yaml_event_t *event)
{
    switch (event->type) {
    case YAML_MAPPING_START_EVENT:
    case YAML_SEQUENCE_START_EVENT:
        return yaml_open(r, event);
    case YAML_MAPPING_END_EVENT:
    case YAML_SEQUENCE_END_EVENT:
        return yaml_close(r, event);
    case YAML_SCALAR_EVENT:
        return yaml_scalar(r, event);
    case YAML_ALIAS_EVENT:
        return yaml_alias(r, event);
    case YAML_NO_EVENT:
    case YAML_STREAM_START_EVENT:
    case YAML_STREAM_END_EVENT:
    case YAML_DOCUMENT_START_EVENT:
    case YAML_DOCUMENT_END_EVENT:
        return 0;
    }
    return 0;
}

static int yaml_run(struct yaml_reader *r)
{
    bool ended = false;
    int err = 0;

    while (err == 0 && !ended) {
        yaml_event_t event;

        err = yaml_events_next(&r->events, &event, r->error);
        if (err != 0) {
            return err;
        }
        err = yaml_step(r, &event);
        ended = event.type == YAML_DOCUMENT_END_EVENT || event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    return err;
}

static int yaml_read(struct yaml_reader *r, struct kvs_view text, yyjson_mut_val **ret_value)
{
    int err = yaml_events_init(&r->events, text);

    if (err != 0) {
        return err;
    }
    arena_init(&r->arena, 0);
    map_init(&r->anchors);
    err = yaml_run(r);
    if (err == 0) {
        *ret_value = r->root != NULL ? r->root : yyjson_mut_null(r->doc);
        err = *ret_value == NULL ? KVS_E_NOMEM : 0;
    }
    map_fini(&r->anchors);
    arena_fini(&r->arena);
    yaml_events_fini(&r->events);
    return err;
}

int kube_yaml_read_into(yyjson_mut_doc *doc,
                        struct kvs_view text,
                        const struct kube_json_limits *limits,
                        yyjson_mut_val **ret_value,
                        struct buf *duplicates,
                        struct kvs_error *error)
{
    struct yaml_reader *r;
    int err;

    if (text.len == 0) {
        *ret_value = yyjson_mut_null(doc);
        return *ret_value == NULL ? KVS_E_NOMEM : 0;
    }
    err = yaml_read_as_json(doc, text, limits, ret_value);
    if (err != KVS_E_NOT_FOUND) {
        return err;
    }
    r = kvs_calloc(1, sizeof *r);
    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->doc = doc;
    r->depth_max = limits->depth_max < DEPTH_MAX ? limits->depth_max : DEPTH_MAX;
    r->duplicates = duplicates;
    r->error = error;
    err = text.len > limits->bytes_max ? yaml_fail(r, KVS_E_TOO_LONG, 0, "the text is too long")
                                       : yaml_read(r, text, ret_value);
    kvs_free(r);
    return err;
}

yyjson_mut_val *kube_yaml_read_spelled(yyjson_mut_doc *doc, struct kvs_view text)
{
    struct yaml_reader *r = text.len == 0 ? NULL : kvs_calloc(1, sizeof *r);
    yyjson_mut_val *value = NULL;

    if (r != NULL) {
        r->doc = doc;
        r->depth_max = DEPTH_MAX;
        r->keeps_spelling = true;
        (void)yaml_read(r, text, &value); /* it stays NULL */
    }
    kvs_free(r);
    return value;
}
