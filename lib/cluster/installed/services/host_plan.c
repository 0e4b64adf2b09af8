#include "cluster/installed/services/host_plan.h"

#include <stdlib.h>

#include "cluster/installed/machine/http_proxy.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/machine/shim.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/state/system.h"
#include "cluster/plan/paths.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"

static const char *or_null(const char *text)
{
    return *text != '\0' ? text : NULL;
}

static const char *second_address(const struct host *h)
{
    const char *in_tunnel = strchr(h->nat.addresses, ',');

    return in_tunnel != NULL ? in_tunnel + 1 : or_null(h->second_address);
}

/* As the kubelet sees it. In a container, sysinfo(2) would report the host's. */
static unsigned long memory_mib(void)
{
    const char *line = strstr(text_of(files_read("/proc/meminfo")), "MemTotal:");

    return line != NULL ? strtoul(line + strlen("MemTotal:"), NULL, 10) / 1024 : 0;
}

static const char *store_urls(const struct host *h)
{
    yyjson_mut_val *urls = jsonf("[]");

    if (!h->borrows_store) {
        return or_null(h->cluster.external_store);
    }
    JSON_EACH(endpoint, direct_servers(&h->cluster, h->name, HOST_STORE_PORT)) {
        json_push(urls, textf("https://%s", json_str(endpoint, "")));
    }
    return text_joined(urls, ",");
}

struct plan_settings host_plan_settings(const struct host *h)
{
    return (struct plan_settings){
        .is_server = h->is_server,
        .is_node = true,
        .name = h->name,
        .address = host_node_address(h),
        .second_address = second_address(h),
        .pod_cidr = h->cluster.pod_cidr,
        .service_cidr = h->cluster.service_cidr,
        .domain = h->cluster.domain,
        .flags = host_flags(h),
        .runc = host_program("runc"),
        .shim = shim_program(h),
        .is_guest = capable_is_guest(),
        .may_lower_score = capable_of_lower_scores(),
        .installed = {.id = h->id,
                      .pod_network = h->cluster.pod_network,
                      .mtu = (unsigned)h->cluster.mtu,
                      .memory_mib = memory_mib(),
                      .virtual_address = h->cluster.virtual_address,
                      .store_members = h->initial_store.members,
                      .store_state = h->initial_store.state,
                      .registry_tables = "",
                      .restores = h->cluster.restores,
                      .proxy_variables = http_proxy_variables(h),
                      .runtime_socket = runtime_is_ours(h) ? NULL : runtime_socket(h),
                      .default_handler = or_null(h->default_runtime),
                      .dns_memory = h->cluster.dns_memory,
                      .server_label = h->cluster.server_label,
                      .servers = h->cluster.servers,
                      .store_urls = store_urls(h),
                      .lacks_store = !host_runs_store(h),
                      .external_store = {.is_used = !cluster_has_own_store(&h->cluster),
                                         .has_ca = files_exists(HOST_EXTERNAL_CA),
                                         .has_pair = files_exists(HOST_EXTERNAL_PAIR)},
                      .has_logind = system_has_systemd(),
                      .has_run_proxy = files_exists(HOST_PROXY_STAMP),
                      .has_kubelet_certificate = files_exists(HOST_PKI "/kubelet.pem"),
                      .has_proxy_certificate = files_exists(HOST_PROXY_PAIR),
                      .has_private_cni = cni_folders_are_private(h),
                      .has_tunnel = h->nat.has_tunnel},
        .addons = h->cluster.addons};
}

struct plan_process host_plan_process(const struct host *h, enum component_id id)
{
    const struct plan_settings settings = host_plan_settings(h);

    return plan_process_of(&settings, id, 0);
}

bool component_runs_on(enum component_id id, const struct host *h)
{
    const struct plan_settings settings = host_plan_settings(h);

    return plan_count(&settings, id) > 0;
}
