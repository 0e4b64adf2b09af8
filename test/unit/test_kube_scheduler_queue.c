/* The scheduler's queue: who is tried when, what wakes whom, and what happens to pods on their way
 * to a node. Time is the test's. */
#include "scheduler_cases.h"

#include "kube_json_text.h"

struct world {
    struct sched *s;
    yyjson_mut_doc *doc;
    struct sched_decision d;
};

static void world_open(struct world *w)
{
    struct sched_options options = {.seed = 1};

    w->doc = kube_json_new(kube_json_heap());
    assert_non_null(w->doc);
    assert_int_equal(sched_new(&options, &w->s), 0);
}

static void world_close(struct world *w)
{
    sched_check(w->s);
    sched_free(w->s);
    yyjson_mut_doc_free(w->doc);
}

/* `text`: a short form, in YAML. */
static void tell(struct world *w, enum sched_kind kind, const char *text, uint64_t now_ms)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *from;
    yyjson_mut_val *object;
    char key[128];

    assert_int_equal(kube_yaml_read_into(w->doc, view_str(text), &limits, &from, NULL, NULL), 0);
    object = kind == SCHED_NODE ? node_of(w->doc, from) : pod_of(w->doc, from);
    (void)snprintf(key, sizeof key, "%s%.*s", kind == SCHED_NODE ? "" : "default/",
                   (int)kube_json_get_str(from, "name").len,
                   (const char *)kube_json_get_str(from, "name").data);
    assert_int_equal(sched_apply(w->s, kind, view_str(key), object, now_ms), 0);
}

/* An object as it is. */
static void
show(struct world *w, enum sched_kind kind, const char *key, const char *yaml, uint64_t now_ms)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *object;

    assert_int_equal(kube_yaml_read_into(w->doc, view_str(yaml), &limits, &object, NULL, NULL), 0);
    assert_int_equal(sched_apply(w->s, kind, view_str(key), object, now_ms), 0);
}

static void gone(struct world *w, enum sched_kind kind, const char *key, uint64_t now_ms)
{
    assert_int_equal(sched_apply(w->s, kind, view_str(key), NULL, now_ms), 0);
}

/* The next decision: "x: a", "x: -" if it goes nowhere, "" if there is none. */
static const char *next(struct world *w, uint64_t now_ms)
{
    static char text[256];
    bool decided;

    assert_int_equal(sched_next(w->s, now_ms, &w->d, &decided), 0);
    if (!decided) {
        return "";
    }
    (void)snprintf(text, sizeof text, "%.*s: %.*s", (int)w->d.uid.len, (char *)w->d.uid.data,
                   w->d.outcome != SCHED_FAILED ? (int)w->d.node.len : 1,
                   w->d.outcome != SCHED_FAILED ? (const char *)w->d.node.data : "-");
    if (w->d.outcome == SCHED_PREPARE) {
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), " later");
    }
    return text;
}

static void order(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a}", 0);
    tell(&w, SCHED_POD, "{name: x}", 1);
    tell(&w, SCHED_POD, "{name: t, priority: 10}", 2);
    tell(&w, SCHED_POD, "{name: z}", 3);
    tell(&w, SCHED_POD, "{name: u, priority: -1}", 0);
    assert_string_equal(next(&w, 4), "t: a");
    assert_string_equal(next(&w, 4), "x: a");
    assert_string_equal(next(&w, 4), "z: a");
    assert_string_equal(next(&w, 4), "u: a");
    assert_string_equal(next(&w, 4), "");
    assert_true(sched_due_ms(w.s) == UINT64_MAX);
    world_close(&w);
}

static void check_backoff(const struct sched_options *options, uint64_t first_ms, uint64_t max_ms)
{
    struct world w = {.doc = kube_json_new(kube_json_heap())};
    uint64_t now_ms = 1000;

    assert_int_equal(sched_new(options, &w.s), 0);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 1}}", now_ms);
    tell(&w, SCHED_POD, "{name: x, asks: {cpu: 2}}", now_ms);
    /* Each time the node grows, and is small again when the pod's turn comes. */
    for (uint64_t wait_ms = first_ms; wait_ms <= 2 * max_ms; wait_ms *= 2) {
        uint64_t due_ms = now_ms + (wait_ms < max_ms ? wait_ms : max_ms);

        assert_string_equal(next(&w, now_ms), "x: -");
        assert_string_equal(next(&w, now_ms), "");
        tell(&w, SCHED_NODE, "{name: a, has: {cpu: 2}}", now_ms);
        assert_true(sched_due_ms(w.s) == due_ms);
        tell(&w, SCHED_NODE, "{name: a, has: {cpu: 1}}", now_ms);
        assert_string_equal(next(&w, due_ms - 1), "");
        now_ms = due_ms;
    }
    world_close(&w);
}

