/* The kubelet admits, sizes, probes, runs and stops valid pods with extreme values (extremes.h). */
#include "kubelet_world.h"

#include "extremes.h"
#include "json_doc.h"
#include "kube/node/kubelet/resources/eviction.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/worker/probe.h"
#include "kube/object/json/edit.h"

/* A scene has a node, the pod under test, and its neighbours. */
enum { NODE, POD, OTHERS, OBJECTS_MAX = 8 };

static void admit(yyjson_mut_val *const *objects, size_t n, struct arena *arena)
{
    struct kube_amounts allocatable = kube_amounts_make(arena);
    const struct kubelet_place place = {.name = "n1",
                                        .node = objects[NODE],
                                        .allocatable = &allocatable,
                                        .pods = objects + OTHERS,
                                        .n_pods = n - OTHERS,
                                        .sysctls = ""};
    struct kubelet_verdict verdict;

    assert_int_equal(kubelet_admit(&place, objects[POD], arena, &verdict), 0);
    (void)kubelet_admit_resize(&place, objects[OTHERS], objects[POD], arena);
}

static void size(yyjson_mut_val *const *pods, size_t n, struct arena *arena)
{
    static const struct kubelet_machine machine = {
        .memory_bytes = INT64_C(8) << 30,
        .swap_bytes = INT64_C(1) << 30,
        .page_sizes = {INT64_C(2) << 20},
        .n_page_sizes = 1,
        .memory_policy = {
            .is_applied = true, .protects = true, .throttling = 0.9, .page_bytes = 4096}};
    static const struct kubelet_pod_usage usage = {.usage.working_bytes = 1 << 20};
    struct kubelet_candidate candidates[OBJECTS_MAX];

    for (size_t i = 0; i < n; i++) {
        JSON_EACH(container, kube_json_get(kube_json_get(pods[i], "spec"), "containers")) {
            struct kubelet_resources r = kubelet_container_resources(&machine, pods[i], container);

            assert_true(r.memory_bytes >= 0 && r.cpu_quota_us >= 0 && r.page_bytes[0] >= 0);
            assert_true(kubelet_container_swap(&machine, pods[i], container) >= 0);
        }
        assert_true(kubelet_pod_resources(&machine, pods[i], arena).memory_bytes >= 0);
        candidates[i] = (struct kubelet_candidate){.pod = pods[i], .usage = &usage};
    }
    (void)kubelet_class_resources(&machine, KUBELET_BURSTABLE, pods, n, arena);
    kubelet_eviction_rank(candidates, n, KUBELET_MEMORY_AVAILABLE, false);
}

static void probe(yyjson_mut_val *container)
{
    struct kubelet_probes probes;
    struct kubelet_probe_try tried;

    kubelet_probes_init(&probes, container);
    kubelet_probes_start(&probes, START, START);
    for (unsigned i = 0; i < 8 && kubelet_probes_next_ms(&probes) != KUBELET_PROBE_NEVER; i++) {
        int64_t now_ms = kubelet_probes_next_ms(&probes);

        assert_true(now_ms >= START && kubelet_probes_take(&probes, now_ms, &tried));
        (void)kubelet_probes_answer(&probes, tried,
                                    i % 3 == 1 ? KUBELET_PROBE_OK : KUBELET_PROBE_FAILED, now_ms);
    }
}

static void run(yyjson_mut_val *pod)
{
    DOC(doc) = kube_json_new(kube_json_heap());
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *written;
    struct world w;
    BUF(text);

    assert_int_equal(kube_json_write(&text, pod), 0);
    world_begin(&w, shown(&text));
    w.plans[w.worker->n_containers - 1] = (struct plan){.runs_s = 5, .exit_code = 1};
    world_run(&w, 30);
    kubelet_worker_delete(w.worker, w.worker->grace_s);
    world_run(&w, 60);
    /* The runtime gets it, and counts its nanoseconds in 64 bits. */
    assert_in_range(w.worker->grace_s, 0, INT64_MAX / 1000000000);
    buf_clear(&text);
    kubelet_worker_write_status(w.worker, "u", "r", "10.0.0.1", &text);
    written = edit_json(&e, buf_view(&text));
    edit_text(&e, written, "apiVersion", view_str("v1"));
    edit_text(&e, written, "kind", view_str("Pod"));
    assert_false(e.failed);
    extremes_assert_readable(written);
    world_end(&w);
}

static void decide(void *ctx, const struct extreme_object *objects, size_t n)
{
    yyjson_mut_val *all[OBJECTS_MAX] = {0};
    ARENA(arena);

    (void)ctx;
    assert_in_range(n, OTHERS + 1, OBJECTS_MAX);
    for (size_t i = 0; i < n; i++) {
        all[i] = objects[i].json;
    }
    admit(all, n, &arena);
    size(all + POD, n - POD, &arena);
    if (objects[POD].is_new) {
        probe(
            yyjson_mut_arr_get_first(kube_json_get(kube_json_get(all[POD], "spec"), "containers")));
        run(all[POD]);
    }
}

TEST(no_pod_overflows)
{
    DOC(doc) = extremes_read("kubelet");

    JSON_EACH(scene, kube_json_get(yyjson_mut_doc_get_root(doc), "scenes")) {
        assert_true(extremes_run(doc, scene, decide, NULL) > 100);
    }
}
