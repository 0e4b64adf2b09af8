/* Which addresses a service has, and gets. */
#include "kube/access/admission/address.h"

#include <stdio.h>

#include "kube/access/admission/address_int.h"
#include "kube/object/meta/field_error.h"
#include "kube/object/meta/object_meta.h"

/* --- what a service has ----------------------------------------------------------------------- */

static bool addresses_add(struct kube_address_list *list, struct kube_address address)
{
    for (size_t i = 0; i < list->n; i++) {
        if (address_is_same(&list->items[i], &address)) {
            return false; /* A port number may serve two protocols. */
        }
    }
    list->items[list->n++] = address;
    return true;
}

/* Room for two cluster IPs, a port for each of the service's, and one for health checks. */
static int
addresses_init(struct arena *arena, yyjson_mut_val *spec, struct kube_address_list *ret_list)
{
    size_t room = yyjson_mut_arr_size(kube_json_get(spec, "ports")) + 3;

    *ret_list =
        (struct kube_address_list){.items = arena_calloc(arena, room, sizeof *ret_list->items)};
    return ret_list->items == NULL ? KVS_E_NOMEM : 0;
}

static int64_t health_check_port(yyjson_mut_val *spec)
{
    return service_has_health_check(spec) ? kube_json_get_int(spec, "healthCheckNodePort", 0) : 0;
}

static bool is_port(int64_t number)
{
    return number > 0 && number <= UINT16_MAX;
}

/* Services of earlier releases have clusterIP alone. */
static void addresses_add_ips(struct kube_address_list *list, yyjson_mut_val *spec)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "clusterIPs"));
    struct kube_address address;
    yyjson_mut_val *ip;

    if (address_parse_ip(kube_json_get_str(spec, "clusterIP"), &address)) {
        (void)addresses_add(list, address);
    }
    for (int i = 0; i < 2 && (ip = yyjson_mut_arr_iter_next(&at)) != NULL; i++) {
        if (i > 0 && address_parse_ip(kube_json_str(ip), &address)) {
            (void)addresses_add(list, address);
        }
    }
}

int kube_addresses_held(struct arena *arena,
                        yyjson_mut_val *service,
                        struct kube_address_list *ret_held)
{
    yyjson_mut_val *spec = kube_json_get(service, "spec");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, "ports"));
    int err = addresses_init(arena, spec, ret_held);
    yyjson_mut_val *port;

    if (err != 0) {
        return err;
    }
    if (service_has_ip(spec)) {
        addresses_add_ips(ret_held, spec);
    }
    for (int i = 0; service_has_node_ports(spec) && (port = yyjson_mut_arr_iter_next(&at)) != NULL;
         i++) {
        int64_t number = kube_json_get_int(port, "nodePort", 0);

        if (is_port(number) && ret_held->n <= KUBE_NODE_PORTS_MAX) {
            (void)addresses_add(ret_held, (struct kube_address){.kind = KUBE_ADDRESS_PORT,
                                                                .number = (uint32_t)number,
                                                                .port = i});
        }
    }
    if (is_port(health_check_port(spec))) {
        (void)addresses_add(ret_held,
                            (struct kube_address){.kind = KUBE_ADDRESS_PORT,
                                                  .number = (uint32_t)health_check_port(spec),
                                                  .port = -1});
    }
    return 0;
}

/* --- refusals --------------------------------------------------------------------------------- */

static void refuse_field(struct kube_admission *a,
                         const struct kube_path *path,
                         struct kube_bad_value value,
                         const char *why)
{
    struct kube_errors errors;
    struct kvs_view name;

    kube_errors_init(&errors);
    errors.minor = kube_gates_minor(a->gates);
    kube_errors_invalid(&errors, path, value, why);
    if (kube_errors_result(&errors) == KVS_E_NOMEM ||
        arena_copy(a->arena, kube_meta_name(a->object), &name) != 0) {
        a->edit.failed = true;
    } else {
        kube_status_invalid(a->status, a->route->resource, name, &errors);
        a->err = KVS_E_INVALID;
    }
    kube_errors_fini(&errors);
}

