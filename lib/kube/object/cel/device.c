#include "kube/object/cel/device.h"

#include "base/alloc.h"
#include "cel/program.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/library_int.h"
#include "kube/object/cel/value.h"
#include "kube/object/pod/resource_claims.h"

enum { PROGRAMS_MAX = 256, RUN_BYTES_MAX = 64 << 20, EXPRESSION_MAX = 10240, LIST_MAX = 32 };

/* --- types ------------------------------------------------------------------------------------ */

#define SIZED(type_kind, size, key, value)                                                         \
    {                                                                                              \
        .kind = (type_kind), .params = {(key), (value)}, .size_max = (size), .has_size = true      \
    }

static const struct cel_type domain_type = SIZED(CEL_TYPE_STRING, 63, NULL, NULL);
static const struct cel_type name_type = SIZED(CEL_TYPE_STRING, 32, NULL, NULL);
static const struct cel_type attribute_type = SIZED(CEL_TYPE_DYN, 64, NULL, NULL);
static const struct cel_type amount_type = {.kind = CEL_TYPE_OBJECT, .name = "kubernetes.Quantity"};
static const struct cel_type attributes_type = SIZED(CEL_TYPE_MAP, 32, &name_type, &attribute_type);
static const struct cel_type amounts_type = SIZED(CEL_TYPE_MAP, 32, &name_type, &amount_type);

static const struct cel_type *
device_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    static const struct cel_type attributes =
        SIZED(CEL_TYPE_MAP, 32, &domain_type, &attributes_type);
    static const struct cel_type capacity = SIZED(CEL_TYPE_MAP, 32, &domain_type, &amounts_type);

    (void)object;
    (void)arena;
    if (view_equal_str(name, "driver")) {
        return &domain_type;
    }
    if (view_equal_str(name, "attributes")) {
        return &attributes;
    }
    if (view_equal_str(name, "capacity")) {
        return &capacity;
    }
    return view_equal_str(name, "allowMultipleAllocations") ? &cel_type_of[CEL_TYPE_BOOL] : NULL;
}

static const struct cel_type device_type = {
    .kind = CEL_TYPE_OBJECT, .name = "kubernetes.DRADevice", .member = device_member};

/* --- values ----------------------------------------------------------------------------------- */

/* A device has flat maps of "domain/name" or "name"; expressions see them grouped by domain. */
struct scope {
    struct kvs_view driver; /* the domain of names without one */
    struct kvs_view domain;
};

struct property {
    struct kvs_view domain;
    struct kvs_view name;
    yyjson_mut_val *value;
};

static struct cel_value wrap(enum cel_kind kind,
                             const struct cel_class *class,
                             yyjson_mut_val *json,
                             const struct scope *scope)
{
    return (struct cel_value){.kind = kind,
                              .u.ref = {.class = class, .data = json, .more.context = scope}};
}

static bool
property_next(const struct cel_value *v, struct cel_cursor *cursor, struct property *ret)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with((yyjson_mut_val *)v->u.ref.data);
    const struct scope *scope = v->u.ref.more.context;
    yyjson_mut_val *key;

    if (cursor->at != NULL) {
        it.cur = (yyjson_mut_val *)cursor->at;
        it.idx = cursor->index;
    }
    key = yyjson_mut_obj_iter_next(&it);
    if (key == NULL) {
        return false;
    }
    *cursor = (struct cel_cursor){key, it.idx};
    if (!kube_claim_split(kube_json_str(key), &ret->domain, &ret->name)) {
        ret->domain = scope->driver;
    }
    ret->value = yyjson_mut_obj_iter_get_val(key);
    return true;
}

static bool property_next_in(const struct cel_value *v,
                             struct kvs_view domain,
                             struct cel_cursor *cursor,
                             struct property *ret)
{
    while (property_next(v, cursor, ret)) {
        if (view_equal(ret->domain, domain)) {
            return true;
        }
    }
    return false;
}

static struct cel_value property_value(struct cel_run *run, yyjson_mut_val *property)
{
    static const char *const plain[] = {"int", "bool", "string"};

    for (size_t i = 0; i < ARRAY_LEN(plain); i++) {
        if (kube_json_get(property, plain[i]) != NULL) {
            return kube_cel_value(kube_json_get(property, plain[i]));
        }
    }
    return kube_json_get(property, "version") != NULL
               ? kube_cel_semver_of(run, kube_json_get_str(property, "version"))
               : kube_cel_quantity_of(run, kube_json_get_str(property, "value"));
}

static struct kvs_view domain_of(const struct cel_value *v)
{
    return ((const struct scope *)v->u.ref.more.context)->domain;
}

static size_t names_len(const struct cel_value *v)
{
    struct cel_cursor cursor = {0};
    struct property p;
    size_t n = 0;

    while (property_next_in(v, domain_of(v), &cursor, &p)) {
        n++;
    }
    return n;
}

static bool names_find(struct cel_run *run,
                       const struct cel_value *v,
                       const struct cel_value *key,
                       struct cel_value *ret_value)
{
    struct cel_cursor cursor = {0};
    struct property p;

