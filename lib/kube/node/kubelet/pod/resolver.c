/* resolv.conf of pods. */
#include "kube/node/kubelet/pod/resolver.h"

#include <string.h>

#include "base/arena.h"
#include "base/view.h"

enum { SEARCH_MAX_BYTES = 253 /* of one domain */ };

/* A resolver being put together. */
struct making {
    yyjson_mut_val *pod;
    const struct kubelet_resolver_settings *settings;
    struct arena *arena;
    struct kubelet_resolver r;
};

/* --- lists ------------------------------------------------------------------------------------ */

/* Entries beyond KUBELET_LIST_MAX would not reach the file anyway. */
static void add(struct making *m, struct kubelet_name_list *to, struct kvs_view name)
{
    if (to->n == KUBELET_LIST_MAX) {
        return;
    }
    if (to->n == to->capacity) {
        size_t capacity = to->capacity == 0 ? 8 : to->capacity * 2;
        struct kvs_view *items = arena_calloc(m->arena, capacity, sizeof *items);

        if (to->n > 0) {
            memcpy(items, to->items, to->n * sizeof *items);
        }
        to->items = items;
        to->capacity = capacity;
    }
    to->items[to->n++] = name;
}

static void add_new(struct making *m, struct kubelet_name_list *to, struct kvs_view name)
{
    for (size_t i = 0; i < to->n; i++) {
        if (view_equal(to->items[i], name)) {
            return;
        }
    }
    add(m, to, name);
}

/* --- the node's file -------------------------------------------------------------------------- */

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\v' || c == '\f';
}

/* Takes the next word off a line; empty at its end. */
static struct kvs_view next_word(struct kvs_view *line)
{
    const char *at = line->data;
    const char *end = at + line->len;
    const char *start;

    while (at < end && is_blank(*at)) {
        at++;
    }
    start = at;
    while (at < end && !is_blank(*at)) {
        at++;
    }
    *line = view_make(at, (size_t)(end - at));
    return view_make(start, (size_t)(at - start));
}

/* "example.com." and "example.com" are one domain; "." is the root. */
static struct kvs_view without_dot(struct kvs_view domain)
{
    bool has_dot = domain.len > 1 && ((const char *)domain.data)[domain.len - 1] == '.';

    return view_make(domain.data, domain.len - (has_dot ? 1 : 0));
}

/* nameserver lines accumulate; for search and options the last line wins. */
static int read_line(struct making *m, struct kvs_view line, struct buf *why)
{
    struct kvs_view key = next_word(&line);
    struct kvs_view word = next_word(&line);
    struct kubelet_name_list *to = &m->r.searches;

    if (view_equal_str(key, "nameserver")) {
        if (word.len == 0) {
            buf_append_str(why, "nameserver list is empty ");
            return KVS_E_MALFORMED;
        }
        add(m, &m->r.servers, word);
        return 0;
    }
    if (view_equal_str(key, "options")) {
        to = &m->r.options;
    } else if (!view_equal_str(key, "search")) {
        return 0;
    }
    for (to->n = 0; word.len > 0; word = next_word(&line)) {
        add(m, to, to == &m->r.searches ? without_dot(word) : word);
    }
    return 0;
}

static int read_file(struct making *m, struct buf *why)
{
    const char *at = m->settings->resolv_conf.data;
    const char *end = at == NULL ? NULL : at + m->settings->resolv_conf.len;
    int err = 0;

    while (err == 0 && at < end) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        const char *stop = newline == NULL ? end : newline;

        err = read_line(m, view_make(at, (size_t)(stop - at)), why);
        at = newline == NULL ? end : newline + 1;
    }
    return err;
}

/* --- policies --------------------------------------------------------------------------------- */

static void warn(struct making *m, const char *reason, struct buf *message)
{
    kubelet_warn(&m->r.warnings, m->arena, reason, buf_view(message));
    buf_fini(message);
}

