/* What the add-ons of a local cluster depend on, and the part that applies them. */
#include "cluster/local/cluster.h"
#include "cluster/local/host_address.h"
#include "cluster/local/loopback.h"

enum { LABEL_VALUE_MAX = 63 };

void cluster_addon_settings(const struct cluster *c, struct plan_settings *s)
{
    char name[CLUSTER_NAME_MAX];

    s->addons = json_find(c->saved.config, "addons");
    s->local.host_address = host_address(c);
    s->local.registry = loopback_announced(json_find(c->saved.config, "registries"));
    s->local.node_names = jsonf("[]");
    for (unsigned i = 1; i <= CLUSTER_MACHINES_MAX; i++) {
        cluster_machine(c, i, name);
        if (strlen(name) <= LABEL_VALUE_MAX) {
            json_push(s->local.node_names, name);
        }
    }
}

bool cluster_changes_addons(const struct cluster *c)
{
    return kube_json_get(c->saved.config, "addons") != NULL ||
           yyjson_mut_obj_get(c->saved.config, "registries") != NULL;
}

void cluster_add_addons(struct cluster *c, int apiserver)
{
    if (c->options.machines > 0 || cluster_changes_addons(c)) {
        struct part *p = cluster_add(c, "addons", "keelson", apiserver);

        p->once = true;
        cluster_arg(p, "run-addons");
        cluster_arg(p, "%s", c->dir);
    }
}
