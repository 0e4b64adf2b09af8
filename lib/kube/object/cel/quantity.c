/* Quantities: quantity('1.5Gi').isGreaterThan(quantity('1G')). */
#include "kube/object/text/quantity.h"

#include "kube/object/cel/library_int.h"

static const struct kube_quantity *amount(const struct cel_value *v)
{
    return v->u.ref.data;
}

static bool equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    (void)run;
    return kube_quantity_compare(amount(a), amount(b)) == 0;
}

static const struct cel_class quantity_class = {.name = "kubernetes.Quantity", .equal = equal};

static struct cel_value make(struct cel_run *run, const struct kube_quantity *q)
{
    return kube_cel_object(run, &quantity_class, q, sizeof *q);
}

static CEL_FUNCTION(quantity)
{
    struct kube_quantity q;
    const char *why;

    return kube_quantity_parse(args[0].u.text, &q, &why) == 0 ? make(run, &q)
                                                              : cel_fail(run, "%s", why);
}

struct cel_value kube_cel_quantity_of(struct cel_run *run, struct kvs_view text)
{
    const struct cel_value arg = cel_string(text);

    return quantity(run, &arg, 1);
}

static CEL_FUNCTION(is_quantity)
{
    struct kube_quantity q;

    return cel_bool(kube_quantity_parse(args[0].u.text, &q, NULL) == 0);
}

static CEL_FUNCTION(sign)
{
    __int128 nano = amount(&args[0])->nano;

    return cel_int((nano > 0) - (nano < 0));
}

static CEL_FUNCTION(compare_to)
{
    int order = kube_quantity_compare(amount(&args[0]), amount(&args[1]));

    return cel_int((order > 0) - (order < 0));
}

static CEL_FUNCTION(is_greater_than)
{
    return cel_bool(kube_quantity_compare(amount(&args[0]), amount(&args[1])) > 0);
}

static CEL_FUNCTION(is_less_than)
{
    return cel_bool(kube_quantity_compare(amount(&args[0]), amount(&args[1])) < 0);
}

/* False if it has a fraction, or is out of range. */
static bool whole(const struct cel_value *v, int64_t *ret_value)
{
    __int128 nano = amount(v)->nano;

    if (nano % 1000000000 != 0 || nano / 1000000000 > INT64_MAX || nano / 1000000000 < INT64_MIN) {
        return false;
    }
    *ret_value = (int64_t)(nano / 1000000000);
    return true;
}

static CEL_FUNCTION(is_integer)
{
    int64_t value;

    return cel_bool(whole(&args[0], &value));
}

static CEL_FUNCTION(as_integer)
{
    int64_t value;

    return whole(&args[0], &value) ? cel_int(value)
                                   : cel_fail(run, "cannot convert value to integer");
}

static CEL_FUNCTION(as_float)
{
    return cel_double(kube_quantity_float(amount(&args[0])));
}

/* The second operand, which may be an integer. */
static struct kube_quantity other(const struct cel_value *v)
{
    return v->kind == CEL_INT ? kube_quantity_make(v->u.integer, 0, KUBE_QUANTITY_DECIMAL_EXPONENT)
                              : *amount(v);
}

static CEL_FUNCTION(add)
{
    struct kube_quantity sum = *amount(&args[0]);
    struct kube_quantity more = other(&args[1]);

    kube_quantity_add(&sum, &more);
    return make(run, &sum);
}

static CEL_FUNCTION(sub)
{
    struct kube_quantity rest = *amount(&args[0]);
    struct kube_quantity less = other(&args[1]);

    kube_quantity_sub(&rest, &less);
    return make(run, &rest);
}

#define QUANTITY "kubernetes.Quantity"

static const struct cel_function functions[] = {
    {"quantity(string) -> " QUANTITY, quantity, NULL, 0},
    {"isQuantity(string) -> bool", is_quantity, NULL, 0},
    {"sign(" QUANTITY ") -> int", sign, NULL, 0},
    {"(" QUANTITY ").sign() -> int", sign, NULL, 0},
    {"(" QUANTITY ").isGreaterThan(" QUANTITY ") -> bool", is_greater_than, NULL, 0},
    {"(" QUANTITY ").isLessThan(" QUANTITY ") -> bool", is_less_than, NULL, 0},
    {"(" QUANTITY ").compareTo(" QUANTITY ") -> int", compare_to, NULL, 0},
    {"(" QUANTITY ").isInteger() -> bool", is_integer, NULL, 0},
    {"(" QUANTITY ").asInteger() -> int", as_integer, NULL, 0},
    {"(" QUANTITY ").asApproximateFloat() -> double", as_float, NULL, 0},
    {"(" QUANTITY ").add(" QUANTITY ") -> " QUANTITY, add, NULL, 0},
    {"(" QUANTITY ").add(int) -> " QUANTITY, add, NULL, 0},
    {"(" QUANTITY ").sub(" QUANTITY ") -> " QUANTITY, sub, NULL, 0},
    {"(" QUANTITY ").sub(int) -> " QUANTITY, sub, NULL, 0},
};

const struct cel_library kube_cel_quantity = {functions, ARRAY_LEN(functions)};
