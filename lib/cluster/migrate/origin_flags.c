/* Which flags of the old components the new ones get. */
#include "cluster/installed/procedures/settings.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/user_flags.h"

/* These lists have patterns for NAME=VALUE. */

#define OF_CONTROL "*kubeconfig=*, bind-address=127.0.0.1, leader-elect=true, *client-ca-file=*"

/* Keelson has its own values, or takes them over as settings or keys. */
static const char *const replaced[COMPONENT_COUNT] = {
    [COMPONENT_STORE] =
        "name=*, data-dir=*, initial-*, *-client-urls=*, *-peer-urls=*, *-file=*, "
        "*client-cert-auth=*, snapshot-count=10000, listen-metrics-urls=*127.0.0.1:*, "
        "listen-metrics-urls=*::1?:*, feature-gates=InitialCorruptCheck=true, "
        "experimental-initial-corrupt-check=*, *watch-progress-notify-interval=5s",
    [COMPONENT_APISERVER] =
        "advertise-address=*, allow-privileged=true, authorization-mode=Node?RBAC, "
        "client-ca-file=*, enable-admission-plugins=NodeRestriction, "
        "enable-bootstrap-token-auth=*, etcd-*file=*, etcd-servers=*, etcd-prefix=/registry, "
        "kubelet-client-*, kubelet-certificate-authority=*, kubelet-preferred-address-types=*, "
        "proxy-client-*/front-proxy-client.*, requestheader-*=front-proxy-client, "
        "requestheader-*/front-proxy-ca.crt, requestheader-*=X-Remote-User, "
        "requestheader-*=X-Remote-Group, requestheader-*=X-Remote-Extra-, secure-port=6443, "
        "bind-address=0.0.0.0, service-account-*key-file=*, service-cluster-ip-range=*, "
        "tls-*-file=*/apiserver.???, encryption-provider-config*",
    [COMPONENT_CONTROLLERS] =
        OF_CONTROL ", allocate-node-cidrs=true, cluster-cidr=*, cluster-name=kubernetes, "
                   "cluster-signing-cert-file=*/ca.crt, cluster-signing-key-file=*/ca.key, "
                   "root-ca-file=*, service-account-private-key-file=*, "
                   "service-cluster-ip-range=*, use-service-account-credentials=true",
    [COMPONENT_SCHEDULER] = OF_CONTROL,
    [COMPONENT_PROXY] = "",
    [COMPONENT_KUBELET] = "*kubeconfig=*, container-runtime-endpoint=*, hostname-override=*, "
                          "node-ip=*, rotate-*certificates=*, client-ca-file=*, "
                          "pod-manifest-path=*, cgroup-root=/, root-dir=" HOST_KUBELET,
};

/* Without these, objects or the data of pods would be missing. */
#define ESSENTIAL "etcd-prefix=*, etcd-servers-overrides=*, wal-dir=*, root-dir=*, cgroup-root=*"

/* Names whose other values would not fit the certificates that Keelson issues. */
#define OF_OUR_CERTIFICATES                                                                        \
    "proxy-client-*, requestheader-*, cluster-signing-*-file, tls-cert-file, tls-private-key-file"

yyjson_mut_val *origin_flags(yyjson_mut_val *origin, enum component_id id)
{
    yyjson_mut_val *part =
        json_object(origin, components[id].is_for_servers ? "settings" : "machine");

    return json_object(json_object(part, "components"), components[id].name);
}

static void
take_flag(yyjson_mut_val *origin, enum component_id id, const char *name, yyjson_mut_val *values)
{
    yyjson_mut_val *last = yyjson_mut_arr_get_last(values);
    yyjson_mut_val *flag = jsonf("{}");
    const char *problem;

    json_set(flag, name, yyjson_mut_arr_size(values) == 1 ? last : values);
    problem = user_flags_is_reserved(id, name) || options_match(OF_OUR_CERTIFICATES, name)
                  ? "Keelson sets it itself"
                  : settings_refusal(id, flag);
    if (problem != NULL) {
        origin_warn(origin, textf("The %s loses its flag --%s=%s (%s).", components[id].description,
                                  name, json_str(last, ""), problem));
        return;
    }
    json_merge(origin_flags(origin, id), flag);
    if (*json_str(last, "") == '/') {
        origin_note(origin, textf("It uses %s for --%s, so keep that.", json_str(last, ""), name));
    }
}

bool origin_take_flags(yyjson_mut_val *origin, enum component_id id, yyjson_mut_val *options)
{
    JSON_EACH_KEY(key, options) {
        const char *name = json_str(key, "");
        const char *flag = textf("%s=%s", name, options_last(options, name, ""));

        if (options_match(replaced[id], flag)) {
            continue;
        }
        if (options_match(ESSENTIAL, flag)) {
            return fail("the %s runs with --%s, which cannot be taken over",
                        components[id].description, flag);
        }
        take_flag(origin, id, name, yyjson_mut_obj_iter_get_val(key));
    }
    return true;
}
