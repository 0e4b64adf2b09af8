/* The store and the API servers: lost data, alarms, the quorum, and single servers. */
#include <sys/stat.h>
#include <time.h>

#include "cluster/doctor/doctor_int.h"
#include "cluster/installed/services/health.h"
#include "cluster/installed/services/store_client.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "kube/access/pki/authority.h"

#define KVCTL                                                                                      \
    HOST_CURRENT "/bin/kvctl --endpoints https://127.0.0.1:" HOST_STORE_PORT " --cacert " HOST_PKI \
                 "/store-ca.crt --cert " HOST_PKI "/store-client.pem --key " HOST_PKI              \
                 "/store-client.pem"
#define STORE_PORTS "TCP ports " HOST_STORE_PORT " and " HOST_PEER_PORT

enum { EXPIRY_WARNING_S = 30 * 24 * 3600 };

static bool says(struct api_response r, const char *text)
{
    return strstr(health_reason(r), text) != NULL;
}

static const char *place_flags(const struct host *h)
{
    return textf("--name %s --address %s", h->name, h->address);
}

/* Nothing is deleted unless the restore can read the file. */
static const char *restore_command(const struct host *h, const char *file)
{
    return textf("keelson backup --verify %s && keelson reset --force && keelson restore %s %s",
                 file, file, place_flags(h));
}

/* Of those whose names a shell takes as they are. NULL if there is none. */
static const char *newest_backup(void)
{
    const char *newest = NULL;
    time_t newest_s = 0;

    JSON_EACH(name, files_list(HOST_BACKUPS)) {
        const char *path = textf(HOST_BACKUPS "/%s", json_str(name, ""));
        struct stat info;

        if (path[strspn(path, "abcdefghijklmnopqrstuvwxyzTZ0123456789/.:-")] == '\0' &&
            view_ends_with(view_str(path), ".tar") && stat(path, &info) == 0 &&
            info.st_mtime >= newest_s) {
            newest = path;
            newest_s = info.st_mtime;
        }
    }
    return newest;
}

static const char *rejoin_command(const struct doctor *d, const struct doctor_server *healthy)
{
    return textf("token=$(keelson token create --control-plane | grep -o 'K1[.][^ ]*') && "
                 "keelson reset && KEELSON_TOKEN=$token keelson join '%s' "
                 "--control-plane %s",
                 address_host(healthy->address), place_flags(d->host));
}

/* `healthy` is another server that has a quorum, or NULL. */
static void report_lost_data(struct doctor *d, const struct doctor_server *healthy)
{
    const char *backup = newest_backup();
    const char *fix = "run keelson reset --force, and keelson restore with a backup.";
    const char *commands = NULL;

    if (healthy != NULL) {
        fix = "leave the cluster and join it again; the other servers have the data:";
        commands = rejoin_command(d, healthy);
    } else if (d->n_servers > 1) {
        fix = "the store has no quorum; keelson doctor on a server that has its data prints the "
              "command that recovers it.";
    } else if (backup != NULL) {
        fix = "restore the newest backup; later changes are lost:";
        commands = restore_command(d->host, backup);
    }
    d->problems[COMPONENT_STORE] = "its data is gone from " HOST_STORE;
    DOCTOR_FIND(d, "store-data-lost", "The store's data is gone from " HOST_STORE ".",
                textf("If it is on a disk that is not mounted, mount that. Otherwise %s", fix),
                commands);
}

static void report_full_store(struct doctor *d)
{
    struct api *api = api_open(HOST_STORE_CONF, NULL);
    yyjson_mut_val *status =
        api == NULL ? NULL : api_once(api, "POST", "/v3/maintenance/status", "{}").body;
    long long size = json_decimal(status, "dbSize");

    api_close(api);
    DOCTOR_FIND(
        d, "store-full",
        textf("The store has reached its quota at %lld MB (alarm NOSPACE), and accepts only "
              "deletions.",
              size / 1000000),
        "Delete the objects that fill it, or raise the quota on all servers at the same time:",
        textf("keelson init --extra-config store.quota-backend-bytes=%lld", 2 * size + 2000000000));
}

static bool check_alarms(struct doctor *d, struct api_response own)
{
    if (says(own, "NOSPACE")) {
        report_full_store(d);
    } else if (says(own, "CORRUPT")) {
        DOCTOR_FIND(d, "store-corrupt",
                    "The data of a member of the store differs from the others' (alarm CORRUPT).",
                    "These commands name its server. Run keelson reset --force there, and here "
                    "the first command with disarm in place of list. Then remove that server with "
                    "keelson remove, and join it again.",
                    KVCTL " alarm list\n" KVCTL " member list");
    } else if (says(own, "DISK STALLED")) {
        DOCTOR_FIND(d, "disk-stalled",
                    textf("The store's disk does not complete writes (%s).", health_reason(own)),
                    "Repair or replace the disk of " HOST_STORE "; the kernel may know the cause:",
                    "dmesg | tail");
    } else {
        return true;
    }
    return false;
}

static void report_lost_quorum(struct doctor *d, yyjson_mut_val *silent)
{

    DOCTOR_FIND(d, "quorum-lost",
                textf("The store has lost its quorum: it needs %zu of the %zu servers, and gets no "
                      "answer from %s. Pods keep running, but nothing can be changed.",
                      d->n_servers / 2 + 1, d->n_servers, doctor_names(silent)),
                "Start those servers, run keelson doctor there, and allow " STORE_PORTS
                " between all servers. Only if they are lost for good, make this the only server; "
                "its pods keep running:",
                "keelson recover");
}

