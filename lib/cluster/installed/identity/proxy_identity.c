#include "cluster/installed/identity/proxy_identity.h"

#include "cluster/installed/identity/certificates.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "kube/access/auth/proxies.h"

/* A server of release 0.3.0 creates it again. */
#define OLD_BINDING "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/keelson:node-proxier"

bool proxy_identity_sync(const struct host *h, struct api *api, bool renew)
{
    JSON_EACH_KEY(name, h->cluster.servers) {
        struct api_response r;

        if (yyjson_mut_equals_str(name, h->name)) {
            continue;
        }
        r = api_get(api, textf("/api/v1/nodes/%s", json_str(name, "")));
        if (!r.ok && r.code != 404) {
            return fail("cannot read the node %s: %s", json_str(name, ""), r.message);
        }
        if (kube_proxies_has_old_release(r.body)) {
            return files_remove(HOST_PROXY_PAIR);
        }
    }
    return h->is_server ? certificates_add_proxy(h) && (api_get(api, OLD_BINDING).code == 404 ||
                                                        api_delete(api, OLD_BINDING))
                        : certificates_request(h, api, "proxy", renew);
}
