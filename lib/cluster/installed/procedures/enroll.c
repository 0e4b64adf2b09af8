#include "cluster/installed/procedures/enroll.h"

#include <stdio.h>

#include "cluster/installed/content/addons.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/content/images.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/procedures/preflight.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/roles.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/identity/token.h"
#include "cluster/plan/paths.h"
#include "cluster/installed/services/manager.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/schema/version.h"

bool enroll_is_pending(const struct host *h)
{
    return *json_str(h->machine, "pending") != '\0';
}

bool enroll_open(struct host *h, const char *command, bool is_server)
{
    /* An unfinished attempt is repeated with the programs of this command, which may be newer. */
    if (*json_str(json_parse(files_read(HOST_MACHINE)), "pending") == '\0') {
        programs_delegate();
    }
    if (!host_lock() || !disks_check(COMPONENT_COUNT)) {
        return false;
    }
    if (!files_exists(HOST_MACHINE)) {
        *h = (struct host){.is_server = is_server};
        h->machine = jsonf("{\"id\":\"%s\",\"controlPlane\":%s,\"pending\":\"%s\"}",
                           text_hex(keys_random(16)), is_server ? "true" : "false", command);
        json_set(h->machine, "keptInterface", jsonf("true"));
        return true;
    }
    if (!host_load(h) || !standing_require(h)) {
        return false;
    }
    return !enroll_is_pending(h) || text_is(json_str(h->machine, "pending"), command) ||
           fail("keelson %s has not finished on this machine; repeat it, or run keelson reset",
                json_str(h->machine, "pending"));
}

bool enroll_begin(struct host *h)
{
    const char *id;

    h->name = json_str(h->machine, "name");
    h->address = json_str(h->machine, "address");
    if (text_is(h->address, json_str(h->cluster, "virtualAddress"))) {
        return fail("%s is the virtual address; the machine needs another one", h->address);
    }
    if (!files_exists(HOST_MACHINE)) {
        if (!preflight_check(h)) {
            return false;
        }
        json_set(h->machine, "found", teardown_find_existing());
        if (!data_dir_link(h->machine)) {
            return false;
        }
    }
    if (!firewall_check(h, false, true) || !host_save(h) || !firewall_open(h) ||
        !programs_check(programs_own())) {
        return false;
    }
    id = programs_stage(programs_own());
    return id != NULL && programs_switch(id);
}

bool enroll_restore_files(yyjson_mut_val *files)
{
    JSON_EACH_KEY(name, files) {
        const char *path = textf(HOST_ETC "/%s", yyjson_mut_get_str(name));
        struct kvs_view content = text_from_base64(json_str(yyjson_mut_obj_iter_get_val(name), ""));

        /* It may have the name and address of the old machine, and settings that were changed. */
        if (text_is(path, HOST_CONFIG)) {
            path = HOST_CONFIG ".restored";
        }
        if (content.data == NULL || strstr(path, "/../") != NULL) {
            return fail("the backup has an invalid entry: %s", json_text(name));
        }
        if (!files_exists(path)) {
            if (!files_write(path, content, 0600)) {
                return false;
            }
        } else if (!view_equal(files_read(path), content)) {
            (void)printf(
                "Kept %s, which differs from the file in the backup or the old installation.\n",
                path);
        }
    }
    return true;
}

bool enroll_restore_store(const struct host *h, const char *source, const char *const flags[])
{
    const char *url = textf("https://%s:" HOST_PEER_PORT, address_host(h->address));
    yyjson_mut_val *command = jsonf(
        "[\"%s\",\"snapshot\",\"restore\",\"--data-dir=" HOST_STORE "\"]", host_program("kvctl"));

    json_push(command, files_resolve(source));
    json_push(command, textf("--name=%s", h->name));
    json_push(command, textf("--initial-cluster=%s=%s", h->name, url));
    json_push(command, textf("--initial-advertise-peer-urls=%s", url));
    json_push(command, textf("--initial-cluster-token=%s", json_str(h->machine, "id")));
    for (size_t i = 0; flags[i] != NULL; i++) {
        json_push(command, flags[i]);
    }
    manager_stop(MANAGER_ALL); /* an earlier attempt may have started them */
    return files_clear(HOST_STORE) && run_without_variables(run_args(command));
}

