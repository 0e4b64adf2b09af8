#include "cluster/installed/procedures/settings.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

#include "base/nearest.h"
#include "base/text_file.h"
#include "cluster/installed/content/addons.h"
#include "cluster/installed/content/backup_settings.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/machine/http_proxy.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/machine/shim.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/network/nat_detect.h"
#include "cluster/installed/network/network.h"
#include "cluster/installed/procedures/external_store.h"
#include "cluster/installed/services/registries.h"
#include "cluster/installed/state/spelling.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cluster/script/random.h"
#include "cluster/script/run.h"
#include "kube/object/json/yaml.h"
#include "kube/object/text/names.h"

enum { FILE_BYTES_MAX = 1 << 20, NAMES_MAX = 100 };

/* --- single settings -------------------------------------------------------------------------- */

static bool check_name(const char *key, yyjson_mut_val *value)
{
    struct kube_name_messages messages;

    return (kube_name_dns1123_subdomain(kube_json_str(value), &messages) &&
            yyjson_mut_get_len(value) <= 63) ||
           fail("%s: %s is not a DNS name of at most 63 lowercase letters, digits, '-' and '.'",
                key, json_text(value));
}

static bool check_network(const char *key, yyjson_mut_val *value)
{
    return json_has(jsonf("[\"auto\",\"routes\",\"vxlan\",\"wireguard\",\"none\"]"),
                    json_str(value, "")) ||
           fail("%s: %s is not auto, routes, vxlan, wireguard or none", key, json_text(value));
}

static bool check_names(const char *key, yyjson_mut_val *value)
{
    struct kube_name_messages messages;

    if (!yyjson_mut_is_arr(value) || yyjson_mut_arr_size(value) > NAMES_MAX) {
        return fail("%s must be a list of at most %d names and addresses", key, NAMES_MAX);
    }
    JSON_EACH(item, value) {
        struct kvs_view name = kube_json_str(item);

        if (!kube_name_dns1123_subdomain(name, &messages) &&
            !kube_name_wildcard_subdomain(name, &messages) && !kube_name_ip(name, &messages)) {
            return fail("%s: %s is not a lowercase DNS name or an address", key, json_text(item));
        }
    }
    return true;
}

static bool check_addons(const char *key, yyjson_mut_val *value)
{
    (void)key;
    return addons_check(value);
}

static bool check_registries(const char *key, yyjson_mut_val *value)
{
    (void)key;
    return registries_check(value);
}

/* Asks the program beside this one. Files that the flags name may be on other machines. */
const char *settings_refusal(enum component_id id, yyjson_mut_val *flags)
{
    const char *program = programs_find(programs_own(), components[id].program);
    yyjson_mut_val *command = jsonf("[]");
    const char *output;

    json_push(command, program != NULL ? program : components[id].program);
    user_flags_push(command, "--", flags);
    json_push(command, "--version");
    return run_quietly(run_args(command), &output)
               ? NULL
               : textf("%.*s", (int)strcspn(output, "\n"), output);
}

static bool check_components(const char *key, yyjson_mut_val *value)
{
    bool ok = user_flags_check(value, false);

    (void)key;
    for (enum component_id id = 0; ok && id < COMPONENT_COUNT; id++) {
        yyjson_mut_val *flags = kube_json_get(value, components[id].name);
        const char *refusal = flags != NULL ? settings_refusal(id, flags) : NULL;

        ok = refusal == NULL || fail("%s", refusal);
    }
    return ok;
}

static const struct setting_member registries_keys[] = {
    {"mirrors.HOST.endpoint",
     {"list of URLs", "none", "",
      "Mirrors that are tried in order, before the registry HOST itself. The HOST * stands for all "
      "registries without an entry.",
      NULL}},
    {"configs.HOST.auth",
     {"map", "none", "",
      "Credentials for a registry or a mirror: username and password, or auth with "
      "USERNAME:PASSWORD in base64, or identity_token.",
      NULL}},
    {"configs.HOST.tls",
     {"map", "none", "",
      "More CAs to trust in ca_file, and a client certificate in cert_file and key_file; ca, cert "
      "and key take their PEM text instead. With insecure_skip_verify, any server certificate is "
      "accepted.",
      NULL}},
    {0},
};

