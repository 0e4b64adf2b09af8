/* Text and JSON for commands that run briefly. Results stay valid until scratch_reset or the end of
 * the process; nobody frees them. Running out of memory ends the process. One thread. */
#ifndef KEELSON_HOST_SCRATCH_H
#define KEELSON_HOST_SCRATCH_H

#include <stdarg.h>

#include "base/view.h"
#include "kube/object/json/json.h"

#define ARGS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Prints "keelson: " and the message to standard error. Returns false. In lib/cluster, a
 * function that returns false or NULL for an error has printed it, unless its header says
 * otherwise. */
bool fail(const char *format, ...) KVS_PRINTF(1, 2);
/* Until the matching fail_release, `fail` prints nothing. That returns the messages instead, one a
 * line. Such pairs can be nested. */
void fail_hold(void);
const char *fail_release(void);

void scratch_reset(void);
void *scratch_alloc(size_t size); /* zeroed */

const char *textf(const char *format, ...) KVS_PRINTF(1, 2);
const char *text_vprintf(const char *format, va_list args) KVS_PRINTF(1, 0);
const char *text_of(struct kvs_view view);
/* Returns the content of `b`, followed by a NUL, and frees `b`. */
struct kvs_view text_take(struct buf *b);
/* A copy, followed by a NUL, with U+FFFD for each byte that is not UTF-8. */
struct kvs_view text_valid(struct kvs_view bytes);
/* Takes the first line off `*text`. False if it is empty. */
bool text_next_line(const char **text, const char **ret_line);
const char *text_hex(struct kvs_view bytes);
const char *text_base64(struct kvs_view bytes);
/* `data` is NULL if the text is malformed. */
struct kvs_view text_from_base64(const char *text);
/* A JSON string with its quotes, which is also valid YAML. */
const char *text_quoted(const char *text);
/* "2026-12-26T23:52:08Z" */
const char *text_time(int64_t seconds);
/* How far the value of HTTP's field Date is ahead of this machine's clock; 0 if it is no date. */
int64_t text_date_ahead_s(const char *date);

static inline bool text_is(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

yyjson_mut_doc *json_doc(void);
/* NULL, silently, if the text is not JSON. */
yyjson_mut_val *json_parse(struct kvs_view text);
/* Parses the formatted text, which must be JSON. */
yyjson_mut_val *jsonf(const char *format, ...) KVS_PRINTF(1, 2);
const char *json_text(yyjson_mut_val *value);
yyjson_mut_val *json_copy(yyjson_mut_val *value); /* NULL is allowed */
/* NULL, with the reason in `error` (may be NULL), unless the text is a YAML mapping or empty. */
yyjson_mut_val *json_from_yaml(struct kvs_view text, struct kvs_error *error);
struct kvs_view json_to_yaml(yyjson_mut_val *value);
/* `path` is member names with dots between them. NULL if one is absent. */
yyjson_mut_val *json_find(yyjson_mut_val *value, const char *path);
/* The string at `path`; "" if there is none. */
const char *json_str(yyjson_mut_val *value, const char *path);
/* The number in the string at `path`; 0 if there is none. */
long long json_decimal(yyjson_mut_val *object, const char *path);
/* Sets a member to a copy of `value`; NULL removes it. */
void json_set(yyjson_mut_val *object, const char *name, yyjson_mut_val *value);
void json_set_str(yyjson_mut_val *object, const char *name, const char *text);
/* Sets each member that `from` has. */
void json_merge(yyjson_mut_val *object, yyjson_mut_val *from);
/* Appends a string to a list. */
void json_push(yyjson_mut_val *list, const char *text);
/* The strings of a list, with `separator` between them. */
const char *text_joined(yyjson_mut_val *list, const char *separator);
/* Appends copies of the items of `more`, which may be NULL. */
void json_extend(yyjson_mut_val *list, yyjson_mut_val *more);
/* Whether a list has this string. */
bool json_has(yyjson_mut_val *list, const char *text);
/* The member `name`, which is added as an empty object if it is absent. */
yyjson_mut_val *json_object(yyjson_mut_val *object, const char *name);
/* The same for a list. */
yyjson_mut_val *json_list(yyjson_mut_val *object, const char *name);

#endif
