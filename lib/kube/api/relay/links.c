#include "kube/api/relay/links.h"

#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/proxy.h"

enum { NAME_MAX_LEN = 15, LINK_MAX = 8 * 1024 };

/* The parser's state. */
enum place {
    IN_TEXT,
    IN_RAW,     /* in a script or style, until its own end tag */
    AFTER_OPEN, /* < */
    IN_COMMENT,
    IN_OTHER, /* an end tag, a declaration: until > */
    IN_TAG_NAME,
    BEFORE_NAME,
    IN_NAME,
    AFTER_NAME,
    BEFORE_VALUE,
    IN_VALUE,
};

/* A tag or attribute name in lower case. */
struct name {
    char text[NAME_MAX_LEN + 1];
    unsigned len;
};

struct relay_links {
    enum place place;
    struct name tag;
    struct name attribute;
    char quote;       /* around the value; 0: none */
    bool is_link;     /* the value is collected in `link` */
    unsigned matched; /* bytes matched of the end of a comment or raw text */
    struct buf link;
    struct kvs_view host;
    struct kvs_view asked;
    struct kvs_view prefix;
};

/* As in Kubernetes' proxies. */
static const struct {
    const char *tag;
    const char *attributes;
} links[] = {
    {"a", "href"},
    {"applet", "codebase"},
    {"area", "href"},
    {"audio", "src"},
    {"base", "href"},
    {"blockquote", "cite"},
    {"body", "background"},
    {"button", "formaction"},
    {"command", "icon"},
    {"del", "cite"},
    {"embed", "src"},
    {"form", "action"},
    {"frame", "longdesc,src"},
    {"head", "profile"},
    {"html", "manifest"},
    {"iframe", "longdesc,src"},
    {"img", "longdesc,src,usemap"},
    {"input", "src,usemap,formaction"},
    {"ins", "cite"},
    {"link", "href"},
    {"object", "classid,codebase,data,usemap"},
    {"q", "cite"},
    {"script", "src"},
    {"source", "src"},
    {"video", "poster,src"},
};

struct relay_links *
relay_links_new(struct kvs_view host, struct kvs_view asked, struct kvs_view prefix)
{
    struct relay_links *l = kvs_calloc(1, sizeof *l + host.len + asked.len + prefix.len);
    char *at = (char *)(l + 1);

    if (l == NULL) {
        return NULL;
    }
    buf_init(&l->link);
    memcpy(at, host.data, host.len);
    l->host = view_make(at, host.len);
    memcpy(at += host.len, asked.data, asked.len);
    l->asked = view_make(at, asked.len);
    memcpy(at += asked.len, prefix.data, prefix.len);
    l->prefix = view_make(at, prefix.len);
    return l;
}

void relay_links_free(struct relay_links *l)
{
    if (l != NULL) {
        buf_fini(&l->link);
        kvs_free(l);
    }
}

/* --- names ------------------------------------------------------------------------------------ */

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static char lower(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
}

static void name_begin(struct name *n, char c)
{
    *n = (struct name){{lower(c)}, 1};
}

/* A longer name is irrelevant, and becomes empty. */
static void name_add(struct name *n, char c)
{
    if (n->len < NAME_MAX_LEN) {
        n->text[n->len++] = lower(c);
    } else {
        n->text[0] = '\0';
    }
}

static bool has_link(const struct relay_links *l)
{
    struct kvs_view attribute;

    for (size_t i = 0; i < ARRAY_LEN(links); i++) {
        const char *at = links[i].attributes;

        while (strcmp(links[i].tag, l->tag.text) == 0 && view_next_item(&at, &attribute)) {
            if (view_equal_str(attribute, l->attribute.text)) {
                return true;
            }
        }
    }
    return false;
}

/* --- values ----------------------------------------------------------------------------------- */

static void value_begin(struct relay_links *l, char quote)
{
    l->place = IN_VALUE;
    l->quote = quote;
    l->is_link = has_link(l);
}

static void value_end(struct relay_links *l, struct buf *to)
{
    if (l->is_link) {
        buf_append_u8(&l->link, 0);
        if (l->link.failed) {
            to->failed = true;
        } else {
            relay_locate(to, (const char *)l->link.data, l->host, l->asked, l->prefix);
        }
        buf_clear(&l->link);
        l->is_link = false;
    }
}

/* True if the byte was consumed as part of a link. */
static bool value_take(struct relay_links *l, char c, struct buf *to)
{
    bool ends = l->quote != 0 ? c == l->quote : is_space(c) || c == '>';

    if (ends) {
        value_end(l, to);
        l->place = BEFORE_NAME;
        return false;
    }
    if (!l->is_link) {
        return false;
    }
    if (c == '\0' || l->link.len >= LINK_MAX) {
        buf_append_view(to, buf_view(&l->link)); /* not a link: passed on unchanged */
        buf_clear(&l->link);
        l->is_link = false;
        return false;
    }
    buf_append_u8(&l->link, (uint8_t)c);
    return true;
}

