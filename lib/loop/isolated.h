/* Loops that may accept connections, but never open one. Owner thread. */
#ifndef LOOP_ISOLATED_H
#define LOOP_ISOLATED_H

#include "loop/loop.h"

/* From now on stream_connect fails with KVS_E_CONNECT, before it resolves a name. loop_clock
 * returns `clock`, which is borrowed and may show another date than the machine's. */
void loop_isolate(struct loop *l, const struct clock *clock);
bool loop_is_isolated(const struct loop *l);

#endif
