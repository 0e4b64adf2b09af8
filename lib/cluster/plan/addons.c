/* The objects that a cluster starts with. Their manifests are in addons/. */
#include "cluster/plan/plan_int.h"
#include "cluster/plan/template.h"
#include "kube/object/schema/version.h"

bool plan_has_addon(yyjson_mut_val *addons, const char *name)
{
    yyjson_mut_val *setting = kube_json_get(addons, name);
    bool is_optional =
        text_is(name, "gateway") || text_is(name, "helm") || text_is(name, "monitoring");

    return setting == NULL ? !is_optional : yyjson_mut_is_true(setting);
}

static void add(yyjson_mut_val *addons, const char *file, bool is_on, const char *const values[])
{
    json_set_str(addons, file, is_on ? template_fill(file, values) : "");
}

/* clang-format off */
static void add_local(const struct plan_settings *s, yyjson_mut_val *addons)
{
    const char *const *values = ARGS(
        "name", text_quoted(s->name),
        "version", (KUBE_VERSION),
        "port", textf("%u", s->local.port),
        "domain", s->domain,
        "services", s->service_cidr,
        "address", plan_service_address(s->service_cidr, 10),
        "pki", text_quoted(plan_local_path(s, "pki")),
        "manifests", text_quoted(plan_local_path(s, "manifests")));

    add(addons, "kubeadm-config.yaml", true, values);
    add(addons, "kubelet-config.yaml", true, values);
    add(addons, "kube-proxy.yaml", true, values);
    add(addons, "node.yaml", s->local.has_containers, values);
    add(addons, "node-roles.yaml", s->local.has_containers, values);
}

static void add_traefik(const struct plan_settings *s, yyjson_mut_val *addons)
{
    bool ingress = plan_has_addon(s->addons, "ingress");
    bool gateway = plan_has_addon(s->addons, "gateway");

    add(addons, "traefik.yaml", ingress || gateway, ARGS(
        "namespace", TRAEFIK_NAMESPACE,
        "image", TRAEFIK_IMAGE,
        "dual_stack", template_bool(s->second_address != NULL),
        "ingress", template_bool(ingress),
        "gateway", template_bool(gateway)));
}

static void add_target(const struct plan_settings *s, yyjson_mut_val *addons, enum component_id id)
{
    bool is_store = id == COMPONENT_STORE;
    const char *name = is_store ? "etcd" : components[id].program;
    yyjson_mut_val *addresses = jsonf("[]");

    JSON_EACH_KEY(server,
                  is_store && s->installed.external_store.is_used ? NULL : s->installed.servers) {
        json_extend(addresses, jsonf("[{\"nodeName\":%s,\"ip\":%s}]", json_text(server),
                                     json_text(yyjson_mut_obj_iter_get_val(server))));
    }
    json_set_str(addons, textf("%s.yaml", name), template_fill("monitoring.yaml", ARGS(
        "name", name,
        "scheme", is_store ? "http" : "https",
        "port", textf("%u", is_store ? PLAN_STORE_METRICS_PORT : components[id].port),
        "addresses", json_text(addresses))));
}

static const char *helm_definitions(void)
{
    return textf("%s---\n%s",
        template_fill("helm.yaml", ARGS(
            "kind", "HelmChart", "plural", "helmcharts", "short", "hc", "is_chart", "true")),
        template_fill("helm.yaml", ARGS(
            "kind", "HelmChartConfig", "plural", "helmchartconfigs", "short", "hcc",
            "is_chart", "false")));
}

yyjson_mut_val *plan_addons(const struct plan_settings *s)
{
    bool has_dns = plan_has_addon(s->addons, "dns");
    const char *memory = s->installed.dns_memory;
    yyjson_mut_val *addons = jsonf("{}");

    if (!s->is_server) {
        return addons;
    }
    add(addons, "storage.yaml", plan_has_addon(s->addons, "storage"), ARGS(NULL));
    add(addons, PLAN_COREFILE, has_dns, ARGS("domain", s->domain));
    add(addons, "kube-dns.yaml", s->is_local ? s->local.has_containers : has_dns, ARGS(
        "installed", template_bool(!s->is_local),
        "address", plan_service_address(s->service_cidr, 10),
        "label", text_quoted(s->installed.server_label != NULL ? s->installed.server_label : ""),
        "memory", memory != NULL && *memory != '\0' ? memory : "70Mi",
        "image", PLAN_DNS_IMAGE));
    if (s->is_local) {
        add_local(s, addons);
    } else {
        add_traefik(s, addons);
    }
    if (plan_has_addon(s->addons, "monitoring")) {
        add_target(s, addons, COMPONENT_STORE);
        add_target(s, addons, COMPONENT_CONTROLLERS);
        add_target(s, addons, COMPONENT_SCHEDULER);
    }
    if (plan_has_addon(s->addons, "helm")) {
        json_set_str(addons, "helm.yaml", helm_definitions());
    }
    return addons;
}
/* clang-format on */