static const struct setting_member store_keys[] = {
    {"endpoints",
     {"list of URLs", "none", "--store-endpoints",
      "The members of the store, all with https or all with http.", NULL}},
    {"caFile",
     {"path", "the system's CAs", "--store-ca", "The CA of the store's certificates.", NULL}},
    {"certFile", {"path", "none", "--store-cert", "A client certificate for the store.", NULL}},
    {"keyFile", {"path", "none", "--store-key", "The key of that certificate.", NULL}},
    {0},
};

static const struct setting_member backup_keys[] = {
    {"interval",
     {"duration", "12h", "", "The time between scheduled backups, at least 1m; 0 turns them off.",
      NULL}},
    {"keep", {"number", "5", "", "How many scheduled backups are kept.", NULL}},
    {"to",
     {"path or s3://BUCKET/FOLDER", "none", "",
      "A folder or bucket that also gets the scheduled backups.", NULL}},
    {"endpoint",
     {"URL", "none", "--s3-endpoint",
      "The store that has the bucket. Its credentials belong in /etc/keelson/s3-credentials.",
      NULL}},
    {"region", {"string", "us-east-1", "--s3-region", "The region of the bucket.", NULL}},
    {"caFile",
     {"path", "the system's CAs", "--s3-ca", "The CA of that store's certificate.", NULL}},
    {"encryptTo",
     {"list of strings", "none", "--encrypt-to",
      "Up to 20 public keys in the format of age, for which the backups in backup.to are "
      "encrypted.",
      NULL}},
    {"volumes",
     {"true or false", "false", "--volumes",
      "Whether the backups in backup.to include each machine's local volumes.", NULL}},
    {0},
};

static const struct setting_member local_keys[] = {
    {"nodes", {"1, 3 or 5", "1", "--nodes", "The number of store nodes.", NULL}},
    {"machines",
     {"number", "1, or 0 if this machine cannot run containers", "--machines",
      "The number of nodes that run containers, including the control plane node.", NULL}},
    {"hollow",
     {"number", "3 if no node runs containers, or else 0", "--hollow",
      "The number of nodes that simulate pods.", NULL}},
    {"port",
     {"number", "6443, or another one if it is in use", "--port", "The port of the API server.",
      NULL}},
    {"storePort",
     {"number", "2379, or another one if it is in use", "--store-port",
      "The first port of the store.", NULL}},
    {"ports",
     {"list of [ADDRESS:]HOSTPORT:NODEPORT", "none", "--ports",
      "TCP ports of this machine that are forwarded to the control plane node.", NULL}},
    {"bindAddress",
     {"address", "none", "--bind-address",
      "An address on which the API server listens besides 127.0.0.1; 0.0.0.0 means all.", NULL}},
    {"emulatedVersion",
     {"string", "1.36", "--emulated-version",
      "The release of Kubernetes to behave like, from 1.32 to 1.37.", NULL}},
    {0},
};

