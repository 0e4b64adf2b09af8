/* Linked into the programs of a ThreadSanitizer build. libuv closes descriptors with syscall(),
 * which the sanitizer does not see: it would report their reuse by another thread as a race. */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

typedef long syscall_fn(long number, ...);

__attribute__((visibility("default"))) long syscall(long number, ...)
{
    static syscall_fn *_Atomic found;
    syscall_fn *next = atomic_load_explicit(&found, memory_order_relaxed);
    long arg[6];
    va_list args;

    va_start(args, number);
    for (int i = 0; i < 6; i++) {
        arg[i] = va_arg(args, long);
    }
    va_end(args);
    if (number == SYS_close) {
        return close((int)arg[0]);
    }
    if (next == NULL) {
        *(void **)&next = dlsym(RTLD_NEXT, "syscall");
        atomic_store_explicit(&found, next, memory_order_relaxed);
    }
    return next(number, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
}
