#include "cluster/migrate/old_runtime.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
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

enum { ANSWER_MS = 5000, START_MS = 60000, FREE_PERCENT_MIN = 10, IMPORT_FACTOR = 2 };

static bool is_part_of_k3s(struct origin *origin)
{
    return origin_is_k3s(origin) && *json_str(origin->machine, "runtimeEndpoint") == '\0';
}

const char *old_runtime_socket(struct origin *origin)
{
    struct kvs_view path = view_str(json_str(origin->machine, "runtimeEndpoint"));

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

bool old_runtime_start(struct origin *origin)
{
    const char *data = origin->data_dir;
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

/* Unpacked, images take several times the room of their archives, and the kubelet evicts pods if
 * the disk is nearly full. Returns NULL if there is room, and else the reason. */
static const char *lack_of_room(uint64_t archive_bytes)
{
    struct statvfs disk;
    uint64_t available;
    uint64_t needed;

    if (statvfs(HOST_DATA, &disk) != 0) {
        return textf("cannot measure the disk of " HOST_DATA ": %s", strerror(errno));
    }
    available = (uint64_t)disk.f_bavail * disk.f_frsize;
    needed = (uint64_t)disk.f_blocks * disk.f_frsize / 100 * FREE_PERCENT_MIN +
             IMPORT_FACTOR * archive_bytes;
    return available >= needed ? NULL
                               : textf("the disk of " HOST_DATA " has %llu MiB free, and needs at "
                                       "least %llu MiB",
                                       (unsigned long long)(available >> 20),
                                       (unsigned long long)(needed >> 20) + 1);
}

/* Adds the archive's size to `saved_bytes`. Returns NULL, or the reason why it was not saved. */
static const char *export_image(yyjson_mut_val *names, const char *path, uint64_t *saved_bytes)
{
    yyjson_mut_val *command = k3s_images_command("export");
    const char *reason = lack_of_room(*saved_bytes);
    struct stat archive;

    json_extend(command, jsonf("[\"--local\",\"" PARTIAL "\"]"));
    json_extend(command, names);
    if (reason != NULL || !run_quietly(run_args(command), &reason)) {
        return reason;
    }
    if (stat(PARTIAL, &archive) != 0) {
        return strerror(errno);
    }
    reason = lack_of_room(*saved_bytes + (uint64_t)archive.st_size);
    if (reason != NULL) {
        return reason;
    }
    if (rename(PARTIAL, path) != 0) {
        return strerror(errno);
    }
    *saved_bytes += (uint64_t)archive.st_size;
    return NULL;
}

static bool export_each(yyjson_mut_val *by_digest, bool is_pinned, uint64_t *saved_bytes)
{
    bool ok = true;

    JSON_EACH_KEY(digest, by_digest) {
        yyjson_mut_val *names = yyjson_mut_obj_iter_get_val(digest);
        const char *path = textf(HOST_OLD_IMAGES "/%s%s.tar", is_pinned ? IMAGES_OLD_PINNED : "",
                                 strchr(json_str(digest, ""), ':') + 1);
        const char *reason = export_image(names, path, saved_bytes);

        if (reason != NULL) {
            ok = ok && !is_pinned;
            (void)fail(is_pinned ? "cannot save %s, which may be in no registry: %s"
                                 : "warning: %s must be pulled again: %s",
                       json_text(names), reason);
            ok = files_remove(PARTIAL) && ok;
        }
    }
    return ok;
}

/* Those that may be in no registry come first, so that the others do not take their room. */
static bool export_images(void)
{
    yyjson_mut_val *by_digest = jsonf("{}");
    yyjson_mut_val *pinned_digests = jsonf("[]");
    yyjson_mut_val *pinned = jsonf("{}");
    yyjson_mut_val *others = jsonf("{}");
    uint64_t saved_bytes = 0;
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
            json_push(pinned_digests, digest);
        }
    }
    JSON_EACH_KEY(digest, by_digest) {
        const char *key = json_str(digest, "");

        json_extend(json_list(json_has(pinned_digests, key) ? pinned : others, key),
                    yyjson_mut_obj_iter_get_val(digest));
    }
    return export_each(pinned, true, &saved_bytes) && export_each(others, false, &saved_bytes);
}

bool old_runtime_save_images(struct origin *origin)
{
    return !is_part_of_k3s(origin) ||
           (old_runtime_start(origin) && files_make_dir(HOST_OLD_IMAGES, 0700) && export_images());
}
