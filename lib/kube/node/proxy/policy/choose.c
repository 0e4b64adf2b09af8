/* Which policies select pods of this node, and which sets of pods and ports their rules need. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/policy/world_int.h"

/* --- sets ------------------------------------------------------------------------------------- */

bool world_set_has_port(const struct world_set *set, const struct policy_port *port)
{
    return port->protocol == set->port.protocol && view_equal(port->name, set->port.name);
}

static bool
set_has_namespace(const struct policy_world *w, const struct world_set *set, struct kvs_view name)
{
    const struct world_namespace *n = kube_keymap_get(&w->objects[POLICY_NAMESPACES], name);

    return set->namespace.len > 0
               ? view_equal(set->namespace, name)
               : n != NULL && kube_label_selector_matches_labels(
                                  &set->namespaces, n->namespace->labels, n->namespace->n_labels);
}

/* Whether the pod has something in the set: its addresses, or one of its ports. */
bool world_set_has(const struct policy_world *w,
                   const struct world_set *set,
                   const struct world_pod *p)
{
    const struct policy_pod *pod = p->pod;

    if (pod == NULL || pod->is_host || pod->n_ips == 0) {
        return false;
    }
    for (size_t i = 0; i < pod->n_ports && set->is_port; i++) {
        if (world_set_has_port(set, &pod->ports[i])) {
            return true;
        }
    }
    return !set->is_port && set_has_namespace(w, set, world_namespace_of(p->entry.key)) &&
           kube_label_selector_matches_labels(&set->pods, pod->labels, pod->n_labels);
}

static void set_touch_pods(struct policy_world *w, const struct world_set *set)
{
    const struct kube_keymap *pods = &w->objects[POLICY_PODS];
    struct kube_keymap_at at = kube_keymap_seek(pods, view_make("", 0));
    bool is_of_one = set->namespace.len > 0;
    struct world_walk walk = {0};
    struct world_pod *p;

    while ((p = is_of_one ? world_walk(pods, set->namespace, &walk)
                          : kube_keymap_next(pods, &at, NULL)) != NULL) {
        if (world_set_has(w, set, p)) {
            world_touch_pod(w, p);
        }
    }
}

void world_set_free(struct policy_world *w, struct world_set *set)
{
    proxy_ruleset_drop(&w->rules, &set->declared);
    kube_label_selector_fini(&set->namespaces);
    kube_label_selector_fini(&set->pods);
    arena_fini(&set->arena);
    kvs_free(set);
}

static int
set_read(struct world_set *set, const struct policy_peer *peer, const struct policy_port *port)
{
    if (port != NULL) {
        set->is_port = true;
        set->port = *port;
        set->port.name = arena_dup(&set->arena, port->name);
        return 0;
    }
    set->namespace = arena_dup(&set->arena, peer->namespace);
    if (kube_label_selector_parse(peer->namespaces, &set->namespaces, NULL) != 0) {
        return KVS_E_NOMEM;
    }
    return kube_label_selector_parse(peer->pods, &set->pods, NULL) == 0 ? 0 : KVS_E_NOMEM;
}

/* Marks the set of a peer or of a port (the other is NULL) as needed, creating it if necessary. */
static int
set_claim(struct policy_world *w, const struct policy_peer *peer, const struct policy_port *port)
{
    char name[POLICY_NAME_MAX];
    struct world_set *set;
    void *old;

    if (port == NULL) {
        (void)snprintf(name, sizeof name, "%s", peer->set);
    } else if (!policy_name_port(port, name)) {
        return 0;
    }
    set = kube_keymap_get(&w->sets, view_str(name));
    if (set != NULL) {
        set->is_needed = true;
        return 0;
    }
    set = kvs_calloc(1, sizeof *set);
    arena_init(&set->arena, 0);
    memcpy(set->name, name, sizeof name);
    set->is_needed = set->is_new = true;
    if (set_read(set, peer, port) != 0) {
        world_set_free(w, set);
        return KVS_E_NOMEM;
    }
    must(kube_keymap_put(&w->sets, view_str(set->name), set, &old));
    return 0;
}

static int policy_claim_sets(struct policy_world *w, const struct policy *policy)
{
    int err = 0;

    for (int d = 0; d < POLICY_DIRECTION_COUNT; d++) {
        for (size_t i = 0; i < policy->n_rules[d] && err == 0 && policy->applies[d]; i++) {
            const struct policy_rule *rule = &policy->rules[d][i];

            for (size_t k = 0; k < rule->n_peers && err == 0; k++) {
                err = rule->peers[k].is_block ? 0 : set_claim(w, &rule->peers[k], NULL);
            }
            for (size_t k = 0; k < rule->n_ports && err == 0; k++) {
                err = rule->ports[k].name.len == 0 ? 0 : set_claim(w, NULL, &rule->ports[k]);
            }
        }
    }
    return err;
}

