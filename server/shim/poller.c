#include "poller.h"

#include <err.h>
#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"

enum { IDLE_MS = 2000, STACK_BYTES = 64 * 1024, FRAME_BYTES = 1024 };

static int epoll = -1;
static struct list timers = {&timers, &timers}; /* the earliest first */

uint64_t poller_now_ms(void)
{
    return clock_ms(clock_system());
}

void poller_open(void)
{
    epoll = epoll_create1(EPOLL_CLOEXEC);
    if (epoll < 0) {
        err(1, "epoll_create1");
    }
}

void watch_open(struct watch *w, int fd, void (*ready)(struct watch *w))
{
    struct epoll_event wanted = {.events = EPOLLIN | EPOLLOUT | EPOLLPRI | EPOLLET, .data.ptr = w};

    *w = (struct watch){.ready = ready, .fd = fd};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &wanted) != 0 && errno != EPERM) {
        warn("epoll_ctl");
    }
}

void watch_close(struct watch *w)
{
    if (watch_is_open(w)) {
        /* A forked child may still have the descriptor, and epoll would keep reporting it. */
        (void)epoll_ctl(epoll, EPOLL_CTL_DEL, w->fd, NULL);
        (void)close(w->fd);
        w->ready = NULL;
    }
}

void timer_stop(struct timer *t)
{
    if (t->due != NULL) {
        list_remove(&t->node);
        t->due = NULL;
    }
}

void timer_start(struct timer *t, uint64_t after_ms, void (*due)(struct timer *t))
{
    struct list *later;

    timer_stop(t);
    t->due = due;
    t->due_ms = poller_now_ms() + after_ms;
    later = timers.next;
    while (later != &timers && list_entry(later, struct timer, node)->due_ms <= t->due_ms) {
        later = later->next;
    }
    list_insert_before(later, &t->node);
}

/* Runs the first timer if it is due. Returns how long epoll may wait; -1 without a limit. */
static int run_timer(void)
{
    struct timer *first = list_empty(&timers) ? NULL : list_entry(timers.next, struct timer, node);
    uint64_t now_ms = poller_now_ms();
    void (*due)(struct timer * t);

    if (first == NULL) {
        return -1;
    }
    if (first->due_ms > now_ms) {
        return first->due_ms - now_ms < INT_MAX ? (int)(first->due_ms - now_ms) : INT_MAX;
    }
    due = first->due;
    timer_stop(first);
    due(first);
    return 0;
}

/* A shim is idle for most of its life, and there is one for each pod. The pages of the stack below
 * this call hold only the buffers of calls that have returned. */
static __attribute__((noinline)) void give_back_memory(void)
{
    char *end = (char *)__builtin_frame_address(0) - FRAME_BYTES;

    (void)malloc_trim(0);
    end -= (uintptr_t)end % (uintptr_t)sysconf(_SC_PAGESIZE);
    (void)madvise(end - STACK_BYTES, STACK_BYTES, MADV_DONTNEED);
}

/* Only one event is taken at a time, so a callback may free any watch. */
void poller_run(const bool *is_done)
{
    bool has_worked = true;

    while (!*is_done) {
        int wait_ms = run_timer();
        bool trims = wait_ms < 0 && has_worked;
        struct epoll_event event;

        if (epoll_wait(epoll, &event, 1, trims ? IDLE_MS : wait_ms) == 1) {
            struct watch *w = event.data.ptr;

            has_worked = true;
            w->ready(w);
        } else if (trims) {
            has_worked = false;
            give_back_memory();
        }
    }
}
