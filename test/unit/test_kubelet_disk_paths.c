/* Finding a disk, with ordinary files in place of /dev and /sys. */
#include "kube_json_text.h"

#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "kube/node/kubelet/driver/external/external_int.h"
#include "json_doc.h"

static void put(const char *folder, const char *name, const char *text)
{
    FILE *file;

    assert_int_equal(folder_make_all(folder, NULL), 0);
    assert_int_equal(chdir(folder), 0);
    file = fopen(name, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void expect_map(const char *spec)
{
    DOC(doc) = doc_of(spec);
    struct disk_paths paths;

    disk_find(&(struct volume_record){.spec = yyjson_mut_doc_get_root(doc)}, &paths);
    assert_string_equal(disk_device(&paths), "dm-1");
    assert_int_equal(paths.n, 2);
}

/* dm-1 is the map over sda and sdb, and dm-0 a partition of it. */
TEST(a_partition_is_not_the_disk)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        skip(); /* needs root */
    }
    assert_int_equal(mount("none", "/sys", "tmpfs", 0, NULL), 0);
    assert_int_equal(mount("none", "/dev", "tmpfs", 0, NULL), 0);
    put("/sys/block/sda/holders", "dm-1", "");
    put("/sys/block/sdb/holders", "dm-1", "");
    put("/sys/block/dm-1/slaves", "sda", "");
    put("/sys/block/dm-1/slaves", "sdb", "");
    put("/sys/block/dm-1/holders", "dm-0", "");
    put("/sys/block/dm-1/dm", "uuid", "mpath-36\n");
    put("/sys/block/dm-0/slaves", "dm-1", "");
    put("/sys/block/dm-0/dm", "uuid", "part1-mpath-36\n");
    assert_int_equal(folder_make_all("/dev/disk/by-id", NULL), 0);
    assert_int_equal(symlink("/sys/block/dm-1", "/dev/disk/by-id/scsi-map"), 0);
    assert_int_equal(symlink("/sys/block/sdb", "/dev/disk/by-id/scsi-path"), 0);
    expect_map("{'fc':{'wwids':['map']}}");
    expect_map("{'fc':{'wwids':['path']}}");
}
