#include "cluster/migrate/handover.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "cluster/installed/procedures/teardown.h"
#include "cluster/migrate/old_runtime.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/migrate/pod_stop.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

enum { TERMINATE_MS = 5000, KILL_MS = 30000 };

/* --- processes -------------------------------------------------------------------------------- */

/* The whole command line must match, since the user's pods may run etcd too. */
static bool signal_commands(yyjson_mut_val *commands, int signal)
{
    bool has_any = false;

    JSON_EACH(name, files_list("/proc")) {
        pid_t pid = (pid_t)json_decimal(name, "");
        yyjson_mut_val *words = pid > 1 ? run_command_of(json_str(name, "")) : jsonf("[]");

        JSON_EACH_KEY(key, commands) {
            if (kube_json_equal(words, yyjson_mut_obj_iter_get_val(key))) {
                has_any = kill(pid, signal) == 0 || has_any;
            }
        }
    }
    return has_any;
}

static bool end_commands(yyjson_mut_val *commands)
{
    struct deadline deadline = deadline_in(TERMINATE_MS);

    (void)signal_commands(commands, SIGTERM);
    while (signal_commands(commands, 0) && deadline_pause(&deadline)) {
    }
    deadline = deadline_in(KILL_MS);
    while (signal_commands(commands, SIGKILL)) {
        if (!deadline_pause(&deadline)) {
            return fail("the old control plane does not exit; reboot, and repeat this command");
        }
    }
    return true;
}

static const char *block_path(struct origin *origin)
{
    return textf(HOST_UNITS "/%s.d/keelson-migrated.conf", origin->unit);
}

bool handover_has_begun(struct origin *origin)
{
    return files_exists(block_path(origin));
}

/* A condition, because an upgrade of the old package may enable and start its unit again. */
bool handover_stop(struct origin *origin)
{
    const char *block =
        textf("# keelson migrate --undo removes this file.\n[Unit]\nConditionPathExists=!%s\n",
              block_path(origin));

    return files_write(block_path(origin), view_str(block), 0644) &&
           run_checked(ARGS("systemctl", "daemon-reload")) &&
           run_checked(ARGS("systemctl", "stop", origin->unit)) && end_commands(origin->commands);
}

bool handover_resume(struct origin *origin)
{
    old_runtime_stop();
    if (!files_remove(HOST_OLD_IMAGES) || !files_remove(block_path(origin))) {
        return false;
    }
    (void)rmdir(files_parent(block_path(origin)));
    /* k3s is not ready until most of its servers are back. */
    return run_checked(ARGS("systemctl", "daemon-reload")) &&
           run_checked(ARGS("systemctl", "start", "--no-block", origin->unit));
}

bool handover_stop_pods(struct origin *origin)
{
    return !teardown_has_pods() ||
           (old_runtime_start(origin) && pod_stop_all(old_runtime_socket(origin), origin->pods)) ||
           origin_may_skip(origin, "pods", "that, and signals all remaining pods at once");
}

/* --- the network of k3s ----------------------------------------------------------------------- */

static bool remove_rules(const char *program)
{
    struct kvs_error error;
    bool has_any = false;
    const char *saved;
    BUF(kept);

    if (!run_quietly(ARGS(textf("%s-save", program)), &saved)) {
        return true; /* then k3s could not use it either */
    }
    for (const char *line; text_next_line(&saved, &line);) {
        if (options_match("*[: ]KUBE-*, *[: ]CNI-*, *[: ]FLANNEL-*, *flanneld *", line)) {
            has_any = true;
        } else {
            buf_printf(&kept, "%s\n", line);
        }
    }
    return !has_any ||
           run_with_input(ARGS(textf("%s-restore", program)), text_take(&kept).data, &error) == 0 ||
           fail("cannot remove the rules of k3s: %s", error.msg);
}

static bool remove_flannel(const struct host *h)
{
    JSON_EACH(name, files_list("/sys/class/net")) {
        if (options_match("cni0, flannel[.-]*, kube-ipvs0", json_str(name, "")) &&
            !run_checked(ARGS("ip", "link", "delete", json_str(name, "")))) {
            return false;
        }
    }
    JSON_EACH(each, address_split(h->cluster.pod_cidr)) {
        const char *range = json_str(each, "");

        if (text_is(h->cluster.pod_network, "routes") &&
            !run_checked(
                ARGS("ip", address_is_six(range) ? "-6" : "-4", "route", "flush", "root", range))) {
            return false;
        }
    }
    return true;
}

static void remove_namespaces(void)
{
    JSON_EACH(name, files_list("/run/netns")) {
        const char *path = textf("/run/netns/%s", json_str(name, ""));

        if (options_match("cni-*", json_str(name, "")) && umount2(path, MNT_DETACH) == 0) {
            (void)unlink(path);
        }
    }
}

bool handover_clear(struct origin *origin, const struct host *h)
{
    const char *bin = textf("%s/data/current/bin", origin->data_dir);

    if (!origin_is_k3s(origin)) {
        return true;
    }
    /* k3s brings ip and iptables along, for machines that lack them. */
    (void)setenv("PATH", textf("%s:%s:%s/aux", getenv("PATH"), bin, bin), 1);
    old_runtime_stop();
    if (!teardown_end_pods() || !teardown_end_service(origin->unit, "/run/k3s")) {
        return false;
    }
    remove_namespaces();
    return (text_is(h->cluster.pod_network, "none") || remove_flannel(h)) &&
           remove_rules("iptables") && remove_rules("ip6tables") &&
           run_checked(ARGS(host_program("kube-proxy"), "--cleanup-services"));
}
