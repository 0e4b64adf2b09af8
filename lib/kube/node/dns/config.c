#include "kube/node/dns/config.h"

#include <stdio.h>
#include <string.h>

#include "kube/node/dns/config_int.h"

enum {
    PORT_HEALTH = 8080,
    PORT_READY = 8181,
    PORT_METRICS = 9153,
    RELOAD_MS = 30000,
    RELOAD_JITTER_MS = 15000,
    RELOAD_MS_MIN = 2000,
    RELOAD_JITTER_MS_MIN = 1000,
};

/* --- small plugins ---------------------------------------------------------------------------- */

static int config_place_plugin(struct config_reader *r,
                               const struct corefile_plugin *p,
                               uint16_t port,
                               const char *host,
                               const struct dns_place **ret_place)
{
    struct dns_place *place = arena_calloc(r->arena, 1, sizeof *place);
    int err = config_count(r, &p->head, 0, 1);

    (void)snprintf(place->host, sizeof place->host, "%s", host);
    place->port = port;
    *ret_place = place;
    return err == 0 && p->head.n_words > 1 ? config_place(r, &p->head.words[1], port, place) : err;
}

static int
config_health(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_place_plugin(r, p, PORT_HEALTH, "", &b->health);

    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        const struct corefile_line *line = &p->lines[i];

        if (!config_is(line, "lameduck")) {
            return config_unknown(r, p, line);
        }
        err = config_count(r, line, 1, 1);
        if (err == 0) {
            err = config_ms(r, &line->words[1], &b->lameduck_ms);
        }
    }
    return err;
}

static int
config_ready(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_no_lines(r, p);

    return err != 0 ? err : config_place_plugin(r, p, PORT_READY, "", &b->ready);
}

static int
config_prometheus(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_no_lines(r, p);

    return err != 0 ? err : config_place_plugin(r, p, PORT_METRICS, "127.0.0.1", &b->prometheus);
}

static int
config_errors(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_count(r, &p->head, 0, 0);

    b->errors = true;
    return err != 0 ? err : config_no_lines(r, p);
}

static int
config_loop(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_count(r, &p->head, 0, 0);

    b->loop = true;
    return err != 0 ? err : config_no_lines(r, p);
}

static int
config_debug(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_count(r, &p->head, 0, 0);

    b->debug = true;
    return err != 0 ? err : config_no_lines(r, p);
}

/* "autopath @kubernetes" */
static int
config_autopath(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_count(r, &p->head, 1, 1);

    if (err == 0 && strcmp(p->head.words[1].text, "@kubernetes") != 0) {
        return corefile_fail(r->error, &p->head.words[1], "autopath supports @kubernetes, not '%s'",
                             p->head.words[1].text);
    }
    b->autopath = true;
    return err != 0 ? err : config_no_lines(r, p);
}

static int
config_loadbalance(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_count(r, &p->head, 0, 1);

    b->loadbalance = true;
    if (err == 0 && p->head.n_words > 1 && strcmp(p->head.words[1].text, "round_robin") != 0) {
        return corefile_fail(r->error, &p->head.words[1],
                             "loadbalance supports round_robin, not '%s'", p->head.words[1].text);
    }
    return err != 0 ? err : config_no_lines(r, p);
}

static int
config_bufsize(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    uint64_t bytes = 1232;
    int err = config_count(r, &p->head, 0, 1);

    if (err == 0 && p->head.n_words > 1) {
        err = config_number(r, &p->head.words[1], 512, 4096, &bytes);
    }
    b->udp_bytes_max = (unsigned)bytes;
    return err != 0 ? err : config_no_lines(r, p);
}

static int
config_bind(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    int err = config_count(r, &p->head, 1, SIZE_MAX - 1);

    for (size_t i = 1; i < p->head.n_words && err == 0; i++) {
        struct dns_place *places = config_add(r, b->bind, &b->n_bind, sizeof *places);

        b->bind = places;
        err = config_place(r, &p->head.words[i], 0, &places[b->n_bind - 1]);
    }
    return err != 0 ? err : config_no_lines(r, p);
}

static int
config_reload(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct dns_config *c = r->config;
    int err = config_count(r, &p->head, 0, 2);

    (void)b;
    c->reload_ms = RELOAD_MS;
    c->reload_jitter_ms = RELOAD_JITTER_MS;
    if (err == 0 && p->head.n_words > 1) {
        err = config_ms(r, &p->head.words[1], &c->reload_ms);
        c->reload_jitter_ms = c->reload_ms / 2;
    }
    if (err == 0 && p->head.n_words > 2) {
        err = config_ms(r, &p->head.words[2], &c->reload_jitter_ms);
    }
    if (err == 0 && c->reload_ms > 0 && c->reload_ms < RELOAD_MS_MIN) {
        c->reload_ms = RELOAD_MS_MIN;
    }
    if (err == 0 && c->reload_jitter_ms < RELOAD_JITTER_MS_MIN) {
        c->reload_jitter_ms = RELOAD_JITTER_MS_MIN;
    }
    return err != 0 ? err : config_no_lines(r, p);
}

