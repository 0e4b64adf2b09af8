/* Which devices a DeviceTaintRule taints. Any thread. */
#ifndef KUBE_POD_TAINT_RULE_H
#define KUBE_POD_TAINT_RULE_H

#include "kube/object/json/fields.h"

/* An empty selector selects all devices, and an absent one none. */
static inline bool kube_taint_rule_selects(struct resourcev1_device_taint_rule rule,
                                           struct kvs_view driver,
                                           struct kvs_view pool,
                                           struct kvs_view device)
{
    struct resourcev1_device_taint_selector s = FIELD(rule, spec, deviceSelector);

    return kube_json_is_set(s.json) &&
           (!FIELD_IS_SET(s, pool) || view_equal(FIELD_TEXT(s, pool), pool)) &&
           (!FIELD_IS_SET(s, device) || view_equal(FIELD_TEXT(s, device), device)) &&
           (!FIELD_IS_SET(s, driver) || view_equal(FIELD_TEXT(s, driver), driver));
}

#endif
