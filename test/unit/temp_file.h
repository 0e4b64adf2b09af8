/* Files that tests write. */
#ifndef TEST_TEMP_FILE_H
#define TEST_TEMP_FILE_H

#include "test_base.h"

#include <stdio.h>
#include <unistd.h>

#include "base/view.h"

/* An empty file between the two fixtures below, which a program can use once. */
static char temp_path[] = "/tmp/keelson-test-XXXXXX";

static inline int temp_file_create(void **state)
{
    int fd = mkstemp(temp_path);

    (void)state;
    return fd < 0 ? -1 : close(fd);
}

static inline int temp_file_remove(void **state)
{
    (void)state;
    return unlink(temp_path);
}

/* `mode` is that of fopen. */
static inline void put_file(const char *path, const char *mode, struct kvs_view content)
{
    FILE *file = fopen(path, mode);

    assert_non_null(file);
    assert_int_equal(fwrite(content.data, 1, content.len, file), content.len);
    assert_int_equal(fclose(file), 0);
}

#endif
