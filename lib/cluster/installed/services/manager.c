#include "cluster/installed/services/manager.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/script/files.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/installed/services/openrc.h"
#include "cluster/installed/services/units.h"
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
    bool ok = true;

    if (manager_is_systemd()) {
        return run_checked(ARGS("systemctl", "start", unit_of(id)));
    }
    for (enum component_id each = 0; each < COMPONENT_COUNT; each++) {
        if (each == id || (id == MANAGER_ALL && files_exists(unit_path(each)))) {
            ok = supervised_start(each, false, true) && ok;
        }
    }
    return ok;
}

bool manager_restart(enum component_id id, bool waits)
{
    if (!manager_is_systemd()) {
        return supervised_start(id, true, waits);
    }
    return run_checked(ARGS("systemctl", "restart", unit_of(id), waits ? NULL : "--no-block"));
}

void manager_stop(enum component_id id)
{
    if (!manager_is_systemd()) {
        for (enum component_id each = COMPONENT_COUNT; each > 0; each--) {
            if (each - 1 == id || id == MANAGER_ALL) {
                supervised_stop(each - 1);
            }
        }
        return;
    }
    /* With the pattern, it waits for the services too. It fails for units that do not exist. */
    (void)run_quietly(
        ARGS("systemctl", "stop", unit_of(id), id == MANAGER_ALL ? "keelson-*.service" : NULL),
        NULL);
}

pid_t manager_pid(enum component_id id)
{
    return manager_is_systemd() ? (pid_t)unit_number(id, "MainPID") : supervised_record(id).pid;
}

long manager_restarts(enum component_id id)
{
    unsigned starts;

    if (manager_is_systemd()) {
        return unit_number(id, "NRestarts");
    }
    starts = supervised_record(id).starts;
    return starts > 0 ? starts - 1 : 0;
}

static const char *last_lines(const char *path, unsigned n_lines)
{
    const char *log = text_of(view_trim_space(files_read(path)));
    const char *at = log + strlen(log);

    while (at > log && (at[-1] != '\n' || --n_lines > 0)) {
        at--;
    }
    return at;
}

const char *manager_log(enum component_id id, unsigned n_lines)
{
    const char *log = "";

    if (!manager_is_systemd()) {
        return last_lines(textf(SUPERVISED_LOGS "/%s.log", components[id].name), n_lines);
    }
    (void)run_quietly(ARGS("journalctl", "--no-pager", "--output=cat", textf("--lines=%u", n_lines),
                           textf("_SYSTEMD_UNIT=%s.service", unit_of(id))),
                      &log);
    return log;
}

static const char *argument_of(enum component_id id)
{
    return id == MANAGER_ALL ? "" : textf(" %s", components[id].name);
}

const char *manager_log_command(enum component_id id)
{
    if (!manager_is_systemd()) {
        return textf("keelson logs%s", argument_of(id));
    }
    return textf("journalctl -u %s", id == MANAGER_ALL ? "'keelson-*'" : unit_of(id));
}

const char *manager_command(const char *verb, enum component_id id)
{
    return manager_is_systemd() ? textf("systemctl %s %s", verb, unit_of(id))
                                : textf("keelson supervisor %s%s", verb, argument_of(id));
}

void manager_print_boot_command(void)
{
    if (!manager_is_systemd() && !openrc_is_running()) {
        (void)printf(
            "To start Keelson at boot, have the init system keep this running: " SUPERVISED_PROGRAM
            " supervisor run\n");
    }
}
