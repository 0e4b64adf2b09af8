/* Linked into the programs of a ThreadSanitizer build. GCC 12's runtime allocates a thread's state
 * for signals at its first blocking call, and drops a signal that arrives during that allocation.
 * A server would then ignore a SIGTERM just after its start. kill() makes the main thread allocate
 * that state before any handler is installed. */
#include <signal.h>
#include <unistd.h>

__attribute__((constructor)) static void prepare_for_signals(void)
{
    (void)kill(getpid(), 0);
}
