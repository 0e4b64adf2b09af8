/* Fills a struct kvs_error. Any thread. */
#ifndef BASE_ERROR_H
#define BASE_ERROR_H

#include "base/attr.h"
#include "kvstore/err.h"

/* Returns `code`. `error` may be NULL, and its present message may be one of the arguments. A
 * message that does not fit keeps its beginning and its end: "..." replaces the middle of its
 * longest word, which is usually a path. errno is preserved. */
int error_set(struct kvs_error *error, int code, const char *format, ...) KVS_PRINTF(3, 4);

/* Returns KVS_E_IO, with the message "`subject`: " and the text of errno. */
int error_errno(struct kvs_error *error, const char *subject);

#endif
