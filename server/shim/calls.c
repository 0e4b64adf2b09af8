#include "calls.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/utf8.h"
#include "base/view.h"

enum { MESSAGE_MAX = 2048, NS_PER_MS = 1000000, AGAIN_MS = 100, ABSENCE_MS = 5000 };

struct connection {
    struct list node;
    struct link link;
    struct list calls;
};

static struct list connections = {&connections, &connections};
static struct watch listening;
static struct timer accept_again;
static struct timer absence;
static void (*on_unattended)(void);
static void (*handler)(struct call *call);
static void (*on_abandoned)(struct call *call);

static void call_free(struct call *call)
{
    list_remove(&call->node);
    list_remove(&call->of_link);
    kvs_free(call);
}

static void respond(struct call *call, struct buf *status, struct kvs_view payload)
{
    BUF(body);

    wire_put_message(&body, 1, status);
    wire_put_bytes(&body, 2, payload);
    if (call->link != NULL) {
        link_send(call->link, &(struct wire_frame){call->stream, WIRE_RESPONSE, buf_view(&body)});
    }
    call_free(call);
}

void call_reply(struct call *call, const struct buf *message)
{
    BUF(status);

    respond(call, &status, message != NULL ? buf_view(message) : view_str(""));
}

void call_fail(struct call *call, enum call_code code, const char *format, ...)
{
    char text[MESSAGE_MAX];
    va_list arguments;
    BUF(valid);
    BUF(status);

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    utf8_append_valid(&valid, view_str(text)); /* else containerd cannot decode the response */
    wire_put_number(&status, 1, code);
    wire_put_bytes(&status, 2, buf_view(&valid));
    respond(call, &status, view_str(""));
}

static void received(struct link *l, const struct wire_frame *frame)
{
    struct connection *c = container_of(l, struct connection, link);
    struct wire_fields request;
    struct call *call;

    if (frame->kind != WIRE_REQUEST) {
        return; /* data of a stream, which the task API does not have */
    }
    call = kvs_malloc(sizeof *call + frame->body.len);
    *call = (struct call){.link = l, .stream = frame->stream};
    memcpy(call->request, frame->body.data, frame->body.len);
    list_init(&call->node);
    list_push_back(&c->calls, &call->of_link);
    if (!wire_read(view_make(call->request, frame->body.len), 0, &request)) {
        call_fail(call, CALL_INVALID, "the request is malformed");
        return;
    }
    call->service = request.bytes[1];
    call->name = request.bytes[2];
    call->payload = request.bytes[3];
    if ((int64_t)request.number[4] > 0) {
        call->deadline_ms = poller_now_ms() + request.number[4] / NS_PER_MS;
    }
    handler(call);
}

static void absence_due(struct timer *t)
{
    if (list_empty(&connections)) {
        timer_start(t, ABSENCE_MS, absence_due);
        on_unattended();
    }
}

void calls_watch_absence(void (*unattended)(void))
{
    on_unattended = unattended;
    timer_start(&absence, ABSENCE_MS, absence_due);
}

static void closed(struct link *l)
{
    struct connection *c = container_of(l, struct connection, link);
    struct list *node;

    while ((node = list_pop_front(&c->calls)) != NULL) {
        struct call *call = list_entry(node, struct call, of_link);

        call->link = NULL;
        if (call->only_waits) {
            call_free(call);
        } else {
            on_abandoned(call);
        }
    }
    list_remove(&c->node);
    kvs_free(c);
    if (on_unattended != NULL) {
        timer_start(&absence, ABSENCE_MS, absence_due);
    }
}

static bool is_own_user(int fd)
{
    struct ucred peer;
    socklen_t len = sizeof peer;

    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 && peer.uid == geteuid();
}

static void accept_all(struct timer *t)
{
    int fd;

    while ((fd = accept4(listening.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0) {
        struct connection *c;

        if (!is_own_user(fd)) {
            (void)close(fd);
            continue;
        }
        c = kvs_malloc(sizeof *c);
        *c = (struct connection){.link = {.received = received, .closed = closed}};
        list_init(&c->calls);
        list_push_back(&connections, &c->node);
        link_open(&c->link, fd);
    }
    if (errno != EAGAIN) { /* as when descriptors run out */
        timer_start(t, AGAIN_MS, accept_all);
    }
}

static void listener_ready(struct watch *w)
{
    (void)w;
    accept_all(&accept_again);
}

void calls_serve(int listener,
                 void (*handle)(struct call *call),
                 void (*abandoned)(struct call *call))
{
    on_abandoned = abandoned;
    handler = handle;
    watch_open(&listening, listener, listener_ready);
}
