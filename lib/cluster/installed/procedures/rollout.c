#include "cluster/installed/procedures/rollout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/identity/roles.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/signature.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/procedures/report.h"
#include "cluster/installed/procedures/rotation.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/random.h"
#include "cluster/script/run.h"
#include "kube/object/json/lists.h"

#define OFFERED    HOST_DOWNLOADS "/new"
#define DOWNLOADED HOST_PROGRAMS "/downloaded"
#define RECEIVED   HOST_PROGRAMS "/received"

enum { MACHINE_MS = 20 * 60 * 1000, SUM_LEN = 64, PIECE_MS = 60000 };

struct rollout {
    struct upgrade upgrade;
    const char *sum;
    yyjson_mut_val *machines; /* the others, servers first */
};

static struct rollout *rollout_of(const struct task *t)
{
    return container_of(t, struct rollout, upgrade.task);
}

/* --- on the server that leads ------------------------------------------------------------------
 */

/* All machines get exactly the bytes that were verified. */
static bool read_archive(struct task *t)
{
    struct upgrade_options *o = &rollout_of(t)->upgrade.options;

    if (o->source == NULL || files_is_dir(o->source) ||
        view_ends_with(view_str(o->source), ".deb")) {
        return fail("--cluster needs the archive of a release, keelson-VERSION-linux-ARCH.tar.gz");
    }
    if (!files_make_dir(HOST_DOWNLOADS, 0755) || !files_remove(OFFERED)) {
        return false;
    }
    rollout_of(t)->sum = signature_copy_verified(o->source, o->public_key, OFFERED);
    if (rollout_of(t)->sum != NULL && o->public_key != NULL) {
        (void)printf("Verified %s with the key %s.\n", o->source, o->public_key);
    }
    o->source = OFFERED;
    o->public_key = NULL;
    return rollout_of(t)->sum != NULL;
}

static const char *architecture_of(yyjson_mut_val *node)
{
    return json_str(node, "status.nodeInfo.architecture");
}

static bool check_machine(yyjson_mut_val *node, const char *architecture)
{
    const char *name = json_str(node, "metadata.name");

    if (!access_node_is_ready(node)) {
        return fail("the node %s is not Ready; start it, or run keelson remove %s", name, name);
    }
    if (kube_json_is(kube_json_list_find(json_find(node, "status.conditions"), "type",
                                         view_str("DiskPressure")),
                     "status", "True")) {
        return fail("the disk of %s is too full; free some space there", name);
    }
    if (!report_read(node).is_current) {
        return fail(
            "%s runs a release that cannot be upgraded from here; run keelson upgrade there", name);
    }
    return text_is(architecture_of(node), architecture) ||
           fail("%s needs the archive for %s; run keelson upgrade there", name,
                architecture_of(node));
}

/* The command that replaces keys holds its machine's lock, which the upgrade needs too. */
static void announce_rotation(const struct host *h)
{
    yyjson_mut_val *findings = jsonf("[]");

    rotation_diagnose(h, findings);
    if (!kube_json_is_empty(findings)) {
        (void)printf("A replacement of keys has not finished. If its command is still running on a "
                     "server, the upgrade of that server waits for its end.\n");
    }
}

static bool find_machines(struct task *t, struct api *api)
{
    yyjson_mut_val *nodes = api_get_items(api, "/api/v1/nodes");
    struct rollout *r = rollout_of(t);
    yyjson_mut_val *workers = jsonf("[]");
    const struct host *h = t->host;
    const char *architecture =
        architecture_of(api_get(api, textf("/api/v1/nodes/%s", h->name)).body);
    bool ok = nodes != NULL;

    r->machines = jsonf("[]");
    JSON_EACH(node, nodes) {
        const char *name = json_str(node, "metadata.name");
        struct report report = report_read(node);

        if (*access_annotation(node, SHARED_MACHINE) == '\0') {
            (void)printf("The node %s is no machine of Keelson's, and is left out.\n", name);
        } else if (!text_is(name, h->name) &&
                   !(report.is_current && text_is(report.programs, r->upgrade.id))) {
            ok = check_machine(node, architecture) && ok;
            json_push(cluster_has_server(&h->cluster, name) ? r->machines : workers, name);
        }
    }
    json_extend(r->machines, workers);
    if (ok && yyjson_mut_arr_size(r->machines) > 0) {
        (void)printf("The other machines follow in this order: %s.\n",
                     text_joined(r->machines, ", "));
        announce_rotation(h);
    }
    return ok;
}

