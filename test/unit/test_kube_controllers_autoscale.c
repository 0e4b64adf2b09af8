/* How many pods an autoscaler wants, and how fast it may get there: Kubernetes' algorithm, case by
 * case. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "controller_script.h"
#include "kube/control/controllers/autoscaling/autoscale_count.h"
#include "kube/control/controllers/autoscaling/autoscale_limit.h"
#include "kube/control/controllers/controllers.h"

/* --- counting --------------------------------------------------------------------------------- */

#define NOW_MS (INT64_C(1000) * 1000 * 1000)

enum { PODS_MAX = 12 };

/* Pods as words: a number is what one uses, in thousandths; "-" has no figures. Behind it: "p"
 * pending, "d" deleted, "u" not ready, "s" has just started, "w" ready for less than its window,
 * "n" has never been ready. */
static size_t read_pods(const char *words, int64_t request, struct autoscale_pod *pods)
{
    size_t n = 0;

    for (const char *at = words; *at != '\0'; at += strspn(at, " ")) {
        struct autoscale_pod p = {.request = request,
                                  .measured_ms = NOW_MS,
                                  .window_ms = 30 * 1000,
                                  .started_ms = NOW_MS - 3600 * 1000,
                                  .ready_since_ms = NOW_MS - 3500 * 1000,
                                  .knows_ready = true,
                                  .is_ready = true};
        char *end;

        p.used = strtoll(at, &end, 10);
        p.has_used = end != at;
        if (!p.has_used) {
            end += *end == '-';
        }
        for (; *end != '\0' && *end != ' '; end++) {
            p.is_pending = p.is_pending || *end == 'p';
            p.is_gone = p.is_gone || *end == 'd';
            p.is_ready = p.is_ready && *end != 'u' && *end != 'n';
            p.started_ms = *end == 's' || *end == 'w' ? NOW_MS - 60 * 1000 : p.started_ms;
            p.ready_since_ms = *end == 'w'   ? NOW_MS - 10 * 1000
                               : *end == 's' ? NOW_MS - 50 * 1000
                               : *end == 'n' ? p.started_ms + 1000
                                             : p.ready_since_ms;
        }
        at = end;
        assert_true(n < PODS_MAX);
        pods[n++] = p;
    }
    return n;
}

