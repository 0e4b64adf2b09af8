/* Reads the Corefile and the files that it names, and builds the state of its server blocks. */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/error.h"
#include "base/path.h"
#include "base/text_file.h"
#include "kube/node/dns/driver/server_int.h"
#include "loop/tls.h"

enum { FILE_BYTES_MAX = 64 << 20, PATH_BYTES_MAX = 4096 };

/* --- files ------------------------------------------------------------------------------------ */

static const char *setup_environment(void *ctx, const char *name)
{
    (void)ctx;
    return getenv(name);
}

struct reading {
    const char *corefile;
    uint64_t hash; /* of all that was read */
};

/* Appends a file and a newline. */
static int read_more(const char *path, struct buf *to, struct kvs_error *error)
{
    BUF(text);
    int err = text_file_read(path, FILE_BYTES_MAX, &text, error);

    if (err == 0) {
        buf_append_view(to, buf_view(&text));
        buf_append_u8(to, '\n');
    }
    return err;
}

/* A pattern may match nothing, but a plain name must exist. Paths are relative to the Corefile's
 * directory. */
static int setup_import(void *ctx, const char *pattern, struct buf *to, struct kvs_error *error)
{
    struct reading *reading = ctx;
    const char *slash = strrchr(reading->corefile, '/');
    int folder = slash != NULL && pattern[0] != '/' ? (int)(slash - reading->corefile) + 1 : 0;
    char path[PATH_BYTES_MAX];
    glob_t found;
    int err = 0;

    if (!path_format(path, sizeof path, "%.*s%s", folder, reading->corefile, pattern)) {
        return error_errno(error, path);
    }
    if (strpbrk(pattern, "*?[") == NULL) {
        err = read_more(path, to, error);
    } else if (glob(path, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc && err == 0; i++) {
            if (access(found.gl_pathv[i], F_OK) == 0) { /* a link may lead nowhere */
                err = read_more(found.gl_pathv[i], to, error);
            }
        }
        globfree(&found);
    }
    reading->hash = checksum64(to->data, to->len, reading->hash);
    return err;
}

int setup_read_config(const struct dns_server_options *o,
                      struct dns_config *ret_config,
                      uint64_t *ret_hash,
                      struct kvs_error *error)
{
    struct reading reading = {.corefile = o->corefile};
    struct corefile_source source = {.file = o->corefile,
                                     .environment = setup_environment,
                                     .import = setup_import,
                                     .ctx = &reading};
    BUF(text);
    int err;

    err = text_file_read(o->corefile, FILE_BYTES_MAX, &text, error);
    if (err == 0) {
        reading.hash = checksum64(text.data, text.len, 0);
        source.text = buf_view(&text);
        err = dns_config_read(&source, (uint16_t)o->port, ret_config, error);
    }
    *ret_hash = reading.hash;
    return err;
}

/* --- hosts ------------------------------------------------------------------------------------ */

/* A missing file counts as empty, as in CoreDNS. */
static void site_read_hosts(struct dns_site_state *site, bool first)
{
    const struct dns_hosts_options *o = &site->site.block->hosts;
    struct dns_hosts hosts;
    struct kvs_error error;
    BUF(text);
    uint64_t hash;

    if (text_file_read(o->file, FILE_BYTES_MAX, &text, &error) != 0) {
        buf_clear(&text);
    }
    hash = checksum64(text.data, text.len, 1);
    if (!first && hash == site->hosts_hash) {
        return;
    }
    dns_hosts_init(&hosts);
    dns_hosts_add(&hosts, view_str(o->lines));
    dns_hosts_add(&hosts, buf_view(&text));
    dns_hosts_fini(&site->site.hosts);
    site->site.hosts = hosts;
    site->hosts_hash = hash;
}

void setup_refresh_hosts(struct dns_server *s, struct dns_setup *setup)
{
    uint64_t now_ms = loop_now_ms(s->loop);

    for (size_t i = 0; i < setup->config.n_blocks; i++) {
        struct dns_site_state *site = &setup->sites[i];
        const struct dns_hosts_options *o = &site->site.block->hosts;

        if (o->is_on && o->reload_ms > 0 && now_ms >= site->hosts_due_ms) {
            site->hosts_due_ms = now_ms + o->reload_ms;
            site_read_hosts(site, false);
        }
    }
}

/* --- server blocks ---------------------------------------------------------------------------- */

static int forwarder_init(struct dns_server *s,
                          const struct dns_forward_options *o,
                          struct dns_forwarder *f,
                          struct kvs_error *error)
{
    const struct tls_options tls = {.server_name = o->tls_name,
                                    .cert_file = o->tls_cert,
                                    .key_file = o->tls_key,
                                    .ca_file = o->tls_ca};
    bool has_tls = false;

    f->server = s;
    f->options = o;
    f->upstreams = kvs_calloc(o->n_to, sizeof *f->upstreams);
    for (size_t i = 0; i < o->n_to; i++) {
        f->upstreams[i].forwarder = f;
        f->upstreams[i].to = &o->to[i];
        has_tls = has_tls || o->to[i].tls;
    }
    return has_tls ? tls_context_new_client(&tls, &f->tls, error) : 0;
}

static int site_init(struct dns_server *s,
                     const struct dns_block *b,
                     struct dns_site_state *site,
                     struct kvs_error *error)
{
    int err = 0;

    site->site.block = b;
    dns_hosts_init(&site->site.hosts);
    dns_cache_init(&site->site.cache, &b->cache, rng_next(&s->world.rng));
    site->counts = kvs_calloc(b->n_keys, sizeof *site->counts);
    site->forwarders = kvs_calloc(b->n_forwards, sizeof *site->forwarders);
    for (size_t i = 0; i < b->n_forwards && err == 0; i++) {
        err = forwarder_init(s, &b->forwards[i], &site->forwarders[i], error);
    }
    if (b->hosts.is_on) {
        site_read_hosts(site, true);
        site->hosts_due_ms = loop_now_ms(s->loop) + b->hosts.reload_ms;
    }
    return err;
}

static void site_fini(struct dns_site_state *site)
{
    if (site->site.block == NULL) {
        return; /* never initialized */
    }
    for (size_t i = 0; site->forwarders != NULL && i < site->site.block->n_forwards; i++) {
        forwarder_fini(&site->forwarders[i]);
    }
    dns_hosts_fini(&site->site.hosts);
    dns_cache_fini(&site->site.cache);
    kvs_free(site->forwarders);
    kvs_free(site->counts);
}

void setup_unref(struct dns_setup *setup)
{
    if (setup == NULL || --setup->refs > 0) {
        return;
    }
    for (size_t i = 0; setup->sites != NULL && i < setup->config.n_blocks; i++) {
        site_fini(&setup->sites[i]);
    }
    kvs_free(setup->sites);
    dns_config_fini(&setup->config);
    kvs_free(setup);
}

int setup_new(struct dns_server *s, struct dns_setup **ret_setup, struct kvs_error *error)
{
    struct dns_setup *setup = kvs_calloc(1, sizeof *setup);
    int err;

    setup->refs = 1;
    err = setup_read_config(s->options, &setup->config, &setup->hash, error);
    if (err == 0) {
        setup->sites = kvs_calloc(setup->config.n_blocks, sizeof *setup->sites);
    }
    for (size_t i = 0; i < setup->config.n_blocks && err == 0; i++) {
        err = site_init(s, &setup->config.blocks[i], &setup->sites[i], error);
    }
    if (err != 0) {
        setup_unref(setup);
        return err;
    }
    *ret_setup = setup;
    return 0;
}
