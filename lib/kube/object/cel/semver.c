/* Versions: semver('1.2.3').isLessThan(semver('2.0.0')). */
#include "kube/object/text/semver.h"

#include "kube/object/cel/library_int.h"

#define SEMVER "kubernetes.Semver"

static const struct kube_semver *version(const struct cel_value *v)
{
    return v->u.ref.data;
}

static int order(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    (void)cel_step(run, version(a)->pre.len + version(b)->pre.len); /* stops the run itself */
    return kube_semver_compare(version(a), version(b));
}

static bool equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
    return order(run, a, b) == 0;
}

static struct cel_value make(struct cel_run *run, struct kvs_view text, bool lenient)
{
    static const struct cel_class class = {.name = SEMVER, .equal = equal};
    struct kube_semver v;

    return kube_semver_parse(text, lenient, &v) ? kube_cel_object(run, &class, &v, sizeof v)
                                                : cel_fail(run, "invalid semantic version");
}

struct cel_value kube_cel_semver_of(struct cel_run *run, struct kvs_view text)
{
    return make(run, text, false);
}

static CEL_FUNCTION(semver)
{
    return make(run, args[0].u.text, n > 1 && args[1].u.boolean);
}

static CEL_FUNCTION(is_semver)
{
    struct kube_semver v;

    return cel_bool(kube_semver_parse(args[0].u.text, n > 1 && args[1].u.boolean, &v));
}

static CEL_FUNCTION(compare_to)
{
    return cel_int(order(run, &args[0], &args[1]));
}

static CEL_FUNCTION(is_greater_than)
{
    return cel_bool(order(run, &args[0], &args[1]) > 0);
}

static CEL_FUNCTION(is_less_than)
{
    return cel_bool(order(run, &args[0], &args[1]) < 0);
}

static CEL_FUNCTION(major_of)
{
    return cel_int((int64_t)version(args)->numbers[0]);
}

static CEL_FUNCTION(minor_of)
{
    return cel_int((int64_t)version(args)->numbers[1]);
}

static CEL_FUNCTION(patch_of)
{
    return cel_int((int64_t)version(args)->numbers[2]);
}

static const struct cel_function functions[] = {
    {"semver(string) -> " SEMVER, semver, &cel_cost_traverse, 0},
    {"semver(string, bool) -> " SEMVER, semver, &cel_cost_traverse, 0},
    {"isSemver(string) -> bool", is_semver, &cel_cost_traverse, 0},
    {"isSemver(string, bool) -> bool", is_semver, &cel_cost_traverse, 0},
    {"(" SEMVER ").compareTo(" SEMVER ") -> int", compare_to, NULL, 0},
    {"(" SEMVER ").isGreaterThan(" SEMVER ") -> bool", is_greater_than, NULL, 0},
    {"(" SEMVER ").isLessThan(" SEMVER ") -> bool", is_less_than, NULL, 0},
    {"(" SEMVER ").major() -> int", major_of, NULL, 0},
    {"(" SEMVER ").minor() -> int", minor_of, NULL, 0},
    {"(" SEMVER ").patch() -> int", patch_of, NULL, 0},
};

const struct cel_library kube_cel_semver = {functions, ARRAY_LEN(functions)};
