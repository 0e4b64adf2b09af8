#include "kube/control/cloud/addresses.h"

#include "kube/object/json/lists.h"
#include "kube/object/text/ip.h"

#define PROVIDED_IP "alpha.kubernetes.io/provided-node-ip"

/* Copies only the fields that a node's status stores. With others, the stored list would never
 * equal the written one. */
static void add(struct control_sync *s, yyjson_mut_val *list, yyjson_mut_val *address)
{
    yyjson_mut_val *copy = edit_new(&s->edit);

    edit_text(&s->edit, copy, "type", kube_json_get_str(address, "type"));
    edit_text(&s->edit, copy, "address", kube_json_get_str(address, "address"));
    edit_push(&s->edit, list, copy);
}

static bool has_address(yyjson_mut_val *list, yyjson_mut_val *address)
{
    JSON_EACH(one, list) {
        if (kube_json_equal(one, address)) {
            return true;
        }
    }
    return false;
}

bool cloud_is_same_addresses(yyjson_mut_val *a, yyjson_mut_val *b)
{
    JSON_EACH(address, a) {
        if (!has_address(b, address)) {
            return false;
        }
    }
    return yyjson_mut_arr_size(a) == yyjson_mut_arr_size(b);
}

static bool has_type(yyjson_mut_val *list, struct kvs_view type)
{
    return kube_json_list_find(list, "type", type) != NULL;
}

static bool is_ip(yyjson_mut_val *address, const struct kube_ip *ip)
{
    struct kube_ip other;

    return kube_ip_parse(kube_json_get_str(address, "address"), &other) &&
           memcmp(other.bytes, ip->bytes, sizeof ip->bytes) == 0;
}

/* The kubelet's address first, then those of other types. */
static bool prefer(struct control_sync *s,
                   yyjson_mut_val *given,
                   const struct kube_ip *ip,
                   yyjson_mut_val *list)
{
    yyjson_mut_val *preferred;

    JSON_EACH(address, given) {
        if (is_ip(address, ip)) {
            add(s, list, address);
        }
    }
    preferred = kube_json_copy(s->edit.doc, list);
    JSON_EACH(address, given) {
        if (!has_type(preferred, kube_json_get_str(address, "type"))) {
            add(s, list, address);
        }
    }
    return yyjson_mut_arr_size(preferred) > 0 || s->edit.failed;
}

bool cloud_arrange_addresses(struct control_sync *s,
                             yyjson_mut_val *node,
                             yyjson_mut_val *given,
                             yyjson_mut_val **ret_addresses)
{
    yyjson_mut_val *annotations = kube_json_get(kube_json_get(node, "metadata"), "annotations");
    yyjson_mut_val *present = kube_json_get(kube_json_get(node, "status"), "addresses");
    yyjson_mut_val *list = yyjson_mut_arr(s->edit.doc);
    struct kube_ip ip;
    bool is_known = true;

    *ret_addresses = NULL;
    if (yyjson_mut_arr_size(given) == 0) {
        return true;
    }
    if (kube_ip_parse(kube_json_get_str(annotations, PROVIDED_IP), &ip)) {
        is_known = prefer(s, given, &ip, list);
    } else {
        JSON_EACH(address, given) {
            add(s, list, address);
        }
    }
    JSON_EACH(address, present) {
        if (kube_json_is(address, "type", "Hostname") &&
            !has_type(given, VIEW_LITERAL("Hostname"))) {
            add(s, list, address);
        }
    }
    *ret_addresses = list;
    return is_known;
}