/* --- parser states ---------------------------------------------------------------------------- */

static void tag_end(struct relay_links *l)
{
    static const char *const raw[] = {"script", "style", "textarea", "title"};

    l->place = IN_TEXT;
    l->matched = 0;
    for (size_t i = 0; i < ARRAY_LEN(raw); i++) {
        if (strcmp(l->tag.text, raw[i]) == 0) {
            l->place = IN_RAW;
        }
    }
}

/* Until </ and the name of the tag. */
static void raw_take(struct relay_links *l, char c)
{
    char expected = l->matched == 0 ? '<' : l->matched == 1 ? '/' : l->tag.text[l->matched - 2];

    if (expected == '\0') {
        l->place = c == '>' ? IN_TEXT : is_space(c) || c == '/' ? IN_OTHER : IN_RAW;
    }
    l->matched = expected != '\0' && lower(c) == expected ? l->matched + 1 : c == '<';
}

/* Until -->, with as many - as there are. */
static void comment_take(struct relay_links *l, char c)
{
    if (c == '>' && l->matched >= 2) {
        l->place = IN_TEXT;
    }
    l->matched = c == '-' ? l->matched + (l->matched < 2) : 0;
}

/* After a <. `matched` counts the progress in <!--. */
static void open_take(struct relay_links *l, char c)
{
    if (l->matched == 0 && lower(c) >= 'a' && lower(c) <= 'z') {
        l->place = IN_TAG_NAME;
        name_begin(&l->tag, c);
    } else if (l->matched == 0 && c == '!') {
        l->matched = 1;
    } else if (l->matched > 0 && c == '-') {
        l->matched++;
        l->place = l->matched == 3 ? IN_COMMENT : AFTER_OPEN;
        l->matched = l->matched == 3 ? 2 : l->matched; /* <!--> is a complete comment */
    } else if (l->matched > 0 || c == '/' || c == '?') {
        l->place = c == '>' ? IN_TEXT : IN_OTHER;
    } else {
        l->place = c == '<' ? AFTER_OPEN : IN_TEXT;
    }
}

/* Between the name of a tag and its end. */
static void tag_take(struct relay_links *l, char c)
{
    bool in_name = l->place == IN_TAG_NAME || l->place == IN_NAME;

    if (c == '>') {
        tag_end(l);
    } else if (l->place == BEFORE_VALUE) {
        if (c == '"' || c == '\'') {
            value_begin(l, c);
        }
    } else if (is_space(c)) {
        l->place = l->place == IN_TAG_NAME ? BEFORE_NAME : in_name ? AFTER_NAME : l->place;
    } else if (c == '/') {
        l->place = BEFORE_NAME;
    } else if (c == '=' && (l->place == IN_NAME || l->place == AFTER_NAME)) {
        l->place = BEFORE_VALUE;
    } else if (in_name) {
        name_add(l->place == IN_NAME ? &l->attribute : &l->tag, c);
    } else {
        l->place = IN_NAME;
        name_begin(&l->attribute, c);
    }
}

/* True if the byte is buffered until the end of its link. */
static bool links_take(struct relay_links *l, char c, struct buf *to)
{
    if (l->place == BEFORE_VALUE && !is_space(c) && c != '>' && c != '"' && c != '\'') {
        value_begin(l, 0);
    }
    switch (l->place) {
    case IN_TEXT:
        l->place = c == '<' ? AFTER_OPEN : IN_TEXT;
        l->matched = 0;
        return false;
    case IN_RAW:
        raw_take(l, c);
        return false;
    case AFTER_OPEN:
        open_take(l, c);
        return false;
    case IN_COMMENT:
        comment_take(l, c);
        return false;
    case IN_OTHER:
        l->place = c == '>' ? IN_TEXT : IN_OTHER;
        return false;
    case IN_VALUE:
        if (value_take(l, c, to)) {
            return true;
        }
        if (l->place == BEFORE_NAME && c == '>' && l->quote == 0) {
            tag_end(l);
        }
        return false;
    case IN_TAG_NAME:
    case BEFORE_NAME:
    case IN_NAME:
    case AFTER_NAME:
    case BEFORE_VALUE:
        tag_take(l, c);
        return false;
    }
    return false;
}

void relay_links_feed(struct relay_links *l, struct kvs_view data, struct buf *to)
{
    const char *at = data.data;
    size_t from = 0;

    for (size_t i = 0; i < data.len; i++) {
        /* Only in these states may output be inserted before this byte. */
        if (l->is_link || l->place == BEFORE_VALUE) {
            buf_append(to, at + from, i - from);
            from = i;
        }
        if (links_take(l, at[i], to)) {
            from = i + 1;
        }
    }
    buf_append(to, at + from, data.len - from);
}

void relay_links_end(struct relay_links *l, struct buf *to)
{
    buf_append_view(to, buf_view(&l->link));
    buf_clear(&l->link);
    l->is_link = false;
}
