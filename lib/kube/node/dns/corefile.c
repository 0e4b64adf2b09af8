#include "kube/node/dns/corefile.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"

enum {
    DEPTH_MAX = 16, /* of nested imports */
    IMPORTS_MAX = 1000,
};

int corefile_fail(struct kvs_error *error,
                  const struct corefile_word *where,
                  const char *format,
                  ...)
{
    va_list args;
    int n;

    if (error != NULL) {
        error->code = KVS_E_INVALID;
        n = snprintf(error->msg, sizeof error->msg,
                     "%.80s:%u - Error during parsing: ", where->file, where->line);
        va_start(args, format);
        (void)vsnprintf(error->msg + n, sizeof error->msg - (size_t)n, format, args);
        va_end(args);
    }
    return KVS_E_INVALID;
}

/* The unread words of the file, or of an import. */
struct cursor {
    const struct corefile_word *words;
    size_t n;
    size_t at;
};

struct snippet {
    struct snippet *next;
    const char *name;
    struct cursor words;
};

struct parser {
    const struct corefile_source *source;
    struct arena *arena;
    struct kvs_error *error;
    struct cursor cursors[DEPTH_MAX];
    unsigned depth;
    unsigned n_imports;
    struct snippet *snippets;
};

/* --- lists that grow in the arena ------------------------------------------------------------- */

void *corefile_add(struct arena *arena, const void **list, size_t *n, size_t size)
{
    /* Full at each power of two. */
    if ((*n & (*n - 1)) == 0) {
        char *more = arena_calloc(arena, *n > 0 ? *n * 2 : 1, size);

        if (*n > 0) {
            memcpy(more, *list, *n * size);
        }
        *list = more;
    }
    return (char *)(uintptr_t)*list + (*n)++ * size;
}

/* --- words ------------------------------------------------------------------------------------ */

struct lexer {
    struct parser *p;
    const char *file;
    const char *at;
    const char *end;
    unsigned line;
};

/* Expands "{$NAME}" or "{%NAME%}". Returns the length of the reference, 0 if there is none. */
static size_t lexer_variable(struct lexer *l, struct buf *to)
{
    const char *close =
        l->at[0] == '{' && l->end - l->at > 3 ? memchr(l->at, '}', (size_t)(l->end - l->at)) : NULL;
    bool has_percent = close != NULL && l->at[1] == '%' && close[-1] == '%';
    const char *value = NULL;
    size_t len;
    char name[128];

    if (close == NULL || (l->at[1] != '$' && !has_percent)) {
        return 0;
    }
    len = (size_t)(close - l->at) - 2 - (has_percent ? 1 : 0);
    if (len == 0 || len >= sizeof name || memchr(l->at, '\n', (size_t)(close - l->at)) != NULL) {
        return 0;
    }
    memcpy(name, l->at + 2, len);
    name[len] = '\0';
    if (l->p->source->environment != NULL) {
        value = l->p->source->environment(l->p->source->ctx, name);
    }
    buf_append_str(to, value != NULL ? value : "");
    return (size_t)(close - l->at) + 1;
}

static void lexer_skip(struct lexer *l)
{
    while (l->at < l->end) {
        if (*l->at == '#') {
            while (l->at < l->end && *l->at != '\n') {
                l->at++;
            }
        } else if (strchr(" \t\r\n", *l->at) == NULL || *l->at == '\0') {
            return;
        } else {
            l->line += *l->at++ == '\n';
        }
    }
}

/* Reads one word and removes its quotes. False if the closing quote is missing. */
static bool lexer_word(struct lexer *l, struct buf *to, bool *ret_quoted)
{
    bool quoted = *l->at == '"';

    *ret_quoted = quoted;
    l->at += quoted;
    while (l->at < l->end) {
        size_t variable = lexer_variable(l, to);

        if (variable > 0) {
            l->at += variable;
            continue;
        }
        if (quoted && *l->at == '"') {
            l->at++;
            return true;
        }
        if (!quoted && strchr(" \t\r\n", *l->at) != NULL && *l->at != '\0') {
            return true;
        }
        if (quoted && *l->at == '\\' && l->at + 1 < l->end && l->at[1] == '"') {
            l->at++;
        }
        l->line += *l->at == '\n';
        buf_append_u8(to, (uint8_t)*l->at++);
    }
    return !quoted;
}

