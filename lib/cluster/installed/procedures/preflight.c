#include "cluster/installed/procedures/preflight.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <linux/magic.h>

#include "cluster/installed/identity/admin.h"
#include "cluster/installed/machine/address.h"
#include "cluster/installed/machine/data_dir.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/network/families.h"
#include "cluster/installed/network/firewall.h"
#include "cluster/installed/network/network.h"
#include "cluster/installed/network/vip_link.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/installed/services/generated.h"
#include "cluster/installed/services/units.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

enum { FREE_MB_MIN = 500 };

static bool has_word(const char *file, const char *word)
{
    const char *text = textf("\n%s\n", text_of(files_read(file)));

    for (const char *at = text; (at = strstr(at + 1, word)) != NULL;) {
        if (strchr(" \t\n", at[-1]) != NULL && strchr(" \t\n", at[strlen(word)]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool check_kernel(void)
{
    static const char *const controllers[] = {"cpu", "memory", "pids"};
    bool ok = units_check();

    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        if (!has_word("/sys/fs/cgroup/cgroup.controllers", controllers[i]) &&
            !files_exists(textf("/sys/fs/cgroup/%s/tasks", controllers[i]))) {
            ok = fail("the cgroup controller %s is not available; add cgroup_enable=%s to the "
                      "kernel's command line and reboot",
                      controllers[i], controllers[i]);
        }
    }
    if (!has_word("/proc/filesystems", "overlay") &&
        !run_quietly(ARGS("modprobe", "overlay"), NULL)) {
        ok = fail("the kernel has no overlay file system; install its module \"overlay\"");
    }
    if (!firewall_has_nftables()) {
        ok = fail("the kernel has no nftables; install its module \"nf_tables\"");
    }
    if (!files_exists("/proc/sys/net/bridge") &&
        !run_quietly(ARGS("modprobe", "br_netfilter"), NULL)) {
        ok = fail("the kernel cannot filter traffic between the pods of a node; install its module "
                  "\"br_netfilter\"");
    }
    return ok;
}

static bool check_disk(const char *dir)
{
    struct statfs info;
    unsigned long long free_mb;

    while (!files_exists(dir)) {
        dir = files_parent(dir);
    }
    if (statfs(dir, &info) != 0) {
        return fail("cannot read %s: %s", dir, strerror(errno));
    }
    if (info.f_type == OVERLAYFS_SUPER_MAGIC || (info.f_flags & (ST_NOEXEC | ST_RDONLY)) != 0) {
        return fail("%s is read-only, mounted with noexec or on an overlay; mount another file "
                    "system at " HOST_DATA ", or name one with --data-dir",
                    dir);
    }
    free_mb = (unsigned long long)info.f_bavail * (unsigned long long)info.f_bsize >> 20;
    return free_mb >= FREE_MB_MIN ||
           fail("%s has %llu MB free; make room for at least %d MB", dir, free_mb, FREE_MB_MIN);
}

/* A kernel without that family has no listener in it. */
static bool is_in_use(const char *address, const char *port)
{
    const union address_socket at = address_to_socket(address, (unsigned)strtoul(port, NULL, 10));
    int fd = socket(at.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int reuses = 1;
    bool is_used = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof reuses) == 0 &&
                   bind(fd, &at.any, sizeof at) != 0 && errno == EADDRINUSE;

    (void)close(fd);
    return is_used;
}

static bool check_port(const char *port, const char *user)
{
    bool is_free = !is_in_use("0.0.0.0", port) && !is_in_use("::", port);

    return is_free || fail("port %s is in use, and the %s needs it; stop the program that ss -ltnp "
                           "'sport = %s' shows",
                           port, user, port);
}

static bool check_ports(const struct host *h)
{
    static const struct {
        const char *port;
        enum component_id user;
    } ports[] = {{HOST_STORE_PORT, COMPONENT_STORE},   {HOST_PEER_PORT, COMPONENT_STORE},
                 {HOST_API_PORT, COMPONENT_APISERVER}, {HOST_BALANCER_PORT, COMPONENT_AGENT},
                 {"10248", COMPONENT_KUBELET},         {"10249", COMPONENT_PROXY},
                 {"10250", COMPONENT_KUBELET},         {"10256", COMPONENT_PROXY},
                 {"10257", COMPONENT_CONTROLLERS},     {"10259", COMPONENT_SCHEDULER}};
    bool ok = true;

    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        /* A joining server starts its store last. */
        if (ports[i].user == COMPONENT_STORE ? h->is_server && cluster_has_own_store(&h->cluster)
                                             : component_runs_on(ports[i].user, h)) {
            ok = check_port(ports[i].port, components[ports[i].user].description) && ok;
        }
    }
    return ok;
}

static long prefix_length(const char *range)
{
    return strtol(range + strcspn(range, "/") + 1, NULL, 10);
}

/* A route that is much wider than the range, as a VPN's, loses against the cluster's own. */
static const char *find_clash(const struct host *h, const char *range)
{
    if (address_ranges_overlap(range, families_address(h, range))) {
        return textf("the address %s", families_address(h, range));
    }
    for (const struct address_route *r = address_routes(address_is_six(range)); r != NULL;
         r = r->next) {
        long widest_link = address_is_six(range) ? 16 : 2;

        if (prefix_length(r->to) >= (r->is_on_link ? widest_link : prefix_length(range)) &&
            address_ranges_overlap(range, r->to)) {
            return textf("the route to %s on %s", r->to, r->interface);
        }
    }
    return NULL;
}

static bool check_range(const struct host *h, const char *ranges, const char *flag)
{
    JSON_EACH(range, address_split(ranges)) {
        const char *clash = find_clash(h, json_str(range, ""));

        if (clash != NULL) {
            return fail("the cluster's range %s overlaps %s; remove that, or create the cluster "
                        "with another %s",
                        json_str(range, ""), clash, flag);
        }
    }
    return true;
}

static bool check_files(const struct host *h)
{
    bool ok = true;

    for (size_t i = 0; teardown_own_paths[i] != NULL; i++) {
        const char *path = teardown_own_paths[i];

        if (yyjson_mut_arr_size(files_list(path)) > 0) {
            ok = fail("%s is not empty, but this machine is not a member; move it away", path);
        }
    }
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (!system_file_is_ours(system_unit_path(id))) {
            ok = fail("%s was not written by keelson; move it away", system_unit_path(id));
        }
    }
    if (!system_file_is_ours(UNITS_TARGET)) {
        ok = fail(UNITS_TARGET " was not written by keelson; move it away");
    }
    if (h->is_server && !admin_is_ours()) {
        ok = fail(HOST_ADMIN " was not written by keelson; move it away");
    }
    return ok;
}

bool preflight_check_virtual_address(const struct host *h)
{
    const char *virtual = h->cluster.virtual_address;
    const char *own = families_address(h, virtual);
    int err;

    JSON_EACH_KEY(name, h->cluster.servers) {
        if (yyjson_mut_equals_str(yyjson_mut_obj_iter_get_val(name), virtual)) {
            return fail("the virtual address %s belongs to %s; choose an unused one", virtual,
                        yyjson_mut_get_str(name));
        }
    }
    if (*virtual == '\0') {
        return true;
    }
    if (!address_is_neighbor(own, virtual)) {
        return fail("the virtual address %s is not in the subnet of %s, or is its network or "
                    "broadcast address",
                    virtual, own);
    }
    err = vip_link_probe(address_interface(own), virtual);
    if (err == EADDRINUSE) {
        return fail("another machine has the virtual address %s; choose an unused one", virtual);
    }
    return err == 0 || fail("cannot ask the network for the virtual address: %s", strerror(err));
}

static bool check_vacancy(const struct host *h)
{
    bool ok = check_ports(h);

    ok = check_range(h, h->cluster.pod_cidr, "--pod-cidr") && ok;
    ok = check_range(h, h->cluster.service_cidr, "--service-cidr") && ok;
    if (yyjson_mut_arr_size(files_list(HOST_KUBELET "/pods")) > 0) {
        ok = fail(HOST_KUBELET
                  "/pods has the pods of another kubelet; remove that installation "
                  "first, for example with kubeadm reset, or take it over with keelson migrate");
    }
    return ok;
}

bool preflight_check(const struct host *h)
{
    bool ok = programs_check(programs_own());

    ok = check_kernel() && ok;
    ok = network_check_kernel(h) && ok;
    ok = check_disk(data_dir_of(h)) && ok;
    ok = (!h->is_server || (disks_check_access(data_dir_of(h)) && disks_check_access(HOST_STORE) &&
                            disks_check_path(HOST_LOGS))) &&
         ok;
    ok = families_check_machine(h) && ok;
    ok = (text_is(h->pending, "migrate") || check_vacancy(h)) && ok;
    return check_files(h) && ok;
}
