#include "preview_engine/checks/mentions.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"

#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789.-"

enum { HOST_BYTES_MAX = 253, LABELS_MAX = 8, PORT_MAX = 65535 };

static bool names_a_host(const char *key)
{
    static const char *const words[] = {"host", "addr", "server", "service", "endpoint", "url"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcasestr(key, words[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* SERVICE, [POD.]SERVICE.NAMESPACE[.svc[.DOMAIN]] or POD.SERVICE. False if it is no host name. */
static bool resolve(const struct mention_search *x, struct mention *m)
{
    struct kvs_view labels[LABELS_MAX];
    const char *at = m->host.data;
    const char *end = at + m->host.len;
    size_t n = 0;

    while (at < end && n < LABELS_MAX) {
        const char *dot = memchr(at, '.', (size_t)(end - at));

        labels[n] = view_between(at, dot != NULL ? dot : end);
        if (n >= 2 && view_equal_str(labels[n], "svc")) {
            m->is_certain = true;
            break;
        }
        at += labels[n++].len + 1;
    }
    if (n == 0 || labels[n - 1].len == 0 || isdigit(*(const unsigned char *)labels[n - 1].data) ||
        view_equal_str(m->host, "localhost")) {
        return false;
    }
    if (m->is_certain || ((n == 2 || n == 3) && x->is_namespace(x, labels[n - 1]))) {
        m->namespace = labels[n - 1];
        m->service = labels[n - 2];
    } else if (n == 1 || (n == 2 && isdigit(((const unsigned char *)labels[0]
                                                 .data)[labels[0].len - (labels[0].len > 0)]))) {
        m->namespace = x->namespace;
        m->service = labels[n - 1];
    }
    return true;
}

/* A word counts as a host if it follows a scheme, has a port, or is all of a fitting variable. */
void mention_search(const struct mention_search *x, const char *key, const char *text)
{
    bool is_file = strchr(text, '\n') != NULL;
    bool is_image = strcasestr(key, "image") != NULL;
    size_t n_found = 0;

    for (const char *at = text; *(at += strcspn(at, HOST_CHARACTERS)) != '\0';) {
        const char *start = at;
        struct kvs_view before = view_between(text, start);
        const char *end = at += strspn(at, HOST_CHARACTERS);
        struct mention m = {.host = view_between(start, end), .is_own = x->is_own};
        bool has_scheme = view_ends_with(before, "://") || view_ends_with(before, "@");
        bool is_word = (start == text ||
                        (!isalnum((unsigned char)start[-1]) && strchr("_$({", start[-1]) == NULL &&
                         (start[-1] != '/' || has_scheme))) &&
                       !isalpha((unsigned char)*end) &&
                       (*end == '\0' || strchr("_$({@", *end) == NULL);

        m.port = *end == ':' && isdigit((unsigned char)end[1]) ? strtol(end + 1, NULL, 10) : 0;
        if (!is_word || m.host.len > HOST_BYTES_MAX || m.port > PORT_MAX ||
            (*end == ':' && m.port == 0) || !resolve(x, &m) ||
            !(has_scheme || m.is_certain || (m.port > 0 && !is_image) ||
              (start == text && *end == '\0' && names_a_host(key)))) {
            continue;
        }
        if (m.port == 0 && view_ends_with(before, "http://")) {
            m.port = 80;
        } else if (m.port == 0 && view_ends_with(before, "https://")) {
            m.port = 443;
        }
        m.place = is_file ? arena_printf(x->arena, "%s %.*s", key, PRINT_VIEW(m.host))
                          : arena_printf(x->arena, "%s %zu", key, n_found++);
        x->fn(x->ctx, &m);
    }
}