static int parser_lex(struct parser *p, const char *file, struct kvs_view text, struct cursor *ret)
{
    struct lexer l = {p, file, text.data, (const char *)text.data + text.len, 1};
    const void *words = NULL;
    BUF(word);
    size_t n = 0;
    int err = 0;

    for (lexer_skip(&l); err == 0 && l.at < l.end; lexer_skip(&l)) {
        struct corefile_word *w = corefile_add(p->arena, &words, &n, sizeof *w);

        buf_clear(&word);
        w->file = file;
        w->line = l.line;
        if (!lexer_word(&l, &word, &w->quoted)) {
            err = corefile_fail(p->error, w, "missing closing quote");
            break;
        }
        w->text = arena_strndup(p->arena, word.len > 0 ? (const char *)word.data : "", word.len);
        if (strlen(w->text) != word.len) {
            err = corefile_fail(p->error, w, "the file is not text: it contains a zero byte");
        }
    }
    *ret = (struct cursor){words, n, 0};
    return err;
}

/* --- reading words ---------------------------------------------------------------------------- */

/* The next word; NULL at the end. */
static const struct corefile_word *parser_peek(struct parser *p)
{
    while (p->depth > 1 && p->cursors[p->depth - 1].at == p->cursors[p->depth - 1].n) {
        p->depth--;
    }
    return p->cursors[p->depth - 1].at < p->cursors[p->depth - 1].n
               ? &p->cursors[p->depth - 1].words[p->cursors[p->depth - 1].at]
               : NULL;
}

static const struct corefile_word *parser_next(struct parser *p)
{
    const struct corefile_word *w = parser_peek(p);

    if (w != NULL) {
        p->cursors[p->depth - 1].at++;
    }
    return w;
}

static bool word_is(const struct corefile_word *w, const char *text)
{
    return w != NULL && !w->quoted && strcmp(w->text, text) == 0;
}

static bool words_share_line(const struct corefile_word *a, const struct corefile_word *b)
{
    return a != NULL && b != NULL && a->line == b->line && a->file == b->file;
}

/* The words of a line, up to a brace. */
static struct corefile_line parser_line(struct parser *p)
{
    const struct corefile_word *first = parser_peek(p);
    const void *words = NULL;
    size_t n = 0;

    while (words_share_line(first, parser_peek(p)) && !word_is(parser_peek(p), "{") &&
           !word_is(parser_peek(p), "}")) {
        struct corefile_word *w = corefile_add(p->arena, &words, &n, sizeof *w);

        *w = *parser_next(p);
    }
    return (struct corefile_line){words, n};
}

/* --- imports ---------------------------------------------------------------------------------- */

static int parser_push(struct parser *p, const struct corefile_word *where, struct cursor words)
{
    if (p->depth == DEPTH_MAX || ++p->n_imports > IMPORTS_MAX) {
        return corefile_fail(p->error, where, "too many imports: does a file import itself?");
    }
    p->cursors[p->depth++] = (struct cursor){words.words, words.n, 0};
    return 0;
}

static int parser_import_file(struct parser *p, const struct corefile_word *what)
{
    struct cursor words;
    BUF(text);
    int err;

    if (p->source->import == NULL) {
        return corefile_fail(p->error, what, "cannot import %s", what->text);
    }
    err = p->source->import(p->source->ctx, what->text, &text, p->error);
    if (err == 0) {
        err = parser_lex(p, what->text, buf_view(&text), &words);
    }
    return err != 0 ? err : parser_push(p, what, words);
}

/* "import NAME": a snippet of that name, else files. */
static int parser_import(struct parser *p)
{
    struct corefile_line line = parser_line(p);

    if (line.n_words != 2) {
        return corefile_fail(p->error, &line.words[0], "import takes one file, pattern or snippet");
    }
    for (struct snippet *s = p->snippets; s != NULL; s = s->next) {
        if (strcmp(s->name, line.words[1].text) == 0) {
            return parser_push(p, &line.words[1], s->words);
        }
    }
    return parser_import_file(p, &line.words[1]);
}

/* "(NAME) { ... }": words to be imported. */
static int parser_snippet(struct parser *p, const struct corefile_word *name)
{
    struct snippet *s = arena_calloc(p->arena, 1, sizeof *s);
    const void *words = NULL;
    unsigned depth = 1;
    size_t n = 0;

    (void)parser_next(p); /* the brace */
    for (;;) {
        const struct corefile_word *from = parser_next(p);
        struct corefile_word *w;

        if (from == NULL) {
            return corefile_fail(p->error, name, "missing closing brace of %s", name->text);
        }
        depth += word_is(from, "{");
        depth -= word_is(from, "}");
        if (depth == 0) {
            break;
        }
        w = corefile_add(p->arena, &words, &n, sizeof *w);
        *w = *from;
    }
    s->name = arena_strndup(p->arena, name->text + 1, strlen(name->text) - 2);
    s->words = (struct cursor){words, n, 0};
    s->next = p->snippets;
    p->snippets = s;
    return 0;
}

