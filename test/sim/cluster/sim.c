#include "sim.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "loop/virtual.h"
#include "sandbox.h"

enum {
    PROCESSES_MAX = 32,
    START_MS = 1000000,
    STEPS_MAX = 5000000, /* a hundred times those of a long run */
    TEXTS = 64,
    TEXT_BYTES = 1024,
};

#define EPOCH_MS UINT64_C(1767225600000) /* 2026-01-01 */

struct call {
    struct list node;
    uint64_t due_ms;
    struct sim_process *process;
    void (*fn)(void *ctx);
    void *ctx;
};

static struct {
    uint64_t seed;
    struct rng rng;
    uint64_t now_ms;
    uint64_t n_steps;
    uint64_t hash;
    bool prints;
    struct list calls; /* by due_ms */
    struct sim_process *processes[PROCESSES_MAX];
    size_t n_processes;
    struct sim_process *current;
    void (*warned)(struct kvs_view line);
} sim = {.now_ms = START_MS, .calls = {&sim.calls, &sim.calls}};

struct sim_process *sim_current(void)
{
    return sim.current;
}

uint64_t sim_now_ms(void)
{
    return sim.now_ms;
}

uint64_t sim_wall_ms(void)
{
    return EPOCH_MS + sim.now_ms - START_MS;
}

struct rng *sim_rng(void)
{
    return &sim.rng;
}

void *sim_alloc(size_t size)
{
    void *memory = kvs_calloc(1, size);

    kvs_assert(memory != NULL);
    return memory;
}

const char *sim_text(const char *format, ...)
{
    static char texts[TEXTS][TEXT_BYTES];
    static size_t next;
    char *text = texts[next++ % TEXTS];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, TEXT_BYTES, format, args);
    va_end(args);
    return text;
}

/* --- the trace -------------------------------------------------------------------------------- */

void sim_begin(uint64_t seed, bool prints)
{
    sim.seed = seed;
    sim.prints = prints;
    rng_init(&sim.rng, XXH3_64bits(&seed, sizeof seed));
}

bool sim_prints(void)
{
    return sim.prints;
}

uint64_t sim_trace_hash(void)
{
    return sim.hash;
}

void sim_trace_bytes(struct kvs_view bytes)
{
    const uint64_t parts[] = {sim.hash, sim.now_ms, XXH3_64bits(bytes.data, bytes.len)};

    sim.hash = XXH3_64bits(parts, sizeof parts);
}

void sim_trace(const char *format, ...)
{
    char line[TEXT_BYTES];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    sim_trace_bytes(view_str(line));
    if (sim.prints) {
        printf("%8.3f %-12s %s\n", (double)(sim.now_ms - START_MS) / 1000,
               sim.current != NULL ? sim.current->name : "-", line);
    }
}

void sim_fail(const char *check, const char *format, ...)
{
    va_list args;

    printf("seed %" PRIu64 " failed %s at %.3f s: ", sim.seed, check,
           (double)(sim.now_ms - START_MS) / 1000);
    va_start(args, format);
    (void)vprintf(format, args);
    va_end(args);
    printf("\n");
    sandbox_exit(1);
}

void sim_on_warning(void (*fn)(struct kvs_view line))
{
    sim.warned = fn;
}

/* Skips the time, the level and the caller, whose line number would change the hash. */
static void process_log(void *ctx, const char *line, size_t len)
{
    const char *from = line;

    (void)ctx;
    for (int i = 0; i < 3; i++) {
        from = (const char *)memchr(from, '\t', len - (size_t)(from - line)) + 1;
    }
    sim_trace("warns: %.*s", PRINT_VIEW(view_between(from, line + len - 1)));
    if (sim.warned != NULL) {
        sim.warned(view_between(from, line + len));
    }
}

/* --- processes -------------------------------------------------------------------------------- */

static uint64_t process_monotonic_ns(void *ctx)
{
    (void)ctx;
    return sim.now_ms * 1000000;
}

/* As on a real machine, no two readings are equal: the names of events rely on that. */
static uint64_t process_wall_ns(void *ctx)
{
    static uint64_t read_ms;
    static uint64_t n_readings;
    const struct sim_process *p = ctx;

    n_readings = read_ms == sim.now_ms ? n_readings + 1 : 0;
    read_ms = sim.now_ms;
    return (sim_wall_ms() + (uint64_t)p->skew_ms) * 1000000 + n_readings;
}

