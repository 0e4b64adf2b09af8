/* keelson restore: makes this machine the first server of the cluster in a backup. */
#include <errno.h>
#include <stdio.h>

#include "cluster/installed/machine/address.h"
#include "cluster/installed/content/archive.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/state/disks.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/state/keys.h"
#include "cluster/installed/procedures/preflight.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/identity/token.h"
#include "cluster/installed/procedures/unread.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/takeover.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cmd.h"

#define WORK     HOST_GENERATED "/backup"
#define SNAPSHOT WORK "/store.db"
#define LEASES   "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"

static bool restore_store(const struct host *h, struct backup_source *source, const char *state)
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
    ok = again != NULL && (text_is(json_text(again), state) ||
                           fail("%s has changed while it was read", source->archive.name));
    (void)fclose(snapshot);
    ok = ok && enroll_restore_store(h, SNAPSHOT, ARGS(ENROLL_JUMP));
    return files_remove(WORK) && ok;
}

/* The machines of the backup hold no lease and no node name any more. Returns the other nodes.
 * `ret_vacant` is for token_create. */
static const char *release_claims(const struct host *h,
                                  struct api *api,
                                  enum succession_mode mode,
                                  yyjson_mut_val **ret_vacant)
{
    struct api_response r = api_get(api, "/api/v1/nodes");
    yyjson_mut_val *nodes = kube_json_get(r.body, "items");
    const char *others = "";
    bool ok =
        (r.ok || fail("cannot list the nodes: %s", r.message)) &&
        api_delete(api, LEASES "/kube-controller-manager") &&
        api_delete(api, LEASES "/kube-scheduler") && api_delete(api, LEASES "/keelson-vip") &&
        api_patch(api, "/api/v1/namespaces/kube-system/configmaps/keelson-lock", "{\"data\":null}");

    *ret_vacant = token_claim_vacant(nodes);
    JSON_EACH(node, nodes) {
        const char *name = json_str(node, "metadata.name");

        if (!text_is(name, h->name)) {
            others = textf("%s %s", others, name);
        }
        /* The original's kubelets would accept the requests of a copy, which has the same CA. */
        ok = ok &&
             (mode != SUCCESSION_SEPARATE || api_patch(api, textf("/api/v1/nodes/%s/status", name),
                                                       "{\"status\":{\"addresses\":null}}"));
        ok = ok && api_patch(api, textf("/api/v1/nodes/%s", name),
                             "{\"metadata\":{\"annotations\":{\"" SHARED_MACHINE "\":\"\"},"
                             "\"labels\":{\"node-role.kubernetes.io/control-plane\":null}}}");
    }
    return ok ? others : NULL;
}

static bool prepare(struct host *h,
                    yyjson_mut_val *state,
                    yyjson_mut_val *given,
                    const struct settings_flags *flags,
                    enum succession_mode mode)
{
    yyjson_mut_val *changes = flags->config != NULL ? given : jsonf("{}");
    const char *old_virtual;

    /* A file that the user did not name may be outdated, so only the machine's settings count. */
    if (flags->config == NULL && flags->virtual_address != NULL) {
        json_set_str(changes, "virtualAddress", flags->virtual_address);
    }
    h->cluster = kube_json_get(state, "cluster");
    if (keys_signer(kube_json_get(state, "keys"), "cluster") == NULL ||
        *json_str(h->cluster, "podCIDR") == '\0') {
        return fail("the backup lacks the cluster's keys or settings");
    }
    old_virtual = json_str(h->cluster, "virtualAddress");
    if (!unread_check(h, given, flags->config) ||
        !succession_prepare(h->cluster, kube_json_get(state, "keys"), mode) ||
        !settings_place(h->machine, given, NULL) || !settings_merge(h->cluster, changes, false) ||
        !families_place(h, given)) {
        return false;
    }
    json_set_str(h->machine, "peerAddress", h->address);
    if (mode == SUCCESSION_REPLACE &&
        address_is_neighbor(families_address(h, old_virtual), old_virtual) &&
        text_is(old_virtual, json_str(h->cluster, "virtualAddress"))) {
        return true; /* an old server holds it until it stops */
    }
    return preflight_check_virtual_address(h) ||
           fail("choose another one with --virtual-address, or none with --virtual-address=");
}

/* A volume is bound to the name of its node. */
static bool claim_volumes(yyjson_mut_val *state, yyjson_mut_val *machine)
{
    const char *node = json_str(state, "node");

    if (*json_str(machine, "name") == '\0') {
        json_set_str(machine, "name", node);
    }
    return text_is(json_str(machine, "name"), node) ||
           fail("the volumes in this backup belong to the node %s, not %s; use that name, or "
                "--only cluster",
                node, json_str(machine, "name"));
}

static bool
restore_volumes(struct backup_source *source, yyjson_mut_val *state, yyjson_mut_val *given)
{
    yyjson_mut_val *member = json_parse(files_read(HOST_MACHINE));
    yyjson_mut_val *machine = jsonf("{}");

    if (!host_lock() || !claim_volumes(state, member != NULL ? member : given) ||
        !disks_check(COMPONENT_COUNT) || !data_dir_choose(machine, given) ||
        !data_dir_link(machine) || backup_source_read(source) == NULL) {
        return false;
    }
    return member != NULL ||
           printf("Now join this machine with --name %s.\n", json_str(state, "node")) > 0;
}

