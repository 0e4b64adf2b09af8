/* A probe's path and header, and a server's Location, of any bytes, divided by 0xff: the request
 * stays one GET with the expected lines, to the same host. */
#include "input.h"
#include "kube/object/json/edit.h"
#include "kube/node/kubelet/worker/http_get.h"

static void check(const struct kubelet_http_get *g, yyjson_mut_val *action)
{
    BUF(text);
    size_t lines = 0;
    size_t blanks = 0;

    if (kubelet_http_get_write(g, action, &text, &text)) {
        for (size_t i = 0; i < text.len; i++) {
            lines += text.data[i] == '\n';
            blanks += lines == 0 && text.data[i] == ' ';
        }
        kvs_assert(lines <= 7 && blanks == 2 && memcmp(text.data, "GET /", 5) == 0);
    }
    kvs_assert(strcmp(g->host, "h") == 0 && g->port != 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view rest = size > 0 ? view_make(data, size) : view_str("");
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *action = edit_new(&e);
    yyjson_mut_val *header = edit_new(&e);
    struct kubelet_http_get g;
    BUF(why);

    edit_text(&e, action, "path", take(&rest, 0xff));
    edit_text(&e, header, "name", take(&rest, 0xff));
    edit_text(&e, header, "value", take(&rest, 0xff));
    edit_append(&e, action, "httpHeaders", header);
    kubelet_http_get_init(&g, action, "h", 80, false);
    do {
        check(&g, action);
    } while (kubelet_http_get_redirect(&g, 302, take(&rest, 0xff), &why) ==
             KUBELET_REDIRECT_FOLLOWED);
    kubelet_http_get_fini(&g);
    yyjson_mut_doc_free(e.doc);
    return 0;
}
