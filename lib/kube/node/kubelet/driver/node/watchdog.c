#include "kube/node/kubelet/driver/node/watchdog.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/notify.h"

static void report(struct loop_timer *timer)
{
    (void)timer;
    notify_service_manager("WATCHDOG=1");
}

void watchdog_start(struct loop *loop, struct loop_timer *timer)
{
    const char *limit_us = getenv("WATCHDOG_USEC");
    const char *pid = getenv("WATCHDOG_PID");
    uint64_t every_ms = limit_us != NULL ? strtoull(limit_us, NULL, 10) / 1000 / 2 : 0;

    loop_timer_init(loop, timer, report);
    if (every_ms > 0 && (pid == NULL || strtol(pid, NULL, 10) == getpid())) {
        loop_timer_start_repeat(timer, 1, every_ms);
    }
}
