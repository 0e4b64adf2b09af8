#include "no_cgroups.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/script/files.h"
#include "cluster/script/shell.h"

int no_cgroups_install(const char *bin, const char *runc, struct kvs_error *error)
{
    const char *script =
        textf("#!/bin/sh\nexec %s/keelson run-without-cgroups %s \"$@\"\n", shell_word(bin), runc);

    /* Not as a flag, which Kubernetes' own kubelet would refuse. */
    (void)setenv("KUBELET_CONTAINERS_SHARE_CGROUP", "true", 1);
    return files_put(NO_CGROUPS_RUNTIME, view_str(script), 0755, error);
}

static bool remove_cgroups(const char *path)
{
    yyjson_mut_val *config = json_parse(files_read(path));
    struct kvs_error error;

    if (config == NULL) {
        return fail("cannot read %s", path);
    }
    json_set(json_object(config, "linux"), "cgroupsPath", NULL);
    json_set(json_object(config, "linux"), "resources", NULL);
    return files_put(path, view_str(json_text(config)), 0600, &error) == 0 || fail("%s", error.msg);
}

int no_cgroups_main(char **argv)
{
    for (char **word = argv; word[1] != NULL; word++) {
        if (text_is(word[0], "--bundle") && !remove_cgroups(textf("%s/config.json", word[1]))) {
            return 1;
        }
    }
    (void)execvp(argv[0], argv);
    (void)fail("cannot run %s: %s", argv[0], strerror(errno));
    return 1;
}
