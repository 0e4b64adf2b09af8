#include "cluster/installed/procedures/relocation.h"

#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/direct.h"
#include "cluster/installed/procedures/barring.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/state/finding.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

enum { FORMER_MAX = 8, ROUTES_MS = 3000 };

static void add_choice(const struct host *h, yyjson_mut_val *choices, const char *address)
{
    if (!json_has(choices, address) && !text_is(address, h->cluster.virtual_address) &&
        address_interface(address) != NULL) {
        json_push(choices, address);
    }
}

static yyjson_mut_val *on_interface(const struct host *h)
{
    return address_candidates(h->interface, address_is_six(h->address));
}

yyjson_mut_val *relocation_choices(const struct host *h)
{
    yyjson_mut_val *choices = jsonf("[]");

    JSON_EACH(former, h->former_addresses) {
        if (json_has(on_interface(h), json_str(former, ""))) {
            add_choice(h, choices, json_str(former, ""));
        }
    }
    if (host_runs_store(h)) { /* it differs if the store has never accepted the move */
        add_choice(h, choices, h->peer_address);
    }
    add_choice(h, choices, h->address);
    if (!json_has(choices, h->address)) {
        JSON_EACH(address, on_interface(h)) {
            add_choice(h, choices, json_str(address, ""));
        }
    }
    return choices;
}

/* Routes may arrive a moment after the address. */
static bool reaches_cluster(const struct host *h, const char *address)
{
    yyjson_mut_val *servers =
        direct_servers(&h->cluster, h->name, host_runs_store(h) ? HOST_PEER_PORT : HOST_API_PORT);
    const char *contact = h->contact;
    struct deadline deadline = deadline_in(ROUTES_MS);

    if (yyjson_mut_arr_size(servers) == 0) {
        return true;
    }
    if (*contact != '\0') {
        json_push(servers, contact);
    }
    while (yyjson_mut_arr_size(direct_reachable(servers, address)) == 0) {
        if (!deadline_pause(&deadline)) {
            return fail("the address %s is not used, because no server answers to it", address);
        }
    }
    return true;
}

static bool set_address(struct host *h, const char *address, const char *interface)
{
    h->address = address;
    h->interface = interface;
    return host_save(h);
}

static bool tell_store(struct host *h)
{
    return services_write(h, false) && members_follow_address(h);
}

static bool move(struct host *h, const char *address)
{
    const char *interface = address_interface(address);
    const char *old_interface = h->interface;
    const char *old = h->address;
    bool is_known = host_runs_store(h) && text_is(address, h->peer_address);
    bool has_peers = host_runs_store(h) && cluster_count_servers(&h->cluster) > 1;

    if (interface == NULL || (!is_known && !reaches_cluster(h, address))) {
        return false;
    }
    /* A member is healthy only if the others reach it. Their quorum can also undo the change. */
    if (has_peers && !is_known) {
        if (!services_write(h, false) || !manager_start(COMPONENT_STORE) ||
            !members_wait_for_quorum(h)) {
            return fail("the address %s is not used, because the store cannot be told", address);
        }
        if (!set_address(h, address, interface) || !tell_store(h) ||
            !services_update(h, COMPONENT_STORE, true)) {
            if (json_has(h->former_addresses, address)) {
                h->former_addresses = jsonf("[]"); /* each try disturbs the member */
            }
            (void)(set_address(h, old, old_interface) && tell_store(h));
            return fail("the address %s is not used, because the store fails with it", address);
        }
    } else if (host_runs_store(h) && !is_known) {
        /* The next sync tells the store, and must not take the old address for the better one. */
        h->peer_address = "unknown";
    }
    (void)printf("The address has changed from %s to %s.\n", old, address);
    return set_address(h, address, interface);
}

/* After a return to a former address, those that stood in for it are forgotten. */
static bool remember(struct host *h, const char *old)
{
    yyjson_mut_val *former = h->former_addresses;

    json_push(former, old);
    while (json_has(former, h->address)) {
        (void)yyjson_mut_arr_remove_last(former);
    }
    if (yyjson_mut_arr_size(former) > FORMER_MAX) {
        (void)yyjson_mut_arr_remove(former, 1);
    }
    return host_save(h);
}

static const char *choosing_command(const struct host *h)
{
    const char *server =
        json_str(yyjson_mut_arr_get_first(direct_servers(&h->cluster, h->name, HOST_API_PORT)), "");

    return h->is_server ? "keelson init --address"
                        : textf("keelson join %s --address", address_without_port(server));
}

bool relocation_follow(struct host *h)
{
    yyjson_mut_val *choices = relocation_choices(h);
    const char *interface = address_interface(h->address);
    const char *old = h->address;

    if (yyjson_mut_arr_size(choices) > 0 && !barring_verify_alone(h)) {
        return false;
    }
    JSON_EACH(choice, choices) {
        if (yyjson_mut_equals_str(choice, old)) {
            return interface == NULL || set_address(h, old, interface); /* it may be renamed */
        }
        if (move(h, json_str(choice, ""))) {
            return remember(h, old);
        }
    }
    return fail("this machine no longer has the address %s, nor another one on %s that works. It "
                "waits for it; to use another interface, run %s ADDRESS",
                old, h->interface, choosing_command(h));
}

bool relocation_apply_given(struct host *h)
{
    const char *given = h->address;
    struct host saved;

    if (!host_load(&saved)) {
        return false;
    }
    if (text_is(given, saved.address)) {
        return true;
    }
    h->former_addresses = jsonf("[]");
    return set_address(h, saved.address, saved.interface) && barring_verify_alone(h) &&
           move(h, given);
}

/* The address that the machine has probably joined with; NULL if it still has that. */
static const char *address_left(const struct host *h)
{
    const char *known = h->peer_address;

    if (host_runs_store(h) && !text_is(known, h->address) && address_interface(known) != NULL) {
        return known;
    }
    JSON_EACH(endpoint, direct_servers(&h->cluster, h->name, HOST_API_PORT)) {
        const char *server = address_without_port(json_str(endpoint, ""));
        const char *own = address_towards(server);
        const char *interface = own == NULL ? NULL : address_interface(own);

        if (interface != NULL && !text_is(interface, h->interface) &&
            !address_is_neighbor(h->address, server)) {
            return own;
        }
    }
    return NULL;
}

void relocation_diagnose(const struct host *h, yyjson_mut_val *findings)
{
    const char *fallback = address_default(address_is_six(h->address));
    bool is_suspect = !h->has_fixed_address && !h->has_kept_interface && fallback != NULL &&
                      text_is(h->address, fallback);
    const char *left = is_suspect ? address_left(h) : NULL;

    if (left != NULL) {
        finding_add(
            findings,
            (struct finding){
                .id = "address-left-interface",
                .cause = textf("This node has the address %s, but reaches the servers from %s. "
                               "Release 0.3.0 moved a node when its interface was late.",
                               h->address, left),
                .fix = textf("Move it back. If %s is right, give that instead.", h->address),
                .commands = textf("%s %s", choosing_command(h), left)});
    }
}

void relocation_warn(void)
{
    yyjson_mut_val *findings = jsonf("[]");
    struct host h;

    if (files_read(HOST_MACHINE).data != NULL && host_load(&h) && h.hardware == NULL) {
        relocation_diagnose(&h, findings);
        finding_print_all(stderr, findings);
    }
}
