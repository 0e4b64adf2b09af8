#include "faults.h"

#include "api.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "cluster.h"
#include "kube/control/component/component.h"
#include "node/machine.h"
#include "objects.h"
#include "store.h"
#include "story.h"
#include "stuck.h"

struct fault {
    const char *name;
    void (*strike)(struct program *p);
    enum { ON_CLIENT, ON_ANY, ON_LEADER, ON_NODE } victim;
    unsigned harms;
    unsigned weight;
};

static struct {
    const struct fault *enabled[3];
    size_t n_enabled;
    unsigned harms;
    uint64_t end_ms;
    uint64_t flaky_until_ms; /* of the runtimes */
    bool has_operated;
} faults;

bool faults_did(unsigned harms)
{
    return (faults.harms & harms) != 0;
}

/* Short faults are more likely than long ones. */
static uint64_t lasting(uint64_t least_ms, uint64_t most_ms)
{
    uint64_t ms = least_ms + (rng_below(sim_rng(), most_ms - least_ms) >> rng_below(sim_rng(), 3));

    faults.end_ms = sim_now_ms() + ms > faults.end_ms ? sim_now_ms() + ms : faults.end_ms;
    return ms;
}

static struct program *program_of(const struct sim_process *process)
{
    enum program_id id = 0;

    while (cluster_program(id)->process != process) {
        id++;
    }
    return cluster_program(id);
}

/* --- links and clocks ------------------------------------------------------------------------- */

static void heal(void *process)
{
    struct sim_process *p = process;

    sim_trace("%s is healed", p->name);
    p->link.is_cut = false;
    p->link.lag_ms = 0;
    p->link.delay_ms = 0;
    p->link.loss_percent = 0;
    p->link.error_percent = 0;
    p->skew_ms = 0;
}

/* One that has changed lately, or all. */
static enum kube_resource_id pick_resource(void)
{
    enum kube_resource_id picked = KUBE_RES_COUNT;
    uint64_t n = 1;

    for (enum kube_resource_id id = 0; id < KUBE_RES_COUNT; id++) {
        EACH_OBJECT(o, id) {
            if (o->revision + 30 > store_revision() && rng_below(sim_rng(), ++n) == 0) {
                picked = id;
            }
        }
    }
    sim_trace("of %s", picked == KUBE_RES_COUNT   ? "everything"
                       : picked == KUBE_RES_OTHER ? "widgets"
                                                  : kube_resource_of(picked)->plural);
    return picked;
}

static void lag(struct program *p)
{
    p->process->link.lagging = pick_resource();
    p->process->link.lag_ms = lasting(20, p->process == api_process() ? 3000 : 15000);
    sim_after(NULL, lasting(5000, 40000), heal, p->process);
}

static void lose_watches(struct program *p)
{
    uint64_t ms = lasting(0, 20000);

    api_watch_lose(p->process, pick_resource(), ms);
    store_lose_watches(p->process, ms);
}

void faults_aim(const char *program, enum kube_resource_id id, bool loses, uint64_t least_ms)
{
    const struct program *p = cluster_program(0);
    uint64_t ms = lasting(least_ms + 3000, least_ms + 15000);

    while (!same(p->name, program)) {
        kvs_assert(p != cluster_program(PROGRAM_COUNT - 1));
        p++;
    }
    if (loses) {
        api_watch_lose(p->process, id, ms);
        store_lose_watches(p->process, ms);
    } else {
        p->process->link.lagging = id;
        p->process->link.lag_ms = ms;
        sim_after(NULL, ms, heal, p->process);
    }
}

static void lose_answers(struct program *p)
{
    p->process->link.loss_percent = (unsigned)rng_between(sim_rng(), 10, 60);
    sim_after(NULL, lasting(2000, 30000), heal, p->process);
}

static void fail_requests(struct program *p)
{
    p->process->link.error_percent = (unsigned)rng_between(sim_rng(), 10, 60);
    sim_after(NULL, lasting(2000, 30000), heal, p->process);
}

static void delay_requests(struct program *p)
{
    p->process->link.delay_ms = lasting(50, 8000);
    sim_after(NULL, lasting(5000, 40000), heal, p->process);
}

static void cut(struct program *p)
{
    p->process->link.is_cut = true;
    network_reset(p->process);
    sim_after(NULL, lasting(100, p->machine != NULL ? 250000 : 70000), heal, p->process);
}

