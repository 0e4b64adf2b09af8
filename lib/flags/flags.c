#include "flags/flags.h"

#include <ctype.h>
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/nearest.h"

extern char **environ;

enum { FLAG_NAME_MAX = 64 };

int flag_invalid(struct kvs_error *error, const char *name, const char *value, const char *why)
{
    return error_set(error, KVS_E_INVALID, "invalid --%s \"%s\": %s", name, value, why);
}

void flag_table_add(struct flag_table *table, const struct flag *flags, size_t n)
{
    kvs_assert(table->n + n <= FLAG_TABLE_MAX);
    memcpy(table->items + table->n, flags, n * sizeof *flags);
    table->n += n;
}

bool flag_is_bool(const struct flag *flag)
{
    return flag->type == FLAG_BOOL || flag->type == FLAG_OPTIONAL ||
           flag->type == FLAG_NO_EFFECT_BOOL || flag->type == FLAG_REFUSED_BOOL;
}

static bool flag_is_refused(const struct flag *flag)
{
    return flag->type == FLAG_REFUSED || flag->type == FLAG_REFUSED_BOOL;
}

static const struct flag *flags_find(const struct flags *f, const char *name, size_t len)
{
    for (size_t i = 0; i < f->n; i++) {
        if (strlen(f->table[i].name) == len && strncmp(f->table[i].name, name, len) == 0) {
            return &f->table[i];
        }
    }
    return NULL;
}

/* Adds to the flag's earlier values; one from the environment is replaced. NULL: out of memory. */
static const char *flags_join(const struct flags *f, const struct flag *flag, const char *value)
{
    const char *before = *(const char **)flag->target;
    char name[FLAG_ENV_NAME_MAX] = "";
    size_t size;
    char *joined;

    if (f->env_prefix != NULL) {
        flag_env_name(f->env_prefix, flag, name);
    }
    if (before == NULL || *before == '\0' || before == getenv(name)) {
        return value;
    }
    size = strlen(before) + strlen(value) + 2;
    joined = arena_alloc(f->arena, size);
    if (joined != NULL) {
        (void)snprintf(joined, size, "%s%s%s", before, *value == '\0' ? "" : ",", value);
    }
    return joined;
}

/* What follows when the flag has a value. */
static int flags_give(const struct flags *f, const struct flag *flag, const char *value)
{
    const char *whole = flag->type == FLAG_CSV ? flags_join(f, flag, value) : value;
    int err = whole == NULL ? KVS_E_NOMEM : flag_assign(flag, whole);

    if (err != 0) {
        return err;
    }
    if (f->given != NULL) {
        f->given[flag - f->table] = true;
    }
    if (f->values != NULL) {
        f->values[flag - f->table] = whole;
    }
    if (f->quiet || (flag->type != FLAG_NO_EFFECT && flag->type != FLAG_NO_EFFECT_BOOL)) {
        return 0;
    }
    if (f->warn != NULL) {
        f->warn(f->warn_ctx, flag->name, "accepted, but has no effect");
    } else if (!flag_is_default(flag, value)) {
        warnx("warning: --%s is accepted, but has no effect", flag->name);
    }
    return 0;
}

/* `prefix` and `name` are what the user wrote: "--" and the flag's name, or a variable's. */
static int flags_fail_value(const struct flag *flag,
                            const char *value,
                            const char *prefix,
                            const char *name,
                            struct kvs_error *ret_error)
{
    return flag_is_refused(flag) ? error_set(ret_error, KVS_E_INVALID, "%s%s is not supported: %s",
                                             prefix, name, flag->help)
                                 : error_set(ret_error, KVS_E_INVALID,
                                             "invalid value \"%s\" for %s%s", value, prefix, name);
}

/* --- environment ------------------------------------------------------------------------------ */

void flag_env_name(const char *prefix, const struct flag *flag, char ret_name[FLAG_ENV_NAME_MAX])
{
    int len = snprintf(ret_name, FLAG_ENV_NAME_MAX, "%s%s", prefix, flag->name);

    for (int i = 0; i < len && i < FLAG_ENV_NAME_MAX - 1; i++) {
        ret_name[i] = ret_name[i] == '-' ? '_' : (char)toupper((unsigned char)ret_name[i]);
    }
}

static int flags_parse_env(const struct flags *f, struct kvs_error *ret_error)
{
    for (size_t i = 0; i < f->n; i++) {
        char name[FLAG_ENV_NAME_MAX];
        const char *value;

        flag_env_name(f->env_prefix, &f->table[i], name);
        value = getenv(name);
        if (value == NULL || *value == '\0') {
            continue;
        }
        if (flags_give(f, &f->table[i], value) != 0) {
            return flags_fail_value(&f->table[i], value, "environment variable ", name, ret_error);
        }
    }
    return 0;
}

/* `name` is `len` bytes long and begins with the prefix. */
static bool flags_is_known_env(const struct flags *f, const char *name, size_t len)
{
    for (size_t i = 0; i < f->n; i++) {
        char known[FLAG_ENV_NAME_MAX];

        flag_env_name(f->env_prefix, &f->table[i], known);
        if (strlen(known) == len && strncmp(known, name, len) == 0) {
            return true;
        }
    }
    return false;
}

