/* What runs in a node gets a moment to end before the node does. */
#include <dirent.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/path.h"
#include "node.h"

/* Containers that have not ended by then are killed, as on a machine that is switched off. */
enum { GRACE_MS = 2000, LINE_MAX_LEN = 256 };

/* Does it end when it is asked to? A runtime's helper stays until somebody wants to know the end of
 * its container, and the first process of a container only gets signals that it handles or blocks.
 */
static bool heeds_signals(const char *pid)
{
    char line[LINE_MAX_LEN];
    unsigned long long handled = 0;
    bool is_helper = false;
    bool is_first = false;
    FILE *file;

    (void)path_format(line, sizeof line, "/proc/%s/status", pid);
    file = fopen(line, "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        unsigned long long mask = 0;

        is_helper = is_helper || strncmp(line, "Name:\tcontainerd-shim", 21) == 0;
        is_first = is_first || (strncmp(line, "NSpid:", 6) == 0 && strstr(line, "\t1\n") != NULL);
        if (sscanf(line, "SigBlk: %llx", &mask) == 1 || sscanf(line, "SigCgt: %llx", &mask) == 1) {
            handled |= mask;
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return !is_helper && (!is_first || (handled >> (SIGTERM - 1) & 1) != 0);
}

static long now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

/* Calls `fn` for each process that may end by itself. */
static void each_process(void (*fn)(int pid, long until_ms), long until_ms)
{
    DIR *processes = opendir("/proc");
    const struct dirent *entry;

    while (processes != NULL && (entry = readdir(processes)) != NULL) {
        int pid = (int)strtol(entry->d_name, NULL, 10);

        if (pid > 1 && heeds_signals(entry->d_name)) {
            fn(pid, until_ms);
        }
    }
    if (processes != NULL) {
        (void)closedir(processes);
    }
}

static void ask_to_end(int pid, long until_ms)
{
    (void)until_ms;
    (void)kill(pid, SIGTERM);
}

static void await_end(int pid, long until_ms)
{
    struct pollfd end = {.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
    long left_ms = until_ms - now_ms();

    if (end.fd >= 0) {
        (void)poll(&end, 1, left_ms > 0 ? (int)left_ms : 0);
        (void)close(end.fd);
    }
}

void node_end(void)
{
    long until_ms = now_ms() + GRACE_MS;

    each_process(ask_to_end, until_ms);
    each_process(await_end, until_ms);
}