static const struct {
    const char *what;
    const char *pods;
    int64_t request;
    int64_t percent; /* the target; 0: `average` is */
    int64_t average;
    int64_t current;
    int64_t want; /* negative: why it cannot be said */
    int64_t want_percent;
} counts[] = {
    {"as wanted", "500 500 500", 1000, 50, 0, 3, 3, 50},
    {"more", "900 900 900", 1000, 30, 0, 3, 9, 90},
    {"fewer", "100 300 500 250 250", 1000, 50, 0, 5, 3, 28},
    {"the documentation's example: twice the target doubles", "200 200", 1000, 10, 0, 2, 4, 20},
    {"half of the target halves", "50 50 50 50", 1000, 10, 0, 4, 2, 5},
    {"a part of a pod is a pod", "510 510 510", 1000, 40, 0, 3, 4, 51},
    {"within the tolerance above", "540 540 540", 1000, 50, 0, 3, 3, 54},
    {"at its upper end", "550 550 550", 1000, 50, 0, 3, 3, 55},
    {"within the tolerance below", "450 450 450", 1000, 50, 0, 3, 3, 45},
    {"just below it", "440 440 440", 1000, 50, 0, 3, 3, 44},
    {"far below it", "10 10 10 10", 1000, 50, 0, 4, 1, 1},
    {"nothing is used", "0 0 0", 1000, 50, 0, 3, 0, 0},
    {"more than all that was requested", "3000 3000", 1000, 100, 0, 2, 6, 300},
    {"the mean counts, not the greatest", "900 100 500", 1000, 50, 0, 3, 3, 50},
    {"one without figures dampens growth", "900 900 -", 1000, 50, 0, 3, 4, 90},
    {"one without figures keeps from growing", "600 600 -", 1000, 50, 0, 3, 3, 60},
    {"one without figures dampens shrinking", "100 100 100 -", 1000, 50, 0, 4, 3, 10},
    {"without figures of most there is no shrinking", "100 - - -", 1000, 50, 0, 4, 4, 10},
    {"one without figures, at the target", "500 500 -", 1000, 50, 0, 3, 3, 50},
    {"a target above all that is requested: the missing use as much", "1000 1000 -", 1000, 200, 0,
     3, 2, 100},
    {"one that starts dampens growth", "900 900 900us", 1000, 30, 0, 3, 6, 90},
    {"one that is pending dampens growth", "900 900 -p", 1000, 30, 0, 3, 6, 90},
    {"one that starts does not count when there are to be fewer", "100 100 900us", 1000, 50, 0, 3,
     1, 10},
    {"one that starts turns growth around: nothing happens", "600 -p -p -p", 1000, 50, 0, 4, 4, 60},
    {"one that is deleted does not count", "900 900 900d", 1000, 30, 0, 3, 6, 90},
    {"ready, but for less than the window of its figures", "900 900 900w", 1000, 30, 0, 3, 6, 90},
    {"ready since before the window", "900 900 900s", 1000, 30, 0, 3, 9, 90},
    {"not ready any more, long after its start: it counts", "900 900 900u", 1000, 30, 0, 3, 9, 90},
    {"never ready, long after its start: it does not", "900 900 900n", 1000, 30, 0, 3, 6, 90},
    {"of memory, starting pods count", "memory 900 900 900us", 1000, 30, 0, 3, 9, 90},
    {"of memory, pending ones do not", "memory 900 900 -p", 1000, 30, 0, 3, 6, 90},
    {"a mean as the target", "300 500 700", 0, 0, 100, 3, 15, 0},
    {"a mean as the target, fewer", "10 10 10 10", 0, 0, 100, 4, 1, 0},
    {"a mean as the target, within the tolerance", "105 105", 0, 0, 100, 2, 2, 0},
    {"a mean, one without figures, more", "300 300 -", 0, 0, 100, 3, 6, 0},
    {"a mean, one without figures, fewer", "50 50 -", 0, 0, 100, 3, 2, 0},
    {"a mean, one that starts", "300 300 300us", 0, 0, 100, 3, 6, 0},
    {"more pods than the target has: never the wrong way", "600 600 600 -", 1000, 50, 0, 5, 5, 60},
    {"no pods", "", 1000, 50, 0, 3, -AUTOSCALE_NO_PODS, 0},
    {"no figures", "- -", 1000, 50, 0, 2, -AUTOSCALE_NO_USE, 0},
    {"figures only of those that start", "900us 900w -p", 1000, 50, 0, 3, -AUTOSCALE_NO_USE, 0},
    {"nothing is requested", "900 900", 0, 50, 0, 2, -AUTOSCALE_NO_REQUEST, 0},
    {"more than can be counted", "9000000000000000000 9000000000000000000", 0, 0, 1, 2, INT32_MAX,
     0},
};

TEST(counting)
{
    size_t n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
        bool is_memory = strncmp(counts[i].pods, "memory ", 7) == 0;
        const char *words = counts[i].pods + (is_memory ? 7 : 0);
        const struct autoscale_target target = {.percent = counts[i].percent,
                                                .average = counts[i].average,
                                                .replicas = counts[i].current,
                                                .now_ms = NOW_MS,
                                                .is_cpu = !is_memory,
                                                .tolerance = {0.1, 0.1},
                                                .cpu_initialization_ms = 300 * 1000,
                                                .readiness_delay_ms = 30 * 1000};
        struct autoscale_pod pods[PODS_MAX];
        struct autoscale_count got = {0};
        enum autoscale_why why =
            autoscale_count(&target, pods, read_pods(words, counts[i].request, pods), &got);

        got.replicas = why == AUTOSCALE_COUNTED ? got.replicas : -(int64_t)why;
        if (got.replicas != counts[i].want || got.percent != counts[i].want_percent) {
            n_wrong++;
            print_error("%s: %lld pods at %lld %%\n", counts[i].what, (long long)got.replicas,
                        (long long)got.percent);
        }
    }
    assert_int_equal(n_wrong, 0);
}

