#include "kube/node/kubelet/resources/reserve.h"

#include "base/attr.h"
#include "base/must.h"
#include "kube/node/kubelet/pairs.h"

static struct kube_quantity bytes(int64_t amount)
{
    return kube_quantity_make(amount, 0, KUBE_QUANTITY_BINARY_SI);
}

static struct kube_quantity count(int64_t amount)
{
    return kube_quantity_make(amount, 0, KUBE_QUANTITY_DECIMAL_SI);
}

/* The two usual sizes are listed even if the machine has none. */
static void add_pages(const struct kubelet_capacity *capacity, struct kube_amounts *to)
{
    int64_t of_2_mib = 0;
    int64_t of_1_gib = 0;

    for (size_t i = 0; i < capacity->n_pools; i++) {
        const struct kubelet_page_pool *pool = &capacity->pools[i];
        const struct kube_quantity size = bytes(pool->page_bytes);
        struct kvs_view name = {0};
        BUF(text);

        if (pool->page_bytes == 2 << 20 || pool->page_bytes == 1 << 30) {
            *(pool->page_bytes == 2 << 20 ? &of_2_mib : &of_1_gib) = pool->total_bytes;
            continue;
        }
        buf_append_str(&text, "hugepages-");
        kube_amount_print(&size, &text);
        name = arena_dup(to->arena, buf_view(&text));
        kube_amounts_add(to, name, bytes(pool->total_bytes));
    }
    kube_amounts_add(to, VIEW_LITERAL("hugepages-1Gi"), bytes(of_1_gib));
    kube_amounts_add(to, VIEW_LITERAL("hugepages-2Mi"), bytes(of_2_mib));
}

struct kube_amounts kubelet_capacity_amounts(const struct kubelet_capacity *capacity,
                                             struct arena *arena)
{
    struct kube_amounts a = kube_amounts_make(arena);

    kube_amounts_add(&a, VIEW_LITERAL("cpu"), count(capacity->cpus));
    kube_amounts_add(&a, VIEW_LITERAL("ephemeral-storage"),
                     (capacity->is_disk_decimal ? count : bytes)(capacity->disk_bytes));
    add_pages(capacity, &a);
    kube_amounts_add(&a, VIEW_LITERAL("memory"), bytes(capacity->memory_bytes));
    kube_amounts_add(&a, VIEW_LITERAL("pods"), count(capacity->pods_max));
    kube_amounts_sort(&a);
    return a;
}

/* --- reservations ----------------------------------------------------------------------------- */

static struct kube_amount *find(struct kube_amounts *amounts, struct kvs_view name)
{
    return (struct kube_amount *)kube_amounts_find(amounts, name);
}

/* "pid" is subtracted only if `from` has it; pods do not request it. */
static int
take_reserve(const char *list, const char *what, struct kube_amounts *from, struct buf *why)
{
    static const char *const allowed[] = {"cpu", "memory", "ephemeral-storage", "pid"};
    struct kvs_view name;
    struct kvs_view value;

    while (kubelet_next_pair(&list, '=', &name, &value)) {
        struct kube_amount *amount = find(from, name);
        struct kube_quantity reserved;
        const char *reason;
        bool is_known = false;

        for (size_t i = 0; i < ARRAY_LEN(allowed); i++) {
            is_known = is_known || view_equal_str(name, allowed[i]);
        }
        if (!is_known) {
            buf_printf(why, "%s: cannot reserve \"%.*s\" resource", what, (int)name.len,
                       (const char *)name.data);
            return KVS_E_INVALID;
        }
        if (kube_quantity_parse(value, &reserved, &reason) != 0 || reserved.nano < 0) {
            buf_printf(why, "%s: \"%.*s\" is not a valid amount of \"%.*s\" to reserve", what,
                       (int)value.len, (const char *)value.data, (int)name.len,
                       (const char *)name.data);
            return KVS_E_INVALID;
        }
        if (amount != NULL) {
            kube_quantity_sub(&amount->value, &reserved);
        }
    }
    return 0;
}

int64_t kubelet_reserved_cpus(const char *kube, const char *system)
{
    const char *lists[] = {kube, system};
    struct kube_quantity sum = count(0);

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        struct kube_quantity amount;
        struct kvs_view name;
        struct kvs_view value;

        while (kubelet_next_pair(&lists[i], '=', &name, &value)) {
            if (view_equal_str(name, "cpu") && kube_quantity_parse(value, &amount, NULL) == 0 &&
                amount.nano > 0) {
                kube_quantity_add(&sum, &amount);
            }
        }
    }
    return kube_quantity_value(&sum);
}

