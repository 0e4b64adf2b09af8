#include "cluster/installed/state/state.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/installed/state/disks.h"
#include "cluster/installed/machine/standing.h"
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
        (void)(disks_check(COMPONENT_COUNT) &&
               fail("this machine is not part of a cluster; see keelson init and keelson join"));
    } else if (text.data == NULL) {
        (void)fail("cannot read %s: %s", path,
                   errno == EACCES ? "this command needs root" : strerror(errno));
    } else if (!yyjson_mut_is_obj(object)) {
        (void)fail("%s is damaged: it is not a JSON object. Run keelson reset --force, and then "
                   "join again or restore a backup",
                   path);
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
    if (geteuid() != 0) {
        return fail("this command needs root; run it with sudo");
    }
    if (getenv(HOST_LOCK_HELD) != NULL) {
        return true;
    }
    return files_lock(HOST_LOCK) >= 0;
}

bool host_begin(struct host *h, bool needs_server)
{
    return host_lock() && disks_check(COMPONENT_COUNT) && host_load(h) &&
           host_require(h, needs_server);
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
