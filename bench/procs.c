#include "procs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

int procs_parse(const char *text, struct procs *ret_procs)
{
    struct procs p = {.n = 0};

    while (*text != '\0') {
        char *end;
        long pid = strtol(text, &end, 10);

        if (end == text || pid <= 0 || p.n == PROCS_MAX || (*end != ',' && *end != '\0')) {
            return -1;
        }
        p.pid[p.n++] = (pid_t)pid;
        text = *end == ',' ? end + 1 : end;
    }
    *ret_procs = p;
    return 0;
}

/* The file as a string; empty if it cannot be read. */
static void procs_read(pid_t pid, const char *what, char *text, size_t size)
{
    char path[64];
    FILE *file;

    (void)snprintf(path, sizeof path, "/proc/%ld/%s", (long)pid, what);
    text[0] = '\0';
    file = fopen(path, "re");
    if (file != NULL) {
        text[fread(text, 1, size - 1, file)] = '\0';
        (void)fclose(file);
    }
}

uint64_t procs_cpu_us(pid_t pid)
{
    clockid_t clock;
    struct timespec t;

    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &t) != 0) {
        return 0;
    }
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static uint64_t procs_field(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at != NULL ? strtoull(at + strlen(name), NULL, 10) : 0;
}

struct procs_sample procs_sample(const struct procs *p)
{
    struct procs_sample sum = {0};
    char text[4096];

    for (size_t i = 0; i < p->n; i++) {
        procs_read(p->pid[i], "status", text, sizeof text);
        sum.cpu_us += procs_cpu_us(p->pid[i]);
        sum.rss_kb += procs_field(text, "VmRSS:");
        sum.anon_kb += procs_field(text, "RssAnon:");
    }
    return sum;
}
