/* Prints, as JSON, the plans of both kinds of cluster for equal settings, and the packaged units.
 */
#include <stdio.h>

#include "cluster/plan/units.h"

static struct plan_settings equal_settings(void)
{
    return (struct plan_settings){.is_server = true,
                                  .is_node = true,
                                  .name = "a",
                                  .address = "192.0.2.1",
                                  .pod_cidr = "10.244.0.0/16",
                                  .service_cidr = PLAN_SERVICE_CIDR,
                                  .domain = PLAN_DOMAIN,
                                  .encryption_keys = jsonf("[{\"name\":\"a\",\"secret\":\"b\"}]"),
                                  .runc = "runc"};
}

static const char *plan_text(const struct plan_settings *settings)
{
    const struct plan plan = plan_make(settings);
    yyjson_mut_val *processes = jsonf("{}");

    if (settings->is_local) {
        json_merge(plan.addons, plan_managed_addons(settings));
    }
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (plan_find(&plan, id) != NULL) {
            json_set(processes, components[id].name, plan_find(&plan, id)->args);
        }
    }
    return textf("{\"processes\":%s,\"files\":%s,\"addons\":%s}", json_text(processes),
                 json_text(plan.files), json_text(plan.addons));
}

static const char *local_text(unsigned store_nodes)
{
    struct plan_settings settings = equal_settings();

    settings.is_local = true;
    settings.addons = jsonf("{\"ingress\":true}");
    settings.local = (struct plan_local){.dir = "/local",
                                         .bin = "/bin",
                                         .port = 6443,
                                         .store_port = 2379,
                                         .store_nodes = store_nodes,
                                         .has_containers = true,
                                         .node_names = jsonf("[\"a\"]"),
                                         .host_address = "192.0.2.1",
                                         .registry = "localhost:5000",
                                         .is_first_node = true,
                                         .cgroup = "/a"};
    return plan_text(&settings);
}

int main(void)
{
    struct plan_settings settings = equal_settings();

    settings.installed = (struct plan_installed){.id = "a",
                                                 .pod_network = "auto",
                                                 .virtual_address = "192.0.2.9",
                                                 .has_tunnel = true,
                                                 .store_members = "",
                                                 .store_state = "",
                                                 .registry_tables = "",
                                                 .has_kubelet_certificate = true};
    return printf("{\"local\":[%s,%s],\"installed\":%s,\"units\":%s}\n", local_text(1),
                  local_text(3), plan_text(&settings), json_text(plan_packaged_units())) < 0;
}
