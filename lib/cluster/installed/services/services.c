#include "cluster/installed/services/services.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/checksum.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/machine/labels.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/shim.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/network/nat_device.h"
#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/generated.h"
#include "cluster/installed/services/grants.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/named_files.h"
#include "cluster/installed/services/rights.h"
#include "cluster/installed/services/turn.h"
#include "cluster/installed/services/units.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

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
        hash = hash_text(files_read(system_unit_path(id)), hash);
    }
    if (!kube_json_is_empty(h->cluster.files)) {
        hash = hash_text(view_str(named_files_versions(h, id)), hash);
    }
    /* These two get new tokens for pods and controllers when they start. */
    if ((id == COMPONENT_KUBELET || id == COMPONENT_CONTROLLERS) &&
        !kube_json_is_empty(h->cluster.retired_token_keys)) {
        hash = hash_text(view_str(json_text(h->cluster.retired_token_keys)), hash);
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
    if (!disks_record() || !certificates_write(h, renew) || !shim_write(h) || !generated_write(h)) {
        return false;
    }
    accounts_create(h);
    return named_files_write(h) && grants_write(h) && labels_write(programs_current()) &&
           units_write(h);
}

/* Without flags of the user's it reads only files of ours, which services_write repairs. */
static bool would_start(const struct host *h, enum component_id id, const char **ret_output)
{
    yyjson_mut_val *command = jsonf("[]");
    int here;
    bool ok;

    *ret_output = "";
    if (id == COMPONENT_CONTAINERD || !component_runs_on(id, h) ||
        kube_json_is_empty(kube_json_get(host_flags(h), components[id].name))) {
        return true;
    }
    json_push(command, host_program(components[id].program));
    json_extend(command, host_plan_process(h, id).args);
    json_push(command, "--check-files");
    /* A relative path has to mean the same as it does for the service. */
    here = open(".", O_PATH | O_CLOEXEC);
    ok = chdir("/") == 0 && run_bare_quietly(run_args(command), ret_output);
    if (here >= 0) {
        (void)!fchdir(here);
        (void)close(here);
    }
    return ok;
}

const char *services_obstacle(const struct host *h, enum component_id id)
{
    const char *output;

    return would_start(h, id, &output) ? NULL : output;
}

/* As in Kubernetes, some files may have unknown fields. Most are typing errors. */
static void warn_of_unknown(enum component_id id, const char *output)
{
    for (const char *line; text_next_line(&output, &line);) {
        yyjson_mut_val *entry = json_parse(view_str(line));

        if (strstr(line, "unknown") != NULL) {
            (void)fail("warning: the %s says: %s", components[id].description,
                       json_find(entry, "members") == NULL
                           ? line
                           : textf("%s: %s", json_str(entry, "msg"), json_str(entry, "members")));
        }
    }
}

static bool check_component(const struct host *h, enum component_id id)
{
    const char *output;

    if (!would_start(h, id, &output)) {
        return fail("the %s would not start, so it is left as it is: %s",
                    components[id].description, output);
    }
    warn_of_unknown(id, output);
    return true;
}

bool services_check(const struct host *h)
{
    bool ok = true;

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        ok = check_component(h, id) && ok;
    }
    return ok;
}

bool services_restart(enum component_id id, const struct host *h)
{
    struct kvs_view stamp = view_str(stamp_of(id, h));
    bool is_noted;

    /* This process may be the agent's child, and end with it. */
    if (id == COMPONENT_AGENT) {
        return files_write(stamp_path(id), stamp, 0600) && manager_restart(id, true);
    }
    /* Its first start overlaps with that of the control plane. */
    if (id == COMPONENT_CONTAINERD && !files_exists(stamp_path(id))) {
        return manager_restart(id, false) && files_write(stamp_path(id), stamp, 0600);
    }
    /* A full disk must not keep the kubelet from starting, since it is the one that makes room. */
    is_noted = id != COMPONENT_KUBELET || health_expect_report();
    return manager_restart(id, true) && is_noted && files_write(stamp_path(id), stamp, 0600);
}

/* A store that is still a learner is never healthy. */
static bool wait_for(const struct host *h, enum component_id id)
{
    return (id == COMPONENT_STORE && h->borrows_store) || health_wait(id);
}

static bool service_update(enum component_id id, const struct host *h, bool start)
{
    bool ok;

    if (!component_runs_on(id, h)) {
        return files_remove(stamp_path(id)) && (id != COMPONENT_TUNNEL || nat_device_remove());
    }
    if (is_outdated(id, h)) {
        ok = check_component(h, id) && services_restart(id, h);
    } else if (start) {
        ok = id != COMPONENT_KUBELET || manager_pid(id) != 0 || health_expect_report();
        ok = manager_start(id) && ok;
    } else {
        return true;
    }
    return ok && ((id != COMPONENT_STORE && id != COMPONENT_APISERVER) || wait_for(h, id));
}

/* Only once: the rules of Kubernetes' own kube-proxy have the same names as ours. */
static bool remove_service_rules(const struct host *h)
{
    const char *done = HOST_GENERATED "/stamps/services-removed";

    if (plan_has_addon(h->cluster.addons, "kube-proxy")) {
        return files_remove(done);
    }
    return files_exists(done) ||
           ((!files_exists(HOST_PROXY_STAMP) ||
             run_checked(ARGS(host_program("kube-proxy"), "--cleanup-services"))) &&
            files_write(done, view_str("yes\n"), 0600));
}

static bool will_restart(enum component_id id, const struct host *h)
{
    return component_runs_on(id, h) && files_exists(stamp_path(id)) && is_outdated(id, h);
}

bool services_update(const struct host *h, enum component_id last, bool start)
{
    bool needs_turn = will_restart(COMPONENT_STORE, h) || will_restart(COMPONENT_APISERVER, h);
    bool has_turn = needs_turn && turn_take(h, "restart");
    bool ok = has_turn || !needs_turn;

    for (enum component_id id = 0; id <= last && (ok || !start); id++) {
        if (has_turn || !needs_turn || (id != COMPONENT_STORE && id != COMPONENT_APISERVER)) {
            ok = service_update(id, h, start) &&
                 (id != COMPONENT_PROXY || (remove_service_rules(h) && cni_folders_give_way(h))) &&
                 ok;
        }
    }
    if (has_turn) {
        turn_end(h, "restart");
    }
    return ok;
}

const char *services_describe(const struct host *h)
{
    const char *ids = "";

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h)) {
            ids = textf("%s %d", ids, (int)manager_pid(id));
        }
    }
    return ids;
}

bool services_wait(const struct host *h)
{
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h) && !wait_for(h, id)) {
            return false;
        }
    }
    return true;
}