static bool flags_begins_guarded(const struct flags *f, const char *name)
{
    for (size_t i = 0; f->guarded != NULL && f->guarded[i] != NULL; i++) {
        if (strncmp(name, f->guarded[i], strlen(f->guarded[i])) == 0) {
            return true;
        }
    }
    return false;
}

static bool flags_is_in_guarded_section(const struct flags *f, const char *name)
{
    const char *section = "";

    for (size_t i = 0; i < f->n && f->guarded_section != NULL; i++) {
        section = f->table[i].section != NULL ? f->table[i].section : section;
        if (strcmp(f->table[i].name, name) == 0) {
            return strcmp(section, f->guarded_section) == 0;
        }
    }
    return false;
}

/* `name` is what stands behind the prefix. `ret_nearest`: the flag that was probably meant. */
static bool
flags_is_guarded(const struct flags *f, const char *name, size_t len, const char **ret_nearest)
{
    char flag[FLAG_NAME_MAX];
    struct nearest n = {.word = flag};

    (void)snprintf(flag, sizeof flag, "%.*s", (int)len, name);
    for (char *at = flag; *at != '\0'; at++) {
        *at = *at == '_' ? '-' : (char)tolower((unsigned char)*at);
    }
    for (size_t i = 0; i < f->n; i++) {
        nearest_try(&n, f->table[i].name);
    }
    *ret_nearest = nearest_close(&n);
    return flags_begins_guarded(f, name) ||
           (*ret_nearest != NULL && flags_is_in_guarded_section(f, *ret_nearest));
}

static int flags_fail_env(const struct flags *f,
                          const char *name,
                          size_t len,
                          const char *nearest,
                          struct kvs_error *ret_error)
{
    char known[FLAG_ENV_NAME_MAX] = "";

    if (nearest != NULL) {
        flag_env_name(f->env_prefix, flags_find(f, nearest, strlen(nearest)), known);
    }
    return error_set(ret_error, KVS_E_INVALID, "unknown environment variable %.*s%s%s%s", (int)len,
                     name, nearest != NULL ? "; did you mean " : "", known,
                     nearest != NULL ? "?" : "");
}

static int flags_check_unknown_env(const struct flags *f, struct kvs_error *ret_error)
{
    size_t prefix_len = strlen(f->env_prefix);

    for (char **env = environ; *env != NULL; env++) {
        const char *equals = strchr(*env, '=');
        size_t len = equals != NULL ? (size_t)(equals - *env) : 0;
        const char *nearest;

        if (len < prefix_len || strncmp(*env, f->env_prefix, prefix_len) != 0 ||
            flags_is_known_env(f, *env, len)) {
            continue;
        }
        if (equals[1] != '\0' &&
            flags_is_guarded(f, *env + prefix_len, len - prefix_len, &nearest)) {
            return flags_fail_env(f, *env, len, nearest, ret_error);
        }
        if (f->warn != NULL && !f->quiet) {
            f->warn(f->warn_ctx, *env, "unrecognized environment variable");
        }
    }
    return 0;
}

/* --- command line ----------------------------------------------------------------------------- */

/* Of flags that begin so, the only one. */
static const struct flag *flags_find_beginning(const struct flags *f, const char *name, size_t len)
{
    const struct flag *found = NULL;

    for (size_t i = 0; i < f->n; i++) {
        if (strncmp(f->table[i].name, name, len) == 0) {
            if (found != NULL) {
                return NULL;
            }
            found = &f->table[i];
        }
    }
    return found;
}

static const struct flag *flags_find_letter(const struct flags *f, char letter)
{
    for (const struct flag_letter *l = f->letters; l != NULL && l->name != NULL; l++) {
        if (l->letter == letter) {
            return flags_find(f, l->name, strlen(l->name));
        }
    }
    return NULL;
}

static const char *flags_nearest(const struct flags *f, const char *name, size_t len)
{
    char word[FLAG_NAME_MAX];
    struct nearest n = {.word = word};

    (void)snprintf(word, sizeof word, "%.*s", (int)len, name);
    for (size_t i = 0; i < f->n; i++) {
        if (!flag_is_refused(&f->table[i])) {
            nearest_try(&n, f->table[i].name);
        }
    }
    return nearest_close(&n);
}

/* `value` NULL: none was joined to the flag; it may be the next argument. */
static int flags_take_value(const struct flags *f,
                            const char *value,
                            int argc,
                            char **argv,
                            int *at,
                            struct flags_fault *fault)
{
    if (value == NULL && flag_is_bool(fault->flag)) {
        value = "true";
    } else if (value == NULL && *at + 1 < argc) {
        value = argv[++*at];
    }
    fault->value = value;
    fault->wrong = value == NULL ? FLAGS_NO_VALUE : FLAGS_BAD_VALUE;
    return value == NULL ? KVS_E_INVALID : flags_give(f, fault->flag, value);
}

