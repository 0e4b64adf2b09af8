#include "page.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "rpc/http_fetch.h"

enum { WAIT_MS = 2000, PAGE_MAX_BYTES = 16 << 20 };

struct page {
    struct http_fetch fetch;
    struct loop *loop;
    char *text;
};

static void page_fetched(struct http_fetch *fetch, const char *failure)
{
    struct page *p = container_of(fetch, struct page, fetch);

    buf_append_u8(&fetch->body, 0);
    if (failure == NULL && fetch->code == 200 && !fetch->body.failed) {
        p->text = memcpy(ctl_alloc(fetch->body.len), fetch->body.data, fetch->body.len);
    }
    loop_stop(p->loop);
}

static char *page_fetch(const struct net_addr *target, struct tls_context *tls, const char *path)
{
    struct http_fetch_options o = {.target = target,
                                   .tls = tls,
                                   .method = VIEW_LITERAL("GET"),
                                   .path = view_str(path),
                                   .bytes_max = PAGE_MAX_BYTES,
                                   .timeout_ms = WAIT_MS};
    struct page p = {0};

    if (loop_new(&p.loop) != 0) {
        return NULL;
    }
    o.loop = p.loop;
    http_fetch_init(&p.fetch, page_fetched);
    if (http_fetch_start(&p.fetch, &o) == 0) {
        loop_run(p.loop);
    }
    http_fetch_fini(&p.fetch);
    loop_free(p.loop);
    return p.text;
}

char *page_get(const struct ctl *ctl, const char *endpoint, const char *path)
{
    struct kvs_client_options options;

    ctl_client_options(ctl, &options);
    return page_get_as(&options, endpoint, path);
}

char *page_get_as(const struct kvs_client_options *options, const char *endpoint, const char *path)
{
    const struct tls_options settings = {.cert_file = options->tls.cert_file,
                                         .key_file = options->tls.key_file,
                                         .ca_file = options->tls.ca_file,
                                         .server_name = options->tls.server_name,
                                         .insecure_skip_verify = options->tls.skip_verify};
    struct tls_context *tls = NULL;
    struct kvs_error error;
    struct net_addr target;
    char *body;

    if (net_addr_parse(endpoint, &target) != 0) {
        return NULL;
    }
    if (strstr(endpoint, "://") == NULL) {
        target.tls = options->use_tls;
    }
    if (target.tls && tls_context_new_client(&settings, &tls, &error) != 0) {
        return NULL;
    }
    body = page_fetch(&target, tls, path);
    tls_context_free(tls);
    return body;
}

double page_metric(const char *page, const char *name, const char *label)
{
    size_t len = strlen(name);
    double sum = 0;

    for (const char *line = page; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        size_t size;
        const char *value;

        line += *line == '\n';
        size = strcspn(line, "\n");
        if (strncmp(line, name, len) != 0 || (line[len] != ' ' && line[len] != '{')) {
            continue;
        }
        value = memrchr(line, ' ', size);
        if (value != NULL && memmem(line, size, label, strlen(label)) != NULL) {
            sum += strtod(value, NULL);
        }
    }
    return sum;
}
