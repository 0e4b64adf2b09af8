/* A process that runs out of descriptors: who is refused, what is told, and that nothing spins. The
 * limit is lowered to FILES; copies of one descriptor stand for the store's files. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/log.h"
#include "loop/stream.h"
#include "test_base.h"

enum {
    FILES = 64,
    CLIENTS = 8,
    REFUSED_FROM = FILES - FILES / 4,
    PREFERRED_TO = FILES - FILES / 8
};

struct door {
    struct listener *listener;
    struct stream *streams[CLIENTS];
    unsigned n_open;
};

struct fixture {
    struct loop *loop;
    struct log *log;
    unsigned n_lines;
    char line[512];
    int clients[CLIENTS]; /* sockets that are there before the descriptors go */
    int fill[FILES];
    unsigned n_fill;
    struct rlimit before;
};

static void write_line(void *ctx, const char *line, size_t len)
{
    struct fixture *f = ctx;

    f->n_lines++;
    (void)snprintf(f->line, sizeof f->line, "%.*s", (int)len, line);
}

static void on_data(void *ctx, struct kvs_view data)
{
    (void)ctx;
    (void)data;
}

static void on_close(void *ctx, int err, const char *text)
{
    (void)err;
    (void)text;
    ((struct door *)ctx)->n_open--;
}

static void on_accept(void *ctx, struct stream *s)
{
    static const struct stream_ops ops = {.on_data = on_data, .on_close = on_close};
    struct door *d = ctx;

    d->streams[d->n_open++] = s;
    stream_set_ops(s, &ops, d);
}

static void door_open(struct fixture *f, struct door *d)
{
    struct net_addr any = {.host = "127.0.0.1"};

    *d = (struct door){0};
    assert_int_equal(stream_listen(f->loop, &any, NULL, NULL, on_accept, d, &d->listener, NULL), 0);
    listener_set_log(d->listener, f->log);
}

static void door_close(struct fixture *f, struct door *d)
{
    for (unsigned i = 0, n = d->n_open; i < n; i++) {
        stream_close(d->streams[i]);
    }
    listener_close(d->listener);
    while (d->n_open > 0) {
        (void)loop_turn(f->loop, true);
    }
}

/* The kernel takes the connection; the loop sees it in its next turn. */
static void knock(struct fixture *f, unsigned client, const struct door *d)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(listener_port(d->listener))};

    assert_int_equal(inet_pton(AF_INET, "127.0.0.1", &to.sin_addr), 1);
    assert_int_equal(connect(f->clients[client], (struct sockaddr *)&to, sizeof to), 0);
}

/* All numbers below `upto` are in use. */
static void fill(struct fixture *f, int upto)
{
    int fd = dup(0);

    while (fd >= 0 && fd < upto) {
        f->fill[f->n_fill++] = fd;
        fd = dup(0);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static void unfill(struct fixture *f)
{
    while (f->n_fill > 0) {
        (void)close(f->fill[--f->n_fill]);
    }
}

static int setup(void **state)
{
    static struct fixture f;
    struct rlimit low;

    f = (struct fixture){0};
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &f.before), 0);
    low = (struct rlimit){FILES, f.before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &low), 0);
    assert_int_equal(loop_new(&f.loop), 0);
    f.log = log_new(LOG_INFO, LOG_FORMAT_JSON, write_line, &f);
    assert_non_null(f.log);
    for (int i = 0; i < CLIENTS; i++) {
        f.clients[i] = socket(AF_INET, SOCK_STREAM, 0);
        assert_true(f.clients[i] >= 0);
    }
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    unfill(f);
    for (int i = 0; i < CLIENTS; i++) {
        (void)close(f->clients[i]);
    }
    loop_free(f->loop);
    log_free(f->log);
    return setrlimit(RLIMIT_NOFILE, &f->before);
}

static bool is_refused(const struct fixture *f, unsigned client)
{
    char byte;

    return recv(f->clients[client], &byte, 1, MSG_DONTWAIT) == 0;
}

TEST_WITH(connections_leave_room_for_files, setup, teardown)
{
    struct fixture *f = *state;
    struct door clients;
    struct door members;

    door_open(f, &clients);
    door_open(f, &members);
    listener_prefer(members.listener);
    knock(f, 0, &clients);
    (void)loop_turn(f->loop, true);
    assert_int_equal(clients.n_open, 1);
    assert_int_equal(f->n_lines, 0);
    fill(f, REFUSED_FROM);
    for (unsigned i = 1; i <= 3; i++) {
        knock(f, i, &clients);
        (void)loop_turn(f->loop, true);
        assert_true(is_refused(f, i));
    }
    assert_int_equal(clients.n_open, 1);
    assert_int_equal(f->n_lines, 1);
    assert_non_null(strstr(f->line, "raise the limit"));
    knock(f, 4, &members);
    (void)loop_turn(f->loop, true);
    assert_int_equal(members.n_open, 1);
    fill(f, PREFERRED_TO);
    knock(f, 5, &members);
    (void)loop_turn(f->loop, true);
    assert_true(is_refused(f, 5));
    unfill(f);
    knock(f, 6, &clients);
    (void)loop_turn(f->loop, true);
    assert_int_equal(clients.n_open, 2);
    door_close(f, &clients);
    door_close(f, &members);
}

static void expired(struct loop_timer *timer)
{
    timer->active = false;
}

/* Nothing is left at all: the connection waits, and the loop sleeps. */
TEST_WITH(accepting_without_descriptors_does_not_spin, setup, teardown)
{
    struct fixture *f = *state;
    struct loop_timer timer;
    struct door d;
    unsigned n_turns = 0;
    uint64_t end_ms;

    door_open(f, &d);
    fill(f, FILES);
    knock(f, 0, &d);
    loop_timer_init(f->loop, &timer, expired);
    loop_timer_start(&timer, 500);
    end_ms = loop_now_ms(f->loop) + 500;
    while (loop_now_ms(f->loop) < end_ms) {
        (void)loop_turn(f->loop, true);
        n_turns++;
    }
    assert_true(n_turns < 30);
    assert_int_equal(d.n_open, 0);
    assert_false(is_refused(f, 0));
    unfill(f);
    while (d.n_open == 0) {
        (void)loop_turn(f->loop, true);
    }
    door_close(f, &d);
}