bool enroll_first_server(struct host *h)
{
    yyjson_mut_val *keys = keys_load();
    struct api *api;
    bool ok;

    if (keys == NULL) {
        return false;
    }
    shared_set_trust(h->cluster, keys);
    json_set(h->cluster, "servers", jsonf("{\"%s\":\"%s\"}", h->name, h->address));
    if (*json_str(h->machine, "peerAddress") == '\0') {
        json_set_str(h->machine, "peerAddress", h->address);
        json_set(h->machine, "initialStore", jsonf("{\"state\":\"new\"}"));
    }
    if (!host_save(h) || !services_write(h, false) ||
        !services_update(h, COMPONENT_APISERVER, true)) {
        return false;
    }
    api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    ok = api != NULL && roles_apply(api) && shared_publish(h, api) && removal_admit(h, api) &&
         removal_revoke(h, api, NULL);
    api_close(api);
    return ok;
}

bool enroll_finish(struct host *h)
{
    const struct sync_options options = {.start = true};
    struct api *api;
    bool ok;

    json_set(h->machine, "initialStore", NULL);
    /* The sandbox image is in no registry, so it must be there before the kubelet starts. */
    if (!host_save(h) || !services_write(h, false) || !services_update(h, COMPONENT_AGENT, true) ||
        !images_sync_own(h) || !sync_machine(h, &options)) {
        return false;
    }
    api = sync_open_api(h);
    /* Without a pod network, the node is not Ready until the user has installed one. */
    ok = api != NULL && (!h->is_server || addons_sync(h, api, true)) && services_wait(h) &&
         nat_wait(h, api) &&
         (text_is(json_str(h->cluster, "podNetwork"), "none") || health_wait_node(h, api));
    api_close(api);
    if (ok) {
        json_set(h->machine, "pending", NULL);
        manager_print_boot_command();
        runtime_warn_of_unused(h);
    }
    return ok && host_save(h);
}

/* The default route may lead through a card that other machines cannot reach, as with Vagrant. */
static void print_other_addresses(const struct host *h)
{
    JSON_EACH(item, address_candidates(NULL, address_is_six(h->address))) {
        const char *address = json_str(item, "");
        const char *interface = address_interface(address);

        if (interface != NULL && !text_is(interface, json_str(h->machine, "interface")) &&
            !address_ranges_overlap(json_str(h->cluster, "podCIDR"), address) &&
            !address_ranges_overlap(json_str(h->cluster, "serviceCIDR"), address) &&
            !files_exists(textf("/sys/class/net/%s/bridge", interface))) {
            (void)printf("\nIf other machines should reach this one through %s, first run:\n"
                         "  $ keelson init --address %s\n",
                         interface, address);
        }
    }
}

bool enroll_print_welcome(const struct host *h, yyjson_mut_val *claims)
{
    struct api *api = sync_open_api(h);
    const char *server = api == NULL ? NULL : token_create(h, api, true, TOKEN_DEFAULT_S, NULL);
    const char *worker =
        server == NULL ? NULL : token_create(h, api, false, TOKEN_DEFAULT_S, claims);

    api_close(api);
    if (worker == NULL) {
        return false;
    }
    (void)printf("The server %s is running at %s. To use the cluster:\n\n"
                 "  export KUBECONFIG=" HOST_ADMIN "\n\n"
                 "To add a server (three tolerate the loss of one), run on that machine:\n\n"
                 "  %s\n\n"
                 "To add a worker:\n\n"
                 "  %s\n\n"
                 "These tokens are secret and expire in 24 hours. keelson token create prints "
                 "new ones.\n",
                 h->name, h->address, server, worker);
    if (!kube_json_get_bool(h->machine, "fixedAddress")) {
        print_other_addresses(h);
    }
    if (!run_exists("kubectl")) {
        (void)printf("\nTo get kubectl: curl -fLO https://dl.k8s.io/release/" KUBE_VERSION
                     "/bin/linux/" KUBE_ARCHITECTURE
                     "/kubectl && install kubectl /usr/local/bin\n");
    }
    return true;
}
