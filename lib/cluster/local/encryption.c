#include "cluster/local/encryption.h"

#include <errno.h>
#include <stdlib.h>

#include "base/error.h"
#include "base/file.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/files.h"

int encryption_write_once(const struct plan_settings *s,
                          yyjson_mut_val *files,
                          struct kvs_error *error)
{
    const struct file_options options = {
        .mode = 0600, .exact_mode = true, .sync = true, .create_only = true, .concurrent = true};
    const char *path = plan_encryption_path(s);
    struct kvs_view text = kube_json_get_str(files, path);

    json_set(files, path, NULL);
    if (text.len == 0 || files_exists(path)) {
        return 0;
    }
    errno = file_replace(path, text, &options);
    if (errno != 0) {
        return error_errno(error, path);
    }
    files_sync_parent(path);
    return 0;
}

const char *encryption_of_user(const struct plan_settings *s)
{
    const char *flag = user_flags_get(s->flags, COMPONENT_APISERVER, "encryption-provider-config");
    const char *variable = getenv(ENCRYPTION_VARIABLE);

    return flag != NULL || variable == NULL || *variable == '\0' ? flag : variable;
}

bool encryption_check(const struct plan_settings *s, bool was_used)
{
    const char *theirs = encryption_of_user(s);
    const char *ours = plan_encryption_path(s);

    if (theirs != NULL && !text_is(theirs, ours) && files_exists(ours)) {
        (void)fail(
            "warning: your encryption configuration replaces %s. Secrets that were written with "
            "that file "
            "cannot be read unless yours has its key. Delete the file once you have copied the key",
            ours);
    }
    if (theirs == NULL && was_used && !files_exists(ours)) {
        return fail("%s is missing, and the cluster's Secrets cannot be read without it; restore "
                    "it from a backup, or start over with keelson delete",
                    ours);
    }
    return true;
}