struct sim_process *sim_spawn(const char *name,
                              struct sim_machine *machine,
                              void (*main)(struct sim_process *p, void *ctx),
                              void *ctx)
{
    struct sim_process *p = sim_alloc(sizeof *p);
    struct sim_process *caller = sim.current;

    kvs_assert(sim.n_processes < PROCESSES_MAX);
    (void)snprintf(p->name, sizeof p->name, "%s", name);
    p->machine = machine;
    p->clock = (struct clock){process_monotonic_ns, process_wall_ns, p};
    p->log = log_new(LOG_WARN, LOG_FORMAT_CONSOLE, process_log, p);
    list_init(&p->held);
    kvs_assert(loop_virtual_new(&p->clock, &p->loop) == 0);
    sim.processes[sim.n_processes++] = p;
    sim.current = p;
    sim_trace("starts");
    main(p, ctx);
    sim.current = caller;
    return p;
}

void sim_kill(struct sim_process *p)
{
    for (size_t i = 0; i < sim.n_processes; i++) {
        if (sim.processes[i] == p) {
            sim_trace("%s ends", p->name);
            sim.processes[i] = sim.processes[--sim.n_processes];
        }
    }
    p->is_dead = true;
}

struct sim_process *sim_process_at(size_t i)
{
    return i < sim.n_processes ? sim.processes[i] : NULL;
}

static void process_turn(struct sim_process *p)
{
    sim.current = p;
    if (!loop_virtual_turn(p->loop)) {
        sim_kill(p);
    }
    p->due_ms = loop_virtual_due_ms(p->loop);
    sim.current = NULL;
}

/* Depending on where it was stopped, a process sees its timers or its sockets first. */
static void process_resume(void *ctx)
{
    struct sim_process *p = ctx;

    sim_trace("%s resumes", p->name);
    p->is_paused = false;
    if (!p->is_dead && rng_percent(&sim.rng, 50)) {
        process_turn(p);
    }
    list_splice_back(&p->held, &sim.calls);
    list_splice_back(&sim.calls, &p->held);
}

void sim_pause(struct sim_process *p, uint64_t for_ms)
{
    if (!p->is_paused) {
        sim_trace("%s pauses", p->name);
        p->is_paused = true;
        sim_after(NULL, for_ms, process_resume, p);
    }
}

/* --- steps ------------------------------------------------------------------------------------ */

void sim_after(struct sim_process *process, uint64_t after_ms, void (*fn)(void *ctx), void *ctx)
{
    struct call *c = sim_alloc(sizeof *c);
    struct list *at = sim.calls.next;

    *c = (struct call){.due_ms = sim.now_ms + after_ms, .process = process, .fn = fn, .ctx = ctx};
    while (at != &sim.calls && list_entry(at, struct call, node)->due_ms <= c->due_ms) {
        at = at->next;
    }
    list_insert_before(at, &c->node);
}

static void call_run(struct call *c)
{
    struct sim_process *p = c->process;

    list_remove(&c->node);
    if (p != NULL && p->is_paused) {
        list_push_back(&p->held, &c->node);
        return;
    }
    if (p == NULL) {
        c->fn(c->ctx);
    } else if (!p->is_dead) {
        sim.current = p;
        c->fn(c->ctx);
        sim.current = NULL;
        p->due_ms = loop_virtual_due_ms(p->loop);
    }
    kvs_free(c);
}

/* Runs the next call or turn. False if none is due by `end_ms`. */
static bool sim_step(uint64_t end_ms)
{
    struct call *c = list_empty(&sim.calls) ? NULL : list_entry(sim.calls.next, struct call, node);
    uint64_t due_ms = c != NULL ? c->due_ms : UINT64_MAX;
    struct sim_process *next = NULL;

    kvs_assert(sim.current == NULL);
    for (size_t i = 0; i < sim.n_processes && due_ms > sim.now_ms; i++) {
        if (!sim.processes[i]->is_paused && sim.processes[i]->due_ms < due_ms) {
            next = sim.processes[i];
            due_ms = next->due_ms;
        }
    }
    if (due_ms > end_ms) {
        return false;
    }
    if (++sim.n_steps > STEPS_MAX) {
        sim_fail("busy", "the cluster does not come to rest");
    }
    sim.now_ms = due_ms > sim.now_ms ? due_ms : sim.now_ms;
    if (next != NULL) {
        process_turn(next);
    } else {
        call_run(c);
    }
    return true;
}

void sim_run_for(uint64_t ms)
{
    uint64_t end_ms = sim.now_ms + ms;

    while (sim_step(end_ms)) {
    }
    sim.now_ms = end_ms;
}

void sim_run_until(const bool *flag)
{
    while (!*flag) {
        kvs_assert(sim_step(UINT64_MAX - 1));
    }
}
