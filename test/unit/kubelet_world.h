/* A pod's worker on a clock and a runtime of the test's own. */
#ifndef TEST_KUBELET_WORLD_H
#define TEST_KUBELET_WORLD_H

#include "kube_json_text.h"

#include <inttypes.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/worker/worker.h"

#define START (INT64_C(1700000000) * 1000)

enum { CONTAINERS_MAX = 4, QUEUE_MAX = 32, FOR_EVER = -1 };

/* What a container does each time that it runs. */
struct plan {
    int runs_s; /* FOR_EVER */
    int exit_code;
};

struct world {
    yyjson_mut_doc *doc;
    struct kubelet_worker *worker;
    struct kubelet_effects effects;
    int64_t now_ms;
    struct plan plans[CONTAINERS_MAX];
    bool no_image;
    bool no_pull;
    const char *create_error; /* NULL: containers can be made */
    const char *start_error;
    unsigned failing;                /* a bit for each enum kubelet_do that always fails */
    unsigned hanging;                /* likewise, of those that are never answered */
    bool exits_well;                 /* containers that are stopped: with 0, not 137 */
    bool shows_grace;                /* in the trace: "stop(a,30)" */
    enum kubelet_do interrupted;     /* the runtime dies with the next one of these */
    bool lost_start;                 /* and cannot start what it had made before */
    int64_t ends_ms[CONTAINERS_MAX]; /* when what runs will end; KUBELET_NEVER */
    unsigned attempt[CONTAINERS_MAX];
    unsigned made;
    struct kubelet_effect queue[QUEUE_MAX]; /* without their texts */
    size_t n_queue;
    struct buf trace;  /* "0 prepare; 0 run-sandbox; ..." */
    struct buf events; /* "Pulled, Created, ..." */
};

/* --- a runtime -------------------------------------------------------------------------------- */

static inline void world_exit(struct world *w, size_t at, int exit_code)
{
    char id[16];
    struct kubelet_seen seen = {.id = id,
                                .state = KUBELET_EXITED,
                                .attempt = w->attempt[at],
                                .started_ms = w->worker->containers[at].run.started_ms,
                                .finished_ms = w->now_ms,
                                .exit_code = exit_code};

    (void)snprintf(id, sizeof id, "%s", w->worker->containers[at].run.id);
    w->ends_ms[at] = KUBELET_NEVER;
    kubelet_worker_see(w->worker, at, &seen, w->now_ms);
}

static inline struct kubelet_answer
world_answer(struct world *w, const struct kubelet_effect *e, char id[16])
{
    struct kubelet_answer a = {.what = e->what, .container = e->container, .ok = true, .id = id};
    int at = e->container;

    (void)snprintf(id, 16, "id-%u", ++w->made);
    if (e->what == KUBELET_POST_START) {
        (void)snprintf(id, 16, "%s", w->worker->containers[at].run.id);
    }
    if ((w->failing >> e->what & 1) != 0) {
        a.ok = false;
        a.text = "refused";
    } else if (e->what == w->interrupted) {
        w->interrupted = KUBELET_TELL;
        a.ok = false;
        a.unsure = true;
        a.text = "gone";
    } else if (e->what == KUBELET_START && w->interrupted == KUBELET_TELL && w->lost_start) {
        w->lost_start = false;
        a.ok = false;
        a.text = "broken";
    } else if (e->what == KUBELET_RUN_SANDBOX) {
        a.ip = "10.0.0.7";
    } else if (e->what == KUBELET_LOOK_IMAGE) {
        a.present = !w->no_image;
    } else if (e->what == KUBELET_PULL_IMAGE) {
        a.ok = !w->no_pull;
        a.text = "not found";
        a.took_ms = 1200;
        a.size_bytes = 1000;
    } else if (e->what == KUBELET_CREATE) {
        a.ok = w->create_error == NULL;
        a.text = w->create_error;
        w->attempt[at] = e->attempt;
    } else if (e->what == KUBELET_START) {
        a.ok = w->start_error == NULL;
        a.text = w->start_error;
        w->ends_ms[at] = w->plans[at].runs_s == FOR_EVER || !a.ok
                             ? KUBELET_NEVER
                             : w->now_ms + (int64_t)w->plans[at].runs_s * 1000;
    } else if (e->what == KUBELET_STOP) {
        world_exit(w, (size_t)at, w->exits_well ? 0 : 137);
    }
    return a;
}

