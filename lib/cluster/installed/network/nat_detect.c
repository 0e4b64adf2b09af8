/* Whether a joining machine is behind NAT: it is if a server sees it at an address that it lacks.
 */
#include <stdio.h>

#include "cluster/installed/machine/address.h"
#include "cluster/installed/network/contact.h"
#include "cluster/installed/network/nat.h"
#include "cluster/installed/network/nat_device.h"

static const char *choice_text(yyjson_mut_val *value)
{
    return yyjson_mut_is_bool(value) ? json_text(value) : json_str(value, "");
}

bool nat_check_setting(const char *key, yyjson_mut_val *value)
{
    return json_has(jsonf("[\"auto\",\"true\",\"false\"]"), choice_text(value)) ||
           fail("%s: %s is not auto, true or false", key, json_text(value));
}

bool nat_choose(yyjson_mut_val *machine, yyjson_mut_val *given)
{
    const char *choice = choice_text(kube_json_get(given, "behindNAT"));

    if (*choice != '\0') {
        json_set_str(json_object(machine, "nat"), "choice", choice);
    }
    return !text_is(choice, "true") || !kube_json_get_bool(machine, "controlPlane") ||
           fail("behindNAT: only a worker can be behind NAT, because all machines must reach the "
                "servers");
}

/* "" if the server is too old to tell; NULL after an error. */
static const char *ask_source(struct api *api)
{
    struct api_response r = api_get(api, NAT_ECHO_PATH);

    if (r.ok) {
        return address_without_port(json_str(r.body, "address"));
    }
    if (r.code == 403 || r.code == 404) {
        return "";
    }
    (void)fail("cannot ask a server for this machine's address: %s", r.message);
    return NULL;
}

static bool is_foreign(const char *source)
{
    return source != NULL && *source != '\0' && address_interface(source) == NULL;
}

/* A load balancer in front of the servers hides the source too, but members do not use it. */
static const char *find_source(const struct host *h, struct api *api, const struct token *token)
{
    const char *contact = json_str(h->machine, "contact");
    const char *source = ask_source(api);
    yyjson_mut_val *servers = jsonf("[]");

    JSON_EACH_KEY(name, kube_json_get(h->cluster, "servers")) {
        json_push(servers, textf("%s:" HOST_API_PORT,
                                 address_host(json_str(yyjson_mut_obj_iter_get_val(name), ""))));
    }
    if (!is_foreign(source) || json_has(servers, contact)) {
        return source;
    }
    JSON_EACH(server, servers) {
        struct api *direct =
            token != NULL ? contact_open(json_str(server, ""), token)
                          : api_open(HOST_NODE_CONF, textf("https://%s", json_str(server, "")));

        source = direct == NULL ? NULL : ask_source(direct);
        api_close(direct);
        if (source != NULL) {
            return source;
        }
    }
    (void)fail("this machine reaches the cluster at %s, but no server at its own address. Connect "
               "the networks, for example with a VPN, or run keelson init --address on each server "
               "with an address that this machine reaches",
               contact);
    return NULL;
}

static bool may_be_behind(const struct host *h, const char *source)
{
    if (h->is_server) {
        return fail("this machine is behind NAT: it has the address %s, but the cluster sees it at "
                    "%s. All machines must reach a server, so join it as a worker, or through a "
                    "VPN. If they do reach it at its own address, add --behind-nat=false",
                    json_str(h->machine, "address"), source);
    }
    if (*source == '\0') {
        return fail("a worker behind NAT needs servers of release 0.4.0 or later; run keelson "
                    "upgrade on them");
    }
    if (text_is(json_str(h->cluster, "podNetwork"), "none")) {
        return fail("a worker behind NAT needs Keelson's pod network, and this cluster has "
                    "another. If that one crosses NAT, add --behind-nat=false");
    }
    return nat_device_check();
}

bool nat_detect(struct host *h, struct api *api, const struct token *token)
{
    const char *choice = json_str(h->machine, "nat.choice");
    bool is_exempt =
        text_is(choice, "false") || (h->is_server && *json_str(h->machine, "pending") == '\0');
    const char *source = is_exempt ? "" : find_source(h, api, token);
    bool is_behind = text_is(choice, "true") || is_foreign(source);

    if (source == NULL || (is_behind && !may_be_behind(h, source))) {
        return false;
    }
    if (is_foreign(source)) {
        (void)printf("This machine is behind NAT: the cluster sees it at %s. It will be reached "
                     "through a tunnel.\n",
                     source);
    }
    json_set(json_object(h->machine, "nat"), "behind", is_behind ? jsonf("true") : NULL);
    return true;
}
