/* Counts the work of a program's main thread, for a build with KVS_STEPS: one step for each basic
 * block, and one for 16 bytes that the C library searches or moves. The count is the first 8 bytes
 * of the file that KEELSON_STEPS names. This file is compiled without the instrumentation. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BYTES_PER_STEP = 16 };

static _Thread_local uint64_t *steps; /* NULL in other threads */

__attribute__((constructor)) static void steps_open(void)
{
    const char *path = getenv("KEELSON_STEPS");
    int fd = path == NULL ? -1 : open(path, O_RDWR);
    void *page;

    if (fd >= 0) {
        page = mmap(NULL, sizeof *steps, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        steps = page == MAP_FAILED ? NULL : page;
        (void)close(fd);
    }
}

static void steps_add(size_t n)
{
    if (steps != NULL) {
        *steps += n;
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the toolchain's names */
void __sanitizer_cov_trace_pc(void);
void *__real_memmem(const void *text, size_t len, const void *what, size_t what_len);
void *__wrap_memmem(const void *text, size_t len, const void *what, size_t what_len);
void *__real_memchr(const void *text, int what, size_t len);
void *__wrap_memchr(const void *text, int what, size_t len);
void *__real_memmove(void *to, const void *from, size_t len);
void *__wrap_memmove(void *to, const void *from, size_t len);
void *__real_memcpy(void *to, const void *from, size_t len);
void *__wrap_memcpy(void *to, const void *from, size_t len);
size_t __real_strlen(const char *text);
size_t __wrap_strlen(const char *text);

void __sanitizer_cov_trace_pc(void)
{
    steps_add(1);
}

static void *searched(const void *text, size_t len, void *found)
{
    steps_add((found == NULL ? len : (size_t)((char *)found - (const char *)text)) /
              BYTES_PER_STEP);
    return found;
}

void *__wrap_memmem(const void *text, size_t len, const void *what, size_t what_len)
{
    return searched(text, len, __real_memmem(text, len, what, what_len));
}

void *__wrap_memchr(const void *text, int what, size_t len)
{
    return searched(text, len, __real_memchr(text, what, len));
}

void *__wrap_memmove(void *to, const void *from, size_t len)
{
    steps_add(len / BYTES_PER_STEP);
    return __real_memmove(to, from, len);
}

void *__wrap_memcpy(void *to, const void *from, size_t len)
{
    steps_add(len / BYTES_PER_STEP);
    return __real_memcpy(to, from, len);
}

size_t __wrap_strlen(const char *text)
{
    size_t len = __real_strlen(text);

    steps_add(len / BYTES_PER_STEP);
    return len;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
