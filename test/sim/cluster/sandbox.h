/* Keeps a run away from the real machine. The clocks and random numbers of the C library are the
 * simulator's, and a system call that could reach a file, a mount or a socket ends the run. */
#ifndef SIM_CLUSTER_SANDBOX_H
#define SIM_CLUSTER_SANDBOX_H

/* Declares the replacement of a function. The build passes --wrap to the linker for each. */
#define SIM_REPLACES(name) __typeof__(name) __wrap_##name, __real_##name

/* Applies to this process and its children, for good. Exits if the kernel refuses. */
void sandbox_enter(void);
/* Exits without the leak check, since a run frees little. */
_Noreturn void sandbox_exit(int status);

#endif
