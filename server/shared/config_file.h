/* Files of --config and the like: a program's settings as a Kubernetes object, described by a
 * table. Decoding is strict, as upstream's is: a field that nobody knows is a mistake, and so is a
 * value in quotes where there should be a number. At start-up. */
#ifndef SHARED_CONFIG_FILE_H
#define SHARED_CONFIG_FILE_H

#include "kvstore/err.h"

enum { CONFIG_TEXT_MAX = 1024 };

enum config_field_type {
    CONFIG_TEXT,     /* char[CONFIG_TEXT_MAX]; an empty one leaves what is there */
    CONFIG_TEXTS,    /* a list; char[CONFIG_TEXT_MAX], with commas; likewise */
    CONFIG_BOOL,     /* bool * */
    CONFIG_DURATION, /* uint32_t *, in milliseconds */
    CONFIG_PERCENT,  /* unsigned * */
    CONFIG_BIT,      /* unsigned *: 0 to 31 */
    CONFIG_COUNT,    /* uint32_t *: 0 or more */
    CONFIG_INTEGER,  /* int64_t * */
    CONFIG_NUMBER,   /* has no effect */
    CONFIG_ANY,      /* likewise, and is not looked at */
    CONFIG_JSON,     /* struct buf *: gets the value as JSON, for another reader */
    CONFIG_OBJECT,   /* with fields of its own */
    CONFIG_LIST,     /* of such objects; struct config_list * */
    CONFIG_NONE,     /* has to be empty: what it asks for is not there */
};

struct config_list {
    /* Runs after the fields of each item have been read. Returns NULL, or what is wrong. */
    const char *(*take)(void *ctx);
    void *ctx;
};

struct config_field {
    const char *name; /* NULL: behind the last one */
    enum config_field_type type;
    /* NULL: its type is checked, and it has no effect. A warning on standard error says so, unless
     * the value is a zero value or the text `usual`. */
    void *target;
    /* The one text that is supported (NULL: any); of a field that
     * has to be empty, why. */
    const char *only;
    const struct config_field *fields; /* of objects */
    const char *usual;                 /* what the program does anyway; may be NULL */
};

/* Reads the file through the table of fields, which has to have kind and apiVersion. What it says
 * nothing of stays as it is; null, too. `flag` ("--config") and `kind` are for messages.
 * KVS_E_INVALID, in words in `error`. */
KVS_MUST_USE int config_file_read(const char *flag,
                                  const char *path,
                                  const char *kind,
                                  const struct config_field *fields,
                                  struct kvs_error *error);

#endif
