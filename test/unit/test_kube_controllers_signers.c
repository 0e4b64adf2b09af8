/* The controllers of trust bundles and pod certificates, by example. */
#include "test_base.h"

#include "controller_script.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/identity/signers.h"

TEST(scripts)
{
    struct kube_gates gates = {0};
    const struct controllers_config configs[] = {{.root_ca = view_str("CA"), .gates = &gates},
                                                 {.root_ca = view_str("CA")}};
    struct controller copies[] = {controller_serving_bundle, controller_serving_bundle};
    const struct script_controller controllers[] = {
        {"publisher", &copies[0]},
        {"publisher-default", &copies[1]},
        {"cleaner", &controller_pod_certificate_cleaner},
        {NULL, NULL},
    };
    struct kvs_error error;

    assert_int_equal(kube_gates_parse("1.37", NULL, &gates, &error), 0);
    copies[0].config = &configs[0];
    copies[1].config = &configs[1];
    assert_int_equal(script_run(CONTROLLER_SCRIPTS "/signers.txt", controllers), 4);
}
