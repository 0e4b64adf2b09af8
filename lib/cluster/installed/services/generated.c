#include "cluster/installed/services/generated.h"

#include <errno.h>
#include <sys/stat.h>

#include "cluster/installed/identity/admin.h"
#include "cluster/installed/machine/drop_ins.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/network/cni_folders.h"
#include "cluster/installed/services/host_plan.h"
#include "cluster/installed/services/registries.h"
#include "cluster/installed/state/keys.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/resolvers.h"

static bool write_file(const char *path, const char *text)
{
    return files_write(path, view_str(textf(GENERATED_MARK "%s", text)), 0600);
}

static bool remove_unused_secrets(const struct plan_installed *s)
{
    return (s->proxy_variables != NULL || files_remove(HOST_PROXY_ENV)) &&
           (text_is(s->pod_network, "wireguard") || files_remove(HOST_GENERATED "/wireguard"));
}

static bool write_planned(const struct host *h)
{
    struct plan_settings settings = host_plan_settings(h);
    const struct keys *keys = h->is_server ? keys_load() : &(struct keys){0};
    BUF(tables);
    bool ok;

    if (keys == NULL) {
        return false;
    }
    ok = registries_write(h->cluster.registries, HOST_REGISTRIES, &tables);
    settings.installed.registry_tables = text_take(&tables).data;
    settings.installed.handlers = runtime_handlers(h);
    settings.installed.inherited = keys->inherited;
    settings.encryption_keys = keys->encryption;
    JSON_EACH_KEY(path, plan_make(&settings).files) {
        const char *text = json_str(yyjson_mut_obj_iter_get_val(path), "");

        if (yyjson_mut_equals_str(path, HOST_RUNTIME_CONF)) {
            text = drop_ins_merge(text);
        }
        if (!write_file(json_str(path, ""), text)) {
            return false;
        }
    }
    return remove_unused_secrets(&settings.installed) && ok;
}

static bool write_server(const struct host *h)
{
    return admin_write(h) && files_make_dir(HOST_MANIFESTS, 0700) &&
           files_make_dir(HOST_LOGS, 0700) &&
           (!host_runs_store(h) || files_make_dir(HOST_STORE, 0700)) &&
           files_make_dir(HOST_HISTORY, 0700) && files_make_dir(HOST_DOWNLOADS, 0755);
}

/* A link, so that it follows the machine's file. Pods cannot reach name servers on loopback. */
static bool link_resolvers(const struct host *h)
{
    static const char upstream[] = "/run/systemd/resolve/resolv.conf";
    struct resolvers resolvers;

    resolvers_find(&resolvers);
    if (!resolvers.are_reachable) { /* the cluster's DNS does not start without any name server */
        return write_file(HOST_GENERATED "/resolv.conf",
                          textf("%snameserver %s\n", resolvers.text, h->address));
    }
    if (!resolvers.has_loopback && files_exists("/etc/resolv.conf")) {
        return files_link("/etc/resolv.conf", HOST_GENERATED "/resolv.conf");
    }
    if (files_exists(upstream)) {
        return files_link(upstream, HOST_GENERATED "/resolv.conf");
    }
    return write_file(HOST_GENERATED "/resolv.conf", resolvers.text);
}

/* A pod in a user namespace must reach its root directory, which is in there. */
static bool open_run_folder(void)
{
    return files_make_dir(HOST_RUN, 0711) &&
           (chmod(HOST_RUN, 0711) == 0 || fail("cannot change " HOST_RUN ": %s", strerror(errno)));
}

bool generated_write(const struct host *h)
{
    return open_run_folder() && cni_folders_write(h) && write_planned(h) &&
           (!h->is_server || write_server(h)) && link_resolvers(h) &&
           files_make_dir(HOST_IMAGES, 0700);
}
