#include "kube/node/proxy/driver/servers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/node/proxy/fate.h"
#include "kube/node/proxy/words.h"

static int servers_fail(const char *what, int why, struct kvs_error *error)
{
    return error_set(error, KVS_E_INTERNAL, "%s: %s", what, strerror(why));
}

static int server_compare(const void *a, const void *b)
{
    const struct virtual_server *x = a;
    const struct virtual_server *y = b;
    int order = memcmp(x->ip.bytes, y->ip.bytes, KUBE_IP_BYTES);

    return order != 0           ? order
           : x->port != y->port ? (int)x->port - (int)y->port
                                : (int)x->protocol - (int)y->protocol;
}

static int target_compare(const void *a, const void *b)
{
    const struct proxy_target *x = a;
    const struct proxy_target *y = b;
    int order = memcmp(x->ip.bytes, y->ip.bytes, KUBE_IP_BYTES);

    return order != 0 ? order : (int)x->port - (int)y->port;
}

static void server_drain(struct servers *all, const struct virtual_server *s)
{
    const struct virtual_server *listed = (const void *)all->draining.data;

    for (size_t i = 0; i < all->draining.len / sizeof *s; i++) {
        if (server_compare(&listed[i], s) == 0) {
            return;
        }
    }
    buf_append(&all->draining, s, sizeof *s);
}

/* Keeps, drains, restores or removes an existing endpoint of the server. */
static int target_settle(struct servers *all,
                         const struct virtual_server *s,
                         const struct virtual_target *t,
                         bool is_wanted)
{
    enum proxy_fate fate = proxy_fate_of(s->protocol, is_wanted, t->weight, t->n_connections);

    if (!is_wanted && fate != PROXY_FATE_GO) {
        server_drain(all, s);
    }
    return fate == PROXY_FATE_GO ? virtual_remove_target(&all->link, s, &t->target)
           : fate == PROXY_FATE_STAY
               ? 0
               : virtual_set_weight(&all->link, s, &t->target, fate == PROXY_FATE_WAKE ? 1 : 0);
}

/* `wanted` is sorted. */
static int server_settle(struct servers *all,
                         const struct virtual_server *s,
                         const struct proxy_target *wanted,
                         size_t n,
                         bool *is_there)
{
    BUF(listed);
    int err;

    err = virtual_list_targets(&all->link, s, &listed);
    for (size_t i = 0; i < listed.len / sizeof(struct virtual_target) && err == 0; i++) {
        const struct virtual_target *t = &((const struct virtual_target *)(void *)listed.data)[i];
        const struct proxy_target *same =
            n == 0 ? NULL : bsearch(&t->target, wanted, n, sizeof *wanted, target_compare);

        if (same != NULL) {
            is_there[same - wanted] = true;
        }
        err = target_settle(all, s, t, same != NULL);
    }
    for (size_t i = 0; i < n && err == 0; i++) {
        err = is_there[i] ? 0 : virtual_add_target(&all->link, s, &wanted[i]);
    }
    return err;
}

static int
server_serve(struct servers *all, const struct virtual_server *s, struct kvs_view endpoints)
{
    struct proxy_target *wanted = NULL;
    bool *is_there;
    size_t n = 0;
    int err;

    wanted = words_endpoints(endpoints, &n);
    is_there = kvs_calloc(n + 1, sizeof *is_there);
    err = virtual_put(&all->link, s);
    if (err == 0) {
        err = server_settle(all, s, wanted, n, is_there);
    }
    kvs_free(is_there);
    kvs_free(wanted);
    return err;
}

/* "serve tcp 10.0.0.1:80 rr 0 10.1.0.1:8080", "close tcp 10.0.0.1:80" */
static int server_line(struct servers *all, struct kvs_view line, struct buf *served)
{
    struct virtual_server s = {0};
    struct kvs_view word;
    struct kvs_view verb;
    struct proxy_target at;

    (void)words_next(&line, &verb);
    (void)words_next(&line, &word);
    while (s.protocol + 1 < PROXY_PROTOCOL_COUNT &&
           !view_equal_str(word, proxy_protocol_name(s.protocol))) {
        s.protocol++;
    }
    if (!words_next(&line, &word) || !words_endpoint(word, &at)) {
        return EINVAL;
    }
    s.ip = at.ip;
    s.port = at.port;
    if (view_equal_str(verb, "close")) {
        return virtual_remove(&all->link, &s);
    }
    (void)words_next(&line, &word);
    (void)snprintf(s.scheduler, sizeof s.scheduler, "%.*s", (int)word.len, (const char *)word.data);
    (void)words_next(&line, &word);
    s.affinity_s = words_number(word);
    buf_append(served, &s, sizeof s);
    return server_serve(all, &s, line);
}

static bool server_is_excluded(const struct proxy_ipvs_settings *s, const struct kube_ip *ip)
{
    for (size_t i = 0; i < s->n_excluded; i++) {
        if (kube_ip_range_has(&s->excluded[i], ip)) {
            return true;
        }
    }
    return false;
}

/* Removes the servers that the script did not mention. */
static int servers_clear(struct servers *all, bool is_six, struct buf *served)
{
    size_t size = sizeof(struct virtual_server);
    BUF(listed);
    int err;

    err = virtual_list(&all->link, is_six, &listed);
    if (served->len > 0) {
        qsort(served->data, served->len / size, size, server_compare);
    }
    for (size_t i = 0; i < listed.len / size && err == 0; i++) {
        const struct virtual_server *s = &((const struct virtual_server *)(void *)listed.data)[i];

        if ((served->len == 0 ||
             bsearch(s, served->data, served->len / size, size, server_compare) == NULL) &&
            !server_is_excluded(all->settings, &s->ip)) {
            err = virtual_remove(&all->link, s);
        }
    }
    return err;
}

int servers_run(struct servers *all, bool is_six, struct kvs_view text, struct kvs_error *error)
{
    bool is_anew = false;
    BUF(served);
    struct kvs_view line;
    int err = 0;

    while (err == 0 && words_line(&text, &line)) {
        if (view_equal_str(line, "anew")) {
            is_anew = true;
            continue;
        }
        err = server_line(all, line, &served);
        if (err != 0) {
            char what[151];

            (void)snprintf(what, sizeof what, "%.*s", (int)line.len, (const char *)line.data);
            (void)servers_fail(what, err, error);
        }
    }
    if (err == 0 && is_anew) {
        err = servers_clear(all, is_six, &served);
        err = err == 0 ? 0 : servers_fail("removing old virtual servers", err, error);
    }
    return err == 0 ? 0 : error->code;
}

void servers_drain(struct servers *all)
{
    struct buf before = all->draining;

    buf_init(&all->draining);
    for (size_t i = 0; i < before.len / sizeof(struct virtual_server); i++) {
        const struct virtual_server *s = &((const struct virtual_server *)(void *)before.data)[i];
        BUF(listed);

        if (virtual_list_targets(&all->link, s, &listed) == 0) {
            for (size_t j = 0; j < listed.len / sizeof(struct virtual_target); j++) {
                const struct virtual_target *t =
                    &((const struct virtual_target *)(void *)listed.data)[j];

                if (t->weight == 0) {
                    (void)target_settle(all, s, t, false);
                }
            }
        }
    }
    buf_fini(&before);
}