static void jump_clock(struct program *p)
{
    p->process->skew_ms = (int64_t)rng_below(sim_rng(), 300000) - 150000;
    sim_trace("by %d ms", (int)p->process->skew_ms);
    sim_after(NULL, lasting(5000, 60000), heal, p->process);
}

/* --- processes -------------------------------------------------------------------------------- */

static void crash(struct sim_process *process)
{
    struct program *p = program_of(process);

    /* A slow request outlives its sender. */
    faults.harms |= process == api_process() || stuck_concerns(":") ? HARM_REPEATS : 0;
    program_crash(p);
    sim_after(NULL, lasting(100, 15000), cluster_start_program, p);
}

static void crash_self(void *process)
{
    crash(process);
}

static void crash_soon(struct program *p)
{
    if (p->process == api_process() || rng_percent(sim_rng(), 25)) {
        sim_after(p->process, lasting(0, 300), crash_self, p->process);
    } else {
        p->process->link.writes_left = (unsigned)rng_between(sim_rng(), 1, 8);
        p->process->link.trip = crash;
    }
}

/* As a service manager, this kills a program that takes too long to stop. */
static void restart(void *program)
{
    program_crash(program);
    cluster_start_program(program);
}

static void terminate_self(void *program)
{
    kube_component_stop(((struct program *)program)->component);
    sim_after(NULL, lasting(2000, 15000), restart, program);
}

static void terminate(struct program *p)
{
    faults.harms |= stuck_concerns(":") ? HARM_REPEATS : 0;
    sim_after(p->process, lasting(0, 100), terminate_self, p);
}

static void retire(void *program)
{
    program_crash(program);
}

static void freeze(struct sim_process *process)
{
    sim_pause(process, lasting(60000, 100000));
}

/* With leases, the leader freezes between two effects until another has taken over. Without, a
 * second instance simply works beside it. */
static void double_leader(struct program *p)
{
    bool is_scheduler = p == cluster_program(PROGRAM_SCHEDULER);
    struct program *second =
        cluster_program(is_scheduler ? PROGRAM_SECOND_SCHEDULER : PROGRAM_SECOND_MANAGER);

    cluster_start_program(second);
    if (cluster_has("election")) {
        p->process->link.writes_left = (unsigned)rng_between(sim_rng(), 1, 6);
        p->process->link.trip = freeze;
    }
    sim_after(NULL, cluster_has("election") ? lasting(110000, 130000) : lasting(1000, 20000),
              retire, second);
}

/* --- nodes ------------------------------------------------------------------------------------ */

static void power_off(struct program *node)
{
    program_crash(node);
    sim_machine_power_off(node->machine);
    node->is_off = true;
}

static void reboot(struct program *node)
{
    power_off(node);
    sim_after(NULL, lasting(5000, 250000), cluster_start_program, node);
}

/* Stories rely on n0 and n1. */
static void vanish(struct program *any)
{
    (void)any;
    power_off(cluster_node("n2"));
    cluster_node("n2")->is_gone = true;
    (void)lasting(0, 200000);
}

static void kill_container(struct program *node)
{
    if (rng_percent(sim_rng(), 70)) {
        sim_machine_kill_container(node->machine);
    } else {
        sim_machine_kill_sandbox(node->machine);
    }
}

static void upset_runtimes(struct program *any)
{
    (void)any;
    faults.flaky_until_ms = sim_now_ms() + lasting(2000, 30000);
}

static void operate(struct program *any)
{
    char *steps = story_any(story_named("operator"), STORY_ACTION);

    (void)any;
    faults.has_operated = true;
    story_do(steps);
    kvs_free(steps);
}

static struct sim_call_fate judge(struct sim_machine *m, const char *call, const char *subject)
{
    const char *slash = strchr(subject, '/');
    enum stuck_fate fate = stuck_judge(call, slash != NULL ? slash + 1 : subject);
    uint64_t dice = sim_now_ms() < faults.flaky_until_ms ? 1 + rng_below(sim_rng(), 10) : 0;

    (void)m;
    return (struct sim_call_fate){.refuse = fate == STUCK_REFUSED || dice == 1,
                                  .lose_answer = dice == 2,
                                  .delay_ms = fate == STUCK_HANGS  ? 24 * 3600 * 1000
                                              : fate == STUCK_SLOW ? STUCK_SLOW_MS
                                              : dice == 3          ? rng_below(sim_rng(), 5000)
                                                                   : 0};
}