/* `why` as the allocator says it. */
static void
refuse_address(struct kube_admission *a, const struct kube_address *address, const char *why)
{
    struct kube_path spec = kube_path_root("spec");
    struct kube_path ips = kube_path_child(&spec, "clusterIPs");
    struct kube_path ports = kube_path_child(&spec, "ports");
    struct kube_path port = kube_path_index(&ports, (size_t)address->port);
    struct kube_path node_port = kube_path_child(&port, "nodePort");
    char text[ADDRESS_TEXT_MAX];
    char value[64];
    char detail[256];

    address_print(address, text);
    if (address->kind != KUBE_ADDRESS_PORT) {
        (void)snprintf(value, sizeof value, "[]string{\"%s\"}", text);
        (void)snprintf(detail, sizeof detail, "failed to allocate IP %s: %s", text, why);
        refuse_field(a, &ips, kube_bad_text(view_str(value)), detail);
    } else if (address->port >= 0) {
        refuse_field(a, &node_port, kube_bad_int(address->number), why);
    } else {
        kube_status_internal(a->status, "failed to allocate requested HealthCheck NodePort %s: %s",
                             text, why);
        a->err = KVS_E_INVALID;
    }
}

int kube_address_refuse(struct kube_admission *a, const struct kube_address *address)
{
    a->edit = (struct kube_edit){.doc = a->doc};
    a->err = 0;
    refuse_address(a, address,
                   address->kind == KUBE_ADDRESS_PORT ? "provided port is already allocated"
                                                      : "provided IP is already allocated");
    return a->edit.failed ? KVS_E_NOMEM : a->err;
}

static void
refuse_range(struct kube_admission *a, const struct kube_address *address, const char *range)
{
    char text[ADDRESS_TEXT_MAX];
    char why[256];

    address_print(address, text);
    if (address->kind != KUBE_ADDRESS_PORT) {
        (void)snprintf(why, sizeof why,
                       "the provided IP (%s) is not in the valid range. The range of valid IPs is "
                       "%s",
                       text, range);
    } else {
        (void)snprintf(why, sizeof why,
                       "provided port is not in the valid range. The range of valid ports is %s",
                       range);
    }
    refuse_address(a, address, why);
}

/* --- filling in ------------------------------------------------------------------------------- */

/* A service while its addresses are chosen. */
struct filling {
    struct kube_admission *a;
    const struct kube_address_ranges *ranges;
    yyjson_mut_val *spec;
    struct kube_address_list list;
    bool look;
};

static bool uses_cidrs(const struct filling *f, const struct kube_address *address)
{
    return f->ranges->has_cidrs && address->kind != KUBE_ADDRESS_PORT;
}

/* An address of the kind that `address` has. False: there is none, and the request is refused. */
static bool fill_choose(struct filling *f, struct kube_address *address)
{
    const char *what = address->kind != KUBE_ADDRESS_PORT ? "a serviceIP"
                       : address->port < 0                ? "a HealthCheck NodePort 0"
                                                          : "a nodePort";
    const struct kube_address_range *range = &f->ranges->of[address->kind];

    address->chosen = true;
    if (uses_cidrs(f, address) ? !cidrs_choose(f->a, range, f->look, address)
                               : !address_choose(f->a, range, &f->list, f->look, address)) {
        if (!f->a->edit.failed) {
            f->a->stale = true;
            f->a->err = KVS_E_INVALID;
            kube_status_internal(f->a->status, "failed to allocate %s: range is full", what);
        }
        return false;
    }
    (void)addresses_add(&f->list, *address);
    return true;
}

/* One for each family that has none yet. */
static void fill_ips(struct filling *f)
{
    struct kube_edit *e = &f->a->edit;
    yyjson_mut_val *families = kube_json_get(f->spec, "ipFamilies");
    size_t n = yyjson_mut_arr_size(families);
    char text[ADDRESS_TEXT_MAX];

    if (!service_has_ip(f->spec) || service_is_headless(f->spec)) {
        return;
    }
    for (size_t i = yyjson_mut_arr_size(kube_json_get(f->spec, "clusterIPs")); i < n; i++) {
        bool is_six = view_equal_str(kube_json_str(yyjson_mut_arr_get(families, i)), "IPv6");
        struct kube_address chosen = {.kind = is_six ? KUBE_ADDRESS_IP6 : KUBE_ADDRESS_IP};

        if (!fill_choose(f, &chosen)) {
            return;
        }
        address_print(&chosen, text);
        if (i == 0) {
            edit_text(e, f->spec, "clusterIP", view_str(text));
        }
        edit_push(e, edit_list(e, f->spec, "clusterIPs"), yyjson_mut_strcpy(e->doc, text));
    }
}

