/* Upstream's flags that have no effect here, or are refused. */
#ifndef CONTROLLER_MANAGER_UNSUPPORTED_H
#define CONTROLLER_MANAGER_UNSUPPORTED_H

#include "base/attr.h"
#include "flags/flags.h"

void unsupported_add_flags(struct flag_table *table);

#endif
