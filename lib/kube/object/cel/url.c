/* URLs: url('https://a.example:80/b?c=d').getPort(). */
#include "kube/object/text/url.h"

#include <string.h>

#include "base/view.h"
#include "cel/collection.h"
#include "kube/object/cel/library_int.h"
#include "kube/object/text/quote.h"

static bool parse(struct kvs_view text, struct kube_url *ret_url, struct buf *why)
{
    const char *at = text.data;

    if (!kube_url_parse(text, ret_url, why)) {
        return false;
    }
    if (text.len > 0 && (ret_url->scheme.len > 0 || at[0] == '/')) {
        return true;
    }
    buf_append_str(why, "parse ");
    kube_quote(why, text);
    buf_append_str(why, text.len == 0 ? ": empty url" : ": invalid URI for request");
    buf_append_u8(why, '\0');
    return false;
}

static const struct kube_url *parts(const struct cel_value *v)
{
    return v->u.ref.data;
}

static bool equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    const struct kube_url *x = parts(a);
    const struct kube_url *y = parts(b);

    (void)run;
    return view_equal(x->scheme, y->scheme) && x->has_user == y->has_user &&
           view_equal(x->user, y->user) && view_equal(x->host, y->host) &&
           view_equal(x->path, y->path) && view_equal(x->query, y->query) &&
           view_equal(x->fragment, y->fragment);
}

static const struct cel_class url_class = {.name = "kubernetes.URL", .equal = equal};

static struct cel_value escaped_path(struct cel_run *run, struct kvs_view path);

/* As Go prints and compares it: the scheme is in lower case, and the path is escaped. */
static struct cel_value url_value(struct cel_run *run, struct kube_url *u)
{
    struct cel_value path = escaped_path(run, u->path);
    char *scheme = arena_alloc(run->arena, u->scheme.len + 1);
    const char *given = u->scheme.data;

    if (scheme == NULL || cel_is_error(&path)) {
        return cel_no_memory(run);
    }
    for (size_t i = 0; i < u->scheme.len; i++) {
        scheme[i] = (char)(given[i] | 0x20); /* Digits, '+', '-' and '.' have this bit. */
    }
    u->scheme.data = scheme;
    u->path = path.u.text;
    return kube_cel_object(run, &url_class, u, sizeof *u);
}

static CEL_FUNCTION(url)
{
    struct kube_url u;
    struct buf why;

    buf_init(&why);
    return parse(args[0].u.text, &u, &why)
               ? url_value(run, &u)
               : kube_cel_refuse(run, "URL parse error during conversion from string: ", &why);
}

static CEL_FUNCTION(is_url)
{
    struct kube_url u;
    BUF(why);
    bool is_one;

    is_one = parse(args[0].u.text, &u, &why);
    return cel_bool(is_one);
}

struct cel_value kube_cel_url_refusal(struct cel_run *run, struct kvs_view text)
{
    struct cel_value reason = cel_null();
    struct kube_url u;
    BUF(why);

    if (!parse(text, &u, &why)) {
        reason =
            why.failed ? cel_no_memory(run) : kube_cel_text(run, (char *)why.data, why.len - 1);
    }
    return reason;
}

static CEL_FUNCTION(get_scheme)
{
    return cel_string(parts(&args[0])->scheme);
}

/* ---- the host ---- */

static CEL_FUNCTION(get_host)
{
    return cel_string(parts(&args[0])->host);
}

/* The length of the host without its port: a colon within brackets is part of it. */
static size_t name_len(struct kvs_view host)
{
    const char *at = host.data;
    const char *end = host.len > 0 && at[0] == '[' ? memchr(at, ']', host.len) : NULL;
    const char *colon;

    if (end != NULL) {
        return (size_t)(end - at) + 1;
    }
    colon = host.len > 0 ? memrchr(at, ':', host.len) : NULL;
    return colon == NULL ? host.len : (size_t)(colon - at);
}

static CEL_FUNCTION(get_hostname)
{
    struct kvs_view host = parts(&args[0])->host;
    const char *at = host.data;

    host.len = name_len(host);
    return cel_string(host.len > 1 && at[0] == '[' ? view_make(at + 1, host.len - 2) : host);
}

static CEL_FUNCTION(get_port)
{
    struct kvs_view host = parts(&args[0])->host;
    size_t len = name_len(host) + 1;

    return cel_string(len < host.len ? view_make((const char *)host.data + len, host.len - len)
                                     : VIEW_LITERAL(""));
}

/* ---- escapes ---- */

static int hex(char c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Decodes `text` into `to`; false for a percent sign without two hex digits. */
static bool unescape(struct kvs_view text, bool is_query, char *to, size_t *ret_len)
{
    const char *at = text.data;
    size_t n = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] == '%') {
            if (i + 2 >= text.len || hex(at[i + 1]) < 0 || hex(at[i + 2]) < 0) {
                return false;
            }
            to[n++] = (char)(hex(at[i + 1]) * 16 + hex(at[i + 2]));
            i += 2;
        } else {
            to[n++] = at[i] == '+' && is_query ? ' ' : at[i];
        }
    }
    *ret_len = n;
    return true;
}

static bool is_plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("-_.~$&+,/:;=@", c) != NULL);
}

