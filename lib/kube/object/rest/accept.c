#include "kube/object/rest/accept.h"

#include <stdlib.h>

#include "base/attr.h"

bool media_next(struct kvs_view *rest, char separator, struct kvs_view *ret_piece)
{
    const char *from = rest->data;
    const char *end;
    size_t len;

    if (rest->len == 0) {
        return false;
    }
    end = memchr(from, separator, rest->len);
    len = end == NULL ? rest->len : (size_t)(end - from);
    *ret_piece = view_trim(view_make(from, len), " ");
    *rest = end == NULL ? view_make(NULL, 0) : view_make(end + 1, rest->len - len - 1);
    return true;
}

static double media_weight(struct kvs_view text)
{
    char digits[16];

    if (text.len >= sizeof digits) {
        return 0;
    }
    memcpy(digits, text.data, text.len);
    digits[text.len] = '\0';
    return strtod(digits, NULL);
}

static void media_parameter(struct media_clause *m, struct kvs_view parameter)
{
    struct kvs_view value = parameter;
    struct kvs_view name;
    const struct {
        const char *name;
        struct kvs_view *to;
    } texts[] = {{"as", &m->as},
                 {"g", &m->group},
                 {"v", &m->version},
                 {"stream", &m->stream},
                 {"proto", &m->proto},
                 {"encoding", &m->encoding},
                 {"version", &m->format_version}};

    if (!media_next(&value, '=', &name) || value.len == 0) {
        return;
    }
    value = view_trim(value, " ");
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (view_equal_str(name, texts[i].name)) {
            *texts[i].to = value;
        }
    }
    if (view_equal_str(name, "q")) {
        m->weight = media_weight(value);
    } else if (view_equal_str(name, "pretty")) {
        m->indented = view_equal_str(value, "1");
    }
}

bool media_clause(struct kvs_view text, struct media_clause *m)
{
    struct kvs_view piece;

    *m = (struct media_clause){.weight = 1};
    if (!media_next(&text, ';', &piece) || !media_next(&piece, '/', &m->type)) {
        return false;
    }
    m->subtype = view_equal_str(m->type, "*") && piece.len == 0 ? m->type : piece;
    while (media_next(&text, ';', &piece)) {
        media_parameter(m, piece);
    }
    return m->subtype.len > 0 && memchr(m->subtype.data, '/', m->subtype.len) == NULL;
}

bool media_goes_before(const struct media_clause *a, const struct media_clause *b)
{
    bool a_any = view_equal_str(a->subtype, "*");
    bool b_any = view_equal_str(b->subtype, "*");

    return a->weight != b->weight ? a->weight > b->weight : b_any && !a_any;
}
