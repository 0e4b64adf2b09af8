#include "egress.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "shared/config_file.h"

#define FLAG "--egress-selector-config-file"

enum { NETWORKS = 3, CLUSTER = 0 };

struct selection {
    char name[CONFIG_TEXT_MAX];
    char protocol[CONFIG_TEXT_MAX];
    char url[CONFIG_TEXT_MAX];
    char socket[CONFIG_TEXT_MAX];
    char ca_file[CONFIG_TEXT_MAX];
    char cert_file[CONFIG_TEXT_MAX];
    char key_file[CONFIG_TEXT_MAX];
};

struct reader {
    struct selection current;
    struct selection cluster;
    bool seen[NETWORKS];
};

/* NULL: it is fine. */
static const char *transport_problem(const struct selection *s)
{
    bool has_tls = s->ca_file[0] != '\0' || s->cert_file[0] != '\0' || s->key_file[0] != '\0';

    if (strcmp(s->protocol, "Direct") == 0) {
        return has_tls || s->url[0] != '\0' || s->socket[0] != '\0' ? "Direct takes no transport"
                                                                    : NULL;
    }
    if (strcmp(s->protocol, "HTTPConnect") != 0) {
        return "proxyProtocol must be Direct or HTTPConnect; run a Konnectivity server with "
               "--mode=http-connect";
    }
    if (strcasecmp(s->name, "cluster") != 0) {
        return "only the network \"cluster\" can have a proxy";
    }
    if ((s->url[0] == '\0') == (s->socket[0] == '\0')) {
        return "HTTPConnect needs either transport.tcp.url or transport.uds.udsName";
    }
    if (strncmp(s->url, "https://", sizeof "https://" - 1) == 0) {
        return s->cert_file[0] == '\0' || s->key_file[0] == '\0'
                   ? "an https URL needs tlsConfig with clientCert and clientKey"
                   : NULL;
    }
    if (s->url[0] != '\0' && strncmp(s->url, "http://", sizeof "http://" - 1) != 0) {
        return "url must begin with http:// or https://";
    }
    return has_tls ? "tlsConfig needs an https URL" : NULL;
}

static const char *selection_take(void *ctx)
{
    static const char *const names[NETWORKS] = {[CLUSTER] = "cluster", "controlplane", "etcd"};
    struct reader *r = ctx;
    const char *problem = transport_problem(&r->current);
    size_t i = 0;

    while (i < NETWORKS && strcasecmp(r->current.name, names[i]) != 0) {
        i++;
    }
    if (i == NETWORKS || r->seen[i]) {
        return "name must be cluster, controlplane or etcd, each at most once";
    }
    r->seen[i] = true;
    if (i == CLUSTER) {
        r->cluster = r->current;
    }
    memset(&r->current, 0, sizeof r->current);
    return problem;
}

static int file_read(const char *path, struct reader *r, struct kvs_error *error)
{
    struct selection *s = &r->current;
    struct config_list list = {selection_take, r};
    const struct config_field tls[] = {{"caBundle", CONFIG_TEXT, .target = s->ca_file},
                                       {"clientCert", CONFIG_TEXT, .target = s->cert_file},
                                       {"clientKey", CONFIG_TEXT, .target = s->key_file},
                                       {0}};
    const struct config_field tcp[] = {
        {"url", CONFIG_TEXT, .target = s->url}, {"tlsConfig", CONFIG_OBJECT, .fields = tls}, {0}};
    const struct config_field uds[] = {{"udsName", CONFIG_TEXT, .target = s->socket}, {0}};
    const struct config_field transport[] = {
        {"tcp", CONFIG_OBJECT, .fields = tcp}, {"uds", CONFIG_OBJECT, .fields = uds}, {0}};
    const struct config_field connection[] = {{"proxyProtocol", CONFIG_TEXT, .target = s->protocol},
                                              {"transport", CONFIG_OBJECT, .fields = transport},
                                              {0}};
    const struct config_field selection[] = {{"name", CONFIG_TEXT, .target = s->name},
                                             {"connection", CONFIG_OBJECT, .fields = connection},
                                             {0}};
    const struct config_field fields[] = {
        {"apiVersion", CONFIG_TEXT, .only = "apiserver.k8s.io/v1beta1"},
        {"kind", CONFIG_TEXT, .only = "EgressSelectorConfiguration"},
        {"egressSelections", CONFIG_LIST, .target = &list, .fields = selection},
        {0}};

    return config_file_read(FLAG, path, "EgressSelectorConfiguration", fields, error);
}

static int egress_invalid(const char *path, const char *why, struct kvs_error *error)
{
    error->code = KVS_E_INVALID;
    (void)snprintf(error->msg, sizeof error->msg, FLAG ": %.100s: %.100s", path, why);
    return KVS_E_INVALID;
}

static int proxy_make(const char *path,
                      const struct selection *s,
                      struct rpc_proxy *ret_proxy,
                      struct kvs_error *error)
{
    const struct tls_options tls = {.ca_file = s->ca_file[0] == '\0' ? NULL : s->ca_file,
                                    .cert_file = s->cert_file,
                                    .key_file = s->key_file};

    if (s->socket[0] != '\0') {
        return net_addr_unix(s->socket, &ret_proxy->address) == 0
                   ? 0
                   : egress_invalid(path, "udsName must be the absolute path of a socket", error);
    }
    if (net_addr_parse(s->url, &ret_proxy->address) != 0 || ret_proxy->address.host[0] == '\0') {
        return egress_invalid(path, "url must have a host and a port, and no path", error);
    }
    return ret_proxy->address.tls ? tls_context_new_client(&tls, &ret_proxy->tls, error) : 0;
}

int egress_read(const char *path, struct rpc_proxy *ret_proxy, struct kvs_error *error)
{
    struct reader r = {.seen = {false}};
    int err;

    *ret_proxy = (struct rpc_proxy){.tls = NULL};
    if (path == NULL || *path == '\0') {
        return 0;
    }
    err = file_read(path, &r, error);
    if (err != 0) {
        return err;
    }
    return strcmp(r.cluster.protocol, "HTTPConnect") == 0
               ? proxy_make(path, &r.cluster, ret_proxy, error)
               : 0;
}
