#include "kube/api/browsers.h"

#include "base/alloc.h"
#include "base/error.h"
#include "base/utf8.h"
#include "base/view.h"
#include "regex/regex.h"

/* Origins are matched before authentication. A real one takes far fewer steps. */
enum { MATCH_STEPS_MAX = 100 * 1000 };

struct api_browsers {
    struct buf hsts; /* with its NUL; empty: none */
    size_t n_origins;
    struct regex *origins[];
};

static int browsers_refuse(struct kvs_error *error,
                           const char *flag,
                           struct kvs_view item,
                           struct kvs_view why)
{
    return error_set(error, KVS_E_INVALID, "--%s: \"%.*s\": %.*s", flag, PRINT_VIEW(item),
                     PRINT_VIEW(why));
}

static bool contains(struct kvs_view text, const char *part)
{
    return memmem(text.data, text.len, part, strlen(part)) != NULL;
}

static int
browsers_add_origin(struct api_browsers *b, struct kvs_view pattern, struct kvs_error *error)
{
    BUF(why);
    int err = KVS_E_INVALID;

    /* A bare example.com would also match example.com.evil.test. */
    if ((contains(pattern, "^") || contains(pattern, "//")) &&
        (contains(pattern, "$") || contains(pattern, ":"))) {
        err = regex_new(pattern, &b->origins[b->n_origins], &why);
    } else {
        buf_append_str(&why, "anchor the host's start with ^ or //, and its end with $ or :");
    }
    b->n_origins += err == 0;
    if (err == KVS_E_INVALID) {
        err = browsers_refuse(error, "cors-allowed-origins", pattern, buf_view(&why));
    }
    return err;
}

static int browsers_read_hsts(struct api_browsers *b, const char *list, struct kvs_error *error)
{
    struct kvs_view item;
    struct kvs_view age;

    while (view_next_item(&list, &item)) {
        bool is_age = view_cut_prefix(item, "max-age=", &age) && age.len > 0 &&
                      view_trim(age, "0123456789").len == 0;

        if (!is_age && !view_equal_str(item, "includeSubDomains") &&
            !view_equal_str(item, "preload")) {
            return browsers_refuse(
                error, "strict-transport-security-directives", item,
                view_str("expected max-age=SECONDS, includeSubDomains or preload"));
        }
        buf_append_str(&b->hsts, b->hsts.len == 0 ? "" : "; ");
        buf_append_view(&b->hsts, item);
    }
    if (b->hsts.len > 0) {
        buf_append_u8(&b->hsts, 0);
    }
    return b->hsts.failed ? KVS_E_NOMEM : 0;
}

int api_browsers_new(const struct kube_api_options *options,
                     struct api_browsers **ret_browsers,
                     struct kvs_error *error)
{
    const char *origins = options->cors_origins == NULL ? "" : options->cors_origins;
    const char *hsts = options->hsts_directives == NULL ? "" : options->hsts_directives;
    struct api_browsers *b;
    struct kvs_view item;
    size_t n = 0;
    int err;

    for (const char *at = origins; view_next_item(&at, &item);) {
        n++;
    }
    if (n == 0 && hsts[0] == '\0') {
        return 0;
    }
    b = kvs_calloc(1, sizeof *b + n * sizeof(struct regex *));
    if (b == NULL) {
        return KVS_E_NOMEM;
    }
    buf_init(&b->hsts);
    err = browsers_read_hsts(b, hsts, error);
    while (err == 0 && view_next_item(&origins, &item)) {
        err = browsers_add_origin(b, item, error);
    }
    if (err != 0) {
        api_browsers_free(b);
        return err;
    }
    *ret_browsers = b;
    return 0;
}

void api_browsers_free(struct api_browsers *b)
{
    if (b != NULL) {
        for (size_t i = 0; i < b->n_origins; i++) {
            regex_free(b->origins[i]);
        }
        buf_fini(&b->hsts);
        kvs_free(b);
    }
}

static bool browsers_allow(const struct api_browsers *b, struct kvs_view origin)
{
    if (origin.len == 0 || !utf8_is_valid(origin)) {
        return false;
    }
    for (size_t i = 0; i < b->n_origins; i++) {
        uint64_t steps = MATCH_STEPS_MAX;
        bool found;

        if (regex_find(b->origins[i], origin, 0, &steps, &found, NULL) == 0 && found) {
            return true;
        }
    }
    return false;
}

static int browsers_add_cors(struct rpc_call *call, struct kvs_view origin)
{
    const struct rpc_http_field fields[] = {
        {"access-control-allow-origin",
         arena_strndup(rpc_call_arena(call), origin.data, origin.len)},
        {"access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE, PATCH"},
        {"access-control-allow-headers", "Content-Type, Content-Length, Accept-Encoding, "
                                         "X-CSRF-Token, Authorization, X-Requested-With, "
                                         "If-Modified-Since"},
        {"access-control-expose-headers", "Date"},
        {"access-control-allow-credentials", "true"}};
    int err = fields[0].value == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(fields); i++) {
        err = rpc_http_add_field(call, fields[i].name, fields[i].value);
    }
    return err;
}

bool api_browsers_handle(const struct api_browsers *b, struct rpc_call *call)
{
    struct kvs_view origin;
    bool is_preflight = false;
    int err = 0;

    if (b->hsts.len > 0) {
        err = rpc_http_add_field(call, "strict-transport-security", (const char *)b->hsts.data);
    }
    if (err == 0 && rpc_call_header(call, "origin", &origin) && browsers_allow(b, origin)) {
        err = browsers_add_cors(call, origin);
        is_preflight = view_equal_str(rpc_http_method(call), "OPTIONS");
    }
    if (err != 0) {
        rpc_fail_err(call, err);
    } else if (is_preflight) {
        rpc_http_reply(call, 204, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
    }
    return err != 0 || is_preflight;
}
