/* Who runs, who waits, who is refused: scripts of requests in one priority level.
 *
 *     +a      a request of user a; +a3: for three seats; +a/5: whose seat is taken 5 ms longer
 *     -0      request number 0 has ended     ~0 its client has gone     !0 it has waited too long
 *     =       the end of a turn: seats are free
 *     @5      5 ms pass
 *
 * and what comes of them: r runs, w waits, x is refused; numbers are those that may run now. */
#include "kube_flow_requests.h"

#include <stdlib.h>

#include "base/attr.h"
#include "kube/access/flow/flow_int.h"

enum { REQUESTS_MAX = 64 };

static const struct {
    const char *what;
    unsigned seats;
    const char *response; /* to what finds no seat */
    const char *script;
    const char *outcome;
} cases[] = {
    {"seats for all", 3, "'type':'Reject'", "+a +b +c", "r r r"},
    {"no seat, no queue", 2, "'type':'Reject'", "+a +a +a", "r r x"},
    {"seats are free at the end of the turn", 1, "'type':'Reject'", "+a -0 +a = +a", "r x r"},
    {"and later after a write", 1, "'type':'Reject'", "+a/5 -0 = +a @4 = +a @1 = +a", "r x x r"},
    {"the earliest first", 3, "'type':'Reject'",
     "+a/9 +a/5 +a/2 -0 -1 -2 @2 = +a +a @3 = +a +a @4 = +a", "r r r r x r x r"},
    {"a queue", 1, "'type':'Queue','queuing':{'queues':1,'handSize':1,'queueLengthLimit':2}",
     "+a +a +a +a -0 = -1 = -2 =", "r w w x 1 2"},
    {"who has gone leaves his place to others", 1,
     "'type':'Queue','queuing':{'queues':1,'handSize':1,'queueLengthLimit':1}",
     "+a +a +a ~1 +a !3 +a -0 =", "r w x w w 4"},
    {"flows take turns", 1,
     "'type':'Queue','queuing':{'queues':64,'handSize':1,'queueLengthLimit':50}",
     "+a +a +a +a +b +b @3 -0 = @3 -4 = @3 -1 = @3 -5 = @3 -2 = @3 -3 =", "r w w w w w 4 1 5 2 3"},
    {"a wide one waits for its seats, and nobody passes it", 3,
     "'type':'Queue','queuing':{'queues':1,'handSize':1,'queueLengthLimit':9}",
     "+a +a +b3 +c -0 = -1 = -2 =", "r r w w 2 3"},
    {"one that is wider than the level runs alone", 2,
     "'type':'Queue','queuing':{'queues':1,'handSize':1,'queueLengthLimit':9}",
     "+a +b5 +c -0 = -1 =", "r w w 1 2"},
    {"seats for none", 0, "'type':'Queue','queuing':{'queues':1,'handSize':1,'queueLengthLimit':2}",
     "+a +a +a = !0 !1", "w w x"},
};

struct run {
    const char *what;
    struct kube_flow *flow;
    struct kube_flow_request requests[REQUESTS_MAX];
    struct caller callers[REQUESTS_MAX];
    size_t n;
    uint64_t now_ns;
    struct buf outcome;
};

/* A level with so many seats, for everybody; the server has more, which others have. */
static void run_open(struct run *run, unsigned seats, const char *response)
{
    struct buf level;
    BUF(text);
    struct buf schema = text_of(
        "{'metadata':{'name':'s'},'spec':{'matchingPrecedence':5,'priorityLevelConfiguration':{"
        "'name':'l'},'distinguisherMethod':{'type':'ByUser'},'rules':[{'subjects':[{'kind':'User',"
        "'user':{'name':'*'}}],'resourceRules':[{'verbs':['*'],'apiGroups':['*'],'resources':['*'],"
        "'clusterScope':true}]}]}}");
    struct kvs_view view;

    *run = (struct run){.now_ns = 1000 * MS};
    buf_init(&run->outcome);
    buf_printf(&text,
               "{'metadata':{'name':'l'},'spec':{'type':'Limited','limited':{"
               "'nominalConcurrencyShares':%u,'borrowingLimitPercent':0,'limitResponse':{%s}}}}",
               seats, response);
    buf_append_u8(&text, 0);
    level = text_of((const char *)text.data);
    view = buf_view(&level);
    assert_int_equal(kube_flow_new(seats + 5, run->now_ns, &run->flow), 0);
    assert_int_equal(kube_flow_configure(run->flow, &view, 1,
                                         &(struct kvs_view){schema.data, schema.len}, 1,
                                         run->now_ns),
                     0);
    buf_fini(&level);
    buf_fini(&schema);
}

static void run_say(struct run *run, const char *text)
{
    buf_append_str(&run->outcome, run->outcome.len > 0 ? " " : "");
    buf_append_str(&run->outcome, text);
}

static void run_listen(struct run *run)
{
    const struct kube_flow_request *r;
    char number[24];

    while ((r = kube_flow_next(run->flow)) != NULL) {
        (void)snprintf(number, sizeof number, "%zu", (size_t)(r - run->requests));
        run_say(run, number);
    }
}