/* --- the tree --------------------------------------------------------------------------------- */

static int parser_plugin(struct parser *p, struct corefile_plugin *ret_plugin)
{
    const void *lines = NULL;
    size_t n = 0;
    int err = 0;

    ret_plugin->head = parser_line(p);
    if (!word_is(parser_peek(p), "{")) {
        return 0;
    }
    (void)parser_next(p);
    while (parser_peek(p) != NULL && !word_is(parser_peek(p), "}")) {
        struct corefile_line *line;

        if (word_is(parser_peek(p), "{")) {
            return corefile_fail(p->error, parser_peek(p), "unexpected '{' in %s",
                                 ret_plugin->head.words[0].text);
        }
        line = corefile_add(p->arena, &lines, &n, sizeof *line);
        *line = parser_line(p);
    }
    if (parser_next(p) == NULL) {
        err = corefile_fail(p->error, &ret_plugin->head.words[0], "missing closing brace of %s",
                            ret_plugin->head.words[0].text);
    }
    ret_plugin->lines = lines;
    ret_plugin->n_lines = n;
    return err;
}

/* Plugins up to the closing brace; without braces, the whole rest of the file. */
static int parser_body(struct parser *p, struct corefile_block *block, bool has_braces)
{
    const void *plugins = NULL;
    const struct corefile_word *w;
    int err = 0;

    while (err == 0 && (w = parser_peek(p)) != NULL && !word_is(w, "}")) {
        if (word_is(w, "import")) {
            err = parser_import(p);
        } else if (word_is(w, "{")) {
            err = corefile_fail(p->error, w, "Unexpected '{'");
        } else {
            struct corefile_plugin *plugin =
                corefile_add(p->arena, &plugins, &block->n_plugins, sizeof *plugin);

            err = parser_plugin(p, plugin);
        }
    }
    block->plugins = plugins;
    if (err != 0) {
        return err;
    }
    w = parser_next(p);
    if (has_braces && w == NULL) {
        return corefile_fail(p->error, &block->keys.words[0], "missing closing brace of %s",
                             block->keys.words[0].text);
    }
    return has_braces || w == NULL ? 0 : corefile_fail(p->error, w, "Unexpected '}'");
}

/* After a comma, keys may continue on the next line. */
static int parser_keys(struct parser *p, struct corefile_line *ret_keys)
{
    const struct corefile_word *last = NULL;
    const void *words = NULL;
    size_t n = 0;

    while (parser_peek(p) != NULL && !word_is(parser_peek(p), "{") &&
           (last == NULL || last->text[strlen(last->text) - 1] == ',' ||
            words_share_line(last, parser_peek(p)))) {
        struct corefile_word *w = corefile_add(p->arena, &words, &n, sizeof *w);

        last = parser_next(p);
        if (last->text[0] == '\0') {
            return corefile_fail(p->error, last, "a server block has an empty name");
        }
        *w = *last;
    }
    *ret_keys = (struct corefile_line){words, n};
    return 0;
}

static int parser_block(struct parser *p, const void **blocks, struct corefile *ret)
{
    struct corefile_block block = {.n_plugins = 0};
    const struct corefile_word *first = parser_peek(p);
    struct corefile_block *to;
    bool has_braces;
    int err;

    if (word_is(first, "{") || word_is(first, "}")) {
        return corefile_fail(p->error, first, "Unexpected '%s'", first->text);
    }
    if (word_is(first, "import")) {
        return parser_import(p);
    }
    err = parser_keys(p, &block.keys);
    if (err != 0) {
        return err;
    }
    has_braces = word_is(parser_peek(p), "{");
    if (has_braces && first->text[0] == '(' && first->text[strlen(first->text) - 1] == ')') {
        return parser_snippet(p, first);
    }
    if (has_braces) {
        (void)parser_next(p);
    }
    err = parser_body(p, &block, has_braces);
    if (err != 0) {
        return err;
    }
    to = corefile_add(p->arena, blocks, &ret->n_blocks, sizeof *to);
    *to = block;
    return 0;
}

int corefile_parse(const struct corefile_source *source,
                   struct arena *arena,
                   struct corefile *ret_corefile,
                   struct kvs_error *error)
{
    struct parser p = {.source = source, .arena = arena, .error = error, .depth = 1};
    struct corefile all = {.n_blocks = 0};
    const void *blocks = NULL;
    int err = parser_lex(&p, source->file, source->text, &p.cursors[0]);

    while (err == 0 && parser_peek(&p) != NULL) {
        err = parser_block(&p, &blocks, &all);
    }
    if (err == 0) {
        all.blocks = blocks;
        *ret_corefile = all;
    }
    return err;
}
