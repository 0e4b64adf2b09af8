/* The servers that run on a member, and their command lines. */
#ifndef KEELSON_HOST_COMPONENTS_H
#define KEELSON_HOST_COMPONENTS_H

#include "cluster/installed/state.h"
#include "flags/flags.h"

/* In the order of starting. */
enum component_id {
    COMPONENT_CONTAINERD,
    COMPONENT_STORE,
    COMPONENT_APISERVER,
    COMPONENT_AGENT,
    COMPONENT_CONTROLLERS,
    COMPONENT_SCHEDULER,
    COMPONENT_PROXY,
    COMPONENT_KUBELET,
    COMPONENT_VIP,
    COMPONENT_COUNT,
};

struct component {
    const char *name; /* in the settings */
    const char *unit;
    const char *program;
    const char *description;
    bool is_for_servers;
};

extern const struct component components[COMPONENT_COUNT];

bool component_runs_on(enum component_id id, const struct host *h);
/* The program's path and its arguments, as a JSON list. The user's flags replace ours. */
yyjson_mut_val *component_command(enum component_id id, const struct host *h);
/* The value that the user gave a flag; NULL if none. */
yyjson_mut_val *component_flag(enum component_id id, const struct host *h, const char *flag);

/* Checks the setting `components`, and asks the programs beside this one whether they know the
 * flags. */
bool components_check(yyjson_mut_val *setting);
/* Applies "COMPONENT.FLAG=VALUE" to that setting; "COMPONENT.FLAG-" removes the flag. */
bool components_set(yyjson_mut_val *setting, const char *change);
/* Prints a warning for each such change that a kubelet applies only when it creates its Node. */
void components_warn_of_registration(const struct flag_list *changes);

#endif
