/* Runs the tests of the program keelson on simulated machines; see README.md. */
#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>

#include "world.h"

/* OpenSSL allocates so often that a sanitizer's malloc would double the time of the tests. */
void *__libc_malloc(size_t size);             /* NOLINT(bugprone-reserved-identifier) */
void *__libc_realloc(void *old, size_t size); /* NOLINT(bugprone-reserved-identifier) */
void __libc_free(void *memory);               /* NOLINT(bugprone-reserved-identifier) */

static void *plain_malloc(size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return __libc_malloc(size);
}

static void *plain_realloc(void *old, size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return __libc_realloc(old, size);
}

static void plain_free(void *memory, const char *file, int line)
{
    (void)file;
    (void)line;
    __libc_free(memory);
}

int main(int argc, char **argv)
{
    const char *test = argc > 1 ? argv[1] : "";
    bool tries_steps = text_is(test, "steps") || text_is(test, "effects");

    if (text_is(test, "procedures")) {
        test_print_procedures();
        return 0;
    }
    if (!tries_steps && !text_is(test, "cases") && !(text_is(test, "random") && argc > 2)) {
        (void)fprintf(stderr, "usage: installer_sim procedures | steps [PROCEDURE] | "
                              "effects [PROCEDURE] | cases [CASE] | random SEED...\n");
        return 2;
    }
    (void)CRYPTO_set_mem_functions(plain_malloc, plain_realloc, plain_free);
    if (!world_open()) {
        (void)printf("skipped: this machine allows no user namespace: %s\n", strerror(errno));
        return 77;
    }
    if (tries_steps) {
        test_steps(argv[2], text_is(test, "effects"));
    } else if (text_is(test, "cases")) {
        test_cases(argv[2]);
    } else {
        for (int i = 2; i < argc; i++) {
            test_random(strtoull(argv[i], NULL, 10));
            (void)printf("ok seed %s\n", argv[i]);
        }
    }
    world_close();
    return 0;
}