static void backoff(void **state)
{
    (void)state;
    check_backoff(&(struct sched_options){.seed = 1}, 1000, 10000);
    check_backoff(&(struct sched_options){.backoff_ms = 3000, .backoff_max_ms = 4000}, 3000, 4000);
}

/* What is remembered of a failure does not outlive the claim's binding. */
static void claims(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a}", 0);
    show(&w, SCHED_CLAIM, "default/data", "{metadata: {name: data, namespace: default}}", 0);
    show(&w, SCHED_POD, "default/x",
         "{metadata: {name: x, namespace: default, uid: x}, spec: {schedulerName: "
         "default-scheduler, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}",
         0);
    assert_string_equal(next(&w, 0), "x: -");
    show(&w, SCHED_VOLUME, "pv", "{metadata: {name: pv}}", 1000);
    show(&w, SCHED_CLAIM, "default/data",
         "{metadata: {name: data, namespace: default, annotations: "
         "{pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: pv}, status: {phase: "
         "Bound}}",
         1000);
    assert_string_equal(next(&w, 1000), "x: a");
    world_close(&w);
}

static void waiting(const struct world *w, size_t active, size_t backing_off, size_t blocked)
{
    struct sched_waiting n;

    sched_count_waiting(w->s, &n);
    assert_int_equal(n.active, active);
    assert_int_equal(n.backoff, backing_off);
    assert_int_equal(n.unschedulable, blocked);
}

#define CLAIM(more, spec, phase)                                                                   \
    "{metadata: {name: data, namespace: default, uid: u, annotations: {" more                      \
    "}}, spec: {storageClassName: disks, " spec "}, status: {phase: " phase "}}"
#define POD(name)                                                                                  \
    "{metadata: {name: " name ", namespace: default, uid: " name                                   \
    "}, spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}"

/* Two nodes, and a claim whose volume is made for its first pod. */
static void open_with_claim(struct world *w)
{
    world_open(w);
    tell(w, SCHED_NODE, "{name: a}", 0);
    tell(w, SCHED_NODE, "{name: b}", 0);
    show(w, SCHED_STORAGE_CLASS, "disks",
         "{metadata: {name: disks}, provisioner: x, volumeBindingMode: WaitForFirstConsumer}", 0);
    show(w, SCHED_CLAIM, "default/data", CLAIM("", "", "Pending"), 0);
}

/* The pod has its place, and is bound when its claim is. */
static void prepared(void **state)
{
    struct world w;
    char first[32];

    (void)state;
    open_with_claim(&w);
    show(&w, SCHED_POD, "default/p", POD("p"), 0);
    show(&w, SCHED_POD, "default/q", POD("q"), 0);
    (void)snprintf(first, sizeof first, "%s", next(&w, 0));
    assert_non_null(strstr(first, " later"));
    assert_int_equal(w.d.n_choices, 1);
    /* The other one goes to the same node, and has nothing to see to. */
    assert_string_equal(next(&w, 0) + 1, first + 1);
    assert_int_equal(w.d.n_choices, 0);
    assert_string_equal(next(&w, 0), "");
    show(&w, SCHED_CLAIM, "default/data", CLAIM("", "volumeName: pv", "Bound"), 1);
    assert_string_equal(next(&w, 1), ""); /* the volume is not known yet */
    show(&w, SCHED_VOLUME, "pv", "{metadata: {name: pv}}", 2);
    first[4] = '\0';
    assert_string_equal(next(&w, 2) + 1, first + 1);
    assert_int_equal(w.d.outcome, SCHED_BIND);
    assert_string_equal(next(&w, 2) + 1, first + 1);
    assert_int_equal(w.d.outcome, SCHED_BIND);
    assert_string_equal(next(&w, 2), "");
    world_close(&w);
}

