/* Parses the `forward` and `cache` plugins. */
#include <stdio.h>
#include <string.h>

#include "kube/node/dns/config_int.h"

enum {
    PORT_DNS = 53,
    PORT_TLS = 853,
    MAX_FAILS = 2,
    HEALTH_CHECK_MS = 500,
    UPSTREAMS_MAX = 15,
    CACHE_ENTRIES = 9984,
    CACHE_ENTRIES_MIN = 1024,
    CACHE_ENTRIES_MAX = 1 << 24,
    CACHE_SUCCESS_S = 3600,
    CACHE_DENIAL_S = 1800,
    CACHE_LEAST_S = 5,
    CACHE_FAILURE_S = 5,
    CACHE_FAILURE_MAX_MS = 300000,
    CACHE_STALE_S = 3600,
    CACHE_TTL_MAX_S = 7 * 86400,
};

/* --- upstreams -------------------------------------------------------------------------------- */

static int forward_check_count(struct config_reader *r,
                               const struct dns_forward_options *o,
                               const struct corefile_word *w)
{
    return o->n_to <= UPSTREAMS_MAX
               ? 0
               : corefile_fail(r->error, w, "forward supports at most %d servers", UPSTREAMS_MAX);
}

static int
forward_add(struct config_reader *r, struct dns_forward_options *o, const struct corefile_word *w)
{
    bool tls = strncmp(w->text, "tls://", 6) == 0;
    struct corefile_word address = *w;
    struct dns_upstream *to = config_add(r, o->to, &o->n_to, sizeof *to);
    int err;

    o->to = to;
    to = &to[o->n_to - 1];
    to->tls = tls;
    address.text += tls || strncmp(w->text, "dns://", 6) == 0 ? 6 : 0;
    err = config_place(r, &address, tls ? PORT_TLS : PORT_DNS, &to->place);
    if (err == 0 && to->place.host[0] == '\0') {
        err = corefile_fail(r->error, w, "'%s' does not name a server", w->text);
    }
    return err != 0 ? err : forward_check_count(r, o, w);
}

/* As in the C library, what is no address is ignored. A link-local one keeps its interface. */
static int forward_add_listed(struct config_reader *r,
                              struct dns_forward_options *o,
                              const struct corefile_word *file,
                              const char *address)
{
    size_t len = strcspn(address, "%;#");
    struct dns_upstream *to;
    struct kube_ip ip;

    if (!kube_ip_parse(view_make(address, len), &ip)) {
        return 0;
    }
    to = config_add(r, o->to, &o->n_to, sizeof *to);
    o->to = to;
    to[o->n_to - 1] = (struct dns_upstream){.place.port = PORT_DNS};
    (void)snprintf(to[o->n_to - 1].place.host, DNS_HOST_MAX, "%.*s",
                   (int)(strchr(address, ':') != NULL ? strcspn(address, ";#") : len), address);
    return forward_check_count(r, o, file);
}

/* The lines "nameserver ADDRESS" of a file such as /etc/resolv.conf. */
static int forward_add_file(struct config_reader *r,
                            struct dns_forward_options *o,
                            const struct corefile_word *w)
{
    BUF(text);
    char *rest;
    int err = r->source->import(r->source->ctx, w->text, &text, r->error);

    buf_append_u8(&text, 0);
    rest = (char *)text.data;
    while (err == 0 && rest != NULL) {
        char address[DNS_HOST_MAX];
        char word[16];

        if (sscanf(strsep(&rest, "\n"), " %15s %63s", word, address) == 2 &&
            strcmp(word, "nameserver") == 0) {
            err = forward_add_listed(r, o, w, address);
        }
    }
    return err;
}

static int
forward_to(struct config_reader *r, struct dns_forward_options *o, const struct corefile_line *line)
{
    int err = 0;

    for (size_t i = 2; i < line->n_words && err == 0; i++) {
        const struct corefile_word *w = &line->words[i];
        bool is_file = strchr(w->text, '/') != NULL && strstr(w->text, "://") == NULL;

        err =
            is_file && r->source->import != NULL ? forward_add_file(r, o, w) : forward_add(r, o, w);
    }
    return err != 0 || o->n_to > 0
               ? err
               : corefile_fail(r->error, &line->words[2], "no nameservers found in %s",
                               line->words[2].text);
}

/* --- options ---------------------------------------------------------------------------------- */