static const struct setting settings[] = {
    {"name",
     SCOPE_MACHINE,
     SETTING_FOR_LOCAL | SETTING_ONCE,
     check_name,
     {"string", "the host name; minikube in a local cluster", "--name",
      "The name of this machine's node, a DNS name of at most 63 characters.", NULL}},
    {"dataDir",
     SCOPE_MACHINE,
     SETTING_ONCE,
     data_dir_check_setting,
     {"path", "/var/lib/keelson", "--data-dir",
      "Where this machine keeps the store, images and volumes.", NULL}},
    {"address",
     SCOPE_MACHINE,
     0,
     families_check_addresses,
     {"address, or one of each IP family with a comma between them",
      "the source address of the default route; for join, of the route to the server", "--address",
      "The address at which other machines reach this one.", NULL}},
    {"behindNAT",
     SCOPE_MACHINE,
     0,
     nat_check_setting,
     {"auto, true or false", "auto", "--behind-nat",
      "Whether this worker is reached through a tunnel that it opens to the servers; only keelson "
      "join applies it.",
      NULL}},
    {"runtimeEndpoint",
     SCOPE_MACHINE,
     SETTING_ONCE,
     runtime_check_endpoint,
     {"path of a socket", "the included containerd", "--runtime-endpoint",
      "This machine's own container runtime, which Keelson then uses and does not configure.",
      NULL}},
    {"runtimeHandlers",
     SCOPE_MACHINE,
     0,
     runtime_check_handlers,
     {"map of names to paths", "none", "",
      "Further handlers of the included containerd, each a program with runc's command line or a "
      "shim, and each with a RuntimeClass of its name.",
      NULL}},
    {"defaultRuntime",
     SCOPE_MACHINE,
     0,
     runtime_check_default,
     {"string", "runc", "", "The handler for pods without a RuntimeClass.", NULL}},
    {"shim",
     SCOPE_MACHINE,
     SETTING_FOR_LOCAL,
     shim_check_setting,
     {"containerd or keelson", "keelson, where it can be used", "",
      "The shim that the included containerd uses for new pods; Keelson's takes less memory.",
      NULL}},
    {"podCIDR",
     SCOPE_FIXED,
     SETTING_FOR_LOCAL,
     families_check_pods,
     {"range, or one of each IP family with a comma between them",
      "10.244.0.0/16, or fd00:10:244::/56 on a machine with only IPv6", "--pod-cidr",
      "The addresses of pods; a local cluster has only IPv4.", NULL}},
    {"serviceCIDR",
     SCOPE_FIXED,
     SETTING_FOR_LOCAL,
     families_check_services,
     {"range, or one of each IP family with a comma between them",
      "10.96.0.0/16 and fd00:10:96::/112, for the families of podCIDR", "--service-cidr",
      "The addresses of services, with the families of podCIDR in the same order.", NULL}},
    {"clusterDomain",
     SCOPE_FIXED,
     SETTING_FOR_LOCAL,
     check_name,
     {"string", "cluster.local", "--cluster-domain", "The DNS domain of services.", NULL}},
    {"podNetwork",
     SCOPE_CLUSTER,
     0,
     check_network,
     {"vxlan, wireguard, routes, auto or none", "vxlan", "--pod-network",
      "How pods reach the pods of other machines; with none, you install a network plugin. After a "
      "change to or from none, reboot each machine.",
      NULL}},
    {"mtu",
     SCOPE_CLUSTER,
     0,
     network_check_mtu,
     {"number", "0, which sets no limit", "--mtu",
      "The largest packet in bytes that passes between the machines, if that is less than their "
      "interfaces say.",
      NULL}},
    {"openFirewall",
     SCOPE_MACHINE,
     0,
     firewall_check_setting,
     {"true or false", "false", "--open-firewall",
      "Whether the rules that the cluster needs are added to this machine's ufw or firewalld, and "
      "kept current.",
      NULL}},
    {"httpProxy",
     SCOPE_MACHINE,
     0,
     http_proxy_check_url,
     {"URL", "$HTTP_PROXY", "--http-proxy",
      "This machine's proxy for registries without TLS; an empty value removes it.", NULL}},
    {"httpsProxy",
     SCOPE_MACHINE,
     0,
     http_proxy_check_url,
     {"URL", "$HTTPS_PROXY", "--https-proxy",
      "This machine's proxy for other registries; an empty value removes it.", NULL}},
    {"noProxy",
     SCOPE_MACHINE,
     0,
     http_proxy_check_list,
     {"list, or a string with commas", "$NO_PROXY", "--no-proxy",
      "Registries that this machine reaches directly; the cluster's ranges and domain are added.",
      NULL}},
    {"virtualAddress",
     SCOPE_CLUSTER,
     0,
     families_check_virtual_address,
     {"address", "none", "--virtual-address",
      "An unused address in the servers' subnet, which one healthy server holds; an empty value "
      "removes it.",
      NULL}},
    {"tlsSANs",
     SCOPE_CLUSTER,
     SETTING_FOR_LOCAL,
     check_names,
     {"list of strings", "none", "--tls-san",
      "Up to 100 more names and addresses for the certificates of the API servers; the list "
      "replaces the earlier one.",
      NULL}},
    {"registries",
     SCOPE_CLUSTER,
     SETTING_FOR_LOCAL,
     check_registries,
     {"map", "none", "", "Mirrors, credentials and certificates for image registries.",
      registries_keys}},
    {"components",
     SCOPE_CLUSTER,
     SETTING_FOR_LOCAL,
     check_components,
     {"map of components to maps of flags", "none", "--extra-config",
      "Flags for apiserver, controller-manager, scheduler, kubelet, kube-proxy, store and, on "
      "installed machines, containerd; the map replaces all earlier flags. A list as the value "
      "repeats a flag. With keelson join, the flags are for that machine only.",
      NULL}},
    {"store",
     SCOPE_STORE,
     0,
     external_store_check_setting,
     {"map", "the servers run their own store", "",
      "An external etcd or kvstored for the cluster's objects.", store_keys}},
    {"addons",
     SCOPE_MERGED,
     SETTING_FOR_LOCAL,
     check_addons,
     {"map of names to true or false",
      "in an installed cluster, all are on except gateway, helm and monitoring", "--disable",
      "Turns add-ons on or off: dns, storage, ingress, gateway, helm, monitoring, load-balancer, "
      "kube-proxy, network-policy and metrics.",
      NULL}},
    {"backup",
     SCOPE_MERGED,
     0,
     backup_settings_check,
     {"map", "a backup every 12 hours, in /var/lib/keelson/backups", "",
      "The schedule, place and encryption of backups.", backup_keys}},
};

