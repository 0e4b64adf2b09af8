/* systemd, and the other programs that the commands run. */
#include <time.h>

#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "world.h"

bool service_works(enum machine_id m, enum component_id id)
{
    const struct process *p = &world.machines[m].processes[id];

    return p->is_started && !p->is_broken;
}

static const char *unit_path(enum machine_id m, enum component_id id)
{
    return machine_path(m, textf(HOST_UNITS "/%s.service", components[id].unit));
}

/* `text` is a unit or a command line. */
static const char *flag_in(const char *text, const char *flag)
{
    const char *at = strstr(text, textf("--%s=", flag));

    at = at == NULL ? "" : at + strlen(flag) + strlen("--=");
    return text_of(view_make(at, strcspn(at, " \n")));
}

/* NULL if the API server can use the policy that its flags name. */
static const char *policy_problem(enum machine_id m, const char *flags, bool is_real_start)
{
    const char *path = flag_in(flags, "audit-policy-file");
    const char *policy = machine_read(m, path);

    if (*policy == '\0') {
        return textf("%s: No such file or directory", path);
    }
    if (strstr(policy, POLICY_TYPO) != NULL) {
        return textf("%s: unknown level " POLICY_TYPO, path);
    }
    return is_real_start && strstr(policy, POLICY_CRASH) != NULL ? "it crashes" : NULL;
}

static bool start_apiserver(enum machine_id m, const char *unit)
{
    yyjson_mut_val *loaded = json_object(world.loaded, machine_name(m));

    world.machines[m].api_stores = 0;
    for (enum machine_id each = 0; each < MACHINES; each++) {
        if (strstr(flag_in(unit, "etcd-servers"),
                   each == m ? "127.0.0.1" : machine_address(each)) != NULL) {
            world.machines[m].api_stores |= BIT(each);
        }
    }
    json_set_str(loaded, "cert", machine_read(m, flag_in(unit, "tls-cert-file")));
    json_set_str(loaded, "trust", machine_read(m, flag_in(unit, "client-ca-file")));
    return policy_problem(m, unit, true) == NULL;
}

void service_start(enum machine_id m, enum component_id id)
{
    struct machine *machine = &world.machines[m];
    struct process *p = &machine->processes[id];
    const char *unit = text_of(files_read(unit_path(m, id)));
    const char *broken = machine_read(m, HOST_CURRENT "/share/keelson/broken");
    bool works = !text_is(broken, components[id].name);

    if (id == COMPONENT_STORE) {
        machine->store = store_start(m);
        works = works && machine->store >= 0;
    } else if (id == COMPONENT_APISERVER) {
        works = start_apiserver(m, unit) && works;
    } else if (id == COMPONENT_CONTAINERD) {
        machine_write(m, HOST_SOCKET, "");
    } else if (id == COMPONENT_AGENT) {
        machine->must_sync = true;
    }
    *p = (struct process){.is_started = true,
                          .is_broken = !works,
                          .pid = ++world.last_pid,
                          .restarts = p->restarts,
                          .is_silent = text_is(broken, "reports"),
                          .started_s = time(NULL)};
}

static bool systemctl_one(enum machine_id m, const char *verb, enum component_id id)
{
    struct process *p = &world.machines[m].processes[id];

    if (text_is(verb, "stop")) {
        *p = (struct process){0};
    } else if (!files_exists(unit_path(m, id))) {
        return false;
    } else if (text_is(verb, "restart") || (text_is(verb, "start") && !service_works(m, id))) {
        service_start(m, id);
    }
    return true;
}

static const char *show(enum machine_id m, enum component_id id, const char *property)
{
    struct process *p = &world.machines[m].processes[id];

    if (p->is_broken) { /* systemd keeps trying, and the cause may be gone */
        p->restarts++;
        service_start(m, id);
    }
    return textf("%d", text_is(property, "MainPID") ? p->pid : p->restarts);
}

static const char *word(yyjson_mut_val *args, size_t i)
{
    return json_str(yyjson_mut_arr_get(args, i), "");
}

static bool systemctl(enum machine_id m, yyjson_mut_val *args, const char **ret_output)
{
    const char *verb = word(args, 1);
    bool ok = !text_is(verb, "is-active");

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (json_has(args, components[id].unit) ||
            json_has(args, textf("%s.service", components[id].unit))) {
            *ret_output = text_is(verb, "show") ? show(m, id, word(args, 4)) : "";
            ok = systemctl_one(m, verb, id);
        } else if (json_has(args, "keelson.target")) {
            (void)systemctl_one(m, verb, id);
        }
    }
    return ok;
}

static bool kvctl(enum machine_id m, yyjson_mut_val *args)
{
    const char *last = json_str(yyjson_mut_arr_get_last(args), "");

    if (json_has(args, "restore")) {
        return store_restore_snapshot(m, word(args, 4));
    }
    return service_works(m, COMPONENT_STORE) &&
           (!json_has(args, "save") || store_save_snapshot(m, last));
}

static bool run_program(enum machine_id m, yyjson_mut_val *request, const char **ret_output)
{
    yyjson_mut_val *args = json_find(request, "args");
    const char *name = basename(word(args, 0));
    const char *problem;

    if (text_is(name, "systemctl")) {
        return systemctl(m, args, ret_output);
    }
    if (text_is(name, "kvctl")) {
        return kvctl(m, args);
    }
    if (text_is(name, "keelson") && !json_has(args, "version")) {
        struct result result = command_nest(m, args, kube_json_get_bool(request, "holdsLock"));

        *ret_output = result.output;
        return result.ok;
    }
    if (text_is(name, "kube-apiserver") && json_has(args, "--check-files") &&
        (problem = policy_problem(m, text_joined(args, " "), false)) != NULL) {
        *ret_output = problem;
        return false;
    }
    if (text_is(name, "systemd-run")) {
        world.machines[m].must_upgrade = true;
    } else if (text_is(name, "tar")) {
        machine_copy(machine_path(S1, machine_read(m, word(args, 2))),
                     machine_path(m, textf("%s/release", word(args, 4))));
    } else if (text_is(name, "ctr")) {
        *ret_output = json_has(args, "import") ? "unpacking pause (sha256:0)" : "pause";
    }
    return strstr(name, "tables") == NULL && !text_is(name, "nft");
}

yyjson_mut_val *service_run_program(enum machine_id m, yyjson_mut_val *request)
{
    const char *output = "";
    bool ok = run_program(m, request, &output);

    return jsonf("{\"ok\":%s,\"output\":%s}", ok ? "true" : "false", text_quoted(output));
}
