/* The controllers of workloads, case by case: controllers/ has the scripts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "controller_script.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"

/* These scripts leave out terminatingReplicas, which test/sidebyside covers. */
static const struct kube_gates oldest = {.minor = KUBE_MINOR_OLDEST};
static const struct controllers_config as_oldest = {.gates = &oldest};

static const struct controller *emulating(struct controller *copy, const struct controller *c)
{
    *copy = *c;
    copy->config = &as_oldest;
    return copy;
}

static void run(const char *name, size_t n_min)
{
    struct controller copies[2];
    const struct script_controller controllers[] = {
        {"cronjob", &controller_cronjob},
        {"daemonset", &controller_daemonset},
        {"deployment", emulating(&copies[0], &controller_deployment)},
        {"job", &controller_job},
        {"replicaset", emulating(&copies[1], &controller_replicaset)},
        {"replicationcontroller", &controller_replicationcontroller},
        {"statefulset", &controller_statefulset},
        {"ttl-after-finished", &controller_ttl_after_finished},
        {NULL, NULL},
    };
    char file[1024];

    (void)snprintf(file, sizeof file, "%s/%s.txt", CONTROLLER_SCRIPTS, name);
    assert_true(script_run(file, controllers) >= n_min);
}

static void replicasets(void **state)
{
    (void)state;
    run("replicasets", 20);
}

static void deployments(void **state)
{
    (void)state;
    run("deployments", 20);
}

static void jobs(void **state)
{
    (void)state;
    run("jobs", 28);
}

static void cronjobs(void **state)
{
    (void)state;
    run("cronjobs", 20);
}

static void daemonsets(void **state)
{
    (void)state;
    run("daemonsets", 15);
}

static void statefulsets(void **state)
{
    (void)state;
    run("statefulsets", 14);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replicasets), cmocka_unit_test(deployments),
        cmocka_unit_test(jobs),        cmocka_unit_test(cronjobs),
        cmocka_unit_test(daemonsets),  cmocka_unit_test(statefulsets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