static bool check_store(struct doctor *d)
{
    struct api_response own = {.message = ""};
    const struct doctor_server *healthy = NULL;
    yyjson_mut_val *silent = jsonf("[]");

    for (const struct doctor_server *s = d->servers; s < d->servers + d->n_servers; s++) {
        if (s->is_here) {
            own = s->store;
        } else if (s->store.ok || s->api.ok) {
            healthy = s;
        } else if (s->store.code == 0) {
            json_push(silent, s->name);
        }
    }
    if (!d->has_store_data) {
        report_lost_data(d, healthy);
        return false;
    }
    if (own.ok) {
        json_push(d->passed, "The store has its quorum, and no alarm.");
        return true;
    }
    /* The store names that command when it cannot open its files. */
    if (own.code == 0 && healthy != NULL &&
        strstr(system_log(COMPONENT_STORE, 3), "kvctl salvage") != NULL) {
        DOCTOR_FIND(d, "store-data-damaged", "The store's files in " HOST_STORE " are damaged.",
                    "Check the disk. Then leave the cluster and join it again; the other servers "
                    "have the data:",
                    rejoin_command(d, healthy));
        return false;
    }
    if (!check_alarms(d, own)) {
        return false;
    }
    if (healthy == NULL && 2 * yyjson_mut_arr_size(silent) >= d->n_servers) {
        report_lost_quorum(d, silent);
        return false;
    }
    if (d->n_servers > 1 && says(own, "NO LEADER")) {
        DOCTOR_FIND(d, "store-cut-off",
                    "This server's store is not part of a quorum, although enough servers run: "
                    "they do not reach each other on TCP port " HOST_PEER_PORT ".",
                    "Allow that port between all servers, in their firewalls and in the "
                    "provider's. No restore is needed.");
        return false;
    }
    return true; /* it is a matter of this machine's components */
}

static bool check_external_store(struct doctor *d)
{
    yyjson_mut_val *problems = store_client_problems(d->host);
    size_t n_endpoints = yyjson_mut_arr_size(address_split(d->host->cluster.external_store));
    size_t n_problems = yyjson_mut_arr_size(problems);
    struct kube_pki_life life;

    json_push(d->notes, "The store is external. Its disks, defragmentation, certificates and "
                        "upgrades were not checked; they are left to its operator.");
    if (kube_pki_read_life(files_read(HOST_EXTERNAL_PAIR), &life) &&
        life.until_s - time(NULL) < EXPIRY_WARNING_S) {
        DOCTOR_FIND(d, "certificate-expiring",
                    textf("The certificate for the external store is valid until %s.",
                          text_time(life.until_s)),
                    "Get a new one from its operator, and repeat keelson init with the settings of "
                    "the store.");
    }
    if (n_problems == 0) {
        json_push(d->passed, "All endpoints of the external store are healthy.");
        return true;
    }
    DOCTOR_FIND(d, "external-store-down",
                textf("%zu of the %zu endpoints of the external store are not healthy:\n%s",
                      n_problems, n_endpoints, text_joined(problems, "\n")),
                "Tell its operator. If it has new addresses or certificates, repeat keelson init "
                "with them.",
                NULL, n_problems < n_endpoints);
    return n_problems < n_endpoints;
}

static bool check_reach(struct doctor *d)
{
    yyjson_mut_val *reasons = jsonf("[]");

    for (const struct doctor_server *s = d->servers; s < d->servers + d->n_servers; s++) {
        if (s->api.code == 401 || says(s->api, "certificate")) {
            DOCTOR_FIND(d, "credentials-refused",
                        textf("This machine and %s do not accept each other's certificates (%s). "
                              "The machine was removed, the CA was replaced, or a clock is wrong; "
                              "this one says %s.",
                              s->name, health_reason(s->api), text_time(time(NULL))),
                        textf("If the clocks are right, run keelson token create%s on a server, "
                              "and the command that it prints on this machine.",
                              d->host->is_server ? "" : textf(" --allow-node %s", d->host->name)));
            return false;
        }
        if (s->api.ok) {
            return true;
        }
        json_push(reasons, textf("%s at %s (%s)", s->name, s->address, health_reason(s->api)));
    }
    DOCTOR_FIND(
        d, "api-unreachable",
        textf("No API server is ready: %s. The servers are off, TCP port " HOST_API_PORT
              " is blocked, or the store has lost its quorum.",
              doctor_names(reasons)),
        "Run keelson doctor on a server. If half of them or more are lost for good, "
        "keelson recover on one that remains makes it the only one. If they have new addresses, "
        "run keelson join ADDRESS here.",
        NULL, true);
    return false;
}

static void check_other_server(struct doctor *d, const struct doctor_server *s)
{
    bool lacks_store = host_runs_store(d->host) && !s->store.ok;

    if (!lacks_store && s->api.ok) {
        return;
    }
    json_push(d->explained, s->name);
    DOCTOR_FIND(d, "server-down",
                textf("The %s on %s at %s is not healthy, or cannot be reached (%s).",
                      lacks_store ? "store" : "API server", s->name, s->address,
                      health_reason(lacks_store ? s->store : s->api)),
                textf("Start that machine, run keelson doctor there, and allow %s to it. If it is "
                      "lost for good, run keelson remove %s on a server.",
                      lacks_store ? STORE_PORTS : "TCP port " HOST_API_PORT, s->name),
                NULL, true);
}

bool doctor_check_servers(struct doctor *d)
{
    if (d->host->is_server &&
        !(host_runs_store(d->host) ? check_store(d) : check_external_store(d))) {
        return false;
    }
    if (!d->host->is_server && !d->nodes.ok && !check_reach(d)) {
        return false;
    }
    /* The others may lack their quorum because of this server. */
    for (size_t i = 0; i < d->n_servers && d->problems[COMPONENT_STORE] == NULL; i++) {
        if (!d->servers[i].is_here) {
            check_other_server(d, &d->servers[i]);
        }
    }
    return true;
}
