#include "kube/node/kubelet/driver/volumes/selinux.h"

#include <errno.h>
#include <stdio.h>
#include <sys/xattr.h>

#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/claims.h"
#include "kube/node/kubelet/driver/external/external.h"
#include "kube/node/kubelet/driver/volumes/nfs.h"
#include "kube/node/kubelet/driver/volumes/own_volume.h"
#include "kube/node/kubelet/pod/selinux_label.h"

enum { FILE_MAX = 64 * 1024 };

/* These are the files that containerd and CRI-O read, so the labels agree. */
static void read_contexts(struct buf *to)
{
    char path[PATH_BYTES];
    struct kvs_view policy;

    if (folder_read("/usr/share/containers/selinux/contexts", FILE_MAX, to)) {
        return;
    }
    (void)folder_read("/etc/selinux/config", FILE_MAX, to);
    policy = kubelet_selinux_setting(buf_view(to), "SELINUXTYPE");
    (void)path_format(path, sizeof path, "/etc/selinux/%.*s/contexts/lxc_contexts",
                      PRINT_VIEW(policy));
    buf_clear(to);
    (void)folder_read(path, FILE_MAX, to);
}

int selinux_mount_label(const struct pod *p,
                        yyjson_mut_val *volume,
                        yyjson_mut_val *volume_spec,
                        struct arena *arena,
                        struct kvs_view *ret_label,
                        struct kvs_error *error)
{
    BUF(contexts);

    *ret_label = view_str("");
    if (!support_has_selinux()) {
        return 0;
    }
    read_contexts(&contexts);
    return kubelet_selinux_label(&p->kubelet->settings.gates, kube_json_get(pod_object(p), "spec"),
                                 kube_json_get_str(volume, "name"), volume_spec,
                                 kubelet_selinux_setting(buf_view(&contexts), "file"), arena,
                                 ret_label, error);
}

/* Also true if the claim cannot be resolved: relabelling the node's own files could break it. */
static bool may_be_host_path(struct pod *p, yyjson_mut_val *volume)
{
    struct kubelet_claimed found;

    return claims_is(volume) ? !claims_known(p, volume, &found) || found.host_path != NULL
                             : kube_json_get(volume, "hostPath") != NULL;
}

bool selinux_relabels(struct pod *p, yyjson_mut_val *mount)
{
    struct kvs_view name = kube_json_get_str(mount, "name");
    yyjson_mut_val *volume;
    char path[PATH_BYTES];

    if (!support_has_selinux()) {
        return false;
    }
    volume = volumes_find(p, name);
    if (mount == NULL || own_volume_path(p, volume, path)) {
        return true;
    }
    volumes_source(p, name, path);
    return path[0] == '/' && !may_be_host_path(p, volume) && !nfs_is_path(path) &&
           !volumes_is_readonly(p, name) && !csi_has_fixed_label(path) &&
           !external_state(p, path).forbids_relabel;
}

void selinux_share(const struct kubelet *k, const char *folder)
{
    static const char label[] = "system_u:object_r:container_file_t:s0";

    if (support_has_selinux() &&
        setxattr(folder, "security.selinux", label, sizeof label, 0) != 0) {
        log_warn(k->log, "cannot set SELinux label; unprivileged plugins may fail",
                 LOG_STR("path", folder), LOG_STR("why", strerror(errno)));
    }
}
