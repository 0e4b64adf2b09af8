#include "cluster/installed/machine/shim.h"

#include <unistd.h>

#include "cluster/installed/machine/drop_ins.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/capable.h"
#include "cluster/script/files.h"

bool shim_check_setting(const char *key, yyjson_mut_val *value)
{
    return yyjson_mut_equals_str(value, "containerd") || yyjson_mut_equals_str(value, "keelson") ||
           fail("%s: %s is neither containerd nor keelson", key, json_text(value));
}

bool shim_place(struct host *h, const struct given *given)
{
    const char *ctr = programs_find(programs_own(), "ctr");

    if (*given->shim != '\0') {
        h->shim = given->shim;
    }
    if (!text_is(given->shim, "keelson")) {
        return true;
    }
    if (!runtime_is_ours(h)) {
        return fail("shim: with runtimeEndpoint, it belongs in that runtime's own configuration");
    }
    return (ctr != NULL && capable_containerd_version(ctr) == 2) || fail(PLAN_SHIM_NEEDS);
}

static bool copy_program(void)
{
    const char *source = programs_find(HOST_CURRENT, PLAN_SHIM);
    struct kvs_view program = source != NULL ? files_read(source) : view_str("");
    unsigned version;

    if (program.len == 0 || view_equal(program, files_read(HOST_SHIM))) {
        return true;
    }
    version = capable_containerd_version(host_program("ctr"));
    if (version == 0) {
        return fail("cannot run %s --version", host_program("ctr"));
    }
    return version == 1 ? files_remove(HOST_SHIM) : files_write(HOST_SHIM, program, 0700);
}

/* It is copied even if it is not wanted, because a drop-in file may name it for a handler, and
 * SELinux labels are only set when the programs change. */
bool shim_write(const struct host *h)
{
    if (runtime_is_ours(h) && !copy_program()) {
        return false;
    }
    return !text_is(h->shim, "keelson") || shim_program(h) != NULL ||
           fail("shim: cannot run " HOST_SHIM "; it needs containerd 2 and a file system without "
                "noexec");
}

/* Ours cannot mount the layers of every snapshotter. And containerd prefers our runtime_path to a
 * runtime_type of the user's, so a pod that should be in a virtual machine would run with runc. */
static bool suits_drop_ins(void)
{
    return !drop_ins_mention("snapshotter") && !drop_ins_mention("runtime_type") &&
           !drop_ins_mention("imports");
}

const char *shim_program(const struct host *h)
{
    bool is_wanted = *h->shim == '\0' ? suits_drop_ins() : text_is(h->shim, "keelson");

    return is_wanted && access(HOST_SHIM, X_OK) == 0 ? HOST_SHIM : NULL;
}
