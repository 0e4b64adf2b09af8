/* The commands for a cluster that is installed on this machine. */
#include "subcommand.h"

const struct subcommand *const host_commands[] = {NULL};
