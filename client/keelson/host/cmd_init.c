/* keelson init: creates a cluster, or changes the settings of an existing one. */
#include <stdio.h>

#include "cluster/doctor/doctor.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/network/network.h"
#include "cluster/installed/procedures/preflight.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/procedures/unread.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cmd.h"

static bool ensure_keys(void)
{
    yyjson_mut_val *keys;

    if (files_exists(HOST_KEYS)) {
        return true;
    }
    keys = keys_create();
    return keys != NULL && keys_save(keys);
}

static bool create(struct host *h, yyjson_mut_val *given)
{
    if (h->cluster == NULL) {
        h->cluster = settings_defaults();
        families_set_ranges(h, given);
        json_set_str(h->cluster, "id", text_hex(keys_random(16)));
        json_set_str(h->cluster, "dnsMemory", "16Mi"); /* it fits on a machine of 256 MB */
    }
    /* Once the store exists, it holds addresses from the ranges. */
    return settings_merge(h->cluster, given, files_is_empty(HOST_STORE)) &&
           families_place(h, given) && preflight_check_virtual_address(h) && enroll_begin(h) &&
           ensure_keys() && enroll_first_server(h) && enroll_finish(h);
}

/* The other machines get the settings only if this one is healthy with them. */
static bool try_here(struct host *h, yyjson_mut_val *given)
{
    yyjson_mut_val *before = json_parse(view_str(json_text(h->cluster)));
    const char *rejected = json_str(h->machine, "rejected");

    if (!settings_merge(h->cluster, given, false) || !families_place(h, given) ||
        !families_check_mtu(h) || !network_check_change(h, before) ||
        (!text_is(json_str(before, "virtualAddress"), json_str(h->cluster, "virtualAddress")) &&
         !preflight_check_virtual_address(h))) {
        return false;
    }
    json_set(h->machine, "rejected", NULL);
    if (host_save(h) && sync_local(h, &(struct sync_options){.start = true}) && services_wait(h)) {
        return true;
    }
    if (!kube_json_equal(before, h->cluster) || *rejected != '\0') {
        h->cluster = before;
        json_set_str(h->machine, "rejected", rejected);
        if (host_save(h) && sync_local(h, &(struct sync_options){.start = true}) &&
            services_wait(h)) {
            (void)fail("the settings were not changed");
        }
    }
    return false;
}

static bool change(struct host *h, yyjson_mut_val *given)
{
    struct api *api;
    bool ok;

    if (!h->is_server) {
        return fail("this machine is a worker of a cluster; run keelson reset first");
    }
    if (!relocation_apply_given(h) || !try_here(h, given)) {
        return false;
    }
    api = sync_open_api(h);
    ok = api != NULL && shared_merge(h, api, given);
    api_close(api);
    return ok && enroll_finish(h);
}

bool cmd_init(const struct settings_flags *flags)
{
    yyjson_mut_val *before;
    yyjson_mut_val *given;
    struct host h;

    if (!enroll_open(&h, "init", true)) {
        return false;
    }
    given = settings_gather(flags, h.cluster);
    if (given == NULL || !unread_check(&h, given, flags->config) ||
        !settings_place(h.machine, given, NULL)) {
        return false;
    }
    if (enroll_is_pending(&h)) {
        if (!create(&h, given)) {
            return false;
        }
        network_print_capacity(&h);
        return enroll_print_welcome(&h, NULL) && doctor_check_setup(&h);
    }
    user_flags_warn_of_registration(&flags->extra_config);
    before = json_parse(view_str(json_text(h.cluster)));
    if (!change(&h, given)) {
        return false;
    }
    if (!settings_print_changes(before, h.cluster)) {
        return enroll_print_welcome(&h, NULL) && doctor_check_setup(&h);
    }
    (void)printf("The other machines follow now; keelson status names any that cannot.\n");
    return true;
}