/* Seconds, what, which container. */
static inline void world_take(struct world *w)
{
    for (size_t i = 0; i < w->effects.n; i++) {
        const struct kubelet_effect *e = &w->effects.items[i];

        if (e->what == KUBELET_TELL) {
            buf_printf(&w->events, "%s%s", w->events.len > 0 ? ", " : "", e->reason);
            continue;
        }
        buf_printf(&w->trace, w->trace.len > 0 ? "; %" PRId64 " %s" : "%" PRId64 " %s",
                   (w->now_ms - START) / 1000, kubelet_do_name(e->what));
        if (e->container != KUBELET_WHOLE_POD) {
            buf_printf(&w->trace, "(%s", w->worker->containers[e->container].name);
            if (w->shows_grace && e->grace_s != 0) {
                buf_printf(&w->trace, ",%" PRId64, e->grace_s);
            }
            buf_append_u8(&w->trace, ')');
        }
        if ((w->hanging >> e->what & 1) != 0) {
            continue;
        }
        assert_true(w->n_queue < QUEUE_MAX);
        w->queue[w->n_queue++] = *e;
    }
    kubelet_effects_clear(&w->effects);
}

/* Carries out what is ordered at this moment, and what follows from it. Returns when to come again.
 */
static inline int64_t world_settle(struct world *w)
{
    int64_t due_ms;
    bool busy;

    do {
        due_ms = kubelet_worker_step(w->worker, w->now_ms, &w->effects);
        world_take(w);
        busy = w->n_queue > 0;
        while (w->n_queue > 0) {
            struct kubelet_effect e = w->queue[0];
            struct kubelet_answer answer;
            char id[16];

            w->n_queue--;
            memmove(w->queue, w->queue + 1, w->n_queue * sizeof e);
            answer = world_answer(w, &e, id);
            kubelet_worker_done(w->worker, &answer, w->now_ms, &w->effects);
            world_take(w);
        }
    } while (busy);
    return due_ms;
}

/* Lets time pass, from one event to the next. */
static inline void world_run(struct world *w, int64_t seconds)
{
    int64_t end_ms = w->now_ms + seconds * 1000;

    for (;;) {
        int64_t next_ms = world_settle(w);

        for (size_t i = 0; i < w->worker->n_containers; i++) {
            next_ms = w->ends_ms[i] < next_ms ? w->ends_ms[i] : next_ms;
        }
        if (next_ms > end_ms) {
            w->now_ms = end_ms;
            return;
        }
        w->now_ms = next_ms;
        for (size_t i = 0; i < w->worker->n_containers; i++) {
            if (w->ends_ms[i] <= w->now_ms) {
                world_exit(w, i, w->plans[i].exit_code);
            }
        }
    }
}

/* `json` with ' for ". */
static inline void world_begin(struct world *w, const char *json)
{
    *w = (struct world){.doc = doc_of(json), .now_ms = START, .interrupted = KUBELET_TELL};
    kubelet_effects_init(&w->effects);
    for (size_t i = 0; i < CONTAINERS_MAX; i++) {
        w->ends_ms[i] = KUBELET_NEVER;
        w->plans[i].runs_s = FOR_EVER;
    }
    assert_int_equal(kubelet_worker_new(yyjson_mut_doc_get_root(w->doc), START, &w->worker), 0);
}

static inline void world_end(struct world *w)
{
    kubelet_worker_free(w->worker);
    kubelet_effects_fini(&w->effects);
    yyjson_mut_doc_free(w->doc);
    buf_fini(&w->trace);
    buf_fini(&w->events);
}

static inline const char *shown(struct buf *b)
{
    buf_append_u8(b, 0);
    b->len--;
    return (const char *)b->data;
}

#define SPEC(rest) "{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{" rest "}}"
#define C(name)    "{'name':'" name "','image':'i'}"
#define MADE(c)    "0 look-image(" c "); 0 create(" c "); 0 start(" c ")"
#define SANDBOX    "0 prepare; 0 run-sandbox; "

/* The status has these parts; ' stands for ". */
static inline void assert_status(struct world *w, const char *const *parts)
{
    struct buf status;

    buf_init(&status);
    kubelet_worker_write_status(w->worker, "u", "r", "10.0.0.1", &status);
    for (; *parts != NULL; parts++) {
        struct buf part = text_of(*parts);

        if (strstr(shown(&status), shown(&part)) == NULL) {
            fail_msg("%s\nis not in\n%s", shown(&part), shown(&status));
        }
        buf_fini(&part);
    }
    buf_fini(&status);
}

#endif