static int
flags_take_name(const struct flags *f, int argc, char **argv, int *at, struct flags_fault *fault)
{
    const char *name = fault->word + (fault->word[1] == '-' ? 2 : 1);
    size_t len = strcspn(name, "=");

    fault->len = (size_t)(name - fault->word) + len;
    fault->flag = flags_find(f, name, len);
    if (fault->flag == NULL && f->style == FLAGS_GETOPT) {
        fault->flag = flags_find_beginning(f, name, len);
    }
    if (fault->flag == NULL) {
        fault->nearest = flags_nearest(f, name, len);
        return KVS_E_INVALID;
    }
    return flags_take_value(f, name[len] == '=' ? name + len + 1 : NULL, argc, argv, at, fault);
}

/* -w json, -wjson, -w=json; several booleans may share the dash. */
static int
flags_take_letters(const struct flags *f, int argc, char **argv, int *at, struct flags_fault *fault)
{
    for (const char *letter = fault->word + 1;; letter++) {
        const char *rest = letter + 1;
        bool more = f->style == FLAGS_GETOPT ? *rest != '\0' && *rest != '='
                                             : flags_find_letter(f, *rest) != NULL; /* or -ftrue */

        fault->len = (size_t)(rest - fault->word);
        fault->flag = flags_find_letter(f, *letter);
        if (fault->flag == NULL) {
            fault->wrong = FLAGS_UNKNOWN;
            return KVS_E_INVALID;
        }
        if (!flag_is_bool(fault->flag) || !more) {
            const char *value = *rest == '=' ? rest + 1 : rest;

            return flags_take_value(f, *rest != '\0' ? value : NULL, argc, argv, at, fault);
        }
        if (flags_take_value(f, NULL, argc, argv, at, fault) != 0) {
            return KVS_E_INVALID;
        }
    }
}

int flags_take(const struct flags *f, int argc, char **argv, int *at, struct flags_fault *ret_fault)
{
    const char *word = argv[*at];

    *ret_fault = (struct flags_fault){.wrong = FLAGS_UNKNOWN, .word = word};
    return f->style == FLAGS_GO || word[1] == '-'
               ? flags_take_name(f, argc, argv, at, ret_fault)
               : flags_take_letters(f, argc, argv, at, ret_fault);
}

/* --- servers ---------------------------------------------------------------------------------- */

/* In the words of Go's flag package. */
static int flags_fail_take(const struct flags_fault *fault, struct kvs_error *ret_error)
{
    int dashes = fault->word[1] == '-' ? 2 : 1;
    bool has_nearest = fault->nearest != NULL;

    switch (fault->wrong) {
    case FLAGS_NO_VALUE:
        return error_set(ret_error, KVS_E_INVALID, "flag needs an argument: -%s",
                         fault->flag->name);
    case FLAGS_BAD_VALUE:
        return flags_fail_value(fault->flag, fault->value, "--", fault->flag->name, ret_error);
    case FLAGS_UNKNOWN:
        break;
    }
    return error_set(ret_error, KVS_E_INVALID, "flag provided but not defined: -%.*s%s%s%s",
                     (int)fault->len - dashes, fault->word + dashes,
                     has_nearest ? "; did you mean --" : "", has_nearest ? fault->nearest : "",
                     has_nearest ? "?" : "");
}

static int
flags_parse_arg(const struct flags *f, int argc, char **argv, int *at, struct kvs_error *ret_error)
{
    const char *arg = argv[*at];
    size_t dashes = arg[0] != '-' ? 0 : arg[1] != '-' ? 1 : 2;
    struct flags_fault fault;

    if (dashes == 0 || arg[dashes] == '\0' || arg[dashes] == '=') {
        return error_set(ret_error, KVS_E_INVALID, "'%s' is not a valid flag", arg);
    }
    return flags_take(f, argc, argv, at, &fault) == 0 ? 0 : flags_fail_take(&fault, ret_error);
}

static int
flags_parse_args(const struct flags *f, int argc, char **argv, struct kvs_error *ret_error)
{
    int err = 0;

    for (int at = 1; err == 0 && at < argc; at++) {
        err = flags_parse_arg(f, argc, argv, &at, ret_error);
    }
    return err;
}

int flags_parse_command_line(const struct flags *f,
                             int argc,
                             char **argv,
                             struct kvs_error *ret_error)
{
    return flags_parse_args(f, argc, argv, ret_error);
}

int flags_parse(const struct flags *f, int argc, char **argv, struct kvs_error *ret_error)
{
    int err = flags_parse_env(f, ret_error);

    if (err == 0) {
        err = flags_parse_args(f, argc, argv, ret_error);
    }
    return err != 0 ? err : flags_check_unknown_env(f, ret_error);
}

void flags_print(const struct flags *f)
{
    for (size_t i = 0; i < f->n; i++) {
        const struct flag *flag = &f->table[i];
        const char *value = flag->default_text != NULL ? flag->default_text : "";

        if (flag_is_refused(flag)) {
            continue;
        }
        if (flag->section != NULL) {
            (void)printf("\n%s:\n", flag->section);
        }
        (void)printf("  --%s '%s'\n      %s\n", flag->name, value, flag->help);
    }
}
