/* The provider behind a socket, against other sides that behave well and badly. */
#include "test_base.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/control/cloud/socket.h"

enum { LONG_MS = 60000 };

/* The other side, in the same thread: the loop runs until it has something. */
struct side {
    char folder[64];
    char path[80];
    int listener;
    int fd;
    struct loop *loop;
    struct cloud_provider *provider;
};

struct asked {
    struct kube_call call;
    bool is_done;
    char json[128];
};

static void answered(struct kube_call *c)
{
    struct asked *a = container_of(c, struct asked, call);

    assert_false(a->is_done);
    a->is_done = true;
    (void)snprintf(a->json, sizeof a->json, "%.*s", (int)c->json.len, (const char *)c->json.data);
}

static void ask(struct side *s, struct asked *a)
{
    *a = (struct asked){.call = {.cb = answered,
                                 .method = "ASK",
                                 .path = VIEW_LITERAL("routes.create/10.0.0.0/8"),
                                 .body = VIEW_LITERAL("{\"a\":1}")}};
    assert_int_equal(cloud_provider_call(s->provider, &a->call), 0);
}

static void wait_for(struct side *s, const struct asked *a)
{
    while (!a->is_done) {
        (void)loop_turn(s->loop, true);
    }
}

static void open_listener(struct side *s)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s", s->path);
    s->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_true(s->listener >= 0);
    assert_int_equal(bind(s->listener, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(s->listener, 1), 0);
}

/* Takes the connection and the request that comes on it. */
static void take(struct side *s, const char *request)
{
    char text[256];
    size_t len = 0;

    while (s->fd < 0) {
        (void)loop_turn(s->loop, false);
        s->fd = accept4(s->listener, NULL, NULL, SOCK_NONBLOCK);
    }
    while (len == 0 || text[len - 1] != '\n') {
        ssize_t n = read(s->fd, text + len, sizeof text - 1 - len);

        len += n > 0 ? (size_t)n : 0;
        (void)loop_turn(s->loop, false);
    }
    text[len] = '\0';
    assert_string_equal(text, request);
}

static void say(struct side *s, const char *text)
{
    assert_int_equal(write(s->fd, text, strlen(text)), strlen(text));
}

static void hang_up(struct side *s)
{
    assert_int_equal(close(s->fd), 0);
    s->fd = -1;
}

static void begin(struct side *s, uint64_t timeout_ms)
{
    struct cloud_socket_options options = {.path = s->path, .timeout_ms = timeout_ms};

    *s = (struct side){.folder = "/tmp/keelson-cloud-XXXXXX", .listener = -1, .fd = -1};
    assert_non_null(mkdtemp(s->folder));
    (void)snprintf(s->path, sizeof s->path, "%s/s", s->folder);
    assert_int_equal(loop_new(&s->loop), 0);
    options.loop = s->loop;
    assert_int_equal(cloud_socket_open(&options, &s->provider), 0);
}

static void closed(void *ctx)
{
    *(bool *)ctx = true;
}

static void end(struct side *s)
{
    bool is_closed = false;

    s->provider->ops->cancel(s->provider);
    s->provider->ops->close(s->provider, closed, &is_closed);
    while (!is_closed) {
        (void)loop_turn(s->loop, true);
    }
    loop_free(s->loop);
    (void)close(s->fd);
    (void)close(s->listener);
    (void)unlink(s->path);
    assert_int_equal(rmdir(s->folder), 0);
}

#define REQUEST(id)                                                                                \
    "{\"jsonrpc\":\"2.0\",\"id\":" id ",\"method\":\"routes.create\",\"params\":{\"a\":1}}\n"

/* Answers in another order, one that nobody waits for, and the rest of what may come. */
TEST(answers)
{
    struct asked one;
    struct asked two;
    struct asked three;
    struct side s;

    begin(&s, LONG_MS);
    open_listener(&s);
    ask(&s, &one);
    take(&s, REQUEST("1"));
    ask(&s, &two);
    take(&s, REQUEST("2"));
    ask(&s, &three);
    take(&s, REQUEST("3"));
    say(&s, "{\"id\":9,\"result\":{}}\n{\"id\":2,\"error\":{\"message\":\"no\"}}\n{\"id\":1,");
    wait_for(&s, &two);
    assert_int_equal(two.call.status, 0);
    assert_int_equal(two.call.code, 500);
    assert_string_equal(two.json, "{\"message\":\"no\"}");
    assert_false(one.is_done);
    say(&s, "\"result\":{\"b\":2}}\n{\"id\":3,\"error\":{\"code\":-32601}}\n");
    wait_for(&s, &one);
    assert_int_equal(one.call.code, 200);
    assert_string_equal(one.json, "{\"b\":2}");
    wait_for(&s, &three);
    assert_int_equal(three.call.status, KVS_E_UNSUPPORTED);
    end(&s);
}

/* Each ends what waits, and the next question finds a new connection. */
TEST(ends)
{
    struct asked a;
    struct side s;

    begin(&s, LONG_MS);
    ask(&s, &a);
    wait_for(&s, &a);
    assert_int_equal(a.call.status, KVS_E_CONNECT);
    open_listener(&s);
    ask(&s, &a);
    take(&s, REQUEST("2"));
    hang_up(&s);
    wait_for(&s, &a);
    assert_int_equal(a.call.status, KVS_E_CLOSED);
    ask(&s, &a);
    take(&s, REQUEST("3"));
    say(&s, "HTTP/1.1 400 Bad Request\r\n\r\n");
    wait_for(&s, &a);
    assert_int_equal(a.call.status, KVS_E_CLOSED);
    hang_up(&s);
    ask(&s, &a);
    take(&s, REQUEST("4"));
    say(&s, "{\"id\":4,\"result\":null}\n");
    wait_for(&s, &a);
    assert_int_equal(a.call.status, 0);
    end(&s);
}

TEST(silence)
{
    struct asked a;
    struct side s;

    begin(&s, 1);
    open_listener(&s);
    ask(&s, &a);
    wait_for(&s, &a);
    assert_int_equal(a.call.status, KVS_E_TIMEOUT);
    end(&s);
}

TEST(canceled)
{
    struct asked a;
    struct side s;

    begin(&s, LONG_MS);
    open_listener(&s);
    ask(&s, &a);
    take(&s, REQUEST("1"));
    s.provider->ops->cancel(s.provider);
    assert_false(a.is_done);
    wait_for(&s, &a);
    assert_int_equal(a.call.status, KVS_E_CLOSED);
    assert_int_equal(cloud_provider_call(s.provider, &a.call), KVS_E_CLOSED);
    end(&s);
}

TEST(unknown_methods)
{
    static const struct cloud_provider_ops ops = {.route_list = NULL};
    struct cloud_provider nothing = {&ops};
    struct kube_call known = {.path = VIEW_LITERAL("routes.list")};
    struct kube_call unknown = {.path = VIEW_LITERAL("routes.lists")};

    assert_int_equal(cloud_provider_call(&nothing, &known), KVS_E_UNSUPPORTED);
    assert_int_equal(cloud_provider_call(&nothing, &unknown), KVS_E_UNSUPPORTED);
}
