/* The settings of a start: as the command line says, else as the cluster was made, else the usual
 * ones. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/path.h"
#include "cluster/local/cluster.h"
#include "cluster/local/loopback.h"
#include "cluster/local/port_choice.h"
#include "cluster/script/address_text.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/text/names.h"

enum { HOLLOW = 3 };

static int settle_name(struct cluster *c, struct kvs_error *error)
{
    struct cluster_options *o = &c->options;
    struct kube_name_messages messages = {0};

    if (o->name == NULL) {
        o->name = c->saved.name[0] != '\0' ? c->saved.name : "minikube";
    }
    return kube_name_dns1123_subdomain((struct kvs_view){o->name, strlen(o->name)}, &messages)
               ? 0
               : error_set(error, KVS_E_INVALID,
                           "invalid node name --name \"%.60s\": use lower case letters, digits, "
                           "'-' and '.', with a letter or digit at both ends, such as node-1",
                           o->name);
}

/* More machines take the lowest free numbers; fewer lose the highest. */
static void settle_machine_set(struct cluster_saved *s, unsigned wanted)
{
    for (unsigned i = 1; i <= CLUSTER_MACHINES_MAX && s->machines < wanted; i++) {
        s->machines += (s->machine_set & 1U << i) == 0;
        s->machine_set |= 1U << i;
    }
    for (unsigned i = CLUSTER_MACHINES_MAX; i > 0 && s->machines > wanted; i--) {
        s->machines -= (s->machine_set & 1U << i) != 0;
        s->machine_set &= ~(1U << i);
    }
}

unsigned cluster_usual_hollow(unsigned machines)
{
    return machines == 0 ? HOLLOW : 0;
}

/* Pods would stay behind on nodes that a later start leaves out. */
static void settle_hollow(struct cluster_options *o, struct cluster_saved *s)
{
    unsigned usual = cluster_usual_hollow(o->machines);

    if (o->hollow == CLUSTER_NOT_GIVEN) {
        o->hollow = s->has_hollow ? s->hollow : usual;
    }
    s->has_hollow = o->hollow != usual;
    s->hollow = o->hollow;
}

/* Containers where they can run, else simulated nodes. */
static int settle_machines(struct cluster *c, struct kvs_error *error)
{
    struct cluster_options *o = &c->options;
    bool capable;

    if (o->machines == CLUSTER_NOT_GIVEN && c->saved.wants_no_machines) {
        o->machines = 0;
    }
    c->saved.wants_no_machines = o->machines == 0;
    capable = o->machines != 0 && capable_of_containers(c->missing, sizeof c->missing);
    if (!capable && o->machines != 0 && o->machines != CLUSTER_NOT_GIVEN) {
        return error_set(error, KVS_E_INVALID, "--machines %u: containers need %.200s", o->machines,
                         c->missing);
    }
    if (o->machines == CLUSTER_NOT_GIVEN) {
        o->machines = !capable ? 0 : c->saved.machines != 0 ? c->saved.machines : 1;
    }
    settle_machine_set(&c->saved, o->machines);
    settle_hollow(o, &c->saved);
    return 0;
}

static bool settle_has_entry(const struct cluster *c, const char *name)
{
    char path[CLUSTER_PATH_MAX];

    (void)path_format(path, sizeof path, "%s/%s", c->dir, name);
    return access(path, F_OK) == 0;
}

/* After a restore for the wrong number of store nodes, the cluster would start empty. */
static int settle_store_layout(const struct cluster *c, struct kvs_error *error)
{
    unsigned n = c->saved.store_nodes;
    const char *expected = n == 1 ? "store/store" : "etcd-1/store";
    const char *other = n == 1 ? "etcd-1/store" : "store/store";

    if (n == 0 || settle_has_entry(c, expected) || !settle_has_entry(c, other)) {
        return 0;
    }
    return error_set(error, KVS_E_INVALID,
                     "this cluster was created with --nodes %u and keeps its data in %s, but the "
                     "data is in %s; restore the snapshot to the right directory",
                     n, n == 1 ? "store/" : "etcd-N/", n == 1 ? "etcd-1/" : "store/");
}

