/* When a node gives pods up, which ones, and what they are told. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/resources/eviction.h"
#include "kube_expect.h"

#define MI (UINT64_C(1) << 20)

enum { STEPS = 6, PODS = 4 };

/* --- when ------------------------------------------------------------------------------------- */

/* Every 10 s what is left of 1000 units of memory and of 1000 of the disk. What has to be done then
 * is written as "memory.available" and so on, "-" for nothing, and the pressures that are reported:
 * M, D, P. */
TEST(thresholds)
{
    static const struct {
        const char *what;
        struct kubelet_eviction_texts texts;
        int64_t memory[STEPS];
        int64_t disk[STEPS];
        const char *steps;
    } cases[] = {
        {"enough",
         {"memory.available<100", "", "", ""},
         {500, 100, 100, 100, 100, 100},
         {0},
         "- - - - - -"},
        {"too little, for a while",
         {"memory.available<100", "", "", ""},
         {500, 99, 50, 100, 100, 100},
         {0},
         "- memory.available/M memory.available/M -/M -/M -"},
        {"a share",
         {"memory.available<10%", "", "", ""},
         {101, 100, 99, 500, 500, 500},
         {0},
         "- - memory.available/M -/M -/M -"},
        {"a soft one waits for its grace to end",
         {"", "memory.available<100", "memory.available=20s", ""},
         {50, 50, 50, 500, 500, 500},
         {0},
         "-/M -/M memory.available/M -/M -/M -"},
        {"which begins again",
         {"", "memory.available<100", "memory.available=20s", ""},
         {50, 50, 100, 50, 50, 50},
         {0},
         "-/M -/M -/M -/M -/M memory.available/M"},
        {"a hard one below a soft one",
         {"memory.available<50", "memory.available<100", "memory.available=1m", ""},
         {80, 49, 80, 80, 80, 80},
         {0},
         "-/M memory.available/M -/M -/M -/M -/M"},
        {"once something is done, more is reclaimed",
         {"memory.available<100", "", "", "memory.available=50"},
         {120, 90, 120, 149, 150, 120},
         {0},
         "- memory.available/M memory.available/M memory.available/M -/M -/M"},
        {"memory before disks",
         {"nodefs.available<100,memory.available<100", "", "", ""},
         {500, 90, 500, 500, 500, 500},
         {90, 90, 90, 500, 500, 500},
         "nodefs.available/D memory.available/MD nodefs.available/MD -/MD -/D -"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_eviction e = {.met_ms = {0}};
        struct kubelet_thresholds t;
        BUF(text);

        print_message("%s\n", cases[i].what);
        assert_int_equal(kubelet_thresholds_read(&cases[i].texts, &t, &text), 0);
        for (int step = 0; step < STEPS; step++) {
            const struct kubelet_observation observed[KUBELET_SIGNAL_COUNT] = {
                [KUBELET_MEMORY_AVAILABLE] = {cases[i].memory[step], 1000},
                [KUBELET_NODEFS_AVAILABLE] = {cases[i].disk[step], 1000},
            };
            int64_t now_ms = 1000000 + step * 10000;
            const struct kubelet_threshold *met = kubelet_eviction_look(&e, &t, observed, now_ms);
            unsigned pressures = kubelet_eviction_pressures(&e, 25000, now_ms);

            buf_printf(&text, "%s%s%s%s%s%s", step > 0 ? " " : "",
                       met != NULL ? kubelet_signal_name(met->signal) : "-",
                       pressures != 0 ? "/" : "", (pressures & KUBELET_MEMORY_PRESSURE) ? "M" : "",
                       (pressures & KUBELET_DISK_PRESSURE) ? "D" : "",
                       (pressures & KUBELET_PID_PRESSURE) ? "P" : "");
        }
        assert_text(&text, cases[i].steps);
    }
}

/* What cannot be measured is no reason to do anything. */
TEST(unknown_amounts)
{
    const struct kubelet_observation observed[KUBELET_SIGNAL_COUNT] = {{0}};
    struct kubelet_eviction e = {.met_ms = {0}};
    struct kubelet_thresholds t;
    BUF(why);

    assert_int_equal(
        kubelet_thresholds_read(&(struct kubelet_eviction_texts){KUBELET_EVICTION_HARD, "", "", ""},
                                &t, &why),
        0);
    assert_null(kubelet_eviction_look(&e, &t, observed, 1));
    assert_int_equal(kubelet_eviction_pressures(&e, 1000, 1), 0);
}

/* --- who -------------------------------------------------------------------------------------- */

#define ASKS(priority, requests)                                                                   \
    "{'spec':{'priority':" priority                                                                \
    ",'containers':[{'name':'c','resources':{'requests':{" requests                                \
    "}}}],'volumes':[{'name':'v','emptyDir':{}}]}}"

struct mess {
    const char *pod;
    uint64_t memory;  /* MiB; 0: nothing is known of the pod */
    uint64_t written; /* likewise */
    uint64_t logs;
    uint64_t volume;
    uint64_t processes;
};

/* A pod with its usage. */
struct used_pod {
    yyjson_mut_doc *doc;
    struct kubelet_container_usage container;
    struct kubelet_volume_usage volume;
    struct kubelet_pod_usage usage;
};

static struct kubelet_candidate candidate_of(struct used_pod *p, const struct mess *m, size_t at)
{
    *p = (struct used_pod){
        .doc = doc_of(m->pod),
        .container = {.name = "c",
                      .usage.working_bytes = m->memory * MI,
                      .written = {.used_bytes = m->written * MI, .inodes_used = m->written},
                      .logs = {.used_bytes = m->logs * MI, .inodes_used = m->logs}},
        .volume = {.name = "v", .disk = {.used_bytes = m->volume * MI, .inodes_used = m->volume}}};
    p->usage = (struct kubelet_pod_usage){.containers = &p->container,
                                          .n_containers = 1,
                                          .usage.working_bytes = m->memory * MI,
                                          .volumes = &p->volume,
                                          .n_volumes = 1};
    return (struct kubelet_candidate){.pod = yyjson_mut_doc_get_root(p->doc),
                                      .usage = m->memory > 0 ? &p->usage : NULL,
                                      .processes = m->processes,
                                      .at = at};
}

TEST(ranks)
{
    static const struct {
        const char *what;
        enum kubelet_signal signal;
        bool own_disk;
        struct mess pods[PODS];
        const char *order;
    } cases[] = {
        {"who uses more than was requested",
         KUBELET_MEMORY_AVAILABLE,
         false,
         {{.pod = ASKS("0", "'memory':'1Gi'"), .memory = 900},
          {.pod = ASKS("5", "'memory':'10Mi'"), .memory = 11}},
         "10"},
        {"then by priority",
         KUBELET_MEMORY_AVAILABLE,
         false,
         {{.pod = ASKS("5", ""), .memory = 900}, {.pod = ASKS("0", ""), .memory = 1}},
         "10"},
        {"then by how much more",
         KUBELET_MEMORY_AVAILABLE,
         false,
         {{.pod = ASKS("0", "'memory':'100Mi'"), .memory = 200},
          {.pod = ASKS("0", "'memory':'10Mi'"), .memory = 150},
          {.pod = ASKS("0", ""), .memory = 120}},
         "120"},
        {"who is not known goes first",
         KUBELET_MEMORY_AVAILABLE,
         false,
         {{.pod = ASKS("0", ""), .memory = 900}, {.pod = ASKS("9", "")}},
         "10"},
        {"within what they requested",
         KUBELET_MEMORY_AVAILABLE,
         false,
         {{.pod = ASKS("0", "'memory':'100Mi'"), .memory = 20},
          {.pod = ASKS("0", "'memory':'100Mi'"), .memory = 90}},
         "10"},
        {"all that is on the disk",
         KUBELET_NODEFS_AVAILABLE,
         false,
         {{.pod = ASKS("0", ""), .memory = 1, .written = 30},
          {.pod = ASKS("0", ""), .memory = 1, .volume = 20, .logs = 20},
          {.pod = ASKS("0", "'ephemeral-storage':'1Gi'"), .memory = 1, .written = 500}},
         "102"},
        {"what is written to images is on another disk",
         KUBELET_NODEFS_AVAILABLE,
         true,
         {{.pod = ASKS("0", ""), .memory = 1, .written = 90},
          {.pod = ASKS("0", ""), .memory = 1, .volume = 2}},
         "10"},
        {"and the other way round",
         KUBELET_IMAGEFS_AVAILABLE,
         true,
         {{.pod = ASKS("0", ""), .memory = 1, .volume = 90},
          {.pod = ASKS("0", ""), .memory = 1, .written = 2}},
         "10"},
        {"inodes cannot be requested",
         KUBELET_NODEFS_INODES,
         false,
         {{.pod = ASKS("0", "'ephemeral-storage':'1Gi'"), .memory = 1, .volume = 3},
          {.pod = ASKS("0", ""), .memory = 1, .volume = 2}},
         "01"},
        {"processes: priority first",
         KUBELET_PID_AVAILABLE,
         false,
         {{.pod = ASKS("1", ""), .memory = 1, .processes = 900},
          {.pod = ASKS("0", ""), .memory = 1, .processes = 2},
          {.pod = ASKS("0", ""), .memory = 1, .processes = 3}},
         "210"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_candidate candidates[PODS];
        struct used_pod pods[PODS];
        char order[PODS + 1] = "";
        size_t n = 0;

        print_message("%s\n", cases[i].what);
        for (; n < PODS && cases[i].pods[n].pod != NULL; n++) {
            candidates[n] = candidate_of(&pods[n], &cases[i].pods[n], n);
        }
        kubelet_eviction_rank(candidates, n, cases[i].signal, cases[i].own_disk);
        for (size_t j = 0; j < n; j++) {
            order[j] = (char)('0' + candidates[j].at);
            yyjson_mut_doc_free(pods[j].doc);
        }
        assert_string_equal(order, cases[i].order);
    }
}

/* --- why -------------------------------------------------------------------------------------- */

TEST(messages)
{
    static const struct {
        const char *hard;
        struct kubelet_observation observed;
        struct mess pod;
        const char *message;
    } cases[] = {
        {"memory.available<100Mi",
         {50 * MI, 1000 * MI},
         {.pod = ASKS("0", ""), .memory = 64},
         "The node was low on resource: memory. Threshold quantity: 100Mi, available: 50Mi. "
         "Container c was using 64Mi, request is 0, has larger consumption of memory. "},
        {"memory.available<10%",
         {51200 * 1024 + 1024, 1000 * MI},
         {.pod = ASKS("0", "'memory':'100Mi'"), .memory = 64},
         "The node was low on resource: memory. Threshold quantity: 104857601, available: "
         "51201Ki. "},
        {"nodefs.available<1Gi",
         {50 * MI, 2000 * MI},
         {.pod = ASKS("0", "'ephemeral-storage':'1Mi'"), .memory = 1, .written = 2, .logs = 3},
         "The node was low on resource: ephemeral-storage. Threshold quantity: 1Gi, available: "
         "50Mi. Container c was using 5Mi, request is 1Mi, has larger consumption of "
         "ephemeral-storage. "},
        {"nodefs.inodesFree<1k",
         {50, 2000},
         {.pod = ASKS("0", ""), .memory = 1, .written = 2},
         "The node was low on resource: inodes. Threshold quantity: 1k, available: 50. "},
        {"pid.available<1000",
         {900, 32768},
         {.pod = ASKS("0", ""), .memory = 1},
         "The node was low on resource: pids. Threshold quantity: 1k, available: 900. "},
        {"memory.available<100Mi",
         {50 * MI, 1000 * MI},
         {.pod = ASKS("0", "")},
         "The node was low on resource: memory. Threshold quantity: 100Mi, available: 50Mi. "},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_observation observed[KUBELET_SIGNAL_COUNT] = {{0}};
        struct kubelet_candidate candidate;
        struct kubelet_thresholds t;
        struct used_pod pod;
        BUF(text);

        assert_int_equal(
            kubelet_thresholds_read(&(struct kubelet_eviction_texts){cases[i].hard, "", "", ""}, &t,
                                    &text),
            0);
        observed[t.items[0].signal] = cases[i].observed;
        candidate = candidate_of(&pod, &cases[i].pod, 0);
        kubelet_eviction_message(&candidate, &t.items[0], observed, &text);
        assert_text(&text, cases[i].message);
        yyjson_mut_doc_free(pod.doc);
    }
}

/* --- limits of a pod -------------------------------------------------------------------------- */

#define LIMITED(volume, limits)                                                                    \
    "{'spec':{'containers':[{'name':'c','resources':{'limits':{" limits                            \
    "}}}],'volumes':[{'name':'v'," volume "}]}}"

TEST(limits)
{
    static const struct {
        struct mess pod;
        bool own_disk;
        bool has; /* limits at all */
        const char *message;
    } cases[] = {
        {{.pod = LIMITED("'emptyDir':{}", ""), .memory = 1, .volume = 900}, false, false, ""},
        {{.pod = LIMITED("'emptyDir':{'sizeLimit':'10Mi'}", ""), .memory = 1, .volume = 10},
         false,
         true,
         ""},
        {{.pod = LIMITED("'emptyDir':{'sizeLimit':'10Mi'}", ""), .memory = 1, .volume = 11},
         false,
         true,
         "Usage of EmptyDir volume \"v\" exceeds the limit \"10Mi\". "},
        {{.pod = LIMITED("'emptyDir':{'sizeLimit':'0'}", ""), .memory = 1, .volume = 11},
         false,
         false,
         ""},
        {{.pod = LIMITED("'emptyDir':{'medium':'Memory','sizeLimit':'10Mi'}", ""),
          .memory = 1,
          .volume = 1},
         false,
         false,
         ""},
        {{.pod = LIMITED("'emptyDir':{}", "'ephemeral-storage':'10Mi'"),
          .memory = 1,
          .written = 4,
          .logs = 4,
          .volume = 4},
         false,
         true,
         "Pod ephemeral local storage usage exceeds the total limit of containers 10Mi. "},
        {{.pod = LIMITED("'persistentVolumeClaim':{}", "'ephemeral-storage':'10Mi'"),
          .memory = 1,
          .written = 4,
          .logs = 4,
          .volume = 4},
         false,
         true,
         ""},
        /* Two containers may have 20Mi together, but not one of them. */
        {{.pod = "{'spec':{'containers':[{'name':'c','resources':{'limits':{'ephemeral-storage':"
                 "'10Mi'}}},{'name':'d','resources':{'limits':{'ephemeral-storage':'10Mi'}}}]}}",
          .memory = 1,
          .written = 6,
          .logs = 6},
         false,
         true,
         "Container c exceeded its local ephemeral storage limit \"10Mi\". "},
        {{.pod = "{'spec':{'containers':[{'name':'c','resources':{'limits':{'ephemeral-storage':"
                 "'10Mi'}}},{'name':'d','resources':{'limits':{'ephemeral-storage':'10Mi'}}}]}}",
          .memory = 1,
          .written = 6,
          .logs = 6},
         true,
         true,
         ""},
        {{.pod = LIMITED("'emptyDir':{'sizeLimit':'10Mi'}", "")}, false, true, ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct used_pod pod;
        struct kubelet_candidate candidate = candidate_of(&pod, &cases[i].pod, 0);
        BUF(text);

        print_message("%s\n", cases[i].pod.pod);
        assert_int_equal(kubelet_limits_disk(candidate.pod), cases[i].has);
        assert_int_equal(kubelet_exceeds_disk(&candidate, cases[i].own_disk, &text) != NULL,
                         cases[i].message[0] != '\0');
        assert_text(&text, cases[i].message);
        yyjson_mut_doc_free(pod.doc);
    }
}
