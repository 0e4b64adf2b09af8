#include "cluster/installed/procedures/reset.h"

#include <stdio.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/content/drain.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/procedures/barring.h"
#include "cluster/installed/procedures/remove.h"
#include "cluster/installed/procedures/steps.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/members.h"
#include "cluster/installed/services/units.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

enum { CALL_MS = 5000, FAILOVER_MS = 15000 };

struct reset {
    struct task task;
    const struct reset_options *options;
    struct api *api;
    bool is_member;  /* the cluster may still count on this machine */
    bool is_leaving; /* it is told so, and nothing has failed yet */
    bool has_failed; /* to tell it */
};

static struct reset *reset_of(const struct task *t)
{
    return container_of(t, struct reset, task);
}

bool reset_finds_member(void)
{
    return files_exists(HOST_MACHINE) || units_exist();
}

static bool is_last_server(const struct host *h)
{
    return h->is_server && cluster_count_servers(&h->cluster) ==
                               (cluster_has_server(&h->cluster, h->name) ? 1U : 0U);
}

/* Returns whether the reset goes on after the cluster could not be told. */
static bool give_up_leaving(struct task *t)
{
    struct reset *r = reset_of(t);

    r->is_leaving = false;
    r->has_failed = true;
    /* The store of a machine that has not finished joining may already vote. */
    return !t->host->is_server || r->options->force ||
           (host_is_pending(t->host) && !text_is(t->host->pending, "recover") &&
            !members_may_vote(t->host)) ||
           fail("this server has not left the cluster. If its components are stopped, run keelson "
                "sync --start and try again. keelson reset --force deletes its copy of the store "
                "anyway, which stops the cluster unless most servers are still healthy; run "
                "keelson backup first");
}

/* --- checks ----------------------------------------------------------------------------------- */

static bool check_state(struct task *t)
{
    struct reset *r = reset_of(t);
    bool force = r->options->force;
    struct host *h = t->host;

    if (!disks_check(COMPONENT_COUNT) && !force) {
        return fail("keelson reset --force continues, and leaves what is on that disk");
    }
    if (!files_exists(HOST_MACHINE) && !(force && reset_finds_member())) {
        t->is_done = true;
        (void)printf("This machine is not part of a cluster.\n");
        return !r->options->deletes_volumes || files_is_empty(HOST_VOLUMES) ||
               fail("the volumes in " HOST_VOLUMES
                    " were not deleted, since they may belong to another installation");
    }
    r->is_member = host_load(h);
    if (!r->is_member && !force) {
        return fail("keelson reset --force continues without that file");
    }
    r->is_member = r->is_member && !text_is(h->pending, "reset");
    return force || !view_starts_with(view_str(h->pending), "migrate") ||
           fail("this would delete the data of the old pods; keelson migrate --undo goes back");
}

static bool is_member(const struct task *t)
{
    return reset_of(t)->is_member;
}

/* What the cluster has under this machine's name may belong to another one. */
static bool check_standing(struct task *t)
{
    struct host *h = t->host;

    if (*standing_reason(h) != '\0' || *barring_find_reason(h) != '\0') {
        (void)printf("This machine does not act as %s, so the cluster is not changed.\n", h->name);
        reset_of(t)->is_member = false;
    }
    return true;
}

static bool may_end_cluster(const struct host *h, struct api *api)
{
    JSON_EACH(node, kube_json_get(api_get(api, "/api/v1/nodes").body, "items")) {
        if (!text_is(json_str(node, "metadata.name"), h->name) && access_node_is_ready(node)) {
            return fail("this is the last server, and the node %s still uses it",
                        json_str(node, "metadata.name"));
        }
    }
    return true;
}

/* Without the store's quorum, removing a member would hang half done. */
static bool others_remain(const struct host *h)
{
    size_t n_others = 0;
    size_t n_healthy = 0;

    JSON_EACH_KEY(name, h->cluster.servers) {
        if (!yyjson_mut_equals_str(name, h->name)) {
            n_others++;
            n_healthy += members_is_healthy(h, yyjson_mut_get_str(name)) ? 1 : 0;
        }
    }
    if (cluster_has_own_store(&h->cluster) && 2 * n_healthy <= n_others) {
        return fail(
            "only %zu of the other %zu servers are healthy, so the store would lose its quorum",
            n_healthy, n_others);
    }
    return access_other_server_is_ready(h) || fail("no other API server is ready");
}

static bool check_cluster(struct task *t)
{
    struct reset *r = reset_of(t);
    struct host *h = t->host;
    const struct cluster_state *cluster;

    if (!files_exists(HOST_NODE_CONF) || !files_exists(HOST_PKI "/node.pem")) {
        return true; /* the cluster has never heard of this machine */
    }
    r->api = access_open(h);
    if (r->api == NULL) {
        return give_up_leaving(t);
    }
    api_set_timeout(r->api, CALL_MS);
    cluster = shared_get_cluster(r->api);
    if (cluster == NULL) {
        return is_last_server(h) || give_up_leaving(t);
    }
    h->cluster = *cluster;
    if (is_last_server(h)) {
        return may_end_cluster(h, r->api) || give_up_leaving(t);
    }
    r->is_leaving = true;
    return !h->is_server || others_remain(h) || give_up_leaving(t);
}

static bool confirm(struct task *t)
{
    const struct reset_options *o = reset_of(t)->options;

    return steps_confirm(
        t, o->is_confirmed || o->force || text_is(t->host->pending, "reset"),
        textf("This stops the pods on this machine, and deletes their images%s.%s",
              o->deletes_volumes ? " and volumes" : "",
              is_last_server(t->host) ? " It is the last server, so the cluster ends." : ""));
}

