/* Kubernetes' named string formats: format.dns1123Label().validate('a') is none if the string is
 * valid, else a list of errors. */
#include <string.h>

#include "base/timestamp.h"
#include "base/view.h"
#include "cel/collection.h"
#include "kube/object/cel/library_int.h"
#include "kube/object/text/names.h"

struct format {
    const char *name;
    kube_name_fn check; /* NULL: `is_valid` */
    bool is_prefix;     /* a name prefix, which may end with a dash */
    bool (*is_valid)(struct kvs_view text);
    const char *message;   /* if `is_valid` fails */
    uint64_t pattern_size; /* of upstream's expression, which the cost depends on */
};

/* ---- formats other than names ---- */

static bool is_uuid(struct kvs_view text)
{
    static const size_t ends[] = {8, 12, 16, 20}; /* a dash may follow so many digits */
    const char *at = text.data;
    size_t n_digits = 0;

    for (size_t i = 0; i < text.len; i++) {
        bool is_end = false;

        for (size_t e = 0; e < ARRAY_LEN(ends); e++) {
            is_end = is_end || (n_digits == ends[e] && i > 0 && at[i - 1] != '-');
        }
        if (at[i] != '\0' && strchr("0123456789abcdefABCDEF", at[i]) != NULL) {
            n_digits++;
        } else if (at[i] != '-' || !is_end) {
            return false;
        }
    }
    return n_digits == 32;
}

static bool is_base64(struct kvs_view text)
{
    const char *at = text.data;
    size_t n_padding = 0;

    for (size_t i = 0; i < text.len; i++) {
        bool is_letter = (at[i] >= 'a' && at[i] <= 'z') || (at[i] >= 'A' && at[i] <= 'Z') ||
                         (at[i] >= '0' && at[i] <= '9') || at[i] == '+' || at[i] == '/';

        n_padding += at[i] == '=';
        if (!is_letter && at[i] != '=') {
            return false;
        }
        if (is_letter && n_padding > 0) {
            return false;
        }
    }
    return text.len > 0 && text.len % 4 == 0 && n_padding <= 2;
}

static bool is_datetime(struct kvs_view text)
{
    struct timestamp_scan scan;
    struct timestamp t;

    return timestamp_parse(text, false, &t, &scan);
}

static bool is_date(struct kvs_view text)
{
    char whole[] = "0000-00-00T00:00:00Z";

    if (text.len != 10) {
        return false;
    }
    memcpy(whole, text.data, text.len);
    return is_datetime(view_str(whole));
}

static const struct format formats[] = {
    {"dns1123Label", kube_name_dns1123_label, false, NULL, NULL, 30},
    {"dns1123Subdomain", kube_name_dns1123_subdomain, false, NULL, NULL, 60},
    {"dns1035Label", kube_name_dns1035_label, false, NULL, NULL, 30},
    {"qualifiedName", kube_name_qualified, false, NULL, NULL, 60},
    {"dns1123LabelPrefix", kube_name_dns1123_label, true, NULL, NULL, 30},
    {"dns1123SubdomainPrefix", kube_name_dns1123_subdomain, true, NULL, NULL, 60},
    {"dns1035LabelPrefix", kube_name_dns1035_label, true, NULL, NULL, 30},
    {"labelValue", kube_name_label_value, false, NULL, NULL, 40},
    {"uri", NULL, false, NULL, NULL, 1103},
    {"uuid", NULL, false, is_uuid, "does not match the UUID format", 70},
    {"byte", NULL, false, is_base64, "invalid base64", 84},
    {"date", NULL, false, is_date, "invalid date", 71},
    {"datetime", NULL, false, is_datetime, "invalid datetime", 71},
};

static const struct cel_class format_class = {.name = "kubernetes.NamedFormat"};

static struct cel_value make(const struct format *f)
{
    return (struct cel_value){.kind = CEL_OBJECT, .u.ref = {.class = &format_class, .data = f}};
}

/* ---- checking ---- */

static struct cel_value some(struct cel_run *run, const struct cel_value *list)
{
    struct cel_value *copy = arena_alloc(run->arena, sizeof *copy);

    if (copy == NULL) {
        return cel_no_memory(run);
    }
    *copy = *list;
    return cel_optional(copy);
}

static struct cel_value one_message(struct cel_run *run, const char *message)
{
    struct cel_value text = cel_string(view_str(message));
    struct cel_value list = cel_list();

    return cel_list_add(run, &list, &text) ? some(run, &list) : cel_no_memory(run);
}