static bool restore_cluster(struct backup_source *source,
                            yyjson_mut_val *state,
                            yyjson_mut_val *given,
                            const struct settings_flags *flags,
                            enum succession_mode mode)
{
    const char *as_read = json_text(state);
    yyjson_mut_val *origin = source->origin;
    yyjson_mut_val *vacant = NULL;
    const char *others;
    struct api *api;
    struct host h;

    if (!enroll_open(&h, "restore", true)) {
        return false;
    }
    if (!enroll_is_pending(&h)) {
        return fail("this machine is part of a cluster; run keelson reset first, which keeps "
                    "backups and volumes");
    }
    if (!prepare(&h, state, given, flags, mode) || !enroll_begin(&h) ||
        !keys_save(kube_json_get(state, "keys")) ||
        !enroll_restore_files(kube_json_get(state, "files")) ||
        !(origin != NULL ? takeover_store(&h, source->archive.name)
                         : restore_store(&h, source, as_read)) ||
        !enroll_first_server(&h)) {
        return false;
    }
    api = api_open(HOST_MASTER_CONF, HOST_LOCAL_API);
    others = api == NULL || (origin != NULL && !takeover_objects(&h, origin, api))
                 ? NULL
                 : release_claims(&h, api, mode, &vacant);
    api_close(api);
    if (others == NULL || !enroll_finish(&h)) {
        return false;
    }
    (void)printf("Restored the backup of %s.\n",
                 origin != NULL ? json_str(origin, "kind") : json_str(state, "created"));
    if (*others != '\0') {
        (void)printf("It has these other nodes:%s. Join machines under these names, or run keelson "
                     "remove NAME so that their pods move at once.\n",
                     others);
    }
    return enroll_print_welcome(&h, vacant) && (origin != NULL || succession_finish(&h, mode));
}

/* Nothing stops the old cluster, so the new one must not contact its machines. */
static bool restore_foreign(const char *file, const char *root, struct settings_flags flags)
{
    struct backup_source source = {.archive.name = file, .origin = origin_read(root)};
    struct host planned = {.machine = jsonf("{}")};
    yyjson_mut_val *state = jsonf("{}");
    yyjson_mut_val *given;

    if (source.origin == NULL) {
        return false;
    }
    origin_warn(source.origin, "Volumes on the old machines, until you copy them to the same paths "
                               "on nodes of the same names.");
    origin_print(source.origin, true);
    flags.inherited = json_find(source.origin, "settings");
    given = settings_gather(&flags, NULL);
    if (given == NULL || !takeover_settings(&planned, source.origin, given)) {
        return false;
    }
    json_merge(state, source.origin);
    json_set(state, "cluster", planned.cluster);
    return restore_cluster(&source, state, given, &flags, SUCCESSION_SEPARATE);
}

static bool restore_backup(const char *file,
                           const struct settings_flags *flags,
                           const struct backup_flags *backup,
                           enum succession_mode mode)
{
    const char *only = backup->only != NULL ? backup->only : "";
    yyjson_mut_val *given = settings_gather(flags, NULL);
    struct backup_source source = {0};
    yyjson_mut_val *state;
    bool has_volumes;

    if (given == NULL || !backup_source_open(&source, file, backup, given)) {
        return false;
    }
    source.archive.skips_volumes = true; /* they may be large, so they are read only once */
    state = backup_source_read(&source);
    if (state == NULL) {
        return false;
    }
    has_volumes = kube_json_get_bool(state, "volumes") && !text_is(only, "cluster");
    source.archive.skips_volumes = !has_volumes;
    source.archive.volumes = HOST_VOLUMES;
    if (text_is(only, "volumes") || (has_volumes && json_find(state, "keys") == NULL)) {
        return has_volumes ? restore_volumes(&source, state, given)
                           : fail("%s has no volumes", file);
    }
    return (!has_volumes || claim_volumes(state, given)) &&
           restore_cluster(&source, state, given, flags, mode);
}

bool cmd_restore(const char *file,
                 const struct settings_flags *flags,
                 const struct backup_flags *backup,
                 enum succession_mode mode)
{
    if (backup->from == NULL) {
        return takeover_recognizes(file)
                   ? fail("%s is not a backup of keelson, but a snapshot, which lacks the "
                          "cluster's keys. For one of k3s or kubeadm, "
                          "name a copy of the old server's files with --from",
                          file)
                   : restore_backup(file, flags, backup, mode);
    }
    if (mode == SUCCESSION_REPLACE || backup->only != NULL || backup->key != NULL) {
        return fail("--from cannot be used with --replace, --only or --key");
    }
    return takeover_recognizes(file)
               ? restore_foreign(file, backup->from, *flags)
               : fail("%s is not a readable, uncompressed snapshot of etcd, or the state.db of k3s",
                      file);
}
