#include "cluster/installed/procedures/enroll.h"

#include <stdio.h>
#include <time.h>

#include "cluster/installed/content/addons.h"
#include "cluster/installed/content/images.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/roles.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/procedures/preflight.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/services.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/state/keys.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

bool enroll_open(struct host *h, const char *command, bool is_server)
{
    /* An unfinished attempt is repeated with the programs of this command, which may be newer. */
    (void)host_peek(h);
    if (!host_is_pending(h)) {
        programs_delegate();
    }
    if (!host_lock() || !disks_check(COMPONENT_COUNT)) {
        return false;
    }
    if (!files_exists(HOST_MACHINE)) {
        *h = host_blank();
        h->id = text_hex(keys_random(16));
        h->is_server = is_server;
        h->pending = command;
        h->has_kept_interface = true;
        return true;
    }
    if (!host_load(h) || !standing_require(h)) {
        return false;
    }
    return !host_is_pending(h) || text_is(h->pending, command) || standing_require_ready(h, false);
}

/* --- the beginning ---------------------------------------------------------------------------- */

static bool check_machine(struct task *t)
{
    const struct host *h = t->host;

    if (text_is(h->address, h->cluster.virtual_address)) {
        return fail("%s is the virtual address; the machine needs another one", h->address);
    }
    return files_exists(HOST_MACHINE) ? programs_check(programs_own()) : preflight_check(h);
}

static bool check_firewall(struct task *t)
{
    return firewall_check(t->host, false, true);
}

const struct step enroll_checks[] = {
    {"Check this machine's kernel, disks, ports and files", .run = check_machine, .is_check = true},
    {"Check the firewall", .run = check_firewall, .is_check = true},
    {0},
};

static bool record(struct task *t)
{
    struct host *h = t->host;

    if (!files_exists(HOST_MACHINE)) {
        h->found = teardown_find_existing();
        if (!data_dir_link(h)) {
            return false;
        }
    }
    return host_save(h);
}

static bool opens_firewall(const struct task *t)
{
    return t->host->opens_firewall;
}

static bool open_firewall(struct task *t)
{
    return firewall_open(t->host);
}

static bool copy_programs(struct task *t)
{
    const char *id = programs_stage(programs_own());

    (void)t;
    return id != NULL && programs_switch(id);
}

const struct step enroll_begin[] = {
    {"Save this machine's settings", .run = record},
    {"Open the firewall", .run = open_firewall, .applies = opens_firewall},
    {"Copy the programs", .run = copy_programs},
    {0},
};

static bool configure(struct task *t)
{
    return host_save(t->host) && services_write(t->host, false) && services_check(t->host);
}

const struct step enroll_configure[] = {
    {"Write the certificates and the configuration, and check them", .run = configure},
    {0},
};

/* --- the first server ------------------------------------------------------------------------- */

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

/* The revision follows the clock, far faster than a store can. It is then also beyond those of a
 * cluster that was restored from the same backup earlier, whose workers may still run. */
const char *enroll_jump_flag(const char *snapshot)
{
    enum { START_S = 1767225600, REVISIONS_PER_S = 100000, JUMP_MIN = 1000000000 };
    long long jump = ((long long)time(NULL) - START_S) * REVISIONS_PER_S;
    const char *status;

    (void)run_bare_quietly(ARGS(host_program("kvctl"), "snapshot", "status", "--write-out=json",
                                files_resolve(snapshot)),
                           &status);
    jump -= kube_json_get_int(json_parse(view_str(status)), "revision", 0);
    return textf("--bump-revision=%lld", jump > 0 ? jump : JUMP_MIN);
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
    json_push(command, textf("--initial-cluster-token=%s", h->id));
    for (size_t i = 0; flags[i] != NULL; i++) {
        json_push(command, flags[i]);
    }
    /* An earlier attempt may have started them. Pods keep running. */
    manager_stop(MANAGER_ALL);
    return files_clear(HOST_STORE) && run_without_variables(run_args(command));
}

static bool found_cluster(struct task *t)
{
    const struct keys *keys = keys_load();
    struct host *h = t->host;

    if (keys == NULL) {
        return false;
    }
    shared_set_trust(&h->cluster, keys);
    h->cluster.servers = jsonf("{\"%s\":\"%s\"}", h->name, h->address);
    if (*h->peer_address == '\0') {
        h->peer_address = h->address;
        h->initial_store.state = "new";
    }
    return host_save(h);
}

static bool start_control_plane(struct task *t)
{
    return services_update(t->host, COMPONENT_APISERVER, true);
}

/* The agent does not run yet. */
static bool publish(struct task *t)
{
    struct api *api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    struct host *h = t->host;
    bool ok = api != NULL && roles_apply(api) && shared_publish(h, api) && removal_admit(h, api) &&
              removal_revoke(h, api, NULL);

    api_close(api);
    return ok;
}

const struct step enroll_first_server[] = {
    {"Make this machine the only server", .run = found_cluster},
    {.parts = enroll_configure},
    {"Start the store and the API server", .run = start_control_plane},
    {"Publish the cluster's settings", .run = publish},
    {0},
};

/* --- the node --------------------------------------------------------------------------------- */

static bool start_agent(struct task *t)
{
    struct host *h = t->host;

    if (!h->borrows_store) { /* its store has had its first start */
        h->initial_store.members = h->initial_store.state = "";
    }
    return host_save(h) && services_write(h, false) && services_update(h, COMPONENT_AGENT, true);
}

/* The sandbox image is in no registry, so it must be there before the kubelet starts. */
static bool import_images(struct task *t)
{
    return images_sync_own(t->host);
}

static bool start_node(struct task *t)
{
    return sync_machine(t->host, &(struct sync_options){.start = true});
}

static bool is_server(const struct task *t)
{
    return t->host->is_server;
}

static bool install_addons(struct task *t, struct api *api)
{
    return addons_sync(t->host, api, true);
}

/* Without a pod network, the node is not Ready until the user has installed one. */
static bool wait_healthy(struct task *t, struct api *api)
{
    const struct host *h = t->host;

    return services_wait(h) && nat_wait(h, api) &&
           (text_is(h->cluster.pod_network, "none") || health_wait_node(h, api));
}

const struct step enroll_node[] = {
    {"Start the container runtime and the agent", .run = start_agent},
    {"Import Keelson's images", .run = import_images},
    {"Start the other components", .run = start_node},
    {"Install the add-ons", .call = install_addons, .applies = is_server},
    {"Wait until this machine is healthy", .call = wait_healthy},
    {0},
};

static bool end(struct task *t)
{
    t->host->pending = "";
    manager_print_boot_command();
    runtime_warn_of_unused(t->host);
    return host_save(t->host);
}

const struct step enroll_end[] = {
    {"Record the success", .run = end},
    {0},
};
