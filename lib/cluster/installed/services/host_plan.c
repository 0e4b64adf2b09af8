#include "cluster/installed/services/host_plan.h"

#include <stdlib.h>

#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/machine/http_proxy.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/plan/paths.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"

/* The cluster's flags, or those that last worked here, and on top of them the machine's. */
static yyjson_mut_val *user_flags(const struct host *h)
{
    bool is_rejected = *json_str(h->machine, "rejected") != '\0';
    yyjson_mut_val *all = jsonf("{}");

    json_merge(all, is_rejected ? json_find(h->machine, "proven.components")
                                : json_find(h->cluster, "components"));
    JSON_EACH_KEY(name, json_find(h->machine, "components")) {
        json_merge(json_object(all, json_str(name, "")), yyjson_mut_obj_iter_get_val(name));
    }
    return all;
}

static const char *second_address(const struct host *h)
{
    const char *in_tunnel = strchr(json_str(h->machine, "nat.addresses"), ',');

    return in_tunnel != NULL ? in_tunnel + 1
                             : yyjson_mut_get_str(json_find(h->machine, "secondAddress"));
}

/* As the kubelet sees it. In a container, sysinfo(2) would report the host's. */
static unsigned long memory_mib(void)
{
    const char *line = strstr(text_of(files_read("/proc/meminfo")), "MemTotal:");

    return line != NULL ? strtoul(line + strlen("MemTotal:"), NULL, 10) / 1024 : 0;
}

struct plan_settings host_plan_settings(const struct host *h)
{
    return (struct plan_settings){
        .is_server = h->is_server,
        .is_node = true,
        .name = h->name,
        .address = nat_node_address(h),
        .second_address = second_address(h),
        .pod_cidr = json_str(h->cluster, "podCIDR"),
        .service_cidr = json_str(h->cluster, "serviceCIDR"),
        .domain = json_str(h->cluster, "clusterDomain"),
        .flags = user_flags(h),
        .runc = host_program("runc"),
        .is_guest = capable_is_guest(),
        .may_lower_score = capable_of_lower_scores(),
        .installed = {.id = json_str(h->machine, "id"),
                      .pod_network = json_str(h->cluster, "podNetwork"),
                      .mtu = (unsigned)kube_json_get_int(h->cluster, "mtu", 0),
                      .memory_mib = memory_mib(),
                      .virtual_address = json_str(h->cluster, "virtualAddress"),
                      .store_members = json_str(h->machine, "initialStore.cluster"),
                      .store_state = json_str(h->machine, "initialStore.state"),
                      .registry_tables = "",
                      .restores = json_decimal(h->cluster, "restores"),
                      .proxy_variables = http_proxy_variables(h),
                      .runtime_socket = runtime_is_ours(h) ? NULL : runtime_socket(h),
                      .default_handler =
                          yyjson_mut_get_str(json_find(h->machine, "defaultRuntime")),
                      .dns_memory = json_str(h->cluster, "dnsMemory"),
                      .server_label = json_str(h->cluster, "serverLabel"),
                      .servers = json_find(h->cluster, "servers"),
                      .has_run_proxy = files_exists(HOST_PROXY_STAMP),
                      .has_kubelet_certificate = files_exists(HOST_PKI "/kubelet.pem"),
                      .has_proxy_certificate = files_exists(HOST_PROXY_PAIR),
                      .has_private_cni = cni_folders_are_private(h),
                      .has_tunnel = nat_has_tunnel(h),
                      .addons = json_find(h->cluster, "addons")}};
}

bool component_runs_on(enum component_id id, const struct host *h)
{
    const struct plan_settings settings = host_plan_settings(h);

    return plan_count(&settings, id) > 0;
}