/* One value for all pods. */
static const struct {
    const char *what;
    int64_t value;
    int64_t target;
    bool is_average;
    int64_t replicas;
    int64_t reported;
    int64_t ready;
    int64_t want;
} values[] = {
    {"as wanted", 100, 100, false, 3, 3, 3, 3},
    {"twice the target doubles those that are ready", 200, 100, false, 3, 3, 2, 4},
    {"a part of a pod is a pod", 150, 100, false, 3, 3, 3, 5},
    {"within the tolerance", 109, 100, false, 3, 3, 3, 3},
    {"half of the target halves", 50, 100, false, 4, 4, 4, 2},
    {"none ready: nothing to multiply", 200, 100, false, 3, 3, 0, 0},
    {"from no pods to as many as there are targets", 250, 100, false, 0, 0, 0, 3},
    {"nothing to do, no pods", 0, 100, false, 0, 0, 0, 0},
    {"for each pod", 500, 100, true, 3, 3, 1, 5},
    {"for each pod, within the tolerance of those that there are", 320, 100, true, 2, 3, 3, 3},
    {"for each pod, from none", 250, 100, true, 0, 0, 0, 3},
    {"less than nothing", -500, 100, true, 3, 3, 3, 0},
    {"more than can be counted", INT64_MAX, 1, false, 3, 3, 3, INT32_MAX},
};

TEST(counting_values)
{
    size_t n_wrong = 0;

    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        const struct autoscale_value v = {.value = values[i].value,
                                          .target = values[i].target,
                                          .is_average = values[i].is_average,
                                          .replicas = values[i].replicas,
                                          .reported = values[i].reported,
                                          .ready = values[i].ready,
                                          .tolerance = {0.1, 0.1}};
        int64_t got = autoscale_count_value(&v);

        if (got != values[i].want) {
            n_wrong++;
            print_error("%s: %lld pods\n", values[i].what, (long long)got);
        }
    }
    assert_int_equal(n_wrong, 0);
}

/* --- limits ----------------------------------------------------------------------------------- */

#define FOUR_PODS                                                                                  \
    {                                                                                              \
        false, 4, 15 * 1000                                                                        \
    }
#define DOUBLE                                                                                     \
    {                                                                                              \
        true, 100, 15 * 1000                                                                       \
    }

enum { POLICIES_MAX = 3, STEPS_MAX = 6 };

struct rules {
    int64_t window_s;
    enum autoscale_select select;
    struct autoscale_policy policies[POLICIES_MAX];
};

/* At a time metrics want some pods, and get others, for a reason. */
struct step {
    int64_t at_s;
    int64_t want;
    int64_t get;
    const char *able;
    const char *limited; /* "DesiredWithinRange" goes without saying */
};

/* Those that an autoscaler with an empty behavior has. */
static const struct rules up_default = {0, AUTOSCALE_MOST, {FOUR_PODS, DOUBLE}};
static const struct rules down_default = {300, AUTOSCALE_MOST, {{true, 100, 15 * 1000}}};

