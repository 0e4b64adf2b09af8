/* Cases from Kubernetes' bug fixes, which test/kube/fixes.txt lists. */
#include "controller_script.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/nodes/resource_claim.h"
#include "test_base.h"

TEST(fixes)
{
    const struct script_controller controllers[] = {
        {"certificate-cleaner", &controller_certificate_cleaner},
        {"cronjob", &controller_cronjob},
        {"endpoint-slices", &controller_endpoint_slice},
        {"job", &controller_job},
        {"resource-claim", &controller_resource_claim},
        {"autoscaler", &controller_autoscaler},
        {"statefulset", &controller_statefulset},
        {NULL, NULL},
    };

    assert_true(script_run(CONTROLLER_SCRIPTS "/fixes.txt", controllers) >= 5);
}
