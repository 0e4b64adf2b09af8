/* Configuration of a node's programs. */
#include "base/error.h"
#include "cluster/installed/services/registries.h"
#include "cluster/script/files.h"
#include "node.h"

/* People look at a node's programs with systemctl and journalctl, and no systemd runs here. */
static int write_commands(struct kvs_error *error)
{
    static const char systemctl[] =
        "#!/bin/sh\n"
        "# Programs of this node, which keelson supervises in place of systemd.\n"
        "unit=${2%.service}\n"
        "state=" NODE_STATE "/$unit.pid\n"
        "if [ $# != 2 ] || [ ! -e \"/var/log/$unit.log\" ]; then\n"
        "    echo 'usage: systemctl status|is-active|restart containerd|kubelet|kube-proxy' >&2\n"
        "    exit 4\n"
        "fi\n"
        "[ -e \"$state\" ] && read -r pid _ < \"$state\" || pid=\n"
        "case $1 in\n"
        "is-active) [ -n \"$pid\" ] && echo active && exit 0; echo inactive; exit 3 ;;\n"
        "restart) [ -n \"$pid\" ] && kill \"$pid\" ;;\n"
        "status)\n"
        "    echo \"* $unit.service\"\n"
        "    if [ -z \"$pid\" ]; then echo '     Active: inactive (dead)'; exit 3; fi\n"
        "    echo \"     Active: active (running) since $(ps -o lstart= -p \"$pid\")\"\n"
        "    echo \"   Main PID: $pid ($unit)\"\n"
        "    echo && tail -n 10 \"/var/log/$unit.log\" ;;\n"
        "*) echo \"systemctl: $1: only status, is-active and restart work here\" >&2; exit 1 ;;\n"
        "esac\n";
    static const char journalctl[] =
        "#!/bin/sh\n"
        "# The log of a program of this node: journalctl -u UNIT [-f] [-n LINES]\n"
        "lines=+1 follow=\n"
        "while getopts fn:u: option; do\n"
        "    case $option in\n"
        "    f) follow=-F; [ \"$lines\" = +1 ] && lines=10 ;;\n"
        "    n) lines=$OPTARG ;;\n"
        "    u) unit=${OPTARG%.service} ;;\n"
        "    *) exit 1 ;;\n"
        "    esac\n"
        "done\n"
        "exec tail -n \"$lines\" $follow \"/var/log/${unit:?-u UNIT is missing}.log\"\n";
    int err = files_put(NODE_COMMANDS "/systemctl", view_str(systemctl), 0755, error);

    return err != 0 ? err
                    : files_put(NODE_COMMANDS "/journalctl", view_str(journalctl), 0755, error);
}

/* containerd's configuration ends with the passwords of registries. */
static int write_registries(const struct node *n, const struct plan *plan, struct kvs_error *error)
{
    const char *config = json_str(kube_json_get(plan->files, NODE_CONTAINERD), "");
    BUF(tables);

    if (!registries_write(json_find(n->cluster->saved.config, "registries"), NODE_REGISTRIES,
                          &tables)) {
        return error_set(error, KVS_E_INVALID, "cannot apply the setting registries");
    }
    return tables.len == 0 ? 0
                           : files_put(NODE_CONTAINERD,
                                       view_str(textf("%s%s", config, text_of(buf_view(&tables)))),
                                       0600, error);
}

int node_write_files(const struct node *n, const struct plan *plan, struct kvs_error *error)
{
    int err = cluster_write_files("", plan->files, error);

    if (err == 0) {
        err = write_registries(n, plan, error);
    }
    return err != 0 ? err : write_commands(error);
}
