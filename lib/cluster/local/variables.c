#include "cluster/local/variables.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/error.h"
#include "base/file.h"
#include "cluster/local/caller.h"
#include "cluster/local/encryption.h"
#include "cluster/script/files.h"

enum { LINE_BYTES_MAX = 8192 };

static bool is_kept(const char *assignment)
{
    static const char *const prefixes[] = {"KEELSON_APISERVER_", "KEELSON_SCHEDULER_",
                                           "KEELSON_CONTROLLER_MANAGER_"};
    const char *equals = strchr(assignment, '=');

    for (size_t i = 0; i < ARRAY_LEN(prefixes) && equals != NULL && equals[1] != '\0'; i++) {
        if (strncmp(assignment, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* They know nothing of our encryption configuration, but read this variable. We skip it, since the
 * directory may have moved. The "." tells it from a path that the user gave. */
#define OWN_ENCRYPTION "/./" PLAN_LOCAL_ENCRYPTION

static bool is_for_earlier_releases(const char *line)
{
    return view_starts_with(view_str(line), ENCRYPTION_VARIABLE "=") &&
           view_ends_with(view_str(line), OWN_ENCRYPTION);
}

static const char *name_of(const char *assignment)
{
    return text_of(view_make(assignment, strcspn(assignment, "=")));
}

yyjson_mut_val *variables_names(void)
{
    yyjson_mut_val *names = jsonf("[]");

    for (char **at = environ; *at != NULL; at++) {
        if (is_kept(*at)) {
            json_push(names, name_of(*at));
        }
    }
    return names;
}

static int variables_read(const char *path, struct kvs_error *error)
{
    const char *text = files_read(path).data;

    if (text == NULL) {
        return errno == ENOENT ? 0 : error_errno(error, path);
    }
    for (const char *line; text_next_line(&text, &line);) {
        line = text_of(view_make(line, strcspn(line, "\r")));
        if (line[0] == '\0' || is_for_earlier_releases(line)) {
            continue;
        }
        if (!is_kept(line)) {
            return error_set(error, KVS_E_INVALID,
                             "%s: expected lines such as KEELSON_APISERVER_NAME=VALUE", path);
        }
        if (setenv(name_of(line), line + strcspn(line, "=") + 1, 0) != 0) {
            return error_errno(error, path);
        }
    }
    return 0;
}

int variables_restore(const struct cluster *c, struct kvs_error *error)
{
    for (char **at = environ; *at != NULL; at++) {
        if (is_kept(*at) && (strpbrk(*at, "\r\n") != NULL || strlen(*at) > LINE_BYTES_MAX)) {
            return error_set(error, KVS_E_INVALID, "%s: must be one line of at most 8 KiB",
                             name_of(*at));
        }
    }
    if (cluster_exists(c) && variables_read(textf("%s/program-variables", c->dir), error) != 0) {
        return error->code;
    }
    JSON_EACH(item, variables_names()) {
        const char *name = json_str(item, "");

        (void)setenv(name, textf("%s", caller_anchor(name, getenv(name))), 1);
    }
    return 0;
}

bool variables_name_own_key(const char *dir)
{
    return strstr(text_of(files_read(textf("%s/program-variables", dir))), OWN_ENCRYPTION "\n") !=
           NULL;
}

int variables_keep(const struct cluster *c, struct kvs_error *error)
{
    const struct file_options options = {
        .mode = 0600, .exact_mode = true, .sync = true, .concurrent = true};
    const struct plan_settings settings = cluster_plan_settings(c);
    const char *path = textf("%s/program-variables", c->dir);
    BUF(text);
    int reason;

    for (char **at = environ; *at != NULL; at++) {
        if (is_kept(*at)) {
            buf_printf(&text, "%s\n", *at);
        }
    }
    if (encryption_of_user(&settings) == NULL) {
        buf_printf(&text, ENCRYPTION_VARIABLE "=%s" OWN_ENCRYPTION "\n", c->pki_dir);
    }
    if (text.failed) {
        reason = ENOMEM;
    } else if (text.len > 0) {
        reason = file_replace(path, buf_view(&text), &options);
    } else {
        reason = unlink(path) == 0 || errno == ENOENT ? 0 : errno;
    }
    return reason == 0 ? 0 : error_set(error, KVS_E_IO, "%s: %s", path, strerror(reason));
}
