#include "cluster/local/rootless.h"

#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/local/host_address.h"
#include "cluster/local/loopback.h"
#include "cluster/local/ports.h"
#include "cluster/local/roster.h"
#include "cluster/script/address_text.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

static void KVS_PRINTF(2, 3) add(yyjson_mut_val *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    json_push(a, text_vprintf(format, args));
    va_end(args);
}

static void add_ports(yyjson_mut_val *a, unsigned first, unsigned n)
{
    for (unsigned port = first; port < first + n; port++) {
        add(a, "--publish=127.0.0.1:%u:%u/tcp", port, port);
    }
}

/* The API server's port, also on the address that the user has chosen. */
static void add_api_port(yyjson_mut_val *a, const struct cluster *c)
{
    const char *more = json_str(c->saved.config, "bindAddress");
    unsigned port = c->options.port;

    if (!text_is(more, "0.0.0.0") && !text_is(more, "::")) {
        add_ports(a, port, 1);
    }
    if (*more != '\0' && !text_is(more, "127.0.0.1")) {
        add(a, "--publish=%s:%u:127.0.0.1:%u/tcp", address_host(more), port, port);
    }
}

/* In a network of its own, the cluster always gets the number that it prefers. */
static void add_published(yyjson_mut_val *a, const struct cluster *c)
{
    char node[FABRIC_ADDRESS_MAX];
    struct published_port port;
    struct fabric fabric;

    fabric_name(&fabric, c->saved.fabric.pod_number, c->saved.fabric.pod_number);
    fabric_node(&fabric, 1, node);
    for (size_t i = 0; i < c->ports.n && ports_parse(c->ports.items[i], &port); i++) {
        add(a, "--publish=%s:%u:%s:%u/tcp", port.address, port.host_port, node, port.node_port);
    }
}

void rootless_run(const struct cluster *c)
{
    yyjson_mut_val *a = jsonf("[]");
    const struct cluster_options *o = &c->options;

    add(a, "rootlesskit");
    add(a, "--net=slirp4netns");
    add(a, "--disable-host-loopback");
    add(a, "--port-driver=builtin");
    if (c->record >= 0) {
        /* rootlesskit holds the record from here on, and so its state is swept when it has ended.
         */
        (void)fcntl(c->record, F_SETFD, 0);
        add(a, "--state-dir=%s", roster_file(c->dir, ROSTER_ROOTLESS));
    }
    /* Without a network this may be a link that leads nowhere. rootlesskit hangs if it cannot mount
     * on it, but writes the file into a copy of /etc. */
    if (access("/etc/resolv.conf", F_OK) != 0) {
        add(a, "--copy-up=/etc");
    }
    add_api_port(a, c);
    add_ports(a, o->port + 1, CLUSTER_API_PORTS - 1);
    add_ports(a, o->store_port, cluster_store_ports(c));
    add_published(a, c);
    add(a, "%s/keelson", c->bin);
    add(a, "run-cluster");
    add(a, "--dir=%s", c->dir);
    add(a, "--name=%s", o->name);
    add(a, "--nodes=%u", o->store_nodes);
    add(a, "--machines=%u", o->machines);
    add(a, "--hollow=%u", o->hollow);
    add(a, "--port=%u", o->port);
    add(a, "--store-port=%u", o->store_port);
    host_address_note(c);
    loopback_start_beside(c);
    /* Not as an argument, which other users can read. */
    (void)setenv(ROOTLESS_CONFIG, json_text(c->saved.config), 1);
    for (size_t i = 0; i < c->extra_config.n; i++) {
        add(a, "--extra-config=%s", c->extra_config.items[i]);
    }
    for (size_t i = 0; i < o->ports.n; i++) {
        add(a, "--ports=%s", o->ports.items[i]);
    }
    (void)execvp("rootlesskit", (char *const *)run_args(a));
}

