#include "cluster/installed/services/accounts.h"

#include <stdlib.h>

#include "cluster/installed/state/system.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

/* Distributions, and so the images of containers, count up from 100 or down from 999. */
enum { FIRST_NUMBER = 640, NUMBERS_STEP = 10 };

bool component_has_account(enum component_id id)
{
    return id == COMPONENT_STORE || id == COMPONENT_APISERVER || id == COMPONENT_CONTROLLERS ||
           id == COMPONENT_SCHEDULER || id == COMPONENT_PROXY;
}

static unsigned free_number(enum component_id id)
{
    const char *taken =
        textf("%s%s", text_of(files_read("/etc/passwd")), text_of(files_read("/etc/group")));
    unsigned number = FIRST_NUMBER + (unsigned)id;

    while (strstr(taken, textf(":%u:", number)) != NULL) {
        number += NUMBERS_STEP;
    }
    return number;
}

/* Not getpwnam: the machine's modules for it may not fit the C library that we bring. */
struct account account_of(enum component_id id)
{
    const char *start = textf("\n%s:", components[id].unit);
    const char *line = strstr(textf("\n%s", text_of(files_read("/etc/passwd"))), start);
    const char *numbers = line == NULL ? NULL : strchr(line + strlen(start), ':');
    struct account account = {0};
    char *end;

    if (numbers != NULL) {
        account.uid = (uid_t)strtoul(numbers + 1, &end, 10);
        account.gid = (gid_t)strtoul(end + (*end == ':'), NULL, 10);
    } else if (!system_has_systemd()) {
        account.uid = account.gid = free_number(id);
    }
    return account;
}

void accounts_create(const struct host *h)
{
    yyjson_mut_val *command = jsonf("[\"systemd-sysusers\",\"--inline\"]");
    const char *output = "";

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (component_has_account(id) && account_of(id).uid == 0 && component_runs_on(id, h)) {
            json_push(command, textf("u %s %u \"Keelson %s\"", components[id].unit, free_number(id),
                                     components[id].description));
        }
    }
    if (yyjson_mut_arr_size(command) > 2 && !run_quietly(run_args(command), &output)) {
        (void)fail("warning: systemd-sysusers cannot add the servers' users: %s", output);
    }
}
