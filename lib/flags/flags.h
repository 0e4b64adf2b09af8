/* Command-line flags of all programs. A program's flags are a table; reading a command line writes
 * through the pointers in it. Strings are borrowed from argv or the environment. Single-threaded,
 * at start-up. */
#ifndef FLAGS_FLAGS_H
#define FLAGS_FLAGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kvstore/err.h"

enum flag_type {
    FLAG_STRING,      /* const char ** */
    FLAG_LIST,        /* struct flag_list *: one more each time that it is given */
    FLAG_CSV,         /* const char **, NULL at first: repeated values are joined with commas */
    FLAG_BOOL,        /* bool * */
    FLAG_OPTIONAL,    /* const char **: "true" unless it is given as --name=value */
    FLAG_UINT,        /* unsigned * */
    FLAG_U32,         /* uint32_t * */
    FLAG_U64,         /* uint64_t * */
    FLAG_I64,         /* int64_t * */
    FLAG_DURATION_MS, /* uint32_t *: "1h30m", "500ms", "5s" */
    FLAG_LONG_DURATION_MS, /* uint64_t *: likewise, for more than 49 days */
    FLAG_NO_EFFECT,        /* accepted for compatibility; takes a value; the target is not used */
    FLAG_NO_EFFECT_BOOL,
    /* Known, and missed if it were ignored: any value but the default is an error, for which `help`
     * says what to do. Not in the help text. The target is not used. */
    FLAG_REFUSED,
    FLAG_REFUSED_BOOL,
};

enum { FLAG_LIST_MAX = 32 };

struct flag_list {
    const char *items[FLAG_LIST_MAX];
    size_t n;
};

struct flag {
    const char *section; /* heading in the help text; NULL: as the one before */
    const char *name;
    enum flag_type type;
    void *target;
    const char *default_text; /* for the help text (and FLAG_REFUSED); NULL or "" prints none */
    const char *help;
};

enum { FLAG_TABLE_MAX = 256 };

/* A program's flags, collected from several tables. All zero is empty. */
struct flag_table {
    struct flag items[FLAG_TABLE_MAX];
    size_t n;
};

/* Copies `n` flags to the end of the table, which must have room. */
void flag_table_add(struct flag_table *table, const struct flag *flags, size_t n);

/* Sets `error` to `invalid --NAME "VALUE": WHY` and returns KVS_E_INVALID. */
int flag_invalid(struct kvs_error *error, const char *name, const char *value, const char *why);

struct arena;

enum flags_style {
    FLAGS_GO,     /* Go's flag package, as etcd: --name value, --name=value, -name */
    FLAGS_PFLAG,  /* etcdctl and kubectl: --name value, --name=value, -n value, -nvalue, -ab */
    FLAGS_GETOPT, /* getopt_long: the same, and --na where only one name begins so */
};

struct flag_letter {
    char letter;
    const char *name;
};

/* Called for each flag that was given but has no effect, and for unknown environment variables
 * with the prefix that are not `guarded`. */
typedef void (*flags_warn_fn)(void *ctx, const char *name, const char *what);

struct flags {
    const struct flag *table;
    size_t n;
    const char *env_prefix; /* "ETCD_": flags_parse takes --a-b from ETCD_A_B, too */
    /* NULL: flags without effect are reported on standard error, unless they have the value of
     * their `default_text`, which says what the program does anyway. */
    flags_warn_fn warn;
    void *warn_ctx;
    bool quiet; /* no warnings: for a command line that will be read again */
    /* Beginnings of variables' names behind the prefix: who sets an unknown one of these counts on
     * it and is told by an error instead of a warning. Closed by NULL; may be NULL. */
    const char *const *guarded;
    /* Likewise for those that are nearly the name of a flag in this section; may be NULL. */
    const char *guarded_section;
    enum flags_style style;
    const struct flag_letter *letters; /* closed by a NULL name; may be NULL */
    bool *given;                       /* for each flag of the table; may be NULL */
    const char **values;               /* likewise: as given, or NULL */
    struct arena *arena;               /* holds joined values; required with FLAG_CSV */
};

enum flags_wrong { FLAGS_UNKNOWN, FLAGS_NO_VALUE, FLAGS_BAD_VALUE };

/* Why a flag could not be taken, for a message in the program's own words. Borrows argv and table.
 */
struct flags_fault {
    enum flags_wrong wrong;
    const char *word;        /* as typed, with its dashes */
    size_t len;              /* of the part before the value */
    const struct flag *flag; /* NULL: unknown */
    const char *value;       /* NULL: none */
    const char
        *nearest; /* name of the flag that an unknown one was probably meant to be, or NULL */
};

/* Reads a whole command line of a program that has no arguments but flags (FLAGS_GO). Environment
 * first, then the command line, which wins. `ret_error` says in words what was wrong.
 * KVS_E_INVALID: unknown flag, bad value, stray argument. */
KVS_MUST_USE int
flags_parse(const struct flags *f, int argc, char **argv, struct kvs_error *ret_error);

/* The same without the environment. */
KVS_MUST_USE int
flags_parse_command_line(const struct flags *f, int argc, char **argv, struct kvs_error *ret_error);

/* Takes the flag at argv[*at], which begins with a dash, and moves *at to its value if that is an
 * argument of its own. KVS_E_INVALID with the reason in `ret_fault`. */
KVS_MUST_USE int
flags_take(const struct flags *f, int argc, char **argv, int *at, struct flags_fault *ret_fault);

/* Prints all flags with their help to standard output. */
void flags_print(const struct flags *f);

/* Writes a value through the flag's target. KVS_E_INVALID. */
KVS_MUST_USE int flag_assign(const struct flag *flag, const char *value);

/* True if `value` means the flag's default: "True" for "true", "5m" for "5m0s", "0.0" for "0". */
bool flag_is_default(const struct flag *flag, const char *value);

/* A boolean: given without a value, it is true. */
bool flag_is_bool(const struct flag *flag);

/* The variable of a flag: "ETCD_" and "data-dir" make ETCD_DATA_DIR. */
enum { FLAG_ENV_NAME_MAX = 128 };
void flag_env_name(const char *prefix, const struct flag *flag, char ret_name[FLAG_ENV_NAME_MAX]);

/* Parses a Go duration ("1h30m", "0.5s", "250ms", "0") into milliseconds. KVS_E_INVALID. */
KVS_MUST_USE int flags_parse_duration_ms(const char *text, uint32_t *ret_ms);

#endif
