#include "cluster/plan/plan.h"

#include "base/assert.h"
#include "cluster/plan/plan_int.h"
#include "kube/object/text/ip.h"

/* A single local store runs inside the API server, unless it has flags of its own. */
static unsigned count_local_stores(const struct plan_settings *s)
{
    bool has_flags =
        yyjson_mut_obj_size(kube_json_get(s->flags, components[COMPONENT_STORE].name)) > 0;

    return s->local.store_nodes > 1 || has_flags ? s->local.store_nodes : 0;
}

/* Another proxy may need its ports. Once ours has run, it stays to remove what it has made. */
static bool needs_proxy(const struct plan_settings *s)
{
    return s->installed.has_run_proxy || !text_is(s->installed.pod_network, "none") ||
           plan_has_addon(s->addons, "kube-proxy") || plan_has_addon(s->addons, "network-policy");
}

unsigned plan_count(const struct plan_settings *s, enum component_id id)
{
    if (!(components[id].is_for_servers ? s->is_server : s->is_node)) {
        return 0;
    }
    if (id == COMPONENT_CONTAINERD) {
        return s->installed.runtime_socket == NULL;
    }
    if (id == COMPONENT_PROXY) {
        return s->is_local || needs_proxy(s);
    }
    if (id == COMPONENT_TUNNEL) {
        return s->installed.has_tunnel;
    }
    if (!s->is_local && id == COMPONENT_STORE) {
        return !s->installed.lacks_store;
    }
    if (!s->is_local) {
        return id != COMPONENT_VIP || *s->installed.virtual_address != '\0';
    }
    if (id == COMPONENT_STORE) {
        return count_local_stores(s);
    }
    return id != COMPONENT_AGENT && id != COMPONENT_VIP;
}

/* Several local control planes may share a machine. Each store's port for peers follows its own. */
unsigned plan_port(const struct plan_settings *s, enum component_id id, unsigned member)
{
    static const unsigned offsets[COMPONENT_COUNT] = {
        [COMPONENT_SCHEDULER] = 2, [COMPONENT_CONTROLLERS] = 3};

    if (!s->is_local || !components[id].is_for_servers) {
        return components[id].port;
    }
    return id == COMPONENT_STORE ? s->local.store_port + 2 * member : s->local.port + offsets[id];
}

const char *plan_store_urls(const struct plan_settings *s)
{
    const char *urls = textf("https://127.0.0.1:%u", plan_port(s, COMPONENT_STORE, 0));

    if (s->installed.store_urls != NULL) {
        return s->installed.store_urls;
    }
    for (unsigned i = 1; i < plan_count(s, COMPONENT_STORE); i++) {
        urls = textf("%s,https://127.0.0.1:%u", urls, plan_port(s, COMPONENT_STORE, i));
    }
    return urls;
}

const char *plan_cni_bin(bool is_private)
{
    return is_private ? HOST_CNI "/bin" : USUAL_CNI_BIN;
}

const char *plan_cni_conf(bool is_private)
{
    return is_private ? HOST_CNI "/net.d" : USUAL_CNI_CONF;
}

const char *plan_service_address(const char *range, unsigned n)
{
    char text[KUBE_IP_TEXT_MAX] = "";
    struct kube_ip ip;

    kvs_assert(n < 16); /* the size of the smallest range */
    if (kube_ip_parse(view_make(range, strcspn(range, "/")), &ip)) {
        ip.bytes[KUBE_IP_BYTES - 1] |= (unsigned char)n;
        (void)kube_ip_print(&ip, text);
    }
    return textf("%s", text);
}

const char *plan_local_path(const struct plan_settings *s, const char *name)
{
    kvs_assert(s->is_local);
    return textf("%s/%s", s->local.dir, name);
}

const char *plan_path(const struct plan_settings *s, const char *local, const char *installed)
{
    return s->is_local ? plan_local_path(s, local) : installed;
}

const char *plan_encryption_path(const struct plan_settings *s)
{
    return plan_path(s, "pki/" PLAN_LOCAL_ENCRYPTION, GENERATED("encryption.yaml"));
}

const char *plan_process_name(enum component_id id, unsigned member)
{
    return id == COMPONENT_STORE ? textf("etcd-%u", member + 1) : components[id].program;
}

struct plan_process
plan_process_of(const struct plan_settings *s, enum component_id id, unsigned member)
{
    return (struct plan_process){.id = id,
                                 .name = plan_process_name(id, member),
                                 .args = plan_args(s, id, member),
                                 .uses_proxy = id == COMPONENT_CONTAINERD &&
                                               s->installed.proxy_variables != NULL};
}

struct plan plan_make(const struct plan_settings *s)
{
    struct plan plan = {.files = plan_files(s), .addons = plan_addons(s)};

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        for (unsigned i = 0; i < plan_count(s, id); i++) {
            kvs_assert(plan.n_processes < PLAN_PROCESSES_MAX);
            plan.processes[plan.n_processes++] = plan_process_of(s, id, i);
        }
    }
    return plan;
}

const struct plan_process *plan_find(const struct plan *plan, enum component_id id)
{
    for (size_t i = 0; i < plan->n_processes; i++) {
        if (plan->processes[i].id == id) {
            return &plan->processes[i];
        }
    }
    return NULL;
}