    while (key->kind == CEL_STRING && property_next_in(v, domain_of(v), &cursor, &p)) {
        if (view_equal(p.name, key->u.text)) {
            *ret_value = property_value(run, p.value);
            return true;
        }
    }
    return false;
}

static bool names_next(struct cel_run *run,
                       const struct cel_value *v,
                       struct cel_cursor *cursor,
                       struct cel_value *ret_key,
                       struct cel_value *ret_value)
{
    struct property p;

    if (!property_next_in(v, domain_of(v), cursor, &p)) {
        return false;
    }
    *ret_key = cel_string(p.name);
    *ret_value = property_value(run, p.value);
    return true;
}

/* Advances to the next property that is the first of its domain. */
static bool domain_next(const struct cel_value *v, struct cel_cursor *cursor, struct property *ret)
{
    while (property_next(v, cursor, ret)) {
        struct cel_cursor first = {0};
        struct property p;

        if (property_next_in(v, ret->domain, &first, &p) && first.at == cursor->at) {
            return true;
        }
    }
    return false;
}

static size_t domains_len(const struct cel_value *v)
{
    struct cel_cursor cursor = {0};
    struct property p;
    size_t n = 0;

    while (domain_next(v, &cursor, &p)) {
        n++;
    }
    return n;
}

/* An unknown domain is an empty map, not an error. */
static bool domains_find(struct cel_run *run,
                         const struct cel_value *v,
                         const struct cel_value *key,
                         struct cel_value *ret_value)
{
    static const struct cel_class names = {
        .name = "map", .len = names_len, .find = names_find, .next = names_next};
    struct scope *scope = arena_alloc(run->arena, sizeof *scope);

    if (scope == NULL) {
        *ret_value = cel_no_memory(run);
        return true;
    }
    *scope = *(const struct scope *)v->u.ref.more.context;
    scope->domain = key->kind == CEL_STRING ? key->u.text : VIEW_LITERAL("");
    *ret_value = wrap(CEL_MAP, &names, (yyjson_mut_val *)v->u.ref.data, scope);
    return true;
}

static bool domains_next(struct cel_run *run,
                         const struct cel_value *v,
                         struct cel_cursor *cursor,
                         struct cel_value *ret_key,
                         struct cel_value *ret_value)
{
    struct property p;

    if (!domain_next(v, cursor, &p)) {
        return false;
    }
    *ret_key = cel_string(p.domain);
    return domains_find(run, v, ret_key, ret_value);
}

static bool domains_has(const struct cel_value *v, const struct cel_value *key)
{
    struct cel_cursor cursor = {0};
    struct property p;

    return key->kind == CEL_STRING && property_next_in(v, key->u.text, &cursor, &p);
}

static bool device_find(struct cel_run *run,
                        const struct cel_value *v,
                        const struct cel_value *key,
                        struct cel_value *ret_value)
{
    static const struct cel_class domains = {.name = "map",
                                             .len = domains_len,
                                             .find = domains_find,
                                             .next = domains_next,
                                             .has = domains_has};
    const struct cel_type *type =
        key->kind == CEL_STRING ? device_member(NULL, key->u.text, run->arena) : NULL;
    const struct scope *scope = v->u.ref.more.context;
    yyjson_mut_val *member;

    if (type == NULL) {
        return false;
    }
    member = kube_json_get_view((yyjson_mut_val *)v->u.ref.data, key->u.text);
    if (type->kind == CEL_TYPE_MAP) {
        *ret_value = wrap(CEL_MAP, &domains, member, scope);
    } else {
        *ret_value =
            type == &domain_type ? cel_string(scope->driver) : cel_bool(yyjson_mut_is_true(member));
    }
    return true;
}

/* --- evaluation ------------------------------------------------------------------------------- */

struct kube_cel_devices {
    struct cel_env *base;
    struct cel_env *env;
    struct kube_keymap programs; /* by their text: claims from one template share them */
    struct arena texts;
    struct arena run;
};

static void programs_clear(struct kube_cel_devices *d)
{
    struct kube_keymap_at at = {0};
    struct cel_program *program;

    while ((program = kube_keymap_next(&d->programs, &at, NULL)) != NULL) {
        cel_program_free(program);
    }
    kube_keymap_fini(&d->programs);
    arena_fini(&d->texts);
}

void kube_cel_devices_free(struct kube_cel_devices *d)
{
    if (d != NULL) {
        programs_clear(d);
        arena_fini(&d->run);
        cel_env_free(d->env);
        cel_env_free(d->base);
        kvs_free(d);
    }
}

struct kube_cel_devices *kube_cel_devices_new(void)
{
    struct kube_cel_devices *d = kvs_calloc(1, sizeof *d);

    if (d == NULL) {
        return NULL;
    }
    kube_keymap_init(&d->programs);
    arena_init(&d->texts, 0);
    arena_init(&d->run, RUN_BYTES_MAX);
    d->base = kube_cel_env_new();
    d->env = d->base == NULL ? NULL : cel_env_new(d->base, CEL_BINDINGS);
    if (d->env == NULL || cel_env_add_variable(d->env, "device", &device_type) != 0) {
        kube_cel_devices_free(d);
        return NULL;
    }
    return d;
}

