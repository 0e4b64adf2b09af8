/* Sets the IP families of a service. Afterwards spec.ipFamilyPolicy, ipFamilies and clusterIPs are
 * consistent, and require only families that the cluster has.
 *
 * A service gains or loses its second address only through an update, never because the cluster has
 * changed. */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "kube/access/admission/address_int.h"
#include "kube/object/kinds/network/ip_fields.h"
#include "kube/object/meta/field_error.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/names.h"
#include "kube/object/text/quote.h"

/* A service under validation. Field paths are built where they are needed. */
struct families {
    struct kube_admission *a;
    const struct kube_address_ranges *ranges;
    yyjson_mut_val *spec;
    yyjson_mut_val *old; /* NULL: a new service */
    struct kube_errors errors;
};

static const char *const family_names[] = {"IPv4", "IPv6"};

static bool cluster_has(const struct families *f, struct kvs_view family)
{
    return f->ranges->of[view_equal_str(family, "IPv6") ? KUBE_ADDRESS_IP6 : KUBE_ADDRESS_IP]
               .count > 0;
}

static bool cluster_has_two(const struct families *f)
{
    return cluster_has(f, view_str("IPv4")) && cluster_has(f, view_str("IPv6"));
}

static const char *family_of(struct kvs_view ip)
{
    return ip.len > 0 && memchr(ip.data, ':', ip.len) != NULL ? "IPv6" : "IPv4";
}

/* A headless service without a selector has no pods that would limit its families. */
static bool is_free_of_families(yyjson_mut_val *spec)
{
    return service_is_headless(spec) && kube_json_is_empty(kube_json_get(spec, "selector"));
}

/* ---- errors ---- */

static void
say_list(struct families *f, const struct kube_path *path, yyjson_mut_val *list, const char *why)
{
    BUF(text);

    buf_append_str(&text, "[]string{");
    JSON_EACH(item, list) {
        buf_append_str(&text, JSON_INDEX(item) == 0 ? "" : ", ");
        kube_quote(&text, kube_json_str(item));
    }
    buf_append_str(&text, "}");
    f->errors.failed = f->errors.failed || text.failed;
    kube_errors_invalid(&f->errors, path, kube_bad_text(buf_view(&text)), why);
}

static void say_ips(struct families *f, const char *why)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "clusterIPs");

    say_list(f, &path, kube_json_get(f->spec, "clusterIPs"), why);
}

static void say_policy(struct families *f, const char *why)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "ipFamilyPolicy");

    kube_errors_invalid(&f->errors, &path,
                        kube_bad_string(kube_json_get_str(f->spec, "ipFamilyPolicy")), why);
}

static void families_refuse(struct families *f)
{
    struct kube_admission *a = f->a;
    int err = kube_errors_result(&f->errors);
    struct kvs_view name;

    if (err == KVS_E_NOMEM || arena_copy(a->arena, kube_meta_name(a->object), &name) != 0) {
        a->edit.failed = true;
    } else {
        kube_status_invalid(a->status, a->route->resource, name, &f->errors);
        a->err = err;
    }
}

/* ---- individual fields ---- */

/* The address at `i` must match the family at `i`. The second address must be of another family
 * than the first. */
static void
check_ip(struct families *f, const struct kube_path *element, size_t i, struct kvs_view ip)
{
    struct kvs_view family =
        kube_json_str(yyjson_mut_arr_get(kube_json_get(f->spec, "ipFamilies"), i));
    struct kvs_view first =
        kube_json_str(yyjson_mut_arr_get_first(kube_json_get(f->spec, "clusterIPs")));
    struct kube_name_messages messages;
    char why[96];

    if (kube_gates_is_on(f->a->gates, KUBE_GATE_StrictIPCIDRValidation) &&
        !view_equal(ip,
                    kube_json_str(yyjson_mut_arr_get(kube_json_get(f->old, "clusterIPs"), i)))) {
        ip_fields_need_unambiguous(&f->errors, element, ip, false);
    }
    if (!kube_name_ip(ip, &messages)) {
        kube_errors_names(&f->errors, element, ip, &messages);
    } else if ((view_equal_str(family, "IPv4") || view_equal_str(family, "IPv6")) &&
               !view_equal_str(family, family_of(ip))) {
        (void)snprintf(why, sizeof why, "expected an %.*s value as indicated by `ipFamilies[%zu]`",
                       (int)family.len, (const char *)family.data, i);
        kube_errors_invalid(&f->errors, element, kube_bad_string(ip), why);
    } else if (i == 1 && view_equal_str(view_str(family_of(ip)), family_of(first))) {
        say_ips(f, "may specify no more than one IP for each IP family");
    }
}

