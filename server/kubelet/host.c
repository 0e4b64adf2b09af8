#include "host.h"

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/path.h"
#include "shared/limits.h"
#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"
#include "kube/node/kubelet/driver/node/util_chains.h"

enum { LINE_MAX_BYTES = 64 };

/* What Kubernetes' kubelet expects. It sets these unless protectKernelDefaults is true; this one
 * never does. */
static const struct {
    const char *name;
    const char *value;
} tunables[] = {
    {"vm/overcommit_memory", "1"},
    {"vm/panic_on_oom", "0"},
    {"kernel/panic", "10"},
    {"kernel/panic_on_oops", "1"},
    {"kernel/keys/root_maxkeys", "1000000"},
    {"kernel/keys/root_maxbytes", "25000000"},
};

/* The beginning of the line after the first `skip` ones; "" if there is none. False: see errno. */
static bool read_line(const char *path, unsigned skip, char line[LINE_MAX_BYTES])
{
    FILE *f = fopen(path, "re");
    int c = 0;

    line[0] = '\0';
    if (f == NULL) {
        return false;
    }
    while (skip > 0 && (c = fgetc(f)) != EOF) {
        skip -= c == '\n';
    }
    if (c != EOF && fgets(line, LINE_MAX_BYTES, f) != NULL) {
        line[strcspn(line, "\n")] = '\0';
    }
    (void)fclose(f);
    return true;
}

static int check_kernel(struct kvs_error *error)
{
    BUF(wrong);
    int err = 0;

    for (size_t i = 0; i < ARRAY_LEN(tunables); i++) {
        char path[LINE_MAX_BYTES];
        char value[LINE_MAX_BYTES];

        (void)path_format(path, sizeof path, "/proc/sys/%s", tunables[i].name);
        if (!read_line(path, 0, value) || strcmp(value, tunables[i].value) != 0) {
            buf_printf(&wrong, " %s=%s", tunables[i].name, tunables[i].value);
            err = KVS_E_INVALID;
        }
    }
    if (err != 0) {
        error_set(error, err, "protectKernelDefaults: the kernel must have these settings:%.*s",
                  (int)wrong.len, (const char *)wrong.data);
    }
    return err;
}

static int check_swap(struct kvs_error *error)
{
    char device[LINE_MAX_BYTES];

    /* A kernel without the file cannot swap. */
    if (!read_line("/proc/swaps", 1, device) && errno != ENOENT) {
        return error_set(error, KVS_E_INVALID, "failSwapOn: /proc/swaps: %s", strerror(errno));
    }
    if (device[0] != '\0') {
        return error_set(error, KVS_E_INVALID,
                         "failSwapOn: swap is on (%.*s); turn it off, or set failSwapOn to false",
                         (int)strcspn(device, " \t"), device);
    }
    return 0;
}

static int check_cgroups(const char *setting, struct kvs_error *error)
{
    if (cgroup_tree_version() == 2) {
        return 0;
    }
    return error_set(error, KVS_E_INVALID, "%s: this machine does not use cgroup v2", setting);
}

int host_check(const struct kubelet_settings *s, struct kvs_error *error)
{
    int err = s->protect_kernel ? check_kernel(error) : 0;

    if (err == 0 && s->fail_swap_on) {
        err = check_swap(error);
    }
    if (err == 0 && s->fail_cgroup_v1) {
        err = check_cgroups("failCgroupV1", error);
    }
    if (err == 0 && !s->single_process_oom_kill) {
        err = check_cgroups("singleProcessOOMKill cannot be false", error);
    }
    return err;
}

int host_prepare(const struct kubelet_settings *s, struct kvs_error *error)
{
    const struct rlimit files = {s->max_open_files, s->max_open_files};
    int err = host_check(s, error);

    if (err != 0) {
        return err;
    }
    if (s->limited_swap && cgroup_tree_version() == 1) {
        warnx("warning: LimitedSwap has no effect: this machine does not use cgroup v2");
    }
    if (s->util_chains) {
        util_chains_make();
    }
    limits_set_oom_score(s->oom_score);
    limits_raise_files();
    if (s->max_open_files > 0 && setrlimit(RLIMIT_NOFILE, &files) != 0) {
        warn("warning: maxOpenFiles has no effect");
    }
    return 0;
}
