/* The machine's init system: where our units and their logs are, with systemd and without it.
 * Nothing here starts or stops anything. Texts are scratch memory. */
#ifndef CLUSTER_INSTALLED_SYSTEM_H
#define CLUSTER_INSTALLED_SYSTEM_H

#include "cluster/plan/components.h"
#include "cluster/plan/paths.h"

/* In place of a component, where a function allows it. */
#define MANAGER_ALL COMPONENT_COUNT

#define GENERATED_MARK "# Written by keelson; changes are overwritten. See man keelson.\n"

#define UNITS_TARGET         HOST_UNITS "/keelson.target"
#define SUPERVISED_PROGRAM   HOST_CURRENT "/bin/keelson"
#define SUPERVISED_UNITS     HOST_GENERATED "/units"
#define SUPERVISED_LOGS      HOST_LOGS "/components"
#define SYSTEM_OPENRC_SCRIPT "/etc/init.d/keelson"
#define SYSTEM_OPENRC_HEAD   "#!/sbin/openrc-run\n" GENERATED_MARK

bool system_has_systemd(void);
bool system_has_openrc_service(void);
/* Allows MANAGER_ALL. */
const char *system_unit_name(enum component_id id);
const char *system_unit_path(enum component_id id);
/* Whether a file outside our directories is absent or was written by us. */
bool system_file_is_ours(const char *path);

/* The last lines that a component has printed. */
const char *system_log(enum component_id id, unsigned n_lines);
/* Commands for the user's shell. Both allow MANAGER_ALL. */
const char *system_log_command(enum component_id id);
/* `verb` is "start", "stop" or "restart". */
const char *system_command(const char *verb, enum component_id id);

#endif