const struct setting_help settings_local_help = {"map", "none", "",
                                                 "Settings that only keelson start, run and serve "
                                                 "take; each stands for a flag of these commands.",
                                                 local_keys};

const struct setting *settings_at(size_t i)
{
    return i < ARRAY_LEN(settings) ? &settings[i] : NULL;
}

const struct setting *settings_find(const char *key)
{
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        if (text_is(settings[i].key, key)) {
            return &settings[i];
        }
    }
    return NULL;
}

bool settings_check_one(const char *key, yyjson_mut_val *value)
{
    struct nearest nearest = {.word = key};

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        if (text_is(settings[i].key, key)) {
            return settings[i].check(key, value);
        }
        nearest_try(&nearest, settings[i].key);
    }
    nearest_try(&nearest, SETTINGS_LOCAL);
    if (nearest_close(&nearest) != NULL) {
        return fail("unknown setting %s; did you mean %s?", text_quoted(key),
                    nearest_close(&nearest));
    }
    return fail("unknown setting %s; see keelson help settings", text_quoted(key));
}

/* --- reading ---------------------------------------------------------------------------------- */

static yyjson_mut_val *settings_parse(const char *path, struct kvs_view stream)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *found = NULL;
    const struct kvs_view whole = stream;
    struct kvs_view document;

    while (kube_yaml_next(&stream, &document)) {
        struct kvs_error error = {0};
        yyjson_mut_val *value = NULL;
        BUF(duplicates);
        const char *twice;
        int err;

        err = kube_yaml_read_into(json_doc(), document, &limits, &value, &duplicates, &error);
        twice = text_of(view_trim_space(text_take(&duplicates)));
        if (err != 0 || *twice != '\0') {
            (void)fail("%s: %s%s", path, err != 0 ? error.msg : twice,
                       err != 0 ? spelling_hint(whole, 1) : "");
            return NULL;
        }
        if (kube_json_is_set(value) && (found != NULL || !yyjson_mut_is_obj(value))) {
            (void)fail("%s must contain one YAML mapping", path);
            return NULL;
        }
        if (kube_json_is_set(value)) {
            spelling_normalize(value, document);
            found = value;
        }
    }
    return found != NULL ? found : jsonf("{}");
}

static yyjson_mut_val *read_file(const char *given)
{
    const char *path = given != NULL ? given : HOST_CONFIG;
    struct kvs_error error = {0};
    BUF(text);

    if (given == NULL && !files_exists(path)) {
        return jsonf("{}");
    }
    if (text_file_read(path, FILE_BYTES_MAX, &text, &error) != 0) {
        (void)fail("%s", error.msg);
        return NULL;
    }
    if (given == NULL) {
        (void)printf("Reading %s.\n", path);
    }
    return settings_parse(path, text_take(&text));
}

