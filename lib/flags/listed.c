/* Records a program's flags for its page /flagz. */
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/error.h"
#include "flags/process_flags.h"

/* NULL if out of memory. */
static const char *listed_value(struct arena *arena, const struct flag *flag, const char *given)
{
    const struct flag_list *list = flag->target;
    BUF(text);

    if (given == NULL) {
        return flag->default_text != NULL && flag->default_text[0] != '\0' ? flag->default_text
               : flag_is_bool(flag)                                        ? "false"
                                                                           : "";
    }
    if (flag->type != FLAG_LIST) {
        return given;
    }
    for (size_t i = 0; i < list->n; i++) {
        buf_printf(&text, "%s%s", i == 0 ? "[" : ",", list->items[i]);
    }
    buf_append_str(&text, "]");
    return text.failed ? NULL : arena_strndup(arena, (const char *)text.data, text.len);
}

static int listed_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

int process_flags_parse(
    struct process_flags *p, const struct flags *f, int argc, char **argv, struct kvs_error *error)
{
    const char *values[FLAG_TABLE_MAX] = {NULL};
    const char **listed = arena_calloc(f->arena, 2 * f->n + 1, sizeof *listed);
    struct flags recording = *f;
    int err;

    kvs_assert(f->n <= FLAG_TABLE_MAX);
    recording.values = values;
    err = listed == NULL ? KVS_E_NOMEM : flags_parse(&recording, argc, argv, error);
    for (size_t i = 0; err == 0 && i < f->n; i++) {
        listed[2 * i] = f->table[i].name;
        listed[2 * i + 1] = listed_value(f->arena, &f->table[i], values[i]);
        err = listed[2 * i + 1] == NULL ? KVS_E_NOMEM : 0;
    }
    if (err == 0) {
        qsort(listed, f->n, 2 * sizeof *listed, listed_order);
        p->listed = listed;
    } else if (err == KVS_E_NOMEM) {
        error_set(error, err, "out of memory");
    }
    return err;
}
