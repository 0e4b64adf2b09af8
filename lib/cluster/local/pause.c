#include "cluster/local/pause.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/path.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

enum { WAIT_MS = 120000 };

static int pause_open(const struct cluster *c, int flags)
{
    char path[CLUSTER_PATH_MAX];

    (void)path_format(path, sizeof path, "%s/pause", c->run_dir);
    return open(path, O_RDWR | O_CLOEXEC | flags, 0600);
}

int pause_hold(const struct cluster *c)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = pause_open(c, O_CREAT);

    if (fd >= 0 && fcntl(fd, F_SETLK, &lock) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

bool pause_is_wanted(const struct cluster *c)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = pause_open(c, 0);
    bool is_held = fd >= 0 && fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;

    (void)close(fd);
    return is_held;
}

/* The names of the parts that have a process, as a JSON list. */
static yyjson_mut_val *running_parts(const struct cluster *c)
{
    yyjson_mut_val *parts = jsonf("[]");

    JSON_EACH(item, files_list(c->run_dir)) {
        struct kvs_view name = kube_json_str(item);

        if (view_ends_with(name, ".pid")) {
            json_push(parts, text_of(view_make(name.data, name.len - strlen(".pid"))));
        }
    }
    return parts;
}

/* NULL if all are ready. A part that waits for another has no file yet. */
static const char *unready_part(const struct cluster *c)
{
    yyjson_mut_val *parts = running_parts(c);

    json_push(parts, plan_process_name(COMPONENT_CONTROLLERS, 0));
    json_push(parts, plan_process_name(COMPONENT_SCHEDULER, 0));
    if (c->saved.machines == 0) {
        json_push(parts, "kubelet");
    }
    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        json_push(parts, textf("node-%u", i));
    }
    JSON_EACH(part, parts) {
        bool is_ready;

        (void)cluster_part_pid(c, c->run_dir, json_str(part, ""), &is_ready);
        if (!is_ready) {
            return json_str(part, "");
        }
    }
    return pause_is_wanted(c) ? "the cluster" : NULL;
}

bool pause_await_ready(const struct cluster *c)
{
    struct deadline deadline = deadline_in(WAIT_MS);

    for (const char *part; (part = unready_part(c)) != NULL;) {
        if (cluster_pid(c) == 0) {
            return fail("the cluster in %s has stopped; see keelson logs", c->dir);
        }
        if (!deadline_pause(&deadline)) {
            return fail("%s did not become ready within %d s; see keelson logs", part,
                        WAIT_MS / 1000);
        }
    }
    return true;
}

static bool tell_supervisor(const struct cluster *c)
{
    pid_t pid = cluster_pid(c);

    return (pid != 0 && kill(pid, SIGUSR1) == 0) || fail("cannot reach the cluster's supervisor");
}

static bool await_stopped(const struct cluster *c)
{
    struct deadline deadline = deadline_in(WAIT_MS);

    for (yyjson_mut_val *parts; yyjson_mut_arr_size(parts = running_parts(c)) > 0;) {
        if (cluster_pid(c) == 0 || !deadline_pause(&deadline)) {
            return fail("%s did not stop; see keelson logs", text_joined(parts, ", "));
        }
    }
    return true;
}

int pause_begin(const struct cluster *c)
{
    int fd;

    if (!c->saved.can_pause) {
        (void)fail("an earlier release has started this cluster; run keelson stop first");
        return -1;
    }
    if (!pause_await_ready(c)) {
        return -1;
    }
    fd = pause_hold(c);
    if (fd < 0) {
        (void)fail("cannot lock %s/pause: %s", c->run_dir, strerror(errno));
    } else if (tell_supervisor(c) && await_stopped(c)) {
        return fd;
    }
    (void)close(fd);
    return -1;
}

bool pause_end(const struct cluster *c, int pause)
{
    (void)close(pause);
    return tell_supervisor(c) && pause_await_ready(c);
}
