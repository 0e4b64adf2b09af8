/* Init containers and sidecars after a restart of the kubelet or of the machine. */
#include "kubelet_world.h"

#define WITH_SIDECAR(policy)                                                                       \
    SPEC("'restartPolicy':'" policy "','containers':[{'name':'a','image':'i'}],'initContainers':"  \
         "[{'name':'s','image':'i','restartPolicy':'Always','startupProbe':{}}]")

/* A new kubelet finds the container in the runtime. */
static void find_running(struct world *w, size_t at, const char *id)
{
    const struct kubelet_seen seen = {.id = id, .state = KUBELET_RUNNING, .started_ms = START};

    kubelet_worker_see_sandbox(w->worker, "sandbox", NULL, 0, true, START);
    kubelet_worker_see(w->worker, at, &seen, START);
}

TEST(a_removed_init_container_has_completed)
{
    static const char *const parts[] = {"'phase':'Running'", "'reason':'Completed'",
                                        "'name':'i','ready':true", NULL};
    struct world w;

    world_begin(&w, SPEC("'initContainers':[" C("i") "],'containers':[" C("a") "]"));
    find_running(&w, 1, "x");
    world_run(&w, 10);
    assert_string_equal(shown(&w.trace), "");
    assert_status(&w, parts);
    world_end(&w);
}

TEST(a_pod_is_pending_until_its_sidecar_has_started_again)
{
    struct world w;

    world_begin(&w, WITH_SIDECAR("Always"));
    for (int boot = 0; boot < 2; boot++) {
        world_run(&w, 10);
        assert_string_equal(kubelet_worker_phase(w.worker), "Pending");
        kubelet_worker_set_ready(w.worker, 0, true, true, w.now_ms);
        world_run(&w, 10);
        assert_string_equal(kubelet_worker_phase(w.worker), "Running");
        world_exit(&w, 0, 255);
        world_exit(&w, 1, 255);
        kubelet_worker_see_sandbox(w.worker, w.worker->sandbox_id, NULL, 0, false, w.now_ms);
    }
    world_end(&w);
}

TEST(a_container_restarts_beside_an_adopted_sidecar)
{
    struct world w;

    world_begin(&w, WITH_SIDECAR("Always"));
    find_running(&w, 0, "x");
    find_running(&w, 1, "y");
    world_exit(&w, 1, 1);
    world_run(&w, 0);
    assert_string_equal(shown(&w.trace), MADE("a"));
    world_end(&w);
}

TEST(a_sidecar_gets_a_second_start_under_never)
{
    struct world w;

    world_begin(&w, WITH_SIDECAR("Never"));
    world_run(&w, 1);
    kubelet_worker_kill(w.worker, 0, "", -1, w.now_ms, &w.effects);
    world_run(&w, 10);
    assert_int_equal(w.worker->containers[0].restarts, 1);
    kubelet_worker_set_ready(w.worker, 0, true, true, w.now_ms);
    world_run(&w, 0);
    assert_string_equal(kubelet_worker_phase(w.worker), "Running");
    world_end(&w);
}

TEST(the_sandbox_is_reported_before_the_pull)
{
    static const char *const parts[] = {"'PodReadyToStartContainers','status':'True'", NULL};
    struct world w;

    world_begin(&w, SPEC("'containers':[" C("a") "]"));
    w.no_image = true;
    w.hanging = 1U << KUBELET_PULL_IMAGE;
    world_run(&w, 10);
    assert_status(&w, parts);
    world_end(&w);
}
