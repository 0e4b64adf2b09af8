#include "cluster/installed/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "cluster/installed/standing.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"

static void host_read_fields(struct host *h)
{
    h->name = json_str(h->machine, "name");
    h->address = json_str(h->machine, "address");
    h->is_server = kube_json_get_bool(h->machine, "controlPlane");
}

static yyjson_mut_val *read_object(const char *path)
{
    struct kvs_view text = files_read(path);
    yyjson_mut_val *object = text.data == NULL ? NULL : json_parse(text);

    if (text.data == NULL && errno == ENOENT) {
        (void)fail("this machine is not part of a cluster; see keelson init and keelson join");
    } else if (text.data == NULL) {
        (void)fail("cannot read %s: %s", path,
                   errno == EACCES ? "this command needs root" : strerror(errno));
    } else if (!yyjson_mut_is_obj(object)) {
        (void)fail("%s is damaged: it is not a JSON object", path);
        return NULL;
    }
    return object;
}

bool host_load(struct host *h)
{
    h->machine = read_object(HOST_MACHINE);
    h->cluster = h->machine == NULL ? NULL : read_object(HOST_CLUSTER);
    host_read_fields(h);
    return h->cluster != NULL;
}

bool host_save(struct host *h)
{
    host_read_fields(h);
    return files_write(HOST_CLUSTER, view_str(json_text(h->cluster)), 0600) &&
           files_write(HOST_MACHINE, view_str(json_text(h->machine)), 0600);
}

bool host_lock(void)
{
    int fd;

    if (geteuid() != 0) {
        return fail("this command needs root; run it with sudo");
    }
    if (getenv(HOST_LOCK_HELD) != NULL) {
        return true;
    }
    /* Not in HOST_RUN, which `reset` removes while it holds the lock. */
    fd = open("/run/keelson.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || flock(fd, LOCK_EX) != 0) {
        return fail("cannot lock /run/keelson.lock: %s", strerror(errno));
    }
    return true;
}

bool host_begin(struct host *h, bool needs_server)
{
    return host_lock() && host_load(h) && host_require(h, needs_server);
}

bool host_require(const struct host *h, bool needs_server)
{
    if (*json_str(h->machine, "pending") != '\0') {
        return fail("keelson %s has not finished on this machine; repeat it, or run keelson reset",
                    json_str(h->machine, "pending"));
    }
    if (!standing_require(h)) {
        return false;
    }
    return h->is_server || !needs_server ||
           fail("run this command on a machine of the control plane");
}

const char *host_program(const char *name)
{
    const char *runtime = textf(HOST_CURRENT "/libexec/keelson/%s", name);

    return files_exists(runtime) ? runtime : textf(HOST_CURRENT "/bin/%s", name);
}
