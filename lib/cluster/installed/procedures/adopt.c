#include "cluster/installed/procedures/adopt.h"

#include <stdio.h>

#include "cluster/installed/procedures/barring.h"
#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/procedures/settings.h"
#include "cluster/installed/procedures/sync.h"
#include "cluster/installed/services/manager.h"

struct adoption {
    struct task task;
    const char *address;
};

static bool is_copy(const struct task *t)
{
    return text_is(standing_reason(t->host), STANDING_COPY);
}

static bool take_over(struct task *t)
{
    return barring_adopt(t->host) && host_save(t->host) && manager_restart(COMPONENT_AGENT, true);
}

static bool verify(struct task *t)
{
    return standing_require_ready(t->host, false) && barring_verify(t->host);
}

static bool start(struct task *t)
{
    const char *address = container_of(t, struct adoption, task)->address;
    const struct given *given =
        given_from_json(jsonf("{\"address\":%s}", text_quoted(address == NULL ? "" : address)));

    return settings_place(t->host, given, NULL) && relocation_apply_given(t->host) &&
           sync_local(t->host, &(struct sync_options){.start = true});
}

static const struct step steps[] = {
    {"Make this hardware the member's, unless the original runs", .run = take_over,
     .applies = is_copy},
    {"Verify that the cluster accepts it", .run = verify},
    {"Start the components at this machine's address", .run = start},
    {.parts = enroll_node},
    {.parts = enroll_end},
    {0},
};

bool adopt_run(const char *address)
{
    struct host h;
    struct adoption a = {.task.host = &h, .address = address};

    return host_lock() && host_load(&h) && steps_run(&a.task, steps) &&
           printf("This machine is now %s, at %s. Do not start the former one again.\n", h.name,
                  h.address) > 0;
}
