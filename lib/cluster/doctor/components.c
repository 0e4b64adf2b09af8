/* This machine's components: stopped, exiting again and again, or unhealthy. */
#include "cluster/doctor/doctor_int.h"
#include "cluster/installed/services/units.h"
#include "cluster/script/deadline.h"

enum { RESTART_MS = 1500, LOG_LINES = 3 }; /* the manager waits a second before a restart */

static void report_unhealthy(struct doctor *d, enum component_id id, bool keeps_exiting)
{
    const char *log =
        textf("The end of %s:\n%s", system_log_command(id), system_log(id, LOG_LINES));

    if (keeps_exiting) {
        DOCTOR_FIND(d, "component-exits",
                    textf("The %s keeps exiting. %s", components[id].description, log),
                    "Correct what it names. If that is a file of Keelson's, this writes it again:",
                    "keelson sync --start");
    } else {
        DOCTOR_FIND(d, "component-unhealthy",
                    textf("The %s runs, but is not healthy (%s). %s", components[id].description,
                          d->problems[id], log),
                    "Unless it has just started, restart it; pods keep running:",
                    system_command("restart", id));
    }
}

bool doctor_check_components(struct doctor *d, bool has_cause)
{
    struct deadline deadline = deadline_in(0);
    yyjson_mut_val *stopped = jsonf("[]");
    long restarts[COMPONENT_COUNT] = {0};
    pid_t pids[COMPONENT_COUNT] = {0};
    bool ok = true;

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (d->problems[id] != NULL) {
            restarts[id] = manager_restarts(id);
            pids[id] = manager_pid(id);
            deadline = deadline_in(RESTART_MS);
        }
    }
    while (deadline_pause(&deadline)) {
    }
    /* They are in the order of starting, so the first one explains the others. */
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (d->problems[id] != NULL) {
            bool keeps_exiting = manager_pid(id) != pids[id] || manager_restarts(id) > restarts[id];

            if (pids[id] == 0 && !keeps_exiting) {
                json_push(stopped, components[id].name);
            } else if (ok && !has_cause) {
                report_unhealthy(d, id, keeps_exiting);
            }
            ok = false;
        }
    }
    if (yyjson_mut_arr_size(stopped) > 0) {
        DOCTOR_FIND(d, "component-stopped",
                    textf("These components are stopped: %s.", doctor_names(stopped)), NULL,
                    "keelson sync --start");
    }
    if (units_are_disabled()) {
        json_push(d->notes,
                  "Keelson does not start at boot; systemctl enable keelson.target changes that.");
    }
    if (ok) {
        json_push(d->passed, "This machine's components are healthy.");
    }
    return ok;
}