yyjson_mut_val *settings_read_file(const char *path)
{
    yyjson_mut_val *given = read_file(path);

    /* A key without a value is what remains when its entries are commented out. */
    for (size_t i = 0; given != NULL && i < ARRAY_LEN(settings); i++) {
        if (yyjson_mut_is_null(kube_json_get(given, settings[i].key))) {
            json_set(given, settings[i].key, NULL);
        }
    }
    return given;
}

/* "NAME" adds a name, and "NAME-" removes it. */
static bool settings_change_names(yyjson_mut_val *given, struct kvs_view change)
{
    bool removes = view_ends_with(change, "-");
    const char *name = text_of(view_make(change.data, change.len - (removes ? 1 : 0)));
    yyjson_mut_val *old = kube_json_get(given, "tlsSANs");
    yyjson_mut_val *names = jsonf("[]");

    if (old != NULL && !check_names("tlsSANs", old)) {
        return false;
    }
    JSON_EACH(item, old) {
        if (!removes || !yyjson_mut_equals_str(item, name)) {
            json_push(names, json_str(item, ""));
        }
    }
    if (!removes && !json_has(names, name)) {
        json_push(names, name);
    }
    json_set(given, "tlsSANs", names);
    return true;
}

bool settings_add_flags(yyjson_mut_val *given,
                        const struct settings_flags *f,
                        yyjson_mut_val *so_far)
{
    const char *const texts[][2] = {{"name", f->name},
                                    {"dataDir", f->data_dir},
                                    {"address", f->address},
                                    {"behindNAT", f->behind_nat},
                                    {"runtimeEndpoint", f->runtime_endpoint},
                                    {"virtualAddress", f->virtual_address},
                                    {"podCIDR", f->pod_cidr},
                                    {"serviceCIDR", f->service_cidr},
                                    {"mtu", f->mtu},
                                    {"openFirewall", f->open_firewall},
                                    {"httpProxy", f->http_proxy},
                                    {"httpsProxy", f->https_proxy},
                                    {"noProxy", f->no_proxy},
                                    {"clusterDomain", f->cluster_domain},
                                    {"podNetwork", f->pod_network}};
    const char *const files[][2] = {
        {"caFile", f->store_ca}, {"certFile", f->store_cert}, {"keyFile", f->store_key}};
    struct kvs_view item;

    if (f->store_endpoints != NULL) {
        json_set(json_object(given, "store"), "endpoints", address_split(f->store_endpoints));
    }
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        if (files[i][1] != NULL) {
            json_set_str(json_object(given, "store"), files[i][0], files_resolve(files[i][1]));
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (texts[i][1] != NULL) {
            json_set_str(given, texts[i][0], texts[i][1]);
        }
    }
    if (f->tls_sans.n > 0 && kube_json_get(given, "tlsSANs") == NULL) {
        json_set(given, "tlsSANs", kube_json_get(so_far, "tlsSANs"));
    }
    for (size_t i = 0; i < f->tls_sans.n; i++) {
        for (const char *at = f->tls_sans.items[i]; view_next_item(&at, &item);) {
            if (!settings_change_names(given, item)) {
                return false;
            }
        }
    }
    for (size_t i = 0; i < f->disable.n; i++) {
        for (const char *at = f->disable.items[i]; view_next_item(&at, &item);) {
            json_set(json_object(given, "addons"), text_of(item), jsonf("false"));
        }
    }
    if (f->extra_config.n > 0 && kube_json_get(given, "components") == NULL) {
        json_set(given, "components", kube_json_get(so_far, "components"));
    }
    return f->extra_config.n == 0 ||
           user_flags_change(json_object(given, "components"), &f->extra_config);
}

