#include "cluster/installed/network/cni_folders.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/machine/runtime.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define PRIVATE_FILE HOST_CNI "/net.d" HOST_CNI_FILE
#define USUAL_FILE   USUAL_CNI_CONF HOST_CNI_FILE
#define IS_SHARED    HOST_CNI "/shared"  /* exists while our network is in the usual folders */
#define CREATED      HOST_CNI "/created" /* lists those that were not there before */
#define WRAPPER      "\n# Written by Keelson. You may replace this file.\n"

enum { WRAPPER_BYTES_MAX = 4096, NETWORK_BYTES_MAX = 1 << 20 };

static const char *const folders[] = {"/opt", "/opt/cni", USUAL_CNI_BIN, "/etc/cni",
                                      USUAL_CNI_CONF};

static bool has_own_network(const struct host *h)
{
    return !text_is(h->cluster.pod_network, "none");
}

bool cni_folders_are_private(const struct host *h)
{
    return has_own_network(h) && !files_exists(IS_SHARED);
}

/* kube-proxy could leave a link to a key there, or a pipe. */
static struct kvs_view read_network(const char *path)
{
    int fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct kvs_view text = {0};
    struct stat info;

    if (fd < 0) {
        return text;
    }
    if (fstat(fd, &info) == 0 && S_ISREG(info.st_mode) && info.st_size <= NETWORK_BYTES_MAX) {
        text = files_read(textf("/proc/self/fd/%d", fd));
    }
    (void)close(fd);
    return text;
}

/* A folder that cannot be made is no error. */
static bool make_folders(void)
{
    yyjson_mut_val *created = json_parse(files_read(CREATED));

    created = created != NULL ? created : jsonf("[]");
    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        if (mkdir(folders[i], 0755) == 0 && !json_has(created, folders[i])) {
            (void)chmod(folders[i], 0755);
            json_push(created, folders[i]);
        }
    }
    return files_write(CREATED, view_str(json_text(created)), 0600);
}

/* Scripts rather than links: copying another plugin over a link would overwrite its target. The
 * plugin itself is their interpreter, so they need no shell. */
static bool offer_plugins(const char *source)
{
    JSON_EACH(name, files_list(source)) {
        const char *from = textf("%s/%s", source, json_str(name, ""));
        const char *to = textf(USUAL_CNI_BIN "/%s", json_str(name, ""));

        if (!files_exists(to) && !files_is_dir(from) && access(from, X_OK) == 0 &&
            !files_write(to, view_str(textf("#!%s" WRAPPER, from)), 0755)) {
            return false;
        }
    }
    return true;
}

/* The path of the first configuration other than `skipped`, or NULL. */
static const char *first_network(const char *folder, const char *skipped)
{
    JSON_EACH(name, files_list(folder)) {
        struct kvs_view path = view_str(textf("%s/%s", folder, json_str(name, "")));

        if (!view_equal_str(path, skipped) &&
            (view_ends_with(path, ".conf") || view_ends_with(path, ".conflist") ||
             view_ends_with(path, ".json"))) {
            return path.data;
        }
    }
    return NULL;
}

const char *cni_folders_obstacle(void)
{
    const char *other = first_network(USUAL_CNI_CONF, USUAL_FILE);

    if (other != NULL) {
        return textf("%s is another network", other);
    }
    if (access(USUAL_CNI_CONF, W_OK) != 0) {
        return USUAL_CNI_CONF " is read-only";
    }
    return access(USUAL_CNI_BIN "/keelson-cni", X_OK) != 0 ? USUAL_CNI_BIN
               " is read-only or runs no programs"
                                                           : NULL;
}

