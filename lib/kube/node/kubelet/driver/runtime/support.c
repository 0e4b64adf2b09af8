#include "kube/node/kubelet/driver/runtime/support.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct runtime_handler *)a)->name,
                  ((const struct runtime_handler *)b)->name);
}

void support_read(struct support *s, const Cri__StatusResponse *status)
{
    *s = (struct support){.known = true,
                          .strict_groups = status->features->supplemental_groups_policy};
    for (size_t i = 0; i < status->n_runtime_handlers && s->n_handlers < HANDLERS_MAX; i++) {
        const Cri__RuntimeHandler *from = status->runtime_handlers[i];
        struct runtime_handler *to = &s->handlers[s->n_handlers];

        to->recursive_mounts = from->features->recursive_read_only_mounts;
        to->user_namespaces = from->features->user_namespaces;
        if (snprintf(to->name, sizeof to->name, "%s", from->name) < HANDLER_NAME_BYTES) {
            s->n_handlers++;
        }
    }
    /* Runtimes list them in any order, and an unchanged status is not sent again. */
    qsort(s->handlers, s->n_handlers, sizeof *s->handlers, by_name);
}

static const struct runtime_handler *find_handler(const struct support *s, const char *name)
{
    static const struct runtime_handler unknown;

    for (size_t i = 0; i < s->n_handlers; i++) {
        if (strcmp(s->handlers[i].name, name) == 0) {
            return &s->handlers[i];
        }
    }
    return &unknown;
}

bool support_has_recursive_mounts(const struct support *s, const char *handler)
{
    return find_handler(s, handler)->recursive_mounts;
}

bool support_has_user_namespaces(const struct support *s, const char *handler)
{
    return find_handler(s, handler)->user_namespaces;
}

bool support_has_image_volumes(const char *runtime, const char *version, bool with_sub_path)
{
    const char *number = version + (version[0] == 'v');

    if (number[0] < '0' || number[0] > '9') {
        return false;
    }
    if (strcmp(runtime, "containerd") == 0) {
        return strverscmp(number, with_sub_path ? "2.2" : "2.1") >= 0;
    }
    return strcmp(runtime, "cri-o") == 0 && strverscmp(number, "1.33") >= 0;
}

void support_write_handlers(const struct support *s, struct buf *to)
{
    buf_printf(to, "\"features\":%s,",
               s->strict_groups ? "{\"supplementalGroupsPolicy\":true}" : "null");
    buf_append_str(to, "\"runtimeHandlers\":");
    for (size_t i = 0; i < s->n_handlers; i++) {
        buf_append_str(to, i == 0 ? "[{\"name\":" : ",{\"name\":");
        buf_append_json(to, view_str(s->handlers[i].name));
        buf_printf(to, ",\"features\":{\"recursiveReadOnlyMounts\":%s,\"userNamespaces\":%s}}",
                   s->handlers[i].recursive_mounts ? "true" : "false",
                   s->handlers[i].user_namespaces ? "true" : "false");
    }
    buf_append_str(to, s->n_handlers > 0 ? "]," : "null,");
}

bool support_has_apparmor(void)
{
    BUF(text);

    return access("/sys/kernel/security/apparmor", F_OK) == 0 &&
           folder_read("/sys/module/apparmor/parameters/enabled", 1, &text) &&
           view_equal_str(buf_view(&text), "Y");
}

/* Until a policy is loaded, every process has the label "kernel". */
bool support_has_selinux(void)
{
    BUF(label);

    return access("/sys/fs/selinux/enforce", F_OK) == 0 &&
           folder_read("/proc/self/attr/current", PATH_BYTES, &label) && label.len > 0 &&
           memchr(label.data, ':', label.len) != NULL;
}
