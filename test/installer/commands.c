/* Runs keelson in child processes, answers their requests, and plays the agents. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/installed/state/state.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"
#include "world.h"

enum { STATUS_KILLED = 99, ROUNDS_MAX = 6 };

static int depth; /* of commands */

static _Noreturn void be_child(enum machine_id m, yyjson_mut_val *args, bool holds_lock, int output)
{
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    int status;

    if (chroot(machine_path(m, "/")) != 0 || chdir("/") != 0 || dup2(null, STDIN_FILENO) < 0 ||
        dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0 || clearenv() != 0 ||
        (holds_lock && setenv(HOST_LOCK_HELD, "1", 1) != 0)) {
        abort();
    }
    status = keelson_main((int)yyjson_mut_arr_size(args), (char **)run_args(args));
    (void)fflush(stdout);
    _exit(status);
}

static bool agent_is_due(enum machine_id m)
{
    struct machine *machine = &world.machines[m];
    yyjson_mut_val *data = api_model_reached(m);
    long long version = json_decimal(object_find(data, "secrets/kube-system/keelson-cluster"),
                                     "metadata.resourceVersion");
    bool has_news = data != NULL && version != machine->synced_version;

    if (machine->is_busy || !service_works(m, COMPONENT_AGENT)) {
        return false;
    }
    JSON_EACH(node, m != W1 ? object_list(data, "nodes/") : NULL) {
        has_news = has_news ||
                   kube_json_get(json_find(node, "metadata.labels"), "keelson.io/leaving") != NULL;
    }
    machine->synced_version = data != NULL ? version : machine->synced_version;
    return has_news || machine->must_sync;
}

/* Returns whether any agent has run. One whose sync fails tries again in the next round. */
static bool run_agents(void)
{
    bool has_run = false;

    for (enum machine_id m = 0; m < MACHINES; m++) {
        struct machine *machine = &world.machines[m];

        if (agent_is_due(m)) {
            machine->must_sync = false;
            machine->must_sync = !command_run(m, "sync", (struct fault){0}).ok;
            has_run = true;
        }
        if (machine->must_upgrade && !machine->is_busy) {
            machine->must_upgrade = false;
            (void)command_run(m, "run-upgrade", (struct fault){0});
            has_run = true;
        }
    }
    return has_run;
}

void command_settle(void)
{
    for (int round = 0; round < ROUNDS_MAX && run_agents(); round++) {
    }
}

/* Another machine would wait for the lock until the command that holds it goes on. */
static bool holds_cluster_lock(enum machine_id m)
{
    yyjson_mut_val *lock = object_find(api_model_reached(m), "configmaps/kube-system/keelson-lock");

    return text_is(json_str(lock, "data.node"), machine_name(m));
}

static yyjson_mut_val *answer(enum machine_id m, yyjson_mut_val *request, int *n_pauses)
{
    const char *kind = json_str(request, "kind");

    if (text_is(kind, "api")) {
        return api_model_answer(m, request);
    }
    if (text_is(kind, "program")) {
        return service_run_program(m, request);
    }
    if (text_is(kind, "port")) {
        enum machine_id at = machine_at(json_str(request, "address"));
        bool is_api = kube_json_get_int(request, "port", 0) == components[COMPONENT_APISERVER].port;

        return at == MACHINES || !service_works(at, is_api ? COMPONENT_APISERVER : COMPONENT_STORE)
                   ? jsonf("{}")
                   : jsonf("{\"ca\":%s}",
                           text_quoted(machine_read(at, HOST_PKI "/cluster-ca.crt")));
    }
    EXPECT(text_is(kind, "pause"));
    /* An agent that keeps failing would make a long wait slow. */
    if (depth == 1 && !holds_cluster_lock(m) && (++*n_pauses <= ROUNDS_MAX)) {
        (void)run_agents();
    }
    return jsonf("{}");
}

static struct result
run(enum machine_id m, yyjson_mut_val *args, bool holds_lock, struct fault fault)
{
    struct result result = {.steps = jsonf("[]")};
    bool was_busy = world.machines[m].is_busy;
    int output = memfd_create("output", MFD_CLOEXEC);
    yyjson_mut_val *request;
    int n_pauses = 0;
    int sockets[2];
    int status;
    pid_t pid;

    world_note(textf("%*s%s$ %s\n", 4 * depth, "", machine_name(m), text_joined(args, " ")));
    EXPECT(world.machines[m].is_up && output >= 0 &&
           socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) == 0);
    (void)fflush(stdout);
    pid = fork();
    if (pid == 0) {
        (void)close(sockets[0]);
        child_begin(m, sockets[1], fault);
        be_child(m, args, holds_lock, output);
    }
    (void)close(sockets[1]);
    world.machines[m].is_busy = true;
    depth++;
    while ((request = wire_receive(sockets[0])) != NULL) {
        const char *kind = json_str(request, "kind");

        if (text_is(kind, "step")) {
            (void)yyjson_mut_arr_append(result.steps, request);
        } else if (text_is(kind, "struck")) {
            result.was_struck = true;
        } else if (text_is(kind, "change")) {
            result.changes++;
        } else {
            n_pauses = text_is(json_str(request, "method"), "PUT") ? 0 : n_pauses;
            wire_send(sockets[0], answer(m, request, &n_pauses));
        }
    }
    depth--;
    world.machines[m].is_busy = was_busy;
    EXPECT(waitpid(pid, &status, 0) == pid);
    result.output = text_of(files_read(textf("/proc/self/fd/%d", output)));
    (void)close(output);
    (void)close(sockets[0]);
    for (const char *rest = result.output, *line; text_next_line(&rest, &line);) {
        if (strstr(line, "is not in /etc/passwd") == NULL) {
            world_note(textf("%*s  %s\n", 4 * depth, "", line));
        }
    }
    if (!WIFEXITED(status) || strstr(result.output, "Sanitizer") != NULL ||
        strstr(result.output, "runtime error") != NULL) {
        world_fail("the command has crashed");
    }
    world_note(WEXITSTATUS(status) == STATUS_KILLED ? "  (killed)\n" : "");
    result.ok = WEXITSTATUS(status) == 0;
    return result;
}

struct result command_run(enum machine_id m, const char *line, struct fault fault)
{
    yyjson_mut_val *args = jsonf("[\"keelson\"]");

    for (size_t len; (len = strcspn(line, " ")) > 0; line += len + (line[len] != '\0')) {
        json_push(args, text_of(view_make(line, len)));
    }
    return run(m, args, false, fault);
}

struct result command_nest(enum machine_id m, yyjson_mut_val *args, bool holds_lock)
{
    return run(m, args, holds_lock, (struct fault){0});
}

const char *command_must(enum machine_id m, const char *line)
{
    struct result result = command_run(m, line, (struct fault){0});

    if (!result.ok) {
        world_fail("keelson %s has failed on %s", line, machine_name(m));
    }
    return result.output;
}

const char *command_refuses(enum machine_id m, const char *line, const char *cause)
{
    struct result result = command_run(m, line, (struct fault){0});

    if (result.ok || strstr(result.output, cause) == NULL) {
        world_fail("keelson %s on %s should have failed with: %s", line, machine_name(m), cause);
    }
    return result.output;
}
