#include "cluster/installed/services/openrc.h"

#include "cluster/installed/services/generated.h"
#include "cluster/installed/services/supervised.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define SCRIPT    "/etc/init.d/keelson"
#define RUNLEVELS "/etc/runlevels"
#define HEAD      "#!/sbin/openrc-run\n" GENERATED_MARK

/* Distributions name their services differently, and `after` ignores those that are absent. */
static const char script[] =
    HEAD "description=Keelson\n"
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

bool openrc_is_installed(void)
{
    return view_starts_with(files_read(SCRIPT), HEAD);
}

bool openrc_check(void)
{
    return !files_exists(SCRIPT) || openrc_is_installed() ||
           fail(SCRIPT " was not written by keelson; move it away");
}

bool openrc_install(void)
{
    return openrc_check() &&
           (openrc_is_installed() || files_link(SCRIPT, RUNLEVELS "/default/keelson")) &&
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

    if (!openrc_is_installed()) {
        return true;
    }
    (void)run_quietly(ARGS("rc-service", "keelson", "stop"), NULL);
    JSON_EACH(level, files_list(RUNLEVELS)) {
        ok = files_remove(textf(RUNLEVELS "/%s/keelson", json_str(level, ""))) && ok;
    }
    return ok && files_remove(SCRIPT);
}
