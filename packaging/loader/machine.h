/* The parts of enter.c that depend on the processor: the entry point and system calls. */
#ifndef LOADER_MACHINE_H
#define LOADER_MACHINE_H

#include <stdint.h>

/* Returns a negative errno on failure. */
#define SYSCALL(number, ...) system_call(number, (const uintptr_t[6]){__VA_ARGS__})

/* Gets the stack that the kernel made. Returns the address at which to continue with that stack. */
uintptr_t enter(uintptr_t *stack);

#if defined(__x86_64__)

__asm__(".pushsection .entry, \"ax\"; mov %rsp, %rdi; call enter; jmp *%rax; .popsection");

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

__asm__(".pushsection .entry, \"ax\"; mov x0, sp; bl enter; br x0; .popsection");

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

#endif
#endif
