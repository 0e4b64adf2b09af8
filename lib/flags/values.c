/* What the text of a flag's value means. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/duration.h"
#include "flags/flags.h"

int flags_parse_duration_ms(const char *text, uint32_t *ret_ms)
{
    uint64_t ms;

    if (!duration_parse_ms(text, UINT32_MAX, &ms)) {
        return KVS_E_INVALID;
    }
    *ret_ms = (uint32_t)ms;
    return 0;
}

static int flags_parse_u64(const char *text, uint64_t max, uint64_t *ret_value)
{
    char *end;
    unsigned long long value;

    if (!isdigit((unsigned char)text[0])) {
        return KVS_E_INVALID;
    }
    errno = 0;
    value = strtoull(text, &end, 10);
    if (errno != 0 || *end != '\0' || value > max) {
        return KVS_E_INVALID;
    }
    *ret_value = value;
    return 0;
}

static int flags_parse_i64(const char *text, int64_t *ret_value)
{
    char *end;
    long long value;

    errno = 0;
    value = strtoll(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0') {
        return KVS_E_INVALID;
    }
    *ret_value = value;
    return 0;
}

/* The spellings that Go's strconv.ParseBool takes. */
static int flags_parse_bool(const char *text, bool *ret_value)
{
    static const char *const yes[] = {"1", "t", "T", "true", "TRUE", "True"};
    static const char *const no[] = {"0", "f", "F", "false", "FALSE", "False"};

    for (size_t i = 0; i < sizeof yes / sizeof yes[0]; i++) {
        if (strcmp(text, yes[i]) == 0) {
            *ret_value = true;
            return 0;
        }
        if (strcmp(text, no[i]) == 0) {
            *ret_value = false;
            return 0;
        }
    }
    return KVS_E_INVALID;
}

static int flags_add_to_list(struct flag_list *list, const char *value)
{
    if (list->n == FLAG_LIST_MAX) {
        return KVS_E_INVALID;
    }
    list->items[list->n++] = value;
    return 0;
}

static bool is_same_number(const char *a, const char *b)
{
    char *end_a;
    char *end_b;
    double x = strtod(a, &end_a);
    double y = strtod(b, &end_b);

    return end_a != a && *end_a == '\0' && end_b != b && *end_b == '\0' && x <= y && x >= y;
}

bool flag_is_default(const struct flag *flag, const char *value)
{
    const char *usual = flag->default_text;
    uint64_t ms[2];
    bool on[2];

    if (usual == NULL) {
        return false;
    }
    if (flag_is_bool(flag)) {
        return flags_parse_bool(value, &on[0]) == 0 && flags_parse_bool(usual, &on[1]) == 0 &&
               on[0] == on[1];
    }
    return strcmp(value, usual) == 0 || is_same_number(value, usual) ||
           (duration_parse_ms(value, UINT64_MAX, &ms[0]) &&
            duration_parse_ms(usual, UINT64_MAX, &ms[1]) && ms[0] == ms[1]);
}

int flag_assign(const struct flag *flag, const char *value)
{
    uint64_t number = 0;
    int err = 0;

    switch (flag->type) {
    case FLAG_STRING:
    case FLAG_CSV:
    case FLAG_OPTIONAL:
        *(const char **)flag->target = value;
        return 0;
    case FLAG_LIST:
        return flags_add_to_list(flag->target, value);
    case FLAG_BOOL:
        return flags_parse_bool(value, flag->target);
    case FLAG_UINT:
    case FLAG_U32:
        err = flags_parse_u64(value, UINT32_MAX, &number);
        if (err == 0) {
            *(uint32_t *)flag->target = (uint32_t)number;
        }
        return err;
    case FLAG_U64:
        return flags_parse_u64(value, UINT64_MAX, flag->target);
    case FLAG_I64:
        return flags_parse_i64(value, flag->target);
    case FLAG_DURATION_MS:
        return flags_parse_duration_ms(value, flag->target);
    case FLAG_LONG_DURATION_MS:
        return duration_parse_ms(value, UINT64_MAX, flag->target) ? 0 : KVS_E_INVALID;
    case FLAG_NO_EFFECT:
    case FLAG_NO_EFFECT_BOOL:
        return 0;
    case FLAG_REFUSED:
    case FLAG_REFUSED_BOOL:
        return *value == '\0' || flag_is_default(flag, value) ? 0 : KVS_E_INVALID;
    }
    return KVS_E_INVALID;
}
