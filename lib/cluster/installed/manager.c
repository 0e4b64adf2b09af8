#include "cluster/installed/manager.h"

#include <stdlib.h>

#include "cluster/script/files.h"
#include "cluster/script/run.h"

bool manager_is_systemd(void)
{
    return files_exists("/run/systemd/system");
}

static const char *unit_of(enum component_id id)
{
    return id == MANAGER_ALL ? "keelson.target" : components[id].unit;
}

static long unit_number(enum component_id id, const char *property)
{
    const char *value;

    return run_quietly(ARGS("systemctl", "show", "--value", "--property", property, unit_of(id)),
                       &value)
               ? strtol(value, NULL, 10)
               : 0;
}

bool manager_start(enum component_id id)
{
    return run_checked(ARGS("systemctl", "start", unit_of(id)));
}

bool manager_restart(enum component_id id, bool waits)
{
    return run_checked(ARGS("systemctl", "restart", unit_of(id), waits ? NULL : "--no-block"));
}

void manager_stop(enum component_id id)
{
    /* With the pattern, it waits for the services too. It fails for units that do not exist. */
    (void)run_quietly(
        ARGS("systemctl", "stop", unit_of(id), id == MANAGER_ALL ? "keelson-*.service" : NULL),
        NULL);
}

pid_t manager_pid(enum component_id id)
{
    return (pid_t)unit_number(id, "MainPID");
}

long manager_restarts(enum component_id id)
{
    return unit_number(id, "NRestarts");
}

const char *manager_log(enum component_id id, unsigned n_lines)
{
    const char *log = "";

    (void)run_quietly(ARGS("journalctl", "--no-pager", "--output=cat", textf("--lines=%u", n_lines),
                           textf("_SYSTEMD_UNIT=%s.service", unit_of(id))),
                      &log);
    return log;
}

const char *manager_log_command(enum component_id id)
{
    return textf("journalctl -u %s", id == MANAGER_ALL ? "'keelson-*'" : unit_of(id));
}

const char *manager_command(const char *verb, enum component_id id)
{
    return textf("systemctl %s %s", verb, unit_of(id));
}
