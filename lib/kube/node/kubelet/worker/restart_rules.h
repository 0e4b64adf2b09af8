/* A container's restartPolicyRules, as a table by exit code. Pure; any thread. */
#ifndef KUBE_KUBELET_RESTART_RULES_H
#define KUBE_KUBELET_RESTART_RULES_H

#include "kube/object/json/json.h"

enum kubelet_rule { KUBELET_NO_RULE, KUBELET_RESTART_ONE, KUBELET_RESTART_ALL };

/* Exit codes 0 to 255, and one entry for any other, which counts as being in no rule's list. */
enum { KUBELET_RULES_BYTES = 257 };

/* False if the container has no rules. */
bool kubelet_rules_read(yyjson_mut_val *container, char table[KUBELET_RULES_BYTES]);

/* The action of the first rule that matches. `table` may be NULL. */
enum kubelet_rule kubelet_rule_for(const char *table, int exit_code);

#endif
