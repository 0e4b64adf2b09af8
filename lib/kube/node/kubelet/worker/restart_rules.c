#include "kube/node/kubelet/worker/restart_rules.h"

#include <string.h>

enum { OTHER = KUBELET_RULES_BYTES - 1 };

static void add_rule(yyjson_mut_val *rule, char table[KUBELET_RULES_BYTES])
{
    yyjson_mut_val *codes = kube_json_get(rule, "exitCodes");
    bool restarts_all = kube_json_is(rule, "action", "RestartAllContainers");
    bool is_negated = kube_json_is(codes, "operator", "NotIn");
    bool is_listed[KUBELET_RULES_BYTES] = {false};

    JSON_EACH(value, kube_json_get(codes, "values")) {
        int64_t code = yyjson_mut_get_sint(value);

        if (code >= 0 && code < OTHER) {
            is_listed[code] = true;
        }
    }
    for (size_t i = 0; i < KUBELET_RULES_BYTES; i++) {
        if (table[i] == KUBELET_NO_RULE && is_listed[i] != is_negated) {
            table[i] = restarts_all ? KUBELET_RESTART_ALL : KUBELET_RESTART_ONE;
        }
    }
}

bool kubelet_rules_read(yyjson_mut_val *container, char table[KUBELET_RULES_BYTES])
{
    yyjson_mut_val *rules = kube_json_get(container, "restartPolicyRules");

    memset(table, KUBELET_NO_RULE, KUBELET_RULES_BYTES);
    JSON_EACH(rule, rules) {
        add_rule(rule, table);
    }
    return yyjson_mut_arr_size(rules) > 0;
}

enum kubelet_rule kubelet_rule_for(const char *table, int exit_code)
{
    return table == NULL
               ? KUBELET_NO_RULE
               : (enum kubelet_rule)table[exit_code >= 0 && exit_code < OTHER ? exit_code : OTHER];
}
