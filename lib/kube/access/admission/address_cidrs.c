/* Allocates cluster IPs from ServiceCIDRs. The range of --service-cluster-ip-range comes first,
 * and needs no object, so it also works while the cluster starts or after the flag has changed. */
#include "kube/access/admission/address_int.h"
#include "kube/access/admission/ip_address.h"
#include "kube/object/meta/condition.h"

static bool is_usable(const struct kube_item *item, yyjson_mut_val *object)
{
    return !item->is_deleting && (kube_condition_find(object, "Ready") == NULL ||
                                  kube_condition_is_true(object, "Ready"));
}

/* The texts of the usable ranges, of both families, in order of preference. */
static yyjson_mut_val *usable_cidrs(struct kube_admission *a, const struct kube_address_range *own)
{
    yyjson_mut_val *all = yyjson_mut_arr(a->doc);
    const struct kube_item *item;
    struct admit_walk walk;
    bool is_listed = false;
    bool is_wanted = false;

    edit_push(&a->edit, all, yyjson_mut_str(a->doc, own->text));
    admit_walk_begin(a, KUBE_RES_SERVICE_CIDR, view_str(""), &walk);
    while ((item = admit_walk_next(&walk)) != NULL) {
        yyjson_mut_val *object = admit_parse(a, item);
        yyjson_mut_val *cidrs = kube_json_get(kube_json_get(object, "spec"), "cidrs");
        yyjson_mut_val *cidr;

        while ((cidr = yyjson_mut_arr_remove_first(cidrs)) != NULL) {
            if (yyjson_mut_equals_str(cidr, own->text)) {
                is_listed = true;
                is_wanted = is_wanted || is_usable(item, object);
            } else if (is_usable(item, object)) {
                edit_push(&a->edit, all, cidr);
            }
        }
    }
    if (is_listed && !is_wanted) {
        (void)yyjson_mut_arr_remove_first(all);
    }
    return all;
}

static bool is_reserved(struct kube_admission *a, const struct kube_address *address)
{
    char key[KUBE_ADDRESS_KEY_MAX];
    const struct kube_item *item =
        admit_get(a, KUBE_RES_IP_ADDRESS, view_str(""), kube_ip_address_key(address, key));

    return item != NULL && !kube_ip_address_is_managed(item);
}

const char *cidrs_refuse(struct kube_admission *a,
                         const struct kube_address_range *own,
                         const struct kube_address *address)
{
    char text[ADDRESS_TEXT_MAX];
    struct kube_ip ip;

    address_print(address, text);
    JSON_EACH(cidr, usable_cidrs(a, own)) {
        if (kube_ip_parse(view_str(text), &ip) && kube_service_cidr_has(kube_json_str(cidr), &ip)) {
            return is_reserved(a, address) ? "provided IP is already allocated" : NULL;
        }
    }
    return "the provided network does not match the current range";
}

static struct kube_address_list reserved_addresses(struct kube_admission *a)
{
    struct kube_address_list list = {0};
    const struct kube_item *item;
    struct admit_walk walk;

    admit_walk_begin(a, KUBE_RES_IP_ADDRESS, view_str(""), &walk);
    list.items = arena_calloc(a->arena, walk.cache->objects.count + 1, sizeof *list.items);
    a->edit.failed = a->edit.failed || list.items == NULL;
    while (list.items != NULL && (item = admit_walk_next(&walk)) != NULL) {
        if (!kube_ip_address_is_managed(item) &&
            address_parse_ip(item->name, &list.items[list.n])) {
            list.n++;
        }
    }
    return list;
}

static bool choose_among(struct kube_admission *a,
                         yyjson_mut_val *cidrs,
                         bool look,
                         struct kube_address *address)
{
    struct kube_address_list reserved =
        look ? reserved_addresses(a) : (struct kube_address_list){0};
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(cidrs);
    struct kube_address_range range;
    yyjson_mut_val *cidr;

    while ((cidr = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (address_range_of(kube_json_str(cidr), address->kind, &range) &&
            address_choose(a, &range, &reserved, look, address)) {
            return true;
        }
    }
    return false;
}

bool cidrs_choose(struct kube_admission *a,
                  const struct kube_address_range *own,
                  bool look,
                  struct kube_address *address)
{
    yyjson_mut_val *cidrs = usable_cidrs(a, own);

    return (!look && choose_among(a, cidrs, false, address) && !is_reserved(a, address)) ||
           choose_among(a, cidrs, true, address);
}