static void run_enter(struct run *run, const char *step)
{
    static const char *const verdicts[] = {
        [KUBE_FLOW_RUNS] = "r", [KUBE_FLOW_WAITS] = "w", [KUBE_FLOW_REFUSED] = "x"};
    struct kube_flow_request *r = &run->requests[run->n];
    struct caller *c = &run->callers[run->n++];
    const char name[] = {step[1], 0};
    const char *uid;

    caller_init(c, name, "GET /api/v1/nodes");
    c->user.name = view_str(step[1] == 'a' ? "a" : step[1] == 'b' ? "b" : "c");
    kube_flow_classify(run->flow, &c->user, &c->access, r, &uid, &uid);
    r->work = kube_flow_small_work();
    if (step[2] == '/') {
        r->work.final_seats = 1;
        r->work.final_ns = strtoul(step + 3, NULL, 10) * MS;
    } else if (step[2] != ' ' && step[2] != '\0') {
        r->work.seats = (unsigned)strtoul(step + 2, NULL, 10);
    }
    run_say(run, verdicts[kube_flow_enter(run->flow, r, run->now_ns)]);
}

static void run_step(struct run *run, const char *step)
{
    size_t number = strtoul(step + 1, NULL, 10);

    switch (step[0]) {
    case '+':
        run_enter(run, step);
        break;
    case '-':
        if (run->requests[number].state != FLOW_RUNNING) {
            fail_msg("%s: %zu does not run after \"%.*s\"", run->what, number,
                     (int)run->outcome.len, (char *)run->outcome.data);
        }
        kube_flow_leave(run->flow, &run->requests[number], run->now_ns);
        break;
    case '~':
        kube_flow_give_up(run->flow, &run->requests[number], KUBE_FLOW_CANCELED, run->now_ns);
        break;
    case '!':
        kube_flow_give_up(run->flow, &run->requests[number], KUBE_FLOW_TIMED_OUT, run->now_ns);
        break;
    case '=':
        (void)kube_flow_release(run->flow, run->now_ns);
        break;
    default:
        run->now_ns += number * MS;
    }
    run_listen(run);
}

static void run_close(struct run *run)
{
    for (size_t i = 0; i < run->n; i++) {
        struct kube_flow_request *r = &run->requests[i];

        if (r->state == FLOW_RUNNING) {
            kube_flow_leave(run->flow, r, run->now_ns);
        } else if (r->state == FLOW_WAITING) {
            kube_flow_give_up(run->flow, r, KUBE_FLOW_CANCELED, run->now_ns);
        }
        run_listen(run);
    }
    for (size_t i = 0; i < run->n; i++) { /* those that were let in meanwhile */
        if (run->requests[i].state == FLOW_RUNNING) {
            kube_flow_leave(run->flow, &run->requests[i], run->now_ns);
        }
        caller_fini(&run->callers[i]);
    }
    kube_flow_free(run->flow);
    buf_fini(&run->outcome);
}

TEST(test_scripts)
{
    static struct run run;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        run_open(&run, cases[i].seats, cases[i].response);
        run.what = cases[i].what;
        for (const char *step = cases[i].script; step != NULL; step = strchr(step, ' ')) {
            step += step[0] == ' ';
            run_step(&run, step);
        }
        buf_append_u8(&run.outcome, 0);
        if (strcmp((const char *)run.outcome.data, cases[i].outcome) != 0) {
            fail_msg("%s: \"%s\", not \"%s\"", cases[i].what, (const char *)run.outcome.data,
                     cases[i].outcome);
        }
        run_close(&run);
    }
}

/* A level whose object goes ends with its last request; one that is changed keeps its requests. */
TEST(test_reconfigured)
{
    static struct run run;

    run_open(&run, 1, "'type':'Queue','queuing':{'queues':4,'handSize':2,'queueLengthLimit':5}");
    run_step(&run, "+a");
    run_step(&run, "+a");
    assert_int_equal(kube_flow_configure(run.flow, NULL, 0, NULL, 0, run.now_ns), 0);
    run_step(&run, "+b"); /* in the catch-all level */
    assert_string_equal(run.requests[2].level->name, "catch-all");
    assert_true(run.requests[0].level->is_leaving);
    run_step(&run, "-0");
    run_step(&run, "=");
    run_step(&run, "-1");
    run_step(&run, "=");
    kube_flow_adjust(run.flow, run.now_ns);
    LIST_FOREACH(it, &run.flow->levels)
    {
        assert_string_not_equal(list_entry(it, struct flow_level, node)->name, "l");
    }
    buf_append_u8(&run.outcome, 0);
    assert_string_equal((const char *)run.outcome.data, "r w r 1");
    run_close(&run);
}

TEST(test_dump_of_queues)
{
    static struct run run;
    BUF(text);

    run_open(&run, 1, "'type':'Queue','queuing':{'queues':1,'handSize':1,'queueLengthLimit':5}");
    run_step(&run, "+a");
    run_step(&run, "+a");
    run_step(&run, "+b3");
    kube_flow_dump(run.flow, KUBE_FLOW_DUMP_QUEUES, false, run.now_ns, 0, &text);
    buf_append_u8(&text, 0);
    assert_string_equal((const char *)text.data,
                        "PriorityLevelName, Index,  PendingRequests, ExecutingRequests, "
                        "SeatsInUse, NextDispatchR, InitialSeatsSum, MaxSeatsSum, TotalWorkSum\n"
                        "l,                 0,      2,               1,                 "
                        "1,          0.00300000ss,  4,               4,           0.01200000ss\n");
    run_close(&run);
}
