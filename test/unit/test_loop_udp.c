/* Datagrams: many at once, answers from the address that was asked, and nobody who listens. */
#include "test_base.h"

#include <string.h>

#include "base/bytes.h"
#include "loop/udp.h"

enum { MANY = 200 };

struct fixture {
    struct loop *loop;
    struct udp_socket *server;
    struct udp_socket *client;
    struct udp_peer later; /* who is answered by udp_send */
    unsigned n_asked;
    unsigned n_answered;
    unsigned n_refused;
    uint32_t sum;
};

/* Even numbers at once, odd ones later. */
static void on_question(void *ctx, struct udp_message *m)
{
    struct fixture *f = ctx;
    uint32_t number = load_le32(m->data);

    assert_int_equal(m->len, sizeof number);
    f->n_asked++;
    if (number % 2 == 0) {
        store_le32(m->reply, number * 2);
        m->reply_len = sizeof number;
    } else {
        f->later = *m->peer;
        number *= 2;
        assert_true(udp_send(f->server, &f->later, &number, sizeof number));
    }
}

static void on_answer(void *ctx, struct udp_message *m)
{
    struct fixture *f = ctx;

    if (m->data == NULL) {
        f->n_refused++;
        return;
    }
    f->n_answered++;
    f->sum += load_le32(m->data);
}

static void ask(const char *listen, const char *address)
{
    struct fixture f = {.n_asked = 0};
    struct net_addr addr = {.port = 0};
    struct kvs_error error = {0};

    assert_int_equal(loop_new(&f.loop), 0);
    (void)strncpy(addr.host, listen, sizeof addr.host - 1);
    assert_int_equal(udp_listen(f.loop, &addr, on_question, &f, &f.server, &error), 0);
    addr.port = udp_port(f.server);
    assert_true(addr.port != 0);
    (void)strncpy(addr.host, address, sizeof addr.host - 1);
    assert_int_equal(udp_connect(f.loop, &addr, on_answer, &f, &f.client), 0);
    for (uint32_t i = 0; i < MANY; i++) {
        assert_true(udp_send(f.client, NULL, &i, sizeof i));
    }
    /* The client is connected: an answer from another address would not arrive. */
    while (f.n_answered < MANY) {
        assert_true(loop_turn(f.loop, true));
    }
    assert_int_equal(f.n_asked, MANY);
    assert_int_equal(f.sum, MANY * (MANY - 1));
    udp_close(f.client);
    udp_close(f.server);
    loop_free(f.loop);
}

TEST(test_answers)
{
    ask("", "127.0.0.1");
    ask("", "127.0.0.77");
    ask("127.0.0.1", "127.0.0.1");
    ask("0.0.0.0", "127.0.0.78");
}

TEST(test_refused)
{
    struct fixture f = {.n_asked = 0};
    struct net_addr addr = {.host = "127.0.0.1"};
    struct net_addr name = {.host = "localhost.example", .port = 1};
    struct udp_socket *again;
    struct kvs_error error = {0};

    assert_int_equal(loop_new(&f.loop), 0);
    assert_int_equal(udp_listen(f.loop, &addr, on_question, &f, &f.server, NULL), 0);
    addr.port = udp_port(f.server);
    assert_int_equal(udp_listen(f.loop, &addr, on_question, &f, &again, &error), KVS_E_ADDRESS);
    assert_non_null(strstr(error.msg, "address already in use"));
    assert_int_equal(udp_connect(f.loop, &name, on_answer, &f, &again), KVS_E_ADDRESS);
    assert_int_equal(udp_connect(f.loop, &addr, on_answer, &f, &f.client), 0);
    udp_close(f.server);
    (void)loop_turn(f.loop, false);
    (void)udp_send(f.client, NULL, "x", 1);
    while (f.n_refused == 0) {
        assert_true(loop_turn(f.loop, true));
    }
    udp_close(f.client);
    loop_free(f.loop);
}
