/* The agent sends a struct net_addr for each switch. The child sends one byte, when it listens. */
#include "forwarder.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/confine.h"
#include "cluster/plan/paths.h"
#include "cluster/script/scratch.h"
#include "loop/heap.h"
#include "loop/tcp_proxy.h"

#define NAME "keelson-forward"

static bool watch_socket(struct loop *loop,
                         int fd,
                         void (*on_readable)(void *),
                         void *ctx,
                         struct loop_ready **ret_watch)
{
    return (fcntl(fd, F_SETFL, O_NONBLOCK) == 0 &&
            loop_ready_new(loop, fd, on_readable, ctx, ret_watch) == 0) ||
           fail("cannot watch the forwarder's socket");
}

/* --- the child -------------------------------------------------------------------------------- */

struct child {
    struct tcp_proxy *proxy;
    struct loop_ready *orders;
    struct heap_care heap;
};

static bool child_receive(int fd, struct net_addr *ret_server)
{
    ssize_t len = recv(fd, ret_server, sizeof *ret_server, 0);

    if (len < 0 && (errno == EAGAIN || errno == EINTR)) {
        return false;
    }
    if (len != (ssize_t)sizeof *ret_server) {
        _exit(0); /* the agent has ended */
    }
    return true;
}

static void child_on_order(void *ctx)
{
    const struct child *c = ctx;
    struct net_addr server;

    if (child_receive(loop_ready_fd(c->orders), &server)) {
        tcp_proxy_switch(c->proxy, &server);
    }
}

/* Returns only after an error. */
static void child_run(int fd)
{
    static struct child c;
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct net_addr server;
    struct net_addr own;
    struct loop *loop;

    confine_unprivileged(NAME, CONFINE_CONNECTS);
    /* A child that hangs must not keep the port from the next agent. */
    (void)prctl(PR_SET_PDEATHSIG, (long)SIGKILL, 0L, 0L, 0L);
    while (!child_receive(fd, &server)) {
    }
    if (loop_new(&loop) != 0 || net_addr_parse("127.0.0.1:" HOST_BALANCER_PORT, &own) != 0 ||
        tcp_proxy_new(loop, NULL, &own, &server, 1, 0, &c.proxy, &error) != 0) {
        (void)fail("cannot listen on port " HOST_BALANCER_PORT ": %s", error.msg);
    } else if (watch_socket(loop, fd, child_on_order, &c, &c.orders) && send(fd, "", 1, 0) == 1) {
        heap_care_start(&c.heap, loop);
        loop_run(loop);
    }
}

/* --- the agent -------------------------------------------------------------------------------- */

static _Noreturn void end_with_child(const struct forwarder *f)
{
    int status = 0;

    (void)kill(f->child, SIGKILL); /* if it only misbehaves */
    (void)waitpid(f->child, &status, 0);
    (void)fail("the forwarder has ended %s %d, so the agent restarts",
               WIFSIGNALED(status) ? "by signal" : "with status",
               WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    _exit(1);
}

static void on_child_gone(void *ctx)
{
    end_with_child(ctx);
}

bool forwarder_fork(struct forwarder *f)
{
    f->watch = NULL;
    f->child = confine_fork(NAME, SOCK_SEQPACKET, &f->socket);
    if (f->child == 0) {
        child_run(f->socket);
        _exit(1);
    }
    return f->child > 0 || fail("cannot start the forwarder: %s", strerror(errno));
}

bool forwarder_listen(struct forwarder *f, struct loop *loop, const struct net_addr *server)
{
    char byte;

    forwarder_switch(f, server);
    if (recv(f->socket, &byte, 1, 0) != 1) {
        end_with_child(f);
    }
    return watch_socket(loop, f->socket, on_child_gone, f, &f->watch);
}

void forwarder_switch(const struct forwarder *f, const struct net_addr *server)
{
    struct net_addr order = {.port = server->port}; /* no stray byte of this process goes along */

    memcpy(order.host, server->host, strlen(server->host));
    if (send(f->socket, &order, sizeof order, MSG_NOSIGNAL) != (ssize_t)sizeof order) {
        end_with_child(f);
    }
}
