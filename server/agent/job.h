/* A command of keelson that the agent runs as a child, and repeats until it succeeds. */
#ifndef KEELSON_AGENT_JOB_H
#define KEELSON_AGENT_JOB_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct job {
    const char *command;
    const char *flag;     /* may be NULL */
    const char *output;   /* the file of its errors, while it runs */
    const char *problems; /* the same, from a failure to the next success */
    uint64_t retry_max_ms;

    bool is_due;
    pid_t child;       /* 0: none */
    uint64_t retry_ms; /* 0: the last run succeeded */
    uint64_t ended_ms;
};

/* Whether the child has ended since the last call. */
bool job_collect(struct job *j, uint64_t now_ms);
void job_start_if_due(struct job *j, uint64_t now_ms);

#endif
