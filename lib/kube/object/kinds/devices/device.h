/* The kinds of resource.k8s.io, and the checks that they share. */
#ifndef KUBE_KINDS_DEVICE_H
#define KUBE_KINDS_DEVICE_H

#include "kube/object/kinds/status.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/pod/resource_claims.h"

strategy_edit_fn device_claim_default, device_template_default, device_slice_prepare;
strategy_carry_fn device_claim_prepare_update, device_slice_prepare_update;
strategy_check_fn device_class_validate, device_claim_validate, device_template_validate,
    device_slice_validate;
strategy_warn_fn device_slice_warn;
status_check_fn device_claim_check_status, device_check_extended_status;

strategy_edit_fn device_rule_prepare;
strategy_carry_fn device_rule_prepare_update;
strategy_check_fn device_rule_validate;
status_check_fn device_rule_check_status;
check_item_fn device_check_taint;

/* 1.35 changed the paths and types of several errors. */
static inline bool device_is_before_135(const struct check *c)
{
    return !check_since(c, 35);
}

static inline bool device_has(const struct check *c, const char *name)
{
    return kube_json_is_set(kube_json_get(c->object, name));
}

/* Calls `fn` for a member: always, or only if it is set. */
void device_check_in(const struct check *c, const char *name, check_item_fn *fn, void *ctx);
void device_check_if(const struct check *c, const char *name, check_item_fn *fn, void *ctx);

/* A list of at most `max` items. `key` is the member that must be unique; "": the item itself;
 * NULL: none. */
void device_check_list(const struct check *c,
                       const char *name,
                       size_t max,
                       const char *key,
                       check_item_fn *fn,
                       void *ctx);

/* These check `c->object`. The `ctx` of the last two is a map from device_index_requests. */
check_item_fn device_check_pool_name, device_check_attribute_name, device_check_raw,
    device_check_node_selector, device_check_capacity_policy, device_check_reference,
    device_check_config;

/* Adds a borrowed name to a set. */
void device_index_name(const struct check *c, struct kube_keymap *names, struct kvs_view name);
/* The names "request" and "request/subrequest". Free with kube_keymap_fini. */
void device_index_requests(const struct check *c,
                           yyjson_mut_val *requests,
                           struct kube_keymap *ret);

void device_check_length(const struct check *c, const char *name, size_t max);
void device_check_effect(const struct check *c);
void device_check_binding_conditions(const struct check *c);

#endif
