#include "cluster/installed/network/nat_detect.h"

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

bool nat_choose(struct host *h, const struct given *given)
{
    const char *choice = choice_text(given->behind_nat);

    if (*choice != '\0') {
        h->nat.choice = choice;
    }
    return !text_is(choice, "true") || !h->is_server ||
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
    const char *contact = h->contact;
    const char *source = ask_source(api);
    yyjson_mut_val *servers = jsonf("[]");

    JSON_EACH_KEY(name, h->cluster.servers) {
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
    (void)fail("no server accepts this machine at its own address");
    return NULL;
}

static bool may_be_behind(const struct host *h, const char *source)
{
    if (h->is_server) {
        return fail("this machine is behind NAT: it has the address %s, but the cluster sees it at "
                    "%s. All machines must reach a server, so join it as a worker, or through a "
                    "VPN. If they do reach it at its own address, add --behind-nat=false",
                    h->address, source);
    }
    if (*source == '\0') {
        return fail("a worker behind NAT needs servers of release 0.4.0 or later; run keelson "
                    "upgrade on them");
    }
    if (text_is(h->cluster.pod_network, "none")) {
        return fail("a worker behind NAT needs Keelson's pod network, and this cluster has "
                    "another. If that one crosses NAT, add --behind-nat=false");
    }
    return nat_device_check();
}

bool nat_detect(struct host *h, struct api *api, const struct token *token)
{
    const char *choice = h->nat.choice;
    bool is_exempt = text_is(choice, "false") || (h->is_server && !host_is_pending(h));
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
    h->nat.is_behind = is_behind;
    return true;
}