static int program_add(struct kube_cel_devices *d,
                       struct kvs_view text,
                       struct cel_program **ret_program,
                       struct buf *why)
{
    int err = cel_compile(d->env, text, 0, ret_program, why);
    void *before;

    if (d->programs.count == PROGRAMS_MAX) {
        programs_clear(d);
    }
    if (err == 0 && (arena_copy(&d->texts, text, &text) != 0 ||
                     kube_keymap_put(&d->programs, text, *ret_program, &before) != 0)) {
        cel_program_free(*ret_program);
        return KVS_E_NOMEM;
    }
    return err;
}

int kube_cel_devices_match(struct kube_cel_devices *d,
                           struct kvs_view expression,
                           struct kvs_view driver,
                           yyjson_mut_val *device,
                           uint64_t *cost,
                           bool *ret_matches,
                           struct buf *why)
{
    static const struct cel_class class = {.name = "kubernetes.DRADevice", .find = device_find};
    const struct scope scope = {.driver = driver};
    const struct cel_value variable = wrap(CEL_OBJECT, &class, device, &scope);
    struct cel_run run = {
        .arena = &d->run, .variables = &variable, .cost_max = KUBE_CEL_CALL_COST_MAX};
    struct cel_program *program = kube_keymap_get(&d->programs, expression);
    struct cel_value result;

    if (program == NULL) {
        int err = program_add(d, expression, &program, why);

        *cost += expression.len;
        if (err != 0) {
            return err;
        }
    }
    result = cel_eval(program, &run);
    *cost += run.cost + 1;
    *ret_matches = result.kind == CEL_BOOL && result.u.boolean;
    if (cel_is_error(&result)) {
        buf_printf(why, "CEL runtime error: %.*s", PRINT_VIEW(result.u.text));
    } else if (result.kind != CEL_BOOL) {
        buf_printf(why, "CEL runtime error: CEL result of type %s could not be converted to bool",
                   cel_type_name(&result));
    }
    arena_reset(&d->run);
    return result.kind == CEL_BOOL ? 0 : KVS_E_INVALID;
}

/* --- validation ------------------------------------------------------------------------------- */

struct checker {
    struct kube_cel_devices *devices; /* created for the first expression */
    struct kube_errors *errors;
};

static void expression_check(struct checker *c, const struct kube_path *path, struct kvs_view text)
{
    struct cel_program *program = NULL;
    BUF(why);
    int err;

    c->devices = c->devices != NULL ? c->devices : kube_cel_devices_new();
    buf_append_str(&why, "compilation failed: ");
    err = c->devices == NULL ? KVS_E_NOMEM
                             : cel_compile(c->devices->env, text, CEL_ESTIMATED, &program, &why);
    if (err == 0 && cel_program_type(program)->kind != CEL_TYPE_BOOL &&
        cel_program_type(program)->kind != CEL_TYPE_DYN) {
        buf_clear(&why);
        buf_append_str(&why, "must evaluate to bool or the unknown type, not ");
        cel_type_print(cel_program_type(program), &why);
        err = KVS_E_INVALID;
    }
    buf_append_u8(&why, 0);
    if (err == KVS_E_INVALID && !why.failed) {
        kube_errors_invalid(c->errors, path, kube_bad_string(text), (const char *)why.data);
    } else if (err != 0) {
        c->errors->failed = true;
    } else if (cel_program_cost(program).max > KUBE_CEL_CALL_COST_MAX) {
        kube_errors_forbidden(c->errors, path, "too complex, exceeds cost limit");
    }
    cel_program_free(program);
}

/* Follows the members that lead to selectors in any of the three kinds. */
static void walk(struct checker *c, const struct kube_path *path, yyjson_mut_val *value)
{
    static const char *const members[] = {"spec",    "devices",   "requests", "firstAvailable",
                                          "exactly", "selectors", "cel",      "expression"};

    if (yyjson_mut_is_str(value) && yyjson_mut_get_len(value) <= EXPRESSION_MAX) {
        expression_check(c, path, kube_json_str(value));
    }
    for (size_t i = 0; i < yyjson_mut_arr_size(value) && i < LIST_MAX; i++) {
        struct kube_path at = kube_path_index(path, i);

        walk(c, &at, yyjson_mut_arr_get(value, i));
    }
    for (size_t i = 0; yyjson_mut_is_obj(value) && i < ARRAY_LEN(members); i++) {
        struct kube_path at = kube_path_child(path, members[i]);

        walk(c, &at, kube_json_get(value, members[i]));
    }
}

int kube_cel_devices_check(yyjson_mut_val *object, struct kube_errors *errors)
{
    struct checker c = {.errors = errors};

    walk(&c, NULL, object);
    kube_cel_devices_free(c.devices);
    return errors->failed ? KVS_E_NOMEM : 0;
}
