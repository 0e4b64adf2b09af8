/* The requestPolicy of a device's capacity: which amounts a claim can get of it. */
#include <stdio.h>

#include "kube/object/kinds/devices/device.h"

enum { VALUES_MAX = 10, WHY_MAX = 192 };

struct amount {
    struct kube_quantity q;
    char text[KUBE_QUANTITY_TEXT_MAX];
    bool is_set;
};

struct policy {
    struct amount capacity;
    struct amount usual; /* the default */
    struct amount previous;
    bool lists_default;
};

static struct amount amount_of(yyjson_mut_val *value)
{
    struct amount a = {0};

    a.is_set = kube_quantity_parse(check_text_of(value), &a.q, NULL) == 0;
    (void)kube_quantity_print(&a.q, a.text);
    return a;
}

/* Reports `a` if it compares to `limit` as `sign` says. `name` NULL: at `c` itself. */
static void check_bound(const struct check *c,
                        const char *name,
                        const struct amount *a,
                        int sign,
                        const struct amount *limit,
                        const char *what)
{
    struct kube_path path = name == NULL ? *c->path : kube_path_child(c->path, name);
    char why[WHY_MAX];

    if (a->is_set && limit->is_set && sign * kube_quantity_compare(&a->q, &limit->q) > 0) {
        (void)snprintf(why, sizeof why, "%s: %s", what, limit->text);
        kube_errors_invalid(c->errors, &path, kube_bad_string(view_str(a->text)), why);
    }
}

static void check_value(const struct check *c, void *ctx)
{
    struct policy *p = ctx;
    struct amount value = amount_of(c->object);
    char whole[KUBE_QUANTITY_TEXT_MAX];

    if (p->previous.is_set && value.q.nano < p->previous.q.nano) {
        kube_errors_invalid(c->errors, c->path, kube_bad_string(view_str(value.text)),
                            "values must be sorted in ascending order");
    }
    check_bound(c, NULL, &value, 1, &p->capacity, "option is larger than capacity value");
    (void)snprintf(whole, sizeof whole, "%lld", (long long)kube_quantity_value(&value.q));
    if (check_seen_text(c, view_str(whole))) {
        kube_errors_duplicate(c->errors, c->path, kube_bad_string(view_str(whole)));
    }
    p->lists_default = p->lists_default || value.q.nano == p->usual.q.nano;
    p->previous = value;
}

static void check_step(const struct check *c,
                       const struct policy *p,
                       const struct amount *min,
                       const struct amount *max)
{
    const struct amount *const on_grid[] = {&p->usual, max};
    struct amount step = amount_of(kube_json_get(c->object, "step"));
    struct amount first = *min;
    char why[WHY_MAX];

    if (step.q.nano <= 0) {
        check_say(c, "step", kube_bad_string(view_str(step.text)), "must be greater than zero");
        return;
    }
    kube_quantity_add(&first.q, &step.q);
    (void)kube_quantity_print(&first.q, first.text);
    if (first.q.nano > p->capacity.q.nano) {
        (void)snprintf(why, sizeof why, "one step %s is larger than capacity value: %s", first.text,
                       p->capacity.text);
        check_say(c, "step", kube_bad_string(view_str(step.text)), why);
    }
    (void)snprintf(why, sizeof why, "value is not a multiple of a given step (%s) from (%s)",
                   step.text, min->text);
    for (size_t i = 0; i < ARRAY_LEN(on_grid); i++) {
        __int128 offset =
            (__int128)kube_quantity_value(&on_grid[i]->q) - kube_quantity_value(&min->q);

        if (on_grid[i]->is_set && offset % kube_quantity_value(&step.q) != 0) {
            check_say(c, "step", kube_bad_string(view_str(on_grid[i]->text)), why);
        }
    }
}

static void check_valid_range(const struct check *c, void *ctx)
{
    const struct policy *p = ctx;
    struct amount min = amount_of(kube_json_get(c->object, "min"));
    struct amount max = amount_of(kube_json_get(c->object, "max"));

    if (!min.is_set) {
        check_need(c, "min", "required when validRange is defined");
        return;
    }
    check_bound(c, "min", &min, 1, &p->capacity, "min is larger than capacity value");
    check_bound(c, "min", &p->usual, -1, &min, "default is less than min");
    check_bound(c, "max", &min, 1, &max, "min is larger than max");
    check_bound(c, "max", &max, 1, &p->capacity, "max is larger than capacity value");
    check_bound(c, "max", &p->usual, 1, &max, "default is more than max");
    if (device_has(c, "step")) {
        check_step(c, p, &min, &max);
    }
}

/* `ctx` is the capacity's value. */
void device_check_capacity_policy(const struct check *c, void *ctx)
{
    struct policy p = {.capacity = amount_of(ctx),
                       .usual = amount_of(kube_json_get(c->object, "default"))};
    bool has_values = !kube_json_is_empty(kube_json_get(c->object, "validValues"));
    bool has_range = device_has(c, "validRange");

    if (has_values && has_range) {
        kube_errors_forbidden(c->errors, c->path,
                              "exactly one policy can be specified, cannot specify \"validValues\" "
                              "and \"validRange\" at the same time");
    } else if ((has_values || has_range) && !p.usual.is_set) {
        check_need(c, "default",
                   has_values ? "required when validValues is defined"
                              : "required when validRange is defined");
    } else if (has_values) {
        device_check_list(c, "validValues", VALUES_MAX, NULL, check_value, &p);
        if (!p.lists_default) {
            check_say(c, "validValues", kube_bad_string(view_str(p.usual.text)),
                      "default value is not valid according to the requestPolicy");
        }
    } else {
        device_check_if(c, "validRange", check_valid_range, &p);
    }
}