static const struct {
    const char *what;
    const struct rules *up; /* NULL: no behavior */
    const struct rules *down;
    int64_t from;
    struct step steps[STEPS_MAX];
} limits[] = {
    {"without rules: at most doubled", NULL, NULL, 5, {{1, 40, 10, NULL, "ScaleUpLimit"}}},
    {"without rules: four at once", NULL, NULL, 1, {{1, 9, 4, NULL, "ScaleUpLimit"}}},
    {"without rules: the most", NULL, NULL, 18, {{1, 60, 20, NULL, "TooManyReplicas"}}},
    {"without rules: as wanted", NULL, NULL, 5, {{1, 7, 7, NULL, NULL}}},
    {"without rules: no shrinking for five minutes",
     NULL,
     NULL,
     5,
     {{1, 3, 5, "ScaleDownStabilized", NULL},
      {200, 2, 5, "ScaleDownStabilized", NULL},
      {300, 2, 3, "ScaleDownStabilized", NULL},
      {600, 2, 2, NULL, NULL}}},
    {"without rules: the least", NULL, NULL, 5, {{301, 0, 1, NULL, "TooFewReplicas"}}},
    {"four more, or double: the greater for few",
     &up_default,
     &down_default,
     1,
     {{1, 20, 5, NULL, "ScaleUpLimit"}}},
    {"four more, or double: the greater for many",
     &up_default,
     &down_default,
     6,
     {{1, 20, 12, NULL, "ScaleUpLimit"}}},
    {"what was added in the period counts",
     &up_default,
     &down_default,
     2,
     {{1, 20, 6, NULL, "ScaleUpLimit"},
      {10, 20, 6, NULL, "ScaleUpLimit"},
      {17, 20, 12, NULL, "ScaleUpLimit"}}},
    {"the most with rules", &up_default, &down_default, 15, {{1, 50, 20, NULL, "TooManyReplicas"}}},
    {"growing is not put off",
     &up_default,
     &down_default,
     4,
     {{1, 4, 4, NULL, NULL}, {2, 6, 6, NULL, NULL}}},
    {"shrinking is, to the most that was wanted",
     &up_default,
     &down_default,
     8,
     {{1, 6, 8, "ScaleDownStabilized", NULL},
      {100, 2, 8, "ScaleDownStabilized", NULL},
      {302, 2, 2, NULL, NULL}}},
    {"one pod a minute down",
     &up_default,
     &(const struct rules){0, AUTOSCALE_MOST, {{false, 1, 60 * 1000}}},
     5,
     {{1, 2, 4, NULL, "ScaleDownLimit"},
      {30, 2, 4, NULL, "ScaleDownLimit"},
      {62, 2, 3, NULL, "ScaleDownLimit"}}},
    {"a tenth down",
     &up_default,
     &(const struct rules){0, AUTOSCALE_MOST, {{true, 10, 60 * 1000}}},
     20,
     {{1, 2, 18, NULL, "ScaleDownLimit"}}},
    {"down by the least change of two policies",
     &up_default,
     &(const struct rules){0, AUTOSCALE_LEAST, {{true, 50, 60 * 1000}, {false, 1, 60 * 1000}}},
     10,
     {{1, 2, 9, NULL, "ScaleDownLimit"}}},
    {"down by the greatest change of two policies",
     &up_default,
     &(const struct rules){0, AUTOSCALE_MOST, {{true, 50, 60 * 1000}, {false, 1, 60 * 1000}}},
     10,
     {{1, 2, 5, NULL, "ScaleDownLimit"}}},
    {"up by the least change of two policies",
     &(const struct rules){0, AUTOSCALE_LEAST, {FOUR_PODS, DOUBLE}},
     &down_default,
     2,
     {{1, 20, 4, NULL, "ScaleUpLimit"}}},
    {"never down",
     &up_default,
     &(const struct rules){0, AUTOSCALE_NONE, {FOUR_PODS}},
     5,
     {{1, 2, 5, NULL, "ScaleDownLimit"}}},
    {"never up",
     &(const struct rules){0, AUTOSCALE_NONE, {FOUR_PODS}},
     &down_default,
     5,
     {{1, 9, 5, NULL, "ScaleUpLimit"}}},
    {"growing has to be wanted for a minute",
     &(const struct rules){60, AUTOSCALE_MOST, {FOUR_PODS}},
     &down_default,
     3,
     {{1, 6, 3, "ScaleUpStabilized", NULL},
      {30, 7, 3, "ScaleUpStabilized", NULL},
      {60, 7, 6, "ScaleUpStabilized", NULL}}},
    {"up and down within the windows: it stays",
     &(const struct rules){60, AUTOSCALE_MOST, {FOUR_PODS}},
     &down_default,
     5,
     {{1, 7, 5, "ScaleUpStabilized", NULL}, {10, 3, 5, "ScaleDownStabilized", NULL}}},
    {"a part of a pod may be added",
     &(const struct rules){0, AUTOSCALE_MOST, {{true, 1, 60 * 1000}}},
     &down_default,
     3,
     {{1, 9, 4, NULL, "ScaleUpLimit"}}},
    {"the least with rules",
     &up_default,
     &(const struct rules){0, AUTOSCALE_MOST, {DOUBLE}},
     5,
     {{1, 0, 1, NULL, "TooFewReplicas"}}},
    {"pods that went lately may come back at once",
     &up_default,
     &(const struct rules){0, AUTOSCALE_MOST, {DOUBLE}},
     10,
     {{1, 2, 2, NULL, NULL}, {5, 20, 20, NULL, NULL}}},
};