static bool shares_network(int pid)
{
    struct stat own;
    struct stat other;

    return stat("/proc/self/ns/net", &own) == 0 &&
           stat(textf("/proc/%d/ns/net", pid), &other) == 0 && own.st_ino == other.st_ino;
}

const char *rootless_socket(const struct cluster *c)
{
    static const char variable[] = "ROOTLESSKIT_STATE_DIR=";
    pid_t pid = cluster_pid(c);
    struct kvs_view all = files_read(textf("/proc/%d/environ", (int)pid));
    const char *text = all.data;

    for (size_t at = 0; at < all.len; at += strlen(text + at) + 1) {
        if (strncmp(text + at, variable, strlen(variable)) == 0 && !shares_network(pid)) {
            return textf("%s/api.sock", text + at + strlen(variable));
        }
    }
    return NULL;
}

pid_t rootless_outermost(const struct cluster *c)
{
    pid_t pid = rootless_socket(c) == NULL ? 0 : cluster_pid(c);

    while (pid != 0) {
        const char *status = text_of(files_read(textf("/proc/%d/status", (int)pid)));
        const char *parent = strstr(status, "\nPPid:");

        if (view_starts_with(view_str(status), "Name:\trootlesskit\n") && shares_network(pid)) {
            return pid;
        }
        pid = parent == NULL ? 0 : (pid_t)strtol(parent + strlen("\nPPid:"), NULL, 10);
    }
    return cluster_pid(c);
}

/* The local port of an earlier forward; 0: none. rootlessctl prints one JSON object per line. */
static unsigned forwarded_port(const char *socket, const char *address, unsigned port)
{
    const char *const args[] = {"rootlessctl", "--socket", socket, "list-ports", "--json", NULL};
    const char *output;

    (void)run_quietly(args, &output);
    for (const char *line; text_next_line(&output, &line);) {
        yyjson_mut_val *spec = json_find(json_parse(view_str(line)), "spec");

        if (text_is(json_str(spec, "parentIP"), "127.0.0.1") &&
            text_is(json_str(spec, "childIP"), address) &&
            yyjson_mut_get_uint(json_find(spec, "childPort")) == port) {
            return (unsigned)yyjson_mut_get_uint(json_find(spec, "parentPort"));
        }
    }
    return 0;
}

unsigned rootless_forward(const char *socket, const char *address, unsigned port)
{
    unsigned local = forwarded_port(socket, address, port);
    const char *args[] = {"rootlessctl", "--socket", socket, "add-ports", NULL, NULL};
    struct kvs_error error = {0};

    if (local != 0) {
        return local;
    }
    local = ports_try("127.0.0.1", port) != 0 ? port : ports_try("127.0.0.1", 0);
    args[4] = textf("127.0.0.1:%u:%s:%u/tcp", local, address, port);
    if (run_with_input(args, "", &error) != 0) {
        (void)fail("cannot forward a port into the cluster: %s", error.msg);
        return 0;
    }
    return local;
}

int rootless_remove(const char *folder)
{
    const char *const args[] = {"rootlesskit",       "rm", "--recursive", "--force",
                                "--one-file-system", "--", folder,        NULL};

    return run_quietly(args, NULL) ? 0 : 1;
}

bool rootless_enter(int pid)
{
    char path[64];
    int fd;
    bool ok;

    (void)snprintf(path, sizeof path, "/proc/%d/ns/user", pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    ok = fd >= 0 && setns(fd, CLONE_NEWUSER) == 0 && setgid(0) == 0 && setuid(0) == 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return ok;
}

bool rootless_enter_network(int pid)
{
    int fd;
    bool ok;

    if (shares_network(pid)) {
        return true;
    }
    fd = open(textf("/proc/%d/ns/net", pid), O_RDONLY | O_CLOEXEC);
    ok = fd >= 0 && (geteuid() == 0 || rootless_enter(pid)) && setns(fd, CLONE_NEWNET) == 0;
    if (fd >= 0) {
        (void)close(fd);
    }
    return ok;
}