/* Whoever makes volumes takes the node's name off the claim, if there can be none. */
static void refused(void **state)
{
    struct world w;

    (void)state;
    open_with_claim(&w);
    gone(&w, SCHED_NODE, "b", 0);
    show(&w, SCHED_POD, "default/p", POD("p"), 0);
    assert_string_equal(next(&w, 0), "p: a later");
    show(&w, SCHED_CLAIM, "default/data",
         CLAIM("volume.kubernetes.io/selected-node: a", "", "Pending"), 1);
    assert_string_equal(next(&w, 1), "");
    show(&w, SCHED_CLAIM, "default/data", CLAIM("", "", "Pending"), 2);
    assert_string_equal(next(&w, 2), "p: -");
    assert_memory_equal(w.d.message.data,
                        "running PreBind plugin \"VolumeBinding\": binding volumes: provisioning "
                        "failed for PVC \"data\"",
                        w.d.message.len);
    assert_string_equal(next(&w, 2), "");
    assert_string_equal(next(&w, sched_due_ms(w.s)), "p: a later");
    world_close(&w);
}

/* Not for ever; and a refused preparation takes those with it that rely on it. */
static void unprepared(void **state)
{
    struct world w;

    (void)state;
    open_with_claim(&w);
    gone(&w, SCHED_NODE, "b", 0);
    show(&w, SCHED_POD, "default/p", POD("p"), 0);
    show(&w, SCHED_POD, "default/q", POD("q"), 0);
    assert_string_equal(next(&w, 0), "p: a later");
    assert_string_equal(next(&w, 0), "q: a later");
    assert_int_equal(sched_unbind(w.s, view_str("default/p"), view_str("p"), 0), 0);
    waiting(&w, 0, 2, 0);
    assert_string_equal(next(&w, 1000), "q: a later");
    gone(&w, SCHED_POD, "default/p", 1000);
    assert_true(sched_due_ms(w.s) == 601000);
    assert_string_equal(next(&w, 600999), "");
    assert_string_equal(next(&w, 601000), "q: -");
    gone(&w, SCHED_POD, "default/q", 601000);
    assert_true(sched_due_ms(w.s) == UINT64_MAX);
    world_close(&w);
}

/* Only what may help a pod wakes it. */
static void hints(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a}", 0);
    tell(&w, SCHED_POD, "{name: x, selector: {gpu: 'yes'}}", 0);
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 9}}", 0);
    tell(&w, SCHED_POD,
         "{name: z, near: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: "
         "{app: web}}}]}",
         0);
    assert_string_equal(next(&w, 0), "x: -");
    assert_string_equal(next(&w, 0), "t: -");
    assert_string_equal(next(&w, 0), "z: -");
    waiting(&w, 0, 0, 3);
    tell(&w, SCHED_NODE, "{name: b}", 60000); /* z: there is one more domain */
    waiting(&w, 1, 0, 2);
    assert_string_equal(next(&w, 60000), "z: -");
    tell(&w, SCHED_POD, "{name: o, at: a}", 120000);
    waiting(&w, 0, 0, 3);
    tell(&w, SCHED_POD, "{name: p, at: a, labels: {app: web}}", 120000);
    waiting(&w, 1, 0, 2);
    assert_string_equal(next(&w, 120000), "z: a");
    tell(&w, SCHED_NODE, "{name: b, labels: {gpu: 'yes'}}", 120000);
    assert_string_equal(next(&w, 120000), "x: b");
    tell(&w, SCHED_NODE, "{name: b, labels: {gpu: 'yes'}, has: {cpu: 16}}", 120000);
    assert_string_equal(next(&w, 120000), "t: b");
    waiting(&w, 0, 0, 0);
    world_close(&w);
}

