#include "cluster/installed/state/system.h"

#include "cluster/script/files.h"
#include "cluster/script/run.h"

bool system_has_systemd(void)
{
    return files_exists("/run/systemd/system");
}

const char *system_unit_path(enum component_id id)
{
    return textf("%s/%s.service", system_has_systemd() ? HOST_UNITS : SUPERVISED_UNITS,
                 components[id].unit);
}

bool system_file_is_ours(const char *path)
{
    return !files_exists(path) || view_starts_with(files_read(path), GENERATED_MARK);
}

bool system_has_openrc_service(void)
{
    return view_starts_with(files_read(SYSTEM_OPENRC_SCRIPT), SYSTEM_OPENRC_HEAD);
}

const char *system_unit_name(enum component_id id)
{
    return id == MANAGER_ALL ? "keelson.target" : components[id].unit;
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

const char *system_log(enum component_id id, unsigned n_lines)
{
    const char *log = "";

    if (!system_has_systemd()) {
        return last_lines(textf(SUPERVISED_LOGS "/%s.log", components[id].name), n_lines);
    }
    (void)run_quietly(ARGS("journalctl", "--no-pager", "--output=cat", textf("--lines=%u", n_lines),
                           textf("_SYSTEMD_UNIT=%s.service", system_unit_name(id))),
                      &log);
    return log;
}

static const char *argument_of(enum component_id id)
{
    return id == MANAGER_ALL ? "" : textf(" %s", components[id].name);
}

const char *system_log_command(enum component_id id)
{
    if (!system_has_systemd()) {
        return textf("keelson logs%s", argument_of(id));
    }
    return textf("journalctl -u %s", id == MANAGER_ALL ? "'keelson-*'" : system_unit_name(id));
}

const char *system_command(const char *verb, enum component_id id)
{
    return system_has_systemd() ? textf("systemctl %s %s", verb, system_unit_name(id))
                                : textf("keelson supervisor %s%s", verb, argument_of(id));
}