static void use_cluster(struct making *m)
{
    const struct kubelet_resolver_settings *s = m->settings;
    struct kvs_view space = kube_json_get_str(kube_json_get(m->pod, "metadata"), "namespace");
    struct kubelet_name_list of_node = m->r.searches;
    struct kvs_view of_space;
    struct kvs_view of_services;

    m->r.servers = (struct kubelet_name_list){0};
    m->r.options = (struct kubelet_name_list){0};
    add(m, &m->r.options, VIEW_LITERAL("ndots:5"));
    for (size_t i = 0; i < s->n_cluster_dns; i++) {
        add(m, &m->r.servers, s->cluster_dns[i]);
    }
    if (s->cluster_domain.len == 0) {
        return;
    }
    m->r.searches = (struct kubelet_name_list){0};
    of_space =
        arena_printf(m->arena, "%.*s.svc.%.*s", PRINT_VIEW(space), PRINT_VIEW(s->cluster_domain));
    of_services = arena_printf(m->arena, "svc.%.*s", PRINT_VIEW(s->cluster_domain));
    add(m, &m->r.searches, of_space);
    add(m, &m->r.searches, of_services);
    add(m, &m->r.searches, s->cluster_domain);
    for (size_t i = 0; i < of_node.n; i++) {
        add_new(m, &m->r.searches, of_node.items[i]);
    }
}

static void miss_cluster(struct making *m)
{
    yyjson_mut_val *metadata = kube_json_get(m->pod, "metadata");
    struct kvs_view name = kube_json_get_str(metadata, "name");
    struct kvs_view space = kube_json_get_str(metadata, "namespace");
    struct kvs_view uid = kube_json_get_str(metadata, "uid");
    struct buf message;

    buf_init(&message);
    buf_printf(
        &message,
        "pod: \"%.*s_%.*s(%.*s)\". kubelet does not have ClusterDNS IP configured and cannot "
        "create Pod using \"ClusterFirst\" policy. Falling back to \"Default\" policy.",
        PRINT_VIEW(name), PRINT_VIEW(space), PRINT_VIEW(uid));
    warn(m, "MissingClusterDNS", &message);
}

/* Without the node's file, pods query localhost, as libc does when no server is set. */
static void use_node(struct making *m)
{
    const struct kubelet_resolver_settings *s = m->settings;

    if (s->resolv_conf.data != NULL) {
        return;
    }
    for (size_t i = 0; i < s->n_node_ips; i++) {
        bool is_six = memchr(s->node_ips[i].data, ':', s->node_ips[i].len) != NULL;

        add(m, &m->r.servers, is_six ? VIEW_LITERAL("::1") : VIEW_LITERAL("127.0.0.1"));
    }
    if (s->n_node_ips == 0) {
        add(m, &m->r.servers, VIEW_LITERAL("127.0.0.1"));
    }
    m->r.searches.n = 0;
    add(m, &m->r.searches, VIEW_LITERAL("."));
}

static void apply_policy(struct making *m)
{
    yyjson_mut_val *spec = kube_json_get(m->pod, "spec");
    struct kvs_view policy = kube_json_get_str(spec, "dnsPolicy");
    bool of_node =
        view_equal_str(policy, "Default") || (kube_json_get_bool(spec, "hostNetwork") &&
                                              !view_equal_str(policy, "ClusterFirstWithHostNet"));

    if (view_equal_str(policy, "None")) {
        m->r = (struct kubelet_resolver){0};
    } else if (of_node) {
        use_node(m);
    } else if (m->settings->n_cluster_dns > 0) {
        use_cluster(m);
    } else {
        miss_cluster(m);
        use_node(m);
    }
}

/* --- dnsConfig -------------------------------------------------------------------------------- */

static void
add_list(struct making *m, struct kubelet_name_list *to, yyjson_mut_val *config, const char *name)
{
    struct kubelet_name_list before = *to;

    *to = (struct kubelet_name_list){0};
    for (size_t i = 0; i < before.n; i++) {
        add_new(m, to, before.items[i]);
    }
    JSON_EACH(item, kube_json_get(config, name)) {
        add_new(m, to, kube_json_str(item));
    }
}

/* "ndots" of "ndots:5". */
static struct kvs_view option_name(struct kvs_view option)
{
    const char *colon = option.len == 0 ? NULL : memchr(option.data, ':', option.len);