static bool is_needed_here(const struct task *t)
{
    return rollout_of(t)->upgrade.is_needed;
}

static bool is_needed_elsewhere(const struct task *t)
{
    return yyjson_mut_arr_size(rollout_of(t)->machines) > 0;
}

static bool offer_archive(struct task *t)
{
    const char *sum = rollout_of(t)->sum;
    struct api *api;
    struct api_response r;

    if (chmod(OFFERED, 0644) != 0 || rename(OFFERED, textf(HOST_DOWNLOADS "/%s", sum)) != 0) {
        return fail("cannot offer the archive in " HOST_DOWNLOADS ": %s", strerror(errno));
    }
    api = api_open(HOST_NODE_CONF, HOST_LOCAL_API);
    r = api == NULL ? (struct api_response){.message = ""}
                    : api_get(api, textf(ROLES_DOWNLOADS "/%s", sum));
    api_close(api);
    return r.ok || fail("this API server does not offer the archive, so run keelson upgrade on "
                        "each machine: %s",
                        r.message);
}

static bool set_request(struct cluster_state *cluster, const void *request)
{
    cluster->upgrade = *(const struct upgrade_request *)request;
    return true;
}

static bool withdraw_request(struct task *t, struct api *api)
{
    return shared_change(t->host, api, set_request, &(struct upgrade_request){"", "", "", ""});
}

static bool upgrade_machine(struct rollout *r, struct api *api, const char *name)
{
    struct host *h = r->upgrade.task.host;
    const struct upgrade_request request = {text_hex(keys_random(8)), name, r->sum, h->address};
    struct deadline deadline = deadline_for(MACHINE_MS, textf("the upgrade of %s", name));
    struct report report;

    if (!shared_change(h, api, set_request, &request)) {
        return false;
    }
    do {
        report = report_read(api_get(api, textf("/api/v1/nodes/%s", name)).body);
    } while (!text_is(report.request, request.id) && deadline_pause(&deadline));
    if (!text_is(report.request, request.id)) {
        return fail("%s has not reported its upgrade; see keelson status there", name);
    }
    if (*report.problem != '\0' || !text_is(report.programs, r->upgrade.id)) {
        return fail("the upgrade of %s has failed: %s", name,
                    *report.problem != '\0' ? report.problem
                                            : "it runs other programs than this server");
    }
    (void)printf("Upgraded %s.\n", name);
    return fflush(stdout) == 0;
}

static bool upgrade_machines(struct task *t, struct api *api)
{
    struct rollout *r = rollout_of(t);
    bool ok = true;

    lock_release(api, t->host->name, "upgrade"); /* an earlier attempt may have failed to */
    while (ok && yyjson_mut_arr_size(r->machines) > 0) {
        ok = upgrade_machine(r, api, json_str(yyjson_mut_arr_remove_first(r->machines), ""));
    }
    if (yyjson_mut_arr_size(r->machines) > 0) {
        (void)fail("these machines were left as they are: %s. Repeat the command to continue",
                   text_joined(r->machines, ", "));
    }
    return withdraw_request(t, api) && ok;
}

bool rollout_run(const struct upgrade_options *options)
{
    static const struct step others[] = {
        {"Offer the archive to the other machines", .run = offer_archive},
        {"Upgrade them, one at a time", .call = upgrade_machines},
        {0},
    };
    static const struct step here[] = {
        {"Read the archive", .run = read_archive, .is_check = true},
        {.parts = upgrade_checks},
        {"Check that the other machines can follow", .call = find_machines, .is_check = true},
        {.parts = upgrade_changes, .applies = is_needed_here},
        {0},
    };
    static const struct step rest[] = {{.parts = others, .applies = is_needed_elsewhere}, {0}};
    struct host h;
    struct rollout r = {
        .upgrade = {.task = {&h, .is_dry_run = options->is_dry_run}, .options = *options}};
    bool ok;

    if (!standing_open(&h, true)) {
        return false;
    }
    /* These are two runs, so that a failure elsewhere does not undo this server's upgrade. */
    ok = options->is_dry_run
             ? upgrade_run_steps(&r.upgrade,
                                 (const struct step[]){{.parts = here}, {.parts = rest}, {0}})
             : upgrade_run_steps(&r.upgrade, here) && steps_run(&r.upgrade.task, rest);
    /* The folder stays, since the API server may read only the one that it has started with. */
    JSON_EACH(name, files_list(HOST_DOWNLOADS)) {
        ok = files_remove(textf(HOST_DOWNLOADS "/%s", json_str(name, ""))) && ok;
    }
    return ok && (options->is_dry_run || printf("All machines run this version.\n") > 0);
}

