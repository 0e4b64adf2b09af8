/* Tells systemd that the event loop is running, if the unit has WatchdogSec. */
#ifndef KUBELET_WATCHDOG_H
#define KUBELET_WATCHDOG_H

#include "loop/loop.h"

/* Initializes `timer`, which the caller stops. */
void watchdog_start(struct loop *loop, struct loop_timer *timer);

#endif