/* Of a new service: two protocols on one port share a node port. */
static int64_t fill_shared(const struct filling *f, yyjson_mut_val *port)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(f->spec, "ports"));
    int64_t number = kube_json_get_int(port, "port", 0);
    yyjson_mut_val *other;

    while (f->a->old == NULL && (other = yyjson_mut_arr_iter_next(&at)) != NULL) {
        int64_t node_port = kube_json_get_int(other, "nodePort", 0);

        if (node_port != 0 && kube_json_get_int(other, "port", 0) == number) {
            return node_port;
        }
    }
    return 0;
}

static void fill_port(struct filling *f, yyjson_mut_val *port, int i)
{
    struct kube_address chosen = {.kind = KUBE_ADDRESS_PORT, .port = i};
    int64_t number = fill_shared(f, port);

    if (number == 0 && fill_choose(f, &chosen)) {
        number = chosen.number;
    }
    if (number != 0) {
        edit_put(&f->a->edit, port, "nodePort", yyjson_mut_sint(f->a->doc, number));
    }
}

/* What the client has given to some ports is not chosen for others. */
static void avoid_given_ports(struct filling *f)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(f->spec, "ports"));
    yyjson_mut_val *port;

    for (int i = 0; (port = yyjson_mut_arr_iter_next(&at)) != NULL; i++) {
        int64_t number = kube_json_get_int(port, "nodePort", 0);

        if (is_port(number)) {
            (void)addresses_add(&f->list, (struct kube_address){.kind = KUBE_ADDRESS_PORT,
                                                                .number = (uint32_t)number,
                                                                .port = i});
        }
    }
}

/* In an update, Kubernetes' allocator finds this before validation does. */
static void refuse_repeated_port(struct filling *f, yyjson_mut_val *port)
{
    int64_t number = kube_json_get_int(port, "nodePort", 0);
    struct kvs_view protocol = kube_json_get_str(port, "protocol");
    char text[80];

    JSON_EACH(other, kube_json_get(f->spec, "ports")) {
        if (other != port && number != 0 && kube_json_get_int(other, "nodePort", 0) == number &&
            view_equal(kube_json_get_str(other, "protocol"), protocol)) {
            (void)snprintf(text, sizeof text, "duplicate nodePort: {%.*s %lld}",
                           PRINT_VIEW(protocol), (long long)number);
            kube_status_plain(f->a->status, 500, view_str(text));
            f->a->err = KVS_E_INVALID;
            return;
        }
    }
}

static void fill_ports(struct filling *f)
{
    yyjson_mut_val *ports = kube_json_get(f->spec, "ports");
    yyjson_mut_val *allocate = kube_json_get(f->spec, "allocateLoadBalancerNodePorts");
    bool chooses = kube_json_is(f->spec, "type", "NodePort") || !yyjson_mut_is_false(allocate);
    struct kube_path spec = kube_path_root("spec");
    struct kube_path path = kube_path_child(&spec, "ports");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(ports);
    yyjson_mut_val *port;

    if (!service_has_node_ports(f->spec)) {
        return;
    }
    if (yyjson_mut_arr_size(ports) > KUBE_NODE_PORTS_MAX) {
        refuse_field(f->a, &path, kube_bad_int((int64_t)yyjson_mut_arr_size(ports)),
                     "may not have more than 50 node ports");
        return;
    }
    avoid_given_ports(f);
    for (int i = 0; f->a->err == 0 && (port = yyjson_mut_arr_iter_next(&at)) != NULL; i++) {
        if (chooses && kube_json_get_int(port, "nodePort", 0) == 0) {
            fill_port(f, port, i);
        } else if (f->a->old != NULL) {
            refuse_repeated_port(f, port);
        }
    }
}

