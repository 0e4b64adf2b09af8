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
    [COMPONENT_KUBELET] =
        "*kubeconfig=*, container-runtime-endpoint=*, hostname-override=*, "
        "node-ip=*, rotate-*certificates=*, client-ca-file=*, "
        "pod-manifest-path=*, cgroup-root=/, root-dir=" HOST_KUBELET ", root-dir=" HOST_KUBELET "/",
};

/* kubeadm writes the flags above itself. With k3s a user has added them, so only these go unnamed.
 */
#define SAME_AS_OURS                                                                               \
    "allow-privileged=*, authorization-mode=*, client-ca-file=*, enable-admission-plugins=*, "     \
    "enable-bootstrap-token-auth=true, etcd-prefix=*, secure-port=*, bind-address=*, "             \
    "service-account-*key-file=*, encryption-provider-config*, leader-elect=*, "                   \
    "allocate-node-cidrs=*, use-service-account-credentials=true, cgroup-root=*, root-dir=*, "     \
    "snapshot-count=*"

/* Without these, objects or the data of pods would be missing. */
#define ESSENTIAL "etcd-prefix=*, etcd-servers*, wal-dir=*, root-dir=*, cgroup-root=*"

/* Names whose other values would not fit the certificates that Keelson issues. */
#define OF_OUR_CERTIFICATES                                                                        \
    "proxy-client-*, requestheader-*, cluster-signing-*-file, tls-cert-file, tls-private-key-file"

yyjson_mut_val *origin_flags(struct origin *origin, enum component_id id)
{
    yyjson_mut_val *part = components[id].is_for_servers ? origin->settings : origin->machine;

    return json_object(json_object(part, "components"), components[id].name);
}

static void warn_of_flag(struct origin *origin,
                         enum component_id id,
                         yyjson_mut_val *options,
                         const char *name,
                         const char *problem)
{
    origin_warn(origin, textf("The %s loses its flag --%s=%s (%s).", components[id].description,
                              name, options_last(options, name, ""), problem));
}

/* The flag that the program's complaint is about; NULL if that cannot be told. */
static const char *find_culprit(enum component_id id, yyjson_mut_val *flags, const char *problem)
{
    const char *culprit = NULL;

    JSON_EACH_KEY(key, flags) {
        const char *name = json_str(key, "");

        if (options_match(textf("*[- ]%s[!a-z-]*", name), textf(" %s ", problem)) &&
            (culprit == NULL || strlen(name) > strlen(culprit))) {
            culprit = name;
        }
    }
    JSON_EACH_KEY(key, culprit == NULL ? flags : NULL) {
        yyjson_mut_val *alone = jsonf("{}");

        json_set(alone, json_str(key, ""), yyjson_mut_obj_iter_get_val(key));
        if (settings_refusal(id, alone) != NULL) {
            return json_str(key, "");
        }
    }
    return culprit;
}

/* They are tried together, because some are only valid with others. */
static bool take_accepted(struct origin *origin,
                          enum component_id id,
                          yyjson_mut_val *options,
                          yyjson_mut_val *flags)
{
    const char *problem;

    while (!kube_json_is_empty(flags) && (problem = settings_refusal(id, flags)) != NULL) {
        const char *name = find_culprit(id, flags, problem);

        if (name == NULL) {
            return fail("our %s refuses the old flags: %s", components[id].description, problem);
        }
        warn_of_flag(origin, id, options, name, problem);
        json_set(flags, name, NULL);
    }
    JSON_EACH_KEY(key, flags) {
        const char *name = json_str(key, "");
        const char *value = options_last(options, name, "");

        json_set(origin_flags(origin, id), name, yyjson_mut_obj_iter_get_val(key));
        if (*value == '/') {
            origin_note(origin, textf("It uses %s for --%s, so keep that.", value, name));
        }
    }
    return true;
}

bool origin_take_flags(struct origin *origin, enum component_id id, yyjson_mut_val *options)
{
    yyjson_mut_val *flags = jsonf("{}");

    JSON_EACH_KEY(key, options) {
        yyjson_mut_val *values = yyjson_mut_obj_iter_get_val(key);
        const char *name = json_str(key, "");
        const char *flag = textf("%s=%s", name, options_joined(options, name, ""));
        bool is_replaced = options_match(replaced[id], flag);

        if (is_replaced && (!origin_is_k3s(origin) || options_match(SAME_AS_OURS, flag))) {
            continue;
        }
        if (options_match(ESSENTIAL, flag)) {
            return fail("the %s runs with --%s, which cannot be taken over",
                        components[id].description, flag);
        }
        if (is_replaced || user_flags_is_reserved(id, name) ||
            options_match(OF_OUR_CERTIFICATES, name)) {
            warn_of_flag(origin, id, options, name, "Keelson sets it itself");
        } else {
            json_set(flags, name,
                     yyjson_mut_arr_size(values) == 1 ? yyjson_mut_arr_get_last(values) : values);
        }
    }
    return take_accepted(origin, id, options, flags);
}
