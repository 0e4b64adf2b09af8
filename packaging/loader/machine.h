/* The entry point of enter.c, which depends on the processor. */
#ifndef LOADER_MACHINE_H
#define LOADER_MACHINE_H

#include <stdint.h>

/* Gets the stack that the kernel made. Returns the address at which to continue with that stack. */
uintptr_t enter(uintptr_t *stack);

#if defined(__x86_64__)

__asm__(".pushsection .entry, \"ax\"; mov %rsp, %rdi; call enter; jmp *%rax; .popsection");

#elif defined(__aarch64__)

__asm__(".pushsection .entry, \"ax\"; mov x0, sp; bl enter; br x0; .popsection");

#endif
#endif
