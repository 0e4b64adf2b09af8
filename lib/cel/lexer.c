/* Characters to tokens, and what strings stand for. */
#include "cel/lexer_int.h"

#include <string.h>

#include "base/utf8.h"
#include "base/view.h"
#include "kvstore/err.h"

static const struct {
    const char *text;
    enum token_kind kind;
} marks[] = {
    /* The longer first. */
    {"==", TOKEN_EQUALS},      {"!=", TOKEN_NOT_EQUALS},
    {"<=", TOKEN_LESS_EQUALS}, {">=", TOKEN_GREATER_EQUALS},
    {"&&", TOKEN_AND},         {"||", TOKEN_OR},
    {"<", TOKEN_LESS},         {">", TOKEN_GREATER},
    {"[", TOKEN_BRACKET},      {"]", TOKEN_BRACKET_END},
    {"{", TOKEN_BRACE},        {"}", TOKEN_BRACE_END},
    {"(", TOKEN_PAREN},        {")", TOKEN_PAREN_END},
    {".", TOKEN_DOT},          {",", TOKEN_COMMA},
    {"-", TOKEN_MINUS},        {"!", TOKEN_NOT},
    {"?", TOKEN_QUESTION},     {":", TOKEN_COLON},
    {"+", TOKEN_PLUS},         {"*", TOKEN_STAR},
    {"/", TOKEN_SLASH},        {"%", TOKEN_PERCENT},
};

static const struct {
    const char *text;
    enum token_kind kind;
} words[] = {{"true", TOKEN_TRUE}, {"false", TOKEN_FALSE}, {"null", TOKEN_NULL}, {"in", TOKEN_IN}};

/* What is left of the text; 0 beyond its end. */
struct reader {
    const char *at;
    size_t left;
};

