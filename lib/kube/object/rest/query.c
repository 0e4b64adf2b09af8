#include "kube/object/rest/query.h"

#include <string.h>
#include <strings.h>

#include "base/view.h"
#include "kube/object/text/duration.h"

/* The query is read before its user is authorized. */
enum { NAMES_MAX = 64, PAIRS_MAX = 10000 };

static int hex_digit(char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int kube_percent_decode(struct arena *arena,
                        struct kvs_view text,
                        bool plus,
                        struct kvs_view *ret_text)
{
    const char *from = text.data;
    char *to = arena_alloc(arena, text.len);
    size_t len = 0;

    if (to == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < text.len; i++) {
        char c = from[i];

        if (c == '%') {
            int high = i + 2 < text.len ? hex_digit(from[i + 1]) : -1;
            int low = i + 2 < text.len ? hex_digit(from[i + 2]) : -1;

            if (high < 0 || low < 0) {
                return KVS_E_INVALID;
            }
            c = (char)(high << 4 | low);
            i += 2;
        } else if (c == '+' && plus) {
            c = ' ';
        }
        to[len++] = c;
    }
    *ret_text = view_make(to, len);
    return 0;
}

/* --- values ----------------------------------------------------------------------------------- */

/* Whatever is not "0" or "false" switches on, as in Go's conversion of queries. */
static bool query_bool(struct kvs_view text)
{
    return !view_equal_str(text, "0") &&
           !(text.len == 5 && strncasecmp(text.data, "false", text.len) == 0);
}

/* As Go's strconv.ParseInt. */
static bool query_number(struct kvs_view text, int64_t *ret_number)
{
    const char *digits = text.data;
    bool is_signed = text.len > 0 && (digits[0] == '-' || digits[0] == '+');
    int64_t sign = is_signed && digits[0] == '-' ? -1 : 1;
    int64_t number = 0;

    for (size_t i = is_signed; i < text.len; i++) {
        if (digits[i] < '0' || digits[i] > '9' || __builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, sign * (digits[i] - '0'), &number)) {
            return false;
        }
    }
    *ret_number = number;
    return text.len > is_signed;
}

static bool query_validation(struct kvs_view text, enum kube_validation *ret_validation)
{
    static const char *const names[] = {"", "Ignore", "Warn", "Strict"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (view_equal_str(text, names[i])) {
            *ret_validation = (enum kube_validation)i;
            return true;
        }
    }
    return false;
}

bool kube_propagation_parse(struct kvs_view text, enum kube_propagation *ret_propagation)
{
    static const char *const names[] = {"", "Orphan", "Background", "Foreground"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (view_equal_str(text, names[i])) {
            *ret_propagation = (enum kube_propagation)i;
            return true;
        }
    }
    return false;
}

/* --- options ---------------------------------------------------------------------------------- */

/* Options that are kept as they are. */
static struct kvs_view *query_text(struct kube_query *q, struct kvs_view name)
{
    const struct {
        const char *name;
        struct kvs_view *to;
    } texts[] = {
        {"labelSelector", &q->label_selector},
        {"fieldSelector", &q->field_selector},
        {"resourceVersion", &q->resource_version},
        {"resourceVersionMatch", &q->resource_version_match},
        {"continue", &q->continue_token},
        {"fieldManager", &q->field_manager},
        {"includeObject", &q->include_object},
        {"pretty", &q->pretty},
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (view_equal_str(name, texts[i].name)) {
            return texts[i].to;
        }
    }
    return NULL;
}

static bool *query_flag(struct kube_query *q, struct kvs_view name)
{
    const struct {
        const char *name;
        bool *to;
    } flags[] = {
        {"watch", &q->watch},
        {"allowWatchBookmarks", &q->bookmarks},
        {"sendInitialEvents", &q->send_initial_events},
        {"force", &q->force},
        {KUBE_OPTION_UNSAFE_DELETE, &q->is_unsafe},
    };

    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (view_equal_str(name, flags[i].name)) {
            return flags[i].to;
        }
    }
    return NULL;
}

/* With data, also if it is empty. */
static struct kvs_view query_kept(struct kvs_view value)
{
    return value.len == 0 ? view_make("", 0) : value;
}

/* Values below zero mean: all, at once, and a second. */
static bool
query_set_number(struct kube_query *q, enum kube_query_number which, struct kvs_view value)
{
    int64_t number;

    if (which == KUBE_QUERY_TIMEOUT) { /* no request takes that long, and watches have the other */
        return value.len == 0 || kube_duration_parse(value, &number, NULL) == 0;
    }
    if (!query_number(value, &number)) {
        return false;
    }
    if (which == KUBE_QUERY_LIMIT) {
        q->limit = number < 0 ? 0 : (uint64_t)number;
    } else if (which == KUBE_QUERY_TIMEOUT_SECONDS) {
        q->timeout_s = number;
    } else {
        q->grace_period_s = number < 0 ? 1 : number;
    }
    return true;
}

