#include "agent.h"

#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/notify.h"
#include "chart_watch.h"
#include "cluster/installed/content/backup.h"
#include "cluster/installed/content/backup_settings.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/procedures/barring.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/services/manager.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "failover.h"
#include "job.h"
#include "loop/heap.h"

enum { TICK_MS = 1000, PERIOD_S = 3600, SYNC_RETRY_MS = 30000, BACKUP_RETRY_MS = 600000 };
enum { PATROL_MS = 10000, CHARTS_MS = 60000, BARRED_CHECK_S = 2, BARRED_STOP_S = 30 };

struct agent {
    struct loop *loop;
    struct loop_timer tick;
    struct heap_care heap;
    struct forwarder forwarder;
    struct failover failover;
    uint64_t servers_hash;
    uint64_t address_hash;
    uint64_t inputs_hash;
    bool inputs_changed;
    struct job sync;
    struct job backup; /* apart, so that a slow place delays no sync */
    struct job charts;
    struct chart_watch chart_watch;
    pid_t patrol; /* 0: none */
    uint64_t patrol_at_ms;
};

static uint64_t hash_text(const char *text, uint64_t hash)
{
    return checksum64(text, strlen(text), hash);
}

static uint64_t hash_status(const char *path, uint64_t hash)
{
    struct stat info;

    if (stat(path, &info) != 0) {
        return hash;
    }
    return hash_text(textf("%s %lld %lld.%ld", path, (long long)info.st_size,
                           (long long)info.st_mtim.tv_sec, info.st_mtim.tv_nsec),
                     hash);
}

static uint64_t hash_folder(const char *folder, uint64_t hash)
{
    JSON_EACH(name, files_tree(folder)) {
        hash = hash_status(textf("%s/%s", folder, json_str(name, "")), hash);
    }
    return hash;
}

/* A server prefers itself. Workers start at different servers, to spread the load. */
static yyjson_mut_val *known_servers(const struct host *h)
{
    yyjson_mut_val *list = jsonf("[]");
    const char *virtual = h->cluster.virtual_address;

    JSON_EACH_KEY(name, h->cluster.servers) {
        if (!h->is_server || !yyjson_mut_equals_str(name, h->name)) {
            json_push(list, textf("%s:" HOST_API_PORT,
                                  address_host(json_str(yyjson_mut_obj_iter_get_val(name), ""))));
        }
    }
    for (uint64_t turns = hash_text(h->name, 0) % 15; turns > 0; turns--) {
        (void)yyjson_mut_arr_append(list, yyjson_mut_arr_remove_first(list));
    }
    if (h->is_server) {
        (void)yyjson_mut_arr_prepend(list, jsonf("\"127.0.0.1:" HOST_API_PORT "\""));
    }
    if (*h->contact != '\0') {
        json_push(list, h->contact);
    }
    if (*virtual != '\0' && !h->is_server) {
        json_push(list, textf("%s:" HOST_API_PORT, address_host(virtual)));
    }
    return list;
}

static bool follow_servers(struct agent *a, const struct host *h)
{
    yyjson_mut_val *servers = known_servers(h);
    uint64_t hash = hash_text(json_text(servers), 0);

    hash = hash_status(HOST_PKI "/node.pem", hash_status(HOST_PKI "/cluster-ca.crt", hash));
    hash = hash_status(HOST_NODE_CONF, hash);
    a->failover.is_behind_nat = h->nat.is_behind;
    if (hash == a->servers_hash) {
        return true;
    }
    a->servers_hash = hash;
    return failover_set_servers(&a->failover, servers);
}

/* A change counts once the inputs have been stable for a tick, since files may be half copied. */
static void follow_inputs(struct agent *a, const struct host *h)
{
    int64_t backups_s =
        h->is_server || backup_is_sent(&h->cluster, false) ? backup_interval_s(&h->cluster) : 0;
    int64_t period_s = backups_s > 0 && backups_s < PERIOD_S ? backups_s : PERIOD_S;
    yyjson_mut_val *choices = relocation_choices(h);
    const char *address = yyjson_mut_arr_size(choices) > 0 ? json_text(choices) : NULL;
    uint64_t hash = hash_text(json_text(choices), (uint64_t)(time(NULL) / period_s));

    if (address != NULL && hash_text(address, 0) != a->address_hash) {
        if (a->address_hash != 0) {
            failover_reconnect(&a->failover);
        }
        a->address_hash = hash_text(address, 0);
    }
    hash = hash_text(families_current_second(h), hash);
    hash = hash_folder(HOST_IMAGES, hash_status("/etc/resolv.conf", hash));
    hash = hash_folder(HOST_DROP_INS, hash_text(json_text(runtime_handlers(h)), hash));
    hash = hash_status(BACKUP_CREDENTIALS, hash_status(cni_folders_own_file(h), hash));
    if (h->is_server) {
        hash = hash_folder(HOST_MANIFESTS, hash);
    }
    JSON_EACH_KEY(path, h->cluster.files) {
        hash = hash_status(json_str(path, ""), hash);
    }
    if (hash == a->inputs_hash && a->inputs_changed) {
        a->sync.is_due = true;
    }
    a->inputs_changed = hash != a->inputs_hash;
    a->inputs_hash = hash;
}

