#include "regex/regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "regex/regex_int.h"

/* Steps of the first try; what needs more is tried again with four times as many. */
#define STEPS_FIRST    64
#define STEPS_PER_BYTE 8
#define STEPS_LAST     (8u << 20)

/* PCRE2 counts steps per start position, and not the bytes that a repetition scans. A callout
 * before each item of the pattern counts all the work of one try, in scanned bytes. */
#define WORK_PER_STEP 16
#define WORK_PER_ITEM 4

struct regex {
    pcre2_general_context *memory;
    pcre2_code *code;
};

static void *regex_malloc(size_t size, void *ctx)
{
    (void)ctx;
    return kvs_malloc(size);
}

static void regex_release(void *memory, void *ctx)
{
    (void)ctx;
    kvs_free(memory);
}

/* ---- compile ---- */

/* A script that PCRE2 does not know, as the pattern names it: \p{sc:Foo} was \p{Foo}. */
static int refuse_script(const struct regex_reader *reader, size_t at)
{
    const char *text = (const char *)reader->out->data;
    size_t begin = at;
    BUF(script);

    while (begin > 0 && text[begin] != ':') {
        begin--;
    }
    buf_append_str(&script, "\\p{");
    buf_append(&script, text + begin + 1, at - begin - 1);
    return script.failed
               ? KVS_E_NOMEM
               : regex_refuse(reader, "invalid character class range", (const char *)script.data,
                              (const char *)script.data + script.len);
}

static int compile_failed(const struct regex_reader *reader, int code, size_t at)
{
    switch (code) {
    case PCRE2_ERROR_HEAP_FAILED:
        return KVS_E_NOMEM;
    case PCRE2_ERROR_UNKNOWN_UNICODE_PROPERTY:
        return refuse_script(reader, at);
    default:
        return regex_refuse(reader, "expression too large", reader->pattern, reader->end);
    }
}

static int compile_code(struct regex *r, const struct regex_reader *reader)
{
    static const uint32_t options = PCRE2_UTF | PCRE2_NO_UTF_CHECK | PCRE2_DOLLAR_ENDONLY |
                                    PCRE2_ALT_CIRCUMFLEX | PCRE2_NEVER_BACKSLASH_C;
    pcre2_compile_context *context = pcre2_compile_context_create(r->memory);
    size_t at = 0;
    int code = PCRE2_ERROR_HEAP_FAILED;

    if (context != NULL) {
        (void)pcre2_set_newline(context, PCRE2_NEWLINE_LF);
        r->code = pcre2_compile(reader->out->data, reader->out->len, options | PCRE2_AUTO_CALLOUT,
                                &code, &at, context);
        if (r->code == NULL && code == PCRE2_ERROR_PATTERN_TOO_LARGE) {
            /* It may fit without callouts, and stored schemas have to stay valid. */
            r->code =
                pcre2_compile(reader->out->data, reader->out->len, options, &code, &at, context);
        }
        pcre2_compile_context_free(context);
    }
    return r->code != NULL ? 0 : compile_failed(reader, code, at);
}

int regex_new(struct kvs_view pattern, struct regex **ret_regex, struct buf *why)
{
    struct regex *r = kvs_calloc(1, sizeof *r);
    const char *text = pattern.len > 0 ? pattern.data : "";
    struct buf out;
    struct regex_reader reader = {text, text + pattern.len, text, &out, why};
    int err;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    buf_init(&out);
    err = regex_translate(&reader);
    buf_append_u8(&out, 0);
    out.len -= out.failed ? 0 : 1;
    r->memory = pcre2_general_context_create(regex_malloc, regex_release, NULL);
    if (err == 0 && (out.failed || r->memory == NULL)) {
        err = KVS_E_NOMEM;
    }
    err = err != 0 ? err : compile_code(r, &reader);
    buf_fini(&out);
    if (err != 0) {
        regex_free(r);
        return why != NULL && why->failed ? KVS_E_NOMEM : err;
    }
    *ret_regex = r;
    return 0;
}

void regex_free(struct regex *r)
{
    if (r == NULL) {
        return;
    }
    pcre2_code_free(r->code);
    pcre2_general_context_free(r->memory);
    kvs_free(r);
}

/* ---- match ---- */

struct attempt {
    const struct regex *regex;
    pcre2_match_data *data;
    pcre2_match_context *context;
    struct kvs_view text;
    size_t from;
};

struct meter {
    uint64_t work_left;
    size_t position;
};

static int meter_cb(pcre2_callout_block *callout, void *ctx)
{
    struct meter *m = ctx;
    uint64_t work = WORK_PER_ITEM;

    if (callout->current_position > m->position) {
        work += callout->current_position - m->position;
    }
    m->position = callout->current_position;
    if (work > m->work_left) {
        return PCRE2_ERROR_MATCHLIMIT;
    }
    m->work_left -= work;
    return 0;
}

/* The number of steps is not known afterwards, so it is found by trying with more each time. What
 * takes few steps, as nearly all do, costs nothing extra. */
static int match_within(const struct attempt *a, uint64_t *steps)
{
    uint64_t limit = STEPS_FIRST + STEPS_PER_BYTE * (uint64_t)(a->text.len - a->from);
    struct meter meter;
    int result;

    (void)pcre2_set_callout(a->context, meter_cb, &meter);
    for (;;) {
        limit = limit < *steps ? limit : *steps;
        limit = limit < UINT32_MAX ? limit : UINT32_MAX;
        meter = (struct meter){WORK_PER_STEP * limit, a->from};
        (void)pcre2_set_match_limit(a->context, (uint32_t)limit);
        result = pcre2_match(a->regex->code, a->text.data, a->text.len, a->from, PCRE2_NO_UTF_CHECK,
                             a->data, a->context);
        if (result != PCRE2_ERROR_MATCHLIMIT) {
            return result;
        }
        *steps -= limit;
        if (*steps == 0 || limit >= STEPS_LAST) {
            return result;
        }
        limit *= 4;
    }
}

static int
find_with(const struct attempt *a, uint64_t *steps, bool *ret_found, struct regex_span *ret_span)
{
    int result = match_within(a, steps);

    switch (result) {
    case PCRE2_ERROR_NOMATCH:
        *ret_found = false;
        return 0;
    case PCRE2_ERROR_NOMEMORY:
        return KVS_E_NOMEM;
    default:
        break;
    }
    if (result < 0) {
        return KVS_E_TOO_LONG; /* steps, or the memory to come back to them */
    }
    *ret_found = true;
    if (ret_span != NULL) {
        const size_t *ends = pcre2_get_ovector_pointer(a->data);

        *ret_span = (struct regex_span){ends[0], ends[1]};
    }
    return 0;
}

int regex_find(const struct regex *r,
               struct kvs_view text,
               size_t from,
               uint64_t *steps,
               bool *ret_found,
               struct regex_span *ret_span)
{
    struct attempt a = {.regex = r, .text = text, .from = from};
    int err = KVS_E_NOMEM;

    kvs_assert(from <= text.len);
    if (text.len == 0) {
        a.text = VIEW_LITERAL("");
    }
    a.data = pcre2_match_data_create(1, r->memory);
    a.context = pcre2_match_context_create(r->memory);
    if (a.data != NULL && a.context != NULL) {
        err = find_with(&a, steps, ret_found, ret_span);
    }
    pcre2_match_context_free(a.context);
    pcre2_match_data_free(a.data);
    return err;
}
