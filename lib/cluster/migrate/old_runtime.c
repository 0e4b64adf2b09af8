#include "cluster/migrate/old_runtime.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "cluster/installed/content/images.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/machine/runtime_ask.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "cluster/plan/paths.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define K3S_SOCKET "/run/k3s/containerd/containerd.sock"
#define UNIT       "keelson-old-runtime"
#define PARTIAL    HOST_OLD_IMAGES "/.partial"

enum { ANSWER_MS = 5000, START_MS = 60000, FREE_PERCENT_MIN = 20, IMPORT_FACTOR = 3 };

static bool is_part_of_k3s(yyjson_mut_val *origin)
{
    return origin_is_k3s(origin) && *json_str(origin, "machine.runtimeEndpoint") == '\0';
}

const char *old_runtime_socket(yyjson_mut_val *origin)
{
    struct kvs_view path = view_str(json_str(origin, "machine.runtimeEndpoint"));

    (void)view_cut_prefix(path, "unix://", &path);
    return path.len > 0 ? text_of(path) : K3S_SOCKET;
}

/* Its socket answers before it has found its containers again. */
static bool is_ready(void)
{
    bool ok;

    fail_hold();
    ok = runtime_ask(K3S_SOCKET, &(struct runtime_request){.method = CRI_LIST_CONTAINERS});
    (void)fail_release();
    return ok;
}

bool old_runtime_start(yyjson_mut_val *origin)
{
    const char *data = json_str(origin, "dataDir");
    const char *bin = textf("%s/data/current/bin", data);
    struct deadline deadline = deadline_for(START_MS, "the containerd of k3s");

    if (!is_part_of_k3s(origin) || runtime_answers(K3S_SOCKET, ANSWER_MS)) {
        return true;
    }
    old_runtime_stop();
    if (!run_checked(ARGS("systemd-run", "--quiet", "--collect", ("--unit=" UNIT),
                          "--property=KillMode=process",
                          textf("--setenv=PATH=%s:/usr/sbin:/usr/bin:/sbin:/bin:%s/aux", bin, bin),
                          textf("%s/containerd", bin),
                          textf("--config=%s/agent/etc/containerd/config.toml", data),
                          textf("--root=%s/agent/containerd", data), "--state=/run/k3s/containerd",
                          ("--address=" K3S_SOCKET)))) {
        return false;
    }
    while (!is_ready()) {
        if (!deadline_pause(&deadline)) {
            return fail("the containerd of k3s does not start; see journalctl -u " UNIT);
        }
    }
    return true;
}

void old_runtime_stop(void)
{
    (void)run_quietly(ARGS("systemctl", "stop", UNIT), NULL);
}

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
    bool ok = true;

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
            ok = ok && !is_pinned;
            (void)fail(is_pinned ? "cannot save %s, which may be in no registry: %s"
                                 : "warning: %s must be pulled again: %s",
                       json_text(names), output);
        }
    }
    return files_remove(PARTIAL) && ok;
}

bool old_runtime_save_images(yyjson_mut_val *origin)
{
    return !is_part_of_k3s(origin) ||
           (old_runtime_start(origin) && files_make_dir(HOST_OLD_IMAGES, 0700) && export_images());
}