/* --- plugins by name -------------------------------------------------------------------------- */

static const struct {
    const char *name;
    config_plugin_fn read;
    bool repeats;
} config_plugins[] = {
    {"errors", config_errors, false},
    {"log", config_log, true},
    {"health", config_health, false},
    {"ready", config_ready, false},
    {"prometheus", config_prometheus, false},
    {"kubernetes", config_kubernetes, false},
    {"forward", config_forward, true},
    {"cache", config_cache, false},
    {"loop", config_loop, false},
    {"reload", config_reload, false},
    {"loadbalance", config_loadbalance, false},
    {"hosts", config_hosts, false},
    {"rewrite", config_rewrite, true},
    {"acl", config_acl, true},
    {"template", config_template, true},
    {"autopath", config_autopath, false},
    {"bind", config_bind, true},
    {"bufsize", config_bufsize, false},
    {"debug", config_debug, false},
};

static int config_plugin(struct config_reader *r,
                         struct dns_block *b,
                         const struct corefile_block *from,
                         size_t at)
{
    const struct corefile_plugin *p = &from->plugins[at];
    const struct corefile_word *name = &p->head.words[0];

    for (size_t i = 0; i < ARRAY_LEN(config_plugins); i++) {
        if (strcmp(config_plugins[i].name, name->text) != 0) {
            continue;
        }
        for (size_t j = 0; j < at && !config_plugins[i].repeats; j++) {
            if (strcmp(from->plugins[j].head.words[0].text, name->text) == 0) {
                return corefile_fail(r->error, name, "%s can only be used once per server block",
                                     name->text);
            }
        }
        return config_plugins[i].read(r, b, p);
    }
    return corefile_fail(r->error, name, "Unknown directive '%s'", name->text);
}

/* --- blocks ----------------------------------------------------------------------------------- */

/* "[dns://]ZONE[:PORT][,]" */
static int config_key(struct config_reader *r, struct dns_block *b, const struct corefile_word *w)
{
    const char *text = strncmp(w->text, "dns://", 6) == 0 ? w->text + 6 : w->text;
    size_t len = strlen(text);
    struct corefile_word zone = *w;
    struct dns_zones zones;
    uint64_t port = r->port;
    const char *colon;
    char *copy;
    int err;

    if (strstr(text, "://") != NULL) {
        return corefile_fail(r->error, w, "'%s': only dns:// is supported", w->text);
    }
    copy = arena_strndup(r->arena, text, len > 0 && text[len - 1] == ',' ? len - 1 : len);
    colon = strrchr(copy, ':');
    if (colon != NULL && strchr(colon, '/') == NULL) {
        struct corefile_word number = *w;

        number.text = colon + 1;
        err = config_number(r, &number, 1, UINT16_MAX, &port);
        if (err != 0) {
            return err;
        }
        copy[colon - copy] = '\0';
    }
    zone.text = copy[0] != '\0' ? copy : ".";
    err = config_zones(r, &zone, 1, &zones);
    for (size_t i = 0; i < zones.n && err == 0; i++) {
        struct dns_key *keys = config_add(r, b->keys, &b->n_keys, sizeof *keys);

        keys[b->n_keys - 1] = (struct dns_key){zones.names[i], (uint16_t)port};
        b->keys = keys;
    }
    return err;
}

/* Checks that no other block has the same zone, port and addresses. */
static int config_check_keys(struct config_reader *r,
                             const struct dns_block *b,
                             const struct corefile_word *where)
{
    char text[DNS_NAME_TEXT_MAX];

    for (size_t i = 0; i < r->config->n_blocks; i++) {
        const struct dns_block *other = &r->config->blocks[i];

        for (size_t j = 0; j < other->n_keys * b->n_keys && b->n_bind + other->n_bind == 0; j++) {
            const struct dns_key *one = &other->keys[j / b->n_keys];
            const struct dns_key *two = &b->keys[j % b->n_keys];

            if (one->port == two->port && dns_name_equal(&one->zone, &two->zone)) {
                return corefile_fail(r->error, where, "dns://%s:%u is already defined",
                                     dns_name_print(&one->zone, text), one->port);
            }
        }
    }
    return 0;
}

