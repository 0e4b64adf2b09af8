#include "cluster/installed/state/finding.h"

#include "kube/object/json/lists.h"

void finding_add(yyjson_mut_val *findings, struct finding finding)
{
    const char *rest = finding.commands != NULL ? finding.commands : "";
    yyjson_mut_val *commands = jsonf("[]");
    yyjson_mut_val *entry = jsonf("{}");
    const char *line;

    while (text_next_line(&rest, &line)) {
        json_push(commands, line);
    }
    json_set_str(entry, "id", finding.id);
    json_set_str(entry, "cause", text_of(text_valid(view_str(finding.cause))));
    json_set_str(entry, "fix", finding.fix != NULL ? finding.fix : "");
    json_set(entry, "commands", commands);
    json_set(entry, "elsewhere", yyjson_mut_bool(json_doc(), finding.is_elsewhere));
    (void)yyjson_mut_arr_append(findings, entry);
}

bool finding_exists(yyjson_mut_val *findings, const char *id)
{
    return kube_json_list_find(findings, "id", view_str(id)) != NULL;
}

void finding_print_all(FILE *to, yyjson_mut_val *findings)
{
    JSON_EACH(entry, findings) {
        (void)fprintf(to, "\n[%s] %s\n", json_str(entry, "id"), json_str(entry, "cause"));
        if (*json_str(entry, "fix") != '\0') {
            (void)fprintf(to, "%s\n", json_str(entry, "fix"));
        }
        JSON_EACH(command, kube_json_get(entry, "commands")) {
            (void)fprintf(to, "  $ %s\n", json_str(command, ""));
        }
    }
}
