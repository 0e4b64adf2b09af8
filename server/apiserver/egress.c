#include "egress.h"

#include <string.h>
#include <strings.h>

#include "shared/config_file.h"

enum { CLUSTER, CONTROL_PLANE, STORE, NETWORKS };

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
    if (s->socket[0] != '\0' && s->socket[0] != '/') {
        return "udsName must be an absolute path";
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
    static const char *const names[NETWORKS] = {
        [CLUSTER] = "cluster", [CONTROL_PLANE] = "controlplane", [STORE] = "etcd"};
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

    return config_file_read("--egress-selector-config-file", path, "EgressSelectorConfiguration",
                            fields, error);
}

/* An empty text gives NULL. False if there is no memory. */
static bool keep(struct arena *arena, const char *text, const char **ret_copy)
{
    *ret_copy = *text == '\0' ? NULL : arena_strndup(arena, text, strlen(text));
    return *text == '\0' || *ret_copy != NULL;
}

int egress_read(const char *path,
                struct arena *arena,
                struct kube_cluster_proxy *ret_proxy,
                bool ret_has_egress[LOGIN_EGRESS_COUNT],
                struct kvs_error *error)
{
    struct reader r = {.seen = {false}};
    const struct selection *s = &r.cluster;
    int err = path == NULL || *path == '\0' ? 0 : file_read(path, &r, error);

    if (err != 0) {
        return err;
    }
    ret_has_egress[LOGIN_EGRESS_CLUSTER] = r.seen[CLUSTER];
    ret_has_egress[LOGIN_EGRESS_CONTROL_PLANE] = r.seen[CONTROL_PLANE];
    return keep(arena, s->socket[0] != '\0' ? s->socket : s->url, &ret_proxy->url) &&
                   keep(arena, s->ca_file, &ret_proxy->ca_file) &&
                   keep(arena, s->cert_file, &ret_proxy->cert_file) &&
                   keep(arena, s->key_file, &ret_proxy->key_file)
               ? 0
               : KVS_E_NOMEM;
}
