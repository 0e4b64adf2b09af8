/* keelson reset and keelson remove: a machine leaves the cluster, or is removed from it. */
#include <stdio.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/content/drain.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cmd.h"
#include "cluster/installed/services/manager.h"
#include "kube/object/text/names.h"

enum { CALL_MS = 5000, FAILOVER_MS = 15000 };

static const char *node_path(const char *name)
{
    return textf("/api/v1/nodes/%s", name);
}

static bool delete_node(struct api *api, const char *name)
{
    bool ok = api_delete(api, node_path(name));

    if (ok) {
        (void)drain_delete_pods(api, name); /* the pod garbage collector deletes what remains */
    }
    return ok;
}

static void print_kept_keys(const char *name, bool is_revoked)
{
    (void)printf("The programs of %s %s. A server also holds the cluster's keys and admin.conf: if "
                 "someone else may have its disk or backups, run keelson certs rotate-ca and "
                 "keelson secrets rotate-key on a server. SECURITY.md says what these do not "
                 "replace.\n",
                 name,
                 is_revoked ? "have lost their access" : "keep their access until the CAs change");
}

static bool leave_as_worker(const struct host *h, struct api *api)
{
    (void)drain_delete_pods(api, h->name); /* the pod garbage collector deletes what remains */
    if (removal_request(h, api)) {
        return true;
    }
    (void)printf("No server has revoked this machine's certificates.\n");
    (void)api_delete(api, node_path(h->name));
    return false;
}

static bool is_last_server(const struct host *h)
{
    yyjson_mut_val *servers = kube_json_get(h->cluster, "servers");

    return h->is_server &&
           yyjson_mut_obj_size(servers) == (kube_json_get(servers, h->name) != NULL ? 1U : 0U);
}

static bool may_end_cluster(const struct host *h, struct api *api)
{
    JSON_EACH(node, kube_json_get(api_get(api, "/api/v1/nodes").body, "items")) {
        if (!text_is(json_str(node, "metadata.name"), h->name) && health_node_is_ready(node)) {
            return fail("this is the last server, and the node %s still uses it",
                        json_str(node, "metadata.name"));
        }
    }
    return true;
}

/* Without the store's quorum, removing a member would hang half done. */
static bool quorum_remains(const struct host *h, const char *leaving)
{
    size_t n_others = 0;
    size_t n_healthy = 0;

    JSON_EACH_KEY(name, kube_json_get(h->cluster, "servers")) {
        if (!yyjson_mut_equals_str(name, leaving)) {
            n_others++;
            n_healthy += members_is_healthy(h, yyjson_mut_get_str(name)) ? 1 : 0;
        }
    }
    return 2 * n_healthy > n_others ||
           fail("only %zu of the other %zu servers are healthy, so the store would lose its quorum",
                n_healthy, n_others);
}

static bool leave(struct host *h, struct api *api)
{
    yyjson_mut_val *cluster = shared_get_cluster(api);

    if (cluster == NULL) {
        return is_last_server(h);
    }
    h->cluster = cluster;
    if (is_last_server(h)) {
        return may_end_cluster(h, api);
    }
    if (h->is_server && !quorum_remains(h, h->name)) {
        return false;
    }
    if (health_problem(COMPONENT_KUBELET) == NULL) {
        drain_node(api, h->name);
    }
    /* The kubelet would register the node again, and this API server is about to lose its store.
     * Scheduler and controllers stop before it, and so release their leases. */
    manager_stop(COMPONENT_KUBELET);
    if (h->is_server) {
        manager_stop(COMPONENT_SCHEDULER);
        manager_stop(COMPONENT_CONTROLLERS);
        manager_stop(COMPONENT_APISERVER);
    }
    api_set_timeout(api, FAILOVER_MS);
    if (!h->is_server) {
        return leave_as_worker(h, api);
    }
    if (!members_remove_server(h, h->name)) {
        (void)manager_start(MANAGER_ALL);
        return fail("the node stays cordoned; kubectl uncordon %s undoes that", h->name);
    }
    if (!shared_set_server(h, api, h->name, NULL) || !delete_node(api, h->name)) {
        return false;
    }
    print_kept_keys(h->name, removal_revoke(h, api, h->name));
    return true;
}

static bool save_cluster(const struct host *h, bool force)
{
    const char *path;

    if (!is_last_server(h) || enroll_is_pending(h) || files_is_empty(HOST_STORE)) {
        return true;
    }
    path = backup_write_last(h);
    if (path != NULL) {
        (void)printf("This is the last server. To get the cluster back: keelson restore %s --name "
                     "%s --address %s\n",
                     path, h->name, h->address);
    }
    return path != NULL || force ||
           fail("nothing was deleted, since this is the last server and no backup could be taken; "
                "keelson reset --force continues without one");
}

