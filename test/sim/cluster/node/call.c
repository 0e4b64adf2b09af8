#include "call.h"

#include <string.h>

#include "base/alloc.h"
#include "containers.h"

enum { ANSWER_MS = 3 };

struct sim_call *sim_call_new(const char *name, unsigned timeout_ms, void *ctx)
{
    struct sim_call *c = sim_alloc(sizeof *c);

    list_init(&c->node);
    arena_init(&c->arena, 0);
    c->caller = sim_current();
    c->machine = c->caller->machine;
    c->name = name;
    c->subject = "";
    c->deadline_ms = timeout_ms > 0 ? sim_now_ms() + timeout_ms : UINT64_MAX;
    c->ctx = ctx;
    return c;
}

static void call_free(struct sim_call *c)
{
    arena_fini(&c->arena);
    kvs_free(c);
}

void *sim_call_keep(struct sim_call *c, const void *data, size_t size)
{
    return memcpy(sim_take(&c->arena, size), data, size);
}

static void deliver(void *ctx)
{
    struct sim_call *c = ctx;

    list_remove(&c->node);
    if (c->cri_done != NULL) {
        c->cri_done(c->ctx, &c->result);
    } else if (c->csi_done != NULL) {
        c->csi_done(c->ctx,
                    &(struct csi_result){c->result.status, c->result.text, c->result.answer});
    }
    call_free(c);
}

static void finish(struct sim_call *c, struct cri_result result)
{
    static const struct cri_result lost = {.status = RPC_UNAVAILABLE, .text = "connection reset"};
    const char *id = c->container != NULL ? c->container->item.id
                     : c->sandbox != NULL ? c->sandbox->item.id
                                          : "-";

    c->result = c->loses_answer ? lost : result;
    if (c->is_traced || c->result.status != RPC_OK) {
        sim_trace("%s %s %s %s: %s%s", c->machine->name, c->name, c->subject, id,
                  result.status == RPC_OK ? "ok" : result.text,
                  c->loses_answer ? ", answer lost" : "");
        sim_machine_stir(c->machine);
    }
    sim_after(c->caller, rng_between(sim_rng(), 1, ANSWER_MS), deliver, c);
}

void sim_call_answer(struct sim_call *c, const void *answer)
{
    finish(c, (struct cri_result){.status = RPC_OK, .text = "", .answer = answer});
}

void sim_call_succeed(struct sim_call *c)
{
    static const ProtobufCMessage empty;

    sim_call_answer(c, &empty);
}

void sim_call_fail(struct sim_call *c, enum rpc_status status, const char *text)
{
    finish(c, (struct cri_result){.status = status, .text = text});
}

static void time_out(struct sim_call *c)
{
    sim_call_fail(c, RPC_DEADLINE_EXCEEDED, "context deadline exceeded");
}

static void refuse(struct sim_call *c)
{
    sim_call_fail(c, RPC_UNKNOWN, "refused by the simulator");
}

static void resume(void *ctx)
{
    struct sim_call *c = ctx;

    if (c->caller->is_dead || (c->cri_done == NULL && c->csi_done == NULL)) {
        list_remove(&c->node);
        call_free(c);
    } else {
        c->next(c);
    }
}

void sim_call_wait(struct sim_call *c, uint64_t after_ms, sim_call_fn *next)
{
    uint64_t left_ms = c->deadline_ms - sim_now_ms();

    c->next = after_ms < left_ms ? next : time_out;
    sim_after(NULL, after_ms < left_ms ? after_ms : left_ms, resume, c);
}

void sim_call_send(struct sim_call *c, const struct sim_method *method)
{
    struct sim_call_fate fate = sim_machine_ask(c->machine, c->name, c->subject);
    sim_call_fn *serve = fate.refuse ? refuse : method->serve;

    c->loses_answer = fate.lose_answer;
    c->is_traced = method->work_ms > 0;
    if (serve == NULL) {
        sim_call_fail(c, RPC_UNIMPLEMENTED, "not simulated");
    } else if (fate.delay_ms > 0) {
        sim_call_wait(c, fate.delay_ms, serve);
    } else if (method->work_ms > 0) {
        sim_call_wait(c, rng_between(sim_rng(), 1, method->work_ms), serve);
    } else {
        serve(c);
    }
}