static void patrol_if_due(struct agent *a, const struct host *h)
{
    const char *program = HOST_CURRENT "/bin/keelson";

    if (a->patrol != 0 && waitpid(a->patrol, NULL, WNOHANG) == a->patrol) {
        a->patrol = 0;
    }
    if (a->patrol == 0 && h->is_server && h->cluster.restores > 0 && !host_is_pending(h) &&
        loop_now_ms(a->loop) >= a->patrol_at_ms) {
        a->patrol_at_ms = loop_now_ms(a->loop) + PATROL_MS;
        (void)posix_spawn(&a->patrol, program, NULL, NULL, /* a sync reports a missing program */
                          (char *const *)ARGS(program, "run-patrol"), environ);
    }
}

/* The Secrets that charts name are not watched, so they are read every minute. */
static void follow_charts(struct agent *a, const struct host *h)
{
    bool is_on = h->is_server && !host_is_pending(h) && plan_has_addon(h->cluster.addons, "helm");
    uint64_t now_ms = loop_now_ms(a->loop);

    (void)job_collect(&a->charts, now_ms);
    chart_watch_keep(&a->chart_watch, a->loop, is_on);
    if (is_on) {
        a->charts.is_due = a->charts.is_due || a->chart_watch.has_news ||
                           (a->charts.child == 0 && now_ms >= a->charts.ended_ms + CHARTS_MS);
        a->chart_watch.has_news = false;
        job_start_if_due(&a->charts, now_ms);
    }
}

/* Contacts nobody. Components that fail at their gate would be restarted forever, so it stops them.
 * A network card that was merely late ends the wait; the agent then exits and is restarted. */
static bool wait_while_barred(struct host *h)
{
    notify_service_manager("READY=1");
    (void)unsetenv("NOTIFY_SOCKET");
    for (unsigned s = 0; *standing_reason(h) != '\0'; s += BARRED_CHECK_S) {
        if (s % BARRED_STOP_S == 0) {
            barring_enforce(h);
        }
        (void)sleep(BARRED_CHECK_S);
        scratch_reset();
        if (!host_load(h)) {
            return false;
        }
    }
    return manager_start(MANAGER_ALL);
}

static void agent_tick(struct loop_timer *t)
{
    struct agent *a = container_of(t, struct agent, tick);
    uint64_t now_ms = loop_now_ms(a->loop);
    bool has_synced = job_collect(&a->sync, now_ms);
    struct host h;

    (void)job_collect(&a->backup, now_ms);
    if (host_load(&h) && follow_servers(a, &h)) {
        follow_inputs(a, &h);
        patrol_if_due(a, &h);
        follow_charts(a, &h);
        runtime_offer_socket();
    }
    if (a->sync.child == 0 && *h.barred != '\0') {
        loop_stop(a->loop);
        return;
    }
    /* Settings, credentials or the period may be new. A failing sync hurries no retry. */
    if (has_synced && backup_is_sent(&h.cluster, h.is_server) &&
        (a->sync.retry_ms == 0 || a->backup.retry_ms == 0)) {
        a->backup.is_due = true;
    }
    a->sync.is_due = a->sync.is_due || a->failover.has_news;
    a->failover.has_news = false;
    job_start_if_due(&a->sync, now_ms);
    job_start_if_due(&a->backup, now_ms);
    scratch_reset();
}

bool agent_run(void)
{
    static struct agent a = {.sync = {"sync", NULL, HOST_RUN "/sync-output", HOST_PROBLEMS,
                                      .retry_max_ms = SYNC_RETRY_MS},
                             .charts = {"run-charts", NULL, HOST_RUN "/charts-output",
                                        HOST_RUN "/charts-problems", .retry_max_ms = CHARTS_MS},
                             .backup = {"backup", "--scheduled", BACKUP_OUTPUT, BACKUP_PROBLEMS,
                                        .retry_max_ms = BACKUP_RETRY_MS}};
    struct host h;

    if (!forwarder_fork(&a.forwarder) || !host_load(&h)) {
        return false;
    }
    if (!standing_require(&h)) {
        return wait_while_barred(&h);
    }
    if (loop_new(&a.loop) != 0) {
        return fail("out of memory");
    }
    failover_init(&a.failover, a.loop, log_new(LOG_INFO, LOG_FORMAT_CONSOLE, NULL, NULL),
                  &a.forwarder);
    a.failover.is_server = h.is_server;
    if (!follow_servers(&a, &h)) {
        return false;
    }
    notify_service_manager("READY=1");
    (void)unsetenv("NOTIFY_SOCKET");
    loop_timer_init(a.loop, &a.tick, agent_tick);
    loop_timer_start_repeat(&a.tick, 1, TICK_MS);
    heap_care_start(&a.heap, a.loop);
    loop_run(a.loop);
    return false;
}
