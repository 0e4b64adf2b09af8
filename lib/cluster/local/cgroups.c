#include "cluster/local/cgroups.h"

#include <ftw.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"

unsigned cgroups_id(const char *dir)
{
    struct stat info;

    return stat(dir, &info) != 0
               ? 0
               : (unsigned)checksum64(&info.st_ino, sizeof info.st_ino, info.st_dev);
}

/* Files in there go with their folder. */
static int remove_folder(const char *path, const struct stat *info, int type, struct FTW *at)
{
    (void)info;
    (void)at;
    if (type == FTW_DP) {
        (void)rmdir(path);
    }
    return 0;
}

static bool remove_matches(const char *pattern)
{
    bool ok = true;
    glob_t found;

    if (glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            (void)nftw(found.gl_pathv[i], remove_folder, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
            ok = ok && !files_exists(found.gl_pathv[i]);
        }
        globfree(&found);
    }
    return ok;
}

bool cgroups_remove(unsigned id, unsigned node, unsigned wait_ms)
{
    /* Version 2, and each hierarchy of version 1. */
    const char *pattern = textf("/sys/fs/cgroup/{,*/}keelson[0-9]*-%s-%08x",
                                node == 0 ? "[1-9]" : textf("%u", node), id);
    struct deadline deadline = deadline_in(wait_ms);

    while (!remove_matches(pattern)) {
        if (!deadline_pause(&deadline)) {
            return false;
        }
    }
    return true;
}
