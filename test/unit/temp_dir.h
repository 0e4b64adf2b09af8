/* Temporary directories for stores. They follow TMPDIR because a store maps twice the size of its
 * file system: on a large one, each mapping stops all threads under qemu-user for over a second. */
#ifndef TEST_TEMP_DIR_H
#define TEST_TEMP_DIR_H

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

/* Creates `name`.XXXXXX in TMPDIR, or in /tmp if that path is longer than `size` allows. */
static inline bool temp_dir_create(char *dir, size_t size, const char *name)
{
    const char *parent = getenv("TMPDIR");

    if (parent == NULL || (size_t)snprintf(dir, size, "%s/%s.XXXXXX", parent, name) >= size) {
        (void)snprintf(dir, size, "/tmp/%s.XXXXXX", name);
    }
    return mkdtemp(dir) != NULL;
}

#endif