static char peek(struct reader r, size_t ahead)
{
    return ahead < r.left ? r.at[ahead] : '\0';
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_hex(char c)
{
    return is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

static size_t count(struct reader r, size_t from, bool (*is_one)(char))
{
    size_t n = 0;

    while (is_one(peek(r, from + n))) {
        n++;
    }
    return n;
}

/* ---- numbers ---- */

/* An exponent at `from`, or 0. */
static size_t exponent_len(struct reader r, size_t from)
{
    size_t sign = peek(r, from + 1) == '+' || peek(r, from + 1) == '-';
    size_t digits;

    if (peek(r, from) != 'e' && peek(r, from) != 'E') {
        return 0;
    }
    digits = count(r, from + 1 + sign, is_digit);
    return digits == 0 ? 0 : 1 + sign + digits;
}

static size_t number_len(struct reader r, enum token_kind *ret_kind)
{
    size_t len = count(r, 0, is_digit);
    size_t more = 0;

    *ret_kind = TOKEN_INT;
    if (len == 1 && r.at[0] == '0' && peek(r, 1) == 'x' && is_hex(peek(r, 2))) {
        len = 2 + count(r, 2, is_hex);
    } else {
        if (peek(r, len) == '.' && is_digit(peek(r, len + 1))) {
            more = 1 + count(r, len + 1, is_digit);
        }
        more += exponent_len(r, len + more);
    }
    if (more > 0) {
        *ret_kind = TOKEN_FLOAT;
    } else if (peek(r, len) == 'u' || peek(r, len) == 'U') {
        *ret_kind = TOKEN_UINT;
        more = 1;
    }
    return len + more;
}

/* ---- strings ---- */

/* Bytes of an escape after its backslash, if there is one of that form; else 0. */
static size_t escape_len(struct reader r, size_t at)
{
    char c = peek(r, at);
    size_t n_hex = c == 'x' || c == 'X' ? 2 : c == 'u' ? 4 : c == 'U' ? 8 : 0;

    if (n_hex > 0) {
        for (size_t i = 1; i <= n_hex; i++) {
            if (!is_hex(peek(r, at + i))) {
                return 0;
            }
        }
        return 1 + n_hex;
    }
    if (c >= '0' && c <= '3') {
        return peek(r, at + 1) >= '0' && peek(r, at + 1) <= '7' && peek(r, at + 2) >= '0' &&
                       peek(r, at + 2) <= '7'
                   ? 3
                   : 0;
    }
    return c != '\0' && strchr("abfnrtv\"'\\?`", c) != NULL ? 1 : 0;
}

/* Length of a quoted text with its quotes; 0 if it does not end, or has an unknown escape. */
static size_t quoted_len(struct reader r, size_t prefix, bool is_raw, size_t *ret_bad_at)
{
    char quote = peek(r, prefix);
    bool is_triple = peek(r, prefix + 1) == quote && peek(r, prefix + 2) == quote;
    size_t at = prefix + (is_triple ? 3 : 1);

    while (at < r.left) {
        if (r.at[at] == quote &&
            (!is_triple || (peek(r, at + 1) == quote && peek(r, at + 2) == quote))) {
            return at + (is_triple ? 3 : 1);
        }
        if (!is_triple && (r.at[at] == '\n' || r.at[at] == '\r')) {
            break;
        }
        if (r.at[at] == '\\' && !is_raw) {
            size_t len = escape_len(r, at + 1);

            if (len == 0) {
                at += 2;
                break;
            }
            at += len;
        }
        at++;
    }
    *ret_bad_at = at < r.left ? at : r.left;
    return is_triple ? prefix + 2 : 0; /* Without an end it is an empty text and something else. */
}

/* The letters before a quote: r, b, br. False if there is no quote behind them. */
static bool string_prefix(struct reader r, size_t *ret_len, bool *ret_is_raw, bool *ret_is_bytes)
{
    size_t n = 0;

    *ret_is_bytes = peek(r, n) == 'b' || peek(r, n) == 'B';
    n += *ret_is_bytes;
    *ret_is_raw = peek(r, n) == 'r' || peek(r, n) == 'R';
    n += *ret_is_raw;
    *ret_len = n;
    return peek(r, n) == '\'' || peek(r, n) == '"';
}

/* ---- tokens ---- */

static size_t word_len(struct reader r, enum token_kind *ret_kind)
{
    size_t len = 0;

    while (is_letter(peek(r, len)) || is_digit(peek(r, len))) {
        len++;
    }
    *ret_kind = TOKEN_IDENT;
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (view_equal_str(view_make(r.at, len), words[i].text)) {
            *ret_kind = words[i].kind;
        }
    }
    return len;
}

static size_t mark_len(struct reader r, enum token_kind *ret_kind)
{
    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        size_t len = strlen(marks[i].text);

        if (len <= r.left && memcmp(r.at, marks[i].text, len) == 0) {
            *ret_kind = marks[i].kind;
            return len;
        }
    }
    return 0;
}

/* Length of the token that begins here; 0 for none, then `ret_bad_len` are to be skipped. */
static size_t token_len(struct reader r, enum token_kind *ret_kind, size_t *ret_bad_len)
{
    size_t prefix;
    bool is_raw;
    bool is_bytes;

    *ret_bad_len = 0;
    if (string_prefix(r, &prefix, &is_raw, &is_bytes)) {
        *ret_kind = is_bytes ? TOKEN_BYTES : TOKEN_STRING;
        return quoted_len(r, prefix, is_raw, ret_bad_len);
    }
    if (is_digit(r.at[0]) || (r.at[0] == '.' && is_digit(peek(r, 1)))) {
        return number_len(r, ret_kind);
    }
    if (is_letter(r.at[0])) {
        return word_len(r, ret_kind);
    }
    return mark_len(r, ret_kind);
}

/* Blanks and comments. */
static size_t gap_len(struct reader r)
{
    size_t len = 0;

    for (;;) {
        char c = peek(r, len);

        if (c == '/' && peek(r, len + 1) == '/') {
            while (len < r.left && r.at[len] != '\n') {
                len++;
            }
        } else if (c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f') {
            len++;
        } else {
            return len;
        }
    }
}

