#include "cluster/installed/services/services.h"

#include "base/checksum.h"
#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/grants.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/services/generated.h"
#include "cluster/installed/machine/labels.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/network/nat_device.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/services/rights.h"
#include "cluster/installed/services/units.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "cluster/installed/services/manager.h"

enum { LOCK_WAIT_MS = 90000, LOCK_API_MS = 3000 };

static uint64_t hash_text(struct kvs_view text, uint64_t hash)
{
    return checksum64(text.len == 0 ? "" : text.data, text.len, hash);
}

/* Adds the certificates and keys that `text` names. */
static uint64_t hash_pki_files(const char *text, uint64_t hash)
{
    for (const char *at = text; (at = strstr(at, HOST_PKI "/")) != NULL; at++) {
        hash = hash_text(files_read(text_of(view_make(at, strcspn(at, " ,}\"\n")))), hash);
    }
    return hash;
}

static const char *stamp_of(enum component_id id, const struct host *h)
{
    const char *unit = unit_text(id, h);
    uint64_t hash = hash_pki_files(unit, hash_text(view_str(unit), 0));

    for (const char *at = unit; (at = strstr(at, HOST_GENERATED "/")) != NULL; at++) {
        struct kvs_view path = view_make(at, strcspn(at, " \"\n"));

        /* The others are read again while the component runs, or only at its first start. */
        if ((view_ends_with(path, ".conf") && !view_ends_with(path, "resolv.conf")) ||
            view_ends_with(path, ".yaml") || view_ends_with(path, ".toml") ||
            view_equal_str(path, HOST_PROXY_ENV)) {
            const char *text = text_of(files_read(text_of(path)));

            hash = hash_pki_files(text, hash_text(view_str(text), hash));
        }
    }
    /* Its rights follow the owners of files, which may have changed since its unit was written. */
    if (component_has_account(id)) {
        hash = hash_text(files_read(unit_path(id)), hash);
    }
    if (id == COMPONENT_VIP) {
        hash = hash_pki_files(text_of(files_read(HOST_MASTER_CONF)), hash);
    }
    if (id == COMPONENT_TUNNEL) {
        hash =
            hash_pki_files(nat_tunnel_inputs(h), hash_text(view_str(nat_tunnel_inputs(h)), hash));
    }
    /* A restarted containerd can lose a sandbox on an overloaded machine, so avoid that. It finds
     * the current shim and runc through its PATH. */
    return textf("%s %016llx\n",
                 id == COMPONENT_CONTAINERD ? programs_runtime_id() : programs_current(),
                 (unsigned long long)hash);
}

static const char *stamp_path(enum component_id id)
{
    return textf(HOST_GENERATED "/stamps/%s", components[id].name);
}

static bool is_outdated(enum component_id id, const struct host *h)
{
    return !view_equal_str(files_read(stamp_path(id)), stamp_of(id, h)) ||
           rights_exposed(id) != NULL;
}

bool services_write(const struct host *h, bool renew)
{
    return disks_record() && certificates_write(h, renew) && generated_write(h) &&
           grants_write(h) && labels_write() && units_write(h);
}

bool services_restart(enum component_id id, const struct host *h)
{
    struct kvs_view stamp = view_str(stamp_of(id, h));

    /* This process may be the agent's child, and end with it. */
    if (id == COMPONENT_AGENT) {
        return files_write(stamp_path(id), stamp, 0600) && manager_restart(id, true);
    }
    /* Its first start overlaps with that of the control plane. */
    if (id == COMPONENT_CONTAINERD && !files_exists(stamp_path(id))) {
        return manager_restart(id, false) && files_write(stamp_path(id), stamp, 0600);
    }
    return manager_restart(id, true) && files_write(stamp_path(id), stamp, 0600);
}

static bool service_update(enum component_id id, const struct host *h, bool start)
{
    bool ok;

    if (!component_runs_on(id, h)) {
        return files_remove(stamp_path(id)) && (id != COMPONENT_TUNNEL || nat_device_remove());
    }
    if (is_outdated(id, h)) {
        ok = services_restart(id, h);
    } else if (start) {
        ok = manager_start(id);
    } else {
        return true;
    }
    return ok && ((id != COMPONENT_STORE && id != COMPONENT_APISERVER) || health_wait(id));
}

/* Only once: the rules of Kubernetes' own kube-proxy have the same names as ours. */
static bool remove_service_rules(const struct host *h)
{
    const char *done = HOST_GENERATED "/stamps/services-removed";

    if (plan_has_addon(json_find(h->cluster, "addons"), "kube-proxy")) {
        return files_remove(done);
    }
    return files_exists(done) ||
           ((!files_exists(HOST_PROXY_STAMP) ||
             run_checked(ARGS(host_program("kube-proxy"), "--cleanup-services"))) &&
            files_write(done, view_str("yes\n"), 0600));
}

/* Servers take turns, so that the store keeps its quorum and an API server stays up. */
static bool needs_turn(const struct host *h)
{
    return h->is_server && yyjson_mut_obj_size(kube_json_get(h->cluster, "servers")) > 1 &&
           files_exists(stamp_path(COMPONENT_APISERVER)) &&
           (is_outdated(COMPONENT_STORE, h) || is_outdated(COMPONENT_APISERVER, h));
}

bool services_update(const struct host *h, enum component_id last, bool start)
{
    struct api *api = needs_turn(h) ? api_open(HOST_MASTER_CONF, NULL) : NULL;
    bool has_lock = false;
    bool ok = true;

    /* Without the lock the restart goes ahead: it may be what makes the API available again. */
    if (api != NULL) {
        api_set_timeout(api, LOCK_API_MS);
        has_lock = lock_take(api, h->name, "restart", LOCK_WAIT_MS, NULL);
    }
    for (enum component_id id = 0; id <= last; id++) {
        ok = service_update(id, h, start) &&
             (id != COMPONENT_PROXY || (remove_service_rules(h) && cni_folders_give_way(h))) && ok;
        if (!ok && start) {
            break;
        }
    }
    if (has_lock) {
        lock_release(api, h->name, "restart");
    }
    api_close(api);
    return ok;
}

bool services_wait(const struct host *h)
{
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h) && !health_wait(id)) {
            return false;
        }
    }
    return true;
}
