/* The options of mount(8) that are flags of the mount itself, and not of its file system. Pure. */
#ifndef BASE_MOUNT_FLAGS_H
#define BASE_MOUNT_FLAGS_H

#include <sys/mount.h>

#include "base/attr.h"
#include "base/view.h"

/* Changes `*flags` as `option` says. False if it is no such option. */
static inline bool mount_flags_apply(struct kvs_view option, unsigned long *flags)
{
    enum { ACCESS_TIMES = MS_NOATIME | MS_RELATIME | MS_STRICTATIME };
    static const struct {
        const char *name;
        unsigned long set;
        unsigned long clear;
    } options[] = {
        {"defaults", 0, 0},
        {"ro", MS_RDONLY, 0},
        {"rw", 0, MS_RDONLY},
        {"noexec", MS_NOEXEC, 0},
        {"exec", 0, MS_NOEXEC},
        {"nosuid", MS_NOSUID, 0},
        {"suid", 0, MS_NOSUID},
        {"nodev", MS_NODEV, 0},
        {"dev", 0, MS_NODEV},
        {"noatime", MS_NOATIME, ACCESS_TIMES},
        {"relatime", MS_RELATIME, ACCESS_TIMES},
        {"strictatime", MS_STRICTATIME, ACCESS_TIMES},
        {"nodiratime", MS_NODIRATIME, 0},
    };

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (view_equal_str(option, options[i].name)) {
            *flags = (*flags & ~options[i].clear) | options[i].set;
            return true;
        }
    }
    return false;
}

#endif
