/* A pod's part of the rules: its set memberships and, on its own node, its isolation chains. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/chain_name.h"
#include "kube/node/proxy/policy/world_int.h"

/* "SET 10.244.1.5" */
static void pod_add(struct proxy_draft *to, const char *set, const struct kube_ip *ip)
{
    char text[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(ip, text);
    buf_printf(&to->name, "%s %s", set, text);
    proxy_draft_add(to, POLICY_ELEMENT, !ip->is_four);
}

static void pod_add_ports(struct proxy_draft *to,
                          const struct world_set *set,
                          const struct policy_pod *pod,
                          const struct kube_ip *ip)
{
    char text[KUBE_IP_TEXT_MAX];

    (void)kube_ip_print(ip, text);
    for (size_t i = 0; i < pod->n_ports; i++) {
        if (world_set_has_port(set, &pod->ports[i])) {
            buf_printf(&to->name, "%s %s . %u", set->name, text, pod->ports[i].first);
            proxy_draft_add(to, POLICY_ELEMENT, !ip->is_four);
        }
    }
}

static void
pod_join_sets(const struct policy_world *w, const struct world_pod *p, struct proxy_draft *to)
{
    struct kube_keymap_at at = kube_keymap_seek(&w->sets, view_make("", 0));
    const struct world_set *set;

    while ((set = kube_keymap_next(&w->sets, &at, NULL)) != NULL) {
        for (size_t i = 0; i < p->pod->n_ips && world_set_has(w, set, p); i++) {
            if (set->is_port) {
                pod_add_ports(to, set, p->pod, &p->pod->ips[i]);
            } else {
                pod_add(to, set->name, &p->pod->ips[i]);
            }
        }
    }
}

/* Writes the chain of the policies that select the pod to `to->text`. Its name depends only on
 * those policies. False if there are none. */
static bool pod_isolate(const struct policy_world *w,
                        const struct world_pod *p,
                        enum policy_direction direction,
                        struct proxy_draft *to,
                        char ret_name[POLICY_NAME_MAX])
{
    char hash[CHAIN_HASH_MAX + 1];
    const struct world_policy *policy;
    struct world_walk walk = {0};

    while ((policy = world_walk(&w->objects[POLICY_POLICIES], world_namespace_of(p->entry.key),
                                &walk)) != NULL) {
        if (world_policy_selects(policy, p) && policy->policy->applies[direction]) {
            policy_name_chain(policy->entry.key, direction, ret_name);
            buf_printf(&to->text, "jump %s\n", ret_name);
        }
    }
    if (to->text.len == 0) {
        return false;
    }
    chain_hash(buf_view(&to->text), CHAIN_HASH_MAX, hash);
    (void)snprintf(ret_name, POLICY_NAME_MAX, "isolated-%s-%s", policy_direction_name(direction),
                   hash);
    buf_append_str(&to->text, "drop\n");
    return true;
}

/* The pod has no known address yet, so block all that it could get. */
static void pod_start(const struct policy_world *w, struct proxy_draft *to)
{
    char range[KUBE_IP_TEXT_MAX];

    buf_clear(&to->text);
    for (int six = 0; six < 2; six++) {
        if (w->ranges.has[six]) {
            (void)kube_ip_range_print(&w->ranges.of[six], range);
            buf_printf(&to->name, "starting %s", range);
            proxy_draft_add(to, POLICY_ELEMENT, six != 0);
        }
    }
}

static void
pod_describe_here(const struct policy_world *w, const struct world_pod *p, struct proxy_draft *to)
{
    char chain[POLICY_NAME_MAX];

    for (size_t i = 0; i < p->pod->n_ips; i++) {
        pod_add(to, "known-pods", &p->pod->ips[i]);
    }
    for (int d = 0; d < POLICY_DIRECTION_COUNT; d++) {
        enum policy_direction direction = (enum policy_direction)d;
        struct kvs_view rules;

        if (!pod_isolate(w, p, direction, to, chain)) {
            continue;
        }
        if (p->pod->n_ips == 0) {
            pod_start(w, to);
            return;
        }
        rules = arena_dup(to->arena, buf_view(&to->text));
        buf_clear(&to->text);
        for (size_t i = 0; i < p->pod->n_ips; i++) {
            char set[32];

            buf_append_str(&to->name, chain);
            buf_append_view(&to->text, rules);
            proxy_draft_add(to, POLICY_CHAIN, !p->pod->ips[i].is_four);
            (void)snprintf(set, sizeof set, "%s-pods", policy_direction_name(direction));
            buf_printf(&to->text, "goto %s", chain);
            pod_add(to, set, &p->pod->ips[i]);
        }
    }
}

void world_pod_hold(struct policy_world *w, struct world_pod *p, struct arena *arena)
{
    struct proxy_draft draft;

    if (p->pod == NULL) {
        proxy_ruleset_drop(&w->rules, &p->held);
        (void)kube_keymap_remove(&w->objects[POLICY_PODS], p->entry.key);
        kvs_free(p);
        return;
    }
    proxy_draft_init(&draft, arena);
    pod_join_sets(w, p, &draft);
    if (!list_empty(&p->here)) {
        pod_describe_here(w, p, &draft);
    }
    proxy_ruleset_hold(&w->rules, draft.first, &p->held);
    proxy_draft_fini(&draft);
}
