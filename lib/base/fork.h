/* What the library does when the program that embeds it forks without exec. The child has none of
 * the library's threads, but it would keep its locks, ports and connections for as long as it
 * lives. Any thread. */
#ifndef BASE_FORK_H
#define BASE_FORK_H

/* The child of a later fork closes `fd`. That does not work for descriptors from 2^20 on. */
void fork_closes(int fd);

/* Undoes that, and must come before `fd` is closed. Any other number is allowed too. */
void fork_keeps(int fd);

/* Differs in a child from any value that its parent has got. */
unsigned fork_generation(void);

#endif
