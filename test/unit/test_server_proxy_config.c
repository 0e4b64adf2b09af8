/* The file of kube-proxy --config: what kubeadm writes, and what is wrong with others. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "proxy/config.h"
#include "test_base.h"

#define HEAD "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n"

static int read_text(const char *text, struct proxy_config *c, struct kvs_error *error)
{
    char path[] = "/tmp/keelson-config-XXXXXX";
    int fd = mkstemp(path);
    int err;

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    (void)close(fd);
    *error = (struct kvs_error){0};
    err = proxy_config_read(path, c, error);
    (void)unlink(path);
    return err;
}

/* The shape of the ConfigMap kube-proxy: most fields are there, and ask for their default. */
TEST(kubeadm)
{
    static const char text[] = HEAD
        "bindAddress: 0.0.0.0\nbindAddressHardFail: false\n"
        "clientConnection:\n  acceptContentTypes: \"\"\n  burst: 0\n  contentType: \"\"\n"
        "  kubeconfig: /var/lib/kube-proxy/kubeconfig.conf\n  qps: 0\n"
        "clusterCIDR: 10.244.0.0/16\nconfigSyncPeriod: 0s\n"
        "conntrack:\n  maxPerCore: null\n  min: null\n  tcpCloseWaitTimeout: null\n"
        "detectLocal:\n  bridgeInterface: \"\"\ndetectLocalMode: \"\"\nenableProfiling: false\n"
        "healthzBindAddress: \"\"\nhostnameOverride: \"\"\n"
        "iptables:\n  localhostNodePorts: null\n  masqueradeAll: false\n  masqueradeBit: null\n"
        "  minSyncPeriod: 0s\n  syncPeriod: 0s\n"
        "ipvs:\n  excludeCIDRs: null\n  strictARP: false\n"
        "logging:\n  verbosity: 0\nmetricsBindAddress: \"\"\nmode: \"\"\n"
        "nftables:\n  masqueradeAll: false\n  masqueradeBit: null\n  syncPeriod: 0s\n"
        "nodePortAddresses: null\noomScoreAdj: null\nportRange: \"\"\n"
        "showHiddenMetricsForVersion: \"\"\nwinkernel:\n  enableDSR: false\n";
    struct proxy_config c = {.sync_ms = 30000, .masquerade_bit = 14};
    struct kvs_error error;

    assert_int_equal(read_text(text, &c, &error), 0);
    assert_string_equal(c.kubeconfig, "/var/lib/kube-proxy/kubeconfig.conf");
    assert_string_equal(c.pods, "10.244.0.0/16");
    assert_string_equal(c.mode, "");
    assert_int_equal(c.sync_ms, 30000);
    assert_int_equal(c.masquerade_bit, 14);
}

TEST(of_mode)
{
    static const char rules[] = "iptables: {syncPeriod: 5s, masqueradeBit: 3}\n"
                                "nftables: {syncPeriod: 1m, masqueradeAll: true}\n"
                                "nodePortAddresses: [10.0.0.0/8, 'fd00::/8']\n";
    struct proxy_config c = {.sync_ms = 30000, .masquerade_bit = 14};
    struct kvs_error error;
    char text[1024];

    (void)snprintf(text, sizeof text, HEAD "%s", rules);
    assert_int_equal(read_text(text, &c, &error), 0);
    assert_int_equal(c.sync_ms, 5000);
    assert_int_equal(c.masquerade_bit, 3);
    assert_false(c.masquerade_all);
    assert_string_equal(c.node_ports, "10.0.0.0/8,fd00::/8");
    c = (struct proxy_config){.sync_ms = 30000, .masquerade_bit = 14};
    (void)snprintf(text, sizeof text, HEAD "mode: nftables\n%s", rules);
    assert_int_equal(read_text(text, &c, &error), 0);
    assert_int_equal(c.sync_ms, 60000);
    assert_int_equal(c.masquerade_bit, 14);
    assert_true(c.masquerade_all);
}

/* What is not said stays; 0 is said. */
TEST(of_pods_and_connections)
{
    struct proxy_config c = {.conntrack = {.max_per_core = 32768, .min = 131072, .udp_ms = 7}};
    struct kvs_error error;

    assert_int_equal(read_text(HEAD
                               "detectLocalMode: BridgeInterface\n"
                               "detectLocal: {bridgeInterface: cni0, interfaceNamePrefix: \"\"}\n"
                               "conntrack: {maxPerCore: 0, min: null, tcpEstablishedTimeout: 2h, "
                               "tcpBeLiberal: true}\n",
                               &c, &error),
                     0);
    assert_string_equal(c.detect, "BridgeInterface");
    assert_string_equal(c.bridge, "cni0");
    assert_int_equal(c.conntrack.max_per_core, 0);
    assert_int_equal(c.conntrack.min, 131072);
    assert_int_equal(c.conntrack.tcp_established_ms, 7200000);
    assert_int_equal(c.conntrack.udp_ms, 7);
    assert_true(c.conntrack.tcp_be_liberal);
}

TEST(refusals)
{
    static const char *const cases[][2] = {
        {"clusterCidr: 10.0.0.0/8", "did you mean \"clusterCIDR\"?"},
        {"iptables: {masqueradeBit: 32}",
         "iptables.masqueradeBit must be an integer between 0 and 31"},
        {"nodePortAddresses: 10.0.0.0/8", "nodePortAddresses must be a list"},
        {"nodePortAddresses: [1]", "nodePortAddresses must be a list of strings"},
        {"conntrack: {min: -1}", "conntrack.min must be an integer of at least 0"},
        {"conntrack: {maxPerCore: \"1\"}", "conntrack.maxPerCore must be an integer of at least 0"},
        {"detectLocal: {bridge: cni0}", "did you mean \"bridgeInterface\"?"},
    };
    struct proxy_config c = {0};
    struct kvs_error error;
    char text[256];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)snprintf(text, sizeof text, HEAD "%s\n", cases[i][0]);
        assert_int_equal(read_text(text, &c, &error), KVS_E_INVALID);
        print_message("%s\n", error.msg);
        assert_non_null(strstr(error.msg, cases[i][1]));
    }
}
