/* The status of a ResourceClaim: its allocation, its users, and what drivers report. */
#include <stdio.h>

#include "kube/object/json/list_index.h"
#include "kube/object/json/ring.h"
#include "kube/object/kinds/devices/device.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/ip.h"

enum { CONFIG_MAX = 64, CONDITIONS_MAX = 8, INTERFACE_MAX = 256, HARDWARE_MAX = 128, IPS_MAX = 16 };

/* Deallocating a device also removes its status. */
void device_claim_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    yyjson_mut_val *status = kube_json_get(object, "status");
    yyjson_mut_val *devices = kube_json_get(status, "devices");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(devices);
    yyjson_mut_val *device;

    (void)e;
    while ((device = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_claim_find_device(kube_claim_results(old), device) != NULL &&
            kube_claim_find_device(kube_claim_results(object), device) == NULL) {
            ring_remove_item(&it);
        }
    }
    if (devices != NULL && kube_json_is_empty(devices)) {
        kube_json_remove(status, "devices");
    }
}

static void check_share(const struct check *c, void *ctx)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    struct kvs_view id = check_text_of(c->object);
    bool valid = id.len == sizeof form - 1;

    (void)ctx;
    for (size_t i = 0; valid && i < id.len; i++) {
        char x = ((const char *)id.data)[i];

        valid = form[i] == '-' ? x == '-' : (x >= '0' && x <= '9') || (x >= 'a' && x <= 'f');
    }
    if (!valid) {
        kube_errors_invalid(
            c->errors, c->path, kube_bad_string(id),
            "uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with "
            "lowercase hexadecimal characters");
    }
}

static void check_identity(const struct check *c)
{
    check_driver_name(c, "driver");
    device_check_in(c, "pool", device_check_pool_name, NULL);
    check_always(c, "device", kube_name_dns1123_label);
    device_check_if(c, "shareID", check_share, NULL);
}

/* The device's identity as errors show it; in the errors' arena. */
static struct kvs_view identity_of(const struct check *c)
{
    static const char *const members[][2] = {{"{\"Driver\":", "driver"},
                                             {",\"Pool\":", "pool"},
                                             {",\"Device\":", "device"},
                                             {",\"ShareID\":", "shareID"}};
    struct kvs_view copy = VIEW_LITERAL("");
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        buf_append_str(&text, members[i][0]);
        kube_json_quote(&text, check_text_of(kube_json_get(c->object, members[i][1])));
    }
    buf_append_u8(&text, '}');
    if (text.failed || arena_copy(&c->errors->arena, buf_view(&text), &copy) != 0) {
        c->errors->failed = true;
    }
    return copy;
}

static void check_interface_address(const struct check *c, void *ctx)
{
    struct kvs_view text = check_text_of(c->object);
    char canonical[KUBE_IP_TEXT_MAX];
    char why[2 * KUBE_IP_TEXT_MAX];
    struct kube_ip_range range;

    (void)ctx;
    if (!kube_ip_range_parse(text, &range)) {
        kube_errors_invalid(
            c->errors, c->path, kube_bad_string(text),
            "must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)");
    } else if (!view_equal(text, view_make(canonical, kube_ip_range_print(&range, canonical)))) {
        (void)snprintf(why, sizeof why, "must be in canonical form (\"%s\")", canonical);
        kube_errors_invalid(c->errors, c->path, kube_bad_string(text), why);
    }
}

static void check_report(const struct check *c, void *results)
{
    size_t n = yyjson_mut_arr_size(kube_json_get(c->object, "conditions"));
    struct kube_path path = kube_path_child(c->path, "conditions");
    struct check network;

    check_identity(c);
    if (kube_claim_find_device(results, c->object) == NULL) {
        kube_errors_invalid(c->errors, c->path, kube_bad_text(identity_of(c)),
                            "must be an allocated device in the claim");
    }
    if (n > CONDITIONS_MAX) {
        kube_errors_too_many(c->errors, &path, (int)n, CONDITIONS_MAX);
    }
    check_each(c, "conditions", check_standard_condition, NULL);
    device_check_if(c, "data", device_check_raw, NULL);
    check_enter(c, "networkData", &path, &network);
    device_check_length(&network, "interfaceName", INTERFACE_MAX);
    device_check_length(&network, "hardwareAddress", HARDWARE_MAX);
    device_check_list(&network, "ips", IPS_MAX, "", check_interface_address, NULL);
}

static void check_report_once(const struct check *c, void *ctx)
{
    struct kube_path member = kube_path_child(c->path, "deviceID");
    struct kvs_view identity = identity_of(c);

    (void)ctx;
    if (check_seen_text(c, identity)) {
        kube_errors_duplicate(c->errors, device_is_before_135(c) ? &member : c->path,
                              kube_bad_text(identity));
    }
}

static void check_result(const struct check *c, void *requests)
{
    device_check_in(c, "request", device_check_reference, requests);
    check_identity(c);
    device_check_binding_conditions(c);
}

static void check_allocated_config(const struct check *c, void *requests)
{
    static const char *const sources[] = {"FromClaim", "FromClass"};

    check_required_one_of(c, "source", sources, ARRAY_LEN(sources));
    device_check_config(c, requests);
}

static void check_allocation(const struct check *c, void *claim)
{
    struct kube_keymap requests;
    struct kube_path path;
    struct check devices;

    device_index_requests(c, kube_claim_requests(claim), &requests);
    check_enter(c, "devices", &path, &devices);
    device_check_list(&devices, "results", KUBE_CLAIM_DEVICES_MAX, NULL, check_result, &requests);
    device_check_list(&devices, "config", CONFIG_MAX, NULL, check_allocated_config, &requests);
    device_check_if(c, "nodeSelector", device_check_node_selector, NULL);
    kube_keymap_fini(&requests);
}

static void check_user(const struct check *c, void *ctx)
{
    (void)ctx;
    (void)check_required(c, "resource");
    (void)check_required(c, "name");
    (void)check_required(c, "uid");
}

static bool gains_user(yyjson_mut_val *claim, yyjson_mut_val *old)
{
    struct kube_list_index before;
    bool gains = false;

    kube_list_index_init(&before, kube_claim_users(old), NULL);
    JSON_EACH(user, kube_claim_users(claim)) {
        gains = gains || kube_list_index_find(&before, user) == NULL;
    }
    kube_list_index_fini(&before);
    return gains;
}

void device_claim_check_status(const struct check *status, yyjson_mut_val *object)
{
    yyjson_mut_val *old = status->change->old;

    device_check_list(status, "reservedFor", KUBE_CLAIM_USERS_MAX, "uid", check_user, NULL);
    check_each(status, "devices", check_report, kube_claim_results(object));
    check_each(status, "devices", check_report_once, NULL);
    if (kube_claim_allocation(object) == NULL) {
        if (!kube_json_is_empty(kube_claim_users(object))) {
            check_forbid(status, "reservedFor", "may not be specified when `allocated` is not set");
        }
        return;
    }
    if (kube_meta_is_deleting(object) && gains_user(object, old)) {
        check_forbid(status, "reservedFor",
                     "new entries may not be added while `deallocationRequested` or "
                     "`deletionTimestamp` are set");
    }
    if (kube_claim_allocation(old) != NULL) {
        check_immutable(status, status->old, "allocation");
    } else {
        device_check_in(status, "allocation", check_allocation, object);
    }
}
