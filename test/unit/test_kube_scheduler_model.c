/* Random clusters. A scheduler that has seen every change on the way has to decide as one that sees
 * the result for the first time.
 *
 * SCHEDULER_SEEDS and SCHEDULER_STEPS say how much. */
#include "scheduler_cases.h"

#include "base/rand.h"
#include "kube_json_text.h"

enum { N_NODES = 8, N_PODS = 40, N_PROBES = 6 };

struct model {
    struct rng rng;
    yyjson_mut_doc *doc;
    yyjson_mut_val *nodes[N_NODES]; /* as they are; NULL: there is none */
    yyjson_mut_val *pods[N_PODS];
    yyjson_mut_val *namespaces[2];
    struct sched *s;
};

static yyjson_mut_val *yaml(struct model *m, const struct buf *text)
{
    struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error error = {0};
    yyjson_mut_val *value;

    assert_false(text->failed);
    if (kube_yaml_read_into(m->doc, buf_view(text), &limits, &value, NULL, &error) != 0) {
        fail_msg("%.*s: %s", (int)text->len, (char *)text->data, error.msg);
    }
    return value;
}

static unsigned roll(struct model *m, unsigned sides)
{
    return (unsigned)rng_below(&m->rng, sides);
}

static yyjson_mut_val *random_node(struct model *m, unsigned i)
{
    yyjson_mut_val *node;
    struct buf text;

    buf_init(&text);
    buf_printf(&text, "{name: n%u, has: {cpu: %u}, labels: {", i, 1 + roll(m, 4));
    if (roll(m, 5) > 0) {
        buf_printf(&text, "zone: z%u, ", roll(m, 3));
    }
    buf_printf(&text, "disk: d%u}, taints: [", roll(m, 2));
    if (roll(m, 4) == 0) {
        buf_printf(&text, "{key: t, value: v%u, effect: %s}", roll(m, 2),
                   roll(m, 2) == 0 ? "NoSchedule" : "PreferNoSchedule");
    }
    buf_printf(&text, "], cordoned: %s}", roll(m, 8) == 0 ? "true" : "false");
    node = node_of(m->doc, yaml(m, &text));
    buf_fini(&text);
    return node;
}

static void random_term(struct model *m, struct buf *to)
{
    static const char *const keys[] = {"zone", "kubernetes.io/hostname", "disk"};

    buf_printf(to, "{topologyKey: %s, labelSelector: {matchLabels: {app: a%u}}%s}",
               keys[roll(m, 3)], roll(m, 3),
               roll(m, 5) == 0 ? ", namespaceSelector: {matchLabels: {team: x}}" : "");
}

static void random_wishes(struct model *m, struct buf *to)
{
    static const char *const kinds[] = {"near", "apart", "likes", "dislikes"};

    for (unsigned i = 0; i < 4; i++) {
        if (roll(m, i == 0 ? 8 : 5) > 0) {
            continue;
        }
        buf_printf(to, ", %s: [", kinds[i]);
        if (i >= 2) {
            buf_printf(to, "{weight: %u, podAffinityTerm: ", 1 + roll(m, 50));
        }
        random_term(m, to);
        buf_append_str(to, i >= 2 ? "}]" : "]");
    }
}

static void random_spread(struct model *m, struct buf *to)
{
    if (roll(m, 4) == 0) {
        buf_printf(to,
                   ", spread: [{maxSkew: %u, topologyKey: %s, whenUnsatisfiable: %s, "
                   "nodeTaintsPolicy: %s, labelSelector: {matchLabels: {app: a%u}}}]",
                   1 + roll(m, 2), roll(m, 2) == 0 ? "zone" : "kubernetes.io/hostname",
                   roll(m, 2) == 0 ? "DoNotSchedule" : "ScheduleAnyway",
                   roll(m, 2) == 0 ? "Honor" : "Ignore", roll(m, 3));
    }
}