/* Of equal pods one is woken, and the next one when that has found a place. */
static void one_by_one(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 1}}", 0);
    for (char name = 'p'; name <= 'z'; name++) {
        char text[64];

        (void)snprintf(text, sizeof text, "{name: '%c', asks: {cpu: 2}}", name);
        tell(&w, SCHED_POD, text, 0);
        assert_string_equal(next(&w, 0) + 1, ": -");
    }
    waiting(&w, 0, 0, 11);
    tell(&w, SCHED_NODE, "{name: b, has: {cpu: 5}}", 5000);
    waiting(&w, 1, 0, 10);
    assert_string_equal(next(&w, 5000), "p: b");
    assert_string_equal(next(&w, 5000), "q: b");
    assert_string_equal(next(&w, 5000), "r: -");
    assert_string_equal(next(&w, 5000), "");
    waiting(&w, 0, 0, 9);
    gone(&w, SCHED_POD, "default/p", 9000);
    assert_string_equal(next(&w, 9000), "s: b");
    assert_string_equal(next(&w, 9000), "t: -");
    /* In case that something was misjudged, all are tried after five minutes. */
    assert_string_equal(next(&w, 9000 + 6 * 60000), "u: -");
    world_close(&w);
}

static void bindings(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: x, asks: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 2}}", 0);
    assert_string_equal(next(&w, 0), "x: a");
    assert_string_equal(next(&w, 0), "t: -"); /* x counts as being there. */
    tell(&w, SCHED_POD, "{name: x, asks: {cpu: 2}, status: {phase: Pending}}", 10);
    assert_string_equal(next(&w, 10), ""); /* That was before the binding was seen. */
    assert_int_equal(sched_unbind(w.s, VIEW_LITERAL("default/x"), VIEW_LITERAL("no"), 20), 0);
    assert_string_equal(next(&w, 20), "");
    assert_int_equal(sched_unbind(w.s, VIEW_LITERAL("default/x"), VIEW_LITERAL("x"), 20), 0);
    assert_string_equal(next(&w, 20), "");
    assert_string_equal(next(&w, 1020), "t: a"); /* whose backoff was over first */
    assert_string_equal(next(&w, 1020), "x: -");
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 2}, at: a}", 1030);
    assert_int_equal(sched_unbind(w.s, VIEW_LITERAL("default/t"), VIEW_LITERAL("t"), 1040), 0);
    assert_string_equal(next(&w, 9000), ""); /* It is there, whatever was heard of the call. */
    gone(&w, SCHED_POD, "default/t", 9000);
    assert_string_equal(next(&w, 9000), "x: a");
    world_close(&w);
}

static void gates(void **state)
{
    struct sched_waiting n;
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a}", 0);
    tell(&w, SCHED_POD, "{name: x, spec: {schedulingGates: [{name: g}]}}", 0);
    assert_string_equal(next(&w, 0), "");
    sched_count_waiting(w.s, &n);
    assert_int_equal(n.gated, 1);
    tell(&w, SCHED_POD, "{name: x}", 10);
    assert_string_equal(next(&w, 10), "x: a");
    world_close(&w);
}

/* Who has made room by preemption gets it, before others that would fit. */
static void promises(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: v, at: a, asks: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: x, priority: 10, asks: {cpu: 2}}", 0);
    assert_string_equal(next(&w, 0), "x: -");
    assert_int_equal(w.d.n_victims, 1);
    assert_true(view_equal_str(w.d.victims[0].pod, "default/v"));
    assert_true(view_equal_str(w.d.node, "a") && w.d.renominate);
    gone(&w, SCHED_POD, "default/v", 100);
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 1}}", 100);
    assert_string_equal(next(&w, 100), "t: -");
    assert_string_equal(next(&w, 1000), "x: a");
    world_close(&w);
}

/* The pod is deleted, is bound elsewhere by somebody or by us, loses its nomination, or gives it
 * up. */
