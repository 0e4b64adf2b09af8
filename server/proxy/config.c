#include "config.h"

#include <string.h>

/* What iptables and nftables have a section each for; the mode's own counts. */
struct rules {
    bool masquerade_all;
    unsigned masquerade_bit;
    uint32_t sync_ms;
    uint32_t min_sync_ms;
};

static void config_choose(struct proxy_config *config, const struct rules *rules)
{
    config->masquerade_all = rules->masquerade_all;
    config->masquerade_bit = rules->masquerade_bit;
    config->sync_ms = rules->sync_ms != 0 ? rules->sync_ms : config->sync_ms;
    config->min_sync_ms = rules->min_sync_ms;
}

int proxy_config_read(const char *path, struct proxy_config *config, struct kvs_error *error)
{
    static const char kind[] = "KubeProxyConfiguration of kubeproxy.config.k8s.io/v1alpha1";
    struct rules iptables = {config->masquerade_all, config->masquerade_bit, config->sync_ms,
                             config->min_sync_ms};
    struct rules nftables = iptables;
    uint32_t ipvs_sync_ms = 0;
    const struct config_field client[] = {{"kubeconfig", CONFIG_TEXT, .target = config->kubeconfig},
                                          {"acceptContentTypes", CONFIG_TEXT, .target = NULL},
                                          {"contentType", CONFIG_TEXT, .usual = "application/json"},
                                          {"qps", CONFIG_NUMBER, .target = NULL},
                                          {"burst", CONFIG_NUMBER, .target = NULL},
                                          {0}};
    struct proxy_conntrack *c = &config->conntrack;
    const struct config_field conntrack[] = {
        {"maxPerCore", CONFIG_COUNT, .target = &c->max_per_core},
        {"min", CONFIG_COUNT, .target = &c->min},
        {"tcpBeLiberal", CONFIG_BOOL, .target = &c->tcp_be_liberal},
        {"tcpCloseWaitTimeout", CONFIG_DURATION, .target = &c->tcp_close_wait_ms},
        {"tcpEstablishedTimeout", CONFIG_DURATION, .target = &c->tcp_established_ms},
        {"udpStreamTimeout", CONFIG_DURATION, .target = &c->udp_stream_ms},
        {"udpTimeout", CONFIG_DURATION, .target = &c->udp_ms},
        {0}};
    const struct config_field detection[] = {
        {"bridgeInterface", CONFIG_TEXT, .target = config->bridge},
        {"interfaceNamePrefix", CONFIG_TEXT, .target = config->prefix},
        {0}};
    const struct config_field of_iptables[] = {
        {"localhostNodePorts", CONFIG_BOOL, .target = &config->localhost_node_ports},
        {"masqueradeAll", CONFIG_BOOL, .target = &iptables.masquerade_all},
        {"masqueradeBit", CONFIG_BIT, .target = &iptables.masquerade_bit},
        {"minSyncPeriod", CONFIG_DURATION, .target = &iptables.min_sync_ms},
        {"syncPeriod", CONFIG_DURATION, .target = &iptables.sync_ms},
        {0}};
    const struct config_field of_nftables[] = {
        {"masqueradeAll", CONFIG_BOOL, .target = &nftables.masquerade_all},
        {"masqueradeBit", CONFIG_BIT, .target = &nftables.masquerade_bit},
        {"minSyncPeriod", CONFIG_DURATION, .target = &nftables.min_sync_ms},
        {"syncPeriod", CONFIG_DURATION, .target = &nftables.sync_ms},
        {0}};
    const struct config_field ipvs[] = {
        {"excludeCIDRs", CONFIG_TEXTS, .target = config->excluded},
        {"minSyncPeriod", CONFIG_DURATION, .target = &config->ipvs_min_sync_ms},
        {"scheduler", CONFIG_TEXT, .target = config->scheduler},
        {"strictARP", CONFIG_BOOL, .target = &config->ipvs.strict_arp},
        {"syncPeriod", CONFIG_DURATION, .target = &ipvs_sync_ms},
        {"tcpFinTimeout", CONFIG_DURATION, .target = &config->ipvs.tcp_fin_ms},
        {"tcpTimeout", CONFIG_DURATION, .target = &config->ipvs.tcp_ms},
        {"udpTimeout", CONFIG_DURATION, .target = &config->ipvs.udp_ms},
        {0}};
    const struct config_field fields[] = {
        {"apiVersion", CONFIG_TEXT, .only = "kubeproxy.config.k8s.io/v1alpha1"},
        {"kind", CONFIG_TEXT, .only = "KubeProxyConfiguration"},
        {"bindAddress", CONFIG_TEXT, .usual = "0.0.0.0"},
        {"bindAddressHardFail", CONFIG_BOOL, .target = &config->must_bind},
        {"clientConnection", CONFIG_OBJECT, .fields = client},
        {"clusterCIDR", CONFIG_TEXT, .target = config->pods},
        {"configSyncPeriod", CONFIG_DURATION, .target = NULL},
        {"conntrack", CONFIG_OBJECT, .fields = conntrack},
        {"detectLocal", CONFIG_OBJECT, .fields = detection},
        {"detectLocalMode", CONFIG_TEXT, .target = config->detect},
        {"enableProfiling", CONFIG_BOOL, .target = NULL},
        {"featureGates", CONFIG_ANY, .target = NULL},
        {"healthzBindAddress", CONFIG_TEXT, .target = config->health_address},
        {"hostnameOverride", CONFIG_TEXT, .target = config->node},
        {"iptables", CONFIG_OBJECT, .fields = of_iptables},
        {"ipvs", CONFIG_OBJECT, .fields = ipvs},
        {"logging", CONFIG_ANY, .target = NULL},
        {"metricsBindAddress", CONFIG_TEXT, .target = config->metrics_address},
        {"mode", CONFIG_TEXT, .target = config->mode},
        {"nftables", CONFIG_OBJECT, .fields = of_nftables},
        {"nodePortAddresses", CONFIG_TEXTS, .target = config->node_ports},
        {"oomScoreAdj", CONFIG_INTEGER, .target = &config->oom_score},
        {"portRange", CONFIG_TEXT, .target = config->port_range},
        {"showHiddenMetricsForVersion", CONFIG_TEXT, .target = NULL},
        {"udpIdleTimeout", CONFIG_DURATION, .target = &config->udp_idle_ms},
        {"windowsRunAsService", CONFIG_BOOL, .target = NULL},
        {"winkernel", CONFIG_ANY, .target = NULL},
        {0}};
    int err = config_file_read("--config", path, kind, fields, error);

    if (err == 0) {
        config->ipvs_sync_ms = ipvs_sync_ms != 0 ? ipvs_sync_ms : config->ipvs_sync_ms;
        config_choose(config, strcmp(config->mode, "nftables") == 0 ? &nftables : &iptables);
    }
    return err;
}