static void inherit(yyjson_mut_val *given, yyjson_mut_val *inherited)
{
    JSON_EACH_KEY(key, inherited) {
        yyjson_mut_val *own = kube_json_get(given, json_str(key, ""));

        if (own == NULL) {
            json_set(given, json_str(key, ""), yyjson_mut_obj_iter_get_val(key));
        } else if (yyjson_mut_is_obj(own)) {
            inherit(own, yyjson_mut_obj_iter_get_val(key));
        }
    }
}

/* The machine's file is read each time, and then takes back what flags have changed in its
 * settings. */
static void warn_of_passing_flags(yyjson_mut_val *file, yyjson_mut_val *given)
{
    for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
        yyjson_mut_val *next = kube_json_get(file, s->key);

        if (yyjson_mut_is_obj(next) && s->scope == SCOPE_MERGED) {
            inherit(next, kube_json_get(given, s->key));
        }
        if (next != NULL && !kube_json_equal(next, kube_json_get(given, s->key))) {
            (void)fail("warning: " HOST_CONFIG
                       " also sets %s, so the next keelson init or join will "
                       "undo this change; to keep it, make it in that file",
                       s->key);
        }
    }
}

const struct given *settings_gather(const struct settings_flags *flags, yyjson_mut_val *so_far)
{
    yyjson_mut_val *given = settings_read_file(flags->config);
    yyjson_mut_val *file = kube_json_copy(json_doc(), given);
    bool ok = given != NULL;

    if (kube_json_get(given, SETTINGS_LOCAL) != NULL) {
        (void)fail("warning: the setting " SETTINGS_LOCAL " is only for keelson start and run");
        json_set(given, SETTINGS_LOCAL, NULL);
    }
    inherit(given, ok ? flags->inherited : NULL);
    if (!ok || !settings_add_flags(given, flags, so_far)) {
        return NULL;
    }
    if (flags->config == NULL && flags->inherited == NULL) {
        warn_of_passing_flags(file, given);
    }
    JSON_EACH_KEY(key, given) {
        ok = settings_check_one(yyjson_mut_get_str(key), yyjson_mut_obj_iter_get_val(key)) && ok;
    }
    return ok ? given_from_json(given) : NULL;
}

/* --- the cluster and the machine -------------------------------------------------------------- */

struct cluster_state settings_defaults(void)
{
    struct cluster_state cluster = host_blank().cluster;

    cluster.id = text_hex(keys_random(16));
    cluster.domain = PLAN_DOMAIN;
    cluster.pod_network = "vxlan";
    cluster.backup.interval = jsonf("\"12h\"");
    cluster.backup.keep = 5;
    return cluster;
}

static bool
merge_one(yyjson_mut_val *json, const struct setting *s, yyjson_mut_val *value, bool is_new)
{
    if (s->scope == SCOPE_FIXED && !is_new &&
        !kube_json_equal(value, kube_json_get(json, s->key))) {
        return fail("%s is %s, and cannot be changed in an existing cluster", s->key,
                    json_str(json, s->key));
    }
    if (s->scope == SCOPE_MERGED) {
        json_merge(json_object(json, s->key), value);
    } else if (s->scope == SCOPE_FIXED || s->scope == SCOPE_CLUSTER) {
        json_set(json, s->key, value);
    }
    return true;
}

bool settings_merge(struct cluster_state *cluster, const struct given *given, bool is_new)
{
    yyjson_mut_val *json = cluster_to_json(cluster);
    yyjson_mut_val *stored = cluster->stored;

    if (!network_check_merge(cluster, given)) {
        return false;
    }
    for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
        yyjson_mut_val *value = kube_json_get(given->all, s->key);

        if (value != NULL && !merge_one(json, s, value, is_new)) {
            return false;
        }
    }
    (void)cluster_from_json(cluster, json); /* the checks have seen to the types */
    cluster->stored = stored;               /* so that an empty value is no change */
    return external_store_merge(cluster, given, is_new) && backup_settings_are_complete(cluster) &&
           families_check_cluster(cluster);
}

/* NULL for a setting of the machine. */
static yyjson_mut_val *value_in(const struct cluster_state *cluster, const struct setting *s)
{
    if (s->scope == SCOPE_STORE) {
        return jsonf("%s", text_quoted(cluster->external_store));
    }
    return s->scope == SCOPE_MACHINE ? NULL : cluster_setting(cluster, s->key);
}

