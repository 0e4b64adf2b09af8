/* The origin as it is stored; docs/internals/backup-format.md describes the members. */
#include "cluster/installed/state/record.h"
#include "cluster/migrate/origin.h"

#define FIELD(member, type, path) RECORD_FIELD(struct origin, member, type, path)

static const struct record_field fields[] = {
    FIELD(kind, RECORD_TEXT, "kind"),
    FIELD(is_server, RECORD_BOOL, "controlPlane"),
    FIELD(unit, RECORD_TEXT, "unit"),
    FIELD(dependencies, RECORD_LIST, "dependencies"),
    FIELD(commands, RECORD_MAP, "commands"),
    FIELD(store, RECORD_TEXT, "store"),
    FIELD(data_dir, RECORD_TEXT, "dataDir"),
    FIELD(ca, RECORD_TEXT, "ca"),
    FIELD(node_kubeconfig, RECORD_TEXT, "nodeKubeconfig"),
    FIELD(api.kubeconfig, RECORD_TEXT, "api.kubeconfig"),
    FIELD(api.server, RECORD_TEXT, "api.server"),
    FIELD(etcd.endpoints, RECORD_TEXT, "etcd.endpoints"),
    FIELD(etcd.ca_file, RECORD_TEXT, "etcd.cacert"),
    FIELD(etcd.cert_file, RECORD_TEXT, "etcd.cert"),
    FIELD(etcd.key_file, RECORD_TEXT, "etcd.key"),
    FIELD(nodes, RECORD_LIST, "nodes"),
    FIELD(peers, RECORD_LIST, "peers"),
    FIELD(stopped, RECORD_LIST, "stopped"),
    FIELD(settings, RECORD_MAP, "settings"),
    FIELD(machine, RECORD_MAP, "machine"),
    FIELD(keys, RECORD_MAP, "keys"),
    FIELD(files, RECORD_MAP, "files"),
    FIELD(notes, RECORD_LIST, "notes"),
    FIELD(warnings, RECORD_LIST, "warnings"),
    FIELD(unknown, RECORD_MAP, "unknown"),
    FIELD(refused, RECORD_LIST, "refused"),
    FIELD(ignored, RECORD_LIST, "ignored"),
    FIELD(pods, RECORD_MAP, "pods"),
    FIELD(baseline, RECORD_ANY, "baseline"),
    FIELD(steps, RECORD_LIST, "steps"),
    {0},
};

struct origin *origin_from_json(yyjson_mut_val *json, const char *source)
{
    struct origin *origin = scratch_alloc(sizeof *origin);
    const char *wrong;

    if (kube_json_get_int(json, "format", 0) != 1) {
        (void)fail("%s is damaged, or from a later release", source);
        return NULL;
    }
    *origin = (struct origin){.stored = json, .root = ""};
    wrong = record_read(fields, json, origin);
    if (wrong != NULL) {
        (void)fail("%s is damaged: %s has a value of the wrong type", source, wrong);
        return NULL;
    }
    return origin;
}

struct origin *origin_blank(void)
{
    /* Release 0.4.0 expects both objects, even if they are empty. */
    return origin_from_json(jsonf("{\"format\":1,\"settings\":{},\"machine\":{}}"), "");
}

yyjson_mut_val *origin_to_json(const struct origin *origin)
{
    return record_write(fields, origin->stored, origin);
}
