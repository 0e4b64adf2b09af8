#include "cluster/installed/services/openrc.h"

#include "cluster/installed/state/system.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define SCRIPT    SYSTEM_OPENRC_SCRIPT
#define RUNLEVELS "/etc/runlevels"

/* Distributions name their services differently, and `after` ignores those that are absent. */
static const char script[] =
    SYSTEM_OPENRC_HEAD "description=Keelson\n"
                       "supervisor=supervise-daemon\n"
                       "command=" SUPERVISED_PROGRAM "\n"
                       "command_args='supervisor run'\n"
                       "respawn_delay=1\n"
                       "respawn_max=0\n"
                       "retry=TERM/150/KILL/5\n"
                       "\n"
                       "depend() {\n"
                       "    after localmount netmount cgroups net networking firewall ntp-client\n"
                       "}\n";

bool openrc_is_running(void)
{
    return files_exists("/run/openrc/softlevel");
}

bool openrc_check(void)
{
    return !files_exists(SCRIPT) || system_has_openrc_service() ||
           fail(SCRIPT " was not written by keelson; move it away");
}

bool openrc_install(void)
{
    return openrc_check() &&
           (system_has_openrc_service() || files_link(SCRIPT, RUNLEVELS "/default/keelson")) &&
           files_write(SCRIPT, view_str(script), 0755);
}

bool openrc_start(void)
{
    /* `start` does nothing for a service whose processes were killed. */
    (void)run_quietly(ARGS("rc-service", "--nodeps", "keelson", "stop"), NULL);
    return run_checked(ARGS("rc-service", "keelson", "start"));
}

bool openrc_remove(void)
{
    bool ok = true;

    if (!system_has_openrc_service()) {
        return true;
    }
    (void)run_quietly(ARGS("rc-service", "keelson", "stop"), NULL);
    JSON_EACH(level, files_list(RUNLEVELS)) {
        ok = files_remove(textf(RUNLEVELS "/%s/keelson", json_str(level, ""))) && ok;
    }
    return ok && files_remove(SCRIPT);
}
