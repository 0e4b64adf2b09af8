#include "config_file.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/nearest.h"
#include "base/text_file.h"
#include "base/view.h"
#include "yaml/events.h"
#include "yaml/scalar.h"

enum { FILE_BYTES_MAX = 1 << 20, NAME_MAX_LEN = 128 };

struct reader {
    const char *path;
    const struct flags *flags;
    struct yaml_events events;
    struct arena *texts;
    bool given[CONFIG_FLAGS_MAX];
    struct kvs_error *error;
};

/* Names within a section, where they differ from `prefix` and the same name. */
struct section {
    const char *name;
    const char *prefix;
    const char *others[5][2];
};

static const struct section sections[] = {
    {"client-transport-security",
     "",
     {{"allowed-cn", "client-cert-allowed-cn"},
      {"allowed-hostname", "client-cert-allowed-hostname"},
      {"crl-file", "client-crl-file"}}},
    {"peer-transport-security",
     "peer-",
     {{"allowed-cn", "peer-cert-allowed-cn"}, {"allowed-hostname", "peer-cert-allowed-hostname"}}},
};

static int KVS_PRINTF(3, 4)
    reader_fail(const struct reader *r, const yaml_event_t *at, const char *format, ...)
{
    int n = snprintf(r->error->msg, sizeof r->error->msg, "%.120s: line %zu: ", r->path,
                     at->start_mark.line + 1);
    va_list args;

    r->error->code = KVS_E_INVALID;
    va_start(args, format);
    (void)vsnprintf(r->error->msg + n, sizeof r->error->msg - (size_t)n, format, args);
    va_end(args);
    return KVS_E_INVALID;
}

static int reader_next(struct reader *r, yaml_event_t *ret_event)
{
    struct kvs_error why = {0};
    int err = yaml_events_next(&r->events, ret_event, &why);

    if (err != 0) {
        r->error->code = err;
        (void)snprintf(r->error->msg, sizeof r->error->msg, "%.120s: %.120s", r->path, why.msg);
    }
    return err;
}

/* --- values ----------------------------------------------------------------------------------- */

static struct kvs_view scalar_text(const yaml_event_t *event)
{
    return view_make(event->data.scalar.value, event->data.scalar.length);
}

/* Durations without a unit are nanoseconds, as Go writes them. */
static const char *value_text(struct reader *r, const struct flag *flag, const yaml_event_t *event)
{
    struct kvs_view text = scalar_text(event);
    bool plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    char number[NAME_MAX_LEN];

    if (plain && flag_is_bool(flag) && (yaml_is_true(text) || yaml_is_false(text))) {
        return yaml_is_true(text) ? "true" : "false";
    }
    if (plain && yaml_is_null(text)) {
        return "";
    }
    if (flag->type == FLAG_DURATION_MS && text.len > 0 && text.len < sizeof number - 2 &&
        strspn(text.data, "0123456789") == text.len) {
        (void)snprintf(number, sizeof number, "%.*sns", (int)text.len, (const char *)text.data);
        return arena_strndup(r->texts, number, strlen(number));
    }
    return arena_strndup(r->texts, text.data, text.len);
}

static int reader_assign(struct reader *r,
                         const struct flag *flag,
                         const char *value,
                         const yaml_event_t *event)
{
    if (value == NULL) {
        return KVS_E_NOMEM;
    }
    if (*value == '\0') {
        return 0; /* as if it were not there */
    }
    if (flag_assign(flag, value) == 0) {
        return 0;
    }
    return flag->type == FLAG_REFUSED || flag->type == FLAG_REFUSED_BOOL
               ? reader_fail(r, event, "%s is not supported: %s", flag->name, flag->help)
               : reader_fail(r, event, "invalid value \"%.80s\" for %s", value, flag->name);
}

/* A list is the flag's value with commas between its items. */
static int reader_items(struct reader *r, const struct flag *flag, struct buf *all)
{
    bool ended = false;

    while (!ended) {
        yaml_event_t item;
        int err = reader_next(r, &item);

        if (err != 0) {
            return err;
        }
        ended = item.type == YAML_SEQUENCE_END_EVENT;
        if (item.type == YAML_SCALAR_EVENT) {
            buf_append_str(all, all->len > 0 ? "," : "");
            buf_append(all, item.data.scalar.value, item.data.scalar.length);
        } else if (!ended) {
            err = reader_fail(r, &item, "%s must be a list of strings", flag->name);
        }
        yaml_event_delete(&item);
        if (err != 0) {
            return err;
        }
    }
    return all->failed ? KVS_E_NOMEM : 0;
}

static int reader_list(struct reader *r, const struct flag *flag, const yaml_event_t *list)
{
    BUF(all);
    int err;

    err = reader_items(r, flag, &all);
    if (err == 0 && all.len > 0) {
        err =
            reader_assign(r, flag, arena_strndup(r->texts, (const char *)all.data, all.len), list);
    }
    return err;
}

/* --- names ------------------------------------------------------------------------------------ */

