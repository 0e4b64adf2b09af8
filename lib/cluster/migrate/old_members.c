/* The other members of the old etcd: whether they could go on as a second cluster. */
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/network/direct.h"
#include "cluster/migrate/old_cluster.h"
#include "cluster/migrate/options.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/run.h"

static yyjson_mut_val *ask_etcd(struct origin *origin, const char *verb, const char *object)
{
    yyjson_mut_val *command =
        jsonf("[%s,\"--write-out=json\",\"%s\",\"%s\"]",
              text_quoted(textf("%s/bin/kvctl", programs_own())), verb, object);
    yyjson_mut_val *flags = jsonf("{}");
    yyjson_mut_val *answer = NULL;
    const char *output;

    origin_set(flags, "endpoints", origin->etcd.endpoints);
    origin_set(flags, "cacert", origin->etcd.ca_file);
    origin_set(flags, "cert", origin->etcd.cert_file);
    origin_set(flags, "key", origin->etcd.key_file);
    user_flags_push(command, "--", flags);
    if (!run_quietly(run_args(command), &output) ||
        (answer = json_parse(view_str(output))) == NULL) {
        (void)fail("etcd must be running, with most of its members: %s", output);
    }
    return answer;
}

bool old_cluster_find_peers(struct origin *origin)
{
    yyjson_mut_val *answer =
        *origin->etcd.endpoints != '\0' ? ask_etcd(origin, "member", "list") : jsonf("{}");
    yyjson_mut_val *members = json_find(answer, "members");

    origin->peers = jsonf("[]");
    JSON_EACH(member, yyjson_mut_arr_size(members) > 1 ? members : NULL) {
        const char *url = options_last(member, "peerURLs", "");
        const char *address =
            address_without_port(strstr(url, "//") != NULL ? strstr(url, "//") + 2 : url);

        if (!kube_json_get_bool(member, "isLearner") && address_interface(address) == NULL) {
            json_push(origin->peers, address);
        }
    }
    return answer != NULL;
}

static bool listens(const char *address, const char *port)
{
    const char *endpoint = textf("%s:%s", address_host(address), port);

    return !kube_json_is_empty(direct_reachable(jsonf("[%s]", text_quoted(endpoint)), NULL));
}

bool old_cluster_depends_on_us(struct origin *origin)
{
    const char *running = "";
    size_t n_running = 0;
    size_t n_allowed;

    if (!old_cluster_find_peers(origin)) {
        return false;
    }
    n_allowed = (yyjson_mut_arr_size(origin->peers) + 1) / 2;
    /* Silence alone is no proof: that server may be booting. */
    JSON_EACH(peer, origin->peers) {
        const char *address = json_str(peer, "");

        if (!json_has(origin->stopped, address) || listens(address, HOST_PEER_PORT)) {
            running = textf("%s %s", running, address);
            n_running++;
        }
    }
    if (n_running > n_allowed) {
        return fail("the other servers could go on without this one. Run keelson migrate --stop on "
                    "exactly %zu of them, "
                    "and name each here with --stopped ADDRESS:%s",
                    n_running - n_allowed, running);
    }
    /* After a linearizable read this member has caught up, and each later write needs its vote. */
    return n_allowed == 0 || ask_etcd(origin, "get", "health") != NULL;
}

bool old_cluster_may_return(struct origin *origin)
{
    JSON_EACH(peer, *origin->api.kubeconfig != '\0' ? origin->peers : NULL) {
        const char *address = json_str(peer, "");
        struct api *api = api_open(origin->api.kubeconfig,
                                   textf("https://%s:" HOST_API_PORT, address_host(address)));
        bool is_migrated = api != NULL && api_once(api, "GET", SHARED_CLUSTER, NULL).ok;

        api_close(api);
        if (is_migrated) {
            return fail("the server %s still runs Keelson; run keelson migrate --undo there first",
                        address);
        }
    }
    return true;
}