    return view_make(option.data,
                     colon == NULL ? option.len : (size_t)(colon - (const char *)option.data));
}

/* An option replaces one of the same name. */
static void set_option(struct making *m, yyjson_mut_val *option)
{
    struct kubelet_name_list *options = &m->r.options;
    struct kvs_view name = kube_json_get_str(option, "name");
    struct kvs_view value = kube_json_get_str(option, "value");
    struct kvs_view text = name;

    if (value.len > 0) {
        text = arena_printf(m->arena, "%.*s:%.*s", PRINT_VIEW(name), PRINT_VIEW(value));
    }
    for (size_t i = 0; i < options->n; i++) {
        if (view_equal(option_name(options->items[i]), name)) {
            options->items[i] = text;
            return;
        }
    }
    add(m, options, text);
}

static void apply_config(struct making *m)
{
    yyjson_mut_val *config = kube_json_get(kube_json_get(m->pod, "spec"), "dnsConfig");

    if (!kube_json_is_set(config)) {
        return;
    }
    add_list(m, &m->r.servers, config, "nameservers");
    add_list(m, &m->r.searches, config, "searches");
    JSON_EACH(option, kube_json_get(config, "options")) {
        set_option(m, option);
    }
}

/* --- limits ----------------------------------------------------------------------------------- */

static void append_names(struct buf *to, const struct kubelet_name_list *names)
{
    for (size_t i = 0; i < names->n; i++) {
        buf_append_str(to, i == 0 ? "" : " ");
        buf_append_view(to, names->items[i]);
    }
}

static void warn_of_cut(struct making *m, const char *what, const struct kubelet_name_list *names)
{
    struct buf message;

    buf_init(&message);
    buf_append_str(&message, what);
    append_names(&message, names);
    warn(m, "DNSConfigForming", &message);
}

static void cut_servers(struct making *m)
{
    if (m->r.servers.n > KUBELET_SERVERS_MAX) {
        m->r.servers.n = KUBELET_SERVERS_MAX;
        warn_of_cut(m,
                    "Nameserver limits were exceeded, some nameservers have been omitted, the "
                    "applied nameserver line is: ",
                    &m->r.servers);
    }
}

static void cut_searches(struct making *m)
{
    const struct kubelet_name_list all = m->r.searches;
    struct kubelet_name_list *kept = &m->r.searches;
    size_t bytes = 0;

    kept->n = 0;
    for (size_t i = 0; i < all.n && i < KUBELET_SEARCHES_MAX; i++) {
        size_t more = all.items[i].len + (kept->n > 0 ? 1 : 0);

        if (all.items[i].len > SEARCH_MAX_BYTES) {
            continue;
        }
        if (bytes + more > KUBELET_SEARCH_BYTES_MAX) {
            break;
        }
        bytes += more;
        kept->items[kept->n++] = all.items[i];
    }
    if (kept->n < all.n) {
        warn_of_cut(m,
                    "Search Line limits were exceeded, some search paths have been omitted, the "
                    "applied search line is: ",
                    kept);
    }
}

int kubelet_resolver(yyjson_mut_val *pod,
                     const struct kubelet_resolver_settings *settings,
                     struct arena *arena,
                     struct kubelet_resolver *ret_resolver,
                     struct buf *why)
{
    struct making m = {.pod = pod, .settings = settings, .arena = arena};
    int err = read_file(&m, why);

    if (err != 0) {
        return err;
    }
    apply_policy(&m);
    apply_config(&m);
    cut_servers(&m);
    cut_searches(&m);
    *ret_resolver = m.r;
    return 0;
}

void kubelet_resolver_print(const struct kubelet_resolver *resolver, struct buf *out)
{
    for (size_t i = 0; i < resolver->servers.n; i++) {
        buf_printf(out, "nameserver %.*s\n", PRINT_VIEW(resolver->servers.items[i]));
    }
    if (resolver->searches.n > 0) {
        buf_append_str(out, "search ");
        append_names(out, &resolver->searches);
        buf_append_str(out, "\n");
    }
    if (resolver->options.n > 0) {
        buf_append_str(out, "options ");
        append_names(out, &resolver->options);
        buf_append_str(out, "\n");
    }
}
