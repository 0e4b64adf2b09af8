/* Defaults and validation of DeviceTaintRules. */
#include "kube/object/json/fields.h"
#include "kube/object/kinds/devices/device.h"

enum { CONDITIONS_MAX = 8 };

static struct resourcev1_device_taint taint_of(yyjson_mut_val *rule)
{
    return FIELD(JSON_AS(resourcev1_device_taint_rule, rule), spec, taint);
}

static void taint_stamp(struct kube_edit *e, yyjson_mut_val *rule)
{
    edit_text(e, edit_object(e, edit_object(e, rule, "spec"), "taint"), "timeAdded",
              e->change->now);
}

void device_rule_prepare(struct kube_edit *e, yyjson_mut_val *object)
{
    if (!FIELD_IS_SET(taint_of(object), timeAdded)) {
        taint_stamp(e, object);
    }
}

/* Tolerations count from the change of the effect, unless the client gives another time. */
void device_rule_prepare_update(struct kube_edit *e, yyjson_mut_val *object, yyjson_mut_val *old)
{
    struct resourcev1_device_taint now = taint_of(object);
    struct resourcev1_device_taint before = taint_of(old);

    if (!FIELD_IS_SET(now, timeAdded) ||
        (!view_equal(FIELD_TEXT(now, effect), FIELD_TEXT(before, effect)) &&
         kube_json_equal(FIELD(now, timeAdded).json, FIELD(before, timeAdded).json))) {
        taint_stamp(e, object);
    }
}

static void check_device_selector(const struct check *c, void *ctx)
{
    if (device_has(c, "driver")) {
        check_driver_name(c, "driver");
    }
    device_check_if(c, "pool", device_check_pool_name, ctx);
    check_if_set(c, "device", kube_name_dns1123_label);
}

void device_rule_validate(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path path;
    struct check spec;

    check_enter(&root, "spec", &path, &spec);
    device_check_if(&spec, "deviceSelector", check_device_selector, NULL);
    device_check_in(&spec, "taint", device_check_taint, NULL);
}

void device_rule_check_status(const struct check *status, yyjson_mut_val *object)
{
    (void)object;
    device_check_list(status, "conditions", CONDITIONS_MAX, NULL, check_standard_condition, NULL);
}
