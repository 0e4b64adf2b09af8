#include "cluster/doctor/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/program.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "cluster/script/random.h"

#define NAMESPACE "/proc/thread-self/ns/net"

enum { USUAL_MTU = 1500 };

void sandbox_enter(const struct sandbox *s)
{
    int err = setns(s->pod, CLONE_NEWNET);

    kvs_assert(err == 0);
}

void sandbox_leave(const struct sandbox *s)
{
    int err = setns(s->home, CLONE_NEWNET);

    kvs_assert(err == 0);
}

static const char *
call_plugin(const struct sandbox *s, const char *command, const char *id, const char *config)
{
    const struct program_options options = {
        .argv = ARGS(s->plugin),
        .environment = ARGS(textf("CNI_COMMAND=%s", command), textf("CNI_CONTAINERID=%s", id),
                            textf("CNI_NETNS=/proc/self/fd/%d", s->pod), "CNI_IFNAME=eth0"),
        .input = view_str(config),
        .joins_output = true};
    struct kvs_error error = {0};
    struct program program;
    const char *message;
    BUF(output);

    if (program_start(&program, &options, &error) == 0 &&
        program_finish(&program, options.argv[0], &output, &error) == 0) {
        return NULL;
    }
    message = json_str(json_parse(text_take(&output)), "msg");
    return *message != '\0' ? message : textf("%s", error.msg);
}

static bool make_namespace(struct sandbox *s)
{
    s->home = open(NAMESPACE, O_RDONLY | O_CLOEXEC);
    if (s->home < 0 || unshare(CLONE_NEWNET) != 0) {
        return false;
    }
    s->pod = open(NAMESPACE, O_RDONLY); /* the plugin inherits it */
    sandbox_leave(s);
    return s->pod >= 0;
}

/* It outlives a kill. The plugin inherits the lifeline, so DEL never overtakes ADD. */
static bool start_cleaner(struct sandbox *s, const char *id, const char *config)
{
    int ends[2];
    char unused;

    if (pipe(ends) != 0) {
        return false;
    }
    s->lifeline = ends[1];
    s->cleaner = fork();
    if (s->cleaner == 0) {
        (void)setsid();
        (void)close(s->lifeline);
        _exit(read(ends[0], &unused, 1) == 0 && call_plugin(s, "DEL", id, config) == NULL ? 0 : 1);
    }
    (void)close(ends[0]);
    return s->cleaner > 0;
}

/* In ipvs mode, pods use the standard plugins. keelson-cni shares their bridge and records. */
const char *sandbox_open(struct sandbox *s, yyjson_mut_val *subnets, bool has_private_cni)
{
    const char *path = textf("%s" HOST_CNI_FILE, plan_cni_conf(has_private_cni));
    yyjson_mut_val *list = json_parse(files_read(path));
    yyjson_mut_val *plugin = yyjson_mut_arr_get_first(kube_json_get(list, "plugins"));
    const char *id = textf("doctor-%s", text_hex(keys_random(8)));
    const char *config;

    *s = (struct sandbox){-1,
                          -1,
                          -1,
                          -1,
                          (unsigned)kube_json_get_int(plugin, "mtu", USUAL_MTU),
                          textf("%s/keelson-cni", plan_cni_bin(has_private_cni))};
    if (plugin == NULL) {
        return textf("%s is missing or damaged", path);
    }
    config = textf("{\"cniVersion\":\"0.4.0\",\"type\":\"keelson-cni\",\"name\":%s,\"bridge\":%s,"
                   "\"mtu\":%u,\"subnets\":%s}",
                   text_quoted(json_str(list, "name")), text_quoted(json_str(plugin, "bridge")),
                   s->mtu, json_text(subnets));
    if (!make_namespace(s) || !start_cleaner(s, id, config)) {
        return textf("cannot create a network namespace: %s", strerror(errno));
    }
    return call_plugin(s, "ADD", id, config);
}

void sandbox_close(struct sandbox *s)
{
    const int fds[] = {s->lifeline, s->pod, s->home};

    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]);
        }
    }
    if (s->cleaner > 0) {
        (void)waitpid(s->cleaner, NULL, 0);
    }
}