static int config_block(struct config_reader *r, const struct corefile_block *from)
{
    struct dns_block b = {.n_keys = 0};
    struct dns_block *blocks;
    struct dns_name *names;
    int err = 0;

    for (size_t i = 0; i < from->keys.n_words && err == 0; i++) {
        err = config_key(r, &b, &from->keys.words[i]);
    }
    if (err != 0) {
        return err;
    }
    names = arena_calloc(r->arena, b.n_keys, sizeof *names);
    for (size_t i = 0; i < b.n_keys; i++) {
        names[i] = b.keys[i].zone;
    }
    b.zones = (struct dns_zones){names, b.n_keys};
    for (size_t i = 0; i < from->n_plugins && err == 0; i++) {
        err = config_plugin(r, &b, from, i);
    }
    if (err == 0 && b.autopath &&
        (b.kubernetes == NULL || b.kubernetes->pods != DNS_PODS_VERIFIED)) {
        err = corefile_fail(r->error, &from->keys.words[0],
                            "autopath needs kubernetes with 'pods verified' in its server block");
    }
    if (err == 0) {
        err = config_check_keys(r, &b, &from->keys.words[0]);
    }
    if (err != 0) {
        return err;
    }
    blocks = config_add(r, r->config->blocks, &r->config->n_blocks, sizeof *blocks);
    blocks[r->config->n_blocks - 1] = b;
    r->config->blocks = blocks;
    return 0;
}

/* --- configuration ---------------------------------------------------------------------------- */

int dns_config_read(const struct corefile_source *source,
                    uint16_t port,
                    struct dns_config *ret_config,
                    struct kvs_error *error)
{
    struct config_reader r = {source, ret_config, &ret_config->arena, error, port};
    struct corefile file;
    int err;

    *ret_config = (struct dns_config){.n_blocks = 0};
    arena_init(r.arena, 0);
    err = corefile_parse(source, r.arena, &file, error);
    for (size_t i = 0; i < file.n_blocks && err == 0; i++) {
        err = config_block(&r, &file.blocks[i]);
    }
    if (err != 0) {
        dns_config_fini(ret_config);
    }
    return err;
}

void dns_config_fini(struct dns_config *c)
{
    for (struct dns_pattern *p = c->patterns; p != NULL; p = p->next) {
        dns_pattern_fini(p);
    }
    arena_fini(&c->arena);
    *c = (struct dns_config){.n_blocks = 0};
}

static bool place_equal(const struct dns_place *a, const struct dns_place *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

/* The i-th listen address of a block, out of each port at each of its addresses. */
static bool block_place(const struct dns_block *b, size_t i, struct dns_place *ret_place)
{
    size_t n_hosts = b->n_bind > 0 ? b->n_bind : 1;

    if (i >= b->n_keys * n_hosts) {
        return false;
    }
    *ret_place = b->n_bind > 0 ? b->bind[i % n_hosts] : (struct dns_place){.host = ""};
    ret_place->port = b->keys[i / n_hosts].port;
    return true;
}

bool dns_config_place(const struct dns_config *c, size_t i, struct dns_place *ret_place)
{
    for (size_t at = 0; at < c->n_blocks; at++) {
        struct dns_place place;

        for (size_t j = 0; block_place(&c->blocks[at], j, &place); j++) {
            struct dns_place earlier;
            bool is_new = true;

            for (size_t k = 0; k <= at && is_new; k++) {
                for (size_t l = 0;
                     (k < at || l < j) && is_new && block_place(&c->blocks[k], l, &earlier); l++) {
                    is_new = !place_equal(&earlier, &place);
                }
            }
            if (is_new && i-- == 0) {
                *ret_place = place;
                return true;
            }
        }
    }
    return false;
}

static bool block_is_at(const struct dns_block *b, const char *host)
{
    for (size_t i = 0; i < b->n_bind; i++) {
        if (strcmp(b->bind[i].host, host) == 0) {
            return true;
        }
    }
    return b->n_bind == 0 && host[0] == '\0';
}

const struct dns_block *dns_config_match(const struct dns_config *c,
                                         const struct dns_place *place,
                                         const struct dns_name *name,
                                         const struct dns_key **ret_key)
{
    const struct dns_block *best = NULL;

    *ret_key = NULL;
    for (size_t i = 0; i < c->n_blocks; i++) {
        const struct dns_block *b = &c->blocks[i];

        for (size_t j = 0; j < b->n_keys; j++) {
            const struct dns_key *key = &b->keys[j];

            if (key->port == place->port &&
                (best == NULL || key->zone.len > (*ret_key)->zone.len) &&
                dns_name_is_in(name, &key->zone) && block_is_at(b, place->host)) {
                best = b;
                *ret_key = key;
            }
        }
    }
    return best;
}
