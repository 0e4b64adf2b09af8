/* The steps that give a machine back to k3s or kubeadm. */
#include <stdio.h>
#include <unistd.h>

#include "cluster/installed/content/backup.h"
#include "cluster/installed/identity/access.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/services/manager.h"
#include "cluster/migrate/handover.h"
#include "cluster/migrate/migration_int.h"
#include "cluster/migrate/old_cluster.h"
#include "cluster/migrate/old_runtime.h"
#include "cluster/migrate/old_unit.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/pod_stop.h"
#include "cluster/script/files.h"

static bool check_undo(struct task *t)
{
    struct migration *m = migration_of(t);
    const char *store = m->origin->store;

    m->was_stopped = handover_has_begun(m->origin);
    if (migration_is_past(m, "joining") && m->was_stopped && !old_cluster_may_return(m->origin)) {
        return false;
    }
    if (*store != '\0' && (files_is_dir(store) ? files_is_empty(store) : !files_exists(store))) {
        return fail("the old data in %s is gone, so this server cannot go back", store);
    }
    (void)printf("This gives the machine back to %s, and restarts its pods. %s Begin with the "
                 "first server, and end with the workers.\n",
                 m->origin->kind,
                 origin_has_external_store(m->origin)
                     ? "The objects in etcd and the data in volumes stay."
                     : "Changes to the cluster's objects since the "
                       "migration are lost; the data in volumes stays.");
    (void)host_peek(t->host);
    return true;
}

static bool runs_keelson(const struct task *t)
{
    (void)t;
    return files_exists(HOST_MACHINE);
}

static bool has_working_cluster(const struct task *t)
{
    return t->host->is_server && host_has_cluster(t->host) && !host_is_pending(t->host);
}

static bool was_only_stopped(const struct task *t)
{
    return migration_of(t)->was_stopped && !host_has_cluster(t->host) && !runs_keelson(t);
}

/* Neither a broken cluster nor a full disk may prevent the way back. */
static bool record_undo(struct task *t)
{
    struct host *h = t->host;

    (void)migration_save(migration_of(t), "undoing");
    if (has_working_cluster(t)) {
        const char *path = backup_write_last(h, "reset");

        (void)printf("The present state is %s%s.\n", path != NULL ? "in " : "not saved",
                     path != NULL ? path : "");
    }
    if (host_has_cluster(h)) {
        h->pending = "migrate --undo";
        (void)host_save(h);
    }
    return true;
}

static bool runs_pods(const struct task *t)
{
    return runs_keelson(t) && migration_of(t)->was_stopped && teardown_has_pods();
}

/* What this cannot stop, the next step signals. */
static bool stop_own_pods(struct task *t)
{
    const struct migration *m = migration_of(t);
    struct api *api = access_open(t->host);
    yyjson_mut_val *pods =
        api == NULL ? NULL
                    : api_get_items(api, textf("/api/v1/pods?fieldSelector=spec.nodeName%%3D%s",
                                               t->host->name));
    bool are_old = !migration_is_past(m, "cleared");

    api_close(api);
    manager_stop(COMPONENT_AGENT);
    manager_stop(COMPONENT_KUBELET);
    if ((are_old && !old_runtime_start(m->origin)) ||
        !pod_stop_all(are_old ? old_runtime_socket(m->origin) : runtime_socket(t->host),
                      pods != NULL ? pod_stop_plan(pods) : m->origin->pods)) {
        (void)fail("warning: the remaining pods are signalled all at once");
    }
    return true;
}

static bool leave(struct task *t)
{
    const struct migration *m = migration_of(t);

    JSON_EACH_KEY(name, m->origin->files) {
        const char *path = textf(HOST_ETC "/%s", json_str(name, ""));

        if (yyjson_mut_equals_str(yyjson_mut_obj_iter_get_val(name),
                                  text_base64(files_read(path)))) {
            (void)unlink(path);
        }
    }
    return old_unit_remove_dependencies() &&
           teardown_run(t->host, m->was_stopped ? TEARDOWN_HAND_BACK : TEARDOWN_UNSTARTED);
}

/* A pod that has seen our revisions would wait for the old store to reach them. */
static bool end_pods(struct task *t)
{
    (void)handover_stop_pods(migration_of(t)->origin);
    return teardown_end_pods();
}

static bool start_old(struct task *t)
{
    const struct migration *m = migration_of(t);

    return handover_resume(m->origin) && files_remove(MIGRATION_RECORD) &&
           printf("%s is starting.\n", m->origin->unit) > 0;
}

const struct step migration_undo_steps[] = {
    {"Check that the old installation can return", .run = check_undo, .is_check = true},
    {"Ask for confirmation", .run = migration_confirm, .is_check = true},
    {"Record that, and take a backup on a server", .run = record_undo},
    {"Stop the pods", .run = end_pods, .applies = was_only_stopped},
    {"Stop the pods in order", .run = stop_own_pods, .applies = runs_pods},
    {"Stop the pods, and remove Keelson's components", .run = leave, .applies = runs_keelson},
    {"Start the old installation", .run = start_old},
    {0},
};
