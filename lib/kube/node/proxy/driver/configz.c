#include "kube/node/proxy/driver/configz.h"

#include <stdio.h>

#include "kube/object/json/edit.h"
#include "kube/object/text/duration.h"

static struct kvs_view text_of(const char *text)
{
    return view_str(text == NULL ? "" : text);
}

static void put_duration(struct kube_edit *e, yyjson_mut_val *object, const char *name, uint32_t ms)
{
    char text[KUBE_DURATION_TEXT_MAX];

    (void)kube_duration_print((int64_t)ms * 1000000, text);
    edit_text(e, object, name, view_str(text));
}

/* "10.244.0.0/16,fd00::/48" */
static void put_pods(struct kube_edit *e, yyjson_mut_val *root, const struct proxy_settings *s)
{
    char range[KUBE_IP_TEXT_MAX];
    BUF(all);

    for (int six = 0; six < 2; six++) {
        if (s->pods.has[six]) {
            (void)kube_ip_range_print(&s->pods.of[six], range);
            buf_printf(&all, "%s%s", all.len > 0 ? "," : "", range);
        }
    }
    edit_text(e, root, "clusterCIDR", buf_view(&all));
}

static void
put_detection(struct kube_edit *e, yyjson_mut_val *root, const struct proxy_process_options *o)
{
    struct kvs_view name = view_str(o->settings->pod_interface);
    bool is_prefix = name.len > 0 && ((const char *)name.data)[name.len - 1] == '*';
    yyjson_mut_val *detect = edit_object(e, root, "detectLocal");

    edit_text(e, root, "detectLocalMode",
              view_str(o->has_pods_of_node ? "NodeCIDR"
                       : name.len == 0     ? "ClusterCIDR"
                       : is_prefix         ? "InterfaceNamePrefix"
                                           : "BridgeInterface"));
    edit_text(e, detect, "bridgeInterface", is_prefix ? view_str("") : name);
    edit_text(e, detect, "interfaceNamePrefix",
              is_prefix ? view_make(name.data, name.len - 1) : view_str(""));
}

/* The iptables and nftables modes share these settings. */
static void put_rules(struct kube_edit *e,
                      yyjson_mut_val *root,
                      const char *mode,
                      const struct proxy_process_options *o)
{
    yyjson_mut_val *rules = edit_object(e, root, mode);
    int bit = 0;

    while (o->settings->masquerade_mark >> bit > 1) {
        bit++;
    }
    edit_bool(e, rules, "masqueradeAll", o->settings->masquerade_all);
    edit_int(e, rules, "masqueradeBit", bit);
    put_duration(e, rules, "minSyncPeriod", o->min_sync_ms);
    put_duration(e, rules, "syncPeriod", o->sync_ms);
}

static void
put_conntrack(struct kube_edit *e, yyjson_mut_val *root, const struct proxy_conntrack *c)
{
    yyjson_mut_val *conntrack = edit_object(e, root, "conntrack");

    edit_int(e, conntrack, "maxPerCore", c->max_per_core);
    edit_int(e, conntrack, "min", c->min);
    edit_bool(e, conntrack, "tcpBeLiberal", c->tcp_be_liberal);
    put_duration(e, conntrack, "tcpCloseWaitTimeout", c->tcp_close_wait_ms);
    put_duration(e, conntrack, "tcpEstablishedTimeout", c->tcp_established_ms);
    put_duration(e, conntrack, "udpStreamTimeout", c->udp_stream_ms);
    put_duration(e, conntrack, "udpTimeout", c->udp_ms);
}

static void put_ranges(struct kube_edit *e,
                       yyjson_mut_val *object,
                       const char *name,
                       const struct kube_ip_range *ranges,
                       size_t n)
{
    yyjson_mut_val *list = edit_list(e, object, name);
    char range[KUBE_IP_TEXT_MAX];

    for (size_t i = 0; i < n; i++) {
        (void)kube_ip_range_print(&ranges[i], range);
        edit_push(e, list, yyjson_mut_strcpy(e->doc, range));
    }
}

static void
put_ipvs(struct kube_edit *e, yyjson_mut_val *root, const struct proxy_process_options *o)
{
    const struct proxy_ipvs_settings *s = &o->settings->ipvs;
    yyjson_mut_val *ipvs = edit_object(e, root, "ipvs");

    put_ranges(e, ipvs, "excludeCIDRs", s->excluded, s->n_excluded);
    put_duration(e, ipvs, "minSyncPeriod", o->min_sync_ms);
    edit_text(e, ipvs, "scheduler", view_str(s->scheduler));
    edit_bool(e, ipvs, "strictARP", s->strict_arp);
    put_duration(e, ipvs, "syncPeriod", o->sync_ms);
    put_duration(e, ipvs, "tcpFinTimeout", s->tcp_fin_ms);
    put_duration(e, ipvs, "tcpTimeout", s->tcp_ms);
    put_duration(e, ipvs, "udpTimeout", s->udp_ms);
}

static void put_userspace(struct kube_edit *e, yyjson_mut_val *root, const struct proxy_settings *s)
{
    char range[24] = "";

    if (s->first_port != 0) {
        (void)snprintf(range, sizeof range, "%u-%u", s->first_port, s->last_port);
    }
    edit_text(e, root, "portRange", view_str(range));
    put_duration(e, root, "udpIdleTimeout", s->udp_idle_ms);
}

void configz_print(const struct proxy_process_options *options, const char *mode, struct buf *to)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *top = edit_new(&e);
    yyjson_mut_val *root = edit_object(&e, top, "kubeproxy.config.k8s.io");

    edit_text(&e, root, "apiVersion", view_str("kubeproxy.config.k8s.io/v1alpha1"));
    edit_text(&e, root, "kind", view_str("KubeProxyConfiguration"));
    edit_bool(&e, root, "bindAddressHardFail", options->must_bind);
    edit_text(&e, edit_object(&e, root, "clientConnection"), "kubeconfig",
              text_of(options->kubeconfig));
    put_pods(&e, root, options->settings);
    put_conntrack(&e, root, &options->conntrack);
    put_detection(&e, root, options);
    edit_text(&e, root, "healthzBindAddress", text_of(options->health_address));
    edit_text(&e, root, "hostnameOverride", text_of(options->node));
    put_rules(&e, root, "iptables", options);
    edit_bool(&e, edit_object(&e, root, "iptables"), "localhostNodePorts",
              !options->settings->no_localhost_node_ports);
    put_ipvs(&e, root, options);
    edit_text(&e, root, "metricsBindAddress", text_of(options->metrics_address));
    edit_text(&e, root, "mode", view_str(mode));
    put_rules(&e, root, "nftables", options);
    put_ranges(&e, root, "nodePortAddresses", options->settings->node_ports,
               options->settings->n_node_ports);
    put_userspace(&e, root, options->settings);
    to->failed = e.failed || kube_json_write(to, top) != 0 || to->failed;
    yyjson_mut_doc_free(e.doc);
}