const char *cni_folders_missing_plugin(const struct host *h)
{
    bool is_private = cni_folders_are_private(h);
    const char *path = first_network(plan_cni_conf(is_private), "");
    yyjson_mut_val *config = path != NULL ? json_parse(files_read(path)) : NULL;
    yyjson_mut_val *types = jsonf("[\"loopback\"]");

    json_push(types, json_str(config, "type"));
    JSON_EACH(plugin, kube_json_get(config, "plugins")) {
        json_push(types, json_str(plugin, "type"));
    }
    JSON_EACH(type, types) {
        path = textf("%s/%s", plan_cni_bin(is_private), json_str(type, ""));
        if (*json_str(type, "") != '\0' && access(path, X_OK) != 0) {
            return path;
        }
    }
    return NULL;
}

/* The runtime restarts before kube-proxy does, and must find the network at once. */
static bool share(void)
{
    struct kvs_view config = read_network(PRIVATE_FILE);

    return (config.len > 0 ? files_write(USUAL_FILE, config, 0600) : files_remove(USUAL_FILE)) &&
           files_write(IS_SHARED, view_str("yes\n"), 0600);
}

bool cni_folders_write(const struct host *h)
{
    const char *pending = h->pending;
    const char *obstacle;

    if (!files_make_dir(HOST_CNI "/net.d", 0700) ||
        !files_link(host_program("keelson-cni"), HOST_CNI "/bin/keelson-cni") ||
        !files_link(host_program("keelson-cni"), HOST_CNI "/bin/loopback") || !make_folders()) {
        return false;
    }
    if (access(USUAL_CNI_BIN, W_OK) == 0 &&
        !(offer_plugins(HOST_CNI "/bin") && offer_plugins("/usr/lib/cni") &&
          offer_plugins("/usr/libexec/cni"))) {
        return false;
    }
    if (!cni_folders_are_private(h)) {
        return true;
    }
    obstacle = cni_folders_obstacle();
    if (obstacle == NULL) {
        return share();
    }
    /* Only our runtime reads the private folders. On a member, the doctor reports this. */
    return runtime_is_ours(h) || *pending == '\0' ||
           view_starts_with(view_str(pending), "migrate") ||
           fail("the runtime at %s cannot use Keelson's pod network: %s; correct that, and repeat "
                "this",
                runtime_socket(h), obstacle);
}

const char *cni_folders_own_file(const struct host *h)
{
    return cni_folders_are_private(h) ? PRIVATE_FILE : USUAL_FILE;
}

bool cni_folders_apply_mtu(const struct host *h)
{
    yyjson_mut_val *flags = host_flags(h);
    const char *wish = user_flags_get(flags, COMPONENT_PROXY, "pod-network-mtu");
    const char *folder = user_flags_get(flags, COMPONENT_PROXY, "cni-conf-dir");
    yyjson_mut_val *config = json_parse(
        read_network(folder != NULL ? textf("%s" HOST_CNI_FILE, folder) : cni_folders_own_file(h)));
    long long mtu =
        kube_json_get_int(yyjson_mut_arr_get_first(kube_json_get(config, "plugins")), "mtu", 0);

    return !has_own_network(h) || mtu <= 0 || (wish != NULL && *wish == '\0') ||
           run_checked(ARGS(host_program("keelson-cni"), textf("--set-mtu=%lld", mtu)));
}

static bool withdraw_network(void)
{
    return (!files_exists(IS_SHARED) || files_remove(USUAL_FILE)) && files_remove(IS_SHARED) &&
           files_remove(PRIVATE_FILE);
}

bool cni_folders_give_way(const struct host *h)
{
    return has_own_network(h) || withdraw_network();
}

bool cni_folders_remove(void)
{
    yyjson_mut_val *created = json_parse(files_read(CREATED));
    bool ok = withdraw_network();

    JSON_EACH(name, files_list(USUAL_CNI_BIN)) {
        const char *path = textf(USUAL_CNI_BIN "/%s", json_str(name, ""));
        struct stat info;

        if (lstat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_size < WRAPPER_BYTES_MAX &&
            view_ends_with(files_read(path), WRAPPER)) {
            ok = files_remove(path) && ok;
        }
    }
    for (size_t i = ARRAY_LEN(folders); i > 0; i--) {
        if (json_has(created, folders[i - 1])) {
            (void)rmdir(folders[i - 1]);
        }
    }
    return ok;
}
