#include "cluster/installed/procedures/restore.h"

#include <errno.h>
#include <stdio.h>

#include "cluster/installed/identity/lock.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/identity/token.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/procedures/external_store.h"
#include "cluster/installed/procedures/preflight.h"
#include "cluster/installed/procedures/unread.h"
#include "cluster/installed/procedures/welcome.h"
#include "cluster/installed/services/accounts.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/named_files.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

#define WORK     HOST_GENERATED "/backup"
#define SNAPSHOT WORK "/store.db"
#define LEASES   "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"

static struct restore *restore_of(const struct task *t)
{
    return container_of(t, struct restore, task);
}

bool restore_store(const struct host *h, struct backup_source *source, yyjson_mut_val *state)
{
    yyjson_mut_val *again;
    FILE *snapshot;
    bool ok;

    if (!files_make_dir(WORK, 0700)) {
        return false;
    }
    snapshot = fopen(SNAPSHOT, "we");
    if (snapshot == NULL) {
        return fail("cannot create " SNAPSHOT ": %s", strerror(errno));
    }
    source->archive.snapshot = snapshot;
    again = backup_source_read(source);
    source->archive.snapshot = NULL;
    ok = again != NULL && (kube_json_equal(again, state) ||
                           fail("%s has changed while it was read", source->archive.name));
    (void)fclose(snapshot);
    ok = ok && enroll_restore_store(h, SNAPSHOT, ARGS(ENROLL_JUMP(SNAPSHOT)));
    return files_remove(WORK) && ok;
}

bool restore_release_leases(struct api *api)
{
    return api_delete(api, LEASES "/kube-controller-manager") &&
           api_delete(api, LEASES "/kube-scheduler") && api_delete(api, LEASES "/keelson-vip") &&
           api_patch(api, LOCK_PATH, "{\"data\":null}");
}

/* --- the cluster ------------------------------------------------------------------------------ */

static bool uses_external_store(const struct task *t)
{
    return *restore_of(t)->given->store.endpoints != '\0';
}

static bool uses_own_store(const struct task *t)
{
    return !uses_external_store(t);
}

static bool read_state(struct task *t)
{
    struct restore *r = restore_of(t);
    struct host *h = t->host;

    if (!host_is_pending(h)) {
        return fail("this machine is part of a cluster; run keelson reset first, which keeps "
                    "backups and volumes");
    }
    r->keys = keys_from_json(kube_json_get(r->state, "keys"), "the backup");
    if (r->keys == NULL ||
        cluster_from_json(&h->cluster, kube_json_get(r->state, "cluster")) != NULL ||
        *h->cluster.pod_cidr == '\0') {
        return fail("the backup lacks the cluster's keys or settings");
    }
    if (uses_external_store(t)) {
        if (r->mode != SUCCESSION_IF_GONE || r->write_store != NULL) {
            return fail("an external store cannot be used with --replace, --separate or --from");
        }
        h->cluster.external_store = r->given->store.endpoints;
        external_store_take_credentials(r->keys, r->given);
    } else if (!cluster_has_own_store(&h->cluster)) {
        (void)printf("The backup is of a cluster on the store at %s. The restored one runs its own "
                     "store, unless you give --store-endpoints.\n",
                     h->cluster.external_store);
        h->cluster.external_store = r->keys->store.ca = r->keys->store.pair = "";
    }
    return true;
}

/* A file that the user did not name may be outdated, so only the machine's settings count. */
static const struct given *cluster_changes(const struct restore *r)
{
    const char *virtual = r->flags->virtual_address;

    if (r->flags->config != NULL) {
        return r->given;
    }
    return given_from_json(
        virtual == NULL ? NULL : jsonf("{\"virtualAddress\":%s}", text_quoted(virtual)));
}

