#include "cluster/installed/network/direct.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/installed/machine/address.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

enum { CONNECT_MS = 2000 };

yyjson_mut_val *
direct_servers(const struct cluster_state *cluster, const char *skipped, const char *port)
{
    yyjson_mut_val *endpoints = jsonf("[]");

    JSON_EACH_KEY(name, cluster->servers) {
        const char *address = json_str(yyjson_mut_obj_iter_get_val(name), "");

        if (!yyjson_mut_equals_str(name, skipped)) {
            json_push(endpoints, textf("%s:%s", address_host(address), port));
        }
    }
    return endpoints;
}

/* -1 if it has failed already. */
static int start_connecting(const char *endpoint, const char *source)
{
    const char *port = strrchr(endpoint, ':');
    union address_socket to = address_to_socket(
        address_without_port(endpoint), port == NULL ? 0 : (unsigned)strtoul(port + 1, NULL, 10));
    union address_socket from = address_to_socket(source == NULL ? "" : source, 0);
    int fd = socket(to.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd >= 0 && ((source != NULL && bind(fd, &from.any, sizeof from) != 0) ||
                    (connect(fd, &to.any, sizeof to) != 0 && errno != EINPROGRESS))) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

yyjson_mut_val *direct_reachable(yyjson_mut_val *endpoints, const char *source)
{
    int *fds = scratch_alloc((yyjson_mut_arr_size(endpoints) + 1) * sizeof *fds);
    uint64_t until_ms = deadline_now_ms() + CONNECT_MS;
    yyjson_mut_val *reachable = jsonf("[]");
    size_t n = 0;

    JSON_EACH(endpoint, endpoints) {
        fds[n++] = start_connecting(json_str(endpoint, ""), source);
    }
    JSON_EACH(endpoint, endpoints) {
        struct pollfd one = {.fd = *fds++, .events = POLLOUT};
        uint64_t now_ms = deadline_now_ms();

        if (one.fd < 0) {
            continue;
        }
        if (poll(&one, 1, now_ms < until_ms ? (int)(until_ms - now_ms) : 0) == 1 &&
            one.revents == POLLOUT) {
            json_push(reachable, json_str(endpoint, ""));
        }
        (void)close(one.fd);
    }
    return reachable;
}

struct api *direct_open(const char *endpoint, const char *name, const char *ca, const char *pair)
{
    const char *data = pair == NULL ? NULL : text_base64(view_str(pair));
    struct api *api = api_open_text(plan_kubeconfig(
        textf("server: %s, tls-server-name: %s, certificate-authority-data: %s",
              text_quoted(textf("https://%s", endpoint)), text_quoted(name),
              text_base64(view_str(ca))),
        data == NULL ? "" : textf("client-certificate-data: %s, client-key-data: %s", data, data)));

    if (api != NULL) {
        api_set_timeout(api, DIRECT_CALL_MS);
    }
    return api;
}

/* Whether the server has given an answer that another one would give too. */
static bool get_at(const char *url, const char *path, struct api_response *r)
{
    struct api *api = api_open(HOST_NODE_CONF, url);

    if (api != NULL) {
        api_set_timeout(api, DIRECT_CALL_MS);
        *r = api_once(api, "GET", path, NULL);
        api_close(api);
    }
    return r->code != 0 && r->code < 500;
}

struct api_response direct_get(const struct host *h, const char *path)
{
    struct api_response r = {.message = "this machine has no credentials"};

    if (!files_exists(HOST_NODE_CONF) || !files_exists(HOST_PKI "/node.pem") ||
        get_at(NULL, path, &r)) {
        return r;
    }
    JSON_EACH(endpoint,
              direct_reachable(direct_servers(&h->cluster, h->name, HOST_API_PORT), NULL)) {
        if (get_at(textf("https://%s", json_str(endpoint, "")), path, &r)) {
            break;
        }
    }
    return r;
}