/* `on` N_NODES: on none. */
static yyjson_mut_val *random_pod(struct model *m, unsigned i, unsigned on)
{
    yyjson_mut_val *pod;
    struct buf text;

    buf_init(&text);
    buf_printf(&text, "{name: p%u, namespace: %s, labels: {app: a%u}", i,
               roll(m, 4) == 0 ? "other" : "default", roll(m, 3));
    if (roll(m, 3) == 0) {
        buf_printf(&text, ", asks: {cpu: %u00m}", roll(m, 12));
    }
    if (roll(m, 5) == 0) {
        buf_printf(&text, ", ports: [{hostPort: %u}]", 80 + roll(m, 2));
    }
    if (roll(m, 5) == 0) {
        buf_append_str(&text, ", tolerations: [{key: t, operator: Exists}]");
    }
    if (roll(m, 6) == 0) {
        buf_printf(&text, ", selector: {disk: d%u}", roll(m, 2));
    }
    random_wishes(m, &text);
    random_spread(m, &text);
    if (on < N_NODES) {
        buf_printf(&text, ", at: n%u%s", on, roll(m, 8) == 0 ? ", deleting: true" : "");
    }
    buf_append_str(&text, "}");
    pod = pod_of(m->doc, yaml(m, &text));
    buf_fini(&text);
    return pod;
}

static yyjson_mut_val *random_namespace(struct model *m, unsigned i)
{
    yyjson_mut_val *ns;
    struct buf text;

    buf_init(&text);
    buf_printf(&text, "{metadata: {name: %s, labels: {team: %s}}}", i == 0 ? "default" : "other",
               roll(m, 2) == 0 ? "x" : "y");
    ns = yaml(m, &text);
    buf_fini(&text);
    return ns;
}

static void remove_object(struct sched *s, enum sched_kind kind, yyjson_mut_val *object)
{
    yyjson_mut_val *meta = kube_json_get(object, "metadata");
    struct kvs_view namespace = kube_json_get_str(meta, "namespace");
    struct kvs_view name = kube_json_get_str(meta, "name");
    char key[64];

    (void)snprintf(key, sizeof key, "%.*s%s%.*s", (int)namespace.len,
                   namespace.len > 0 ? (const char *)namespace.data : "",
                   namespace.len > 0 ? "/" : "", (int)name.len, (const char *)name.data);
    assert_int_equal(sched_apply(s, kind, view_str(key), NULL, 0), 0);
}

/* Sets or removes one object, here and in the scheduler. */
static void change(struct model *m, enum sched_kind kind, yyjson_mut_val **at, yyjson_mut_val *to)
{
    if (*at != NULL && (to == NULL || kind == SCHED_POD)) {
        remove_object(m->s, kind, *at);
    }
    *at = to;
    if (to != NULL) {
        apply(m->s, kind, to);
    }
}

static void step(struct model *m)
{
    unsigned i;

    switch (roll(m, 8)) {
    case 0:
    case 1:
        i = roll(m, N_NODES);
        change(m, SCHED_NODE, &m->nodes[i], roll(m, 5) == 0 ? NULL : random_node(m, i));
        break;
    case 2:
        i = roll(m, 2);
        change(m, SCHED_NAMESPACE, &m->namespaces[i], random_namespace(m, i));
        break;
    default:
        i = roll(m, N_PODS);
        change(m, SCHED_POD, &m->pods[i],
               roll(m, 4) == 0 ? NULL : random_pod(m, i, roll(m, N_NODES)));
        break;
    }
}

static struct sched *fresh(const struct model *m)
{
    struct sched_options options = {.percentage_of_nodes = 100};
    struct sched *s;

    assert_int_equal(sched_new(&options, &s), 0);
    for (size_t i = 0; i < 2; i++) {
        if (m->namespaces[i] != NULL) {
            apply(s, SCHED_NAMESPACE, m->namespaces[i]);
        }
    }
    for (size_t i = 0; i < N_PODS; i++) {
        if (m->pods[i] != NULL) {
            apply(s, SCHED_POD, m->pods[i]); /* Before their nodes, this time. */
        }
    }
    for (size_t i = 0; i < N_NODES; i++) {
        if (m->nodes[i] != NULL) {
            apply(s, SCHED_NODE, m->nodes[i]);
        }
    }
    return s;
}

