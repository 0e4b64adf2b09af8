#include "kube/object/cel/environment.h"

#include <string.h>

#include "base/view.h"
#include "cel/library.h"
#include "kube/object/cel/library_int.h"
#include "kube/object/schema/gates.h"
#include "kube/object/text/zone.h"

static bool zone_offset(struct kvs_view name, int64_t seconds, int32_t *ret_offset)
{
    struct kube_zone *zone;

    if (kube_zone_open(name, &zone, NULL) != 0) {
        return false;
    }
    *ret_offset = kube_zone_offset(zone, seconds);
    kube_zone_close(zone);
    return true;
}

#define OBJECT(type_name)                                                                          \
    {                                                                                              \
        .kind = CEL_TYPE_OBJECT, .name = (type_name)                                               \
    }

static int add_library(struct cel_env *env, const struct cel_library *library, bool is_strict)
{
    int err = 0;

    for (size_t i = 0; i < library->n_functions && err == 0; i++) {
        const struct cel_library one = {&library->functions[i], 1};
        const char *signature = library->functions[i].signature;

        if (!is_strict || (strcmp(signature, "(string).reverse() -> string") != 0 &&
                           strcmp(signature, "(kubernetes.Quantity).sign() -> int") != 0)) {
            err = cel_env_add_library(env, &one);
        }
    }
    return err;
}

static int add_all(struct cel_env *env, bool is_strict)
{
    static const struct cel_library *const libraries[] = {
        &cel_optionals, &cel_strings,    &cel_formatting, &cel_sets,        &kube_cel_quantity,
        &kube_cel_urls, &kube_cel_lists, &kube_cel_net,   &kube_cel_format, &kube_cel_regex,
    };
    static const struct cel_type types[] = {
        OBJECT("kubernetes.Quantity"),
        OBJECT("kubernetes.URL"),
        OBJECT("net.IP"),
        OBJECT("net.CIDR"),
        OBJECT("kubernetes.NamedFormat"),
    };
    int err = cel_env_add_standard(env);

    for (size_t i = 0; i < ARRAY_LEN(libraries) && err == 0; i++) {
        err = add_library(env, libraries[i], is_strict);
    }
    for (size_t i = 0; i < ARRAY_LEN(types) && err == 0; i++) {
        err = cel_env_add_type(env, types[i].name, &types[i]);
    }
    if (err == 0) {
        err = cel_env_add_type(env, "optional_type", &cel_type_of[CEL_TYPE_OPTIONAL]);
    }
    return err;
}

/* By the first release that accepts them in new expressions. */
static const struct {
    unsigned minor;
    const struct cel_library *library;
    unsigned features;
} additions[] = {
    {33, &cel_optional_items, 0},
    {33, &cel_transforms, CEL_TWO_VARIABLES},
    {34, &kube_cel_semver, 0},
    {35, &cel_lists, CEL_SORT_BY},
};

static struct cel_env *environment_new(bool is_strict, unsigned minor, unsigned more)
{
    unsigned features = CEL_OPTIONALS | CEL_FREE_TESTS | CEL_STRICT | CEL_SCHEMA_ESTIMATES | more;
    struct cel_env *env;
    int err;

    for (size_t i = 0; i < ARRAY_LEN(additions) && additions[i].minor <= minor; i++) {
        features |= additions[i].features;
    }
    env = cel_env_new(NULL, features);
    if (env == NULL) {
        return NULL;
    }
    cel_env_set_zones(env, zone_offset);
    cel_env_set_costs(env, kube_cel_costs, kube_cel_n_costs);
    err = add_all(env, is_strict);
    for (size_t i = 0; err == 0 && i < ARRAY_LEN(additions) && additions[i].minor <= minor; i++) {
        err = cel_env_add_library(env, additions[i].library);
    }
    if (err != 0) {
        cel_env_free(env);
        return NULL;
    }
    return env;
}

struct cel_env *kube_cel_env_new(void)
{
    return environment_new(false, KUBE_MINOR_LATEST, CEL_SAME_ITEMS);
}

struct cel_env *kube_cel_env_new_untyped(void)
{
    return environment_new(false, KUBE_MINOR_LATEST, 0);
}

struct cel_env *kube_cel_env_new_strict(unsigned minor)
{
    return environment_new(true, minor, CEL_SAME_ITEMS);
}

struct cel_value
kube_cel_object(struct cel_run *run, const struct cel_class *class, const void *data, size_t size)
{
    /* The arena aligns to 8 bytes. */
    char *memory = arena_alloc(run->arena, size + 8);

    if (memory == NULL) {
        return cel_no_memory(run);
    }
    memory += (uintptr_t)memory % 16;
    memcpy(memory, data, size);
    return (struct cel_value){.kind = CEL_OBJECT, .u.ref = {.class = class, .data = memory}};
}

struct cel_value kube_cel_refuse(struct cel_run *run, const char *what, struct buf *why)
{
    struct cel_value error =
        why->failed ? cel_no_memory(run) : cel_fail(run, "%s%s", what, (const char *)why->data);

    buf_fini(why);
    return error;
}

struct cel_value kube_cel_text(struct cel_run *run, const char *text, size_t len)
{
    char *copy = arena_strndup(run->arena, text, len);

    return copy == NULL ? cel_no_memory(run) : cel_string(view_make(copy, len));
}
