/* keelson adopt: lets a member's disk go on with other hardware. */
#include <stdio.h>

#include "cluster/installed/procedures/enroll.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/procedures/relocation.h"
#include "cluster/installed/machine/standing.h"
#include "cluster/installed/procedures/sync.h"
#include "cmd.h"

bool cmd_adopt(const char *address)
{
    yyjson_mut_val *given = jsonf("{\"address\":%s}", text_quoted(address == NULL ? "" : address));
    struct host h;

    if (!host_lock() || !host_load(&h)) {
        return false;
    }
    if (text_is(standing_reason(&h), STANDING_COPY) &&
        !(standing_adopt(&h) && host_save(&h) && manager_restart(COMPONENT_AGENT, true))) {
        return false;
    }
    return host_require(&h, false) && standing_verify(&h) &&
           settings_place(h.machine, given, NULL) && relocation_apply_given(&h) &&
           sync_local(&h, &(struct sync_options){.start = true}) && enroll_finish(&h) &&
           printf("This machine is now %s, at %s. Do not start the former one again.\n", h.name,
                  h.address) > 0;
}
