/* Local volumes with mountOptions or a read-only claim: the pod gets a bind mount. */
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/statvfs.h>

#include "base/mount_flags.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/local_device.h"

#define LOCAL_VOLUMES "/volumes/kubernetes.io~local-volume/"

static void report(struct pod *p, struct kvs_view option, const char *what)
{
    char text[256];

    (void)snprintf(text, sizeof text, "mount option \"%.*s\" %s",
                   (int)(option.len < 100 ? option.len : 100), (const char *)option.data, what);
    pod_event(p, KUBELET_WHOLE_POD, true, "MountOptionNotEnforced", text);
}

static void take_options(struct pod *p, const char *list, unsigned long *flags)
{
    struct kvs_view name;

    while (view_next_item(&list, &name)) {
        unsigned long alone = 0;

        if (!mount_flags_apply(name, &alone)) {
            report(p, name, "has no effect on a local directory");
            continue;
        }
        (void)mount_flags_apply(name, flags);
        if ((alone & (MS_NOEXEC | MS_NOSUID | MS_NODEV)) != 0) {
            report(p, name,
                   "is set on the node, but a runtime such as crun clears it in containers");
        }
    }
}

bool claims_is_mounted_readonly(const char *path)
{
    struct statvfs st;

    return (strstr(path, LOCAL_VOLUMES) != NULL || local_device_is_path(path)) &&
           statvfs(path, &st) == 0 && (st.f_flag & ST_RDONLY) != 0;
}

int claims_mount_local(struct pod *p,
                       const struct kubelet_claimed *found,
                       bool readonly,
                       char ret_path[PATH_BYTES],
                       struct kvs_error *error)
{
    unsigned long flags;
    struct statvfs st;

    folder_path(p, ret_path, LOCAL_VOLUMES "%s", (const char *)found->volume.data);
    if (folder_make_all(ret_path, error) != 0) {
        return KVS_E_IO;
    }
    if ((!csi_is_mounted(ret_path, false) &&
         mount(found->path.data, ret_path, NULL, MS_BIND, NULL) != 0) ||
        statvfs(ret_path, &st) != 0) {
        return folder_fail(error, ret_path);
    }
    /* A remount drops the restrictions that it does not repeat. These ST_ and MS_ bits agree. */
    flags = st.f_flag & (ST_RDONLY | ST_NOSUID | ST_NODEV | ST_NOEXEC);
    JSON_EACH(option, found->mount_options) {
        take_options(p, cri_text(kube_json_str(option).data), &flags);
    }
    flags |= readonly ? MS_RDONLY : 0;
    return mount(NULL, ret_path, NULL, MS_REMOUNT | MS_BIND | flags, NULL) != 0
               ? folder_fail(error, ret_path)
               : 0;
}
