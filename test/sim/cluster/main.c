/* cluster_sim runs seeds. A cluster of each layout boots once, and each seed continues a forked
 * copy of the one that its last digit selects. */
#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "cluster.h"
#include "mutant.h"
#include "objects.h"
#include "run.h"
#include "sandbox.h"

enum { CPU_LIMIT_S = 30, JOBS_MAX = 1024 };

static const char usage[] = "usage: cluster_sim [--seeds COUNT (500)] [--first SEED (0)] [--jobs "
                            "COUNT (1)] [--story NAME]\n"
                            "                   [--stop] [--mutant NAME]\n"
                            "       cluster_sim --seed SEED [--trace] [--values] [--boot]";

static struct {
    uint64_t first;
    uint64_t count;
    uint64_t jobs;
    const struct story *story; /* seeds with another one are skipped */
    const char *mutant;
    bool stops; /* at the first failure */
    bool traces;
    bool traces_boot;
} options = {.count = 500, .jobs = 1};

/* Shared by all processes. */
static struct totals {
    _Atomic uint64_t n_run;
    _Atomic uint64_t n_failed;
    _Atomic uint64_t hash;
    _Atomic uint64_t simulated_ms;
} * totals;

static const char *mutant; /* not during the boot */

bool sim_mutant_is(const char *name)
{
    return mutant != NULL && same(mutant, name);
}

static pid_t start_child(void)
{
    pid_t pid = fork();

    if (pid < 0) {
        err(2, "fork");
    }
    return pid;
}

static void await_child(const char *what)
{
    int status = 0;

    if (wait(&status) < 0 || status != 0) {
        totals->n_failed++;
        printf("  in %s%s\n", what,
               WIFSIGNALED(status) ? sim_text(", ended by signal %d", WTERMSIG(status)) : "");
    }
}

static void run_seed(uint64_t seed)
{
    const struct itimerval limit = {.it_value = {.tv_sec = CPU_LIMIT_S}};
    uint64_t begin_ms = sim_now_ms();
    const struct story *story;

    sim_begin(seed, options.traces);
    story = story_pick(sim_rng());
    if (options.story != NULL && options.story != story) {
        return;
    }
    totals->n_run++;
    if (start_child() == 0) {
        (void)setitimer(ITIMER_VIRTUAL, &limit, NULL);
        mutant = options.mutant;
        run_story(story);
        totals->hash += sim_trace_hash();
        totals->simulated_ms += sim_now_ms() - begin_ms;
        sandbox_exit(0);
    }
    await_child(sim_text("seed %" PRIu64 ", story %s", seed, story->name));
}

static bool goes_on(void)
{
    return !options.stops || totals->n_failed == 0;
}

static _Noreturn void run_layout(uint64_t first_seed)
{
    unsigned layout = (unsigned)(first_seed % CLUSTER_LAYOUTS);

    sandbox_enter();
    sim_begin(layout, options.traces_boot);
    cluster_boot(layout);
    for (uint64_t seed = first_seed; seed - options.first < options.count && goes_on();
         seed += CLUSTER_LAYOUTS * options.jobs) {
        run_seed(seed);
    }
    sandbox_exit(0);
}

static uint64_t parse_number(const char *text)
{
    char *end;
    uint64_t number = strtoull(text, &end, 10);

    if (*text < '0' || *text > '9' || *end != '\0' || number > INT64_MAX) {
        errx(2, "\"%s\" is not a number below 2^63\n%s", text, usage);
    }
    return number;
}

static void parse_value(const char *flag, const char *value)
{
    if (same(flag, "--seed") || same(flag, "--first")) {
        options.first = parse_number(value);
        options.count = same(flag, "--seed") ? 1 : options.count;
    } else if (same(flag, "--seeds")) {
        options.count = parse_number(value);
    } else if (same(flag, "--jobs")) {
        options.jobs = parse_number(value);
    } else if (same(flag, "--story")) {
        options.story = story_named(value);
    } else if (same(flag, "--mutant")) {
        if (strstr(SIM_MUTANTS, sim_text(",%s,", value)) == NULL) {
            errx(2, "this program has no deliberate fault \"%s\"", value);
        }
        options.mutant = value;
    } else {
        errx(2, "unknown flag %s\n%s", flag, usage);
    }
}

static void parse(char **arguments)
{
    for (const char *flag; (flag = *arguments++) != NULL;) {
        if (same(flag, "--trace") || same(flag, "--boot")) {
            options.traces = true;
            options.traces_boot = options.traces_boot || same(flag, "--boot");
        } else if (same(flag, "--values")) {
            options.traces = true;
            objects_print_values();
        } else if (same(flag, "--help")) {
            puts(usage);
            sandbox_exit(0);
        } else if (same(flag, "--stop")) {
            options.stops = true;
        } else {
            parse_value(flag, *arguments != NULL ? *arguments++ : "");
        }
    }
}

int main(int argc, char **argv)
{
    static char output[1 << 16];
    uint64_t n_running = 0;

    kvs_alloc_exit_on_failure();
    (void)argc;
    (void)setvbuf(stdout, output, _IOLBF, sizeof output);
    stories_load(SIM_STORIES);
    parse(argv + 1);
    if (options.count == 0 || options.jobs == 0 || options.jobs > JOBS_MAX) {
        errx(2, "--seeds must be at least 1, and --jobs from 1 to %d", JOBS_MAX);
    }
    totals = mmap(NULL, sizeof *totals, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (totals == MAP_FAILED) {
        err(2, "mmap");
    }
    for (uint64_t i = 0; i < CLUSTER_LAYOUTS * options.jobs && i < options.count && goes_on();
         i++) {
        if (start_child() == 0) {
            run_layout(options.first + i);
        }
        if (++n_running >= options.jobs) {
            await_child("the boot");
            n_running--;
        }
    }
    for (; n_running > 0; n_running--) {
        await_child("the boot");
    }
    printf("%" PRIu64 " seeds, %" PRIu64 " failed; %" PRIu64 " minutes simulated; trace %016" PRIx64
           "\n",
           totals->n_run, totals->n_failed, totals->simulated_ms / 60000, totals->hash);
    if (totals->n_run == 0 && options.story != NULL) {
        warnx("none of these seeds plays the story %s; try more seeds", options.story->name);
    }
    sandbox_exit(totals->n_failed == 0 && totals->n_run > 0 ? 0 : 1);
}