static void set_declare(struct policy_world *w, struct world_set *set, struct arena *arena)
{
    struct proxy_draft draft;

    proxy_draft_init(&draft, arena);
    for (int six = 0; six < 2; six++) {
        buf_append_str(&draft.name, set->name);
        buf_append_str(&draft.text, set->is_port ? " . inet_service" : "");
        proxy_draft_add(&draft, POLICY_SET, six != 0);
    }
    proxy_ruleset_hold(&w->rules, draft.first, &set->declared);
    proxy_draft_fini(&draft);
}

/* --- policies --------------------------------------------------------------------------------- */

bool world_policy_selects(const struct world_policy *p, const struct world_pod *pod)
{
    return p->policy != NULL && kube_label_selector_matches_labels(
                                    &p->policy->pods, pod->pod->labels, pod->pod->n_labels);
}

static void policy_hold_chains(struct policy_world *w, struct world_policy *p, struct arena *arena)
{
    char name[POLICY_NAME_MAX];
    struct proxy_draft draft;

    proxy_draft_init(&draft, arena);
    for (int i = 0; i < 2 * POLICY_DIRECTION_COUNT; i++) {
        enum policy_direction direction = (enum policy_direction)(i / 2);

        if (!p->policy->applies[direction]) {
            continue;
        }
        policy_name_chain(p->entry.key, direction, name);
        if (world_policy_is_closed(p)) {
            buf_append_str(&draft.name, name);
            proxy_draft_add(&draft, POLICY_CHAIN, i % 2 != 0);
        } else {
            policy_draft_chains(p->policy, name, direction, i % 2 != 0, &draft);
        }
    }
    proxy_ruleset_hold(&w->rules, draft.first, &p->chains);
    proxy_draft_fini(&draft);
}

static void world_find_needed(struct policy_world *w)
{
    struct kube_keymap *policies = &w->objects[POLICY_POLICIES];
    struct kube_keymap_at at = kube_keymap_seek(policies, view_make("", 0));
    struct world_policy *p;

    while ((p = kube_keymap_next(policies, &at, NULL)) != NULL) {
        p->is_needed = false;
    }
    LIST_FOREACH(it, &w->here)
    {
        const struct world_pod *pod = list_entry(it, struct world_pod, here);
        struct world_walk walk = {0};

        while ((p = world_walk(policies, world_namespace_of(pod->entry.key), &walk)) != NULL) {
            p->is_needed = p->is_needed || world_policy_selects(p, pod);
        }
    }
}

static int world_choose_policies(struct policy_world *w, struct arena *arena)
{
    struct kube_keymap *policies = &w->objects[POLICY_POLICIES];
    struct kube_keymap_at at = kube_keymap_seek(policies, view_make("", 0));
    struct world_policy *p;
    int err = 0;

    while (err == 0 && (p = kube_keymap_next(policies, &at, NULL)) != NULL) {
        if (p->is_needed) {
            err = world_policy_is_closed(p) ? 0 : policy_claim_sets(w, p->policy);
            if (err == 0 && (p->is_changed || p->chains.n == 0)) {
                policy_hold_chains(w, p, arena);
            }
        } else {
            proxy_ruleset_drop(&w->rules, &p->chains);
        }
        p->is_changed = false;
        if (p->policy == NULL) {
            (void)kube_keymap_remove(policies, p->entry.key);
            at = kube_keymap_seek(policies, p->entry.key);
            kvs_free(p);
        }
    }
    return err;
}

/* Finds out which policies matter, and with them which sets. */
int world_choose(struct policy_world *w, struct arena *arena)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->sets, view_make("", 0));
    struct world_set *set;
    int err;

    while ((set = kube_keymap_next(&w->sets, &at, NULL)) != NULL) {
        set->is_needed = false;
    }
    world_find_needed(w);
    err = world_choose_policies(w, arena);
    at = kube_keymap_seek(&w->sets, view_make("", 0));
    while (err == 0 && (set = kube_keymap_next(&w->sets, &at, NULL)) != NULL) {
        if (set->is_new || !set->is_needed) {
            set_touch_pods(w, set);
        }
        if (set->is_new) {
            set->is_new = false;
            set_declare(w, set, arena);
        } else if (!set->is_needed) {
            struct kvs_view name = view_str(set->name);

            (void)kube_keymap_remove(&w->sets, name);
            at = kube_keymap_seek(&w->sets, name);
            world_set_free(w, set);
        }
    }
    w->chooses = err != 0;
    return err;
}