static void unused_promises(void **state)
{
    static const struct {
        enum sched_kind kind;
        const char *change;
        const char *decision;
    } cases[] = {
        {SCHED_POD, NULL, ""},
        {SCHED_POD, "{name: x, at: b}", ""},
        {SCHED_POD, "{name: x, asks: {cpu: 2}, selector: {k: v}}", "x: -"},
        {SCHED_NODE, "{name: b, labels: {k: v}}", "x: b"},
        {SCHED_NODE, "{name: b}", "x: -"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        world_open(&w);
        tell(&w, SCHED_NODE, "{name: a, has: {cpu: 2}}", 0);
        tell(&w, SCHED_POD, "{name: t, asks: {cpu: 1}, selector: {kubernetes.io/hostname: a}}", 0);
        tell(&w, SCHED_POD, "{name: x, asks: {cpu: 2}, selector: {k: v}, nominated: a}", 1);
        assert_string_equal(next(&w, 1), "t: -");
        if (cases[i].change == NULL) {
            gone(&w, SCHED_POD, "default/x", 2);
        } else {
            tell(&w, cases[i].kind, cases[i].change, 2);
        }
        assert_string_equal(next(&w, 2), cases[i].decision);
        assert_string_equal(next(&w, 2000), "t: a");
        world_close(&w);
    }
}

static void anti_affinity_ends(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a}", 0);
    tell(&w, SCHED_POD,
         "{name: v, at: a, apart: [{topologyKey: kubernetes.io/hostname, labelSelector: "
         "{matchLabels: {app: web}}}]}",
         0);
    tell(&w, SCHED_POD, "{name: x, labels: {app: web}}", 0);
    tell(&w, SCHED_POD, "{name: t, labels: {app: web}}", 0);
    assert_string_equal(next(&w, 0), "x: -");
    assert_string_equal(next(&w, 0), "t: -");
    tell(&w, SCHED_POD, "{name: x, labels: {app: db}}", 2000);
    assert_string_equal(next(&w, 2000), "x: a");
    assert_string_equal(next(&w, 2000), "");
    gone(&w, SCHED_POD, "default/v", 2000);
    assert_string_equal(next(&w, 2000), "t: a");
    world_close(&w);
}

static void deleted_while_it_is_bound(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a}", 0);
    tell(&w, SCHED_POD, "{name: x, asks: {cpu: 3}}", 0);
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 3}}", 0);
    assert_string_equal(next(&w, 0), "x: a");
    assert_string_equal(next(&w, 0), "t: -");
    gone(&w, SCHED_POD, "default/x", 2000);
    assert_string_equal(next(&w, 2000), "t: a");
    world_close(&w);
}

/* The lower promise is withdrawn. */
static void displaced(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: v, at: a, asks: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: x, priority: 10, asks: {cpu: 2}}", 0);
    assert_string_equal(next(&w, 0), "x: -");
    tell(&w, SCHED_POD, "{name: t, priority: 20, asks: {cpu: 2}}", 0);
    assert_string_equal(next(&w, 0), "t: -");
    assert_int_equal(w.d.n_displaced, 1);
    assert_true(view_equal_str(w.d.displaced[0], "default/x"));
    world_close(&w);
}

/* Equal pods get the same answer without another search, until something changes. */
static void shared_failure(void **state)
{
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 1}}", 0);
    tell(&w, SCHED_POD, "{name: x, asks: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 2}}", 0);
    for (int i = 0; i < 2; i++) {
        assert_string_equal(next(&w, 0) + 1, ": -");
        assert_true(view_equal_str(w.d.message,
                                   "0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 "
                                   "nodes are available: 1 Preemption is not helpful for "
                                   "scheduling."));
    }
    tell(&w, SCHED_POD, "{name: z, asks: {cpu: 2}}", 0);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 1}, cordoned: true}", 0);
    assert_string_equal(next(&w, 0), "z: -");
    assert_non_null(memmem(w.d.message.data, w.d.message.len, "unschedulable", 13));
    world_close(&w);
}

static bool exists(void *ctx, struct kvs_view key)
{
    const char *const *gone = ctx;

    while (*gone != NULL && !view_equal_str(key, *gone)) {
        gone++;
    }
    return *gone == NULL;
}

/* What went while nobody looked is found by what is left. */
static void missed(void **state)
{
    const char *gone_ones[] = {"default/gone", "b", NULL};
    struct world w;

    (void)state;
    world_open(&w);
    tell(&w, SCHED_NODE, "{name: a, has: {cpu: 2}}", 0);
    tell(&w, SCHED_NODE, "{name: b, has: {cpu: 9}}", 0);
    tell(&w, SCHED_POD, "{name: gone, at: a, asks: {cpu: 2}}", 0);
    tell(&w, SCHED_POD, "{name: x, asks: {cpu: 2}, selector: {kubernetes.io/hostname: a}}", 0);
    assert_string_equal(next(&w, 0), "x: -");
    assert_int_equal(sched_retain(w.s, SCHED_SERVICE, exists, gone_ones, 5000), 0);
    assert_int_equal(sched_retain(w.s, SCHED_NODE, exists, gone_ones, 5000), 0);
    assert_int_equal(sched_retain(w.s, SCHED_POD, exists, gone_ones, 5000), 0);
    assert_string_equal(next(&w, 5000), "x: a");
    tell(&w, SCHED_POD, "{name: t, asks: {cpu: 1}}", 5000);
    assert_string_equal(next(&w, 5000), "t: -"); /* b has gone, too */
    world_close(&w);
}

