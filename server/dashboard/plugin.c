#include "plugin.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "kube/object/text/timestamp.h"

enum { OUTPUT_MAX = 256 * 1024, LOGIN_MS = 300 * 1000 };

static yyjson_mut_val *cluster_info(yyjson_mut_val *cluster)
{
    static const char *const copied[] = {"server", "tls-server-name", "insecure-skip-tls-verify",
                                         "certificate-authority-data"};
    struct kvs_view ca = files_read(json_str(cluster, "certificate-authority"));
    yyjson_mut_val *info = jsonf("{}");

    for (size_t i = 0; i < ARRAY_LEN(copied); i++) {
        json_set(info, copied[i], kube_json_get(cluster, copied[i]));
    }
    if (ca.data != NULL) {
        json_set_str(info, "certificate-authority-data", text_base64(ca));
    }
    JSON_EACH(extension, json_find(cluster, "extensions")) {
        if (kube_json_is(extension, "name", "client.authentication.k8s.io/exec")) {
            json_set(info, "config", json_find(extension, "extension"));
        }
    }
    return info;
}

static void become_plugin(yyjson_mut_val *exec, yyjson_mut_val *cluster)
{
    bool is_interactive = isatty(STDIN_FILENO) && !kube_json_is(exec, "interactiveMode", "Never");
    yyjson_mut_val *args = jsonf("[%s]", text_quoted(json_str(exec, "command")));
    yyjson_mut_val *info =
        jsonf("{\"kind\":\"ExecCredential\",\"apiVersion\":%s,\"spec\":{\"interactive\":%s}}",
              text_quoted(json_str(exec, "apiVersion")), is_interactive ? "true" : "false");

    if (!is_interactive && kube_json_is(exec, "interactiveMode", "Always")) {
        (void)fail("interactiveMode is Always, but standard input is not a terminal");
        _exit(1);
    }
    if (!is_interactive) {
        (void)dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    }
    if (yyjson_mut_is_true(json_find(exec, "provideClusterInfo"))) {
        json_set(json_find(info, "spec"), "cluster", cluster_info(cluster));
    }
    JSON_EACH(variable, json_find(exec, "env")) {
        (void)setenv(json_str(variable, "name"), json_str(variable, "value"), 1);
    }
    JSON_EACH(arg, json_find(exec, "args")) {
        json_push(args, json_str(arg, ""));
    }
    (void)setenv("KUBERNETES_EXEC_INFO", json_text(info), 1);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)execvp(json_str(exec, "command"), (char *const *)run_args(args));
    (void)fail("%s: %s. %s", json_str(exec, "command"), strerror(errno),
               json_str(exec, "installHint"));
    _exit(1);
}

/* Its standard error stays ours, for login prompts. NULL if it fails. */
static const char *run_plugin(yyjson_mut_val *exec, yyjson_mut_val *cluster)
{
    char *output = scratch_alloc(OUTPUT_MAX + 1);
    ssize_t got = 1;
    size_t len = 0;
    int status = 1;
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return NULL;
    }
    pid = fork();
    if (pid == 0) {
        (void)dup2(ends[1], STDOUT_FILENO);
        become_plugin(exec, cluster);
    }
    (void)close(ends[1]);
    while (len < OUTPUT_MAX &&
           poll(&(struct pollfd){.fd = ends[0], .events = POLLIN}, 1, LOGIN_MS) > 0 &&
           (got = read(ends[0], output + len, OUTPUT_MAX - len)) > 0) {
        len += (size_t)got;
    }
    (void)close(ends[0]);
    if (pid > 0 && got != 0) {
        (void)kill(pid, SIGKILL);
    }
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0 ? output : NULL;
}

bool plugin_apply(yyjson_mut_val *user, yyjson_mut_val *cluster, int64_t *expires_s)
{
    yyjson_mut_val *exec = json_find(user, "exec");
    struct kube_time expiry;
    yyjson_mut_val *status;
    const char *output;

    if (exec == NULL) {
        return true;
    }
    output = run_plugin(exec, cluster);
    status = output == NULL ? NULL : json_find(json_parse(view_str(output)), "status");
    if (*json_str(status, "token") == '\0' && *json_str(status, "clientKeyData") == '\0') {
        return fail("the credential plugin %s %s", json_str(exec, "command"),
                    output == NULL ? "failed" : "printed no credentials");
    }
    json_set(user, "exec", NULL);
    json_set(user, "token", json_find(status, "token"));
    if (*json_str(status, "clientKeyData") != '\0') {
        json_set_str(user, "client-key-data",
                     text_base64(kube_json_get_str(status, "clientKeyData")));
        json_set_str(user, "client-certificate-data",
                     text_base64(kube_json_get_str(status, "clientCertificateData")));
    }
    *expires_s =
        kube_time_parse(kube_json_get_str(status, "expirationTimestamp"), &expiry, NULL) == 0
            ? expiry.seconds
            : INT64_MAX;
    return true;
}
