/* Tells the user how far a procedure has got. A test links its own version, to know the step. */
#ifndef CLUSTER_INSTALLED_PROGRESS_H
#define CLUSTER_INSTALLED_PROGRESS_H

#include <stdbool.h>

void progress_begin(const char *step, bool is_shown);
void progress_end(const char *step, bool is_shown, bool ok);

#endif
