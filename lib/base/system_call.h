/* System calls for the code that runs without a C library. */
#ifndef BASE_SYSTEM_CALL_H
#define BASE_SYSTEM_CALL_H

#include <stdint.h>

/* Returns a negative errno on failure. */
#define SYSCALL(number, ...) system_call(number, (const uintptr_t[6]){__VA_ARGS__})

#if defined(__x86_64__)

static inline long system_call(long number, const uintptr_t args[6])
{
    register uintptr_t r10 __asm__("r10") = args[3];
    register uintptr_t r8 __asm__("r8") = args[4];
    register uintptr_t r9 __asm__("r9") = args[5];

    __asm__ volatile("syscall"
                     : "+a"(number)
                     : "D"(args[0]), "S"(args[1]), "d"(args[2]), "r"(r10), "r"(r8), "r"(r9)
                     : "rcx", "r11", "memory");
    return number;
}

#elif defined(__aarch64__)

static inline long system_call(long number, const uintptr_t args[6])
{
    register long x8 __asm__("x8") = number;
    register uintptr_t x0 __asm__("x0") = args[0];
    register uintptr_t x1 __asm__("x1") = args[1];
    register uintptr_t x2 __asm__("x2") = args[2];
    register uintptr_t x3 __asm__("x3") = args[3];
    register uintptr_t x4 __asm__("x4") = args[4];
    register uintptr_t x5 __asm__("x5") = args[5];

    __asm__ volatile("svc 0"
                     : "+r"(x0)
                     : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4), "r"(x5)
                     : "memory");
    return (long)x0;
}

#else /* other processors do need the library */

#include <errno.h>
#include <unistd.h>

static inline long system_call(long number, const uintptr_t args[6])
{
    long result = syscall(number, args[0], args[1], args[2], args[3], args[4], args[5]);

    return result == -1 ? -errno : result;
}

#endif
#endif
