#include "cluster/installed/services/manager.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/installed/services/openrc.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

static long unit_number(enum component_id id, const char *property)
{
    const char *value;

    return run_quietly(
               ARGS("systemctl", "show", "--value", "--property", property, system_unit_name(id)),
               &value)
               ? strtol(value, NULL, 10)
               : 0;
}

bool manager_start(enum component_id id)
{
    bool ok = true;

    if (system_has_systemd()) {
        return run_checked(ARGS("systemctl", "start", system_unit_name(id)));
    }
    for (enum component_id each = 0; each < COMPONENT_COUNT; each++) {
        if (each == id || (id == MANAGER_ALL && files_exists(system_unit_path(each)))) {
            ok = supervised_start(each, false, true) && ok;
        }
    }
    return ok;
}

bool manager_restart(enum component_id id, bool waits)
{
    if (!system_has_systemd()) {
        return supervised_start(id, true, waits);
    }
    return run_checked(
        ARGS("systemctl", "restart", system_unit_name(id), waits ? NULL : "--no-block"));
}

void manager_stop(enum component_id id)
{
    if (!system_has_systemd()) {
        for (enum component_id each = COMPONENT_COUNT; each > 0; each--) {
            if (each - 1 == id || id == MANAGER_ALL) {
                supervised_stop(each - 1);
            }
        }
        return;
    }
    /* With the pattern, it waits for the services too. It fails for units that do not exist. */
    (void)run_quietly(ARGS("systemctl", "stop", system_unit_name(id),
                           id == MANAGER_ALL ? "keelson-*.service" : NULL),
                      NULL);
}

pid_t manager_pid(enum component_id id)
{
    return system_has_systemd() ? (pid_t)unit_number(id, "MainPID") : supervised_record(id).pid;
}

long manager_restarts(enum component_id id)
{
    unsigned starts;

    if (system_has_systemd()) {
        return unit_number(id, "NRestarts");
    }
    starts = supervised_record(id).starts;
    return starts > 0 ? starts - 1 : 0;
}

bool manager_run_apart(const char *command)
{
    const char *unit = textf("keelson-%s.service", command);

    if (!system_has_systemd()) {
        return run_detached(SUPERVISED_PROGRAM, command) || fail("cannot run keelson %s", command);
    }
    return run_quietly(ARGS("systemctl", "is-active", unit), NULL) ||
           run_checked(ARGS("systemd-run", "--quiet", "--collect", "--unit", unit,
                            (SUPERVISED_PROGRAM), command));
}

void manager_print_boot_command(void)
{
    if (!system_has_systemd() && !openrc_is_running()) {
        (void)printf(
            "To start Keelson at boot, have the init system keep this running: " SUPERVISED_PROGRAM
            " supervisor run\n");
    }
}
