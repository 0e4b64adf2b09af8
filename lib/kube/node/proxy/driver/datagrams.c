#include "kube/node/proxy/driver/datagrams.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/driver/ip_list.h"
#include "loop/udp.h"

enum { KEY_BYTES = 2 * KUBE_IP_BYTES + 2, TALKERS_MAX = 4096 };

struct talker {
    unsigned char key[KEY_BYTES]; /* client address and port, and local address */
    struct datagram_port *port;
    struct udp_peer peer;
    struct proxy_target target;
    struct udp_socket *socket; /* towards the endpoint */
    struct loop_timer idle;
};

struct datagram_port {
    struct loop *loop;
    struct udp_socket *socket;
    struct proxy_turns *turns;
    struct kube_keymap talkers;
    uint32_t idle_ms;
};

static void talker_end(struct talker *t)
{
    (void)kube_keymap_remove(&t->port->talkers, view_make(t->key, KEY_BYTES));
    loop_timer_stop(&t->idle);
    udp_close(t->socket);
    kvs_free(t);
}

static void talker_idle(struct loop_timer *timer)
{
    talker_end(container_of(timer, struct talker, idle));
}

/* A reply from the endpoint. Without data, its port is unreachable, and the client's next datagram
 * goes to another endpoint. */
static void talker_answered(void *ctx, struct udp_message *m)
{
    struct talker *t = ctx;

    if (m->data == NULL) {
        talker_end(t);
        return;
    }
    (void)udp_send(t->port->socket, &t->peer, m->data, m->len);
    loop_timer_start(&t->idle, t->port->idle_ms);
}

static struct kube_ip peer_read(const struct udp_peer *peer, unsigned char ret_key[KEY_BYTES])
{
    struct kube_ip ip = peer->addr.any.sa_family == AF_INET
                            ? ip_make(AF_INET, &peer->addr.in.sin_addr)
                            : ip_make(AF_INET6, &peer->addr.in6.sin6_addr);
    uint16_t port = ip.is_four ? peer->addr.in.sin_port : peer->addr.in6.sin6_port;

    memcpy(ret_key, ip.bytes, KUBE_IP_BYTES);
    memcpy(ret_key + KUBE_IP_BYTES, &port, 2);
    memcpy(ret_key + KUBE_IP_BYTES + 2, &peer->local, KUBE_IP_BYTES);
    return ip;
}

static int talker_connect(struct talker *t)
{
    struct net_addr addr = {.port = t->target.port};
    char ip[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(&t->target.ip, ip);
    (void)snprintf(addr.host, sizeof addr.host, "%s", ip);
    return udp_connect(t->port->loop, &addr, talker_answered, t, &t->socket);
}

/* NULL: there is no endpoint, or no descriptor left, or there are too many already. */
static struct talker *
talker_new(struct datagram_port *p, const struct udp_peer *peer, const unsigned char *key)
{
    unsigned char again[KEY_BYTES];
    struct kube_ip ip = peer_read(peer, again);
    const struct proxy_target *target =
        p->talkers.count >= TALKERS_MAX
            ? NULL
            : proxy_turns_next(p->turns, &ip, loop_now_ms(p->loop), false);
    struct talker *t = target == NULL ? NULL : kvs_calloc(1, sizeof *t);
    void *old;

    if (t == NULL) {
        return NULL;
    }
    t->port = p;
    t->peer = *peer;
    t->target = *target;
    memcpy(t->key, key, KEY_BYTES);
    loop_timer_init(p->loop, &t->idle, talker_idle);
    if (talker_connect(t) != 0) {
        kvs_free(t);
        return NULL;
    }
    must(kube_keymap_put(&p->talkers, view_make(t->key, KEY_BYTES), t, &old));
    return t;
}

static void port_asked(void *ctx, struct udp_message *m)
{
    struct datagram_port *p = ctx;
    unsigned char key[KEY_BYTES];
    struct talker *t;

    (void)peer_read(m->peer, key);
    t = kube_keymap_get(&p->talkers, view_make(key, KEY_BYTES));
    if (t == NULL) {
        t = talker_new(p, m->peer, key);
    }
    if (t != NULL) {
        (void)udp_send(t->socket, NULL, m->data, m->len);
        loop_timer_start(&t->idle, p->idle_ms);
    }
}

int datagrams_listen(struct loop *l,
                     bool is_six,
                     uint16_t port,
                     uint32_t idle_ms,
                     struct proxy_turns *turns,
                     struct datagram_port **ret_port)
{
    static const struct net_addr any[] = {{.host = "0.0.0.0"}, {.host = "::"}};
    struct net_addr addr = any[is_six];
    struct datagram_port *p = kvs_calloc(1, sizeof *p);
    int err;

    *p = (struct datagram_port){.loop = l, .turns = turns, .idle_ms = idle_ms};
    kube_keymap_init(&p->talkers);
    addr.port = port;
    err = udp_listen(l, &addr, port_asked, p, &p->socket, NULL);
    if (err != 0) {
        kvs_free(p);
        return err;
    }
    *ret_port = p;
    return 0;
}

uint16_t datagram_port_number(const struct datagram_port *p)
{
    return udp_port(p->socket);
}

void datagrams_turn(struct datagram_port *p)
{
    struct kube_keymap_at at = kube_keymap_seek(&p->talkers, view_make("", 0));
    struct talker *t;

    while ((t = kube_keymap_next(&p->talkers, &at, NULL)) != NULL) {
        if (!proxy_turns_has(p->turns, &t->target)) {
            unsigned char key[KEY_BYTES];

            memcpy(key, t->key, KEY_BYTES);
            talker_end(t);
            at = kube_keymap_seek(&p->talkers, view_make(key, KEY_BYTES));
        }
    }
}

void datagrams_unlisten(struct datagram_port *p)
{
    struct kube_keymap_at at;
    struct talker *t;

    if (p == NULL) {
        return;
    }
    at = kube_keymap_seek(&p->talkers, view_make("", 0));
    while ((t = kube_keymap_next(&p->talkers, &at, NULL)) != NULL) {
        talker_end(t);
        at = kube_keymap_seek(&p->talkers, view_make("", 0));
    }
    udp_close(p->socket);
    kube_keymap_fini(&p->talkers);
    kvs_free(p);
}