static bool
differs(const struct cluster_state *a, const struct cluster_state *b, const struct setting *s)
{
    return s->scope != SCOPE_MACHINE && !kube_json_equal(value_in(a, s), value_in(b, s));
}

bool settings_match(const struct cluster_state *cluster, const struct given *given)
{
    struct cluster_state merged = cluster_copy(cluster);
    bool ok = true;

    if (!settings_merge(&merged, given, true)) {
        return false;
    }
    for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
        if (!text_is(s->key, "components") && differs(cluster, &merged, s)) {
            ok = fail("%s differs from the cluster's setting; remove it from this machine's "
                      "configuration file, or change it with keelson init on a server",
                      s->key);
        }
    }
    return ok;
}

static void print_change(const struct cluster_state *before,
                         const struct cluster_state *after,
                         const struct setting *s,
                         const char *verb)
{
    yyjson_mut_val *old = kube_json_get(cluster_to_json(before), s->key);
    yyjson_mut_val *value = value_in(after, s);

    /* The former contain passwords, and a certificate would fill the screen. */
    if (text_is(s->key, "registries") || *json_str(old, "ca") != '\0' ||
        *json_str(value, "ca") != '\0') {
        (void)printf("%s %s.\n", verb, s->key);
    } else {
        old = s->scope == SCOPE_STORE ? value_in(before, s) : old;
        (void)printf("%s %s from %s to %s.\n", verb, s->key, old == NULL ? "none" : json_text(old),
                     json_text(value));
    }
}

bool settings_print_changes(const struct cluster_state *before,
                            const struct cluster_state *after,
                            bool is_dry_run)
{
    bool has_changed = false;

    for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
        if (differs(before, after, s)) {
            print_change(before, after, s, is_dry_run ? "Would change" : "Changed");
            has_changed = true;
        }
    }
    JSON_EACH_KEY(path, after->files) {
        if (!kube_json_equal(yyjson_mut_obj_iter_get_val(path),
                             kube_json_get(before->files, json_str(path, "")))) {
            (void)printf("%s %s.\n", is_dry_run ? "Would distribute" : "Distributed",
                         json_str(path, ""));
            has_changed = true;
        }
    }
    return has_changed;
}

static const char *settings_host_name(void)
{
    char name[256] = "";

    (void)gethostname(name, sizeof name - 1);
    for (char *c = name; *c != '\0'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return textf("%s", name);
}

static bool place_name(struct host *h, const char *name)
{
    if (*h->name == '\0') {
        h->name = *name != '\0' ? name : settings_host_name();
        return check_name("host name (set another with --name)",
                          yyjson_mut_strcpy(json_doc(), h->name));
    }
    return *name == '\0' || text_is(name, h->name) ||
           fail("this machine is the node %s, not %s; correct --name or the configuration file",
                h->name, name);
}

static bool place_address(struct host *h, const char *address, const char *peer)
{
    yyjson_mut_val *spelled;

    if (*address != '\0') {
        h->has_fixed_address = true;
    } else if (*h->address != '\0') {
        return true;
    } else if ((address = address_towards(peer)) == NULL &&
               (address = network_only_address()) == NULL) {
        return false;
    }
    if (address_interface(address) == NULL) {
        return fail("no interface of this machine has the address %s; correct --address or the "
                    "configuration file",
                    address);
    }
    spelled = yyjson_mut_strcpy(json_doc(), address);
    if (!families_check_addresses("address", spelled)) {
        return false;
    }
    h->address = json_str(spelled, "");
    h->interface = address_interface(address);
    return true;
}

bool settings_place(struct host *h, const struct given *given, const char *peer)
{
    if (given->opens_firewall != NULL) {
        h->opens_firewall = yyjson_mut_is_true(given->opens_firewall);
    }
    return nat_choose(h, given) && http_proxy_place(h, given) && data_dir_choose(h, given) &&
           runtime_place(h, given) && shim_place(h, given) && place_name(h, given->name) &&
           place_address(h, families_given_address(h, given), peer);
}