static void check_ips(struct families *f)
{
    struct kvs_view ip = kube_json_get_str(f->spec, "clusterIP");
    yyjson_mut_val *ips = kube_json_get(f->spec, "clusterIPs");
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "clusterIPs");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(ips);
    yyjson_mut_val *item;

    if (ip.len == 0 && !kube_json_is_empty(ips)) {
        say_ips(f, "must be empty when `clusterIP` is not specified");
    } else if (ip.len > 0 && !view_equal(kube_json_str(yyjson_mut_arr_get_first(ips)), ip)) {
        say_ips(f, "first value must match `clusterIP`");
    }
    if (view_equal_str(ip, "None") && yyjson_mut_arr_size(ips) > 1) {
        say_ips(f, "'None' must be the first and only value");
    }
    for (size_t i = 0; (item = yyjson_mut_arr_iter_next(&at)) != NULL; i++) {
        struct kube_path element = kube_path_index(&path, i);

        if (i > 0 || !view_equal_str(kube_json_str(item), "None")) {
            check_ip(f, &element, i, kube_json_str(item));
        }
    }
    if (yyjson_mut_arr_size(ips) > 2) {
        say_ips(f, "may only hold up to 2 values");
    }
}

static void check_names(struct families *f)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "ipFamilies");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(f->spec, "ipFamilies"));
    struct kvs_view first = {NULL, 0};
    yyjson_mut_val *item;

    for (size_t i = 0; (item = yyjson_mut_arr_iter_next(&at)) != NULL; i++) {
        struct kube_path element = kube_path_index(&path, i);
        struct kvs_view name = kube_json_str(item);

        if (!view_equal_str(name, family_names[0]) && !view_equal_str(name, family_names[1])) {
            kube_errors_not_supported(&f->errors, &element, kube_bad_string(name), family_names,
                                      ARRAY_LEN(family_names));
        } else if (i > 0 && view_equal(name, first)) {
            kube_errors_duplicate(&f->errors, &element, kube_bad_string(name));
        }
        first = i == 0 ? name : first;
    }
}

static void check_policy(struct families *f)
{
    static const char *const policies[] = {"PreferDualStack", "RequireDualStack", "SingleStack"};
    struct kvs_view policy = kube_json_get_str(f->spec, "ipFamilyPolicy");
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "ipFamilyPolicy");

    for (size_t i = 0; i < ARRAY_LEN(policies); i++) {
        if (view_equal_str(policy, policies[i])) {
            return;
        }
    }
    kube_errors_not_supported(&f->errors, &path, kube_bad_string(policy), policies,
                              ARRAY_LEN(policies));
}

/* ---- consistency between fields ---- */

static void default_policy(struct families *f)
{
    struct kvs_view before = kube_json_get_str(f->old, "ipFamilyPolicy");

    if (kube_json_is_set(kube_json_get(f->spec, "ipFamilyPolicy"))) {
        return;
    }
    if (before.len > 0) {
        edit_text(&f->a->edit, f->spec, "ipFamilyPolicy", before);
    } else {
        edit_default_text(&f->a->edit, f->spec, "ipFamilyPolicy",
                          is_free_of_families(f->spec) ? "RequireDualStack" : "SingleStack");
    }
}

static bool is_single(const struct families *f)
{
    return kube_json_is(f->spec, "ipFamilyPolicy", "SingleStack");
}

static bool is_as_before(const struct families *f, const char *name)
{
    yyjson_mut_val *now = kube_json_get(f->spec, name);
    yyjson_mut_val *before = kube_json_get(f->old, name);

    return kube_json_is_empty(now) ? kube_json_is_empty(before)
                                   : before != NULL && kube_json_equal(now, before);
}

/* An unchanged PreferDualStack service keeps its addresses, even if it has only one. */
static bool is_settled(const struct families *f)
{
    return f->old != NULL && kube_json_is(f->spec, "ipFamilyPolicy", "PreferDualStack") &&
           is_as_before(f, "ipFamilyPolicy") && is_as_before(f, "type") &&
           is_as_before(f, "clusterIPs") && is_as_before(f, "ipFamilies");
}

static bool is_reduced(const struct families *f, const char *name)
{
    size_t n = yyjson_mut_arr_size(kube_json_get(f->spec, name));

    return n > 0 && n < yyjson_mut_arr_size(kube_json_get(f->old, name));
}

