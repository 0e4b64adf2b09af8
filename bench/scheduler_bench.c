/* What the scheduler's own part costs: pods per second and core, without the API.
 *
 *   scheduler_bench [nodes] [pods]
 *
 * Objects are read from JSON as the watch brings them, so that reading shows, too. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/scheduler.h"

struct bench {
    struct sched *s;
    size_t n_nodes;
    size_t n_pods;
    size_t n_groups; /* of pods with equal labels */
};

static double cpu_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void tell(struct sched *s, enum sched_kind kind, const char *key, const char *json)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;
    int err = kube_json_read(view_str(json), &limits, kube_json_heap(), &doc, NULL);

    kvs_assert(err == 0);
    err = sched_apply(s, kind, view_str(key), yyjson_mut_doc_get_root(doc), 0);
    kvs_assert(err == 0);
    yyjson_mut_doc_free(doc);
}

static void open_cluster(struct bench *b)
{
    struct sched_options options = {.seed = 1};
    int err = sched_new(&options, &b->s);

    kvs_assert(err == 0);
    for (size_t i = 0; i < b->n_nodes; i++) {
        char key[32];
        char json[1024];

        (void)snprintf(key, sizeof key, "node-%zu", i);
        (void)snprintf(
            json, sizeof json,
            "{\"metadata\":{\"name\":\"node-%zu\",\"labels\":{\"kubernetes.io/hostname\":"
            "\"node-%zu\",\"topology.kubernetes.io/zone\":\"zone-%zu\"}},\"spec\":{},"
            "\"status\":{\"allocatable\":{\"cpu\":\"4\",\"memory\":\"32Gi\",\"pods\":"
            "\"110\"}}}",
            i, i, i % 3);
        tell(b->s, SCHED_NODE, key, json);
    }
}

static void add_service(struct bench *b, size_t group)
{
    char key[64];
    char json[128];

    (void)snprintf(key, sizeof key, "default/s%zu", group);
    (void)snprintf(json, sizeof json, "{\"spec\":{\"selector\":{\"group\":\"%zu\"}}}", group);
    tell(b->s, SCHED_SERVICE, key, json);
}

/* `more`: members of the specification, after a comma. */
static void bench_pods(struct bench *b, const char *what, const char *app, const char *more)
{
    double start = cpu_s();
    double read = 0;
    size_t n_bound = 0;
    bool decided = true;
    struct sched_decision d;

    for (size_t i = 0; i < b->n_pods; i++) {
        char key[64];
        char json[2048];

        (void)snprintf(key, sizeof key, "default/%s-%zu", app, i);
        (void)snprintf(
            json, sizeof json,
            "{\"metadata\":{\"name\":\"%s-%zu\",\"namespace\":\"default\",\"uid\":\"%zu\","
            "\"labels\":{\"app\":\"%s\",\"group\":\"%zu\"}},"
            "\"spec\":{\"containers\":[{\"name\":\"c\","
            "\"image\":\"pause\",\"resources\":{\"requests\":{\"cpu\":\"10m\",\"memory\":"
            "\"50Mi\"}}}]%s},\"status\":{\"phase\":\"Pending\"}}",
            app, i, i, app, i % b->n_groups, more);
        tell(b->s, SCHED_POD, key, json);
    }
    read = cpu_s();
    while (decided) {
        int err = sched_next(b->s, 0, &d, &decided);

        kvs_assert(err == 0);
        n_bound += decided && d.outcome == SCHED_BIND;
    }
    printf("%-34s %8.0f pods/s  (read %5.1f us, decided %7.1f us each; %zu of %zu bound)\n", what,
           (double)b->n_pods / (cpu_s() - start), (read - start) * 1e6 / (double)b->n_pods,
           (cpu_s() - read) * 1e6 / (double)b->n_pods, n_bound, b->n_pods);
    fflush(stdout);
}

#define TERM(app, key)                                                                             \
    "{\"labelSelector\":{\"matchLabels\":{\"app\":\"" app "\"}},\"topologyKey\":\"" key "\"}"
#define HOST "kubernetes.io/hostname"
#define ZONE "topology.kubernetes.io/zone"

int main(int argc, char **argv)
{
    struct bench b = {.n_nodes = 5000, .n_pods = 10000, .n_groups = 1};
    static const struct {
        const char *what;
        const char *app;
        const char *more;
    } cases[] = {
        {"plain", "plain", ""},
        {"affinity, zone", "near",
         ",\"affinity\":{\"podAffinity\":{"
         "\"requiredDuringSchedulingIgnoredDuringExecution\":[" TERM("near", ZONE) "]}}"},
        {"preferred affinity, node", "likes",
         ",\"affinity\":{\"podAffinity\":{\"preferredDuringSchedulingIgnoredDuringExecution\":[{"
         "\"weight\":1,\"podAffinityTerm\":" TERM("likes", HOST) "}]}}"},
        {"spread over zones, strictly", "spread",
         ",\"topologySpreadConstraints\":[{\"maxSkew\":1,\"topologyKey\":\"" ZONE
         "\",\"whenUnsatisfiable\":\"DoNotSchedule\",\"labelSelector\":{\"matchLabels\":{\"app\":"
         "\"spread\"}}}]"},
        {"spread over nodes, strictly", "each",
         ",\"topologySpreadConstraints\":[{\"maxSkew\":1,\"topologyKey\":\"" HOST
         "\",\"whenUnsatisfiable\":\"DoNotSchedule\",\"labelSelector\":{\"matchLabels\":{\"app\":"
         "\"each\"}}}]"},
        {"anti-affinity, node (half fail)", "apart",
         ",\"affinity\":{\"podAntiAffinity\":{"
         "\"requiredDuringSchedulingIgnoredDuringExecution\":[" TERM("apart", HOST) "]}}"},
    };

    kvs_alloc_exit_on_failure();
    b.n_nodes = argc > 1 ? strtoull(argv[1], NULL, 10) : b.n_nodes;
    b.n_pods = argc > 2 ? strtoull(argv[2], NULL, 10) : b.n_pods;
    open_cluster(&b);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        bench_pods(&b, cases[i].what, cases[i].app, cases[i].more);
    }
    b.n_groups = (b.n_pods + 4) / 5;
    for (size_t i = 0; i < b.n_groups; i++) {
        add_service(&b, i);
    }
    bench_pods(&b, "a service for every five pods", "served", "");
    sched_free(b.s);
    return 0;
}
