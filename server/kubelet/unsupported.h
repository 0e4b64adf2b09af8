/* Upstream's flags that have no effect here, or are refused. */
#ifndef KUBELET_UNSUPPORTED_H
#define KUBELET_UNSUPPORTED_H

#include "base/attr.h"
#include "flags/flags.h"

void unsupported_add(struct flag_table *table);

#endif
