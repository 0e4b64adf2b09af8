/* Files are replaced by their gzip form, or left as they are. */
#include "test_base.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/tree.h"
#include "gzip/file.h"
#include "kvstore/err.h"

enum { N_LINES = 30000 }; /* several chunks */

static char directory[32];

static int enter(void **state)
{
    FILE *log;

    (void)state;
    (void)snprintf(directory, sizeof directory, "/tmp/gzip-file-XXXXXX");
    assert_non_null(mkdtemp(directory));
    assert_int_equal(chdir(directory), 0);
    log = fopen("log", "we");
    assert_non_null(log);
    for (int i = 0; i < N_LINES; i++) {
        assert_true(fprintf(log, "%d\n", i) > 0);
    }
    return fclose(log);
}

static int leave(void **state)
{
    (void)state;
    return tree_remove(directory);
}

static bool exists(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0;
}

static void assert_compressed_log(const char *path)
{
    gzFile file = gzopen(path, "rbe");
    char line[16];

    assert_non_null(file);
    assert_false(gzdirect(file));
    for (int i = 0; i < N_LINES; i++) {
        assert_non_null(gzgets(file, line, sizeof line));
        assert_int_equal(strtol(line, NULL, 10), i);
    }
    assert_int_equal(gzgetc(file), -1);
    assert_int_equal(gzclose(file), Z_OK);
}

TEST_WITH(replaces_the_file, enter, leave)
{
    assert_int_equal(gzip_file("log", false), 0);
    assert_compressed_log("log.gz");
    assert_false(exists("log") || exists("log.tmp"));
}

TEST_WITH(keeps_a_private_file_private, enter, leave)
{
    struct stat st;

    (void)umask(022);
    assert_int_equal(chmod("log", 0600), 0);
    assert_int_equal(gzip_file("log", false), 0);
    assert_int_equal(stat("log.gz", &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

TEST_WITH(follows_a_link_on_request, enter, leave)
{
    assert_int_equal(symlink("log", "link"), 0);
    assert_int_equal(gzip_file("link", false), KVS_E_IO);
    assert_true(exists("link") && !exists("link.gz"));
    assert_int_equal(gzip_file("link", true), 0);
    assert_compressed_log("link.gz");
    assert_true(exists("log") && !exists("link"));
}

TEST_WITH(keeps_the_file_after_a_failure, enter, leave)
{
    assert_int_equal(mkdir("log.gz", 0700), 0);
    assert_int_equal(gzip_file("log", false), KVS_E_IO); /* the rename fails */
    assert_true(exists("log") && !exists("log.tmp"));
    assert_int_equal(gzip_file("log.gz", false), KVS_E_IO); /* the read fails */
    assert_false(exists("log.gz.gz") || exists("log.gz.tmp"));
}