static bool plan(struct task *t)
{
    const struct restore *r = restore_of(t);
    struct host *h = t->host;
    const char *old_virtual = h->cluster.virtual_address;

    if (!unread_check(h, r->given, r->flags->config) ||
        !succession_prepare(&h->cluster, r->keys, r->mode) || !settings_place(h, r->given, NULL) ||
        !settings_merge(&h->cluster, cluster_changes(r), false) || !families_place(h, r->given)) {
        return false;
    }
    h->peer_address = h->address;
    if (r->mode == SUCCESSION_REPLACE &&
        address_is_neighbor(families_address(h, old_virtual), old_virtual) &&
        text_is(old_virtual, h->cluster.virtual_address)) {
        return true; /* an old server holds it until it stops */
    }
    return preflight_check_virtual_address(h) ||
           fail("choose another one with --virtual-address, or none with --virtual-address=");
}

static bool check_external_store(struct task *t)
{
    return external_store_check_content(restore_of(t)->given, true);
}

static bool write_keys(struct task *t)
{
    const struct restore *r = restore_of(t);

    /* First those that flags name, which get the owner and mode that their components need. */
    accounts_create(t->host);
    return keys_save(r->keys) && named_files_write(t->host) &&
           enroll_restore_files(kube_json_get(r->state, "files"));
}

static bool write_store(struct task *t)
{
    struct restore *r = restore_of(t);

    return r->write_store != NULL ? r->write_store(r)
                                  : restore_store(t->host, &r->source, r->state);
}

static bool needs_only_volumes(const struct task *t)
{
    return uses_external_store(t) && !restore_of(t)->source.archive.skips_volumes;
}

static bool write_volumes(struct task *t)
{
    return backup_source_read(&restore_of(t)->source) != NULL;
}

/* The machines of the backup hold no node name any more. */
static bool release_nodes(struct restore *r, struct api *api)
{
    struct api_response list = api_get(api, "/api/v1/nodes");
    yyjson_mut_val *nodes = kube_json_get(list.body, "items");
    bool ok = list.ok || fail("cannot list the nodes: %s", list.message);

    r->vacant = token_claim_vacant(nodes);
    r->other_nodes = "";
    JSON_EACH(node, nodes) {
        const char *name = json_str(node, "metadata.name");

        if (!text_is(name, r->task.host->name)) {
            r->other_nodes = textf("%s %s", r->other_nodes, name);
        }
        /* The original's kubelets would accept the requests of a copy, which has the same CA. */
        ok = ok && (r->mode != SUCCESSION_SEPARATE ||
                    api_patch(api, textf("/api/v1/nodes/%s/status", name),
                              "{\"status\":{\"addresses\":null}}"));
        ok = ok && api_patch(api, textf("/api/v1/nodes/%s", name),
                             "{\"metadata\":{\"annotations\":{\"" SHARED_MACHINE "\":\"\"},"
                             "\"labels\":{\"node-role.kubernetes.io/control-plane\":null}}}");
    }
    return ok;
}

/* The agent does not run yet. */
static bool release_claims(struct task *t)
{
    struct api *api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    struct restore *r = restore_of(t);
    bool ok = api != NULL && (r->adapt_objects == NULL || r->adapt_objects(r, api)) &&
              restore_release_leases(api) && release_nodes(r, api);

    api_close(api);
    return ok;
}

static bool create_tokens(struct task *t, struct api *api)
{
    return welcome_invite(t->host, api, restore_of(t)->vacant);
}

static const struct step cluster_steps[] = {
    {"Read the cluster's settings and keys", .run = read_state, .is_check = true},
    {"Check the settings, and look for the old servers", .run = plan, .is_check = true},
    {"Check the external store", .run = check_external_store, .is_check = true,
     .applies = uses_external_store},
    {.parts = enroll_checks},
    {.parts = enroll_begin},
    {"Restore the keys and the files in " HOST_ETC, .run = write_keys},
    {"Restore the store, and any volumes", .run = write_store, .applies = uses_own_store},
    {"Restore the volumes", .run = write_volumes, .applies = needs_only_volumes},
    {.parts = enroll_first_server},
    {"Release what the old machines have held", .run = release_claims},
    {.parts = enroll_node},
    {"Create the tokens for other machines", .call = create_tokens},
    {.parts = enroll_end},
    {0},
};

static void warn_of_kept_volumes(const struct restore *r)
{
    const size_t *n_kept = r->source.archive.volumes.n_kept;

    if (n_kept != NULL && *n_kept > 0) {
        (void)fail("warning: the volumes that are named as kept above (%zu) were not restored",
                   *n_kept);
    }
}

