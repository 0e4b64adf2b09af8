#include "cluster/installed/machine/labels.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>

#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define ENFORCE "/sys/fs/selinux/enforce"
#define MODULE  HOST_GENERATED "/keelson.cil" /* its name is the module's */
#define LOADED  HOST_GENERATED "/labels-loaded"
#define TRIED   HOST_GENERATED "/labels-tried"

/* The types are those of the base policy and of container-selinux. Longer patterns win. */
static const struct rule {
    const char *folder;
    const char *pattern;
    const char *type; /* NULL: the files keep their labels */
} rules[] = {
    {HOST_DATA, "(/.*)?", "container_var_lib_t"},
    {HOST_GENERATED, "(/.*)?", "container_var_lib_t"},
    {HOST_GENERATED, "/containerd-shim-.+", "container_runtime_exec_t"},
    {HOST_PROGRAMS, "(/.*)?", "container_var_lib_t"},
    {HOST_PROGRAMS, "/[^/]+/lib/.+", "lib_t"},
    {HOST_PROGRAMS, "/[^/]+/bin/.+", "bin_t"},
    {HOST_PROGRAMS, "/[^/]+/bin/kubelet", "kubelet_exec_t"},
    {HOST_PROGRAMS, "/[^/]+/libexec/.+", "bin_t"},
    {HOST_PROGRAMS, "/[^/]+/libexec/keelson/(containerd.*|runc)", "container_runtime_exec_t"},
    {HOST_CONTAINERD, "(/.*)?", "container_var_lib_t"},
    {HOST_CONTAINERD, "/[^/]+/sandboxes(/.*)?", "container_ro_file_t"},
    {HOST_CONTAINERD, "/[^/]+/snapshots(/.*)?", "container_file_t"},
    {HOST_CONTAINERD, "/[^/]+/snapshots/[^/]+/.+", NULL},
    {HOST_VOLUMES, "(/.*)?", "container_file_t"},
};

bool labels_are_used(void)
{
    return files_exists(ENFORCE) && files_exists("/etc/selinux/config");
}

/* The policy knows files by their paths without links. */
static const char *module_text(void)
{
    BUF(text);

    for (const struct rule *rule = rules; rule < rules + ARRAY_LEN(rules); rule++) {
        const char *context =
            rule->type == NULL ? "" : textf("system_u object_r %s ((s0) (s0))", rule->type);

        buf_append_str(&text, "(filecon \"");
        for (const uint8_t *c = (const uint8_t *)files_resolve(rule->folder); *c != '\0'; c++) {
            bool is_plain = isalnum(*c) || strchr("/_-", *c) != NULL;

            buf_append_str(&text, textf(is_plain ? "%c" : "[\\x%02x]", *c));
        }
        buf_append_str(&text, textf("%s\" any (%s))\n", rule->pattern, context));
    }
    return text_take(&text).data;
}

/* semodule compiles the whole policy, which is slow. */
static bool load(const char *text)
{
    return view_equal_str(files_read(LOADED), text) ||
           (files_write(MODULE, view_str(text), 0600) &&
            run_checked(ARGS("semodule", "-i", (MODULE))) &&
            files_write(LOADED, view_str(text), 0600));
}

/* Images and volumes may have millions of files; new ones get the label of their folder. */
static bool relabel(void)
{
    return run_checked(ARGS("restorecon", "-i", files_resolve(HOST_DATA),
                            files_resolve(HOST_CONTAINERD), files_resolve(HOST_VOLUMES))) &&
           run_checked(ARGS("restorecon", "-i", "-R", files_resolve(HOST_PROGRAMS),
                            files_resolve(HOST_GENERATED), files_resolve(HOST_PKI)));
}

bool labels_write(const char *programs)
{
    struct kvs_view attempt;
    const char *text;
    bool is_enforcing;

    if (!labels_are_used()) {
        return true;
    }
    text = module_text();
    is_enforcing = view_starts_with(files_read(ENFORCE), "1");
    attempt = view_str(textf("%s %d\n%s", programs, is_enforcing, text));
    if (!view_equal(files_read(TRIED), attempt) && !(load(text) && relabel())) {
        (void)fail("cannot label the programs, and SELinux does not start them without labels in "
                   "enforcing mode. Install the policy for containers:\n"
                   "  $ dnf install -y container-selinux policycoreutils");
        if (is_enforcing) {
            return false;
        }
    }
    return files_write(TRIED, attempt, 0600);
}

void labels_remove(void)
{
    if (files_exists(LOADED)) {
        (void)run_checked(ARGS("semodule", "-r", "keelson")); /* a remaining one does no harm */
    }
}
