/* The files of the built page. They hold no data, so they need no token. */
#include <stdio.h>
#include <stdlib.h>

#include "base/path.h"
#include "cluster/script/files.h"
#include "dashboard.h"
#include "reply.h"

#define NONCE_MARK "__CSP_NONCE__"

bool page_find(struct dashboard *d, const char *bin)
{
    bool is_source_tree = files_exists(textf("%s/../CMakeCache.txt", bin)) &&
                          files_exists(textf("%s/../../../CMakePresets.json", bin));
    const char *dir =
        textf("%s/../%s", bin, is_source_tree ? "../console" : "share/keelson/console");
    const char *chosen = getenv("KEELSON_CONSOLE_DIR");

    (void)path_format(d->page_dir, sizeof d->page_dir, "%s",
                      chosen != NULL && *chosen != '\0' ? chosen : dir);
    return files_exists(textf("%s/index.html", d->page_dir)) ||
           fail("the dashboard's page is not in %s.\nKeelson's packages and archive include it. In "
                "the source tree, run `make console` (needs Node.js), and then `make install` if "
                "you use that.",
                d->page_dir);
}

static const char *media_type(const char *name)
{
    static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
                                           {".js", "text/javascript; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".txt", "text/plain; charset=utf-8"},
                                           {".svg", "image/svg+xml"}};

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (view_ends_with(view_str(name), types[i][0])) {
            return types[i][1];
        }
    }
    return NULL;
}

/* The editor and the terminal create <style> elements, which get the nonce. The terminal also sets
 * style attributes, for colours. */
static const char *policy(const char *host, const char *nonce)
{
    return textf("default-src 'none'; script-src 'self'; style-src 'self' 'nonce-%s'; "
                 "style-src-attr 'unsafe-inline'; img-src 'self' data:; font-src 'self'; "
                 "connect-src 'self' ws://%s; base-uri 'none'; form-action 'none'; "
                 "frame-ancestors 'none'",
                 nonce, host);
}

static void
send_file(struct rpc_call *call, const char *name, struct kvs_view rest, const char *nonce)
{
    const struct rpc_http_field fields[] = {
        {"content-security-policy", policy(request_header(call, "host"), nonce)},
        {"cross-origin-opener-policy", "same-origin"},
        {"cross-origin-resource-policy", "same-origin"},
        {"referrer-policy", "same-origin"}};
    const char *mark;
    struct buf body;
    unsigned status;

    buf_init(&body);
    while (text_is(name, "index.html") && (mark = strstr(rest.data, NONCE_MARK)) != NULL) {
        struct kvs_view before = view_between(rest.data, mark);

        buf_append_view(&body, before);
        buf_append_str(&body, nonce);
        rest = view_skip(rest, before.len + strlen(NONCE_MARK));
    }
    buf_append_view(&body, rest);
    status = body.failed ? 500 : 200;
    rpc_http_reply(call, status, media_type(name), fields, ARRAY_LEN(fields), buf_take(&body));
}

void page_serve(const struct dashboard *d, struct rpc_call *call)
{
    struct kvs_view path = rpc_call_path(call);
    const char *name = path.len > 1 ? text_of(view_skip(path, 1)) : "index.html";
    struct kvs_view content = {0};
    char nonce[SECRET_SIZE];

    if (strchr(name, '/') == NULL && media_type(name) != NULL) {
        content = files_read(textf("%s/%s", d->page_dir, name));
    }
    if (content.data == NULL) {
        reply_text(call, 404, "text/plain", view_str("Not found\n"));
        return;
    }
    secret_make(nonce);
    send_file(call, name, content, nonce);
}