bool restore_cluster(struct restore *r, const char *description)
{
    struct host *h = r->task.host = scratch_alloc(sizeof *h);

    if (!enroll_open(h, "restore", true) || !steps_run(&r->task, cluster_steps)) {
        return false;
    }
    if (r->task.is_dry_run) {
        return true;
    }
    (void)printf("Restored the backup of %s.\n", description);
    warn_of_kept_volumes(r);
    if (uses_external_store(&r->task)) {
        (void)printf(
            "The objects are those in the external store; the backup's snapshot was not used.\n");
    }
    if (*r->other_nodes != '\0') {
        (void)printf("It has these other nodes:%s. Join machines under these names, or run keelson "
                     "remove NAME so that their pods move at once.\n",
                     r->other_nodes);
    }
    return welcome_print(h) && (r->write_store != NULL || succession_finish(h, r->mode));
}

/* --- volumes ---------------------------------------------------------------------------------- */

/* A volume is bound to the name of its node. */
static bool may_have_volumes(const struct restore *r, const char *name)
{
    const char *node = json_str(r->state, "node");

    return *name == '\0' || text_is(name, node) ||
           fail("the volumes in this backup belong to the node %s, not %s; use that name, or "
                "--only cluster",
                node, name);
}

static bool check_volumes(struct task *t)
{
    const struct restore *r = restore_of(t);
    struct host *h = t->host;

    return may_have_volumes(r, *h->name != '\0' ? h->name : r->given->name) &&
           disks_check(COMPONENT_COUNT) && data_dir_choose(h, r->given);
}

static bool link_and_write_volumes(struct task *t)
{
    return (files_exists(HOST_MACHINE) || data_dir_link(t->host)) && write_volumes(t);
}

static const struct step volume_steps[] = {
    {"Check the node's name and the disks", .run = check_volumes, .is_check = true},
    {"Restore the volumes", .run = link_and_write_volumes},
    {0},
};

static bool restore_volumes(struct restore *r)
{
    bool is_member;

    r->task.host = scratch_alloc(sizeof *r->task.host);
    if (!host_lock()) {
        return false;
    }
    is_member = host_peek(r->task.host);
    if (!steps_run(&r->task, volume_steps)) {
        return false;
    }
    warn_of_kept_volumes(r);
    return is_member || r->task.is_dry_run ||
           printf("Now join this machine with --name %s.\n", json_str(r->state, "node")) > 0;
}

static bool has_no_pods(void)
{
    struct host h;

    return !host_peek(&h) || (host_is_pending(&h) && manager_pid(COMPONENT_KUBELET) == 0);
}

bool restore_backup(struct restore *r, const char *file, const struct backup_flags *backup)
{
    const char *only = backup->only != NULL ? backup->only : "";
    bool has_volumes;

    r->given = settings_gather(r->flags, NULL);
    if (r->given == NULL || !backup_source_open(&r->source, file, backup, r->given)) {
        return false;
    }
    r->source.archive.skips_volumes = true; /* they may be large, so they are read only once */
    r->state = backup_source_read(&r->source);
    if (r->state == NULL) {
        return false;
    }
    has_volumes = kube_json_get_bool(r->state, "volumes") && !text_is(only, "cluster");
    r->source.archive.skips_volumes = !has_volumes;
    r->source.archive.volumes = (struct volumes){HOST_VOLUMES, .has_no_pods = has_no_pods(),
                                                 .missing_disk = disks_missing_for,
                                                 .n_kept = scratch_alloc(sizeof(size_t))};
    if (text_is(only, "volumes") || (has_volumes && json_find(r->state, "keys") == NULL)) {
        return has_volumes ? restore_volumes(r) : fail("%s has no volumes", file);
    }
    if (has_volumes) {
        if (!may_have_volumes(r, r->given->name)) {
            return false;
        }
        json_set(r->given->all, "name", json_find(r->state, "node"));
        r->given = given_from_json(r->given->all);
    }
    return restore_cluster(r, json_str(r->state, "created"));
}
