/* The conformance tests of the extension for network addresses, which Kubernetes has, too. */
#include "cel_conformance.h"
#include "kube/object/cel/environment.h"

TEST(conformance)
{
    static const char *const files[] = {"network_ext", NULL};
    static const char *const mapped = "Kubernetes refuses IPv4 addresses within IPv6 in any form";
    const char *const differing[] = {
        "ip('::ffff:c0a8:1') == ip('192.168.0.1')",
        mapped,
        "ip('::ffff:c0a8:1') == ip('192.168.10.1')",
        mapped,
        NULL,
    };
    struct cel_env *env = kube_cel_env_new();

    assert_non_null(env);
    conformance_run(env, files, differing);
    cel_env_free(env);
}

int main(void)
{
    if (conformance_is_missing()) {
        return CONFORMANCE_SKIPPED;
    }
    return tests_run(NULL, NULL);
}