static struct autoscale_rules rules_of(const struct rules *r)
{
    struct autoscale_rules rules = {.window_ms = 300 * 1000};

    if (r != NULL) {
        rules = (struct autoscale_rules){
            .window_ms = r->window_s * 1000, .select = r->select, .policies = r->policies};
        while (rules.n < POLICIES_MAX && r->policies[rules.n].period_ms > 0) {
            rules.n++;
        }
    }
    return rules;
}

TEST(limiting)
{
    size_t n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        const struct autoscale_limits l = {.min = 1,
                                           .max = 20,
                                           .has_rules = limits[i].up != NULL,
                                           .up = rules_of(limits[i].up),
                                           .down = rules_of(limits[i].down)};
        struct autoscale_memory memory = {0};
        int64_t current = limits[i].from;

        autoscale_begin(&memory, current, NOW_MS);
        for (const struct step *s = limits[i].steps; s < limits[i].steps + STEPS_MAX && s->at_s > 0;
             s++) {
            const char *able = s->able == NULL ? "ReadyForNewScale" : s->able;
            const char *limited = s->limited == NULL ? "DesiredWithinRange" : s->limited;
            int64_t now_ms = NOW_MS + s->at_s * 1000;
            struct autoscale_verdict v;

            autoscale_limit(&memory, &l, current, s->want, now_ms, &v);
            if (v.replicas != s->get || strcmp(v.able_reason, able) != 0 ||
                strcmp(v.limit_reason, limited) != 0 || v.is_limited != (s->limited != NULL)) {
                n_wrong++;
                print_error("%s, after %lld s: %lld %s %s\n", limits[i].what, (long long)s->at_s,
                            (long long)v.replicas, v.able_reason, v.limit_reason);
            }
            if (v.replicas != current) {
                autoscale_remember(&memory, current, v.replicas, now_ms);
            }
            current = v.replicas;
        }
        autoscale_memory_fini(&memory);
    }
    assert_int_equal(n_wrong, 0);
}

/* An hour of looks is kept, not all that there ever were. */
TEST(memory_is_bounded)
{
    const struct autoscale_limits l = {.min = 1, .max = 9, .down = {.window_ms = 300 * 1000}};
    struct autoscale_memory memory = {0};
    struct autoscale_verdict v;

    for (int64_t i = 0; i < 10000; i++) {
        autoscale_limit(&memory, &l, 3, 3, NOW_MS + i * 15000, &v);
    }
    assert_true(memory.wanted.capacity <= 256);
    autoscale_memory_fini(&memory);
}

/* What is read, asked and written. */
TEST(orders)
{
    static const struct script_controller controllers[] = {{"autoscaler", &controller_autoscaler},
                                                           {NULL, NULL}};

    assert_true(script_run(CONTROLLER_SCRIPTS "/autoscalers.txt", controllers) >= 8);
}
