#include "cluster/installed/services/units.h"

#include <unistd.h>

#include "cluster/installed/machine/boot.h"
#include "cluster/installed/services/generated.h"
#include "cluster/installed/services/key_copies.h"
#include "cluster/installed/services/manager.h"
#include "cluster/installed/services/openrc.h"
#include "cluster/installed/services/rights.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/installed/state/disks.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/units.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define WANTED HOST_UNITS "/multi-user.target.wants/keelson.target"
/* Exists while systemd has not read the changed files. */
#define RELOAD HOST_RUN "/reload-units"

static const char *text_with(const struct plan_process *process, struct plan_rights rights)
{
    return textf(GENERATED_MARK "%s%s",
                 plan_unit(process, host_program(components[process->id].program), &rights),
                 disks_unit_settings(process->id));
}

const char *unit_text(enum component_id id, const struct host *h)
{
    const struct plan_process process = host_plan_process(h, id);

    return text_with(&process, rights_of(&process).unit);
}

bool units_check(void)
{
    return system_has_systemd() ||
           (boot_mount_cgroups() && (!openrc_is_running() || openrc_check()));
}

bool units_are_disabled(void)
{
    return system_has_systemd() && !files_exists(WANTED);
}

bool units_exist(void)
{
    return files_exists(UNITS_TARGET) || files_exists(SUPERVISED_LOCK) ||
           system_has_openrc_service();
}

static bool unit_write(const char *path, const char *text)
{
    if (view_equal_str(files_read(path), text)) {
        return true;
    }
    if (!system_file_is_ours(path)) {
        return fail("%s was not written by keelson; move it away, or unmask it", path);
    }
    return files_write(RELOAD, VIEW_LITERAL("\n"), 0600) && files_write(path, view_str(text), 0600);
}

static bool unit_remove(const char *path)
{
    const char *name = strrchr(path, '/') + 1;

    if (!files_exists(path) || !system_file_is_ours(path)) {
        return true;
    }
    /* Both fail for a unit that systemd has never loaded. */
    (void)run_quietly(ARGS("systemctl", "stop", name), NULL);
    (void)run_quietly(ARGS("systemctl", "reset-failed", name), NULL);
    return files_write(RELOAD, VIEW_LITERAL("\n"), 0600) && files_remove(path);
}

static const char *way_back_path(enum component_id id)
{
    return textf("%s.d/keelson-way-back.conf", system_unit_path(id));
}

static bool component_write(enum component_id id, const struct host *h)
{
    struct plan_process process = host_plan_process(h, id);
    const struct rights rights = rights_of(&process);
    const char *text;

    if (rights.unit.level < PLAN_ROOT) {
        process.args = key_copies_args(&process);
    }
    text = text_with(&process, rights.unit);
    if (rights.cause != NULL && !view_equal_str(files_read(system_unit_path(id)), text)) {
        (void)fail("warning: %s", rights_obstacle(id, &rights));
    }
    if (!system_has_systemd()) {
        return files_write(system_unit_path(id), view_str(text), 0600);
    }
    return unit_write(system_unit_path(id), text) &&
           (!components[id].is_for_servers || yyjson_mut_arr_size(rights.unit.writable) == 0 ||
            unit_write(way_back_path(id),
                       textf(GENERATED_MARK "%s",
                             plan_unit_way_back(way_back_path(id), RELOAD, rights.unit.writable))));
}

bool units_reload(void)
{
    return !files_exists(RELOAD) ||
           (run_checked(ARGS("systemctl", "daemon-reload")) && files_remove(RELOAD));
}

static bool write_supervised(const struct host *h)
{
    const char *driver = user_flags_get(host_flags(h), COMPONENT_KUBELET, "cgroup-driver");
    bool ok = driver == NULL || !text_is(driver, "systemd") ||
              fail("the cgroup driver systemd needs systemd; use --extra-config "
                   "kubelet.cgroup-driver=cgroupfs on this machine");

    for (enum component_id id = 0; ok && id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h)) {
            ok = component_write(id, h);
        } else if (files_exists(system_unit_path(id))) {
            supervised_stop(id);
            ok = files_remove(system_unit_path(id));
        }
    }
    return ok && (!openrc_is_running() || openrc_install());
}

bool units_write(const struct host *h)
{
    const char *wants = "";
    bool ok = true;

    if (!system_has_systemd()) {
        return write_supervised(h);
    }
    for (enum component_id id = 0; ok && id < COMPONENT_COUNT; id++) {
        if (component_runs_on(id, h)) {
            wants = textf("%sWants=%s.service\n", wants, components[id].unit);
            ok = component_write(id, h);
        } else {
            ok = unit_remove(system_unit_path(id));
        }
    }
    /* Enabled once, so that `systemctl disable` lasts. */
    if (ok && !files_exists(UNITS_TARGET)) {
        ok = files_make_dir(HOST_UNITS "/multi-user.target.wants", 0755) &&
             files_link(UNITS_TARGET, WANTED);
    }
    return ok &&
           unit_write(UNITS_TARGET, textf(GENERATED_MARK "[Unit]\n"
                                                         "Description=Keelson\n"
                                                         "Documentation=man:keelson(1)\n%s"
                                                         "\n[Install]\n"
                                                         "WantedBy=multi-user.target\n",
                                          wants)) &&
           units_reload();
}

bool units_remove(void)
{
    bool ok = files_remove(WANTED);

    if (!system_has_systemd()) {
        manager_stop(MANAGER_ALL);
        return supervised_remove();
    }
    for (enum component_id id = COMPONENT_COUNT; id > 0; id--) {
        ok = unit_remove(system_unit_path(id - 1)) && ok;
        if (unlink(way_back_path(id - 1)) == 0) {
            (void)rmdir(files_parent(way_back_path(id - 1)));
        }
    }
    return unit_remove(UNITS_TARGET) && ok;
}
