#include "cluster/installed/state/cluster_state.h"

#include "cluster/installed/state/record.h"

#define ROW(member, type, path) RECORD_FIELD(struct cluster_state, member, RECORD_##type, path)

static const struct record_field fields[] = {
    ROW(id, TEXT, "id"),
    ROW(generation, NUMBER, "generation"),
    ROW(pod_cidr, TEXT, "podCIDR"),
    ROW(service_cidr, TEXT, "serviceCIDR"),
    ROW(domain, TEXT, "clusterDomain"),
    ROW(pod_network, TEXT, "podNetwork"),
    ROW(virtual_address, TEXT, "virtualAddress"),
    ROW(mtu, NUMBER, "mtu"),
    ROW(tls_sans, LIST, "tlsSANs"),
    ROW(addons, MAP, "addons"),
    ROW(registries, MAP, "registries"),
    ROW(components, MAP, "components"),
    ROW(files, MAP, "files"),
    ROW(external_store, TEXT, "externalStore"),
    ROW(backup.interval, ANY, "backup.interval"),
    ROW(backup.keep, NUMBER, "backup.keep"),
    ROW(backup.to, TEXT, "backup.to"),
    ROW(backup.endpoint, TEXT, "backup.endpoint"),
    ROW(backup.region, TEXT, "backup.region"),
    ROW(backup.ca, TEXT, "backup.ca"),
    ROW(backup.encrypt_to, LIST, "backup.encryptTo"),
    ROW(backup.volumes, BOOL, "backup.volumes"),
    ROW(servers, MAP, "servers"),
    ROW(server_ids, MAP, "serverIDs"),
    ROW(removed_servers, LIST, "removedServers"),
    ROW(server_label, TEXT, "serverLabel"),
    ROW(dns_memory, TEXT, "dnsMemory"),
    ROW(trust.cluster, TEXT, "trust.cluster"),
    ROW(trust.kubelet, TEXT, "trust.kubelet"),
    ROW(retired_token_keys, LIST, "retiredTokenKeys"),
    ROW(restores, DECIMAL, "restores"),
    ROW(restored_at_s, DECIMAL, "restoredAt"),
    ROW(replaced_by, TEXT, "replacedBy"),
    ROW(upgrade.id, TEXT, "upgrade.id"),
    ROW(upgrade.node, TEXT, "upgrade.node"),
    ROW(upgrade.archive, TEXT, "upgrade.archive"),
    ROW(upgrade.server, TEXT, "upgrade.server"),
    {0},
};

const char *cluster_from_json(struct cluster_state *c, yyjson_mut_val *json)
{
    c->stored = json;
    return record_read(fields, json, c);
}

yyjson_mut_val *cluster_to_json(const struct cluster_state *c)
{
    return record_write(fields, c->stored, c);
}

struct cluster_state cluster_copy(const struct cluster_state *c)
{
    struct cluster_state copy;

    (void)cluster_from_json(&copy, cluster_to_json(c));
    return copy;
}

yyjson_mut_val *cluster_setting(const struct cluster_state *c, const char *key)
{
    yyjson_mut_val *value = record_get(fields, c, key);

    return value != NULL ? value : kube_json_get(cluster_to_json(c), key);
}

bool cluster_has_server(const struct cluster_state *c, const char *name)
{
    return kube_json_get(c->servers, name) != NULL;
}

const char *cluster_server_address(const struct cluster_state *c, const char *name)
{
    return text_of(kube_json_get_str(c->servers, name));
}

size_t cluster_count_servers(const struct cluster_state *c)
{
    return yyjson_mut_obj_size(c->servers);
}

bool cluster_has_own_store(const struct cluster_state *c)
{
    return *c->external_store == '\0';
}
