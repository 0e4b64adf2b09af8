#include "kube/node/kubelet/driver/volumes/huge_volume.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/view.h"

static struct kvs_view medium_of(yyjson_mut_val *volume)
{
    return kube_json_get_str(kube_json_get(volume, "emptyDir"), "medium");
}

bool huge_volume_is(yyjson_mut_val *volume)
{
    return view_equal_str(medium_of(volume), "HugePages") ||
           view_starts_with(medium_of(volume), "HugePages-");
}

/* The size after `prefix`; 0 if there is none. */
static int64_t size_in(struct kvs_view name, const char *prefix)
{
    struct kube_quantity size;

    return view_cut_prefix(name, prefix, &name) && kube_quantity_parse(name, &size, NULL) == 0
               ? kube_quantity_value(&size)
               : 0;
}

static int find_page_size(const struct pod *p,
                          struct kvs_view medium,
                          int64_t *ret_bytes,
                          struct kvs_error *error)
{
    bool is_any = view_equal_str(medium, "HugePages");
    ARENA(arena);
    struct kube_amounts requests = kube_amounts_of_pod(&arena, pod_object(p), "requests", false);
    size_t n_sizes = 0;

    *ret_bytes = 0;
    for (size_t i = 0; i < requests.n; i++) {
        int64_t bytes = size_in(requests.items[i].name, "hugepages-");

        if (bytes > 0 && bytes != *ret_bytes &&
            (is_any || bytes == size_in(medium, "HugePages-"))) {
            *ret_bytes = bytes;
            n_sizes++;
        }
    }
    if (n_sizes == 0) {
        return error_set(error, KVS_E_INVALID,
                         "medium %.60s: hugePages storage requested, but there is no resource "
                         "request for huge pages",
                         (const char *)medium.data);
    }
    if (n_sizes > 1) {
        return error_set(
            error, KVS_E_INVALID,
            "medium: HugePages can't be used if container requests multiple huge page sizes");
    }
    return 0;
}

int huge_volume_mount(const struct pod *p,
                      yyjson_mut_val *volume,
                      const char *path,
                      int64_t group,
                      struct kvs_error *error)
{
    char options[64];
    int64_t bytes;
    int err = find_page_size(p, medium_of(volume), &bytes, error);

    if (err != 0) {
        return err;
    }
    (void)snprintf(options, sizeof options, "pagesize=%" PRId64, bytes);
    if (mount("nodev", path, "hugetlbfs", 0, options) != 0 ||
        (group >= 0 && (chown(path, (uid_t)-1, (gid_t)group) != 0 || chmod(path, 02775) != 0))) {
        err = error_errno(error, "cannot mount a hugetlbfs");
        (void)umount2(path, MNT_DETACH);
    }
    return err;
}