/* --- leaving ---------------------------------------------------------------------------------- */

static bool is_leaving(const struct task *t)
{
    return reset_of(t)->is_leaving;
}

static bool leaves_as_server(const struct task *t)
{
    return is_leaving(t) && t->host->is_server;
}

static bool leaves_as_worker(const struct task *t)
{
    return is_leaving(t) && !t->host->is_server;
}

/* The kubelet would register the node again. */
static bool drain(struct task *t)
{
    if (health_problem(COMPONENT_KUBELET) == NULL) {
        drain_node(reset_of(t)->api, t->host->name);
    }
    manager_stop(COMPONENT_KUBELET);
    api_set_timeout(reset_of(t)->api, FAILOVER_MS);
    return true;
}

/* This API server is about to lose its store. Scheduler and controllers stop before it, and so
 * release their leases. */
static bool leave_store(struct task *t)
{
    manager_stop(COMPONENT_SCHEDULER);
    manager_stop(COMPONENT_CONTROLLERS);
    manager_stop(COMPONENT_APISERVER);
    if (members_remove_server(t->host, t->host->name)) {
        return true;
    }
    (void)manager_start(MANAGER_ALL);
    (void)fail("the node stays cordoned; kubectl uncordon %s undoes that", t->host->name);
    return give_up_leaving(t);
}

static bool leave_servers(struct task *t)
{
    struct api *api = reset_of(t)->api;
    struct host *h = t->host;

    if (!shared_remove_server(h, api, h->name) || !remove_node(api, h->name)) {
        return give_up_leaving(t);
    }
    remove_print_kept_keys(h->name, removal_revoke(h, api, h->name));
    return true;
}

static bool leave_workers(struct task *t)
{
    struct api *api = reset_of(t)->api;
    const struct host *h = t->host;

    (void)drain_delete_pods(api, h->name); /* the pod garbage collector deletes what remains */
    if (removal_request(h, api)) {
        return true;
    }
    (void)printf("No server has revoked this machine's certificates.\n");
    (void)api_delete(api, textf("/api/v1/nodes/%s", h->name));
    return give_up_leaving(t);
}

static bool ends_cluster(const struct task *t)
{
    const struct host *h = t->host;

    return is_member(t) && is_last_server(h) && !host_is_pending(h) &&
           !(host_runs_store(h) && files_is_empty(HOST_STORE));
}

static bool save_cluster(struct task *t)
{
    const struct host *h = t->host;
    const char *path = backup_write_last(h, "reset");

    if (path != NULL) {
        (void)printf("This is the last server. To get the cluster back: keelson restore %s --name "
                     "%s --address %s\n",
                     path, h->name, h->address);
    }
    if (!cluster_has_own_store(&h->cluster)) {
        (void)printf("The cluster's objects stay in the store at %s, below /registry/.\n",
                     h->cluster.external_store);
    }
    return path != NULL || reset_of(t)->options->force ||
           fail("nothing was deleted, since this is the last server and no backup could be taken; "
                "keelson reset --force continues without one");
}

/* From now on no sync registers the machine again, and a repetition does not leave again. */
static bool mark(struct task *t)
{
    struct host *h = t->host;

    if (reset_of(t)->has_failed && !is_last_server(h)) {
        (void)printf("If the cluster still exists, run keelson remove %s on a server.\n", h->name);
    }
    h->pending = "reset";
    (void)host_save(h); /* a full disk must not prevent a reset */
    return true;
}

static bool tear_down(struct task *t)
{
    return teardown_run(t->host, reset_of(t)->options->deletes_volumes ? TEARDOWN_ALL
                                                                       : TEARDOWN_KEEP_VOLUMES);
}

static const struct step steps[] = {
    {"Read this machine's state", .run = check_state, .is_check = true},
    {"Check that this machine is still the member", .run = check_standing, .is_check = true,
     .applies = is_member},
    {"Check that the cluster can do without it", .run = check_cluster, .is_check = true,
     .applies = is_member},
    {"Ask for confirmation", .run = confirm, .is_check = true},
    {"Move the pods away, and stop the kubelet", .run = drain, .applies = is_leaving},
    {"Stop the control plane, and leave the store", .run = leave_store,
     .applies = leaves_as_server},
    {"Leave the servers, and delete the node", .run = leave_servers, .applies = leaves_as_server},
    {"Have a server delete the node and revoke its certificates", .run = leave_workers,
     .applies = leaves_as_worker},
    {"Take a last backup", .run = save_cluster, .applies = ends_cluster},
    {"Record that this machine has left", .run = mark, .applies = is_member},
    {"Stop the pods, and remove the components and their files", .run = tear_down},
    {0},
};

static void print_result(const struct host *h)
{
    (void)printf("This machine is no longer part of a cluster.\n");
    if (!runtime_is_ours(h)) {
        (void)printf("Its own runtime keeps the images.\n");
    }
    if (!files_is_empty(HOST_VOLUMES)) {
        (void)printf("Volumes remain in " HOST_VOLUMES ".\n");
    }
    if (!files_is_empty(HOST_BACKUPS)) {
        (void)printf("Backups remain in " HOST_BACKUPS "; they contain the cluster's keys.\n");
    }
}

bool reset_run(const struct reset_options *options)
{
    struct host h = host_blank();
    struct reset r = {.task = {&h, .is_dry_run = options->is_dry_run}, .options = options};
    bool ok = host_lock() && steps_run(&r.task, steps);

    api_close(r.api);
    if (ok && !r.task.is_done && !options->is_dry_run) {
        print_result(&h);
    }
    return ok;
}