/* Marks the machine first, so that no sync registers it again and a repetition skips this. */
static bool leave_once(struct host *h, bool force)
{
    bool has_credentials = files_exists(HOST_NODE_CONF) && files_exists(HOST_PKI "/node.pem");
    struct api *api = has_credentials ? sync_open_api(h) : NULL;
    bool has_left = !has_credentials;

    if (api != NULL) {
        api_set_timeout(api, CALL_MS);
        has_left = leave(h, api);
        api_close(api);
    }
    if (!has_left && h->is_server && !force && !enroll_is_pending(h)) {
        return fail("this server has not left the cluster. If its components are stopped, run "
                    "keelson sync --start and try again. keelson reset --force deletes its copy of "
                    "the store anyway, "
                    "which stops the cluster unless most servers are still healthy; run keelson "
                    "backup first");
    }
    if (!save_cluster(h, force)) {
        return false;
    }
    if (!has_left && !is_last_server(h)) {
        (void)printf("If the cluster still exists, run keelson remove %s on a server.\n", h->name);
    }
    json_set_str(h->machine, "pending", "reset");
    (void)host_save(h); /* a full disk must not prevent a reset */
    return true;
}

/* What the cluster has under this machine's name then belongs to another one. */
static bool is_barred(struct host *h)
{
    if (*standing_reason(h) == '\0') {
        (void)(standing_verify(h) && standing_verify_alone(h));
    }
    return *standing_reason(h) != '\0' &&
           printf("This machine does not act as %s, so the cluster is not changed.\n", h->name) !=
               0;
}

bool cmd_reset(bool delete_volumes, bool force)
{
    struct host h = {0};

    if (!host_lock()) {
        return false;
    }
    if (!disks_check(COMPONENT_COUNT) && !force) {
        return fail("keelson reset --force continues, and leaves what is on that disk");
    }
    if (!files_exists(HOST_MACHINE) && !(force && cmd_host_is_member())) {
        (void)printf("This machine is not part of a cluster.\n");
        return !delete_volumes || yyjson_mut_arr_size(files_list(HOST_VOLUMES)) == 0 ||
               fail("the volumes in " HOST_VOLUMES " were not deleted, since they may belong to "
                    "another installation");
    }
    if (!host_load(&h) && !force) {
        return fail("keelson reset --force continues without that file");
    }
    if (view_starts_with(view_str(json_str(h.machine, "pending")), "migrate") && !force) {
        return fail("this would delete the data of the old pods; keelson migrate --undo goes back");
    }
    if (h.cluster != NULL && !text_is(json_str(h.machine, "pending"), "reset") && !is_barred(&h) &&
        !leave_once(&h, force)) {
        return false;
    }
    if (!teardown_run(&h, delete_volumes ? TEARDOWN_ALL : TEARDOWN_KEEP_VOLUMES)) {
        return false;
    }
    (void)printf("This machine is no longer part of a cluster.\n");
    if (!runtime_is_ours(&h)) {
        (void)printf("Its own runtime keeps the images.\n");
    }
    if (yyjson_mut_arr_size(files_list(HOST_VOLUMES)) > 0) {
        (void)printf("Volumes remain in " HOST_VOLUMES ".\n");
    }
    if (yyjson_mut_arr_size(files_list(HOST_BACKUPS)) > 0) {
        (void)printf("Backups remain in " HOST_BACKUPS "; they contain the cluster's keys.\n");
    }
    return true;
}

static bool remove_machine(struct host *h, struct api *api, const char *name)
{
    struct api_response r = api_get(api, node_path(name));
    bool is_server = kube_json_get(kube_json_get(h->cluster, "servers"), name) != NULL;
    bool has_tag =
        kube_json_get(json_find(h->cluster, "serverIDs"), name) != NULL; /* since 0.4.0 */
    yyjson_mut_val *owner =
        kube_json_get(json_find(r.body, "metadata.annotations"), SHARED_MACHINE);

    if (r.code == 404 && !is_server) { /* someone may have used kubectl delete node */
        return removal_revoke(h, api, name) &&
               fail("%s; if a machine had this name, it has now lost its access", r.message);
    }
    if (!r.ok && r.code != 404) {
        return fail("%s", r.message);
    }
    /* After a restore, nodes have no owner and are Ready as in the backup. */
    if (text_is(name, h->name) || (is_server && r.ok && members_is_healthy(h, name)) ||
        (!is_server && health_node_is_ready(r.body) && !yyjson_mut_equals_str(owner, ""))) {
        return fail("%s is running; run keelson reset there, or wait until it is NotReady", name);
    }
    if (is_server && !(members_remove_server(h, name) && shared_set_server(h, api, name, NULL) &&
                       certificates_write(h, false))) {
        return false;
    }
    if (!removal_revoke(h, api, name) || !delete_node(api, name)) {
        return false;
    }
    if (is_server) {
        print_kept_keys(name, has_tag);
    }
    return true;
}

bool cmd_remove(const char *name)
{
    struct kube_name_messages messages;
    struct api *api = NULL;
    struct host h;
    bool ok = (kube_name_dns1123_subdomain(view_str(name), &messages) ||
               fail("%s is not the name of a node", text_quoted(name))) &&
              host_begin(&h, true);

    if (ok) {
        api = sync_open_api(&h);
        ok = api != NULL && shared_fetch(&h, api) && remove_machine(&h, api, name);
    }
    api_close(api);
    if (ok) {
        (void)printf("Removed %s. If that machine returns, run keelson reset --force on it.\n",
                     name);
    }
    return ok;
}
