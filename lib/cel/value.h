/* Values of expressions: what variables hold, what functions take and what comes out.
 *
 * A value is 32 bytes and borrows what it points to: the arena of the run, the compiled expression,
 * or whatever the caller's variables are made of. Lists, maps and objects are read through a
 * class, so a JSON tree is used where it is.
 *
 * An operation that cannot be done gives a value, too: of kind CEL_ERROR. `a || b` may still be
 * true then. Any thread, as long as what a value points to stays as it is. */
#ifndef CEL_VALUE_H
#define CEL_VALUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "kvstore/types.h"

struct cel_run;

enum cel_kind {
    CEL_ERROR,
    CEL_NULL,
    CEL_BOOL,
    CEL_INT,
    CEL_UINT,
    CEL_DOUBLE,
    CEL_STRING,
    CEL_BYTES,
    CEL_TIMESTAMP,
    CEL_DURATION,
    CEL_LIST,
    CEL_MAP,
    CEL_OBJECT,   /* of a type that was added from outside */
    CEL_TYPE,     /* a type, by its name */
    CEL_OPTIONAL, /* a value or none */
    CEL_KIND_COUNT
};

struct cel_value {
    enum cel_kind kind;
    int32_t nanos; /* TIMESTAMP: 0 to 999,999,999 */
    union {
        bool boolean;
        int64_t integer; /* INT; TIMESTAMP: seconds since 1970; DURATION: nanoseconds */
        struct {
            int64_t seconds; /* the same as `integer` */
            int32_t offset;  /* from UTC, of the zone that it is printed in */
        } time;              /* TIMESTAMP */
        uint64_t natural;
        double real;
        struct kvs_view text;         /* STRING, BYTES, TYPE; ERROR: why */
        const struct cel_value *some; /* OPTIONAL; NULL: none */
        struct {
            const struct cel_class *class;
            const void *data;
            union {
                const void *context; /* the class' own, beside `data` */
                size_t len;
            } more;
        } ref; /* LIST, MAP, OBJECT */
    } u;
};

/* Where an iteration is: zero at its beginning, then the class' own. */
struct cel_cursor {
    const void *at;
    size_t index;
};

/* How to read one kind of list, map or object. What does not apply is NULL. */
struct cel_class {
    const char *name; /* of an object's type: "net.IP" */
    /* Number of items or members. */
    size_t (*len)(const struct cel_value *v);
    /* An item of a list; `index` is below its length. */
    struct cel_value (*at)(struct cel_run *run, const struct cel_value *v, size_t index);
    /* A member of a map or object; false if there is none. */
    bool (*find)(struct cel_run *run,
                 const struct cel_value *v,
                 const struct cel_value *key,
                 struct cel_value *ret_value);
    /* The next index and item, or key and value; false at the end. */
    bool (*next)(struct cel_run *run,
                 const struct cel_value *v,
                 struct cel_cursor *cursor,
                 struct cel_value *ret_key,
                 struct cel_value *ret_value);
    /* Of two objects of this class; without it they are equal if their members are, or their
     * `data`. Of a list of this class and any other: for those that have no order. */
    bool (*equal)(struct cel_run *run, const struct cel_value *a, const struct cel_value *b);
    /* What `a + b` is, of a list of this class and any other; without it b is behind a. */
    struct cel_value (*add)(struct cel_run *run,
                            const struct cel_value *a,
                            const struct cel_value *b);
    /* `key in v`, for a map whose `find` returns a default for missing keys. */
    bool (*has)(const struct cel_value *v, const struct cel_value *key);
};

/* ---- making them ---- */

static inline struct cel_value cel_null(void)
{
    return (struct cel_value){.kind = CEL_NULL};
}

static inline struct cel_value cel_bool(bool b)
{
    return (struct cel_value){.kind = CEL_BOOL, .u.boolean = b};
}

static inline struct cel_value cel_int(int64_t i)
{
    return (struct cel_value){.kind = CEL_INT, .u.integer = i};
}

static inline struct cel_value cel_uint(uint64_t u)
{
    return (struct cel_value){.kind = CEL_UINT, .u.natural = u};
}

static inline struct cel_value cel_double(double d)
{
    return (struct cel_value){.kind = CEL_DOUBLE, .u.real = d};
}

static inline struct cel_value cel_string(struct kvs_view text)
{
    return (struct cel_value){.kind = CEL_STRING, .u.text = text};
}

static inline struct cel_value cel_bytes(struct kvs_view bytes)
{
    return (struct cel_value){.kind = CEL_BYTES, .u.text = bytes};
}

static inline struct cel_value cel_timestamp(int64_t seconds, int32_t nanos)
{
    return (struct cel_value){.kind = CEL_TIMESTAMP, .nanos = nanos, .u.time = {seconds, 0}};
}

static inline struct cel_value cel_duration(int64_t ns)
{
    return (struct cel_value){.kind = CEL_DURATION, .u.integer = ns};
}

/* `some` borrows; NULL for none. */
static inline struct cel_value cel_optional(const struct cel_value *some)
{
    return (struct cel_value){.kind = CEL_OPTIONAL, .u.some = some};
}

/* `name` is static. */
struct cel_value cel_type_value(const char *name);

/* ---- looking at them ---- */

static inline bool cel_is_error(const struct cel_value *v)
{
    return v->kind == CEL_ERROR;
}

static inline bool cel_is_number(const struct cel_value *v)
{
    return v->kind == CEL_INT || v->kind == CEL_UINT || v->kind == CEL_DOUBLE;
}

/* As `type(v)` says it: "int", "google.protobuf.Timestamp", "net.IP". */
const char *cel_type_name(const struct cel_value *v);

/* What costs count: code points of a string, bytes, items, members; 1 for anything else. */
size_t cel_size(const struct cel_value *v);

/* What `==` says: numbers compare across their types, values of different types are not equal.
 * Steps through lists and maps are counted, a run that is over its limit stops here. */
bool cel_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b);

/* What cel_compare says of values that have no order. */
enum { CEL_NO_ORDER = 2 };

/* -1, 0 or 1 as a is to b; CEL_NO_ORDER for NaN and for types that have none between them. */
int cel_compare(const struct cel_value *a, const struct cel_value *b);

/* The whole number that a value of any numeric type stands for; false if it is none. */
bool cel_to_int(const struct cel_value *v, int64_t *ret_int);

#endif