static const struct flag *
reader_find(const struct reader *r, const struct section *section, const char *name)
{
    char whole[NAME_MAX_LEN];

    (void)snprintf(whole, sizeof whole, "%s%s", section == NULL ? "" : section->prefix, name);
    for (size_t i = 0; section != NULL && section->others[i][0] != NULL; i++) {
        if (strcmp(section->others[i][0], name) == 0) {
            (void)snprintf(whole, sizeof whole, "%s", section->others[i][1]);
        }
    }
    for (size_t i = 0; i < r->flags->n; i++) {
        if (strcmp(r->flags->table[i].name, whole) == 0) {
            return &r->flags->table[i];
        }
    }
    return NULL;
}

static int reader_unknown(const struct reader *r,
                          const struct section *section,
                          const char *name,
                          const yaml_event_t *event)
{
    size_t prefix = section == NULL ? 0 : strlen(section->prefix);
    struct nearest n = {.word = name};

    for (size_t i = 0; i < r->flags->n; i++) {
        const char *known = r->flags->table[i].name;

        if (prefix == 0 || strncmp(known, section->prefix, prefix) == 0) {
            nearest_try(&n, known + prefix);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
        nearest_try(&n, sections[i].name);
    }
    return reader_fail(r, event, "unknown setting \"%s\"; the nearest known one is \"%s\"", name,
                       n.best);
}

static int reader_section(struct reader *r, const struct section *section);

static int reader_value(struct reader *r, const struct flag *flag, const yaml_event_t *value)
{
    if (r->given[flag - r->flags->table]) {
        return reader_fail(r, value, "%s is set twice", flag->name);
    }
    r->given[flag - r->flags->table] = true;
    if (value->type == YAML_SCALAR_EVENT) {
        return reader_assign(r, flag, value_text(r, flag, value), value);
    }
    return value->type == YAML_SEQUENCE_START_EVENT
               ? reader_list(r, flag, value)
               : reader_fail(r, value, "%s must be a single value or a list", flag->name);
}

static int reader_member(struct reader *r, const struct section *section, const yaml_event_t *key)
{
    const struct section *inner = NULL;
    char name[NAME_MAX_LEN];
    const struct flag *flag;
    yaml_event_t value;
    int err;

    if (key->type != YAML_SCALAR_EVENT) {
        return reader_fail(r, key, "the name of a setting must be a string");
    }
    (void)snprintf(name, sizeof name, "%s", (const char *)key->data.scalar.value);
    for (size_t i = 0; i < ARRAY_LEN(sections) && section == NULL; i++) {
        inner = strcmp(sections[i].name, name) == 0 ? &sections[i] : inner;
    }
    flag = reader_find(r, section, name);
    if (inner == NULL && flag == NULL) {
        return reader_unknown(r, section, name, key);
    }
    err = reader_next(r, &value);
    if (err != 0) {
        return err;
    }
    if (inner == NULL) {
        err = reader_value(r, flag, &value);
    } else if (value.type == YAML_MAPPING_START_EVENT) {
        err = reader_section(r, inner);
    } else if (value.type != YAML_SCALAR_EVENT || !yaml_is_null(scalar_text(&value))) {
        err = reader_fail(r, &value, "%s must be a mapping of settings", name);
    }
    yaml_event_delete(&value);
    return err;
}

/* From behind the start of a map to its end. */
static int reader_section(struct reader *r, const struct section *section)
{
    bool ended = false;
    int err = 0;

    while (err == 0 && !ended) {
        yaml_event_t key;

        err = reader_next(r, &key);
        if (err != 0) {
            return err;
        }
        ended = key.type == YAML_MAPPING_END_EVENT;
        err = ended ? 0 : reader_member(r, section, &key);
        yaml_event_delete(&key);
    }
    return err;
}

/* --- the file --------------------------------------------------------------------------------- */

static int reader_document(struct reader *r)
{
    bool begun = false;
    int err = 0;

    while (err == 0 && !begun) {
        yaml_event_t event;

        err = reader_next(r, &event);
        if (err != 0) {
            return err;
        }
        begun = event.type == YAML_MAPPING_START_EVENT || event.type == YAML_STREAM_END_EVENT;
        if (event.type == YAML_MAPPING_START_EVENT) {
            err = reader_section(r, NULL);
        } else if (event.type == YAML_SEQUENCE_START_EVENT ||
                   (event.type == YAML_SCALAR_EVENT && event.data.scalar.length > 0)) {
            err = reader_fail(r, &event, "expected settings, one \"name: value\" per line");
        }
        yaml_event_delete(&event);
    }
    return err;
}

int config_file_load(const char *path,
                     const struct flags *flags,
                     struct arena *texts,
                     struct kvs_error *ret_error)
{
    struct reader r = {.path = path, .flags = flags, .texts = texts, .error = ret_error};
    BUF(text);
    int err;

    err = text_file_read(path, FILE_BYTES_MAX, &text, ret_error);
    if (err == 0) {
        err = yaml_events_init(&r.events, view_make(text.data, text.len));
    }
    if (err == 0) {
        err = reader_document(&r);
        yaml_events_fini(&r.events);
    }
    return err;
}
