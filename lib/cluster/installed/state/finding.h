/* What a check of `keelson doctor` has found. A check outside lib/cluster/doctor has the form
 *
 *     void x_diagnose(const struct host *h, yyjson_mut_val *findings);
 *
 * and is called in lib/cluster/doctor/doctor.c. It prints nothing and changes nothing. `init`,
 * `join` and `status` run it too, so it must be quick on a healthy machine. */
#ifndef KEELSON_HOST_FINDING_H
#define KEELSON_HOST_FINDING_H

#include <stdio.h>

#include "cluster/script/scratch.h"

struct finding {
    const char *id;       /* for scripts, such as "quorum-lost"; the manual lists them */
    const char *cause;    /* whole sentences */
    const char *fix;      /* whole sentences; may be NULL if there are commands */
    const char *commands; /* one a line, for a root shell on this machine; may be NULL */
    bool is_elsewhere;    /* the fault may be another machine's: `init` and `join` succeed */
};

/* Appends {id, cause, fix, commands: [], elsewhere} to a list. */
void finding_add(yyjson_mut_val *findings, struct finding finding);
bool finding_exists(yyjson_mut_val *findings, const char *id);
/* Each command is on a line that starts with "  $ ". */
void finding_print_all(FILE *to, yyjson_mut_val *findings);

#endif
