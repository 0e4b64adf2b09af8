/* The controllers of the cluster itself, case by case: controllers/ has the scripts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/view.h"
#include "controller_script.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"

#define CONFIG                                                                                     \
    .node_cidr_mask_size = 24, .node_monitor_grace_ms = 40000, .node_startup_grace_ms = 60000,     \
    .node_eviction_rate = 0.1, .secondary_node_eviction_rate = 0.01,                               \
    .large_cluster_size_threshold = 50, .unhealthy_zone_threshold = 0.55

static const struct controllers_config with_ca = {.root_ca = VIEW_LITERAL("CERTIFICATE"), CONFIG};
static const struct controllers_config with_range = {.cluster_cidr = "10.244.0.0/16", CONFIG};
static const struct controllers_config with_two_families = {
    .cluster_cidr = "10.244.0.0/16,fd00:10:244::/56", .node_cidr_mask_size_ipv6 = 64, CONFIG};
static const struct controllers_config with_two_ranges = {.cluster_cidr = "10.244.0.0/23", CONFIG};
static const struct controllers_config with_large_zones = {.node_monitor_grace_ms = 40000,
                                                           .node_startup_grace_ms = 60000,
                                                           .node_eviction_rate = 0.1,
                                                           .secondary_node_eviction_rate = 0.01,
                                                           .large_cluster_size_threshold = 3,
                                                           .unhealthy_zone_threshold = 0.55};
static const struct controllers_config with_two_ended = {.terminated_pod_gc_threshold = 2, CONFIG};

/* Signs what is there; a request that says "no" is refused, one that says "later" fails. */
static int sign(void *ctx,
                const struct controllers_signing *request,
                struct buf *to_cert,
                struct kvs_error *error)
{
    (void)ctx;
    if (view_equal_str(request->pem, "later")) {
        (void)snprintf(error->msg, sizeof error->msg, "no CA");
        return KVS_E_TLS;
    }
    if (view_equal_str(request->pem, "no")) {
        (void)snprintf(error->msg, sizeof error->msg, "not this one");
        return KVS_E_INVALID;
    }
    buf_printf(to_cert, "%zu usages, %d s", request->n_usages, (int)request->seconds);
    return 0;
}

static const struct controllers_config with_signer = {.sign = sign, .signing_s = 3600, CONFIG};

/* A request is a node's if it holds nothing but the user's name. */
static int node_request(const struct controllers_signing *request, struct buf *to_user)
{
    if (!view_equal_str(request->signer, "kubernetes.io/kube-apiserver-client-kubelet")) {
        return KVS_E_INVALID;
    }
    buf_append(to_user, request->pem.data, request->pem.len);
    return 0;
}

static const struct controllers_config with_approver = {.node_request = node_request, CONFIG};

/* The scripts of Endpoints leave out the label managed-by, which test/sidebyside covers. */
static const struct kube_gates oldest = {.minor = KUBE_MINOR_OLDEST};
static const struct controllers_config as_oldest = {.gates = &oldest};

/* A controller with a configuration of its own. */
static const struct controller *configured(struct controller *copy,
                                           const struct controller *from,
                                           const struct controllers_config *c)
{
    *copy = *from;
    copy->config = c;
    return copy;
}

static void run(const char *name, size_t n_min)
{
    struct controller copies[9];
    const struct script_controller controllers[] = {
        {"bootstrap-cleaner", &controller_bootstrap_cleaner},
        {"bootstrap-signer", &controller_bootstrap_signer},
        {"certificate", configured(&copies[5], &controller_certificate, &with_signer)},
        {"certificate-none", &controller_certificate},
        {"certificate-approver",
         configured(&copies[6], &controller_certificate_approver, &with_approver)},
        {"attacher", &controller_attacher},
        {"certificate-cleaner", &controller_certificate_cleaner},
        {"cluster-role", &controller_cluster_role},
        {"claim-protection", &controller_claim_protection},
        {"disruption", &controller_disruption},
        {"endpoint-mirror", &controller_endpoint_mirror},
        {"endpoint-slices", &controller_endpoint_slice},
        {"endpoints", configured(&copies[8], &controller_endpoints, &as_oldest)},
        {"garbage", &controller_garbage},
        {"namespace", &controller_namespace},
        {"node-ipam", configured(&copies[0], &controller_node_ipam, &with_range)},
        {"node-ipam-both", configured(&copies[7], &controller_node_ipam, &with_two_families)},
        {"node-ipam-none", &controller_node_ipam},
        {"node-ipam-small", configured(&copies[1], &controller_node_ipam, &with_two_ranges)},
        {"node-lifecycle", &controller_node_lifecycle},
        {"node-lifecycle-large",
         configured(&copies[4], &controller_node_lifecycle, &with_large_zones)},
        {"node-ttl", &controller_node_ttl},
        {"pod-gc", &controller_pod_gc},
        {"pod-gc-two", configured(&copies[2], &controller_pod_gc, &with_two_ended)},
        {"quota", &controller_quota},
        {"root-ca", configured(&copies[3], &controller_root_ca, &with_ca)},
        {"service-account", &controller_service_account},
        {"token", &controller_token},
        {"token-cleaner", &controller_token_cleaner},
        {"taint-eviction", &controller_taint_eviction},
        {"ephemeral", &controller_ephemeral_volume},
        {"volume-binder", &controller_volume_binder},
        {"volume-expander", &controller_volume_expander},
        {"volume-protection", &controller_volume_protection},
        {NULL, NULL},
    };
    char file[1024];

    (void)snprintf(file, sizeof file, "%s/%s.txt", CONTROLLER_SCRIPTS, name);
    assert_in_range(script_run(file, controllers), n_min, SIZE_MAX);
}

static void test_endpoints(void **state)
{
    (void)state;
    run("endpoints", 20);
}

static void test_endpoint_slices(void **state)
{
    (void)state;
    run("endpoint_slices", 22);
}

static void test_namespaces(void **state)
{
    (void)state;
    run("namespaces", 18);
}

static void test_garbage(void **state)
{
    (void)state;
    run("garbage", 20);
}

static void test_nodes(void **state)
{
    (void)state;
    run("nodes", 31);
}

static void test_others(void **state)
{
    (void)state;
    run("others", 20);
}

static void test_certificates(void **state)
{
    (void)state;
    run("certificates", 14);
}

static void test_bootstrap(void **state)
{
    (void)state;
    run("bootstrap", 14);
}

static void test_attachments(void **state)
{
    (void)state;
    run("attachments", 11);
}

static void test_volumes(void **state)
{
    (void)state;
    run("volumes", 55);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_endpoints),    cmocka_unit_test(test_endpoint_slices),
        cmocka_unit_test(test_namespaces),   cmocka_unit_test(test_garbage),
        cmocka_unit_test(test_nodes),        cmocka_unit_test(test_others),
        cmocka_unit_test(test_certificates), cmocka_unit_test(test_bootstrap),
        cmocka_unit_test(test_attachments),  cmocka_unit_test(test_volumes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
