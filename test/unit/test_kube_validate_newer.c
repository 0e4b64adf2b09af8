/* Where Kubernetes 1.32 judges storage, services and nodes otherwise than 1.20, with the reason.
 * Whoever compares verdicts with those of an older server finds the differences explained here;
 * those of versions that an update has to name are in test_kube_rules.c, those of addresses that it
 * leaves out in test_kube_admit_address.c. */

#include "kube_refused.h"

#define DRIVER "storage.k8s.io/v1/csidrivers"
#define SERVICE(port)                                                                              \
    "{'spec':{'type':'LoadBalancer','externalTrafficPolicy':'Local','healthCheckNodePort':" port   \
    ",'ports':[{'port':80}]}}"

struct rule {
    const char *why;
    struct sample sample;
};

static const struct rule rules[] = {
    {"Nothing listens on such a port: it was seen only when one was allocated.",
     {"v1/services", SERVICE("70000"), NULL,
      "spec.healthCheckNodePort: Invalid value: 70000: must be between 1 and 65535, inclusive"}},
    {"A node has one range of pods for each family of addresses.",
     {"v1/nodes", "{'spec':{'podCIDRs':['10.0.0.0/24','10.0.0.0/24']}}", NULL,
      "[spec.podCIDRs: Invalid value: []string{\"10.0.0.0/24\", \"10.0.0.0/24\"}: may specify no "
      "more than one CIDR for each IP family, spec.podCIDRs[1]: Duplicate value: "
      "\"10.0.0.0/24\"]"}},
    {"How a driver learns of pods and treats groups may change, since it can be told at any time.",
     {DRIVER, "{'metadata':{'name':'a.b'},'spec':{'podInfoOnMount':true,'fsGroupPolicy':'File'}}",
      "{'metadata':{'name':'a.b'},'spec':{'podInfoOnMount':false,'fsGroupPolicy':'None'}}", ""}},
};

TEST(test_changed_rules)
{
    size_t n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (!check(&rules[i].sample)) {
            print_error("%s\n", rules[i].why);
            n_wrong++;
        }
    }
    assert_int_equal(n_wrong, 0);
}
