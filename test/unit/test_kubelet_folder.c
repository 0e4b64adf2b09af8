/* A pod's path that is too long is an error, and does not lead to another of its folders. */
#include "kube/node/kubelet/driver/volumes/folder.h"

#include <string.h>
#include <unistd.h>

#include "test_base.h"

#include "base/path.h"
#include "base/tree.h"
#include "temp_dir.h"

TEST(two_long_names_do_not_share_a_folder)
{
    static struct kubelet k;
    static struct kubelet_worker worker = {.uid = "u"};
    static struct pod p = {.kubelet = &k, .worker = &worker};
    char name[251] = "";
    char root[PATH_BYTES];
    char path[PATH_BYTES];
    struct kvs_error error;
    char top[64];

    memset(name, 'a', sizeof name - 1);
    assert_true(temp_dir_create(top, sizeof top, "folder"));
    assert_true(path_format(root, sizeof root, "%s/%s/%s", top, name, name));
    k.options.root_dir = root;
    folder_path(&p, path, "/volume-subpaths/%s", name);
    assert_int_equal(folder_make_all(path, &error), 0);
    folder_path(&p, path, "/volume-subpaths/%s/%s-1", name, name);
    assert_int_equal(folder_make_all(path, &error), KVS_E_IO);
    assert_non_null(strstr(error.msg, "File name too long"));
    folder_path(&p, path, "/volume-subpaths/%s", name);
    assert_int_equal(rmdir(path), 0); /* it is empty */
    assert_int_equal(tree_remove(top), 0);
}