/* True if a path needs no further escaping; existing escapes are kept. */
static bool is_escaped(struct kvs_view path)
{
    const char *at = path.data;

    for (size_t i = 0; i < path.len; i++) {
        if (!is_plain(at[i]) && (at[i] == '\0' || strchr("!'()*[]%", at[i]) == NULL)) {
            return false;
        }
    }
    return true;
}

static struct cel_value escaped_path(struct cel_run *run, struct kvs_view path)
{
    static const char digits[] = "0123456789ABCDEF";
    char *text;
    char *out;
    size_t len = 0;
    size_t out_len = 0;

    if (is_escaped(path)) {
        return cel_string(path);
    }
    text = arena_alloc(run->arena, path.len * 4);
    if (text == NULL) {
        return cel_no_memory(run);
    }
    out = text + path.len;
    (void)unescape(path, false, text, &len); /* It was checked when it was parsed. */
    for (size_t i = 0; i < len; i++) {
        if (is_plain(text[i])) {
            out[out_len++] = text[i];
        } else {
            out[out_len++] = '%';
            out[out_len++] = digits[(unsigned char)text[i] >> 4];
            out[out_len++] = digits[(unsigned char)text[i] & 15];
        }
    }
    return cel_string(view_make(out, out_len));
}

static CEL_FUNCTION(get_escaped_path)
{
    return cel_string(parts(&args[0])->path);
}

/* ---- the query ---- */

/* The next `name=value`; advances `rest`. False at the end. */
static bool next_pair(struct kvs_view *rest, struct kvs_view *ret_pair)
{
    const char *at = rest->data;
    const char *end = rest->len > 0 ? memchr(at, '&', rest->len) : NULL;

    if (rest->len == 0) {
        return false;
    }
    *ret_pair = view_make(at, end == NULL ? rest->len : (size_t)(end - at));
    *rest = end == NULL ? view_make(at, 0) : view_make(end + 1, rest->len - ret_pair->len - 1);
    return true;
}

static bool decode(struct cel_run *run, struct kvs_view text, struct cel_value *ret_text)
{
    char *copy = arena_alloc(run->arena, text.len + 1);
    size_t len;

    if (copy == NULL || !unescape(text, true, copy, &len)) {
        return false;
    }
    *ret_text = cel_string_of_bytes(run, view_make(copy, len));
    return !cel_is_error(ret_text);
}

/* Names in their order, each with the list of its values. */
struct query {
    struct cel_value places; /* maps a name to its index in the arrays */
    struct cel_value *names;
    struct cel_value *values;
    size_t n;
};

/* Malformed pairs are left out. False: the run is out of memory. */
static bool add_pair(struct cel_run *run, struct query *q, struct kvs_view pair)
{
    const char *at = pair.data;
    const char *equals = memchr(at, '=', pair.len);
    size_t len = equals == NULL ? pair.len : (size_t)(equals - at);
    size_t skip = equals == NULL ? len : len + 1;
    struct cel_value name;
    struct cel_value value;
    struct cel_value place;

    if (memchr(at, ';', pair.len) != NULL || !decode(run, view_make(at, len), &name) ||
        !decode(run, view_make(at + skip, pair.len - skip), &value)) {
        return true;
    }
    if (!cel_find(run, &q->places, &name, &place)) {
        place = cel_int((int64_t)q->n);
        q->names[q->n] = name;
        q->values[q->n++] = cel_list();
        if (!cel_map_add(run, &q->places, &name, &place)) {
            return false;
        }
    }
    return cel_list_add(run, &q->values[place.u.integer], &value);
}

static CEL_FUNCTION(get_query)
{
    struct kvs_view rest = parts(&args[0])->query;
    const char *at = rest.data;
    struct kvs_view pair;
    struct cel_value map;
    struct query q = {0};
    size_t n_max = 1;

    for (size_t i = 0; i < rest.len; i++) {
        n_max += at[i] == '&';
    }
    q.places = cel_map(run, n_max);
    q.names = arena_alloc(run->arena, n_max * sizeof *q.names);
    q.values = arena_alloc(run->arena, n_max * sizeof *q.values);
    if (cel_is_error(&q.places) || q.names == NULL || q.values == NULL) {
        return cel_no_memory(run);
    }
    while (next_pair(&rest, &pair)) {
        if (pair.len > 0 && !add_pair(run, &q, pair)) {
            return cel_no_memory(run);
        }
    }
    map = cel_map(run, q.n);
    for (size_t i = 0; i < q.n && !cel_is_error(&map); i++) {
        if (!cel_map_add(run, &map, &q.names[i], &q.values[i])) {
            return cel_no_memory(run);
        }
    }
    return map;
}

static const struct cel_function functions[] = {
    {"url(string) -> kubernetes.URL", url, NULL, 0},
    {"isURL(string) -> bool", is_url, NULL, 0},
    {"(kubernetes.URL).getScheme() -> string", get_scheme, NULL, 0},
    {"(kubernetes.URL).getHost() -> string", get_host, NULL, 0},
    {"(kubernetes.URL).getHostname() -> string", get_hostname, NULL, 0},
    {"(kubernetes.URL).getPort() -> string", get_port, NULL, 0},
    {"(kubernetes.URL).getEscapedPath() -> string", get_escaped_path, NULL, 0},
    {"(kubernetes.URL).getQuery() -> map(string, list(string))", get_query, NULL, 0},
};

const struct cel_library kube_cel_urls = {functions, ARRAY_LEN(functions)};