static void fill_health_check(struct filling *f)
{
    struct kube_address chosen = {.kind = KUBE_ADDRESS_PORT, .port = -1};
    int64_t given = health_check_port(f->spec);

    if (f->a->err != 0 || !service_has_health_check(f->spec)) {
        return;
    }
    if (given != 0 && !is_port(given) && f->a->old == NULL) {
        kube_status_internal(f->a->status,
                             "failed to allocate requested HealthCheck NodePort %lld: provided "
                             "port is not in the valid range. The range of valid ports is %s",
                             (long long)given, f->ranges->of[KUBE_ADDRESS_PORT].text);
        f->a->err = KVS_E_INVALID;
    } else if (given == 0 && fill_choose(f, &chosen)) {
        edit_put(&f->a->edit, f->spec, "healthCheckNodePort",
                 yyjson_mut_sint(f->a->doc, chosen.number));
    }
}

/* --- the plan --------------------------------------------------------------------------------- */

static const struct kube_address *addresses_find(const struct kube_address_list *list,
                                                 const struct kube_address *address)
{
    for (size_t i = 0; i < list->n; i++) {
        if (address_is_same(&list->items[i], address)) {
            return &list->items[i];
        }
    }
    return NULL;
}

/* Removes what is in `others` as well. */
static void addresses_subtract(struct kube_address_list *list,
                               const struct kube_address_list *others)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->n; i++) {
        if (addresses_find(others, &list->items[i]) == NULL) {
            list->items[kept++] = list->items[i];
        }
    }
    list->n = kept;
}

static void plan_check(struct filling *f, struct kube_address_list *taken)
{
    for (size_t i = 0; f->a->err == 0 && i < taken->n; i++) {
        struct kube_address *address = &taken->items[i];
        const struct kube_address_range *range = &f->ranges->of[address->kind];
        const struct kube_address *own = addresses_find(&f->list, address);

        address->chosen = own != NULL && own->chosen;
        if (uses_cidrs(f, address)) {
            const char *why = address->chosen ? NULL : cidrs_refuse(f->a, range, address);

            if (why != NULL) {
                f->a->stale = true;
                refuse_address(f->a, address, why);
            }
        } else if (!address_range_has(range, address)) {
            refuse_range(f->a, address, range->text);
        }
    }
}

/* What the service has now and had not, and the other way round. */
static int plan_compare(struct filling *f, struct kube_address_plan *plan)
{
    struct kube_admission *a = f->a;
    struct kube_address_list before = {0};
    int err = kube_addresses_held(a->arena, a->object, &plan->taken);

    if (err == 0 && a->old != NULL) {
        err = kube_addresses_held(a->arena, a->old, &before);
    }
    if (err == 0 && a->old != NULL) {
        err = kube_addresses_held(a->arena, a->old, &plan->released);
    }
    if (err != 0) {
        return err;
    }
    addresses_subtract(&plan->released, &plan->taken);
    addresses_subtract(&plan->taken, &before);
    plan_check(f, &plan->taken);
    return a->err;
}

int kube_addresses_plan(struct kube_admission *a,
                        const struct kube_address_ranges *ranges,
                        bool look,
                        struct kube_address_plan *ret_plan)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    struct filling f = {.a = a, .ranges = ranges, .spec = spec, .look = look};
    struct kube_address_plan plan = {0};

    *ret_plan = plan;
    if (!admit_is(a, KUBE_RES_SERVICE) || spec == NULL) {
        return 0;
    }
    a->edit = (struct kube_edit){.doc = a->doc};
    a->err = 0;
    if (a->old != NULL) {
        service_carry(&a->edit, spec, kube_json_get(a->old, "spec"));
    }
    service_set_families(a, ranges, spec, kube_json_get(a->old, "spec"));
    if (a->err == 0 && addresses_init(a->arena, spec, &f.list) != 0) {
        return KVS_E_NOMEM;
    }
    if (a->err == 0) {
        fill_ips(&f);
    }
    if (a->err == 0) {
        fill_ports(&f);
    }
    fill_health_check(&f);
    if (a->err == 0 && !a->edit.failed) {
        a->err = plan_compare(&f, &plan);
    }
    *ret_plan = plan;
    return a->edit.failed ? KVS_E_NOMEM : a->err;
}
