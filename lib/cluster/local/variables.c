#include "cluster/local/variables.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/file.h"
#include "cluster/local/encryption.h"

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

yyjson_mut_val *variables_names(void)
{
    yyjson_mut_val *names = jsonf("[]");

    for (char **at = environ; *at != NULL; at++) {
        if (is_kept(*at)) {
            json_push(names, text_of(view_make(*at, strcspn(*at, "="))));
        }
    }
    return names;
}

static int variables_fail(struct kvs_error *error, int code, const char *what, const char *why)
{
    error->code = code;
    (void)snprintf(error->msg, sizeof error->msg, "%.*s: %.80s", (int)strnlen(what, 160), what,
                   why);
    return code;
}

static void variables_path(const struct cluster *c, char path[CLUSTER_PATH_MAX])
{
    (void)snprintf(path, CLUSTER_PATH_MAX, "%.900s/program-variables", c->dir);
}

static int variables_read(FILE *file, const char *path, struct kvs_error *error)
{
    char line[LINE_BYTES_MAX + 2];

    while (fgets(line, sizeof line, file) != NULL) {
        char *equals = strchr(line, '=');

        line[strcspn(line, "\r\n")] = '\0';
        if (line[0] == '\0' || is_for_earlier_releases(line)) {
            continue;
        }
        if (!is_kept(line)) {
            return variables_fail(error, KVS_E_INVALID, path,
                                  "expected lines such as KEELSON_APISERVER_NAME=VALUE");
        }
        *equals = '\0';
        if (setenv(line, equals + 1, 0) != 0) {
            return variables_fail(error, KVS_E_NOMEM, path, strerror(errno));
        }
    }
    return ferror(file) ? variables_fail(error, KVS_E_IO, path, "cannot be read") : 0;
}

int variables_restore(const struct cluster *c, struct kvs_error *error)
{
    char path[CLUSTER_PATH_MAX];
    FILE *file;
    int err;

    for (char **at = environ; *at != NULL; at++) {
        if (is_kept(*at) && (strpbrk(*at, "\r\n") != NULL || strlen(*at) > LINE_BYTES_MAX)) {
            (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(*at, "="), *at);
            return variables_fail(error, KVS_E_INVALID, path, "must be one line of at most 8 KiB");
        }
    }
    if (!cluster_exists(c)) {
        return 0;
    }
    variables_path(c, path);
    file = fopen(path, "re");
    if (file == NULL) {
        return errno == ENOENT ? 0 : variables_fail(error, KVS_E_IO, path, strerror(errno));
    }
    err = variables_read(file, path, error);
    (void)fclose(file);
    return err;
}

int variables_keep(const struct cluster *c, struct kvs_error *error)
{
    const struct file_options options = {
        .mode = 0600, .exact_mode = true, .sync = true, .concurrent = true};
    const struct plan_settings settings = cluster_plan_settings(c);
    char path[CLUSTER_PATH_MAX];
    struct buf text;
    int reason;

    variables_path(c, path);
    buf_init(&text);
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
    buf_fini(&text);
    return reason == 0 ? 0 : variables_fail(error, KVS_E_IO, path, strerror(reason));
}