/* --- on the machine that follows ---------------------------------------------------------------
 */

/* Returns the size of the whole archive; -1 after an error. */
static int64_t download_piece(struct api *api, const char *sum, int fd, int64_t *offset)
{
    struct api_response r =
        api_get(api, textf(ROLES_DOWNLOADS "/%s?offset=%lld", sum, (long long)*offset));
    struct kvs_view piece = text_from_base64(json_str(r.body, "data"));
    int err;

    if (!r.ok || piece.len == 0) {
        (void)fail("cannot download the archive: %s", r.ok ? "it ends too early" : r.message);
        return -1;
    }
    err = file_write_all(fd, piece);
    if (err != 0) {
        (void)fail("cannot write " DOWNLOADED ": %s", strerror(err));
        return -1;
    }
    *offset += (int64_t)piece.len;
    return kube_json_get_int(r.body, "size", 0);
}

bool rollout_download(void)
{
    char sum[SUM_LEN + 1];
    int64_t offset = 0;
    int64_t size = -1;
    struct api *api;
    struct host h;
    int fd;

    if (!host_load(&h)) {
        return false;
    }
    fd = open(DOWNLOADED, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return fail("cannot create " DOWNLOADED ": %s", strerror(errno));
    }
    (void)snprintf(sum, sizeof sum, "%s", h.cluster.upgrade.archive);
    api = api_open(HOST_NODE_CONF,
                   textf("https://%s:" HOST_API_PORT, address_host(h.cluster.upgrade.server)));
    if (api != NULL) {
        api_set_timeout(api, PIECE_MS);
        do {
            scratch_reset();
            size = download_piece(api, sum, fd, &offset);
        } while (offset < size);
    }
    api_close(api);
    return close(fd) == 0 && size >= 0;
}

static bool fetch_archive(const struct host *h)
{
    const char *sum;

    if (!files_remove(RECEIVED) || !run_checked(ARGS(host_program("keelson"), "run-download"))) {
        return false;
    }
    sum = signature_copy_verified(DOWNLOADED, NULL, RECEIVED);
    return files_remove(DOWNLOADED) && sum != NULL &&
           (text_is(sum, h->cluster.upgrade.archive) ||
            fail("the archive that was downloaded has another checksum"));
}

static bool follow_request(struct host *h)
{
    const char *errors;
    bool ok;

    h->last_upgrade.request = h->cluster.upgrade.id;
    h->last_upgrade.problem = "it was interrupted";
    if (!host_save(h)) {
        return false;
    }
    (void)setenv(HOST_LOCK_HELD, "1", 1);
    fail_hold();
    ok = fetch_archive(h) && upgrade_run(&(struct upgrade_options){.source = RECEIVED});
    errors = fail_release();
    (void)(*errors == '\0' || fail("%s", errors));
    (void)(files_remove(DOWNLOADED) && files_remove(RECEIVED));
    if (!host_load(h)) {
        return false;
    }
    h->last_upgrade.problem = ok ? "" : errors;
    return host_save(h) && ok;
}

bool rollout_serve(void)
{
    struct api *api;
    struct host h;
    bool ok = true;

    if (!standing_open(&h, false)) {
        return false;
    }
    if (*h.previous != '\0') {
        ok = upgrade_resume(&h);
    } else if (text_is(h.cluster.upgrade.node, h.name) &&
               !text_is(h.cluster.upgrade.id, h.last_upgrade.request)) {
        ok = follow_request(&h);
    }
    api = access_open(&h);
    ok = api != NULL && report_send(&h, api) && ok;
    api_close(api);
    return ok;
}