/* Percentages are relative to the capacity. */
static void take_thresholds(const struct kubelet_thresholds *thresholds,
                            const struct kube_amounts *capacity,
                            struct kube_amounts *from)
{
    for (size_t i = 0; i < thresholds->n; i++) {
        const struct kubelet_threshold *t = &thresholds->items[i];
        struct kvs_view name = t->signal == KUBELET_MEMORY_AVAILABLE ? VIEW_LITERAL("memory")
                               : t->signal == KUBELET_NODEFS_AVAILABLE
                                   ? VIEW_LITERAL("ephemeral-storage")
                                   : VIEW_LITERAL("");
        const struct kube_amount *all = kube_amounts_find(capacity, name);

        if (!t->soft && all != NULL) {
            struct kube_quantity kept =
                bytes(kubelet_part_of(&t->least, kube_quantity_value(&all->value)));

            kube_quantity_sub(&find(from, name)->value, &kept);
        }
    }
}

static int
check_amounts(const struct kube_amounts *capacity, const struct kube_amounts *left, struct buf *why)
{
    int err = 0;

    for (size_t i = 0; i < left->n; i++) {
        if (left->items[i].value.nano < 0) {
            buf_append_str(why, err == 0 ? "invalid Node Allocatable configuration. Resource \""
                                         : " Resource \"");
            buf_append_view(why, left->items[i].name);
            buf_append_str(why, "\" has an allocatable of ");
            kube_amount_print(&left->items[i].value, why);
            buf_append_str(why, ", capacity of ");
            kube_amount_print(&capacity->items[i].value, why);
            err = KVS_E_INVALID;
        }
    }
    return err;
}

int kubelet_allocatable_amounts(const struct kube_amounts *capacity,
                                const struct kubelet_reserves *reserves,
                                struct arena *arena,
                                struct kube_amounts *ret_amounts,
                                struct buf *why)
{
    struct kube_amounts left = kube_amounts_make(arena);
    int err;

    for (size_t i = 0; i < capacity->n; i++) {
        kube_amounts_add(&left, capacity->items[i].name, capacity->items[i].value);
    }
    err = take_reserve(reserves->kube, "kubeReserved", &left, why);
    if (err == 0) {
        err = take_reserve(reserves->system, "systemReserved", &left, why);
    }
    if (err == 0) {
        take_thresholds(reserves->thresholds, capacity, &left);
        err = check_amounts(capacity, &left, why);
    }
    if (err == 0) {
        *ret_amounts = left;
    }
    return err;
}

void kubelet_allocatable_less_pages(struct kube_amounts *allocatable)
{
    struct kube_quantity *memory = &find(allocatable, VIEW_LITERAL("memory"))->value;

    for (size_t i = 0; i < allocatable->n; i++) {
        if (view_starts_with(allocatable->items[i].name, "hugepages-") &&
            allocatable->items[i].value.nano > 0) {
            kube_quantity_sub(memory, &allocatable->items[i].value);
        }
    }
    *memory = memory->nano < 0 ? bytes(0) : *memory;
}

static void write_members(const struct kube_amounts *amounts, struct buf *to)
{
    for (size_t i = 0; i < amounts->n; i++) {
        buf_append_str(to, i > 0 ? "," : "");
        buf_append_json(to, amounts->items[i].name);
        buf_append_str(to, ":\"");
        kube_amount_print(&amounts->items[i].value, to);
        buf_append_str(to, "\"");
    }
}

void kubelet_amounts_write(const struct kube_amounts *amounts, struct buf *to)
{
    buf_append_u8(to, '{');
    write_members(amounts, to);
    buf_append_u8(to, '}');
}

/* Writes the resources in `from` that are in neither `own` nor `known`. */
static void write_others(const struct kube_amounts *own,
                         yyjson_mut_val *from,
                         yyjson_mut_val *known,
                         bool removed,
                         struct buf *to)
{
    JSON_EACH_KEY(key, from) {
        struct kvs_view name = view_make(yyjson_mut_get_str(key), yyjson_mut_get_len(key));
        const char *amount = yyjson_mut_get_str(yyjson_mut_obj_iter_get_val(key));

        if (kube_amounts_find(own, name) == NULL && amount != NULL &&
            yyjson_mut_obj_getn(known, name.data, name.len) == NULL) {
            buf_append_str(to, ",");
            buf_append_json(to, name);
            buf_append_str(to, ":");
            if (removed) {
                buf_append_str(to, "null");
            } else {
                buf_append_json(to, view_str(amount));
            }
        }
    }
}

void kubelet_allocatable_write(const struct kube_amounts *own, yyjson_mut_val *node, struct buf *to)
{
    yyjson_mut_val *status = kube_json_get(node, "status");
    yyjson_mut_val *capacity = kube_json_get(status, "capacity");

    buf_append_u8(to, '{');
    write_members(own, to);
    write_others(own, capacity, NULL, false, to);
    write_others(own, kube_json_get(status, "allocatable"), capacity, true, to);
    buf_append_u8(to, '}');
}
