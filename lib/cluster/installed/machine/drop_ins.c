/* containerd can import files itself, but silently drops settings if their versions differ. So it
 * merges those of version 2 with ours, prints the result as version 3, and then merges the rest. */
#include "cluster/installed/machine/drop_ins.h"

#include <stdio.h>

#include "base/checksum.h"
#include "cluster/installed/machine/programs.h"
#include "cluster/installed/machine/runtime.h"
#include "cluster/installed/state/system.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

#define TRIAL   HOST_RUN "/containerd-trial.toml"
#define PROBLEM HOST_RUN "/containerd-problem"

static const char *refuse(const char *problem)
{
    (void)files_write(PROBLEM, view_str(problem), 0600);
    return NULL;
}

static char version_of(const char *text)
{
    char version = '\0';

    for (const char *line; version == '\0' && text_next_line(&text, &line);) {
        (void)sscanf(line, " version = %c", &version);
    }
    return version;
}

static const char *merge_files(const char *base, yyjson_mut_val *paths)
{
    const char *text = textf("imports = %s\n%s", json_text(paths), base);
    const char *output = "it cannot be written";
    bool ok = files_write(TRIAL, view_str(text), 0600) &&
              run_quietly(ARGS(host_program("containerd"), ("--config=" TRIAL), "config", "dump"),
                          &output);
    BUF(merged);

    (void)files_remove(TRIAL);
    if (!ok) {
        return refuse(textf("containerd refuses %s: %s", json_text(paths), output));
    }
    for (const char *line; text_next_line(&output, &line);) {
        bool is_log = view_starts_with(view_str(line), "time=");

        if (is_log && strstr(line, "unknown key") != NULL && strstr(line, " key=") != NULL) {
            return refuse(textf("%s has an unknown%s", json_text(paths), strstr(line, " key=")));
        }
        if (!is_log && !view_starts_with(view_str(line), "imports = ")) {
            buf_printf(&merged, "%s\n", line);
        }
    }
    return text_take(&merged).data;
}

static const char *merge_all(const char *planned, yyjson_mut_val *files)
{
    yyjson_mut_val *by_version[] = {jsonf("[]"), jsonf("[]")};
    const char *merged;

    if (!runtime_is_current()) {
        return refuse("they need containerd 2, which Keelson's packages include");
    }
    JSON_EACH_KEY(path, files) {
        char version = version_of(json_str(yyjson_mut_obj_iter_get_val(path), ""));

        if (version != '2' && version != '3') {
            return refuse(
                textf("%s must begin with \"version = 2\" or \"version = 3\"", json_str(path, "")));
        }
        json_push(by_version[version - '2'], json_str(path, ""));
    }
    merged = merge_files(planned, by_version[0]);
    return merged == NULL ? NULL : merge_files(merged, by_version[1]);
}

/* {PATH: TEXT} */
static yyjson_mut_val *read_files(void)
{
    yyjson_mut_val *files = jsonf("{}");

    JSON_EACH(name, files_list(HOST_DROP_INS)) {
        const char *path = textf(HOST_DROP_INS "/%s", json_str(name, ""));

        if (view_ends_with(view_str(path), ".toml") && *json_str(name, "") != '.') {
            json_set_str(files, path, text_valid(files_read(path)).data);
        }
    }
    return files;
}

bool drop_ins_mention(const char *word)
{
    yyjson_mut_val *files = read_files();

    JSON_EACH_KEY(path, files) {
        const char *text = json_str(yyjson_mut_obj_iter_get_val(path), "");

        for (const char *line; text_next_line(&text, &line);) {
            if (line[strspn(line, " \t")] != '#' && strcasestr(line, word) != NULL) {
                return true;
            }
        }
    }
    return false;
}

const char *drop_ins_merge(const char *planned)
{
    struct kvs_view in_use = view_str(planned);
    yyjson_mut_val *files = read_files();
    const char *heading;
    const char *inputs;
    const char *merged;

    (void)files_remove(PROBLEM);
    if (kube_json_is_empty(files)) {
        return planned;
    }
    inputs = textf("%s%s%s", programs_runtime_id(), planned, json_text(files));
    heading = textf("# %016llx\n", (unsigned long long)checksum64(inputs, strlen(inputs), 0));
    (void)view_cut_prefix(files_read(HOST_RUNTIME_CONF), GENERATED_MARK, &in_use);
    merged = view_starts_with(in_use, heading) ? NULL : merge_all(planned, files);
    return merged != NULL ? textf("%s%s", heading, merged) : text_of(in_use);
}

bool drop_ins_check(void)
{
    return !files_exists(PROBLEM) ||
           fail("containerd keeps its configuration until the files in " HOST_DROP_INS
                " are corrected: %s",
                text_of(files_read(PROBLEM)));
}
