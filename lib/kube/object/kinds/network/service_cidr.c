#include "kube/object/kinds/network/service_cidr.h"

#include "kube/object/kinds/network/ip_fields.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/ip.h"

static void check_cidr(const struct check *item, void *ctx)
{
    size_t *families = ctx;
    struct kvs_view text = kube_json_str(item->object);
    struct kube_ip_range range;

    ip_fields_need_canonical(item->errors, item->path, text, true);
    if (kube_ip_range_parse(text, &range)) {
        families[range.ip.is_four]++;
    }
}

static void check_cidrs(const struct check *spec, size_t n)
{
    size_t families[2] = {0};

    if (n == 0) {
        check_need(spec, "cidrs", "at least one CIDR required");
    } else if (n > 2) {
        pod_say_json(spec, "cidrs", spec->object, "may only hold up to 2 values");
    } else {
        check_each(spec, "cidrs", check_cidr, families);
    }
    if (families[0] > 1 || families[1] > 1) {
        check_say_list(spec, "cidrs", "string",
                       "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and "
                       "2001:db8::/64");
    }
}

static void check_kept(const struct check *item, void *old)
{
    yyjson_mut_val *before = yyjson_mut_arr_iter_next(old);

    if (before != NULL && !check_equal(item, item->object, before)) {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(kube_json_str(item->object)),
                            CHECK_IMMUTABLE);
    }
}

void service_cidr_validate(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    yyjson_mut_arr_iter old =
        yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(change->old, "spec"), "cidrs"));
    size_t n = yyjson_mut_arr_size(kube_json_get(spec.object, "cidrs"));
    bool gains_family = old.max == 1 && n == 2;

    if (change->old != NULL && n != old.max && !gains_family) {
        check_say_list(&spec, "cidrs", "string", CHECK_IMMUTABLE);
        return;
    }
    check_each(&spec, "cidrs", check_kept, &old);
    if (change->old == NULL || gains_family) {
        check_cidrs(&spec, n);
    }
}

static void
check_address_name(yyjson_mut_val *object, const char *field, struct kube_errors *errors)
{
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, field);

    if (kube_meta_text(object, field).len > 0) {
        ip_fields_need_canonical(errors, &path, kube_meta_text(object, field), false);
    }
}

void ip_address_validate(const struct kube_change *change,
                         yyjson_mut_val *object,
                         struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct kube_path parent_path;
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    struct check parent;

    check_address_name(object, "generateName", errors);
    check_address_name(object, "name", errors);
    check_enter(&spec, "parentRef", &parent_path, &parent);
    if (kube_json_is_set(parent.object)) {
        check_name(&parent, "group", kube_name_dns1123_subdomain);
        check_filled(&parent, "resource", "", kube_name_path_segment);
        check_filled(&parent, "name", "", kube_name_path_segment);
        check_name(&parent, "namespace", kube_name_path_segment);
    } else {
        check_need(&spec, "parentRef", "");
    }
    if (change->old != NULL) {
        check_immutable(&spec, kube_json_get(change->old, "spec"), "parentRef");
    }
}
