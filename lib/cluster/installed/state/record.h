/* Reads a JSON object into a struct and writes it back, by a table of its fields. Keys that the
 * table lacks are kept, because another release may have written them. Scratch memory. */
#ifndef CLUSTER_INSTALLED_RECORD_H
#define CLUSTER_INSTALLED_RECORD_H

#include <stddef.h>

#include "cluster/script/scratch.h"

/* A member that is absent or null reads as the empty value of its type. */
enum record_type {
    RECORD_TEXT,    /* const char *; never NULL */
    RECORD_BOOL,    /* bool */
    RECORD_NUMBER,  /* long long */
    RECORD_DECIMAL, /* long long, stored as a string */
    RECORD_MAP,     /* yyjson_mut_val *; never NULL */
    RECORD_LIST,    /* likewise */
    RECORD_ANY,     /* yyjson_mut_val *; NULL if it is absent */
};

struct record_field {
    const char *path; /* "KEY" or "KEY.KEY"; NULL ends the table */
    enum record_type type;
    size_t offset;
};

typedef const char *record_RECORD_TEXT;
typedef bool record_RECORD_BOOL;
typedef long long record_RECORD_NUMBER, record_RECORD_DECIMAL;
typedef yyjson_mut_val *record_RECORD_MAP, *record_RECORD_LIST, *record_RECORD_ANY;

/* A row of a table. It does not compile if the member has another type. */
#define RECORD_FIELD(record, member, type, path)                                                   \
    {                                                                                              \
        path, type, _Generic(((record *)0)->member, record_##type : offsetof(record, member))      \
    }

/* Sets all fields of `record`. `json` may be NULL. Returns the path of a member that has the wrong
 * type, which then reads as empty; NULL if there is none. The record shares nothing with `json`. */
const char *record_read(const struct record_field *fields, yyjson_mut_val *json, void *record);
/* A copy of `stored` (may be NULL) with the fields of `record`. Empty ones are left out, unless
 * they are empty there too, so a record that was only read gives an equal object. */
yyjson_mut_val *
record_write(const struct record_field *fields, yyjson_mut_val *stored, const void *record);
/* The value of one field, even if it is empty; NULL if the table has no such path. */
yyjson_mut_val *record_get(const struct record_field *fields, const void *record, const char *path);

#endif