/* An update that changes only the policy to SingleStack also releases the second address. */
static void follow_policy(struct families *f)
{
    static const char *const lists[] = {"clusterIPs", "ipFamilies"};
    static const char *const released[] = {
        "must be 'SingleStack' to release the secondary cluster IP",
        "must be 'SingleStack' to release the secondary IP family"};
    static const char *const several[] = {
        "must be 'RequireDualStack' or 'PreferDualStack' when multiple cluster IPs are specified",
        "must be 'RequireDualStack' or 'PreferDualStack' when multiple IP families are specified"};

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *list = kube_json_get(f->spec, lists[i]);

        if (is_single(f) && yyjson_mut_arr_size(list) == 2 && f->old != NULL &&
            is_as_before(f, lists[i])) {
            (void)yyjson_mut_arr_remove_last(list);
        } else if (is_single(f) && yyjson_mut_arr_size(list) == 2) {
            say_policy(f, several[i]);
        } else if (!is_single(f) && is_reduced(f, lists[i])) {
            say_policy(f, released[i]);
        }
    }
}

/* Infers the families from the given addresses. */
static void infer(struct families *f)
{
    yyjson_mut_val *ips = kube_json_get(f->spec, "clusterIPs");
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "clusterIPs");

    for (size_t i = yyjson_mut_arr_size(kube_json_get(f->spec, "ipFamilies"));
         !service_is_headless(f->spec) && i < yyjson_mut_arr_size(ips); i++) {
        const char *family = family_of(kube_json_str(yyjson_mut_arr_get(ips, i)));
        struct kube_path element = kube_path_index(&path, i);
        char why[48];

        if (cluster_has(f, view_str(family))) {
            edit_push(&f->a->edit, edit_list(&f->a->edit, f->spec, "ipFamilies"),
                      yyjson_mut_str(f->a->doc, family));
        } else {
            (void)snprintf(why, sizeof why, "%s is not configured on this cluster", family);
            say_list(f, &element, ips, why);
        }
    }
}

/* The cluster must have the requested families. */
static void check_cluster(struct families *f)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "ipFamilies");

    if (kube_json_is(f->spec, "ipFamilyPolicy", "RequireDualStack") && !cluster_has_two(f)) {
        say_policy(f, "this cluster is not configured for dual-stack services");
    }
    JSON_EACH(item, kube_json_get(f->spec, "ipFamilies")) {
        struct kube_path element = kube_path_index(&path, JSON_INDEX(item));

        if (!cluster_has(f, kube_json_str(item))) {
            kube_errors_invalid(&f->errors, &element, kube_bad_string(kube_json_str(item)),
                                "not configured on this cluster");
        }
    }
}

static void add_missing(struct families *f)
{
    struct kube_edit *e = &f->a->edit;
    yyjson_mut_val *families;

    edit_default_list(e, f->spec, "ipFamilies", family_names[f->ranges->is_six_first]);
    families = kube_json_get(f->spec, "ipFamilies");
    if (!is_single(f) && yyjson_mut_arr_size(families) == 1 &&
        (cluster_has_two(f) || is_free_of_families(f->spec))) {
        bool is_four = view_equal_str(kube_json_str(yyjson_mut_arr_get_first(families)), "IPv4");

        edit_push(e, families, yyjson_mut_str(e->doc, family_names[is_four]));
    }
}

void service_set_families(struct kube_admission *a,
                          const struct kube_address_ranges *ranges,
                          yyjson_mut_val *spec,
                          yyjson_mut_val *old)
{
    struct kvs_view ip = kube_json_get_str(spec, "clusterIP");
    struct families f = {.a = a, .ranges = ranges, .spec = spec, .old = old};

    if (!service_has_ip(spec)) {
        return;
    }
    if (ip.len > 0 && kube_json_is_empty(kube_json_get(spec, "clusterIPs"))) {
        edit_push(&a->edit, edit_list(&a->edit, spec, "clusterIPs"),
                  yyjson_mut_strncpy(a->doc, ip.data, ip.len));
    }
    if (is_settled(&f)) {
        return;
    }
    default_policy(&f);
    kube_errors_init(&f.errors);
    f.errors.minor = kube_gates_minor(a->gates);
    check_ips(&f);
    check_names(&f);
    check_policy(&f);
    if (f.errors.count == 0) {
        follow_policy(&f);
        infer(&f);
    }
    if (f.errors.count == 0 && !is_free_of_families(spec)) {
        check_cluster(&f);
    }
    if (kube_errors_result(&f.errors) != 0) {
        families_refuse(&f);
    } else {
        add_missing(&f);
    }
    kube_errors_fini(&f.errors);
}