static int
forward_policy(struct config_reader *r, const struct corefile_word *w, enum dns_policy *ret_policy)
{
    static const char *const names[] = {"random", "round_robin", "sequential"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(w->text, names[i]) == 0) {
            *ret_policy = (enum dns_policy)i;
            return 0;
        }
    }
    return corefile_fail(r->error, w, "unknown policy '%s'", w->text);
}

/* "health_check DURATION [no_rec] [domain NAME]" */
static int forward_health(struct config_reader *r,
                          const struct corefile_line *line,
                          struct dns_forward_options *o)
{
    int err = config_count(r, line, 1, 4);

    if (err == 0) {
        err = config_ms(r, &line->words[1], &o->health_check_ms);
    }
    for (size_t i = 2; i < line->n_words && err == 0; i++) {
        if (strcmp(line->words[i].text, "no_rec") == 0) {
            o->health_check_plain = true;
        } else if (strcmp(line->words[i].text, "domain") == 0 && i + 1 < line->n_words) {
            err = config_name(r, &line->words[++i], &o->health_check_name);
        } else {
            err = corefile_fail(r->error, &line->words[i], "health_check: unknown option '%s'",
                                line->words[i].text);
        }
    }
    return err;
}

/* "tls [CERT KEY] [CA]" */
static int forward_tls(struct config_reader *r,
                       const struct corefile_line *line,
                       struct dns_forward_options *o)
{
    size_t n = line->n_words - 1;
    int err = config_count(r, line, 0, 3);

    o->tls_cert = n >= 2 ? line->words[1].text : NULL;
    o->tls_key = n >= 2 ? line->words[2].text : NULL;
    o->tls_ca = n == 1 || n == 3 ? line->words[n].text : NULL;
    return err;
}

static int forward_line(struct config_reader *r,
                        const struct corefile_plugin *p,
                        const struct corefile_line *line,
                        struct dns_forward_options *o)
{
    int err;

    if (config_is(line, "except")) {
        err = config_count(r, line, 1, SIZE_MAX - 1);
        return err != 0 ? err : config_zones(r, line->words + 1, line->n_words - 1, &o->except);
    }
    if (config_is(line, "health_check")) {
        return forward_health(r, line, o);
    }
    if (config_is(line, "tls")) {
        return forward_tls(r, line, o);
    }
    if (config_is(line, "force_tcp") || config_is(line, "prefer_udp")) {
        o->force_tcp = o->force_tcp || config_is(line, "force_tcp");
        o->prefer_udp = o->prefer_udp || config_is(line, "prefer_udp");
        return config_count(r, line, 0, 0);
    }
    if (!config_is(line, "policy") && !config_is(line, "max_fails") && !config_is(line, "expire") &&
        !config_is(line, "max_concurrent") && !config_is(line, "tls_servername")) {
        return config_unknown(r, p, line);
    }
    err = config_count(r, line, 1, 1);
    if (err != 0) {
        return err;
    }
    if (config_is(line, "policy")) {
        return forward_policy(r, &line->words[1], &o->policy);
    }
    if (config_is(line, "expire")) {
        uint32_t ms;

        return config_ms(r, &line->words[1], &ms); /* connections are not kept */
    }
    if (config_is(line, "tls_servername")) {
        o->tls_name = line->words[1].text;
        return 0;
    }
    return config_u32(r, &line->words[1], 0, UINT32_MAX,
                      config_is(line, "max_fails") ? &o->max_fails : &o->max_concurrent);
}

int config_forward(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct dns_forward_options o = {.max_fails = MAX_FAILS, .health_check_ms = HEALTH_CHECK_MS};
    struct dns_forward_options *all;
    int err = config_count(r, &p->head, 2, SIZE_MAX - 1);

    dns_name_root(&o.health_check_name);
    if (err == 0) {
        err = config_name(r, &p->head.words[1], &o.from);
    }
    if (err == 0) {
        err = forward_to(r, &o, &p->head);
    }
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        err = forward_line(r, p, &p->lines[i], &o);
    }
    if (err != 0) {
        return err;
    }
    all = config_add(r, b->forwards, &b->n_forwards, sizeof *all);
    all[b->n_forwards - 1] = o;
    b->forwards = all;
    return 0;
}

/* --- cache ------------------------------------------------------------------------------------ */