yyjson_mut_val *cluster_changed_config(const struct cluster *c)
{
    yyjson_mut_val *config = jsonf("{}");
    yyjson_mut_val *addons = jsonf("{}");

    /* Inside rootlesskit, the options have all that the command outside has settled. */
    json_merge(config, c->is_rootless ? NULL : c->saved.config);
    json_merge(addons, json_find(config, "addons"));
    json_merge(addons, json_find(c->options.config, "addons"));
    json_merge(config, c->options.config);
    loopback_replace(config, &c->options.registries);
    json_set(config, "addons", yyjson_mut_obj_size(addons) > 0 ? addons : NULL);
    return config;
}

static int settle_ranges(const struct cluster *c, struct kvs_error *error)
{
    const char *pods = json_str(c->saved.config, "podCIDR");
    const char *services = fabric_services(c->saved.config);
    const char *nodes = c->options.machines > 0 ? FABRIC_NODE_RANGES : "";
    const char *default_pods = c->options.machines > 0 && *pods == '\0' ? FABRIC_POD_RANGES : "";
    const char *const pairs[][4] = {{"serviceCIDR", services, "podCIDR", pods},
                                    {"serviceCIDR", services, "the default podCIDR", default_pods},
                                    {"serviceCIDR", services, "the nodes' addresses", nodes},
                                    {"podCIDR", pods, "the nodes' addresses", nodes}};

    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        const char *const *pair = pairs[i];

        if (address_ranges_overlap(pair[1], pair[3])) {
            return error_set(error, KVS_E_INVALID, "%s %s overlaps %s (%s)", pair[0], pair[1],
                             pair[2], pair[3]);
        }
    }
    return 0;
}

/* Ours needs the containerd that comes with us. Only a build has it beside the other programs. */
const char *cluster_shim(const char *bin, yyjson_mut_val *config)
{
    const char *const folders[] = {capable_runtime(bin), bin};

    if (folders[0] == NULL || text_is(json_str(config, "shim"), "containerd") ||
        capable_containerd_version(files_join(folders[0], "ctr")) != 2) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        if (run_exists(files_join(folders[i], PLAN_SHIM))) {
            return files_join(folders[i], PLAN_SHIM);
        }
    }
    return NULL;
}

/* Addresses and names of services are in the stored objects, so they cannot change. */
static int settle_config(struct cluster *c, struct kvs_error *error)
{
    const struct plan_settings old = cluster_common_settings(c);
    const char *const fixed[][2] = {{"podCIDR", old.pod_cidr},
                                    {"serviceCIDR", old.service_cidr},
                                    {"clusterDomain", old.domain}};
    yyjson_mut_val *changes = c->options.config;

    for (size_t i = 0; cluster_exists(c) && i < ARRAY_LEN(fixed); i++) {
        const char *given = json_str(changes, fixed[i][0]);

        if (*given != '\0' && *fixed[i][1] != '\0' && !text_is(given, fixed[i][1])) {
            return error_set(error, KVS_E_INVALID,
                             "%s is %s, and cannot be changed in an existing cluster", fixed[i][0],
                             fixed[i][1]);
        }
    }
    c->saved.config = cluster_changed_config(c);
    if (text_is(json_str(c->saved.config, "shim"), "keelson") &&
        cluster_shim(c->bin, c->saved.config) == NULL) {
        return error_set(error, KVS_E_INVALID,
                         PLAN_SHIM_NEEDS
                         " in libexec/keelson; or give --config a file with shim: containerd");
    }
    return settle_ranges(c, error);
}

int cluster_settle(struct cluster *c, struct kvs_error *error)
{
    struct cluster_options *o = &c->options;
    const struct cluster_saved *s = &c->saved;
    int err = settle_name(c, error);

    if (err == 0) {
        err = settle_machines(c, error);
    }
    if (err == 0) {
        err = settle_store_layout(c, error);
    }
    if (err == 0) {
        err = settle_config(c, error);
    }
    if (err != 0) {
        return err;
    }
    if (s->store_nodes != 0 && o->store_nodes != 0 && o->store_nodes != s->store_nodes) {
        return error_set(error, KVS_E_INVALID,
                         "this cluster was created with --nodes %u, which cannot be changed; "
                         "delete it first, or choose another directory with --dir",
                         s->store_nodes);
    }
    o->store_nodes = o->store_nodes != 0   ? o->store_nodes
                     : s->store_nodes != 0 ? s->store_nodes
                                           : 1;
    return port_choice_settle(c, error);
}
