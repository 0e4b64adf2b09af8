/* Parses the `kubernetes` plugin. Zone options are per block; cluster access is shared by all. */
#include <string.h>

#include "kube/node/dns/config_int.h"

enum { TTL_S = 5, TTL_MAX_S = 3600 };

/* Blocks share one copy of the cluster's objects, so they have to agree on what is in it. */
static int cluster_text(struct config_reader *r,
                        const struct corefile_line *line,
                        size_t from,
                        const char **text)
{
    BUF(joined);
    const char *copy;

    for (size_t i = from; i < line->n_words; i++) {
        buf_printf(&joined, "%s%s", i > from ? " " : "", line->words[i].text);
    }
    copy = arena_strndup(r->arena, (const char *)joined.data, joined.len);
    if (*text != NULL && strcmp(*text, copy) != 0) {
        return corefile_fail(r->error, &line->words[0], "%s differs from the previous server block",
                             line->words[0].text);
    }
    *text = copy;
    return 0;
}

static int
read_pods(struct config_reader *r, const struct corefile_line *line, struct dns_zone_options *o)
{
    static const char *const modes[] = {"disabled", "insecure", "verified"};
    int err = config_count(r, line, 1, 1);

    for (size_t i = 0; i < ARRAY_LEN(modes) && err == 0; i++) {
        if (strcmp(line->words[1].text, modes[i]) == 0) {
            o->pods = (enum dns_pods)i;
            return 0;
        }
    }
    return err != 0 ? err
                    : corefile_fail(r->error, &line->words[1],
                                    "pods must be disabled, insecure or verified, not '%s'",
                                    line->words[1].text);
}

static int read_namespaces(struct config_reader *r,
                           const struct corefile_line *line,
                           struct dns_zone_options *o)
{
    int err = config_count(r, line, 1, SIZE_MAX - 1);

    for (size_t i = 1; i < line->n_words && err == 0; i++) {
        struct kvs_view *names = config_add(r, o->namespaces, &o->n_namespaces, sizeof *names);

        names[o->n_namespaces - 1] = view_str(line->words[i].text);
        o->namespaces = names;
    }
    return err;
}

static int read_kubeconfig(struct config_reader *r, const struct corefile_line *line)
{
    int err = config_count(r, line, 1, 2);

    if (err == 0 && line->n_words == 3) {
        return corefile_fail(
            r->error, &line->words[2],
            "cannot select context '%s': only the kubeconfig's current context is supported",
            line->words[2].text);
    }
    return err != 0 ? err : cluster_text(r, line, 1, &r->config->cluster.kubeconfig);
}

static int read_line(struct config_reader *r,
                     const struct corefile_plugin *p,
                     const struct corefile_line *line,
                     struct dns_zone_options *o)
{
    int err;

    if (config_is(line, "pods")) {
        return read_pods(r, line, o);
    }
    if (config_is(line, "ttl")) {
        err = config_count(r, line, 1, 1);
        return err != 0 ? err : config_u32(r, &line->words[1], 0, TTL_MAX_S, &o->ttl);
    }
    if (config_is(line, "fallthrough")) {
        return config_fallthrough(r, line, &o->fallthrough);
    }
    if (config_is(line, "namespaces")) {
        return read_namespaces(r, line, o);
    }
    if (config_is(line, "endpoint_pod_names")) {
        o->endpoint_pod_names = true;
        return config_count(r, line, 0, 0);
    }
    if (config_is(line, "noendpoints")) {
        o->no_endpoints = true;
        return config_count(r, line, 0, 0);
    }
    if (config_is(line, "ignore")) {
        err = config_count(r, line, 1, 1);
        o->ignore_empty_service = true;
        return err != 0 || strcmp(line->words[1].text, "empty_service") == 0
                   ? err
                   : corefile_fail(r->error, &line->words[1],
                                   "ignore supports empty_service, not '%s'", line->words[1].text);
    }
    if (config_is(line, "kubeconfig")) {
        return read_kubeconfig(r, line);
    }
    if (config_is(line, "labels") || config_is(line, "namespace_labels")) {
        err = config_count(r, line, 1, SIZE_MAX - 1);
        return err != 0
                   ? err
                   : cluster_text(r, line, 1,
                                  config_is(line, "labels") ? &r->config->cluster.labels
                                                            : &r->config->cluster.namespace_labels);
    }
    if (config_is(line, "startup_timeout")) {
        uint32_t ms;

        err = config_count(r, line, 1, 1);
        return err != 0 ? err : config_ms(r, &line->words[1], &ms); /* validated, but unused */
    }
    return config_unknown(r, p, line);
}

int config_kubernetes(struct config_reader *r, struct dns_block *b, const struct corefile_plugin *p)
{
    static const struct dns_name arpa = {6, "\4arpa"};
    struct dns_cluster_options *cluster = &r->config->cluster;
    struct dns_zone_options *o = arena_calloc(r->arena, 1, sizeof *o);
    int err;

    o->ttl = TTL_S;
    o->zones = b->zones;
    err = p->head.n_words > 1 ? config_zones(r, p->head.words + 1, p->head.n_words - 1, &o->zones)
                              : 0;
    for (size_t i = 0; i < p->n_lines && err == 0; i++) {
        err = read_line(r, p, &p->lines[i], o);
    }
    for (size_t i = o->zones.n; i-- > 0 && err == 0;) {
        o->primary = dns_name_is_in(&o->zones.names[i], &arpa) ? o->primary : o->zones.names[i];
    }
    if (err == 0 && o->primary.len == 0) {
        err = corefile_fail(
            r->error, &p->head.words[0],
            "kubernetes needs a zone that is not a reverse zone, such as cluster.local");
    }
    b->kubernetes = o;
    cluster->is_on = true;
    cluster->endpoints = cluster->endpoints || !o->no_endpoints;
    cluster->pods = cluster->pods || o->pods == DNS_PODS_VERIFIED;
    cluster->pod_names = cluster->pod_names || o->endpoint_pod_names;
    return err;
}