static void report(struct source *s, struct reader r, uint32_t at, size_t *bad_len)
{
    size_t len = *bad_len;

    if (len == 0) {
        (void)utf8_at(view_make(r.at, r.left), 0, &len);
        /* A lone = & | takes the next byte with it. */
        len += strchr("=&|", r.at[0]) != NULL && len < r.left;
        *bad_len = len;
    }
    source_error(s, at, "Syntax error: token recognition error at: '%.*s'",
                 len > 500 ? 500 : (int)len, r.at);
}

struct token *lexer_read(struct source *s, struct arena *a)
{
    struct reader r = {s->text.data, s->text.len};
    struct token *tokens = arena_alloc(a, (s->text.len + 1) * sizeof *tokens);
    size_t n = 0;

    if (tokens == NULL) {
        return NULL;
    }
    for (;;) {
        size_t gap = gap_len(r);
        uint32_t at;
        size_t len;
        size_t bad_len = 0;

        r.at += gap;
        r.left -= gap;
        at = (uint32_t)(s->text.len - r.left);
        if (r.left == 0) {
            tokens[n] = (struct token){TOKEN_END, at, 0};
            return tokens;
        }
        len = token_len(r, &tokens[n].kind, &bad_len);
        tokens[n].at = at;
        tokens[n].len = (uint32_t)len;
        if (len > 0) {
            n++;
        } else {
            report(s, r, at, &bad_len);
            len = bad_len;
        }
        r.at += len;
        r.left -= len;
    }
}

/* ---- values of strings ---- */

static uint32_t number_of(const char *digits, size_t n, uint32_t base)
{
    uint32_t value = 0;

    for (size_t i = 0; i < n; i++) {
        uint32_t c = (unsigned char)digits[i];

        value = value * base + (c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10);
    }
    return value;
}

/* Puts what an escape (after its backslash) stands for; false if bytes cannot have it. */
static bool put_escape(struct reader r, size_t len, bool is_bytes, char *to, size_t *ret_len)
{
    static const char letters[] = "abfnrtv";
    static const char values[] = "\a\b\f\n\r\t\v";
    const char *letter = strchr(letters, r.at[0]);
    uint32_t point;

    *ret_len = 1;
    if (len == 1) {
        *to = letter != NULL ? values[letter - letters] : r.at[0];
        return true;
    }
    point = is_digit(r.at[0]) ? number_of(r.at, 3, 8) : number_of(r.at + 1, len - 1, 16);
    if (is_bytes) {
        *to = (char)point;
        return r.at[0] != 'u' && r.at[0] != 'U';
    }
    if (!utf8_can_encode(point)) {
        return false;
    }
    *ret_len = utf8_put(to, point);
    return true;
}

int lexer_unquote(struct kvs_view token, struct arena *a, struct kvs_view *ret_text)
{
    struct reader r = {token.data, token.len};
    size_t quotes;
    size_t n = 0;
    bool is_raw;
    bool is_bytes;
    char *text;

    (void)string_prefix(r, &quotes, &is_raw, &is_bytes);
    r.at += quotes;
    r.left -= quotes;
    quotes = r.left >= 6 && r.at[1] == r.at[0] && r.at[2] == r.at[0] ? 3 : 1;
    r.at += quotes;
    r.left -= quotes * 2;
    text = arena_alloc(a, r.left + 1);
    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < r.left; i++) {
        size_t put = 1;

        if (r.at[i] == '\\' && !is_raw) {
            size_t len = escape_len(r, i + 1);

            if (!put_escape((struct reader){r.at + i + 1, r.left - i - 1}, len, is_bytes, text + n,
                            &put)) {
                return KVS_E_INVALID;
            }
            i += len;
        } else {
            text[n] = r.at[i];
        }
        n += put;
    }
    *ret_text = view_make(text, n);
    return 0;
}
