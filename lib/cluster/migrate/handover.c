#include "cluster/migrate/handover.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cluster/installed/content/images.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/procedures/teardown.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/script/address_text.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define K3S_SOCKET "/run/k3s/containerd/containerd.sock"
#define PARTIAL    HOST_OLD_IMAGES "/.partial"

enum {
    ANSWER_MS = 5000,
    TERMINATE_MS = 5000,
    KILL_MS = 30000,
    FREE_PERCENT_MIN = 20,
    IMPORT_FACTOR = 3
};

/* --- images ----------------------------------------------------------------------------------- */

static yyjson_mut_val *k3s_images_command(const char *verb)
{
    return jsonf("[%s,\"--address=" K3S_SOCKET "\",\"--namespace=k8s.io\",\"images\",\"%s\"]",
                 text_quoted(programs_find(programs_own(), "ctr")), verb);
}

/* The share of the disk that is free, in percent. */
static double free_percent(void)
{
    struct statvfs info;

    return statvfs(HOST_DATA, &info) == 0 && info.f_blocks > 0
               ? 100.0 * (double)info.f_bavail / (double)info.f_blocks
               : 0;
}

/* Some may be in no registry. Unpacked, they take several times the room of their archives. */
static bool export_images(void)
{
    yyjson_mut_val *by_digest = jsonf("{}");
    yyjson_mut_val *pinned = jsonf("[]");
    double at_first = free_percent();
    const char *output;

    if (!run_quietly(run_args(k3s_images_command("list")), &output)) {
        return fail("cannot list the images of k3s: %s", output);
    }
    for (const char *line; text_next_line(&output, &line);) {
        yyjson_mut_val *columns = options_split(line);
        const char *digest = json_str(yyjson_mut_arr_get(columns, 2), "");

        if (options_match("sha*:*", digest) && !options_match("sha256:*, time=*", line)) {
            json_push(json_list(by_digest, digest), json_str(yyjson_mut_arr_get(columns, 0), ""));
        }
        /* k3s marks the images of its folder agent/images so, which may be in no registry. */
        if (options_match("*io.cattle.k3s.pinned=pinned*", line)) {
            json_push(pinned, digest);
        }
    }
    JSON_EACH_KEY(digest, by_digest) {
        yyjson_mut_val *command = k3s_images_command("export");
        yyjson_mut_val *names = yyjson_mut_obj_iter_get_val(digest);
        const char *hash = strchr(json_str(digest, ""), ':') + 1;
        bool is_pinned = json_has(pinned, json_str(digest, ""));

        json_extend(command, jsonf("[\"--local\",\"" PARTIAL "\"]"));
        json_extend(command, names);
        output = "the disk is too full";
        if (at_first - IMPORT_FACTOR * (at_first - free_percent()) < FREE_PERCENT_MIN ||
            !run_quietly(run_args(command), &output) ||
            rename(PARTIAL, textf(HOST_OLD_IMAGES "/%s%s.tar", is_pinned ? IMAGES_OLD_PINNED : "",
                                  hash)) != 0) {
            (void)fail("warning: %s must be pulled again: %s", json_text(names), output);
        }
    }
    return files_remove(PARTIAL);
}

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

static const char *block_path(yyjson_mut_val *origin)
{
    return textf(HOST_UNITS "/%s.d/keelson-migrated.conf", json_str(origin, "unit"));
}

bool handover_has_begun(yyjson_mut_val *origin)
{
    return files_exists(block_path(origin));
}

bool handover_prepare(yyjson_mut_val *origin)
{
    return !origin_is_k3s(origin) || !runtime_answers(K3S_SOCKET, ANSWER_MS) ||
           (files_make_dir(HOST_OLD_IMAGES, 0700) && export_images());
}

/* A condition, because an upgrade of the old package may enable and start its unit again. */
bool handover_stop(yyjson_mut_val *origin)
{
    const char *block =
        textf("# keelson migrate --undo removes this file.\n[Unit]\nConditionPathExists=!%s\n",
              block_path(origin));

    return files_write(block_path(origin), view_str(block), 0644) &&
           run_checked(ARGS("systemctl", "daemon-reload")) &&
           run_checked(ARGS("systemctl", "stop", json_str(origin, "unit"))) &&
           end_commands(json_find(origin, "commands"));
}

bool handover_resume(yyjson_mut_val *origin)
{
    if (!files_remove(HOST_OLD_IMAGES) || !files_remove(block_path(origin))) {
        return false;
    }
    (void)rmdir(files_parent(block_path(origin)));
    /* k3s is not ready until most of its servers are back. */
    return run_checked(ARGS("systemctl", "daemon-reload")) &&
           run_checked(ARGS("systemctl", "start", "--no-block", json_str(origin, "unit")));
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

bool handover_clear(yyjson_mut_val *origin, const struct host *h)
{
    const char *bin = textf("%s/data/current/bin", json_str(origin, "dataDir"));

    if (!origin_is_k3s(origin)) {
        return true;
    }
    /* k3s brings ip and iptables along, for machines that lack them. */
    (void)setenv("PATH", textf("%s:%s:%s/aux", getenv("PATH"), bin, bin), 1);
    if (!teardown_end_pods() || !teardown_end_service(json_str(origin, "unit"), "/run/k3s")) {
        return false;
    }
    remove_namespaces();
    return (text_is(h->cluster.pod_network, "none") || remove_flannel(h)) &&
           remove_rules("iptables") && remove_rules("ip6tables") &&
           run_checked(ARGS(host_program("kube-proxy"), "--cleanup-services"));
}