static void show_device_claim(struct world *w, const char *name, int version)
{
    char key[32];
    char text[320];

    (void)snprintf(key, sizeof key, "default/%s", name);
    (void)snprintf(
        text, sizeof text,
        "{metadata: {resourceVersion: '%d', finalizers: "
        "[resource.kubernetes.io/delete-protection]}, spec: {devices: {requests: [{name: r, "
        "exactly: {deviceClassName: c, allocationMode: ExactCount, count: 1}}]}}}",
        version);
    show(w, SCHED_DEVICE_CLAIM, key, text, 0);
}

/* The only device is being written to the claim of x. Then x is deleted, and z wants the device. */
static void device_in_flight(struct world *w)
{
    world_open(w);
    tell(w, SCHED_NODE, "{name: a}", 0);
    show(w, SCHED_DEVICE_CLASS, "c", "{spec: {}}", 0);
    show(w, SCHED_DEVICE_SLICE, "s",
         "{spec: {driver: d, nodeName: a, pool: {name: p, resourceSliceCount: 1}, devices: [{name: "
         "d}]}}",
         0);
    show_device_claim(w, "x", 1);
    show_device_claim(w, "z", 1);
    show(w, SCHED_POD, "default/x",
         "{metadata: {namespace: default, uid: x}, spec: {resourceClaims: [{resourceClaimName: "
         "x}]}}",
         0);
    assert_string_equal(next(w, 1), "x: a later");
    assert_string_equal(next(w, 1), "x: a later");
    assert_true(w->d.write.kind == SCHED_PATCH_CLAIM_STATUS &&
                view_equal_str(w->d.write.version, "1"));
    assert_string_equal(next(w, 1), "");
    gone(w, SCHED_POD, "default/x", 1);
    show(w, SCHED_POD, "default/z",
         "{metadata: {namespace: default, uid: z}, spec: {resourceClaims: [{resourceClaimName: "
         "z}]}}",
         1);
    assert_string_equal(next(w, 1), "z: -");
}

static void write_fails(struct world *w, const char *version, bool is_certain)
{
    sched_claim_write_failed(w->s, view_str("default/x"), view_str(version), is_certain,
                             view_str("no"));
}

static void devices_are_held_while_a_write_may_succeed(void **state)
{
    struct world w;

    (void)state;
    device_in_flight(&w);
    write_fails(&w, "0", true);
    assert_string_equal(next(&w, 5000), "");
    write_fails(&w, "1", true);
    assert_string_equal(next(&w, 5000), "z: a later");
    world_close(&w);

    device_in_flight(&w);
    write_fails(&w, "1", false);
    write_fails(&w, "1", true); /* says nothing about the first attempt */
    assert_string_equal(next(&w, 5000), "");
    show_device_claim(&w, "x", 2);
    assert_string_equal(next(&w, 5000), "z: a later");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(order),
        cmocka_unit_test(devices_are_held_while_a_write_may_succeed),
        cmocka_unit_test(backoff),
        cmocka_unit_test(claims),
        cmocka_unit_test(prepared),
        cmocka_unit_test(refused),
        cmocka_unit_test(unprepared),
        cmocka_unit_test(hints),
        cmocka_unit_test(one_by_one),
        cmocka_unit_test(bindings),
        cmocka_unit_test(gates),
        cmocka_unit_test(promises),
        cmocka_unit_test(displaced),
        cmocka_unit_test(shared_failure),
        cmocka_unit_test(missed),
        cmocka_unit_test(unused_promises),
        cmocka_unit_test(anti_affinity_ends),
        cmocka_unit_test(deleted_while_it_is_bound),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