/* --- choosing --------------------------------------------------------------------------------- */

static const struct fault kinds[] = {
    {"a lagging cache", lag, ON_ANY, 0, 6},
    {"a lost watch", lose_watches, ON_ANY, 0, 4},
    {"lost answers", lose_answers, ON_ANY, HARM_REPEATS, 3},
    {"failing requests", fail_requests, ON_CLIENT, 0, 2},
    {"delayed requests", delay_requests, ON_CLIENT, HARM_REPEATS, 2},
    {"a partition", cut, ON_CLIENT, HARM_REPEATS | HARM_PODS, 1},
    {"a clock jump", jump_clock, ON_ANY, HARM_PODS, 1},
    {"a crash", crash_soon, ON_ANY, 0, 3},
    {"a restart", terminate, ON_LEADER, 0, 1},
    {"two leaders", double_leader, ON_LEADER, HARM_LEADERS | HARM_REPEATS | HARM_PODS, 1},
    {"a reboot", reboot, ON_NODE, HARM_PODS, 1},
    {"n2 vanishes", vanish, ON_NODE, HARM_PODS, 1},
    {"a dying container", kill_container, ON_NODE, HARM_PODS, 1},
    {"flaky runtimes", upset_runtimes, ON_NODE, HARM_PODS, 1},
    {"an operator", operate, ON_NODE, HARM_PODS, 2},
};

void faults_choose(void)
{
    faults.n_enabled = rng_between(sim_rng(), 1, ARRAY_LEN(faults.enabled));
    for (size_t i = 0; i < faults.n_enabled; i++) {
        unsigned total = 0;

        for (const struct fault *f = kinds; f < kinds + ARRAY_LEN(kinds); f++) {
            total += f->weight;
            faults.enabled[i] = rng_below(sim_rng(), total) < f->weight ? f : faults.enabled[i];
        }
    }
    for (enum program_id id = PROGRAM_KUBELET; id < PROGRAM_COUNT; id++) {
        sim_machine_set_judge(cluster_program(id)->machine, judge);
    }
}

static struct program *pick_victim(const struct fault *f)
{
    /* Leaders first, then the other clients. */
    static const enum program_id ids[] = {PROGRAM_MANAGER,     PROGRAM_MANAGER, PROGRAM_MANAGER,
                                          PROGRAM_MANAGER,     PROGRAM_MANAGER, PROGRAM_SCHEDULER,
                                          PROGRAM_SCHEDULER,   PROGRAM_KUBELET, PROGRAM_KUBELET + 1,
                                          PROGRAM_KUBELET + 2, PROGRAM_CLOUD,   PROGRAM_PROXY,
                                          PROGRAM_API};
    size_t n = f->victim == ON_LEADER ? 7 : ARRAY_LEN(ids) - (f->victim == ON_CLIENT);

    return cluster_program(f->victim == ON_NODE
                               ? PROGRAM_KUBELET + (unsigned)rng_below(sim_rng(), CLUSTER_NODES)
                               : ids[rng_below(sim_rng(), n)]);
}

void faults_strike(void)
{
    const struct fault *f = faults.enabled[rng_below(sim_rng(), faults.n_enabled)];
    struct program *p = pick_victim(f);

    if (program_is_running(p) && api_process() != NULL && rng_percent(sim_rng(), 75)) {
        sim_trace("fault: %s, for %s", f->name, p->name);
        faults.harms |= f->harms;
        f->strike(p);
    }
}

void faults_end(void)
{
    while (sim_now_ms() <= faults.end_ms) {
        sim_run_for(faults.end_ms + 1 - sim_now_ms());
    }
    for (size_t i = 0; sim_process_at(i) != NULL; i++) {
        sim_process_at(i)->link.writes_left = 0;
    }
    if (faults.has_operated) {
        story_play(story_named("operator"), STORY_LAST);
        sim_run_for(20000); /* a lagging cache may still show a taint */
    }
    if (cluster_node("n2")->is_gone) {
        story_do(kvs_strdup(cluster_has("cloud") ? "await 0 nodes n2" : "delete nodes n2"));
    }
    sim_trace("the faults have passed");
}