/* "success CAPACITY [TTL] [MINTTL]", "denial ..." */
static int cache_kind(struct config_reader *r,
                      const struct corefile_line *line,
                      size_t *entries,
                      uint32_t *ttl,
                      uint32_t *ttl_min)
{
    uint64_t n = 0;
    int err = config_count(r, line, 1, 3);

    if (err == 0) {
        err = config_number(r, &line->words[1], 0, CACHE_ENTRIES_MAX, &n);
        *entries = n < CACHE_ENTRIES_MIN ? CACHE_ENTRIES_MIN : (size_t)n;
    }
    if (err == 0 && line->n_words > 2) {
        err = config_u32(r, &line->words[2], 1, CACHE_TTL_MAX_S, ttl);
    }
    if (err == 0 && line->n_words > 3) {
        err = config_u32(r, &line->words[3], 0, CACHE_TTL_MAX_S, ttl_min);
    }
    return err;
}

/* "serve_stale [DURATION] [verify]" */
static int
cache_stale(struct config_reader *r, const struct corefile_line *line, struct dns_cache_options *c)
{
    uint32_t ms = CACHE_STALE_S * 1000;
    int err = config_count(r, line, 0, 2);

    if (err == 0 && line->n_words > 1) {
        err = config_ms(r, &line->words[1], &ms);
    }
    if (err == 0 && line->n_words > 2 && strcmp(line->words[2].text, "verify") != 0) {
        err = corefile_fail(r->error, &line->words[2],
                            "serve_stale supports the refresh mode verify, not '%s'",
                            line->words[2].text);
    }
    c->stale_s = ms / 1000;
    return err;
}

/* "disable success|denial [ZONE...]" */
static int cache_disable(struct config_reader *r,
                         const struct corefile_line *line,
                         struct dns_cache_options *c)
{
    int err = config_count(r, line, 1, SIZE_MAX);

    if (err == 0 && strcmp(line->words[1].text, "success") == 0) {
        c->no_success = true;
        err = config_zones(r, line->words + 2, line->n_words - 2, &c->no_success_zones);
    } else if (err == 0 && strcmp(line->words[1].text, "denial") == 0) {
        c->no_denial = true;
        err = config_zones(r, line->words + 2, line->n_words - 2, &c->no_denial_zones);
    } else if (err == 0) {
        err = corefile_fail(r->error, &line->words[1], "cannot disable '%s'", line->words[1].text);
    }
    return err;
}

static int cache_line(struct config_reader *r,
                      const struct corefile_plugin *p,
                      const struct corefile_line *line,
                      struct dns_cache_options *c)
{
    uint32_t ms;
    int err;

    if (config_is(line, "success")) {
        return cache_kind(r, line, &c->success_max, &c->success_ttl, &c->success_ttl_min);
    }
    if (config_is(line, "denial")) {
        return cache_kind(r, line, &c->denial_max, &c->denial_ttl, &c->denial_ttl_min);
    }
    if (config_is(line, "serve_stale")) {
        return cache_stale(r, line, c);
    }
    if (config_is(line, "disable")) {
        return cache_disable(r, line, c);
    }
    if (config_is(line, "keepttl")) {
        c->keep_ttl = true;
        return config_count(r, line, 0, 0);
    }
    if (config_is(line, "servfail")) {
        err = config_count(r, line, 1, 1);
        if (err == 0) {
            err = config_ms(r, &line->words[1], &ms);
        }
        if (err == 0 && ms > CACHE_FAILURE_MAX_MS) {
            err = corefile_fail(r->error, &line->words[1], "servfail must be at most 5m");
        }
        c->failure_ttl = err == 0 ? ms / 1000 : 0;
        return err;
    }
    return config_unknown(r, p, line);
}

int config_cache(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    struct dns_cache_options *c = &b->cache;
    size_t zones_at = 1;
    int err = 0;

    *c = (struct dns_cache_options){.is_on = true,
                                    .success_max = CACHE_ENTRIES,
                                    .denial_max = CACHE_ENTRIES,
                                    .success_ttl = CACHE_SUCCESS_S,
                                    .success_ttl_min = CACHE_LEAST_S,
                                    .denial_ttl = CACHE_DENIAL_S,
                                    .denial_ttl_min = CACHE_LEAST_S,
                                    .failure_ttl = CACHE_FAILURE_S};
    if (p->head.n_words > 1 && p->head.words[1].text[0] >= '0' && p->head.words[1].text[0] <= '9' &&
        strchr(p->head.words[1].text, '.') == NULL) {
        err = config_u32(r, &p->head.words[1], 1, CACHE_TTL_MAX_S, &c->success_ttl);
        c->denial_ttl = c->success_ttl;
        zones_at = 2;
    }
    if (err == 0) {
        err = config_zones(r, p->head.words + zones_at, p->head.n_words - zones_at, &c->zones);
    }
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        err = cache_line(r, p, &p->lines[i], c);
    }
    return err;
}
