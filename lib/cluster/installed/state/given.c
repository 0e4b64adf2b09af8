#include "cluster/installed/state/given.h"

#include "cluster/installed/state/record.h"

#define ROW(member, type, path) RECORD_FIELD(struct given, member, RECORD_##type, path)

static const struct record_field fields[] = {
    ROW(name, TEXT, "name"),
    ROW(data_dir, TEXT, "dataDir"),
    ROW(address, TEXT, "address"),
    ROW(behind_nat, ANY, "behindNAT"),
    ROW(runtime_endpoint, TEXT, "runtimeEndpoint"),
    ROW(runtime_handlers, ANY, "runtimeHandlers"),
    ROW(default_runtime, TEXT, "defaultRuntime"),
    ROW(shim, TEXT, "shim"),
    ROW(pod_cidr, TEXT, "podCIDR"),
    ROW(service_cidr, TEXT, "serviceCIDR"),
    ROW(pod_network, TEXT, "podNetwork"),
    ROW(mtu, NUMBER, "mtu"),
    ROW(opens_firewall, ANY, "openFirewall"),
    ROW(http_proxy, ANY, "httpProxy"),
    ROW(https_proxy, ANY, "httpsProxy"),
    ROW(no_proxy, ANY, "noProxy"),
    ROW(components, ANY, "components"),
    ROW(backup, ANY, "backup"),
    ROW(store.endpoints, TEXT, "store.endpoints"),
    ROW(store.ca, TEXT, "store.ca"),
    ROW(store.pair, TEXT, "store.pair"),
    {0},
};

const struct given *given_from_json(yyjson_mut_val *checked)
{
    struct given *given = scratch_alloc(sizeof *given);

    (void)record_read(fields, checked, given);
    given->all = checked != NULL ? checked : jsonf("{}");
    return given;
}
