#include "publisher.h"

#include <err.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"
#include "link.h"

enum { KEPT_MS = 30 * 1000, AGAIN_MS = 500, FINISH_MS = 5000, EVENTS_MAX = 1024, NAME_BYTES = 64 };

struct event {
    struct list node;
    uint64_t expires_ms;
    struct buf request;
};

static struct {
    const char *address;
    const char *namespace;
    struct link link;
    struct list events; /* the first is being sent */
    unsigned n_events;
    uint32_t stream; /* of the last request */
    bool is_sent;    /* the first event awaits its response */
    bool is_closing;
    struct timer timer;
    struct timer finish_timer;
    bool *is_done;
} publisher;

static struct event *first_event(void)
{
    return publisher.n_events > 0 ? list_entry(publisher.events.next, struct event, node) : NULL;
}

static void drop_first(void)
{
    struct event *e = first_event();

    list_remove(&e->node);
    publisher.n_events--;
    buf_fini(&e->request);
    kvs_free(e);
}

/* An idle connection would cost containerd memory for each pod. */
static void hang_up(struct timer *t)
{
    (void)t;
    if (watch_is_open(&publisher.link.watch)) {
        publisher.is_closing = true;
        link_end(&publisher.link);
    }
}

static void advance(struct timer *t)
{
    int fd;

    if (publisher.is_sent || publisher.is_closing) {
        return;
    }
    while (first_event() != NULL && first_event()->expires_ms <= poller_now_ms()) {
        warnx("containerd has not taken an event in time");
        drop_first();
    }
    if (first_event() == NULL) {
        if (publisher.is_done != NULL) {
            *publisher.is_done = true;
        }
        timer_start(t, AGAIN_MS, hang_up);
        return;
    }
    if (!watch_is_open(&publisher.link.watch)) {
        if ((fd = link_connect(publisher.address)) < 0) {
            timer_start(t, AGAIN_MS, advance);
            return;
        }
        link_open(&publisher.link, fd);
    }
    publisher.is_sent = true;
    publisher.stream += 2;
    link_send(&publisher.link, &(struct wire_frame){publisher.stream, WIRE_REQUEST,
                                                    buf_view(&first_event()->request)});
    timer_start(t, KEPT_MS, hang_up);
}

/* A refusal is final too: the same request would be refused again. */
static void received(struct link *l, const struct wire_frame *frame)
{
    (void)l;
    if (publisher.is_sent && frame->kind == WIRE_RESPONSE && frame->stream == publisher.stream) {
        publisher.is_sent = false;
        drop_first();
        advance(&publisher.timer);
    }
}

static void closed(struct link *l)
{
    bool has_failed = publisher.is_sent;

    (void)l;
    publisher.is_sent = false;
    publisher.is_closing = false;
    publisher.stream = 1;
    timer_stop(&publisher.timer);
    if (first_event() != NULL) {
        timer_start(&publisher.timer, has_failed ? AGAIN_MS : 0, advance);
    } else if (publisher.is_done != NULL) {
        *publisher.is_done = true;
    }
}

void publisher_open(const char *address, const char *namespace)
{
    publisher.address = address;
    publisher.namespace = namespace;
    publisher.stream = 1;
    publisher.link = (struct link){.received = received, .closed = closed};
    list_init(&publisher.events);
}

static void
write_request(const char *topic, const char *type, const struct buf *event, struct buf *to)
{
    char name[NAME_BYTES];
    struct timespec now;
    BUF(envelope);
    BUF(forward);

    (void)clock_gettime(CLOCK_REALTIME, &now);
    wire_put_time(&envelope, 1, now);
    wire_put_text(&envelope, 2, publisher.namespace);
    (void)path_format(name, sizeof name, "/tasks/%s", topic);
    wire_put_text(&envelope, 3, name);
    (void)snprintf(name, sizeof name, "containerd.events.%s", type);
    wire_put_any(&envelope, 4, name, buf_view(event));
    wire_put_message(&forward, 1, &envelope);
    wire_put_text(to, 1, "containerd.services.events.ttrpc.v1.Events");
    wire_put_text(to, 2, "Forward");
    wire_put_message(to, 3, &forward);
}

void publish(const char *topic, const char *type, const struct buf *event)
{
    struct event *e;

    if (publisher.n_events == EVENTS_MAX) {
        warnx("the event %s is dropped: too many others are waiting", type);
        return;
    }
    e = kvs_malloc(sizeof *e);
    *e = (struct event){.expires_ms = poller_now_ms() + KEPT_MS};
    write_request(topic, type, event, &e->request);
    list_push_back(&publisher.events, &e->node);
    publisher.n_events++;
    advance(&publisher.timer);
}

unsigned publisher_backlog(void)
{
    return publisher.n_events;
}

static void give_up(struct timer *t)
{
    (void)t;
    *publisher.is_done = true;
}

void publisher_finish(bool *is_done)
{
    publisher.is_done = is_done;
    timer_start(&publisher.finish_timer, FINISH_MS, give_up);
    advance(&publisher.timer);
}