static void query_value(struct kube_query *q, struct kvs_view name, struct kvs_view value)
{
    for (size_t i = 0; i < KUBE_QUERY_NUMBER_COUNT; i++) {
        if (view_equal_str(name, kube_query_number_name((enum kube_query_number)i)) &&
            !query_set_number(q, (enum kube_query_number)i, value)) {
            q->bad_numbers[i] = query_kept(value);
        }
    }
    if (view_equal_str(name, "fieldValidation")) {
        q->bad_validation =
            query_validation(value, &q->validation) ? view_make(NULL, 0) : query_kept(value);
    } else if (view_equal_str(name, "propagationPolicy")) {
        q->propagation_policy = query_kept(value);
        (void)kube_propagation_parse(value, &q->propagation); /* kube_query_check judges */
    } else if (view_equal_str(name, "orphanDependents")) {
        q->says_orphan = true;
        q->propagation = query_bool(value) ? KUBE_PROPAGATION_ORPHAN : KUBE_PROPAGATION_BACKGROUND;
    } else if (view_equal_str(name, "dryRun")) {
        q->dry_run = true;
        if (!view_equal_str(value, "All")) {
            q->bad_dry_run = query_kept(value);
        }
    }
}

void kube_query_set(struct kube_query *q, struct kvs_view name, struct kvs_view value)
{
    struct kvs_view *text = query_text(q, name);
    bool *flag = query_flag(q, name);

    if (text != NULL) {
        *text = value;
    } else if (flag != NULL) {
        *flag = query_bool(value);
    } else {
        query_value(q, name, value);
    }
}

/* --- the text --------------------------------------------------------------------------------- */

static int query_pair(struct arena *arena,
                      struct kvs_view pair,
                      struct kvs_view *ret_name,
                      struct kvs_view *ret_value)
{
    const char *equals = pair.len == 0 ? NULL : memchr(pair.data, '=', pair.len);
    size_t name_len = equals == NULL ? pair.len : (size_t)(equals - (const char *)pair.data);
    int err = kube_percent_decode(arena, view_make(pair.data, name_len), true, ret_name);

    *ret_value = view_make(NULL, 0);
    if (err == 0 && equals != NULL) {
        err = kube_percent_decode(arena, view_make(equals + 1, pair.len - name_len - 1), true,
                                  ret_value);
    }
    return err;
}

bool kube_query_has(struct arena *arena, struct kvs_view query, const char *name)
{
    const char *from = query.len == 0 ? "" : query.data;
    const char *end = from + query.len;

    while (from < end) {
        const char *ampersand = memchr(from, '&', (size_t)(end - from));
        size_t len = (size_t)((ampersand == NULL ? end : ampersand) - from);
        struct kvs_view found;
        struct kvs_view value;

        if (query_pair(arena, view_make(from, len), &found, &value) == 0 &&
            view_equal_str(found, name)) {
            return true;
        }
        from += len + 1;
    }
    return false;
}

/* Of an option that is there twice the first counts, as in Go. Only dryRun is a list. */
static bool query_is_new(const struct kvs_view *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal(names[i], names[n])) {
            return false;
        }
    }
    return true;
}

int kube_query_parse(struct arena *arena,
                     struct kvs_view query,
                     struct kube_query *ret_query,
                     struct kube_status *status)
{
    const char *from = query.len == 0 ? "" : query.data;
    const char *end = from + query.len;
    struct kvs_view names[NAMES_MAX + 1];

    *ret_query = (struct kube_query){.grace_period_s = -1};
    for (size_t n = 0, n_pairs = 1; from < end; n_pairs++) {
        const char *ampersand = memchr(from, '&', (size_t)(end - from));
        size_t len = (size_t)((ampersand == NULL ? end : ampersand) - from);
        struct kvs_view value;
        bool is_new;
        int err;

        if (n_pairs > PAIRS_MAX) {
            kube_status_bad_request(status, "more than %d options in the query", PAIRS_MAX);
            return KVS_E_INVALID;
        }
        err = query_pair(arena, view_make(from, len), &names[n], &value);
        if (err == KVS_E_INVALID) {
            kube_status_bad_request(status, "invalid URL escape in query");
        }
        if (err != 0) {
            return err;
        }
        is_new = query_is_new(names, n);
        if (is_new && n == NAMES_MAX) {
            kube_status_bad_request(status, "more than %d different options in the query",
                                    NAMES_MAX);
            return KVS_E_INVALID;
        }
        if (is_new || view_equal_str(names[n], "dryRun")) {
            kube_query_set(ret_query, names[n], value);
        }
        n += is_new;
        from += len + 1;
    }
    return 0;
}