static struct cel_value
check_name(struct cel_run *run, const struct format *f, struct kvs_view text)
{
    struct kube_name_messages messages;
    struct cel_value list = cel_list();
    const char *at = text.data;

    if (f->is_prefix && text.len > 1 && at[text.len - 1] == '-') {
        char *copy = arena_strndup(run->arena, at, text.len);

        if (copy == NULL) {
            return cel_no_memory(run);
        }
        copy[text.len - 1] = 'a';
        text.data = copy;
    }
    if (f->check(text, &messages)) {
        return cel_optional(NULL);
    }
    for (size_t i = 0; i < messages.count; i++) {
        struct cel_value message = cel_string(view_str(messages.text[i]));

        if (!cel_list_add(run, &list, &message)) {
            return cel_no_memory(run);
        }
    }
    return some(run, &list);
}

static struct cel_value check_uri(struct cel_run *run, struct kvs_view text)
{
    struct cel_value why = kube_cel_url_refusal(run, text);

    if (why.kind != CEL_STRING) {
        return cel_is_error(&why) ? why : cel_optional(NULL);
    }
    return one_message(run, why.u.text.data);
}

static CEL_FUNCTION(validate)
{
    const struct format *f = args[0].u.ref.data;
    struct kvs_view text = args[1].u.text;

    if (f->check != NULL) {
        return check_name(run, f, text);
    }
    if (f->is_valid == NULL) {
        return check_uri(run, text);
    }
    return f->is_valid(text) ? cel_optional(NULL) : one_message(run, f->message);
}

static CEL_COST(validated)
{
    const struct format *f = args[0].u.ref.data;

    return cel_cost_part(1 + cel_size(&args[1]), 0.1) * cel_cost_part(f->pattern_size, 0.25);
}

/* The format is not known yet, so upstream assumes a pattern of 128 characters. */
static CEL_COST_AHEAD(validated_ahead)
{
    *ret_size = (struct cel_range){0, UINT64_MAX};
    return cel_range_part(cel_range_part(args[1].size, 0.1), 128 * 0.25);
}

static const struct cel_cost cost_validated = {validated, validated_ahead};

/* ---- names ---- */

static CEL_FUNCTION(named)
{
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        if (view_equal_str(args[0].u.text, formats[i].name)) {
            struct cel_value format = make(&formats[i]);

            return some(run, &format);
        }
    }
    return cel_optional(NULL);
}

/* A function does not know the name it was called by, so each format needs its own. */
#define NAMED(index)                                                                               \
    static struct cel_value format_##index(struct cel_run *run, const struct cel_value *args,      \
                                           size_t n)                                               \
    {                                                                                              \
        (void)run;                                                                                 \
        (void)args;                                                                                \
        (void)n;                                                                                   \
        return make(&formats[index]);                                                              \
    }

NAMED(0)
NAMED(1)
NAMED(2)
NAMED(3)
NAMED(4)
NAMED(5)
NAMED(6)
NAMED(7)
NAMED(8)
NAMED(9)
NAMED(10)
NAMED(11)
NAMED(12)

#define FORMAT "kubernetes.NamedFormat"

static const struct cel_function functions[] = {
    {"(" FORMAT ").validate(string) -> optional(list(string))", validate, &cost_validated, 0},
    {"format.named(string) -> optional(" FORMAT ")", named, NULL, 0},
    {"format.dns1123Label() -> " FORMAT, format_0, NULL, 0},
    {"format.dns1123Subdomain() -> " FORMAT, format_1, NULL, 0},
    {"format.dns1035Label() -> " FORMAT, format_2, NULL, 0},
    {"format.qualifiedName() -> " FORMAT, format_3, NULL, 0},
    {"format.dns1123LabelPrefix() -> " FORMAT, format_4, NULL, 0},
    {"format.dns1123SubdomainPrefix() -> " FORMAT, format_5, NULL, 0},
    {"format.dns1035LabelPrefix() -> " FORMAT, format_6, NULL, 0},
    {"format.labelValue() -> " FORMAT, format_7, NULL, 0},
    {"format.uri() -> " FORMAT, format_8, NULL, 0},
    {"format.uuid() -> " FORMAT, format_9, NULL, 0},
    {"format.byte() -> " FORMAT, format_10, NULL, 0},
    {"format.date() -> " FORMAT, format_11, NULL, 0},
    {"format.datetime() -> " FORMAT, format_12, NULL, 0},
};

const struct cel_library kube_cel_format = {functions, ARRAY_LEN(functions)};
