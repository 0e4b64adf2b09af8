/* Runs other programs. */
#ifndef KEELSON_HOST_RUN_H
#define KEELSON_HOST_RUN_H

#include "cluster/script/scratch.h"

/* Prints nothing. `ret_output` (may be NULL) gets its output and errors, without the last line end.
 */
bool run_quietly(const char *const args[], const char **ret_output);
/* The same with an empty environment. */
bool run_bare_quietly(const char *const args[], const char **ret_output);
/* Prints its output if it fails. */
bool run_checked(const char *const args[]);
/* The same with an empty environment. */
bool run_without_variables(const char *const args[]);
/* Prints nothing. KVS_E_UNAVAILABLE, with its output in `error` (may be NULL). */
int run_with_input(const char *const args[], const char *input, struct kvs_error *error);
/* With the standard input, output and error of this process. */
bool run_visibly(const char *const args[]);
/* Does not wait for it, and Ctrl-C does not end it. False, silently, if there is no such program.
 */
bool run_detached(const char *program, const char *argument);
/* Whether this path, or this name in the PATH, is a program. */
bool run_exists(const char *program);
/* The command line of the process with this name in /proc, as a JSON list; empty if it is gone. */
yyjson_mut_val *run_command_of(const char *pid);
/* A JSON list of strings as an argument vector. */
const char *const *run_args(yyjson_mut_val *list);

#endif
