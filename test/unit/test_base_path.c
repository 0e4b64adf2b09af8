/* A path that does not fit its buffer names no file, least of all the one at its beginning. */
#include "base/path.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test_base.h"

#include "base/file.h"
#include "base/tree.h"
#include "temp_dir.h"

TEST(the_longest_path_fits)
{
    char path[12];

    errno = EINTR;
    assert_true(path_format(path, sizeof path, "/%s/%d", "abcdefg", 12));
    assert_string_equal(path, "/abcdefg/12");
    assert_int_equal(errno, EINTR);
    assert_false(path_format(path, sizeof path, "/%s/%d", "abcdefg", 123));
    assert_int_equal(errno, ENAMETOOLONG);
}

TEST(a_longer_one_cannot_be_used)
{
    static const size_t sizes[] = {108, NAME_MAX + 2, NAME_MAX + 3, 1024, PATH_MAX};
    char slashes[PATH_MAX + 1] = "";
    char top[64];

    memset(slashes, '/', PATH_MAX);
    assert_true(temp_dir_create(top, sizeof top, "path"));
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        int expected = sizes[i] > NAME_MAX + 2 ? ENAMETOOLONG : ENOTDIR;
        char path[PATH_MAX];
        char below[2 * PATH_MAX];

        assert_false(path_format(path, sizes[i], "%s%sname", top, slashes));
        assert_int_equal(access(path, F_OK), -1); /* cut off, it would be `top` */
        assert_int_equal(errno, expected);
        assert_true(path_format(below, sizeof below, "%s/a", path));
        assert_int_equal(open(below, O_WRONLY | O_CREAT | O_CLOEXEC, 0600), -1);
        assert_int_equal(errno, expected);
        assert_int_equal(file_make_dirs(below, 0700), expected);
    }
    assert_int_equal(rmdir(top), 0);
}

TEST(removing_too_long_a_name_spares_its_beginning)
{
    char name[NAME_MAX + 1] = "";
    char kept[PATH_MAX];
    char asked[PATH_MAX];
    char top[64];

    memset(name, 'a', NAME_MAX);
    assert_true(temp_dir_create(top, sizeof top, "path"));
    assert_true(path_format(kept, sizeof kept, "%s/%s", top, name));
    assert_true(path_format(asked, sizeof asked, "%sb", kept));
    assert_int_equal(mkdir(kept, 0700), 0);
    assert_int_not_equal(tree_remove(asked), 0);
    assert_int_equal(rmdir(kept), 0);
    assert_int_equal(rmdir(top), 0);
}
