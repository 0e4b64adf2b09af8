#include "tunnel_nodes.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

static bool is_inside(const struct kube_ip_range *range, const char *list)
{
    struct kube_ip_range outer;
    struct kvs_view item;

    while (view_next_item(&list, &item)) {
        if (kube_ip_range_parse(item, &outer) && kube_ip_range_has(&outer, &range->ip) &&
            range->bits >= outer.bits && !range->ip.is_mapped) {
            return true;
        }
    }
    return false;
}

struct tunnel_node *tunnel_nodes_put(struct tunnel_nodes *n, struct corev1_node object)
{
    struct kvs_view name = FIELD_TEXT(object, metadata, name);
    struct kvs_view created = kube_json_str(FIELD(object, metadata, creationTimestamp).json);
    struct tunnel_node *node = kube_keymap_get(&n->by_name, name);
    struct tunnel_claim claim = {0};
    struct kube_ip_range range;
    void *old;

    if (node == NULL) {
        node = kvs_calloc(1, sizeof *node + name.len + 1);
        memcpy(node->name, name.data, name.len);
        must(kube_keymap_put(&n->by_name, view_str(node->name), node, &old));
    }
    if (created.len > 0 && created.len < sizeof claim.created) {
        memcpy(claim.created, created.data, created.len);
    }
    FIELD_EACH(text, object, spec, podCIDRs) {
        if (claim.n_ranges < ARRAY_LEN(claim.ranges) &&
            kube_ip_range_parse(field_text(text), &range) && is_inside(&range, n->cluster_ranges)) {
            claim.ranges[claim.n_ranges++] = tunnel_range_of(&range);
        }
    }
    n->is_dirty = n->is_dirty || memcmp(&claim, &node->claim, sizeof claim) != 0;
    node->claim = claim;
    return node;
}

void tunnel_nodes_remove(struct tunnel_nodes *n, struct tunnel_node *node)
{
    kvs_free(kube_keymap_remove(&n->by_name, view_str(node->name)));
    n->is_dirty = true;
}

static int owner_compare_age(const void *a, const void *b)
{
    const struct tunnel_node *left = ((const struct tunnel_owner *)a)->node;
    const struct tunnel_node *right = ((const struct tunnel_owner *)b)->node;
    int order = strcmp(left->claim.created, right->claim.created);

    return order != 0 ? order : strcmp(left->name, right->name);
}

static void owners_rebuild(struct tunnel_nodes *n)
{
    struct kube_keymap_at at = kube_keymap_seek(&n->by_name, view_make("", 0));
    struct tunnel_owner *claims = kvs_calloc(2 * n->by_name.count + 1, sizeof *claims);
    struct tunnel_node *node;
    size_t count = 0;

    while ((node = kube_keymap_next(&n->by_name, &at, NULL)) != NULL) {
        for (size_t i = 0; i < node->claim.n_ranges; i++) {
            claims[count++] = (struct tunnel_owner){node->claim.ranges[i], node};
        }
    }
    qsort(claims, count, sizeof *claims, owner_compare_age);
    buf_clear(&n->owners);
    for (size_t i = 0; i < count; i++) {
        (void)tunnel_insert(&n->owners, sizeof *claims, &claims[i]);
    }
    kvs_free(claims);
    n->is_dirty = false;
}

struct kvs_view tunnel_nodes_owners(struct tunnel_nodes *n)
{
    if (n->is_dirty) {
        owners_rebuild(n);
    }
    return buf_view(&n->owners);
}

struct tunnel_node *tunnel_nodes_owner(struct tunnel_nodes *n, const struct tunnel_range *address)
{
    const struct tunnel_owner *owner = tunnel_find(tunnel_nodes_owners(n), sizeof *owner, address);

    return owner != NULL ? owner->node : NULL;
}

struct tunnel_node *tunnel_nodes_receiver(struct tunnel_nodes *n,
                                          const struct tunnel_node *sender,
                                          struct kvs_view packet)
{
    struct tunnel_ends ends;

    return sender != NULL && tunnel_read_packet(packet, &ends) &&
                   tunnel_nodes_owner(n, &ends.from) == sender
               ? tunnel_nodes_owner(n, &ends.to)
               : NULL;
}