static int compare_texts(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* What becomes of the pod, in words; it is gone afterwards. */
static void decide(struct sched *s, yyjson_mut_val *pod, struct buf *to)
{
    struct kvs_view names[N_NODES];
    struct sched_decision d;
    bool decided;

    buf_clear(to);
    apply(s, SCHED_POD, pod);
    assert_int_equal(sched_next(s, 0, &d, &decided), 0);
    assert_true(decided);
    if (d.outcome == SCHED_FAILED) {
        buf_append_view(to, d.message);
    } else {
        for (size_t i = 0; i < sched_best_count(s); i++) {
            names[i] = sched_best_node(s, i);
        }
        qsort(names, sched_best_count(s), sizeof names[0], compare_texts);
        for (size_t i = 0; i < sched_best_count(s); i++) {
            buf_append_view(to, names[i]);
            buf_append_u8(to, ' ');
        }
    }
    remove_object(s, SCHED_POD, pod);
}

/* A new pod, half of the time equal to one that is there: what has been found out about such pods
 * is remembered. */
static yyjson_mut_val *probe(struct model *m, unsigned i)
{
    yyjson_mut_val *like = m->pods[roll(m, 4)]; /* few, so that they come again */
    yyjson_mut_val *pod;
    yyjson_mut_val *meta;

    if (like == NULL || roll(m, 2) == 0) {
        return random_pod(m, N_PODS + i, N_NODES);
    }
    pod = kube_json_copy(m->doc, like);
    meta = kube_json_get(pod, "metadata");
    set(m->doc, meta, "name", yyjson_mut_str(m->doc, "probe"));
    (void)yyjson_mut_obj_remove_key(meta, "deletionTimestamp");
    (void)yyjson_mut_obj_remove_key(kube_json_get(pod, "spec"), "nodeName");
    return pod;
}

static void compare(struct model *m, uint64_t seed)
{
    struct sched *s = fresh(m);
    struct buf expected;
    struct buf got;

    buf_init(&expected);
    buf_init(&got);
    sched_check(m->s);
    sched_check(s);
    for (unsigned i = 0; i < N_PROBES; i++) {
        yyjson_mut_val *pod = probe(m, i);

        decide(s, pod, &expected);
        decide(m->s, pod, &got);
        if (!view_equal(buf_view(&expected), buf_view(&got))) {
            struct buf text;

            buf_init(&text);
            assert_int_equal(kube_json_write(&text, pod), 0);
            fail_msg("seed %llu: expected %.*s, got %.*s for %.*s", (unsigned long long)seed,
                     (int)expected.len, (char *)expected.data, (int)got.len, (char *)got.data,
                     (int)text.len, (char *)text.data);
        }
    }
    buf_fini(&expected);
    buf_fini(&got);
    sched_free(s);
}

static unsigned amount(const char *name, unsigned otherwise)
{
    const char *text = getenv(name);

    return text != NULL ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

static void random_clusters(void **state)
{
    unsigned seeds = amount("SCHEDULER_SEEDS", 12);
    unsigned steps = amount("SCHEDULER_STEPS", 300);

    (void)state;
    for (unsigned seed = 1; seed <= seeds; seed++) {
        struct sched_options options = {.seed = seed, .percentage_of_nodes = 100};
        struct model m = {.doc = kube_json_new(kube_json_heap())};

        rng_init(&m.rng, seed);
        assert_int_equal(sched_new(&options, &m.s), 0);
        for (unsigned i = 1; i <= steps; i++) {
            step(&m);
            if (i % 20 == 0) {
                compare(&m, seed);
            }
        }
        sched_free(m.s);
        yyjson_mut_doc_free(m.doc);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_clusters),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
