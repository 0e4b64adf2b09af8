/* What controllers do at the latest emulated version, and bugs that Kubernetes has fixed by then.
 */
#include "test_base.h"

#include "controller_script.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/migration/migrator.h"
#include "kube_world.h"

static void run(const char *file, const char *name, struct controller controller)
{
    const struct kube_gates gates = {.minor = KUBE_MINOR_LATEST};
    const struct script_controller controllers[] = {{name, &controller}, {NULL, NULL}};
    struct controllers_config config = *controllers_config_default();

    config.gates = &gates;
    controller.config = &config;
    assert_true(script_run(file, controllers) > 0);
}

TEST(autoscalers_latest)
{
    run(CONTROLLER_SCRIPTS "/autoscalers_latest.txt", "autoscaler", controller_autoscaler);
}

TEST(a_conflict_on_the_scale_is_retried_without_a_warning)
{
    static const struct controller *const controllers[] = {&controller_autoscaler, NULL};
    struct kube_world *w = world_new();

    world_put(w, "{'apiVersion':'apps/v1','kind':'Deployment',"
                 "'metadata':{'namespace':'a','name':'web'},'spec':{'replicas':5}}");
    world_put(w, "{'apiVersion':'autoscaling/v2','kind':'HorizontalPodAutoscaler',"
                 "'metadata':{'namespace':'a','name':'h'},'spec':{'maxReplicas':2,"
                 "'scaleTargetRef':{'apiVersion':'apps/v1','kind':'Deployment','name':'web'}}}");
    w->trouble = "PUT */scale *";
    w->trouble_code = 409;
    world_control(w, controllers);
    world_advance(w, 1000);
    assert_true(w->n_troubled > 1);
    assert_int_equal(world_count(w, "events"), 0);
    w->trouble = NULL;
    world_advance(w, 5000);
    assert_int_equal(world_count(w, "events"), 1);
    world_free(w);
}

TEST(migrations)
{
    run(CONTROLLER_SCRIPTS "/migrations.txt", "migrator", controller_migrator);
}

TEST(node_leases)
{
    run(CONTROLLER_SCRIPTS "/node_leases.txt", "node-lifecycle", controller_node_lifecycle);
}
